/** Several allocation engines on one API, as in separate processes, and the servers that they allocate. */

import { onTestFinished } from "vitest";
import { AllocationEngine, type AllocationResult, type EngineOptions } from "#allocation/engine.ts";
import type { GameServer, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { NODES } from "#api/core/resources.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import type { Client } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { FakeEventRecorder } from "#kube/testing/fake-event-recorder.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import type { Store } from "#local-kube/store/store.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type TestEngine, testEngine } from "./calls.ts";
import { type EmbeddedTestApi, gates, openTestApi } from "./embedded-api.ts";
import { seededRandom } from "./random.ts";

export class AllocationWorld {
  readonly api: EmbeddedTestApi;
  readonly clock: FakeClock;
  readonly recorder = new FakeEventRecorder();
  readonly random = seededRandom(7);
  readonly #stop = new AbortController();

  /** Use `openAllocationWorld`. */
  constructor(api: EmbeddedTestApi, clock: FakeClock) {
    this.api = api;
    this.clock = clock;
  }

  /** An independent engine. `wrapClient` wraps the client for its writes, and `watching` the client for its cache. */
  async engine(
    wrapClient: (client: Client) => Client = (client) => client,
    watching: (client: Client) => Client = (client) => client,
    options: Partial<EngineOptions> = {},
  ): Promise<TestEngine> {
    const { clock, recorder, random } = this;
    const cache = { clock, log: silentLogger, freeze: true };
    const gameServers = createInformer(watching(this.api.client), GAMESERVERS, cache);
    const nodeCounts = new NodeCounts();
    const nodes = createInformer(watching(this.api.client), NODES, cache);
    nodeCounts.follow({ gameServers, nodes });
    const client = wrapClient(this.api.client);
    const engine = new AllocationEngine({
      client,
      gameServers,
      nodeCounts,
      gates,
      recorder,
      clock,
      random,
      ...options,
    });
    void gameServers.run(this.#stop.signal);
    void nodes.run(this.#stop.signal);
    await gameServers.ready();
    return testEngine(engine, clock);
  }

  async make(...servers: readonly GameServer[]): Promise<void> {
    for (const server of servers) await this.api.client.create(GAMESERVERS, server);
    await this.settle();
  }

  get(name: string): Promise<GameServer> {
    return this.api.client.get(GAMESERVERS, "default", name);
  }

  /** Lets the caches catch up. */
  settle(): Promise<void> {
    return this.clock.advance(0);
  }

  /** Advances the clock until the promise settles. */
  async until<T>(promise: Promise<T>): Promise<T> {
    const settled = promise.then(
      () => true,
      () => true,
    );
    for (let done = false; !done; done = await Promise.race([settled, false])) await this.clock.advance(50);
    return promise;
  }

  async close(): Promise<void> {
    this.#stop.abort();
    await this.api.close();
  }
}

/** Stops when the test ends. */
export async function openAllocationWorld(store?: Store): Promise<AllocationWorld> {
  const clock = new FakeClock();
  const world = new AllocationWorld(await openTestApi({ clock, random: seededRandom(5), store }), clock);
  onTestFinished(() => world.close());
  return world;
}

/** A server that is Ready on `node-1` by default. */
export function serverOf(
  name: string,
  status: Partial<GameServerStatus> = {},
  labels: Readonly<Record<string, string>> = { "agones.dev/fleet": "arena" },
): GameServer {
  return {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name, namespace: "default", labels },
    spec: { template: { spec: { containers: [{ name: "game", image: "game:1" }] } } },
    status: {
      state: "Ready",
      nodeName: "node-1",
      address: "10.0.0.1",
      ports: [{ name: "play", port: 7000 }],
      ...status,
    },
  };
}

/** A fully defaulted request for any Ready server of the fleet `arena`. */
export function requestOf(spec: GameServerAllocationSpec = {}): GameServerAllocation {
  return {
    apiVersion: "allocation.agones.dev/v1",
    kind: "GameServerAllocation",
    metadata: {},
    spec: {
      scheduling: "Packed",
      selectors: [{ matchLabels: { "agones.dev/fleet": "arena" }, gameServerState: "Ready" }],
      ...spec,
    },
  };
}

export const nameOf = (result: AllocationResult): string | undefined =>
  result.state === "Allocated" ? result.gameServer.metadata.name : result.state;

export const names = (count: number): string[] =>
  Array.from({ length: count }, (_, each) => `s-${String(each).padStart(3, "0")}`);

/** An Allocated server with an empty counter `rooms`. */
export function sharedServer(name: string, capacity: bigint, annotations: Record<string, string> = {}): GameServer {
  const server = serverOf(name, { state: "Allocated", counters: { rooms: { count: 0n, capacity } } });
  return { ...server, metadata: { ...server.metadata, annotations } };
}

/** Takes one of the `rooms` of an Allocated server. */
export const roomRequest = (spec: GameServerAllocationSpec = {}): GameServerAllocation =>
  requestOf({
    selectors: [{ gameServerState: "Allocated", counters: { rooms: { minAvailable: 1n } } }],
    counters: { rooms: { action: "Increment", amount: 1n } },
    ...spec,
  });

export const roomsOf = (server: GameServer): bigint | undefined => server.status?.counters?.rooms?.count;

/** Injects one fault into each of the first updates. */
export const failing =
  (...faults: readonly Fault[]) =>
  (client: Client): Client => {
    const left = [...faults];
    return withFaults(client, ({ verb }) => (verb === "update" ? left.shift() : undefined));
  };

/** Injects a fault into the call with this number, counted from 1. */
export const atCall =
  (number: number, fault: Fault) =>
  (client: Client): Client => {
    let calls = 0;
    return withFaults(client, () => (++calls === number ? fault : undefined));
  };

/** A client whose watches deliver no events. */
export const blind = (client: Client): Client => ({
  ...client,
  watch: async (type, options) => {
    const batches = await client.watch(type, options);
    return (async function* () {
      for await (const batch of batches) yield batch.slice(0, 0);
    })();
  },
});

/** Changes a server's status as another writer would. */
export async function change(world: AllocationWorld, name: string, status: object): Promise<void> {
  const server = await world.get(name);
  await world.api.client.update(GAMESERVERS, { ...server, status: { ...server.status, ...status } });
}

/** Deletes a server, and releases it as the controller does once its Pod is gone. */
export async function removeServer({ api: { client } }: AllocationWorld, name: string): Promise<void> {
  await client.patch(GAMESERVERS, "default", name, { type: "merge", patch: { metadata: { finalizers: null } } });
  await client.delete(GAMESERVERS, "default", name);
}
