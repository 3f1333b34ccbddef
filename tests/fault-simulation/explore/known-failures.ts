/**
 * Bugs that the simulation finds and that are not fixed yet. Each is also in docs/known-issues.md.
 * An entry needs evidence of its cause in the history, so that it cannot hide another bug. Delete it with the fix.
 */
import { isHindered } from "#check/judge/call-rules.ts";
import { Facts, LAG_MS } from "#check/judge/facts.ts";
import { between, type Entry, type EntryOf, type History, select } from "#check/judge/history.ts";
import type { Rule, Violation } from "#check/judge/judge.ts";
import type { Feature } from "./features.ts";

interface Evidence {
  /** The entry that breaks the rule. */
  readonly entry: Entry;
  /** The history up to then of the entry's server, and of its match. */
  readonly ofServer: History;
  readonly ofMatch: History;
  readonly facts: Facts;
  readonly features: readonly Feature[];
}

interface KnownFailure {
  /** The symptom. */
  readonly name: string;
  readonly rules: readonly Rule[];
  /** The run has all of these. */
  readonly features: readonly Feature[];
  shows(evidence: Evidence): unknown;
}

/** Whether each value that the sidecar has just erased was reset after the launched game's `Ready()`. */
function wasResetAfterReady({ entry, ofServer, facts }: Evidence): boolean {
  const [old, next] = select(ofServer, "stored").slice(-2);
  const taken = select(ofServer, "became", { state: "Allocated" }).at(-1);
  if (!old || next?.by !== "sidecar" || !taken) return false;
  const calls = select(facts.ofServer(entry.server), "asked").filter(
    ({ since }) => since >= taken.at && since <= entry.at,
  );
  const readyAt = calls.find(({ call }) => call === "Ready")?.since ?? Infinity;
  const resets = calls.filter(({ call, at }) => call === "Set" && at >= readyAt);
  return Object.keys(old.values).every((name) => next.values[name] || resets.some(({ key }) => key === name));
}

const apiOutages = ({ history }: Facts): EntryOf<"fault">[] =>
  select(history, "fault").filter(({ fault }) => ["api-outages", "outage-during-write"].includes(fault));

/** The API outages that can have cost a leader its lease, and after which there may be no new leader yet at `time`. */
const outagesBeforeElection = (facts: Facts, time: number): EntryOf<"fault">[] =>
  apiOutages(facts).filter(({ at, until = at }) => until - at >= 8000 && until <= time && time < until + 20_000);

/** Whether each value that the sidecar has just erased was reset by a call that waited, after a restart, for an API outage to end. */
function wasResetByWaitingCall({ entry: { server }, ofServer, facts }: Evidence): boolean {
  const [old, next] = select(ofServer, "stored").slice(-2);
  const taken = select(ofServer, "became", { state: "Allocated" }).at(-1);
  if (!old || next?.by !== "sidecar" || !taken) return false;
  const kills = select(facts.history, "fault", { fault: "sidecar-kills", sidecarOf: server });
  const outages = apiOutages(facts).filter(({ region }) => region === taken.region);
  const resets = select(between(ofServer, taken.at, next.at), "asked", { call: "Set" }).filter(
    ({ since }) =>
      since < taken.at &&
      outages.some(({ at, until = at }) => since < until && between(kills, at - LAG_MS, since).length > 0),
  );
  return Object.keys(old.values).every((name) => next.values[name] || resets.some(({ key }) => key === name));
}

/** Whether a seat was held, taken and left while the sidecar was cut off, and stayed no longer than a new hold would. */
function wasLeftBeforeHoldWasSeen({ entry, ofServer, facts }: Evidence): boolean {
  if (entry.type !== "asked" || entry.call !== "LeaveSeat") return false;
  const { server, key = "" } = entry;
  const held = select(ofServer, "stored").find(({ seats }) => seats.includes(key));
  const writes = select(facts.ofServer(server), "stored", { by: "sidecar" }).filter(({ at }) => held && at > held.at);
  const [first] = writes;
  if (held?.by !== "allocator" || !first || first.at < entry.at) return false;
  const expiry = first.at + (facts.request(held.request)?.holdMs ?? 0) + LAG_MS;
  return (
    select(ofServer, "asked", { call: "TakeSeat", key }).length > 0 &&
    select(facts.history, "fault", { fault: "partition", sidecarOf: server }).some(
      ({ at, until = at }) => at <= held.at && entry.at <= until,
    ) &&
    !writes.some(({ at, seats }) => at > expiry && seats.includes(key))
  );
}

/** For a failure of a backend's call. `home` is the region in which the match's players are. */
const ofCall =
  (shows: (call: EntryOf<"called">, home: string | undefined, evidence: Evidence) => unknown) =>
  (evidence: Evidence): unknown => {
    const { entry, ofMatch, facts } = evidence;
    return entry.type === "called" && shows(entry, facts.regionOf(select(ofMatch, "joined").at(-1)?.server), evidence);
  };

