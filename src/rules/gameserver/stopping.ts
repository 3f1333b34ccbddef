/** A server ends before its game has exited. Its finalizer keeps it until its Pod is gone, so waiting for the exit needs no Pods. */
import { FINALIZER, LEGACY_FINALIZER } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isInSet } from "#api/agones/gameserver/predicates.ts";
import { DEFAULT_GRACE_SECONDS } from "#api/core/pod.ts";
import { runOf } from "./reuse.ts";

/** Time to delete the Pod and to report its end. A server that takes longer is stuck, as on a lost node. */
const SLACK_SECONDS = 30;

export const gracePeriodMs = ({ spec }: GameServer): number =>
  Number(spec.template.spec?.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS) * 1000;

/** How long it is worth waiting for the server's game to exit, from the start of its stop. */
export const stopLimitMs = (server: GameServer): number => gracePeriodMs(server) + SLACK_SECONDS * 1000;

/** When that time is over, in milliseconds since the epoch. Infinity until the server is deleted. */
export function overdueAt(server: GameServer): number {
  const { deletionTimestamp } = server.metadata;
  return deletionTimestamp ? Date.parse(deletionTimestamp) + stopLimitMs(server) : Infinity;
}

/** True if the server's game may still be saving. An Unhealthy server without a set does not count, because nothing stops its game. */
export function isStopping(server: GameServer): boolean {
  const { deletionTimestamp, finalizers = [] } = server.metadata;
  if (deletionTimestamp) return finalizers.includes(FINALIZER) || finalizers.includes(LEGACY_FINALIZER);
  const state = server.status?.state;
  // A reused server is reset first. It stays Scheduled at least until its last process has exited.
  if (state === "Scheduled") return runOf(server) > 1;
  return state === "Shutdown" || (state === "Unhealthy" && isInSet(server));
}
