/** Finds the Fleet or set whose annotations decide what happens to a server when its node is out of service. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { controllerOf, type KubeObject, type OwnerReference } from "#api/meta/object.ts";
import { allowsMoves } from "#rules/fleet/moving-servers.ts";
import { BY_OWNER, type ControllerInformers } from "./informers.ts";

type Owners = Pick<ControllerInformers, "fleets" | "gameServerSets">;

/** The server's Fleet, or its set if that has no Fleet. Undefined while either is missing from the cache. */
export function topOwnerOf(server: GameServer, { fleets, gameServerSets }: Owners): KubeObject | undefined {
  const { namespace } = server.metadata;
  const owner = controllerOf(server);
  const set = gameServerSets.lister.get(`${namespace}/${owner?.name}`);
  if (!set || set.metadata.uid !== owner?.uid) return undefined;
  const fleetName = set.metadata.labels?.[FLEET_LABEL];
  return fleetName ? fleets.lister.get(`${namespace}/${fleetName}`) : set;
}

/** True if the server's set or Fleet has been deleted, and the garbage collector has yet to delete the server. */
export function hasLostOwner(server: GameServer, { fleets, gameServerSets }: Owners): boolean {
  const { namespace } = server.metadata;
  const isGone = (found: KubeObject | undefined, { uid }: OwnerReference): boolean =>
    found?.metadata.uid !== uid || !!found.metadata.deletionTimestamp;
  const owner = controllerOf(server);
  if (owner?.kind !== "GameServerSet") return false;
  const set = gameServerSets.lister.get(`${namespace}/${owner.name}`);
  if (!set || isGone(set, owner)) return true;
  const fleet = controllerOf(set);
  return fleet?.kind === "Fleet" && isGone(fleets.lister.get(`${namespace}/${fleet.name}`), fleet);
}

/** The servers of a Fleet or set. */
export function serversOf(owner: KubeObject, { gameServerSets, gameServers }: ControllerInformers): GameServer[] {
  const sets = gameServerSets.lister.byIndex(BY_OWNER, owner.metadata.uid ?? "");
  return [owner, ...sets].flatMap(({ metadata }) => gameServers.lister.byIndex(BY_OWNER, metadata.uid ?? ""));
}

/** True if a set would replace the server, and its fleet has not opted out. */
export function isMovable(server: GameServer, informers: Owners): boolean {
  const owner = topOwnerOf(server, informers);
  return !!owner && allowsMoves(owner);
}
