/** Ended servers, from the cluster's GameServerRecords and from what the dashboard saw. A record wins where both exist. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { failureLine } from "#api/core/pod-failure.ts";
import { describeFailedStop, END_REASONS, storedEndReason } from "#api/endings/end-reason.ts";
import type { Ending as Facts, GameServerRecord } from "#api/endings/record.ts";
import type { EndedServer as Report } from "#kube/caches/endings/tracker.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import { hasFailed, type Lifecycle, rankOf } from "./lifecycles.ts";
import type { Ending, Ref } from "./protocol.ts";
import { refOf, shorten, timeOf } from "./summaries.ts";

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
  const seen = lifecycle && cache.lifecycles.reportOf(lifecycle);
  const [record] = cache.records.lister.byIndex("uid", uid);
  if (!record) return seen && describeServer(withOwnEvidence(seen, lifecycle), lifecycle, undefined);
  const { exitCode, signal } = seen?.ending ?? {};
  const ending = { exitCode, signal, ...record.spec };
  const report = { namespace: refOf(record).namespace, ending, output: record.spec.output ?? seen?.output };
  return describeServer(report, lifecycle, record);
}

/** Stands in for the reason of a server that became Unhealthy, if its Pod was never seen. */
const UNKNOWN = "Unhealthy" as Facts["reason"];

/** Adds what the server's events say. A Pod that the dashboard cannot read does not count as deleted. */
function withOwnEvidence(report: Report, { server, pod, warning, claimTimedOut, goneAt = 0 }: Lifecycle): Report {
  const { ending } = report;
  const isUnknown = !pod && ending.reason === "PodDeleted";
  const reason = claimTimedOut ? "ClaimTimeout" : isUnknown ? (storedEndReason(server) ?? UNKNOWN) : ending.reason;
  // This event only points at the Pod.
  const event = warning?.startsWith("Issue with Gameserver pod") ? undefined : warning;
  // A server without a last state had ended before the dashboard started.
  const endedAt = ending.lastState ? ending.endedAt : new Date(goneAt).toISOString();
  return { ...report, ending: { ...ending, reason, endedAt, message: ending.message ?? event } };
}

function describeServer(
  { namespace, ending, output: all }: Report,
  lifecycle: Lifecycle | undefined,
  record: GameServerRecord | undefined,
): EndedServer {
  const { fleetName, message } = ending;
  const output = all?.slice(-MAX_OUTPUT_LENGTH);
  const failed = hasFailed(ending);
  return {
    namespace,
    name: ending.gameServerName,
    uid: ending.gameServerUID,
    fleet: fleetName,
    node: ending.nodeName,
    labels: lifecycle?.server.metadata.labels ?? { ...ending.labels, ...(fleetName && { [FLEET_LABEL]: fleetName }) },
    ending: {
      time: timeOf(ending.endedAt) ?? 0,
      failed,
      inMatch: ending.inMatch,
      matchStart: timeOf(ending.matchStartedAt),
      reason: shorten(ending.reason),
      summary: summaryOf(ending) + describeFailedStop(ending.stopFailure),
      detail: failed && message ? shorten(message) : undefined,
      exitCode: ending.exitCode,
      signal: ending.signal?.slice(0, 16),
      lastLine: failed ? lastLineOf(output) : undefined,
    },
    output,
    lifecycle,
    record,
  };
}

/** What a shell adds after a signal. It repeats the exit code, and would hide the game's own last line. */
const SIGNAL_NOTICE = /\n(?:Segmentation fault|Killed|Aborted|Bus error|Illegal instruction)(?: \(core dumped\))?$/;

const lastLineOf = (output = ""): string | undefined =>
  failureLine(output.trimEnd().replace(SIGNAL_NOTICE, "")) || undefined;

/** Agones stores no reason for a scale-down, so a plain Shutdown is not attributed to the game. */
function summaryOf({ reason, lastState, inMatch }: Facts): string {
  if (reason === UNKNOWN) return "The server became Unhealthy";
  if (!Object.hasOwn(END_REASONS, reason)) return shorten(reason);
  if (reason === "Completed" && inMatch) return "The match finished";
  if (reason !== "Completed" && reason !== "Deleted") return END_REASONS[reason].summary;
  return `${reason === "Deleted" ? "Deleted" : "Shut down"}${lastState ? ` while ${shorten(lastState)}` : ""}`;
}

/** The cause in one or two sentences. */
export function describeEnding({ summary, detail, exitCode, signal, lastLine }: Ending): string {
  const exit = exitCode === undefined ? "" : ` (exit code ${exitCode}${signal ? `, ${signal}` : ""})`;
  return [summary + exit, detail?.replace(/\.$/, ""), lastLine && `From its log: ${lastLine}`]
    .filter(Boolean)
    .join(". ");
}
