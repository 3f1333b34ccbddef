import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { controllerOf } from "#api/meta/object.ts";
import { allowsMoves } from "#rules/fleet/moving-servers.ts";
import type { ControllerInformers } from "../informers.ts";

/** True if a set would replace the server, and its fleet has not opted out. False while either is missing from the cache. */
export function isMovable(
  server: GameServer,
  { fleets, gameServerSets }: Pick<ControllerInformers, "fleets" | "gameServerSets">,
): boolean {
  const { namespace } = server.metadata;
  const owner = controllerOf(server);
  const set = gameServerSets.lister.get(`${namespace}/${owner?.name}`);
  if (!set || set.metadata.uid !== owner?.uid) return false;
  const fleetName = set.metadata.labels?.[FLEET_LABEL];
  const decider = fleetName ? fleets.lister.get(`${namespace}/${fleetName}`) : set;
  return !!decider && allowsMoves(decider);
}
