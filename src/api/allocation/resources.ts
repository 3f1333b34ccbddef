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

const MATCH_CALLS = ["getMatch", "listMatches", "checkMatches", "joinMatch", "confirmMatch", "endMatch"] as const;
export type MatchCallName = (typeof MATCH_CALLS)[number];

/** A call of the match service is a subresource, such as `gameserverallocations/endmatch`. */
export const matchCallPath = (namespace: string, call: MatchCallName): string =>
  `/apis/${GROUP}/${VERSION}/namespaces/${encodeURIComponent(namespace)}/gameserverallocations/matches/${call.toLowerCase()}`;

export function matchCallAt(path: string): { readonly namespace: string; readonly method: MatchCallName } | undefined {
  const [, namespace, name] = /\/namespaces\/([^/]+)\/gameserverallocations\/matches\/(\w+)$/.exec(path) ?? [];
  const method = MATCH_CALLS.find((each) => each.toLowerCase() === name);
  return namespace && method && path === matchCallPath(namespace, method) ? { namespace, method } : undefined;
}

/** The headers of a request that begins its call, which make its wait exact. */
export const FIRST_REQUEST = { "stadion-call": ";age=0" } as const;
