/** Plays the same random history twice, with and without setting steady servers aside. `STADION_SEED=N` tries other cases. */
import { expect, test, vi } from "vitest";
import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { KubeObject, ResourceType, WatchEvent } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import type { Client } from "#kube/client.ts";
import { FakeEventRecorder } from "#kube/testing/fake-event-recorder.ts";
import { RUN_ANNOTATION, WRAPPER_PLAYERS_ANNOTATION } from "#rules/match/keys.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { cases } from "#tests/random-cases.ts";
import { createControllerInformers } from "../informers.ts";
import { PortAllocator } from "../ports/port-allocator.ts";
import { portRanges } from "../ports/port-range.ts";
import { buildSet } from "../testing/fixtures.ts";
import { SetReconciler } from "./reconciler.ts";
import { Roster } from "./roster.ts";

const FIRST_SEED = Number(process.env.STADION_SEED ?? 1);
const NODE = { metadata: { name: "node", uid: "node" }, status: { conditions: [{ type: "Ready", status: "True" }] } };

/** One set and its servers. The watch of the servers delivers only on request, and can lose its events. */
class Api {
  set: GameServerSet;
  readonly servers = new Map<string | undefined, GameServer>();
  /** The controller's writes since the last pass. */
  readonly writes: KubeObject[] = [];
  #version = 1;
  #events: WatchEvent<GameServer>[] = [];
  #delivery = Promise.withResolvers<boolean>();
  readonly #clock: FakeClock;

  constructor(set: GameServerSet, clock: FakeClock) {
    this.set = set;
    this.#clock = clock;
  }

  put(server: GameServer): GameServer {
    const object = { ...server, metadata: { ...server.metadata, resourceVersion: `${++this.#version}` } };
    this.servers.set(object.metadata.name, object);
    this.#events.push({ type: "MODIFIED", object });
    return object;
  }

  delete(object: GameServer): void {
    this.servers.delete(object.metadata.name);
    this.#events.push({ type: "DELETED", object });
  }

  deliver(isLost: boolean): void {
    this.#delivery.resolve(isLost);
    this.#delivery = Promise.withResolvers();
  }

