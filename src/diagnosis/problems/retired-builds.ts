/** A failure of a build that its fleet has left behind says nothing about that fleet's health. */
import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import { isBeingDeleted, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { objectKey } from "#api/meta/object.ts";
import type { Evidence } from "./find-problems.ts";

/** Tests whether a server ended in a set that runs no server, and that its fleet neither releases nor falls back on. */
export function retiredTest({
  fleets,
  servers,
}: Pick<Evidence, "fleets" | "servers">): (end: Evidence["endings"][number]) => boolean {
  const rollouts = new Map(fleets.map((fleet) => [objectKey(fleet), fleet.status?.rollout]));
  const running = new Set(
    servers
      .filter((server) => !isTerminal(server) && !isBeingDeleted(server))
      .map(({ metadata }) => `${metadata.namespace}/${metadata.labels?.[GAMESERVERSET_LABEL]}`),
  );
  return ({ namespace, ending: { fleetName, gameServerSetName: set } }) => {
    const { gameServerSet, stableGameServerSet } = rollouts.get(`${namespace}/${fleetName}`) ?? {};
    if (!set || !gameServerSet) return false;
    return set !== gameServerSet && set !== stableGameServerSet && !running.has(`${namespace}/${set}`);
  };
}
