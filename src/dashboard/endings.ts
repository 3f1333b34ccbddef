/** Ended servers, from the cluster's GameServerRecords and from what the dashboard saw. A record wins where both exist. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { failureLine } from "#api/core/pod-failure.ts";
import { describeFailedStop, END_REASONS, type EndReason, isFailure } from "#api/endings/end-reason.ts";
import type { GameServerRecord } from "#api/endings/record.ts";
import { gameExit, previousExit, signalOf } from "#rules/endings/game-exit.ts";
import { matchStart } from "#rules/gameserver/state-times.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import { hasFailed, type Lifecycle, rankOf, reasonOf, wasInMatch } from "./lifecycles.ts";
import type { Ending, Ref } from "./protocol.ts";
import { fleetLabelOf, refOf, shorten, timeOf } from "./summaries.ts";

const MAX_OUTPUT_LENGTH = 16 * 1024;
const FAILED_MATCH_MS = 24 * 3_600_000;

export interface EndedServer extends Ref {
  readonly fleet: string | undefined;
  readonly node: string | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly ending: Ending;
  /** The game's last lines. */
  readonly output: string | undefined;
  readonly lifecycle: Lifecycle | undefined;
  readonly record: GameServerRecord | undefined;
}

/** The ended servers of a namespace, or of all: failed matches, then other failures, then the rest, each newest first. */
export function endedServers(cache: ClusterCache, namespace: string): EndedServer[] {
  const uids = new Set(cache.records.in(namespace).map(({ spec }) => spec.gameServerUID));
  for (const { server } of cache.lifecycles.gone)
    if (!namespace || server.metadata.namespace === namespace) uids.add(refOf(server).uid);
  return [...uids]
    .flatMap((uid) => endedServer(cache, uid) ?? [])
    .sort(({ ending: a }, { ending: b }) => rankOf(a) - rankOf(b) || b.time - a.time);
}

/** Those that failed in a match during the last day. */
export const failedMatches = (ended: readonly EndedServer[], now: number): EndedServer[] =>
  ended.filter(({ ending }) => rankOf(ending) === 0 && now - ending.time < FAILED_MATCH_MS);

export type EndingGroup = readonly [EndedServer, ...EndedServer[]];

/** Equal for servers of one version that ended in the same way. Numbers in the last line, such as times and IDs, are ignored. */
export function endingKey({ namespace, fleet, uid, ending, record }: EndedServer): string {
  const { summary, inMatch, exitCode, signal, lastLine } = ending;
  const line = lastLine?.replace(/\w*\d\w*/g, "");
  return JSON.stringify([namespace, fleet ?? uid, record?.spec.revision, summary, inMatch, exitCode, signal, line]);
}

/** Keeps the order, by the first of each group. */
export const groupEndings = (ended: readonly EndedServer[]): EndingGroup[] =>
  [...Map.groupBy(ended, endingKey).values()] as unknown as EndingGroup[];

export const endedFleetKey = ({ namespace, fleet }: EndedServer): string => `${namespace}/${fleet ?? ""}`;

/** Undefined if the server is still running, or unknown. */
export function endedServer(cache: ClusterCache, uid: string): EndedServer | undefined {
  const lifecycle = cache.lifecycles.get(uid);
  const seen = lifecycle && observedEnding(lifecycle);
  const [record] = cache.records.lister.byIndex("uid", uid);
  return record ? recordedEnding(record, seen) : seen;
}

function recordedEnding(record: GameServerRecord, seen: EndedServer | undefined): EndedServer {
  const { spec } = record;
  const { reason, inMatch, fleetName } = spec;
  const output = spec.output?.slice(-MAX_OUTPUT_LENGTH) ?? seen?.output;
  // A newer controller may know more reasons.
  const isKnown = Object.hasOwn(END_REASONS, reason);
  return {
    namespace: refOf(record).namespace,
    name: spec.gameServerName,
    uid: spec.gameServerUID,
    fleet: fleetName,
    node: spec.nodeName,
    labels: seen?.labels ?? { ...spec.labels, ...(fleetName && { [FLEET_LABEL]: fleetName }) },
    ending: {
      time: timeOf(spec.endedAt) ?? 0,
      failed: !isKnown || isFailure(reason) || spec.stopFailure !== undefined,
      inMatch,
      matchStart: timeOf(spec.matchStartedAt),
      reason: shorten(reason),
      summary: (isKnown ? END_REASONS[reason].summary : shorten(reason)) + describeFailedStop(spec.stopFailure),
      detail: spec.message && shorten(spec.message),
      exitCode: spec.exitCode ?? seen?.ending.exitCode,
      signal: spec.signal?.slice(0, 16) ?? seen?.ending.signal,
      lastLine: lastLineOf(output),
    },
    output,
    lifecycle: seen?.lifecycle,
    record,
  };
}

function observedEnding(lifecycle: Lifecycle): EndedServer | undefined {
  const { server, pod, end, goneAt } = lifecycle;
  if (!end) return undefined;
  const reason = reasonOf(lifecycle);
  const failed = hasFailed(lifecycle);
  const inMatch = wasInMatch(lifecycle);
  const exit = gameExit(server, pod) ?? (failed ? previousExit(server, pod) : undefined);
  const output = exit?.message?.slice(-MAX_OUTPUT_LENGTH);
  return {
    ...refOf(server),
    fleet: fleetLabelOf(server),
    node: server.status?.nodeName,
    labels: server.metadata.labels ?? {},
    ending: {
      time: end.time ?? goneAt ?? 0,
      failed,
      inMatch,
      matchStart: inMatch ? matchStart(server) : undefined,
      reason: reason ?? "Unhealthy",
      summary: summaryOf(reason, end.before?.status?.state),
      detail: failed ? detailOf(lifecycle) : undefined,
      exitCode: exit?.exitCode,
      signal: exit && signalOf(exit),
      lastLine: failed ? lastLineOf(output) : undefined,
    },
    output,
    lifecycle,
    record: undefined,
  };
}

/** What a shell adds after a signal. It repeats the exit code, and would hide the game's own last line. */
const SIGNAL_NOTICE = /\n(?:Segmentation fault|Killed|Aborted|Bus error|Illegal instruction)(?: \(core dumped\))?$/;

const lastLineOf = (output = ""): string | undefined =>
  failureLine(output.trimEnd().replace(SIGNAL_NOTICE, "")) || undefined;

/** Agones stores no reason for a scale-down, so a plain Shutdown is not attributed to the game. */
function summaryOf(reason: EndReason | undefined, stateBefore: string | undefined): string {
  if (!reason) return "The server became Unhealthy";
  if (reason === "Completed" && stateBefore === "Allocated") return "The match finished";
  if (reason !== "Completed" && reason !== "Deleted") return END_REASONS[reason].summary;
  return `${reason === "Deleted" ? "Deleted" : "Shut down"}${stateBefore ? ` while ${stateBefore}` : ""}`;
}

function detailOf({ pod, warning }: Lifecycle): string | undefined {
  // This event only points at the Pod.
  const detail = pod?.status?.message || (warning?.startsWith("Issue with Gameserver pod") ? undefined : warning);
  return detail && shorten(detail);
}

/** The cause in one or two sentences. */
export function describeEnding({ summary, detail, exitCode, signal, lastLine }: Ending): string {
  const exit = exitCode === undefined ? "" : ` (exit code ${exitCode}${signal ? `, ${signal}` : ""})`;
  return [summary + exit, detail?.replace(/\.$/, ""), lastLine && `From its log: ${lastLine}`]
    .filter(Boolean)
    .join(". ");
}
