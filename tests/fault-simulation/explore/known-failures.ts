/**
 * Bugs that the simulation finds and that are not fixed yet. Each is also in maintainers/rare-bugs.md or docs/what-can-be-lost.md.
 * An entry needs evidence of its cause in the history, so that it cannot hide another bug. Give it an example and a near miss in
 * `known-failures.test.ts`. Delete it with the fix.
 */
import { isHindered } from "../judge/call-rules.ts";
import { Facts, LAG_MS } from "../judge/facts.ts";
import { between, type EntryOf, type History, select } from "../judge/history.ts";
import type { Rule, Violation } from "../judge/judge.ts";
import type { Feature } from "./features.ts";
import {
  callsThatTook,
  type Evidence,
  endedBeforeFirstCheck,
  endedDuringLookup,
  isCutOff,
  isUnchecked,
  LONGEST_ELECTION_MS,
  mayLackMatch,
  ofCall,
  outagesBeforeElection,
  prolongedRestore,
  splitsLaterCrash,
  takenAfterUnseenExit,
  wasConfirmedById,
  wasDeletionUndone,
  wasKilledBeforeFirstSave,
  wasLeftBeforeArrivalWasStored,
  wasLeftBeforeHoldWasSeen,
  wasResetAfterReady,
  wasRestartedByLateRepeat,
  wasSplitByEndedSpare,
  wasSplitByFailedRegion,
  wasSplitByFullRegion,
  wasSplitByNewServer,
  wasSplitBySkippedRegion,
  wasSplitInApiOutage,
} from "./known-causes.ts";

interface KnownFailure {
  /** The symptom. */
  readonly name: string;
  readonly rules: readonly Rule[];
  /** The run has all of these. */
  readonly features: readonly Feature[];
  /** It needs a caller that names a match by its ID, so it never excuses callers who store their results. */
  readonly isById?: true;
  shows(evidence: Evidence): unknown;
}

/** How long an allocator skips a cluster that keeps relapsing. */
const LONGEST_HOLD_MS = 30_000;
const SPLIT = "all players of a match meet on one server";
const REFUSED = "a returning player is not told that there is no server";

