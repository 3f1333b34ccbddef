/** What the pages show of ended servers. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { parseTime } from "#api/meta/time.ts";
import { lastLineOf } from "#diagnosis/ends/describe-end.ts";
import type { ServerEnd } from "#diagnosis/ends/observed-ends.ts";
import { hasServerFailed } from "#diagnosis/ends/observed-servers.ts";
import type { Ending, Ref } from "./protocol.ts";
import { shorten } from "./summaries.ts";

const MAX_OUTPUT_LENGTH = 16 * 1024;
const FAILED_MATCH_MS = 24 * 3_600_000;

export interface EndedServer extends Ref, Pick<ServerEnd, "observed" | "record" | "matchId"> {
  readonly fleet: string | undefined;
  readonly node: string | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly ending: Ending;
  /** True if its reason is a failure, whatever became of its stop. */
  readonly hasFailedReason: boolean;
  /** The game's last lines. */
  readonly output: string | undefined;
}

export function endedServer(end: ServerEnd): EndedServer {
  const { namespace, ending, summary, match, matchId, isFailedMatch, observed, record } = end;
  const { fleetName, message } = ending;
  const output = ending.output?.slice(-MAX_OUTPUT_LENGTH);
  const failed = hasServerFailed(ending);
  return {
    namespace,
    name: ending.gameServerName,
    uid: ending.gameServerUID,
    fleet: fleetName,
    node: ending.nodeName,
    labels: observed?.server.metadata.labels ?? { ...ending.labels, ...(fleetName && { [FLEET_LABEL]: fleetName }) },
    ending: {
      time: parseTime(match?.endedAt ?? ending.endedAt) ?? 0,
      isExact: match?.endedAtExact === true,
      failed,
      inMatch: ending.inMatch,
      isFailedMatch,
      matchStart: parseTime(ending.matchStartedAt),
      reason: shorten(ending.reason),
      summary: shorten(summary),
      hasFailedStop: ending.stopFailure !== undefined,
      detail: failed && message ? shorten(message) : undefined,
      exitCode: ending.exitCode,
      signal: ending.signal?.slice(0, 16),
      lastLine: failed ? lastLineOf(output) : undefined,
    },
    hasFailedReason: hasServerFailed({ ...ending, stopFailure: undefined }),
    output,
    matchId,
    observed,
    record,
  };
}

/** The servers of the last day's failed matches, the newest first. */
export const failedMatches = (ends: readonly ServerEnd[], now: number): EndedServer[] =>
  ends
    .flatMap((end) => (end.isFailedMatch ? endedServer(end) : []))
    .filter(({ ending }) => now - ending.time < FAILED_MATCH_MS)
    .sort((a, b) => b.ending.time - a.ending.time);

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
