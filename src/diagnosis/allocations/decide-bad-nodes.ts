/**
 * Finds the nodes on which a fleet's servers fail. A scheduler tends to put each replacement on the same node, so failures
 * in one place prove nothing. A node is bad only if the same build worked on other nodes at the same time.
 */
import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import { failureLine } from "#api/core/pod-failure.ts";
import { END_REASONS, isFailedMatch } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { RECENT_MS } from "#rules/allocation/recent-requests.ts";
import { hasEnded, isBeforeReadyCall } from "#rules/endings/classify.ts";
import { nodeAvailability } from "#rules/gameserver/leaving-node.ts";
import { readMatch } from "#rules/match/read.ts";

/** Fewer failures in a row may be chance. */
const MIN_FAILURES = 5;
/** After this many, one success elsewhere is enough. Otherwise it takes two. */
const LONG_STREAK = 8;
/** A bad node has at least this many failures for each one on the working nodes. */
const MIN_RATIO = 5;
/** A crash loop leaves only two records a minute. */
const MAX_GAP_MS = 60_000;
/** Failures have stopped once the next one is overdue by this long. */
const QUIET_MS = 120_000;
const WINDOW_MS = 1_800_000;

export interface NodeEvidence {
  /** Those of one fleet, as are `servers`. */
  readonly endings: readonly Ending[];
  readonly servers: readonly GameServer[];
  /** Empty if they cannot be listed. */
  readonly nodes: readonly Node[];
  /** Milliseconds since the epoch. */
  readonly now: number;
}

export interface BadNode {
  readonly name: string;
  /** False if it is out of service, or its failures have stopped. */
  readonly ongoing: boolean;
  /** It may quote a game's output. */
  readonly message: string;
  readonly advice: string;
  /** The arguments of the `stadion` command that takes it out. Absent unless it is ongoing. */
  readonly command?: string;
}

export interface NodeVerdict {
  /** The ongoing ones first. */
  readonly bad: readonly BadNode[];
  /** A node with all of the failures and no success, if too little has started elsewhere to judge it. */
  readonly suspect: string | undefined;
  /** The recent failures that a node or a build could have caused, the newest first. */
  readonly failures: readonly Ending[];
}

/** The start of a server, or a match. */
interface Attempt {
  readonly node: string;
  readonly set: string | undefined;
  readonly begin: number;
}

interface Failure extends Attempt {
  readonly end: number;
  readonly ending: Ending;
}

/** The failures on a node since its last success, the newest first. */
interface Streak {
  readonly failures: readonly [Failure, ...Failure[]];
  /** The attempts on any node that have got further than these. */
  readonly successes: readonly Attempt[];
  /** How long a failure typically takes. */
  readonly durationMs: number;
}

export function decideBadNodes(evidence: NodeEvidence): NodeVerdict {
  const all = recentFailures(evidence.endings, evidence.now);
  const bad = new Map<string, BadNode>();
  let suspect: string | undefined;
  // Matches go first, because their remedy also covers failed starts.
  for (const inMatch of [true, false]) {
    const failures = all.filter(({ ending }) => ending.inMatch === inMatch);
    for (const [node, own] of Map.groupBy(failures, ({ node }) => node)) {
      const streak = streakOf(own, evidence);
      if (!streak || bad.get(node)?.ongoing) continue;
      if (worksElsewhere(streak, all, isOut(node, evidence))) bad.set(node, describe(streak, evidence));
      else if (isSuspect(streak, failures, evidence) && !whyOver(streak, evidence)) suspect = node;
    }
  }
  return {
    bad: [...bad.values()].sort((a, b) => Number(b.ongoing) - Number(a.ongoing)),
    suspect,
    failures: all.map(({ ending }) => ending),
  };
}

/** A bad node that had some of these failures, if bad nodes had nearly all of them. */
export function nodeToBlame({ bad }: NodeVerdict, endings: readonly Ending[]): BadNode | undefined {
  const explained = endings.filter(({ nodeName }) => bad.some(({ name }) => name === nodeName));
  if (explained.length < MIN_RATIO * (endings.length - explained.length)) return undefined;
  return bad.find(({ name }) => explained.some(({ nodeName }) => nodeName === name));
}

/** If false, the servers and nodes need not be read. */
export const mayHaveBadNode = (endings: readonly Ending[], now: number): boolean =>
  recentFailures(endings, now).length >= MIN_FAILURES;

const recentFailures = (endings: readonly Ending[], now: number): Failure[] =>
  endings
    .flatMap((ending) => failureOf(ending) ?? [])
    .filter(({ end }) => now - end < WINDOW_MS)
    .sort((a, b) => b.end - a.end);

function failureOf(ending: Ending): Failure | undefined {
  const { nodeName: node, gameServerSetName: set, reason, inMatch } = ending;
  const begin = Date.parse((inMatch ? ending.matchStartedAt : ending.createdAt) ?? "");
  // A newer controller may know more reasons.
  const hasFailed = END_REASONS[reason]?.group === "Failed" && (!inMatch || isFailedMatch(ending));
  return node && begin && hasFailed ? { node, set, begin, end: Date.parse(ending.endedAt), ending } : undefined;
}