  #stored(name: string | undefined): GameServer {
    const server = this.servers.get(name);
    if (!server) throw statusError("NotFound", "not found", { name });
    return server;
  }

  async *#watch(): AsyncGenerator<readonly WatchEvent<GameServer>[]> {
    while (!(await this.#delivery.promise)) yield this.#events.splice(0);
    throw statusError("Expired", "too old resource version");
  }

  readonly client = {
    list: async ({ plural }: ResourceType<KubeObject>) => {
      if (plural === "gameservers") this.#events = [];
      return { metadata: { resourceVersion: "1" }, items: plural === "nodes" ? [NODE] : [...this.servers.values()] };
    },
    watch: ({ plural }: ResourceType<KubeObject>) => (plural === "nodes" ? new Promise(() => {}) : this.#watch()),
    get: async (_: unknown, __: string, name: string) => this.#stored(name),
    create: async (_: unknown, server: GameServer) => {
      this.writes.push(server);
      const metadata = {
        ...server.metadata,
        uid: server.metadata.name,
        creationTimestamp: timeText(this.#clock.now()),
      };
      return this.put({ ...server, metadata, status: { state: "Starting" } });
    },
    update: async (_: unknown, server: GameServer) => {
      this.writes.push(server);
      const { name, resourceVersion } = server.metadata;
      if (this.#stored(name).metadata.resourceVersion !== resourceVersion) throw statusError("Conflict", "changed");
      return this.put(server);
    },
    updateStatus: async (_: unknown, set: GameServerSet) => {
      this.writes.push(set);
      this.set = set;
      return set;
    },
  } as unknown as Client;
}

/** What a game, an allocator or another controller might do next. Undefined if the server is deleted. */
function changed(server: GameServer, pick: <T>(...options: T[]) => T): GameServer | undefined {
  const { metadata, status } = server;
  const inState = (state: GameServerState) => ({ ...server, status: { ...status, state, nodeName: "node" } });
  const annotated = (name: string, value: string | undefined) => ({
    ...server,
    metadata: { ...metadata, annotations: { ...metadata.annotations, [name]: value } as Record<string, string> },
  });
  if (status?.state === "Shutdown" || metadata.deletionTimestamp) return undefined;
  if (status?.state === "Starting") return inState(pick("Ready", "Ready", "Ready", "Ready", "Ready", "Unhealthy"));
  const count = pick(0n, 3n, 2n ** 63n - 1n);
  return pick<GameServer | undefined>(
    inState(pick("Ready", "Allocated", "Reserved")),
    inState(pick("Ready", "Allocated", "Shutdown", "Unhealthy")),
    { ...server, status: { ...status, counters: { [pick("rooms", "bots")]: { count, capacity: 5n } } } },
    { ...server, status: { ...status, lists: { players: { values: pick([], ["a"]) } }, players: { count } } },
    annotated(REPLACE_ANNOTATION, pick("Drain", undefined)),
    annotated(WRAPPER_PLAYERS_ANNOTATION, pick("0", "2")),
    pick<GameServer | undefined>(
      {
        ...annotated(RUN_ANNOTATION, `${Number(metadata.annotations?.[RUN_ANNOTATION] ?? 1) + 1}`),
        status: { state: "Starting" },
      },
      { ...server, metadata: { ...metadata, deletionTimestamp: timeText(0) } },
      { ...server, metadata: { ...metadata, ownerReferences: [] } },
      undefined,
    ),
  );
}

/** Returns the writes and the outcome of each pass. */
async function play(seed: number): Promise<readonly unknown[]> {
  const random = seededRandom(seed);
  const pick = <T>(...options: T[]): T => options[Math.floor(random() * options.length)] as T;
  const clock = new FakeClock();
  const { template } = buildSet("set", 0).spec;
  const spec = {
    template: { spec: { ...template.spec, ...pick({}, { reuse: { maxMatches: 99 } }) } },
    ...pick({}, { allocationOverflow: { labels: { surplus: "true" } } }),
  };
  const api = new Api(buildSet("set", 10, undefined, { spec }), clock);
  const shared = { client: api.client, clock, log, random: seededRandom(seed) };
  const informers = createControllerInformers(api.client, { ...shared, random: () => 0 });
  vi.spyOn(informers.gameServerSets.lister, "get").mockImplementation(() => api.set);
  const sets = new SetReconciler({
    ...shared,
    informers,
    nodeCounts: new NodeCounts(),
    ports: new PortAllocator(portRanges({ min: 7000, max: 7099 }), { namedRanges: true }),
    addressGaps: { nodes: [] },
    gates: { ...featureGates(), PlayerTracking: true },
    recorder: new FakeEventRecorder(),
    workers: 1,
  });
  informers.gameServers.addHandler({
    add: (server) => sets.serverChanged(server, undefined),
    update: (server, old) => sets.serverChanged(server, old),
    delete: (old) => sets.serverChanged(undefined, old),
  });
  const running = new AbortController();
  for (const informer of [informers.gameServers, informers.nodes]) void informer.run(running.signal);

  const passes: unknown[] = [];
  for (let step = 0; step < 80; step++) {
    for (const server of [...api.servers.values()]) {
      if (random() > (["Starting", "Shutdown"].includes(server.status?.state ?? "") ? 0.6 : 0.12)) continue;
      const next = changed(server, pick);
      if (next) api.put(next);
      else api.delete(server);
    }
    if (random() < 0.1) api.set = { ...api.set, spec: { ...api.set.spec, replicas: pick(0, 2, 7, 10, 12) } };
    if (random() < 0.7) api.deliver(random() < 0.2);
    await clock.advance(pick(1000, 3000, 11_000));
    const outcome = await sets.reconcile("default/set").catch(String);
    passes.push({ outcome, writes: api.writes.splice(0) });
  }
  running.abort();
  return passes;
}

test.each(Array.from({ length: cases(8) }, (_, index) => FIRST_SEED + index))(
  "a set acts as if it counted all of its servers in each pass, also when its watch lags or loses events (seed %i)",
  async (seed) => {
    using reads = vi.spyOn(Roster.prototype, "read");
    const incremental = await play(seed);
    expect(reads.mock.results.some(({ value }) => value.steady.count > 3)).toBe(true);
    using _ = vi.spyOn(Roster.prototype, "setSteadyAside").mockReturnValue();
    expect(incremental).toEqual(await play(seed));
  },
);
