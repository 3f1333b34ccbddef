/** A backend that keeps naming a match is told of its end, and never before it. The outcome is true or `Unknown`. */
import { type Facts, LAG_MS } from "./facts.ts";
import { between, type EntryOf, type History, select } from "./history.ts";
import { endOf, type HostedMatch, uidOf } from "./hosted-match.ts";
import { type Check, each, type Finding } from "./rule.ts";

type Followed = EntryOf<"followed">;
type Told = EntryOf<"told">;

/** From the write that ends a match to the backend, apart from the simulated network and watch. */
const PROMPT_MS = 1000;
/** How long an end is withheld for a controller that might correct it. */
const CORRECTION_MS = 5000;
/** What an election adds to the controller's recovery, after a fault that has cost it its lease. */
const ELECTION_MS = 10_000;
/** A replica remembers this many ends of one server. */
const REMEMBERED_ENDS = 8;

const isRollback = ({ by, server, at }: EntryOf<"stored">, facts: Facts): boolean =>
  by === "cluster" && facts.hasLostData(server, at, at);

/** A restore interrupts a match. It has ended there only if it was never recovered. */
function matchOf({ server, uid }: Followed | Told, facts: Facts): HostedMatch | undefined {
  const parts = facts.hosted(server).filter((match) => uidOf(match) === uid);
  return parts.find(({ end }) => !end || !isRollback(end, facts)) ?? parts.at(-1);
}

function earlyEnd(told: Told, facts: Facts): Finding {
  const match = matchOf(told, facts);
  // Stadion waits only so long for an SDK server to write its match back.
  const wasSilent = facts
    .faults(["sidecar"], { server: told.server }, told.at, told.at)
    .some(({ losesData, sidecarOf }) => losesData && sidecarOf);
  return { wrong: !match || told.at < endOf(match), excused: wasSilent };
}

const firstReport = ({ match, server, uid, at }: Followed, facts: Facts): Told | undefined =>
  select(between(facts.ofServer(server), at, Infinity), "told", { match, uid })[0];

/** The faults between the backend and the stored match. */
const faultsOnTheWay = ({ server, via }: Followed, from: number, to: number, facts: Facts): EntryOf<"fault">[] =>
  [via, facts.regionOf(server)].flatMap((region) =>
    facts.faults(["backend", "network", "allocator"], { region }, from, to),
  );

function untoldEnd(followed: Followed, facts: Facts): Finding {
  if (!matchOf(followed, facts)?.end) return undefined;
  return {
    wrong: !firstReport(followed, facts),
    excused:
      followed.isUnreadable ||
      faultsOnTheWay(followed, followed.at, Infinity, facts).some(({ until }) => until === Infinity),
  };
}

function lateEnd(followed: Followed, facts: Facts): Finding {
  const [end, told] = [matchOf(followed, facts)?.end, firstReport(followed, facts)];
  if (!end || !told) return undefined;
  const since = Math.max(end.at, followed.at);
  const promptly = since + PROMPT_MS + followed.transitMs;
  const lacksController = facts.isImpaired(["controller"], { server: followed.server }, since - ELECTION_MS, promptly);
  const due = promptly + (lacksController ? CORRECTION_MS : 0);
  // An endpoint without the permission reports nothing, and the client asks another only once that one fails.
  const hasFailedOver =
    followed.isUnreadable && facts.isImpaired(["network", "allocator"], { region: followed.via }, since, told.at);
  return { wrong: told.at > due, excused: hasFailedOver || faultsOnTheWay(followed, since, due, facts).length > 0 };
}

const isDisruption = ({ fault }: EntryOf<"fault">): boolean => fault === "eviction" || fault.endsWith(" is lost");

/** The outcomes that what happened to the game would explain. `past` ends with the match. */
function outcomesOfGame(past: History): string[] {
  const faults = select(past, "fault").filter(({ fault }) => fault !== "freeze" && fault !== "made Ready again");
  const last = past.findLast(({ type }) => type === "quit" || type === "joined");
  return [
    ...faults.map((fault) => (isDisruption(fault) ? "Disrupted" : "Failed")),
    ...(select(past, "hung").length > 0 ? ["Failed"] : []),
    ...(last?.type === "quit" ? ["Completed"] : []),
  ];
}

/** The outcomes that a backend's request or a time limit would explain. */
function outcomesOfCallers(match: HostedMatch, end: EntryOf<"stored">, facts: Facts): string[] {
  const [first, last = first] = [match.versions[0], match.versions.at(-1)];
  const { claimMs = Infinity, loadMs = Infinity } = facts.request(first.request) ?? {};
  const hasPassed = (limitMs: number): boolean => end.at - first.at >= limitMs - LAG_MS;
  const requests = facts.partiesOf(match).flatMap((party) => select(facts.ofMatch(party), "called", { call: "end" }));
  return [
    ...(end.by === "allocator" && requests.some(({ since }) => since <= end.at) ? ["Completed"] : []),
    ...(hasPassed(loadMs) && !last.values.loaded ? ["Failed"] : []),
    ...((hasPassed(claimMs) && !last.values.claimed) || hasPassed(facts.maxAllocatedMs) ? ["Cancelled"] : []),
  ];
}

function wrongOutcome(told: Told, facts: Facts): Finding {
  const { server, outcome, at } = told;
  const match = matchOf(told, facts);
  if (!match?.end || at < match.end.at || outcome === "Unknown") return undefined;
  const { end } = match;
  const hosted = facts.hosted(server);
  // A game can fail before its server is allocated, and can quit before a restore interrupts its match.
  const firstPart = hosted.find((each) => uidOf(each) === told.uid) ?? match;
  const from = hosted.findLast((each) => endOf(each) < endOf(firstPart))?.end?.at ?? 0;
  const past = between(facts.ofServer(server), from, end.at);
  const later = between(facts.ofServer(server), end.at, at);
  return {
    wrong: ![...outcomesOfGame(past), ...outcomesOfCallers(match, end, facts)].includes(outcome),
    excused:
      select(later, "stored").some((version) => isRollback(version, facts)) ||
      select(facts.ofServer(server, at), "fault", { losesData: true }).length > 0,
  };
}

function needlessUnknown(told: Told, facts: Facts): Finding {
  const { server, outcome, at } = told;
  const end = matchOf(told, facts)?.end;
  if (!end || at < end.at) return undefined;
  const laterEnds = facts.hosted(server).filter((each) => end.at < endOf(each) && endOf(each) <= at);
  // A Ready() that the controller never accepts may have come from a process that was restarted after a crash.
  const next = facts.versions(server, at).find((version) => version.at > end.at && version.state !== end.state);
  return {
    wrong: outcome === "Unknown",
    excused:
      (end.state === "RequestReady" && next?.state === "Unhealthy") ||
      laterEnds.length >= REMEMBERED_ENDS ||
      facts.faults(["allocator", "network"], { server }, end.at, at).some(({ forgetsEnds }) => forgetsEnds),
  };
}

export const END_RULES = {
  "a backend is not told of an end before it": each("told", earlyEnd),
  "a backend is told of each end": each("followed", untoldEnd),
  "a backend is told of an end within a second": each("followed", lateEnd),
  "an outcome is true or Unknown": each("told", wrongOutcome),
  "an outcome is Unknown only if no replica can know it": each("told", needlessUnknown),
} satisfies Record<string, Check>;
