import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { Refusals } from "./refused-pods.ts";

/**
 * What has happened to a server's Pod, to distinguish a Pod that is gone from one that was never created. Losing this
 * record, as in a restart, only causes a repeated request.
 */
export interface Progress {
  /**
   * Set once the server has had a Pod: the monotonic time in milliseconds until which a Pod missing from the cache is
   * still expected there.
   */
  podExpectedUntil?: number;
  /** The UID of the Pod, if it was deleted while it was in the cache. */
  deletedPod?: string;
  /** Set once the API has refused to create the Pod. */
  refusals?: Refusals;
}

/** Returns a function that gives the mutable record of a cached server. The record is dropped with the server. */
export function trackProgress(gameServers: Informer<GameServer>): (gameServer: GameServer) => Progress {
  const records = new Map<string | undefined, Progress>();
  gameServers.addHandler({ delete: ({ metadata }) => records.delete(metadata.uid) });
  return ({ metadata }) => {
    const progress = records.get(metadata.uid) ?? {};
    records.set(metadata.uid, progress);
    return progress;
  };
}