/** The calls that were running when the entry's server was taken for its match, unless that was in the region `home`. */
function callsThatTook(
  { entry: { server, match }, ofServer, facts }: Evidence,
  home: string | undefined,
): EntryOf<"called">[] {
  const taken = select(ofServer, "became", { state: "Allocated", match }).at(-1);
  if (!taken || facts.regionOf(server) === home) return [];
  return select(facts.ofMatch(match), "called").filter(
    ({ call, since, at }) =>
      ["allocate", "repeat", "replace"].includes(call) && since <= taken.at && taken.at <= at + LAG_MS,
  );
}

/** Whether a repeat took the entry's server while the API server in `home` was down, for a match with a generation above zero. */
function wasSplitInApiOutage(entry: EntryOf<"called">, home: string | undefined, evidence: Evidence): boolean {
  const { ofMatch, facts } = evidence;
  const isDown = (region: string | undefined, call: EntryOf<"called">): boolean =>
    apiOutages(facts).some((each) => each.region === region && each.at <= call.at && call.since < (each.until ?? 0));
  const [first] = select(ofMatch, "called", { server: select(ofMatch, "joined").at(-1)?.server });
  if (!first || !callsThatTook(evidence, home).some((each) => each.call === "repeat" && isDown(home, each)))
    return false;
  // A replacement outranks the second server once the outage ends. After a failover, the two can rank equally.
  if (first.call === "replace") return isDown(home, entry);
  const preferred = first.backend.slice(0, 2);
  return first.call === "allocate" && !first.via && preferred !== home && isDown(preferred, first);
}

