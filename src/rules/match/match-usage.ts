/** Which measurements of a local game's process belong to one match alone. */
import { CONTAINER_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { isSupervised } from "#api/core/supervision.ts";
import { lastUsageOf, type RunUsage } from "#api/core/usage.ts";
import { runOf } from "../gameserver/reuse.ts";
import type { EndedMatch } from "./decide-match.ts";
import { NO_STOP, UNKNOWN_STOP } from "./decide-stop.ts";
import { readMatch } from "./read.ts";

/** The run whose process hosted this match and no other, if there is one. `server` is a version from the match. */
export function ownRunOf(server: GameServer, { stop }: EndedMatch): number | undefined {
  const { isFirstOfRun, sharesOutput } = readMatch(server);
  // Without a stop, the process has gone on, or may have.
  const endsRun = stop !== NO_STOP && stop !== UNKNOWN_STOP;
  return isFirstOfRun && !sharesOutput && endsRun ? runOf(server) : undefined;
}

const gameStatusOf = ({ metadata, status }: Pod) =>
  status?.containerStatuses?.find(({ name }) => name === metadata.annotations?.[CONTAINER_ANNOTATION]);

/** Of the game's last run that has ended. After a restart that was no reset, a run's number may be that of another process. */
export function usageIn(pod: Pod): RunUsage | undefined {
  const game = gameStatusOf(pod);
  if (!game) return undefined;
  const earlier = game.lastState?.terminated;
  const wasRestarted = earlier && (earlier.exitCode !== 0 || !isSupervised(pod, game.name));
  return wasRestarted ? undefined : lastUsageOf(pod, game.name);
}

/** True for a local Pod whose game has not ended for good. */
export function mayShowUsageLater(pod: Pod): boolean {
  const game = gameStatusOf(pod);
  return !!game?.containerID?.startsWith("process://") && !game.state?.terminated;
}
