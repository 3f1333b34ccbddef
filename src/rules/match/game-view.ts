/** What a game sees of its server, so that a later run cannot take an earlier one's allocation for its own. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { pick } from "./edit.ts";
import { KEYS, RUN_START_ANNOTATION } from "./keys.ts";
import { readMatch } from "./read.ts";

export function annotationsForGame(server: GameServer): Record<string, string> {
  const { annotations } = server.metadata;
  const inherits = annotations?.[RUN_START_ANNOTATION] !== undefined && !readMatch(server).isOfThisRun;
  return pick(annotations, (key) => {
    const hidden = KEYS.annotations.get(key)?.hidden;
    return hidden === "inherited" ? !inherits : hidden !== "always";
  });
}
