import { Registry } from "@prometheus-io/client";
import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { GAMESERVER_STATES, type GameServer, type GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { AllocationDemand } from "#api/allocation/coordination.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { controllerOf, controllerReference, type KubeObject, objectKey } from "#api/meta/object.ts";
import type { Informer, InformerHandler } from "#kube/runtime/informer.ts";
import { withMatchId, withWorld } from "#rules/match/testing/world-fixture.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { SPOT_TAINT } from "#tests/controller-harness/node-changes.ts";
import { BY_NODE, trimPod } from "../informers.ts";
import { buildFleet, buildGameServer, buildSet } from "../testing/fixtures.ts";
import { stateMetrics } from "./state-metrics.ts";

/** An informer whose cache the test fills by hand. */
class FakeInformer<T extends KubeObject> implements Informer<T> {
  readonly name = "hand-filled";
  readonly synced = true;
  readonly #objects = new Map<string, T>();
  readonly #handlers: InformerHandler<T>[] = [];
  readonly lister = {
    get: (key: string) => this.#objects.get(key),
    list: () => [...this.#objects.values()],
    byIndex: (index: string, value: string) =>
      [...this.#objects.values()].filter(
        (object) =>
          (index === BY_NODE ? (object as KubeObject as GameServer).status?.nodeName : controllerOf(object)?.uid) ===
          value,
      ),
  };
  ready = () => Promise.resolve();
  run = () => Promise.resolve();
  addIndex = () => {};
  addHandler(handler: InformerHandler<T>): () => void {
    this.#handlers.push(handler);
    return () => {};
  }
  put(object: T): void {
    const old = this.#objects.get(objectKey(object));
    this.#objects.set(objectKey(object), object);
    for (const handler of this.#handlers) old ? handler.update?.(object, old) : handler.add?.(object);
  }
  remove(object: T): void {
    this.#objects.delete(objectKey(object));
    for (const handler of this.#handlers) handler.delete?.(object);
  }
}

function setUp(gates = featureGates()) {
  const registry = new Registry();
  const sources = {
    gameServers: new FakeInformer<GameServer>(),
    gameServerSets: new FakeInformer<GameServerSet>(),
    fleets: new FakeInformer<Fleet>(),
    autoscalers: new FakeInformer<FleetAutoscaler>(),
    nodes: new FakeInformer<Node>(),
    pods: new FakeInformer<Pod>(),
    demands: new FakeInformer<AllocationDemand>(),
    gates,
    clock: new FakeClock(Date.parse("2030-01-01T00:01:00Z")),
  };
  const sampler = stateMetrics(registry, sources);
  /** The scraped lines of one metric, without its name and prefix. */
  const scrape = async (name: string): Promise<string[]> =>
    (await registry.metrics())
      .split("\n")
      .filter((line) => line.startsWith(`agones_${name}{`) || line.startsWith(`agones_${name} `))
      .map((line) => line.slice(`agones_${name}`.length).trim());
  return { ...sources, registry, sampler, scrape };
}

const inFleet = (name: string, state: GameServerState, fleet = "arena", more: Partial<GameServer["status"]> = {}) =>
  buildGameServer(name, state, {
    metadata: { name, namespace: "default", labels: { "agones.dev/fleet": fleet } },
    status: { state, ...more },
  });

test("game servers are counted by state, fleet and namespace, with fleet_name none for standalone ones", async () => {
  const { gameServers, scrape } = setUp();
  gameServers.put(inFleet("a", "Ready"));
  gameServers.put(inFleet("b", "Ready"));
  gameServers.put(inFleet("c", "Allocated", "castle"));
  gameServers.put(buildGameServer("d", "Scheduled"));
  expect((await scrape("gameservers_count")).toSorted()).toEqual([
    '{type="Allocated",fleet_name="castle",namespace="default"} 1',
    '{type="Ready",fleet_name="arena",namespace="default"} 2',
    '{type="Scheduled",fleet_name="none",namespace="default"} 1',
  ]);
});

test("a fleet's counts are 0 before its first server and after its last", async () => {
  const { fleets, gameServers, scrape, clock } = setUp();
  const ready = (count: number) => `{type="Ready",fleet_name="arena",namespace="default"} ${count}`;
  fleets.put(fleetOf("arena", 1));
  expect(await scrape("gameservers_count")).toContain(ready(0));
  gameServers.put(inFleet("a", "Ready"));
  expect(await scrape("gameservers_count")).toContain(ready(1));
  gameServers.remove(inFleet("a", "Ready"));
  for (let hour = 0; hour < 3; hour++) {
    expect(await scrape("gameservers_count")).toContain(ready(0));
    await clock.advance(3_600_000);
  }
});

/** Gives each of the fleets arena and castle, and a standalone server, one match. */
async function afterMatches() {
  const rig = setUp();
  for (const fleet of ["arena", "castle", ""]) {
    if (fleet) rig.fleets.put(fleetOf(fleet, 1));
    for (const state of ["Creating", "Scheduled", "Ready", "Allocated", "Shutdown"] as const)
      rig.gameServers.put(inFleet(`${fleet}1`, state, fleet));
  }
  const seriesOf = async (fleet: string) =>
    (await rig.registry.metrics()).match(new RegExp(`^.*fleet_name="${fleet}".*}`, "gm"))?.length ?? 0;
  const all = async () => [await seriesOf("arena"), await seriesOf("castle"), await seriesOf("none")];
  return { ...rig, all, before: await all() };
}

test.each(["Fleet", "server"])(
  "only a deleted fleet's series go, ten minutes after its %s, which went last",
  async (last) => {
    const { fleets, gameServers, clock, all, before, registry } = await afterMatches();
    for (const fleet of ["castle", ""]) gameServers.remove(inFleet(`${fleet}1`, "Shutdown", fleet));
    const steps = [() => fleets.remove(fleetOf("arena", 1)), () => gameServers.remove(inFleet("arena1", "Shutdown"))];
    for (const step of last === "Fleet" ? steps.toReversed() : steps) {
      await clock.advance(3_600_000);
      expect(await all()).toEqual(before);
      await clock.advance(3_600_000);
      step();
    }
    await clock.advance(599_000);
    expect(await all()).toEqual(before);
    await clock.advance(1000);
    expect(await registry.metrics()).not.toContain("arena");
    expect(await all()).toEqual(before.with(0, 0));
  },
);

test("a fleet that is created again within ten minutes keeps its counts", async () => {
  const { fleets, gameServers, clock, scrape } = await afterMatches();
  fleets.remove(fleetOf("arena", 1));
  gameServers.remove(inFleet("arena1", "Shutdown"));
  await clock.advance(300_000);
  fleets.put(fleetOf("arena", 1));
  await clock.advance(3_600_000);
  expect(await scrape("gameservers_allocations_total")).toContain('{fleet_name="arena",namespace="default"} 1');
});

test("gameservers_total counts only state changes, by the new state", async () => {
  const { gameServers, scrape } = setUp();
  gameServers.put(inFleet("a", "Creating"));
  gameServers.put(inFleet("a", "Creating"));
  gameServers.put(inFleet("a", "Ready"));
  expect((await scrape("gameservers_total")).filter((line) => !line.endsWith(" 0"))).toEqual([
    '{type="Ready",fleet_name="arena",namespace="default"} 1',
  ]);
});

test("gameservers_total has all of a fleet's series before its first failure", async () => {
  const { fleets, gameServers, scrape } = setUp();
  const series = (unhealthy: number) =>
    GAMESERVER_STATES.map(
      (type) => `{type="${type}",fleet_name="arena",namespace="default"} ${type === "Unhealthy" ? unhealthy : 0}`,
    );
  fleets.put(fleetOf("arena", 1));
  expect(await scrape("gameservers_total")).toEqual(series(0));
  gameServers.put(inFleet("a", "Ready"));
  gameServers.put(inFleet("a", "Unhealthy"));
  expect(await scrape("gameservers_total")).toEqual(series(1));
});

test("a state's duration is recorded when it ends, measured from creation or the last observed transition", async () => {
  const { gameServers, scrape, clock } = setUp();
  const sums = () => scrape("gameserver_state_duration_sum");
  // The fixture's server was made at 2030-01-01T00:00:00Z, a minute before the clock's time.
  gameServers.put(inFleet("a", "PortAllocation"));
  gameServers.put(inFleet("a", "Creating"));
  expect(await sums()).toEqual(['{type="PortAllocation",fleet_name="arena",namespace="default"} 60']);
  await clock.advance(3000);
  gameServers.put(inFleet("a", "Starting"));
  expect(await sums()).toContain('{type="Creating",fleet_name="arena",namespace="default"} 3');
});

test("a server that is created with its ports has a duration for Creating", async () => {
  const { gameServers, scrape } = setUp();
  for (const state of ["Creating", "Scheduled"] as const) gameServers.put(inFleet("a", state));
  expect(await scrape("gameserver_state_duration_sum")).toEqual([
    '{type="Creating",fleet_name="arena",namespace="default"} 60',
  ]);
});

test("no duration is recorded for a state whose start was not observed", async () => {
  const { gameServers, scrape } = setUp();
  gameServers.put(inFleet("a", "Scheduled"));
  gameServers.put(inFleet("a", "Ready"));
  expect(await scrape("gameserver_state_duration_sum")).toEqual([]);
});

test("player metrics exist only with PlayerTracking", async () => {
  const playing = inFleet("a", "Allocated", "arena", { players: { count: 3n, capacity: 10n } });
  const on = setUp(featureGates({ PlayerTracking: true }));
  on.gameServers.put(playing);
  expect(await on.scrape("gameserver_player_connected_total")).toEqual([
    '{fleet_name="arena",name="a",namespace="default"} 3',
  ]);
  expect(await on.scrape("gameserver_player_capacity_total")).toEqual([
    '{fleet_name="arena",name="a",namespace="default"} 7',
  ]);
  const off = setUp();
  off.gameServers.put(playing);
  expect(await off.registry.metrics()).not.toContain("gameserver_player");
});

test("a fleet's replicas, rollout, counters and lists are reported until it is deleted", async () => {
  const { fleets, gameServerSets, scrape } = setUp();
  const fleet = buildFleet(5, {
    status: {
      replicas: 4,
      readyReplicas: 2,
      allocatedReplicas: 1,
      reservedReplicas: 1,
      counters: { rooms: { allocatedCount: 1n, allocatedCapacity: 10n, count: 3n, capacity: 9223372036854775807n } },
      lists: { players: { allocatedCount: 4n, allocatedCapacity: 5n, count: 6n, capacity: 7n } },
    },
  });
  const owner = { apiVersion: "agones.dev/v1", kind: "Fleet", name: "arena", uid: "uid-arena", controller: true };
  fleets.put(fleet);
  const old = { spec: { template: { spec: { containers: [{ name: "game", image: "game:0" }] } } } };
  const status = { replicas: 3 };
  gameServerSets.put(
    buildSet("arena-new", 3, status, {
      metadata: { name: "arena-new", namespace: "default", uid: "n", ownerReferences: [owner] },
    }),
  );
  gameServerSets.put(
    buildSet(
      "arena-old",
      9,
      { replicas: 9 },
      {
        metadata: { name: "arena-old", namespace: "default", uid: "o", ownerReferences: [owner] },
        spec: { template: old },
      },
    ),
  );
  const values = async (name: string) =>
    Object.fromEntries(
      (await scrape(name)).map((line) => [/type="(\w+)"/.exec(line)?.[1], Number(line.split(" ").at(-1))]),
    );
  expect(await values("fleets_replicas_count")).toEqual({ total: 4, ready: 2, allocated: 1, reserved: 1, desired: 5 });
  expect(await values("fleet_rollout_percent")).toEqual({ current_replicas: 3, desired_replicas: 5 });
  expect(await values("fleet_counters")).toEqual({
    allocated_count: 1,
    allocated_capacity: 10,
    total_count: 3,
    total_capacity: 2 ** 63,
  });
  expect(await scrape("fleet_lists")).toContain(
    '{name="arena",namespace="default",type="total_count",list="players"} 6',
  );
  fleets.remove(fleet);
  for (const name of ["fleets_replicas_count", "fleet_rollout_percent", "fleet_counters", "fleet_lists"])
    expect(await scrape(name)).toEqual([]);
});

test("an autoscaler's status is reported, with the limits and size of a Buffer policy", async () => {
  const { autoscalers, scrape } = setUp();
  const scaler = (bufferSize: number | string): FleetAutoscaler => ({
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "scaler", namespace: "default" },
    spec: { fleetName: "arena", policy: { type: "Buffer", buffer: { bufferSize, maxReplicas: 10, minReplicas: 2 } } },
    status: { currentReplicas: 4, desiredReplicas: 6, ableToScale: true, scalingLimited: false },
  });
  const labels = 'name="scaler",fleet_name="arena",namespace="default"';
  autoscalers.put(scaler(3));
  const names = ["current_replicas_count", "desired_replicas_count", "able_to_scale", "limited"];
  const read = await Promise.all(names.map((name) => scrape(`fleet_autoscalers_${name}`)));
  expect(read).toEqual([4, 6, 1, 0].map((value) => [`{${labels}} ${value}`]));
  expect((await scrape("fleet_autoscalers_buffer_limits")).toSorted()).toEqual([
    `{${labels},type="max"} 10`,
    `{${labels},type="min"} 2`,
  ]);
  expect(await scrape("fleet_autoscalers_buffer_size")).toEqual([`{${labels},type="count"} 3`]);
  autoscalers.put(scaler("20%"));
  expect(await scrape("fleet_autoscalers_buffer_size")).toEqual([`{${labels},type="percentage"} 20`]);
});

test("nodes are counted by whether they have game servers, excluding system nodes", async () => {
  const { nodes, gameServers, scrape, sampler, clock } = setUp();
  const node = (name: string, taint?: string): Node => ({
    apiVersion: "v1",
    kind: "Node",
    metadata: { name },
    spec: taint ? { taints: [{ key: taint, value: "true", effect: "NoExecute" }] } : {},
  });
  nodes.put(node("full"));
  nodes.put(node("idle", "game.example/zone"));
  nodes.put(node("system", "agones.dev/agones-system"));
  for (const [name, nodeName] of [
    ["a", "full"],
    ["b", "full"],
    ["c", "system"],
    ["d", ""],
  ] as const)
    gameServers.put(inFleet(name, "Ready", "arena", { nodeName }));
  expect(await scrape("nodes_count")).toEqual(['{empty="true"} 1', '{empty="false"} 1']);

  const stop = new AbortController();
  const running = sampler.run(stop.signal);
  await clock.advance(15_000);
  expect(await scrape("gameservers_node_count_sum")).toEqual(["4"]);
  expect(await scrape("gameservers_node_count_bucket")).toEqual(
    expect.arrayContaining(['{le="0.00001"} 2', '{le="1.00001"} 2', '{le="2.00001"} 4', '{le="+Inf"} 4']),
  );
  stop.abort();
  await running;
});

test("only transitions into Allocated count as allocations", async () => {
  const { gameServers, scrape } = setUp();
  for (const state of ["Ready", "Allocated", "Allocated", "Ready", "Allocated"] as const)
    gameServers.put(inFleet("a", state));
  expect(await scrape("gameservers_allocations_total")).toEqual(['{fleet_name="arena",namespace="default"} 2']);
});

const bufferOf = (bufferSize: number) => ({ type: "Buffer", buffer: { bufferSize, maxReplicas: 10 } }) as const;
const scheduled = { type: "Schedule", schedule: { policy: bufferOf(5) } } as const;
const chain = [
  { id: "hook", type: "Webhook" },
  { id: "peak", ...scheduled },
  { id: "base", ...bufferOf(2) },
] as const;

test.each<[string, FleetAutoscaler["spec"]["policy"], string[]]>([
  ["Counter", { type: "Counter" }, []],
  ["List", { type: "List" }, []],
  ["Wasm", { type: "Wasm" }, []],
  ["Webhook", { ...bufferOf(1), type: "Webhook" }, []],
  ["Schedule", scheduled, ["5"]],
  ["Chain:hook:Webhook", { type: "Chain", chain }, []],
  ["Chain:peak:Schedule", { type: "Chain", chain }, ["5"]],
  ["Chain:base:Buffer", { type: "Chain", chain }, ["2"]],
])(
  "an autoscaler that applied %s reports its status, and only the buffer in effect",
  async (lastAppliedPolicy, policy, sizes) => {
    const { autoscalers, scrape } = setUp();
    const status = { desiredReplicas: 6, lastAppliedPolicy };
    autoscalers.put({
      apiVersion: "autoscaling.agones.dev/v1",
      kind: "FleetAutoscaler",
      metadata: { name: "scaler" },
      spec: { fleetName: "arena", policy },
      status,
    });
    const values = async (name: string) =>
      (await scrape(`fleet_autoscalers_${name}`)).map((line) => line.split(" ")[1]);
    expect(await values("desired_replicas_count")).toEqual(["6"]);
    expect(await values("buffer_size")).toEqual(sizes);
  },
);

const byRooms = { type: "Counter", counter: { key: "rooms", bufferSize: 2, maxCapacity: 99n } } as const;

test.each<[string, FleetAutoscaler["spec"]["policy"], string | undefined]>([
  ["Counter", byRooms, "7"],
  ["List", { type: "List", list: { ...byRooms.counter, key: "players" } }, "3"],
  ["Buffer", bufferOf(1), undefined],
  ["Chain:hook:Webhook", { type: "Chain", chain: [chain[0], { id: "rooms", ...byRooms }] }, "7"],
  ["Chain:base:Buffer", { type: "Chain", chain: [{ id: "rooms", ...byRooms }, chain[2]] }, undefined],
])(
  "with the policy %s, only slots that a new player can take are joinable",
  async (lastAppliedPolicy, policy, slots) => {
    const { autoscalers, fleets, gameServerSets, gameServers, nodes, registry } = setUp();
    const fleet = buildFleet(1);
    const set = buildSet("set", 1, {}, { metadata: { ownerReferences: [controllerReference(fleet)] } });
    const room = {
      counters: { rooms: { count: 3n, capacity: 10n } },
      lists: { players: { capacity: 4n, values: ["ana"] } },
    };
    const server = (name: string, state: GameServerState, nodeName = "") =>
      buildGameServer(name, state, {
        metadata: { ownerReferences: [controllerReference(set)] },
        status: { ...room, nodeName },
      });
    fleets.put(fleet);
    gameServerSets.put(set);
    nodes.put({
      apiVersion: "v1",
      kind: "Node",
      metadata: { name: "spot" },
      spec: { taints: [{ key: SPOT_TAINT, effect: "NoSchedule" }] },
    });
    gameServers.put(server("open", "Allocated"));
    gameServers.put(server("starting", "Scheduled"));
    gameServers.put(server("doomed", "Allocated", "spot"));
    gameServers.put(withWorld(server("private", "Allocated"), "island"));
    gameServers.put(withMatchId(server("replaced", "Allocated"), "m", true));
    autoscalers.put({
      ...fleet,
      kind: "FleetAutoscaler",
      spec: { fleetName: "arena", policy },
      status: { lastAppliedPolicy },
    });
    expect(/^stadion_fleet_joinable_slots\S+ (.*)/m.exec(await registry.metrics())?.[1]).toBe(slots);
    expect(/^stadion_fleet_buffer_slots\S+ (.*)/m.exec(await registry.metrics())?.[1]).toBe(slots && "2");
  },
);

test.each([
  ["AtMaximum", 1],
  ["AtMinimum", 0],
])("an autoscaler that is %s has at_maximum %i", async (reason, value) => {
  const { autoscalers, registry } = setUp();
  const conditions = [{ type: "ScalingLimited", status: "True", reason, message: "", lastTransitionTime: "" }] as const;
  autoscalers.put({
    ...buildFleet(1),
    kind: "FleetAutoscaler",
    spec: { fleetName: "arena", policy: byRooms },
    status: { conditions },
  });
  expect(await registry.metrics()).toContain(
    `stadion_autoscaler_at_maximum{name="arena",fleet_name="arena",namespace="default"} ${value}`,
  );
});

test("an adaptive buffer's size and inputs are reported, without a start time that was not measured", async () => {
  const { autoscalers, registry } = setUp();
  autoscalers.put({
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "scaler", namespace: "default" },
    spec: { fleetName: "arena", policy: { type: "Buffer" } },
    status: { adaptiveBuffer: { size: 12, demandPerMinute: 30, burstiness: 1.5 } },
  });
  const lines = (await registry.metrics()).split("\n").filter((line) => line.startsWith("stadion_adaptive_buffer_"));
  expect(lines.map((line) => line.replace('{name="scaler",fleet_name="arena",namespace="default"}', ""))).toEqual([
    "stadion_adaptive_buffer_size 12",
    "stadion_adaptive_buffer_demand_per_second 0.5",
    "stadion_adaptive_buffer_burstiness 1.5",
    "stadion_adaptive_buffer_stalled 0",
  ]);
});

test("a rollout's phase and canary are reported, and a fleet without a canary has only a phase", async () => {
  const { fleets, registry } = setUp();
  const canary = { weight: 0, matches: 9, failures: 5, stableMatches: 80, stableFailures: 1 };
  fleets.put({ ...buildFleet(1), status: { rollout: { phase: "Aborted", reason: "MatchesFailed", canary } } });
  fleets.put({
    ...buildFleet(1),
    metadata: { name: "castle", namespace: "default" },
    status: { rollout: { phase: "Complete", reason: "Complete" } },
  });
  expect((await registry.metrics()).split("\n").filter((line) => /^stadion_fleet_(rollout|canary)/.test(line))).toEqual(
    [
      'stadion_fleet_rollout_phase{name="arena",namespace="default",phase="Aborted",reason="MatchesFailed"} 1',
      'stadion_fleet_rollout_phase{name="castle",namespace="default",phase="Complete",reason="Complete"} 1',
      'stadion_fleet_canary_weight{name="arena",namespace="default"} 0',
      'stadion_fleet_canary_matches{name="arena",namespace="default",version="canary",outcome="completed"} 4',
      'stadion_fleet_canary_matches{name="arena",namespace="default",version="canary",outcome="failed"} 5',
      'stadion_fleet_canary_matches{name="arena",namespace="default",version="stable",outcome="completed"} 79',
      'stadion_fleet_canary_matches{name="arena",namespace="default",version="stable",outcome="failed"} 1',
    ],
  );
});

test("held seats are a gauge, and only expiries after the start are counted", async () => {
  const { gameServers, registry } = setUp();
  const lobby = (values: string[], expired: number): GameServer => {
    const server = inFleet("a", "Allocated", "arena", { lists: { players: { capacity: 4n, values } } });
    const held = JSON.stringify([{ id: "1.1", list: "players", seconds: 30, values: ["ana", "ben", "cy"] }]);
    const annotations = { "stadion.dev/held-seats": held, "stadion.dev/expired-seats": String(expired) };
    return { ...server, metadata: { ...server.metadata, annotations } };
  };
  gameServers.put(lobby(["ana", "ben", "cy", "di"], 5));
  gameServers.put(lobby(["ana", "di"], 7));
  expect((await registry.metrics()).match(/^stadion_seats.*/gm)).toEqual([
    'stadion_seats_expired_total{fleet_name="arena",namespace="default"} 2',
    'stadion_seats_held{fleet_name="arena",namespace="default"} 1',
  ]);
});

test("the counters of a fleet, and of servers without one, are 0 before their first event", async () => {
  const { fleets, gameServers, registry } = setUp();
  fleets.put(buildFleet(1, { metadata: { name: "arena", namespace: "default" } }));
  gameServers.put(buildGameServer("alone", "Ready", { metadata: { name: "alone", namespace: "default" } }));
  const wanted = {
    stadion_gameserver_endings_total: { reason: "Crashed", outcome: "Failed", in_match: "true" },
    stadion_gameserver_failed_stops_total: { failure: "Killed" },
    agones_gameservers_total: { type: "Allocated" },
    agones_gameservers_allocations_total: {},
    stadion_claim_timeouts_total: {},
  };
  for (const [name, labels] of Object.entries(wanted))
    for (const fleet_name of ["arena", "none"])
      expect((await registry.getSingleMetric(name)?.get())?.values, name).toContainEqual({
        labels: { ...labels, fleet_name, namespace: "default" },
        value: 0,
      });
});

/** The values that are not zero, by the values of their labels. */
async function valuesOf(registry: Registry, name: string): Promise<Record<string, number>> {
  const { values = [] } = (await registry.getSingleMetric(name)?.get()) ?? {};
  return Object.fromEntries(
    values.flatMap(({ labels, value }) => (value ? [[Object.values(labels).join(), value]] : [])),
  );
}

test("server-seconds follow each change of state, also between two scrapes", async () => {
  const { gameServers, registry, clock } = setUp();
  const seconds = () => valuesOf(registry, "stadion_fleet_server_seconds_total");
  for (const name of ["a", "b"]) gameServers.put(inFleet(name, "Ready"));
  await clock.advance(10_000);
  gameServers.put(inFleet("a", "Allocated"));
  await clock.advance(2500);
  gameServers.put(inFleet("a", "Allocated", "arena", { address: "192.0.2.1" }));
  await clock.advance(500);
  gameServers.remove(inFleet("a", "Allocated"));
  await clock.advance(7000);
  expect(await seconds()).toEqual({ "Ready,arena,default": 30, "Allocated,arena,default": 3 });
  await clock.advance(1000);
  expect(await seconds()).toEqual({ "Ready,arena,default": 31, "Allocated,arena,default": 3 });
  gameServers.remove(inFleet("b", "Ready"));
  await clock.advance(3_600_000);
  expect(await registry.metrics()).not.toContain('fleet_name="arena"');
});

test("a fleet's requests are the average of its whole Pods, and outlast them", async () => {
  const { gameServers, pods, registry } = setUp();
  const requests = async () => [
    (await valuesOf(registry, "stadion_fleet_server_request_cores"))["arena,default"],
    (await valuesOf(registry, "stadion_fleet_server_request_bytes"))["arena,default"],
  ];
  const container = (name: string, cpu: string) => ({ name, resources: { requests: { cpu, memory: "1Gi" } } });
  const pod = (name: string, more: Partial<Pod["spec"]> = {}): Pod =>
    trimPod({
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name, namespace: "default" },
      spec: {
        initContainers: [{ ...container("sidecar", "250m"), restartPolicy: "Always" }],
        containers: [container("game", "1")],
        ...more,
      },
    });
  // Either cache can be the first to have its object.
  pods.put(pod("a"));
  for (const name of ["a", "b"]) gameServers.put(inFleet(name, "Ready"));
  expect(await requests()).toEqual([1.25, 2 * 2 ** 30]);
  pods.put(pod("b", { resources: { requests: { cpu: "3" } }, overhead: { cpu: "250m" } }));
  expect(await requests()).toEqual([2.25, 2 * 2 ** 30]);
  gameServers.remove(inFleet("a", "Ready"));
  pods.remove(pod("b"));
  expect(await requests()).toEqual([3.25, 2 * 2 ** 30]);
});

test("a fleet's refused calls are those of every replica that found no server, for a minute", async () => {
  const { fleets, demands, registry, clock } = setUp();
  fleets.put(fleetOf("arena", 1));
  const group = { fleet: "arena", outcome: "NoServer", counts: { [clock.now() / 1000]: 2 }, lastTime: "" } as const;
  const others = [{ outcome: "Served" }, { outcome: "NoRoom" }, { passedOn: true }, { fleet: "typo" }] as const;
  const recent = [group, ...others.map((each) => ({ ...group, ...each }))];
  for (const name of ["one", "two"]) {
    const metadata = { name, namespace: "default" };
    demands.put({ apiVersion: "stadion.dev/v1", kind: "AllocationDemand", metadata, spec: { requests: [], recent } });
  }
  expect(await valuesOf(registry, "stadion_fleet_refused_calls")).toEqual({ "arena,default": 4 });
  await clock.advance(90_000);
  expect(await valuesOf(registry, "stadion_fleet_refused_calls")).toEqual({});
});
