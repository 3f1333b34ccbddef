/** Handlers for counters, lists and players. Each fails if its feature gate is disabled. */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ServiceHandlers } from "#net/grpc/handlers.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import type { SDK as AlphaSDK } from "#proto/gen/agones/dev/sdk/alpha/alpha_pb.ts";
import type { SDK as BetaSDK } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import type { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import type { Logger } from "#runtime/logger.ts";
import type { GameServerSession } from "../game-server-session.ts";
import { counterOf, decideCounter } from "./decide-counter.ts";
import { decideList, decideRemoval, listOf } from "./decide-list.ts";
import {
  decideConnect,
  decideDisconnect,
  decidePlayerCapacity,
  playerCapacityOf,
  playersOf,
} from "./decide-players.ts";

/** The per-game state passed to handlers. */
export interface Served {
  readonly session: GameServerSession;
  readonly gates: FeatureGates;
  /** The largest capacity that a list may be given. Default 1000. */
  readonly maxListItems?: number | undefined;
  readonly log?: Logger;
}

/** The stable and the beta service have these calls, with messages that differ only in their names. */
type CountHandlers = ServiceHandlers<typeof BetaSDK, Served> &
  Pick<ServiceHandlers<typeof SDK, Served>, keyof typeof BetaSDK.method>;

export const countHandlers: CountHandlers = {
  getCounter: async ({ name }, { signal }, { session, gates }) => {
    requireGate(gates, "CountsAndLists");
    return counterMessage(session.show(await session.readCounts(signal)), name);
  },
  updateCounter: async ({ counterUpdateRequest: request }, { signal }, { session, gates }) => {
    requireGate(gates, "CountsAndLists");
    if (!request) throw unknownError("invalid argument. CounterUpdateRequest: <nil> cannot be nil");
    const { gameServer } = await session.count(signal, (seen) => decideCounter(seen, request));
    return counterMessage(gameServer, request.name);
  },
  getList: async ({ name }, { signal }, { session, gates }) => {
    requireGate(gates, "CountsAndLists");
    return listMessage(session.show(await session.readCounts(signal)), name);
  },
  updateList: async ({ list, updateMask }, { signal }, { session, gates, maxListItems, log }) => {
    requireGate(gates, "CountsAndLists");
    const request = { list, mask: updateMask?.paths };
    let dropped = 0;
    const { gameServer } = await session.count(signal, (seen) => {
      const decision = decideList(seen, request, maxListItems);
      dropped = decision.dropped ?? 0;
      return decision;
    });
    const result = listMessage(gameServer, list?.name ?? "");
    // Games written for Agones expect this call to succeed.
    if (dropped > 0)
      log?.warn(
        { list: result.name, capacity: Number(result.capacity), dropped },
        "dropped list values beyond the capacity",
      );
    return result;
  },
  addListValue: async ({ name, value }, { signal }, { session, gates }) => {
    requireGate(gates, "CountsAndLists");
    return listMessage(await session.append(signal, name, value), name);
  },
  removeListValue: async ({ name, value }, { signal }, { session, gates }) => {
    requireGate(gates, "CountsAndLists");
    const { gameServer } = await session.count(signal, (seen) => decideRemoval(seen, name, value));
    return listMessage(gameServer, name);
  },
};

export const alphaHandlers: ServiceHandlers<typeof AlphaSDK, Served> = {
  playerConnect: async ({ playerID }, { signal }, { session, gates }) => {
    requireGate(gates, "PlayerTracking");
    return { bool: (await session.count(signal, (seen) => decideConnect(seen, playerID))).changed };
  },
  playerDisconnect: async ({ playerID }, { signal }, { session, gates }) => {
    requireGate(gates, "PlayerTracking");
    return { bool: (await session.count(signal, (seen) => decideDisconnect(seen, playerID))).changed };
  },
  setPlayerCapacity: async ({ count }, { signal }, { session, gates }) => {
    requireGate(gates, "PlayerTracking");
    await session.count(signal, () => decidePlayerCapacity(count));
    return {};
  },
  getPlayerCapacity: async (_request, { signal }, { session, gates }) => {
    requireGate(gates, "PlayerTracking");
    return { count: playerCapacityOf(await session.readCounts(signal)) };
  },
  getPlayerCount: async (_request, { signal }, { session, gates }) => {
    requireGate(gates, "PlayerTracking");
    return { count: BigInt(playersOf(await session.readCounts(signal)).length) };
  },
  isPlayerConnected: async ({ playerID }, { signal }, { session, gates }) => {
    requireGate(gates, "PlayerTracking");
    return { bool: playersOf(await session.readCounts(signal)).includes(playerID) };
  },
  getConnectedPlayers: async (_request, { signal }, { session, gates }) => {
    requireGate(gates, "PlayerTracking");
    return { list: [...playersOf(await session.readCounts(signal))] };
  },
};

/** Agones returns `Unknown` for nearly all errors of these calls, and its clients and tests rely on that. */
const unknownError = (text: string): RpcError => new RpcError("Unknown", text);

function requireGate(gates: FeatureGates, gate: "CountsAndLists" | "PlayerTracking"): void {
  if (!gates[gate]) throw unknownError(`${gate} not enabled`);
}

function counterMessage(gameServer: GameServer, name: string) {
  const counter = counterOf(gameServer, name);
  if (!counter) throw unknownError(`counter not found: ${name}`);
  return { name, count: counter.count, capacity: counter.capacity };
}

function listMessage(gameServer: GameServer, name: string) {
  const list = listOf(gameServer, name);
  if (!list) throw unknownError(`list not found: ${name}`);
  return { name, capacity: list.capacity, values: [...(list.values ?? [])] };
}