/** `own` are one node's failed starts, or its failed matches. Undefined if the streak is short. */
function streakOf(own: readonly Failure[], { servers, now }: NodeEvidence): Streak | undefined {
  if (own.length < MIN_FAILURES) return undefined;
  const byDuration = own.toSorted((a, b) => a.end - a.begin - (b.end - b.begin));
  const { node, begin, end, ending } = byDuration[own.length >> 1] as Failure;
  const durationMs = end - begin;
  const wasNeverReady = !ending.inMatch && ending.lastState && ending.stateSeconds?.ready === undefined;
  // Some failures take longer than the median, and creation times have whole seconds.
  const minAgeMs = wasNeverReady ? -Infinity : 1.5 * durationMs + 2000;
  const successes = servers
    .flatMap((server) => attemptOf(server, ending.inMatch) ?? [])
    .filter((each) => now - each.begin > minAgeMs);
  const lastSuccess = Math.max(...successes.flatMap((each) => (each.node === node ? each.begin : [])));
  const failures = own.filter((each) => each.begin > lastSuccess) as [Failure, ...Failure[]];
  return failures.length < MIN_FAILURES ? undefined : { failures, successes, durationMs };
}

function attemptOf(server: GameServer, inMatch: boolean): Attempt | undefined {
  const { metadata, status } = server;
  if (!status?.nodeName || hasEnded(server) || isBeforeReadyCall(server)) return undefined;
  const begin = inMatch
    ? status.state === "Allocated" && readMatch(server).startedAt
    : Date.parse(metadata.creationTimestamp ?? "");
  return begin ? { node: status.nodeName, set: metadata.labels?.[GAMESERVERSET_LABEL], begin } : undefined;
}

/**
 * Only a success between two failures of its own build counts, because any other may have come before or after an outage.
 * A node that has been taken out can fail no more, so the successes that follow count too.
 */
function worksElsewhere(
  { failures, successes, durationMs }: Streak,
  all: readonly Failure[],
  isTakenOut: boolean,
): boolean {
  const nearMs = (isTakenOut ? RECENT_MS : usualGapMs(failures)) + durationMs;
  const isNear = (gapMs: number): boolean => gapMs >= 0 && gapMs < nearMs;
  const between = successes.filter(
    ({ set, begin }) =>
      failures.some((each) => each.set === set && isNear(begin - each.end)) &&
      (isTakenOut || failures.some((each) => each.set === set && isNear(each.begin - begin))),
  );
  const sets = new Set(between.map(({ set }) => set));
  const since = Math.min(...failures.map(({ end }) => end));
  // A second bad node has no success, so it does not clear this one.
  const working = new Set(successes.flatMap(({ node, begin }) => (begin >= since ? node : [])));
  const here = failures.filter(({ set }) => sets.has(set)).length;
  const elsewhere = all.filter(({ set, node, end }) => sets.has(set) && working.has(node) && end > since - QUIET_MS);
  return between.length >= (here < LONG_STREAK ? 2 : 1) && here >= Math.max(MIN_FAILURES, MIN_RATIO * elsewhere.length);
}

/** A longer gap between records may be a pause between two outages. Failed matches nearly all have a record. */
function usualGapMs(failures: Streak["failures"]): number {
  if (!failures[0].ending.inMatch) return MAX_GAP_MS;
  const gaps = failures.slice(1).map(({ end }, at) => (failures[at] as Failure).end - end);
  return Math.min(MAX_GAP_MS, 2 * (gaps.sort((a, b) => a - b)[gaps.length >> 1] ?? 0));
}

function isSuspect({ failures, successes }: Streak, all: readonly Failure[], { servers }: NodeEvidence): boolean {
  const [{ node, set }] = failures;
  const isAlone = all.slice(0, failures.length).every((each) => each.node === node);
  const started = servers.flatMap((server) => attemptOf(server, false) ?? []);
  return (
    isAlone &&
    started.some((each) => each.set === set && each.node !== node) &&
    successes.every((each) => each.node !== node)
  );
}

const isOut = (name: string, { nodes }: NodeEvidence): boolean =>
  nodes.length > 0 && !nodes.some((node) => node.metadata.name === name && nodeAvailability(node) === "Available");

/** Undefined if the node may still be failing servers. */
function whyOver({ failures: [last], durationMs }: Streak, evidence: NodeEvidence): string | undefined {
  if (isOut(last.node, evidence)) return "The node is now out of service";
  return evidence.now - last.end > QUIET_MS + durationMs ? "The failures have stopped" : undefined;
}

function describe(streak: Streak, evidence: NodeEvidence): BadNode {
  const [{ node: name, ending }] = streak.failures;
  const line = failureLine(ending.output ?? "").replace(/\.$/, "");
  const what = `${streak.failures.length} ${ending.inMatch ? "matches" : "servers"} of fleet ${ending.fleetName}`;
  const message = `On node ${name}, at least ${what} failed while the same build worked on other nodes. ${END_REASONS[ending.reason].summary}${line && `: ${line}`}.`;
  const over = whyOver(streak, evidence);
  if (over) return { name, ongoing: false, message, advice: over };
  const advice =
    evidence.nodes.length > 0
      ? "To take the node out of service without ending a match"
      : "You may not list nodes. If this one is still in service, ask an administrator to run";
  // After a bare cordon, its Ready servers could still be allocated.
  const command = `drain ${name}${ending.inMatch ? " --refuse-allocations" : ""}`;
  return { name, ongoing: true, message, advice, command };
}
