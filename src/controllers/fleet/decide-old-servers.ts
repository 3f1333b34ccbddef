/** With Recreate, an old server keeps its place in the fleet until its game has exited, because it may still be saving. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { DEFAULT_GRACE_SECONDS } from "#api/core/pod.ts";

/** Time to delete the Pod and to report its end. A server that takes longer is stuck, as on a lost node. */
const SLACK_SECONDS = 30;
const MAX_RECHECK_MS = 3_600_000;

export interface OldServers {
  /** Those whose game may still be running. */
  readonly running: number;
  /** When one of them will no longer count, even if it does not change. */
  readonly recheckAfterMs: number | undefined;
}

/** `servers` are those of the fleet's old sets. `now` is in milliseconds since the epoch. */
export function decideOldServers(servers: readonly GameServer[], now: number): OldServers {
  const waits = servers.map((server) => overdueAt(server) - now).filter((ms) => ms > 0);
  const first = waits.reduce((least, ms) => Math.min(least, ms), Infinity);
  return { running: waits.length, recheckAfterMs: first < Infinity ? Math.min(first, MAX_RECHECK_MS) : undefined };
}

function overdueAt({ metadata: { deletionTimestamp }, spec }: GameServer): number {
  const graceSeconds = Number(spec.template.spec?.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS);
  return deletionTimestamp ? Date.parse(deletionTimestamp) + (graceSeconds + SLACK_SECONDS) * 1000 : Infinity;
}
