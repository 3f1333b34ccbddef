/** Which lines of a Pod's log belong to a match. All times are by the node's clock, in milliseconds since the epoch. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isLatestMatch } from "#diagnosis/ends/decide-host.ts";
import { isLaunching } from "#rules/gameserver/launch.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import type { Boundary } from "#rules/match/log-boundary.ts";
import { readMatch } from "#rules/match/read.ts";

export type TimedBoundary = Boundary & { readonly time: number };

export interface LogRange {
  readonly run: number;
  readonly since: number;
  /** Absent until something else has begun on the server. */
  readonly until?: number | undefined;
  /** The match prints nothing more. */
  readonly isOver: boolean;
}

/** `shared`: the game printed for other matches at the same time. `unknown`: a boundary is missing. */
export type NoRange = "shared" | "unknown";

/** `boundaries` are those of one server, oldest first. An SDK server repeats the last of them when it restarts. */
export function decideRange(boundaries: readonly TimedBoundary[], matchUid: string): LogRange | NoRange {
  const own = boundaries.filter((each) => each.matchUid === matchUid);
  const [first] = own;
  if (!first) return "unknown";
  if (own.some(({ sharesOutput }) => sharesOutput)) return "shared";
  const { run } = first;
  const ofRun = (kind: Boundary["boundary"]) => boundaries.find((each) => each.run === run && each.boundary === kind);
  const runStart = ofRun("RunStarted")?.time ?? (run === 1 ? 0 : first.time);
  const next = boundaries
    .slice(boundaries.indexOf(first))
    .find((each) => each.run !== run || (each.boundary.startsWith("Match") && each.matchUid !== matchUid));
  // Another match can have had players before it was seen.
  if (next?.boundary === "MatchSeen" && (next.run === run || !ofRun("RunExited"))) return "unknown";
  if (next && next.run !== run && (next.run !== run + 1 || !["RunStarted", "MatchSeen"].includes(next.boundary)))
    return "unknown";
  return {
    run,
    since: first.isFirstOfRun && ofRun("MatchSeen") === first ? runStart : first.time,
    until: next?.time,
    isOver: Boolean(next ?? ofRun("RunExited")),
  };
}

/**
 * Without boundaries, only the server's latest match can be told apart, and only as the first of its process.
 * `runLineAt` is the time of the last line that announces its run. A game that prints such a line only hides its own output.
 */
export function decideLatestRange(
  server: GameServer,
  matchUid: string,
  runLineAt: number | undefined,
): LogRange | NoRange {
  const run = runOf(server);
  if (!isLatestMatch(server, matchUid) || !readMatch(server).isFirstOfRun) return "unknown";
  if (run === 1) return { run, since: 0, isOver: false };
  // Once the game has loaded, a log without that line has been rotated since.
  return isLaunching(server) ? "unknown" : { run, since: runLineAt ?? 0, isOver: false };
}