/** An allocator notices a restore within 20 s, and then pauses for at most 90 s. */
const LONGEST_RESTORE_MS = 110_000;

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
    name: "initial values that wait for a restarted sidecar's first read erase an allocation's",
    rules: ["a match keeps what its allocation has set"],
    features: ["counters", "sidecar-kills"],
    shows: wasResetByWaitingCall,
  },
  {
    name: "a seat stays held if its player comes and goes before the sidecar sees the hold",
    rules: ["an acknowledged SDK call is stored"],
    features: ["seats", "partitions"],
    shows: wasLeftBeforeHoldWasSeen,
  },
  {
    name: "a server whose game has exited is allocated until a controller leads again after an API outage",
    rules: ["players reach the game that they were given"],
    features: [],
    shows: ({ entry, ofServer, facts }) => {
      const taken = select(ofServer, "stored", { by: "allocator", request: entry.match }).at(-1);
      const exit = ofServer.findLast(({ type }) => ["started", "asked", "closed"].includes(type));
      if (!taken || exit?.type !== "closed" || exit.at > taken.at) return false;
      const region = facts.regionOf(entry.server);
      const writes = select(between(facts.history, exit.at, taken.at), "stored", { by: "controller" });
      return (
        outagesBeforeElection(facts, taken.at).some((outage) => outage.region === region) &&
        !writes.some(({ server }) => facts.regionOf(server) === region)
      );
    },
  },
  {
    name: "a match is Completed if the controller sees its Shutdown() before its Pod's deletion",
    rules: ["an evicted match is not reported as completed"],
    features: ["evictions"],
    shows: ({ ofServer }) => {
      const [deletion] = select(ofServer, "fault", { fault: "eviction" });
      const [shutdown] = select(ofServer, "stored", { state: "Shutdown", by: "sidecar" });
      return deletion && shutdown && shutdown.at - deletion.at < LAG_MS;
    },
  },
  {
    name: "two reports of a crash through two regions get two servers if a full region gains a server meanwhile",
    rules: ["two reports of one crash get one server", SPLIT],
    features: ["mesh", "double-reports"],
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
    name: "a repeat is told that there is no server while the match's region is silent",
    rules: [REFUSED],
    features: ["keys"],
    shows: ofCall(
      (entry, home, { facts }) => entry.call === "repeat" && entry.via !== home && isHindered(entry, home, facts),
    ),
  },
  {
    name: "a repeat takes a second server during an API outage, if its match was replaced or has failed over",
    rules: [SPLIT],
    features: ["keys", "repeats"],
    shows: ofCall(wasSplitInApiOutage),
  },
  {
    name: "a lookup returns a leaked server while the match's region is silent",
    rules: [SPLIT],
    features: ["keys"],
    shows: ofCall(
      (entry, home, evidence) =>
        isHindered(entry, home, evidence.facts) &&
        callsThatTook(evidence, home).some(({ server, at }) => server !== entry.server && at <= entry.since),
    ),
  },
  {
    name: "endMatch by ID ends only the second server that a repeat took while the match's region was silent",
    rules: ["a running match is not reported as over"],
    features: ["keys", "repeats", "end-match"],
    shows: ofCall((entry, home, evidence) => {
      const { facts } = evidence;
      const isCutOff = ({ since, at }: EntryOf<"called">): boolean =>
        facts.isImpaired(["network"], { region: home }, since, at);
      if (entry.call !== "end" || entry.server || entry.result !== "Ended" || !isCutOff(entry)) return false;
      return select(between(facts.history, entry.since, entry.at), "stored", { by: "allocator" }).some(
        ({ server, state, at }) =>
          state !== "Allocated" &&
          facts.stateAt(server, entry.since)?.match === entry.match &&
          callsThatTook({ ...evidence, entry: { ...entry, server }, ofServer: facts.ofServer(server, at) }, home).some(
            (each) => each.call === "repeat" && isCutOff(each),
          ),
      );
    }),
  },
  {
    name: "a rejoin confirms the second server that a repeat took while the match's region was silent",
    rules: ["no server leaks"],
    features: ["keys", "claims", "repeats", "rejoins"],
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
    name: "a call that gives up on a slow cluster is routed there again, and leaks a server",
    rules: ["a request takes at most one server in a cluster"],
    features: ["regions"],
    shows: ofCall(
      (entry, _, { facts, features }) =>
        !features.includes("plain") && isHindered(entry, facts.regionOf(entry.server), facts),
    ),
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
    name: "the pause after a restore starts again when the controller changes",
    rules: ["a call fails only because of a fault"],
    features: ["restore"],
    shows: ofCall(({ message, since }, _, { facts }) => {
      const [restore] = select(facts.history, "fault", { fault: "restore" });
      if (!restore?.until || !message?.includes("etcd was restored")) return false;
      const changes = [...select(facts.history, "fault", { fault: "leader-changes" }), ...apiOutages(facts)];
      return (
        since < restore.at + LONGEST_RESTORE_MS &&
        select(between(changes, restore.at, restore.until), "fault", { region: restore.region }).length > 0
      );
    }),
  },
  {
    name: "a client waits for its silent last URL until the deadline, although the first has recovered",
    rules: ["each request is served once the faults have stopped"],
    features: ["dead-region", "restore"],
    shows: ofCall(({ call, via, message, since, at }, _, { facts }) => {
      const [restore] = select(facts.history, "fault", { fault: "restore" });
      if (!restore || call !== "allocate" || via || !message?.includes("etcd was restored")) return false;
      const served = select(between(facts.history, since, at), "stored", { by: "allocator", state: "Allocated" });
      return (
        since < restore.at + LONGEST_RESTORE_MS &&
        served.some(({ server }) => facts.regionOf(server) === restore.region)
      );
    }),
  },
  {
    name: "endMatch on a shared server reports another region's outage, instead of SERVER_SHARED",
    rules: ["a call fails only because of a fault"],
    features: ["backfill"],
    shows: ofCall((entry, _, { ofMatch, facts }) => {
      const { server } = select(ofMatch, "joined").at(-1) ?? {};
      const isShared = facts.versions(server, entry.since).at(-1)?.request !== entry.match;
      return entry.call === "end" && isShared && isHindered(entry, undefined, facts);
    }),
  },
  {
    name: "the processor takes up to 20 s to serve again after an API outage that outlasts its lease",
    rules: ["a call fails only because of a fault", "no request is refused while a server is Ready"],
    features: ["processor"],
    shows: ofCall(
      ({ call, since }, _, { facts }) =>
        ["allocate", "repeat", "replace"].includes(call) && outagesBeforeElection(facts, since).length > 0,
    ),
  },
  {
    name: "getMatch returns the lost server just after its replacement",
    rules: [SPLIT],
    features: ["keys", "replaces"],
    shows: ofCall(
      ({ call, server = "", since }, _, { ofMatch, facts }) =>
        call === "get" &&
        select(ofMatch, "called").some(
          ({ replaces, at }) =>
            replaces?.includes(server) &&
            (at > since - 1000 || facts.isImpaired(["allocator"], { server }, since, since)),
        ),
    ),
  },
  {
    name: "getMatch returns a server that failed to load, just after the allocation has tried another",
    rules: [SPLIT],
    features: ["keys", "load-seconds"],
    shows: ofCall(({ call, match, server, result, since }, _, { ofServer, facts }) => {
      const states = select(ofServer, "became");
      const taken = states.findLastIndex((each) => each.match === match);
      const end = states[taken + 1];
      if (call !== "get" || result !== "Loading" || taken < 0 || !end) return false;
      return facts
        .faults(["allocator"], { server }, since, since)
        .some(({ fault, at }) => fault === "stalls" && at <= end.at);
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
  return KNOWN_FAILURES.find(
    (known) =>
      known.rules.includes(rule) && known.features.every((each) => features.includes(each)) && known.shows(evidence),
  )?.name;
}
