/** The SDK protocol over a session. gRPC and REST call the same handlers. */
import type { DescService } from "@bufbuild/protobuf";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { type BoundMethods, bindService, boundMethods, type ServiceHandlers } from "#net/grpc/handlers.ts";
import { SDK as AlphaSDK } from "#proto/gen/agones/dev/sdk/alpha/alpha_pb.ts";
import { SDK as BetaSDK } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import type { Logger } from "#runtime/logger.ts";
import { mapAsync } from "#runtime/map-async.ts";
import { alphaHandlers, countHandlers, type Served } from "./counts/counts-handlers.ts";
import type { GameServerSession } from "./game-server-session.ts";
import { heldMs } from "./node/forwarder-protocol.ts";
import { toSdkGameServer } from "./sdk-message.ts";

/** All three are registered regardless of feature gates. */
export const SDK_SERVICES: readonly DescService[] = [SDK, AlphaSDK, BetaSDK];

export function sdkMethods(
  session: GameServerSession,
  gates: FeatureGates,
  log?: Logger,
  maxListItems?: number,
): BoundMethods {
  return boundMethods({ session, gates, log, maxListItems }, ...BINDINGS);
}

const nothing = async (kept: Promise<void>): Promise<Record<string, never>> => {
  await kept;
  return {};
};

const coreHandlers: ServiceHandlers<typeof SDK, Served> = {
  ...countHandlers,
  ready: (_request, context, { session }) => nothing(session.ready(heldMs(context))),
  allocate: (_request, _context, { session }) => nothing(session.take(() => session.allocate())),
  shutdown: (_request, context, { session }) => nothing(session.shutdown(heldMs(context))),
  reserve: ({ seconds }, context, { session }) =>
    nothing(session.take(() => session.reserve(seconds, heldMs(context)))),
  setLabel: ({ key, value }, _context, { session }) => nothing(session.setLabel(key, value)),
  setAnnotation: ({ key, value }, _context, { session }) => nothing(session.setAnnotation(key, value)),
  health: (pings, _context, { session }) => nothing(session.followPings(pings)),
  getGameServer: async (_request, { signal, query }, { session, gates }) => {
    const gameServer = await session.read(signal);
    // An SDK that only checks its connection shows the game nothing.
    return toSdkGameServer(query?.get("probe") === "true" ? gameServer : session.show(gameServer), gates);
  },
  watchGameServer: (_request, { signal }, { session, gates }) =>
    mapAsync(session.watch(signal), (gameServer) => toSdkGameServer(session.show(gameServer), gates)),
};

const BINDINGS = [
  bindService(SDK, coreHandlers),
  bindService(AlphaSDK, alphaHandlers),
  bindService<typeof BetaSDK, Served>(BetaSDK, countHandlers),
];
