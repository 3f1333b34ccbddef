/** Allocator replicas with their match service on one API, in virtual time, and what games do to their servers. */
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { failureOf } from "#allocation/failure.ts";
import type { Input, Method, Output, ServeMatches } from "#allocation/matches/service.ts";
import { reportedInfo } from "#allocation/outcome.ts";
import type { Pipeline } from "#allocation/pipeline.ts";
import { wireAllocator } from "#allocation/wire-allocator.ts";
import type { GameServer, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec, GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { createLoadController } from "#controllers/allocation/load-controller.ts";
import type { Client } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { type FaultPlan, withFaults } from "#kube/testing/fault-injection.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { openAllocationWorld, requestOf, serverOf } from "./allocation.ts";
import { type CallOptions, callFor } from "./calls.ts";
import { gates } from "./embedded-api.ts";

type Fields<M extends Method> = MessageInitShape<(typeof MatchService.method)[M]["input"]>;

/** Calls the service in the namespace `default`. It rejects with an error whose message starts with the reason. */
export const matchCaller =
  (serve: ServeMatches, clock: Clock, callerName = "token:backend") =>
  <M extends Method>(method: M, fields: Fields<M>, options?: CallOptions): Promise<Output<M>> => {
    const request = create(MatchService.method[method].input, { namespace: "default", ...fields } as never) as Input<M>;
    return serve(method, request, { ...callFor(requestOf(), clock, options), callerName }).catch((error: unknown) => {
      const { info, message } = failureOf(error);
      throw new Error(`${info.reason}: ${message}`);
    });
  };

export const allocatorOf =
  (allocate: Pipeline["allocate"], clock: Clock) =>
  async (spec: GameServerAllocationSpec = {}, options?: CallOptions): Promise<GameServerAllocationStatus> => {
    const request = { ...requestOf(spec), metadata: { namespace: "default" } };
    const outcome = await allocate(request, callFor(request, clock, options));
    if (outcome.type === "allocated") return outcome.response.status as GameServerAllocationStatus;
    throw new Error(`${reportedInfo(outcome).reason}: ${outcome.failure.message}`);
  };

/** Changes a server as an SDK server of any release may, without removing anything. */
export async function editServer(
  client: Client,
  name: string,
  status: GameServerStatus,
  annotations = {},
): Promise<void> {
  await client.patch(GAMESERVERS, "default", name, {
    type: "merge",
    patch: { status, metadata: { annotations } } as never,
  });
}

/** For `editServer`: the list `players` once its holds have ended. `expired` is the run's total. */
export const withoutHolds = (values: readonly string[], expired: number): [GameServerStatus, object] => [
  { lists: { players: { values: [...values] } } },
  { "stadion.dev/held-seats": null, "stadion.dev/expired-seats": String(expired) },
];

/** For `replica`: its watches deliver each batch of events this late. */
export const lagging =
  (clock: Clock, ms: number) =>
  (client: Client): Client => ({
    ...client,
    watch: async (type, options) => {
      const batches = await client.watch(type, options);
      return (async function* () {
        for await (const batch of batches) yield await clock.sleep(ms, options?.signal).then(() => batch);
      })();
    },
  });

export const LOADED = { "agones.dev/sdk-loaded": "true" };

/** A request that prefers a running server. */
export const JOIN: GameServerAllocationSpec = {
  selectors: (["Allocated", "Ready"] as const).map((gameServerState) => ({
    gameServerState,
    matchLabels: { "agones.dev/fleet": "arena" },
  })),
};

export const lobbyServer = (name: string): GameServer =>
  serverOf(name, { lists: { players: { capacity: 8n } }, counters: { rooms: { count: 0n, capacity: 8n } } });

export async function openMatches(...servers: readonly (string | GameServer)[]) {
  const world = await openAllocationWorld();
  const { clock, random, recorder } = world;
  const { client } = world.api;
  await world.make(...servers.map((each) => (typeof each === "string" ? serverOf(each) : each)));

  const serving = (pipeline: Pipeline) => {
    const [call, allocate] = [matchCaller(pipeline.matches, clock), allocatorOf(pipeline.allocate, clock)];
    return {
      pipeline,
      /** These leave the clock alone. */
      start: { call, allocate },
      call: ((...all) => world.until(call(...all))) as typeof call,
      allocate: ((...all) => world.until(allocate(...all))) as typeof allocate,
    };
  };
  const replica = async (wrap: (client: Client) => Client = (same) => same, systemNamespace?: string) => {
    /** The verbs of its requests for GameServers. */
    const requests: string[] = [];
    const faults: { plan?: FaultPlan } = {};
    const counted = withFaults(wrap(client), (call) => {
      if (call.resource !== GAMESERVERS.plural) return undefined;
      requests.push(call.verb);
      return faults.plan?.(call);
    });
    const pipeline = wireAllocator({ client: counted, gates, clock, random, log, systemNamespace });
    runDuringTest(...pipeline.runnables);
    await world.until(Promise.all(pipeline.runnables.map((each) => each.ready?.())));
    await world.settle();
    requests.length = 0;
    return { ...serving(pipeline), requests, faults };
  };
  return {
    ...(await replica()),
    world,
    clock,
    client,
    replica,
    serving,
    stateOf: async (name: string) => (await world.get(name)).status?.state,
    edit: async (name: string, status: GameServerStatus, annotations = {}): Promise<void> => {
      await editServer(client, name, status, annotations);
      await world.settle();
    },
    startLoadController: async (): Promise<void> => {
      const gameServers = createInformer(client, GAMESERVERS, { clock, log });
      runDuringTest(
        gameServers,
        createLoadController({ client, informers: { gameServers }, recorder, clock, log, workers: 1 }),
      );
      await gameServers.ready();
    },
  };
}
