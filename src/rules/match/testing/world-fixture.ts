import { WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { edit } from "../edit.ts";
import { MATCH_UID_ANNOTATION, WORLD_ANNOTATION } from "../keys.ts";
import { withMark } from "../marks.ts";
import { MATCH_LABEL, worldLabelOf } from "../names.ts";

/** Gives a server the keys of a world, whatever its state. */
export function withWorld(server: GameServer, name: string): GameServer {
  const { uid, resourceVersion } = server.metadata;
  return edit(server, {
    labels: { [WORLD_LABEL]: worldLabelOf(name) },
    annotations: { [WORLD_ANNOTATION]: name, [MATCH_UID_ANNOTATION]: `${uid}/${resourceVersion}` },
  });
}

/** Gives a server a match ID, which may have moved to another server. */
export function withMatchId(server: GameServer, matchId: string, replaced: boolean): GameServer {
  const labels = { [MATCH_LABEL]: matchId };
  const annotations = { ...labels, [MATCH_UID_ANNOTATION]: `${server.metadata.uid}/1` };
  return withMark(edit(server, { labels, annotations }), matchId, { replaced });
}
