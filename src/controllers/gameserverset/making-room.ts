/** On a full cluster, an old set frees room for its fleet's rollout, and must not take that room back. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import { RESCHEDULE_MS } from "../fleet/decide-health.ts";
import { freesRoom, isReplacement, type Surroundings } from "./decide-replacements.ts";

/** True if the set is an old one, and the fleet's rollout is waiting for room on a node. */
export function makesRoom(set: GameServerSet, fleet: Fleet | undefined, sets: readonly GameServerSet[]): boolean {
  const { reason, gameServerSet, makingRoom } = fleet?.status?.rollout ?? {};
  const isWaiting = reason === "RollingOut" || (makingRoom && !makingRoom.done);
  if (!isWaiting || gameServerSet === set.metadata.name) return false;
  return lacksNodes(sets.find(({ metadata }) => metadata.name === gameServerSet));
}

/** On a full cluster, holds back a set's replacements until the scheduler has had time to give the freed room to new servers. */
export class ReplacementHold {
  #until = Number.NEGATIVE_INFINITY;

  /** `now` is monotonic. */
  isHeld(servers: readonly GameServer[], availabilityOf: Surroundings["availabilityOf"], now: number): boolean {
    // An unschedulable server is in the state Starting. While replacements fit, they compete for nothing.
    const isFull =
      now < this.#until || servers.some((each) => isReplacement(each) && each.status?.state === "Starting");
    if (isFull && servers.some((server) => freesRoom(server, availabilityOf))) this.#until = now + RESCHEDULE_MS;
    return now < this.#until;
  }
}