export const KNOWN_FAILURES: readonly KnownFailure[] = [
  {
    name: "initial values that a launched game sets after Ready() erase its allocation's",
    rules: ["a match keeps what its allocation has set"],
    features: ["launch", "initial-values"],
    shows: wasResetAfterReady,
  },
  {
    name: "a launched game's initial values erase its allocation's if its sidecar was killed before the server was Ready",
    rules: ["a match keeps what its allocation has set"],
    features: ["launch", "initial-values", "sidecar-kills"],
    shows: wasKilledBeforeFirstSave,
  },
  {
    name: "a seat stays held if its player comes and goes before the sidecar sees the hold",
    rules: ["an acknowledged SDK call is stored"],
    features: ["seats", "partitions"],
    shows: wasLeftBeforeHoldWasSeen,
  },
  {
    name: "a seat stays held if its player comes before the sidecar sees the hold, and goes during an API outage",
    rules: ["an acknowledged SDK call is stored"],
    features: ["seats"],
    shows: wasLeftBeforeArrivalWasStored,
  },
  {
    name: "a server whose game has exited is allocated until a controller leads again after an API outage",
    rules: ["players reach the game that they were given"],
    features: [],
    shows: (evidence) => {
      const { entry, facts } = evidence;
      const takenAt = takenAfterUnseenExit(evidence);
      return (
        takenAt && outagesBeforeElection(facts, takenAt).some(({ region }) => region === facts.regionOf(entry.server))
      );
    },
  },
  {
    name: "a server whose game has exited is allocated until a lost leader's lease expires",
    rules: ["players reach the game that they were given"],
    features: ["leader-changes"],
    shows: (evidence) => {
      const { entry, facts } = evidence;
      const takenAt = takenAfterUnseenExit(evidence);
      const changes = select(facts.history, "fault", { fault: "leader-changes", region: facts.regionOf(entry.server) });
      return takenAt && changes.some(({ at }) => at <= takenAt && takenAt < at + LONGEST_ELECTION_MS);
    },
  },
  {
    name: "a match is Completed if the controller sees its Shutdown() before its Pod's deletion",
    rules: ["an evicted match is not reported as completed", "an outcome is true or Unknown"],
    features: ["evictions"],
    shows: ({ ofServer }) => {
      const [deletion] = select(ofServer, "fault", { fault: "eviction" });
      const [shutdown] = select(ofServer, "stored", { state: "Shutdown", by: "sidecar" });
      return deletion && shutdown && shutdown.at - deletion.at < LAG_MS;
    },
  },
  {
    name: "a match is Completed if a restore undoes its Pod's deletion before its Shutdown() is stored",
    rules: ["an evicted match is not reported as completed", "an outcome is true or Unknown"],
    features: ["evictions", "restore"],
    shows: wasDeletionUndone,
  },
  {
    name: "an outcome is Unknown if a restarted replica in front of the processor has had no match call before the end",
    rules: ["an outcome is Unknown only if no replica can know it"],
    features: ["processor", "allocator-kills", "backend-restarts"],
    shows: endedBeforeFirstCheck,
  },
  {
    name: "two reports of a crash through two regions get two servers if a full region gains a server meanwhile",
    rules: ["two reports of one crash get one server", SPLIT],
    features: ["mesh", "double-reports"],
    isById: true,
    shows: ({ entry, facts }) => {
      const reports = select(facts.ofMatch(entry.match), "called", { call: "replace" });
      const own = reports.find(({ server }) => server === entry.server);
      const isNew = ({ server, since, at }: EntryOf<"called">): boolean =>
        select(between(facts.ofServer(server), since - 1000, at), "became", { state: "Ready" }).length > 0;
      return reports.some(
        (other) =>
          other.since === own?.since &&
          other.backend.slice(0, 2) !== own.backend.slice(0, 2) &&
          facts.regionOf(other.server) !== facts.regionOf(own.server) &&
          (isNew(own) || isNew(other)),
      );
    },
  },
  {
    name: "two reports of a crash through two regions leak a server if a response between the regions is lost",
    rules: ["no server leaks"],
    features: ["mesh", "double-reports"],
    isById: true,
    shows: ({ entry, ofMatch, facts }) => {
      const reports = select(ofMatch, "called", { call: "replace" });
      const own = reports.find(({ server }) => server === entry.server);
      const other = reports.find(({ since, server }) => since === own?.since && server && server !== entry.server);
      if (!own || !other) return false;
      const [here, there] = [facts.regionOf(own.server), facts.regionOf(other.server)];
      return here !== there && (isHindered(own, there, facts) || isHindered(other, here, facts));
    },
  },
  {
    name: "two reports of a crash wait with different keys if both have tried a dead region",
    rules: ["two reports of one crash get one server", "a request takes at most one server in a cluster"],
    features: ["regions", "double-reports", "dead-region"],
    isById: true,
    shows: ofCall(({ match, since, at }, _, { facts }) => {
      // The report that returns first can break a rule too.
      const reports = select(between(facts.ofMatch(match), since, Infinity), "called", { call: "replace" }).filter(
        (each) => each.at <= at || (each.since === since && each.isRerouted),
      );
      const hasWaited = ({ server, at: end }: EntryOf<"called">): boolean =>
        select(between(facts.ofServer(server), since, Math.max(at, end)), "became", { state: "Ready" }).length > 0;
      const deaths = select(between(facts.history, 0, since), "fault", { fault: "dead-region" });
      return deaths.length > 0 && reports.length > 1 && reports.every(hasWaited);
    }),
  },
  {
    name: "two reports of a match's second crash get two servers if a replica knows none of the lost servers",
    rules: ["two reports of one crash get one server", "a request takes at most one server in a cluster"],
    features: ["double-reports"],
    isById: true,
    shows: ofCall((entry, _, { facts }) => {
      const { match, since, replaces = [] } = entry;
      const isForgotten = (lost: string): boolean => {
        const states = select(facts.ofServer(lost, since), "became");
        const [taken, end] = states.slice(states.findLastIndex((each) => each.match === match));
        if (!taken || !end) return false;
        // A replica has restarted since that match, or its watch has missed all of it.
        return select(between(facts.history, 0, since), "fault", { forgetsEnds: true, region: taken.region }).some(
          ({ fault, at, until = at }) => end.at <= until && (fault === "allocator-kills" || at <= taken.at),
        );
      };
      const isOutOfReach = (lost: string): boolean =>
        facts.regionOf(lost) !== facts.regionOf(entry.server) && isCutOff(entry, facts.regionOf(lost), facts);
      const unknown = replaces.filter((lost) => isForgotten(lost) || isOutOfReach(lost));
      return splitsLaterCrash(entry, facts) && unknown.length > 1;
    }),
  },
  {
    name: "two reports of a crash get servers in separate clusters if the lost server's cluster is full at first",
    rules: [SPLIT],
    features: ["failover", "double-reports"],
    isById: true,
    shows: ofCall(wasSplitByFullRegion),
  },
  {
    name: "two reports of a crash get servers in separate clusters if one of them skips a failing cluster",
    rules: [SPLIT],
    features: ["mesh", "double-reports"],
    isById: true,
    shows: ofCall(wasSplitBySkippedRegion),
  },
  {
    name: "two reports of a crash get servers in separate clusters if the match had a second server before",
    rules: ["two reports of one crash get one server"],
    features: ["failover", "double-reports"],
    isById: true,
    shows: wasSplitByEndedSpare,
  },
  {
    name: "two reports of a crash get servers in separate clusters if the lost server's cluster gains a server between them",
    rules: [SPLIT],
    features: ["failover", "double-reports"],
    isById: true,
    shows: wasSplitByNewServer,
  },
  {
    name: "two reports of a crash get servers in separate clusters if the lost server's cluster has just failed",
    rules: [SPLIT],
    features: ["failover", "double-reports"],
    isById: true,
    shows: wasSplitByFailedRegion,
  },
  {
    name: "a call by ID confirms the second server that a report of a crash took when the reports split",
    rules: ["no server leaks"],
    features: ["failover", "double-reports"],
    isById: true,
    shows: (evidence) =>
      (wasSplitByNewServer(evidence) || wasSplitByFailedRegion(evidence)) && wasConfirmedById(evidence),
  },
  {
    name: "a rejoin confirms the empty match that a repeat started after the end",
    rules: ["no server leaks"],
    features: ["keys", "repeats", "rejoins"],
    isById: true,
    shows: (evidence) => wasRestartedByLateRepeat(evidence) && wasConfirmedById(evidence),
  },
  {
    name: "a repeat is told that there is no server while the match's region is silent",
    rules: [REFUSED],
    features: ["keys"],
    isById: true,
    shows: ofCall(
      (entry, home, { facts }) => entry.call === "repeat" && entry.via !== home && isHindered(entry, home, facts),
    ),
  },
  {
    name: "a repeat takes a second server during an API outage, if its match was replaced or has failed over",
    rules: [SPLIT],
    features: ["keys", "repeats"],
    isById: true,
    shows: ofCall(wasSplitInApiOutage),
  },
  {
    name: "a repeat takes a second server if a cache in the match's region lacks the match",
    rules: [SPLIT],
    features: ["keys", "repeats"],
    isById: true,
    shows: ofCall((_, home, evidence) =>
      callsThatTook(evidence, home).some((each) => each.call === "repeat" && mayLackMatch(each, evidence)),
    ),
  },
  {
    name: "a repeat takes a second server if its client has not checked the match's region since an outage",
    rules: [SPLIT],
    features: ["keys", "repeats", "failover"],
    isById: true,
    shows: ofCall((_, home, evidence) =>
      callsThatTook(evidence, home).some((each) => each.call === "repeat" && isUnchecked(each, home, evidence.facts)),
    ),
  },
  {
    name: "a lookup returns a leaked server while the match's region is silent",
    rules: [SPLIT],
    features: ["keys"],
    isById: true,
    shows: ofCall(
      (entry, home, evidence) =>
        isHindered(entry, home, evidence.facts) &&
        callsThatTook(evidence, home).some(({ server, at }) => server !== entry.server && at <= entry.since),
    ),
  },
  {
    name: "a rejoin confirms the second server that a repeat took while the match's region was silent",
    rules: ["no server leaks"],
    features: ["keys", "claims", "repeats", "rejoins"],
    isById: true,
    shows: (evidence) => {
      const { entry, ofMatch, facts } = evidence;
      const home = facts.regionOf(select(ofMatch, "joined").at(-1)?.server);
      return (
        home &&
        select(ofMatch, "called", { call: "rejoin", server: entry.server }).length > 0 &&
        callsThatTook(evidence, home).some(
          ({ call, since, at }) => call === "repeat" && facts.isImpaired(["network"], { region: home }, since, at),
        )
      );
    },
  },
  {
    name: "a rejoin confirms the server that a failover left, if the match's region is silent",
    rules: ["no server leaks"],
    features: ["keys", "claims", "failover", "rejoins"],
    isById: true,
    shows: (evidence) => {
      const { entry, ofMatch, facts } = evidence;
      const home = facts.regionOf(select(ofMatch, "joined").at(-1)?.server);
      const rejoins = select(ofMatch, "called", { call: "rejoin", server: entry.server });
      return (
        rejoins.some((each) => isHindered(each, home, facts)) &&
        callsThatTook(evidence, home).some(({ call, server }) => call === "allocate" && server !== entry.server)
      );
    },
  },
  {
    name: "a cluster is still skipped for a while after its second outage",
    rules: ["no request is refused while a server is Ready"],
    features: ["regions"],
    shows: ofCall(({ via, since, at }, _, { facts }) => {
      const hasRelapsed = (server: string): boolean => {
        const outages = facts.faults(["network", "allocator"], { server }, since - 2 * LONGEST_HOLD_MS, since);
        return outages.length > 1 && outages.some(({ at, until = at }) => until >= since - LONGEST_HOLD_MS);
      };
      return via && facts.servers.filter((server) => facts.wasAvailable(server, since, at)).every(hasRelapsed);
    }),
  },
  {
    name: "a call that gives up on a slow cluster is routed there again, and leaks a server",
    rules: ["a request takes at most one server in a cluster"],
    features: ["regions"],
    shows: ofCall((entry, _, { facts }) => entry.isRerouted && isHindered(entry, facts.regionOf(entry.server), facts)),
  },
  {
    name: "a claim never times out if its sidecar writes back long after a restore",
    rules: ["no server leaks"],
    features: ["restore", "claims"],
    shows: ({ entry, ofMatch, facts }) =>
      select(ofMatch, "joined").length === 0 &&
      select(facts.history, "fault", { sidecarOf: entry.server, losesData: true }).length > 0,
  },
  {
    name: "the pause after a restore is prolonged when the controller changes",
    rules: ["a call fails only because of a fault", "each request is served once the faults have stopped"],
    features: ["restore"],
    shows: ofCall(
      ({ message, since }, _, { facts }) => message?.includes("etcd was restored") && prolongedRestore(facts, since),
    ),
  },
  {
    name: "a list lacks a region whose pause after a restore is prolonged",
    rules: ["a call fails only because of a fault"],
    features: ["restore"],
    shows: ofCall(({ message, since }, _, { facts }) => {
      const restore = prolongedRestore(facts, since);
      return restore && message?.endsWith(`the list lacks the matches of cluster ${restore.region}`);
    }),
  },
  {
    name: "an end is reported late if the pause after a restore is prolonged",
    rules: ["a backend is told of an end within a second"],
    features: ["restore"],
    shows: ({ entry: { match, server, at }, facts }) => {
      const [told] = select(between(facts.ofMatch(match), at, Infinity), "told", { server });
      const restore = told && prolongedRestore(facts, told.at);
      if (!restore?.until || restore.region !== facts.regionOf(server)) return false;
      return at <= restore.until && facts.stateAt(server, restore.until)?.state === "Allocated";
    },
  },
  {
    name: "an outcome is Unknown if the pause after a restore is prolonged",
    rules: ["an outcome is Unknown only if no replica can know it"],
    features: ["restore"],
    shows: ({ entry: { server, at }, facts }) => {
      const restore = prolongedRestore(facts, at);
      if (!restore?.until || restore.region !== facts.regionOf(server)) return false;
      // No match begins during the pause, so this one was running by its usual end.
      return facts.stateAt(server, restore.until)?.state === "Allocated";
    },
  },
  {
    name: "a confirmation by ID waits for a silent URL, and reports that outage if its match ends meanwhile",
    rules: ["a call fails only because of a fault"],
    features: ["keys", "claims", "dead-region"],
    isById: true,
    shows: ofCall(endedDuringLookup),
  },
  {
    name: "a join by ID holds seats on both servers if a repeat takes a second one while the match's region is slow",
    rules: ["a join holds seats on one server"],
    features: ["keys", "repeats", "joins"],
    isById: true,
    shows: ofCall((entry, home, evidence) => {
      const { facts } = evidence;
      return (
        facts.request(entry.party)?.host?.by === "id" &&
        isHindered(entry, home, facts) &&
        callsThatTook(evidence, home).some((each) => each.call === "repeat" && isHindered(each, home, facts))
      );
    }),
  },
];

export function knownFailureOf(
  { rule, entry }: Violation,
  history: History,
  features: readonly Feature[],
): string | undefined {
  const facts = new Facts(history);
  const evidence = {
    entry,
    facts,
    features,
    ofServer: facts.ofServer(entry.server, entry.at),
    ofMatch: between(facts.ofMatch(entry.match), 0, entry.at),
  };
  const candidates = KNOWN_FAILURES.filter(({ isById }) => !isById || !features.includes("stored-results"));
  return candidates.find(
    (known) =>
      known.rules.includes(rule) && known.features.every((each) => features.includes(each)) && known.shows(evidence),
  )?.name;
}
