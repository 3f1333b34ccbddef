import { WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { edit } from "../edit.ts";
import { MATCH_UID_ANNOTATION, WORLD_ANNOTATION } from "../keys.ts";
import { worldLabelOf } from "../names.ts";

/** Gives a server the keys of a world, whatever its state. */
export function withWorld(server: GameServer, name: string): GameServer {
  const { uid, resourceVersion } = server.metadata;
  return edit(server, {
    labels: { [WORLD_LABEL]: worldLabelOf(name) },
    annotations: { [WORLD_ANNOTATION]: name, [MATCH_UID_ANNOTATION]: `${uid}/${resourceVersion}` },
  });
}
