/**
 * What a restart of the game's container means. That depends on the Pod's layout, because Pods outlive a change of the
 * feature gate `SidecarContainers`.
 */
import {
  CONTAINER_ANNOTATION,
  LAST_ALLOCATED_ANNOTATION,
  READY_CONTAINER_ID_ANNOTATION,
  SIDECAR_NAME,
} from "#api/agones/constants.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeforeReady } from "#api/agones/gameserver/predicates.ts";
import type { Container, ContainerStatus, Pod } from "#api/core/pod.ts";
import { readMatch } from "#rules/match/read.ts";

type Gates = Pick<FeatureGates, "SidecarContainers">;

/** The kubelet rounds times down to seconds. */
const ROUNDING_MS = 1000;

const hasSidecar = (containers: readonly Container[] = []): boolean =>
  containers.some(({ name }) => name === SIDECAR_NAME);

/** Whether the Pod was built with `SidecarContainers`. Only a Pod without an SDK sidecar follows the current gate. */
export const usesSidecarContainers = ({ spec }: Pod, gates: Gates): boolean =>
  hasSidecar(spec.initContainers) || (gates.SidecarContainers && !hasSidecar(spec.containers));

export const gameOf = ({ metadata, status }: Pod): ContainerStatus | undefined =>
  status?.containerStatuses?.find(({ name }) => name === metadata.annotations?.[CONTAINER_ANNOTATION]);

/** False while only one cache has the ID of the container that became Ready. The other's event will requeue the server. */
export const agreeOnReadyContainer = (gameServer: GameServer, pod: Pod): boolean =>
  gameServer.metadata.annotations?.[READY_CONTAINER_ID_ANNOTATION] ===
  pod.metadata.annotations?.[READY_CONTAINER_ID_ANNOTATION];

/** Without sidecar containers: whether the game has exited since its server was first Ready or Allocated. */
export function hasLostGame(gameServer: GameServer, pod: Pod, gates: Gates): boolean {
  const { state, lastState, containerID } = gameOf(pod) ?? {};
  if (!(state?.terminated || lastState?.terminated) || !agreeOnReadyContainer(gameServer, pod)) return false;
  const { [READY_CONTAINER_ID_ANNOTATION]: ready, [LAST_ALLOCATED_ANNOTATION]: allocated } =
    gameServer.metadata.annotations ?? {};
  const returnsToReady = gameServer.status?.state === "RequestReady" && (ready ?? allocated) !== undefined;
  if (isBeforeReady(gameServer) && !returnsToReady) return false;
  // A container that waits for its restart still has its old ID.
  if (state?.terminated || state?.waiting) return true;
  return containerID !== ready && !(gates.SidecarContainers && restartedBeforeMatch(gameServer, pod));
}

/**
 * Agones misses restarts in older Pods once the gate is on, so a restarted game can be hosting a match.
 * Only two machines' clocks can tell. If they excuse a crash by mistake, the game's next `Ready()` ends the server.
 */
function restartedBeforeMatch(gameServer: GameServer, pod: Pod): boolean {
  const { state } = gameServer.status ?? {};
  // A reservation records no start.
  if (state !== "Allocated") return state === "Reserved";
  const exitedAt = Date.parse(gameOf(pod)?.lastState?.terminated?.finishedAt ?? "");
  return exitedAt + ROUNDING_MS <= (lastAllocatedAt(gameServer) ?? Number.POSITIVE_INFINITY);
}

/** Undefined after an allocation by a direct update, which leaves no time, or that of an earlier match. */
export function lastAllocatedAt(gameServer: GameServer): number | undefined {
  if (readMatch(gameServer).readySince !== undefined) return undefined;
  return Date.parse(gameServer.metadata.annotations?.[LAST_ALLOCATED_ANNOTATION] ?? "") || undefined;
}
