/** Reads a GameServerSet's conditions, for the Fleet controller and for `stadion status`. */

import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import { type Condition, conditionOf } from "#api/meta/conditions.ts";

export const availability = (set: GameServerSet | undefined): Condition | undefined =>
  conditionOf(set?.status?.conditions, "Available");

/** True if some of a set's servers fit on no node. */
export const lacksNodes = (set: GameServerSet | undefined): boolean =>
  availability(set)?.reason === "ServersUnschedulable" || !!conditionOf(set?.status?.conditions, "Unschedulable");
