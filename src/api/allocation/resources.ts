/** The kind of allocation.agones.dev/v1, described as a client needs it. */
import { customResource, objectSchema } from "../agones/schema/definition.ts";
import type { JsonObject } from "../meta/json.ts";
import {
  type GameServerAllocation,
  GameServerAllocationSpec,
  GameServerAllocationStatus,
  GROUP,
  VERSION,
} from "./gameserverallocation.ts";

export const GAMESERVERALLOCATIONS = customResource<GameServerAllocation>(
  { group: GROUP, version: VERSION, kind: "GameServerAllocation", plural: "gameserverallocations" },
  GameServerAllocationSpec,
  GameServerAllocationStatus,
);

/** The schema of a whole GameServerAllocation: no CustomResourceDefinition has it, since the kind is never stored. */
export function gameServerAllocationSchema(): JsonObject {
  return objectSchema(
    "A request to allocate a game server. The result is returned in the status; the object is not stored.",
    {
      spec: GameServerAllocationSpec,
      status: GameServerAllocationStatus,
    },
  );
}
