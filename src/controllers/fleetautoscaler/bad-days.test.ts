/**
 * Each policy through each bad day. CI runs a sample, and `ALL_POLICIES=1` the whole matrix.
 * @module-tag slow
 */
import { expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { withWorld } from "#rules/match/testing/world-fixture.ts";
import { inState, versionOf } from "#tests/controller-harness/arena.ts";
import { changeObject } from "#tests/controller-harness/changes.ts";
import { cordon, setReady, taint } from "#tests/controller-harness/node-changes.ts";
import {
  type PolicyFleetOptions,
  policyFleet,
  type Slots,
  servePolicy,
} from "#tests/controller-harness/policy-fleet.ts";
import { freeRooms } from "#tests/controller-harness/traffic.ts";

interface Policy {
  readonly options: (url: string) => PolicyFleetOptions;
  readonly webhook?: Parameters<typeof servePolicy>[0];
  /** The right number of Ready servers beside some matches. Default: 4. */
  readonly ready?: (matches: number, adaptiveSize: number) => number;
}

const buffer = { type: "Buffer", buffer: { bufferSize: 4, maxReplicas: 30 } } as const;
const adaptive = (maxBufferSize: number) => ({ adaptiveBuffer: { targetMissPercent: 5, maxBufferSize } });
const during = <P>(policy: P) => ({ type: "Schedule", schedule: { policy } }) as const;
const hook = (url: string) => ({ type: "Webhook", webhook: { url } }) as const;
const restOfSix = (matches: number) => 6 - matches;

function bySlots(kind: Slots["kind"], more = {}) {
  const limits = { key: "rooms", bufferSize: 16, maxCapacity: 200n, ...more };
  return kind === "lists" ? ({ type: "List", list: limits } as const) : ({ type: "Counter", counter: limits } as const);
}

const fromGame: Slots = { kind: "counters", template: 1000n, game: 4n };
const POLICIES: Record<string, Policy> = {
  Buffer: { options: () => ({ policy: buffer }) },
  "Buffer, 60%": {
    options: () => ({ policy: { ...buffer, buffer: { bufferSize: "60%", minReplicas: 2, maxReplicas: 30 } } }),
    ready: (matches) => Math.ceil(1.5 * matches) || 2,
  },
  "Webhook, no change": {
    options: (url) => ({ policy: hook(url) }),
    webhook: () => ({ scale: false }),
    ready: restOfSix,
  },
  "Webhook, changes only": {
    options: (url) => ({ policy: hook(url) }),
    webhook: ({ replicas, allocatedReplicas }) => ({
      scale: replicas !== allocatedReplicas + 4,
      replicas: allocatedReplicas + 4,
    }),
  },
  "Wasm, no change": {
    options: (url) => ({ policy: { type: "Wasm", wasm: { function: "scaleNone", from: { url: { url } } } } }),
    ready: restOfSix,
  },
  "Schedule, Buffer": { options: () => ({ policy: during(buffer) }) },
  "Schedule, Counter": { options: () => ({ policy: during(bySlots("counters")), slots: fromGame }) },
  "Chain, no change": {
    options: (url) => ({
      policy: {
        type: "Chain",
        chain: [
          { id: "own", ...hook(url) },
          { id: "spare", ...buffer },
        ],
      },
    }),
    webhook: () => ({ scale: false }),
    ready: restOfSix,
  },
  "Chain, failing webhook": {
    options: (url) => ({
      policy: {
        type: "Chain",
        chain: [
          { id: "own", ...hook(url) },
          { id: "spare", ...bySlots("counters") },
        ],
      },
      slots: fromGame,
    }),
  },
  "adaptive Buffer": { options: () => ({ policy: buffer, behavior: adaptive(8) }), ready: (_, size) => size },
  "adaptive Counter": {
    options: () => ({ policy: bySlots("counters"), behavior: adaptive(32), slots: fromGame }),
    ready: (_, size) => Math.ceil(size / 4),
  },
  "Counter, 60%": {
    options: () => ({ policy: bySlots("counters", { bufferSize: "60%", minCapacity: 8n }), slots: fromGame }),
    ready: (matches) => Math.ceil(1.5 * matches) || 2,
  },
};
for (const kind of ["counters", "lists"] as const)
  for (const [source, capacities, ready] of [
    ["the template", { template: 4n }, 4],
    ["the game, below the template's", { template: 1000n, game: 4n }, 4],
    ["the game, above the template's", { template: 1n, game: 4n }, 4],
    ["the game alone", { template: 0n, game: 4n }, 4],
    ["the allocation, below the template's", { template: 8n, allocation: 4n }, 2],
    ["the allocation, above the template's", { template: 3n, allocation: 4n }, 6],
  ] as const)
    POLICIES[`${bySlots(kind).type}, capacity from ${source}`] = {
      options: () => ({ policy: bySlots(kind), slots: { kind, ...capacities } }),
      ready: () => ready,
    };

type Rig = Awaited<ReturnType<typeof policyFleet>>;

interface Day {
  readonly begin: (rig: Rig) => unknown;
  readonly end?: (rig: Rig) => unknown;
  /** Of the two matches. Default: both. */
  readonly survivors?: number;
  /** Set if the fleet keeps its buffer: how many of those servers may be starting. A rollout's `maxUnavailable` is at least 1. */
  readonly unavailable?: number;
  /** Of the Ready servers afterwards. */
  readonly version?: string;
  readonly node?: string;
}

const outage = (survivors: number): Day => ({
  begin: ({ traffic }) => {
    traffic.behavesAs = ({ status }) => {
      if (status?.state === "Scheduled") return "exits";
      return survivors && status?.state === "Allocated" ? undefined : "dies";
    };
  },
  end: ({ traffic }) => {
    traffic.behavesAs = () => undefined;
  },
  survivors,
});

const DAYS: Record<string, Day> = {
  "an outage": outage(0),
  "an outage that spares matches": outage(2),
  "a release": { begin: ({ traffic }) => traffic.release("good2"), unavailable: 1, version: "good2" },
  ...Object.fromEntries(
    ["exits", "hangs", "dies"].map((build): [string, Day] => [
      `a release that ${build}`,
      { begin: ({ traffic }) => traffic.release(build), end: ({ traffic }) => traffic.release("good") },
    ]),
  ),
  "a cordon": { begin: ({ world }) => cordon(world.api.client, "node-1"), unavailable: 0, node: "node-2" },
  "a dead node": {
    begin: async ({ world }) => {
      world.nodes.sdkServersReply = false;
      await setReady(world.api.client, "node-1", "Unknown");
      await taint(world.api.client, "node-1", "node.kubernetes.io/unreachable");
    },
    end: ({ world }) => world.nodes.remove("node-1"),
    survivors: 0,
    node: "node-2",
  },
};

const SAMPLE = [
  ["Webhook, no change", "an outage"],
  ["Wasm, no change", "an outage that spares matches"],
  ["Counter, capacity from the game, below the template's", "a cordon"],
  ["List, capacity from the game, below the template's", "a release"],
  ["Chain, failing webhook", "an outage that spares matches"],
  ["List, capacity from the allocation, below the template's", "a release that hangs"],
  ["adaptive Counter", "a dead node"],
];
const ALL = Object.keys(POLICIES).flatMap((policy) => Object.keys(DAYS).map((day) => [policy, day]));

test.each(process.env.ALL_POLICIES ? ALL : SAMPLE)("%s: %s", async (policy, name) => {
  const { options, webhook = () => ({ scale: true }), ready = () => 4 } = POLICIES[policy] as Policy;
  const { begin, end, survivors = 2, unavailable, version = "good", node } = DAYS[name] as Day;
  const rig = await policyFleet(options(await servePolicy(webhook)));
  const { world, traffic, pass } = rig;
  const state = async () => ({
    replicas: await rig.size(),
    ready: (await traffic.ready()).length,
    matches: inState(await world.servers(), "Allocated").length,
  });
  const rightFor = async (matches: number) => {
    const spare = ready(matches, (await rig.status())?.adaptiveBuffer?.size ?? 0);
    return { replicas: matches + spare, ready: spare, matches };
  };
  for (let match = 0; match < 2; match++) {
    await pass(20);
    await rig.startMatch();
  }
  await pass(30);
  expect(await state(), "before").toEqual(await rightFor(2));

  await world.nodes.add("node-2");
  await begin(rig);
  await pass(150, async () => {
    const [actual, right] = [await state(), await rightFor(2)];
    expect(actual.replicas, "size").toBeLessThanOrEqual(2 + 2 * right.ready);
    if (unavailable === undefined) return;
    expect(actual.replicas, "size").toBe(right.replicas);
    expect(actual.ready, "Ready servers").toBeGreaterThanOrEqual(right.ready - unavailable);
  });

  await end?.(rig);
  await pass(90);
  expect(await state(), "afterwards").toEqual(await rightFor(survivors));
  for (const server of inState(await world.servers(), "Ready")) {
    expect(versionOf(server)).toBe(version);
    if (node) expect(server.status?.nodeName).toBe(node);
  }
  await rig.startMatch();
  await pass(30);
  expect(await state(), "with the next match").toEqual(await rightFor(survivors + 1));
});

test.each(process.env.ALL_POLICIES ? Object.keys(DAYS) : ["a cordon"])(
  "under load, a game that sets its capacity serves as many matches as one that declares it: %s",
  async (name) => {
    const { begin, end } = DAYS[name] as Day;
    const refusals = async (slots: Slots) => {
      const policy = bySlots("counters", { bufferSize: 8, maxCapacity: 99_000n });
      const rig = await policyFleet({ policy, slots, load: { isShared: true, everyMs: 2000, matchMs: 60_000 } });
      await rig.traffic.run(30_000);
      await rig.world.nodes.add("node-2");
      await begin(rig);
      await rig.traffic.run(100_000);
      await end?.(rig);
      await rig.traffic.run(70_000);
      return rig.traffic.refused;
    };
    const [declared, own] = [await refusals({ kind: "counters", template: 4n }), await refusals(fromGame)];
    expect(own).toBeLessThanOrEqual(declared + 2);
  },
);

test("a game that sets its capacity gets its whole buffer back at the first sync after a burst", async () => {
  const { pass, startMatch, size } = await policyFleet({
    policy: bySlots("counters", { maxCapacity: 99_000n }),
    slots: fromGame,
  });
  await pass(8);
  for (let match = 0; match < 4; match++) await startMatch();
  await pass(6);
  await pass(20, async () => expect(await size()).toBe(8));
});

test.each([200n, 99_000n])(
  "that fleet also recovers if the controller restarts after the burst, with maxCapacity %s",
  async (maxCapacity) => {
    const { world, pass, startMatch, size } = await policyFleet({
      policy: bySlots("counters", { maxCapacity }),
      slots: fromGame,
    });
    await pass(8);
    for (let match = 0; match < 4; match++) await startMatch();
    await world.stopControllers();
    world.startControllers();
    await pass(30);
    expect(await size()).toBe(8);
  },
);

test("the scale-down window holds for a game that sets its capacity", async () => {
  const behavior = { scaleDown: { stabilizationWindowSeconds: 30 } };
  const { pass, size } = await policyFleet({
    policy: bySlots("lists"),
    behavior,
    slots: { ...fromGame, kind: "lists" },
  });
  await pass(20);
  expect(await size()).toBe(6);
  await pass(20);
  expect(await size()).toBe(4);
});

test.each([
  [2n, 8],
  [8n, 2],
])("a release whose game sets the capacity %s ends with %i Ready servers", async (game, ready) => {
  const slots = { ...fromGame };
  const { traffic, pass, startMatch } = await policyFleet({ policy: bySlots("counters"), slots });
  await startMatch();
  await pass(20);
  slots.game = game;
  await traffic.release("good2");
  await pass(150);
  expect(await traffic.ready()).toEqual(Array(ready).fill("good2"));
});

test("scale: false keeps a size that was set while the webhook was deciding", async () => {
  const url = await servePolicy(async () => {
    await rig.world.scale("arena", 9);
    return { scale: false };
  });
  const rig = await policyFleet({ policy: hook(url), sync: { type: "FixedInterval", fixedInterval: { seconds: 60 } } });
  await rig.pass(10);
  expect(await rig.size()).toBe(9);
});

test("a chain names its failed entry for as long as it fails, without a warning", async () => {
  let response: object = { scale: true };
  const later = {
    id: "later",
    type: "Schedule",
    schedule: { between: { start: "2999-01-01T00:00:00Z" }, policy: buffer },
  } as const;
  const chain = [later, { id: "own", ...hook(await servePolicy(() => response)) }, { id: "spare", ...buffer }];
  const { world, pass, status } = await policyFleet({ policy: { type: "Chain", chain } });
  const message = async () => {
    await pass(10);
    return conditionOf((await status())?.conditions, "ScalingActive")?.message;
  };
  expect(await message()).toMatch(/recommends 4 replicas; entry own \(Webhook\) failed: response.replicas is required/);
  expect(await status()).toMatchObject({ ableToScale: true, lastAppliedPolicy: "Chain:spare:Buffer" });
  response = { scale: "x".repeat(100_000) };
  expect(await message()).toMatch(/response.scale must be true or false, got "x{1,1000}…$/);
  response = { scale: false };
  expect(await message()).not.toContain("failed");
  expect(world.recorder.events.filter(({ type }) => type === "Warning")).toEqual([]);
});

/** Changes a server as its game would. */
const asGame = ({ world }: Rig, { metadata }: GameServer, state: GameServerState, rooms: object) =>
  changeObject(world.api.client, GAMESERVERS, metadata.name ?? "", (server) => ({
    ...server,
    status: { ...server.status, state, counters: { rooms } },
  }));

/** A fleet of four servers with a buffer of 16, just after a sync. The next is due in 20 s. */
async function betweenSyncs(slots: Slots) {
  const sync = { type: "FixedInterval", fixedInterval: { seconds: 24 } } as const;
  const rig = await policyFleet({ policy: bySlots("counters", { maxCapacity: 99_000n }), slots, sync });
  await rig.pass(4);
  return { ...rig, servers: inState(await rig.world.servers(), "Ready") };
}

test.each([
  [1n, true],
  [64n, true],
  [1n, false],
  [64n, false],
])(
  "one match's capacity of %s is not expected of new servers (after a return to Ready: %s)",
  async (capacity, returns) => {
    const rig = await betweenSyncs({ kind: "counters", template: 4n });
    for (let match = 0; match < (returns ? 4 : 3); match++) await rig.startMatch();
    const [last] = inState(await rig.world.servers(), returns ? "Allocated" : "Ready") as [GameServer];
    await asGame(rig, last, returns ? "RequestReady" : "Ready", { capacity });
    await rig.pass(2);
    await asGame(rig, last, "Allocated", { capacity, count: capacity });
    await rig.pass(22);
    expect(await rig.size()).toBe(8);
  },
);

test.each([
  ["the game's capacity, after a restart", fromGame, 4n, true],
  ["a smaller capacity from their matches", { kind: "counters", template: 4n }, 2n, false],
] as const)(
  "servers that return to Ready keep the buffer beside an avoided server: %s",
  async (_, slots, capacity, restarts) => {
    const rig = await betweenSyncs(slots);
    const { world, pass, servers } = rig;
    for (const _ of servers) await rig.startMatch();
    for (const server of servers) await asGame(rig, server, "RequestReady", { capacity });
    await pass(2);
    // Like a match on a cordoned node, a world has free slots that do not count.
    await rig.startMatch();
    const [{ metadata }] = inState(await world.servers(), "Allocated") as [GameServer];
    await changeObject(world.api.client, GAMESERVERS, metadata.name ?? "", (server) => withWorld(server, "island"));
    if (restarts) {
      await world.stopControllers();
      world.startControllers();
    }
    await pass(80);
    const free = inState(await world.servers(), "Ready").reduce((sum, server) => sum + freeRooms(server), 0);
    expect(free).toBeGreaterThanOrEqual(16);
    expect(free).toBeLessThan(20);
  },
);

test.each([
  ["the new build", 20],
  ["both builds", 0],
])("an undo recovers from a capacity above the maximum that %s had set", async (_, seconds) => {
  const slots: Slots = { kind: "counters", template: 4n };
  const { traffic, pass, startMatch } = await policyFleet({ policy: bySlots("counters"), slots });
  await startMatch();
  await pass(seconds);
  for (const [version, game] of [
    ["good2", 1000n],
    ["good", 4n],
  ] as const) {
    slots.game = game;
    await traffic.release(version);
    await pass(90);
  }
  expect(await traffic.ready()).toEqual(Array(4).fill("good"));
});
