/** Builds the response to an allocation request. */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ErrorInfo } from "#api/allocation/error-info.ts";
import type {
  GameServerAllocation,
  GameServerAllocationStatus,
  SelectorExplanation,
} from "#api/allocation/gameserverallocation.ts";

/** A server of this cluster; otherwise the remote endpoint is named. */
export const LOCAL_SOURCE = "local";

export interface ServerResult {
  readonly state: "Allocated";
  readonly gameServer: GameServer;
  readonly replayed?: boolean;
  readonly ended?: boolean;
  readonly explanation?: readonly SelectorExplanation[];
}

/**
 * The result of selecting a server in this cluster. `UnAllocated`: none matched, and the reason is NO_SERVER unless `errorInfo` has
 * another. `Contention`: servers match, but other writers kept changing them.
 */
export type AllocationResult =
  ServerResult | { readonly state: "UnAllocated" | "Contention"; readonly errorInfo?: ErrorInfo };

/** Completes the request document with its server. */
export function allocationResponse(
  allocation: GameServerAllocation,
  { gameServer, replayed, ended, explanation }: ServerResult,
  gates: FeatureGates,
): GameServerAllocation {
  const response = allocated(allocation, gameServer, gates);
  return {
    ...response,
    status: {
      ...response.status,
      ...(replayed && { replayed }),
      ...(ended && { ended }),
      ...(explanation && { explanation }),
    },
  };
}

type Response = GameServerAllocation & { readonly status: GameServerAllocationStatus };

/** Names the server and copies what a client needs to reach it, as it is after the update. */
export function allocated(allocation: GameServerAllocation, gameServer: GameServer, gates: FeatureGates): Response {
  const { name = "" } = gameServer.metadata;
  return {
    ...allocation,
    metadata: { ...allocation.metadata, name },
    status: allocatedStatus(gameServer, gates),
  };
}

function allocatedStatus(
  { metadata, status = {} }: GameServer,
  { CountsAndLists }: FeatureGates,
): GameServerAllocationStatus {
  const { labels, annotations } = metadata;
  return {
    state: "Allocated",
    gameServerName: metadata.name ?? "",
    ...(status.ports?.length && { ports: status.ports }),
    ...(status.address && { address: status.address }),
    ...(status.addresses?.length && { addresses: status.addresses }),
    ...(status.nodeName && { nodeName: status.nodeName }),
    source: LOCAL_SOURCE,
    metadata: { ...(labels && { labels }), ...(annotations && { annotations }) },
    ...(CountsAndLists && status.counters && { counters: status.counters }),
    ...(CountsAndLists && status.lists && { lists: status.lists }),
  };
}
