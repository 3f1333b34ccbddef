/** Which of a fleet's servers count as Ready, in use or surplus during a wait. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import type { FleetTarget, WaitOptions } from "./options.ts";

/** With the feature gate RollingUpdateSurge, a fleet that is up to date can stay above its replicas while old matches last. */
export function sizeOf({ metadata, spec, status }: Fleet): number {
  const { reason, observedGeneration } = conditionOf(status?.conditions, "Progressing") ?? {};
  const isSettled = reason === "UpToDate" && observedGeneration === metadata.generation;
  return Math.max(spec.replicas ?? 0, (isSettled && status?.readyReplicas && status.replicas) || 0);
}

const BUSY = new Set<string | undefined>(["Allocated", "Reserved"]);

/** A rollout removes its last outdated servers after the new ones are Ready. Until then, an allocation could get one. */
export function pendingChange({ isCurrent, pending }: FleetTarget, living: readonly GameServer[]): string | undefined {
  const rollingOut = living.some((server) => !isBusy(server) && isCurrent?.(server) === false);
  return rollingOut ? "its rollout has not finished" : pending;
}

export function isReady(server: GameServer, isCurrent: WaitOptions["isCurrent"]): boolean {
  return isBusy(server) || (server.status?.state === "Ready" && isCurrent?.(server) !== false);
}

export const isBusy = (server: GameServer): boolean => BUSY.has(server.status?.state) || waitsForPlayers(server);

/** A server that waits for its players counts as in use only where it keeps its place. */
export function withoutReplacedWaits(
  servers: readonly GameServer[],
  { spec, status }: Fleet,
  { isCurrent }: FleetTarget,
): readonly GameServer[] {
  const others = servers.filter((server) => !waitsForPlayers(server));
  const keepsPlaces = spec.strategy?.type === "Recreate" || status?.rollout?.alone;
  const vacant = keepsPlaces ? Math.max(0, (spec.replicas ?? 0) - others.length) : 0;
  const outdated = servers.filter((server) => waitsForPlayers(server) && isCurrent?.(server) === false);
  return [...others, ...outdated.slice(0, vacant)];
}

/** The number of servers that the fleet has yet to remove, excluding those in use. */
export function surplusOf(ready: readonly GameServer[], wanted: number): number {
  const busy = ready.filter(isBusy).length;
  return Math.max(0, ready.length - Math.max(wanted, busy));
}

/** The number of servers that are in the state Ready, and will stay. */
export const idleOf = (ready: readonly GameServer[], wanted: number): number =>
  ready.filter((server) => !isBusy(server)).length - surplusOf(ready, wanted);
