import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { EndingTracker, ServerEnd } from "#end-tracking/tracker.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { disruptionOf } from "#rules/match/end-cause.ts";
import { DISRUPTED_MATCH_ANNOTATION } from "#rules/match/keys.ts";

/**
 * Follows the matches whose game called Shutdown because its Pod was evicted or deleted. Allocators do not watch Pods, and
 * would report those as completed. The returned function gives the update that tells them, if a server still needs it.
 */
export function followDisruptedMatches(
  endings: Pick<EndingTracker, "onFirstSeen">,
  gameServers: Informer<GameServer>,
): (server: GameServer) => GameServer | undefined {
  /** By UID, the ends that are disruptions or may still turn out to be. */
  const ends = new Map<string | undefined, ServerEnd>();
  endings.onFirstSeen((end) => {
    const { uid } = end.before.metadata;
    ends.set(uid, end);
    void end.settled.then(() => {
      if (ends.get(uid) === end && !disruptionOf(end.current())) ends.delete(uid);
    });
  });
  gameServers.addHandler({ delete: ({ metadata }) => void ends.delete(metadata.uid) });

  return ({ metadata, ...server }) => {
    const end = ends.get(metadata.uid);
    const value = end && disruptionOf(end.current());
    if (!value || metadata.annotations?.[DISRUPTED_MATCH_ANNOTATION]) return undefined;
    return {
      ...server,
      metadata: { ...metadata, annotations: { ...metadata.annotations, [DISRUPTED_MATCH_ANNOTATION]: value } },
    };
  };
}
