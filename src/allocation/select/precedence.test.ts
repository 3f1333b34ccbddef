/**
 * Which server a request gets when versions, nodes and lifetime warnings disagree.
 * @module-tag extra
 */
import { describe, expect, test, vi } from "vitest";
import { ALLOCATION_WEIGHT_LABEL, FLEET_LABEL, GAMESERVERSET_LABEL, WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { NODES } from "#api/core/resources.ts";
import { stringifyJson } from "#api/meta/json.ts";
import type { Client } from "#kube/client.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { explanationLines } from "#rules/allocation/explain.ts";
import { withCordonGrace } from "#rules/gameserver/cordon-grace.ts";
import { retired, withDrainWarning } from "#rules/gameserver/drain.ts";
import { DEFAULT_NODE_TAINTS, MAINTENANCE_TAINT } from "#rules/gameserver/leaving-node.ts";
import { withWorld } from "#rules/match/testing/world-fixture.ts";
import { nameOf, names, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { cordon, SPOT_TAINT, setReady, taint } from "#tests/controller-harness/node-changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";
import { MERGE_ANNOTATION } from "./allocation-cache.ts";
import { CandidateIndex } from "./candidate-index.ts";

const NODE_NAMES = ["healthy", "cordoned", "leaving", "not-ready", "terminating"] as const;

interface Traits {
  readonly set?: "stable" | "new";
  readonly node?: (typeof NODE_NAMES)[number];
  readonly rooms?: bigint;
  readonly labels?: Readonly<Record<string, string>>;
  readonly merges?: boolean;
}

function ready(
  name: string,
  { set = "stable", node = "healthy", rooms = 99n, labels, merges }: Traits = {},
): GameServer {
  const server = serverOf(
    name,
    {
      nodeName: node,
      counters: { rooms: { count: 0n, capacity: rooms } },
      lists: { players: { capacity: 9n, values: [`on-${name}`] }, maps: { capacity: 9n, values: ["dust"] } },
    },
    { [FLEET_LABEL]: "arena", [GAMESERVERSET_LABEL]: set, game: "duel", ...labels },
  );
  return { ...server, metadata: { ...server.metadata, annotations: { [MERGE_ANNOTATION]: `${!!merges}` } } };
}

function shared(name: string, traits?: Traits): GameServer {
  const server = ready(name, traits);
  return { ...server, status: { ...server.status, state: "Allocated" } };
}

const expiring = (server: GameServer): GameServer =>
  withDrainWarning(server, "lifetime", { reason: "MaxAllocatedSeconds", deadline: 60_000 });

const newSet = (weight: number) =>
  ({
    metadata: {
      namespace: "default",
      name: "new",
      labels: { [FLEET_LABEL]: "arena", [ALLOCATION_WEIGHT_LABEL]: `${weight}` },
    },
  }) as unknown as GameServerSet;

/** The usual request of a game that shares servers: a running one that matches `selector`, or else a Ready one. */
const orReady = (selector: GameServerSelector, spec: GameServerAllocationSpec = {}): GameServerAllocationSpec => ({
  selectors: [{ gameServerState: "Allocated", ...selector }, { gameServerState: "Ready" }],
  ...spec,
});
const ROOM = orReady(
  { counters: { rooms: { minAvailable: 1n } } },
  { counters: { rooms: { action: "Increment", amount: 1n } } },
);

/** Joins the match `m1` if it has a free slot, or else starts it. */
const JOIN_OR_START = orReady(
  { matchLabels: { match: "m1" }, lists: { players: { minAvailable: 1n } } },
  { metadata: { labels: { match: "m1" } } },
);

/** `weight` is that of the set `new`. */
async function open(weight: number, servers: GameServer[], wrapClient?: (client: Client) => Client) {
  const world = await openAllocationWorld();
  const { client } = world.api;
  for (const node of NODE_NAMES) await new Nodes(client).add(node);
  await cordon(client, "cordoned");
  await taint(client, "leaving", "karpenter.sh/disrupted");
  await taint(client, "terminating", SPOT_TAINT);
  await setReady(client, "not-ready", "False");
  await world.make(...servers);
  let sets: InformerHandler<GameServerSet> = {};
  const addHandler = (handler: typeof sets) => {
    sets = handler;
    return () => {};
  };
  const engine = await world.engine(wrapClient, undefined, { weightedSets: { addHandler } });
  sets.add?.(newSet(weight));
  const allocate = (spec: GameServerAllocationSpec) => engine.allocate("default", requestOf(spec)).then(nameOf);
  const inTurn = async (count: number, spec = ROOM) => {
    const given = [];
    while (given.length < count) given.push(await allocate(spec));
    return given;
  };
  const preview = (spec: GameServerAllocationSpec) => engine.allocate("default", requestOf(spec), { dryRun: true });
  const explain = async () => explanationLines((await preview(ROOM)).explanation ?? []);
  return { world, client, sets, allocate, inTurn, preview, explain };
}

test.each(["Packed", "Distributed"] as const)(
  "%s uses every last resort, from best to worst",
  { tags: "main" },
  async (scheduling) => {
    const { inTurn } = await open(0, [
      retired(shared("retired")),
      expiring(shared("expiring", { rooms: 1n })),
      shared("rejected-shared", { set: "new", rooms: 1n }),
      ready("rejected", { set: "new", rooms: 1n }),
      shared("not-ready", { node: "not-ready", rooms: 1n }),
      ready("leaving", { node: "leaving", rooms: 1n }),
      ready("normal", { rooms: 1n }),
    ]);
    expect((await inTurn(7, { ...ROOM, scheduling })).join(" ")).toBe(
      "normal leaving not-ready rejected-shared rejected expiring UnAllocated",
    );
  },
);

describe.each<[string, (traits: Traits) => GameServer]>([
  ["is of a rejected version", (traits) => shared("last", { ...traits, set: "new" })],
  ["is about to expire", (traits) => expiring(shared("last", traits))],
  ["is on a leaving node", (traits) => shared("last", { ...traits, node: "leaving" })],
  ["has used up its grace period", (traits) => withCordonGrace(shared("last", { ...traits, node: "cordoned" }), 0, 0)],
])("a running server that %s", (_, lastResort) => {
  const labels = { match: "m1", open: "true", phase: "lobby" };

  test("is skipped for a Ready one by requests for room, and reached by those that name its match", {
    tags: "main",
  }, async () => {
    const { preview } = await open(0, [lastResort({ labels }), ready("normal")]);
    const cases: [GameServerAllocationSpec, string][] = [
      [ROOM, "normal"],
      [orReady({ lists: { players: { minAvailable: 1n } } }), "normal"],
      [orReady({ matchLabels: { [FLEET_LABEL]: "arena" } }), "normal"],
      [orReady({ matchLabels: { game: "duel" } }), "normal"],
      [orReady({ matchLabels: { open: "true" } }), "normal"],
      [orReady({ matchLabels: { phase: "lobby" } }, { metadata: { labels: { phase: "playing" } } }), "normal"],
      [orReady({ matchLabels: { phase: "lobby" }, counters: { rooms: { minAvailable: 1n } } }), "normal"],
      [orReady({ matchLabels: { match: "m2" } }), "normal"],
      [orReady({ lists: { maps: { containsValue: "dust" } }, counters: { rooms: { minAvailable: 1n } } }), "normal"],
      [JOIN_OR_START, "last"],
      [orReady({ matchLabels: { game: "duel", match: "m1" } }), "last"],
      [orReady({ matchLabels: { match: "m1" } }, { metadata: { labels: { match: "m1" } } }), "last"],
      [orReady({ lists: { players: { containsValue: "on-last", minAvailable: 1n } } }), "last"],
      [{ selectors: ROOM.selectors?.slice(0, 1) }, "last"],
    ];
    for (const [spec, expected] of cases) expect.soft(nameOf(await preview(spec)), stringifyJson(spec)).toBe(expected);
  });

  test.each([false, true])("gets none of a burst until the others are full (merged writes: %s)", async (merges) => {
    const { allocate } = await open(0, [lastResort({ merges }), ready("normal", { rooms: 5n, merges })]);
    const given = await Promise.all(names(7).map(() => allocate(ROOM)));
    expect(given).toEqual([...Array(5).fill("normal"), "last", "last"]);
  });

  test("gets every request of a burst that names its match", async () => {
    const { allocate } = await open(0, [lastResort({ labels }), ready("normal")]);
    const given = await Promise.all(names(3).map(() => allocate(orReady({ matchLabels: { match: "m1" } }))));
    expect(given).toEqual(["last", "last", "last"]);
  });

  test("serves a waiting request when it has room again", async () => {
    const { world, client, allocate } = await open(0, [lastResort({ rooms: 0n })]);
    const waiting = allocate({ ...ROOM, waitSeconds: 30 });
    await world.clock.advance(1000);
    const server = await world.get("last");
    await client.update(GAMESERVERS, { ...server, status: lastResort({}).status });
    expect(await world.until(waiting)).toBe("last");
  });
});

describe("a lobby on a cordoned node", () => {
  test.each([false, true])("fills after other lobbies, and before a new one (merged writes: %s)", async (merges) => {
    const { allocate } = await open(0, [
      shared("cordoned", { node: "cordoned", rooms: 3n, merges }),
      shared("normal", { rooms: 2n, merges }),
      ready("new", { merges }),
    ]);
    const given = await Promise.all(names(6).map(() => allocate(ROOM)));
    expect(given).toEqual(["normal", "normal", "cordoned", "cordoned", "cordoned", "new"]);
  });

  test("is still skipped if its version is rejected, or its node is NotReady", async () => {
    const { world, client, allocate } = await open(0, [
      shared("rejected", { node: "cordoned", set: "new" }),
      shared("not-ready", { node: "not-ready" }),
      ready("new"),
    ]);
    await cordon(client, "not-ready");
    await world.settle();
    expect(await allocate(ROOM)).toBe("new");
  });
});

describe("a match on a terminating node", () => {
  const match = (traits?: Traits): GameServer =>
    shared("match", { node: "terminating", labels: { match: "m1", room: "k7" }, ...traits });
  const RETURN = orReady({ lists: { players: { containsValue: "on-match" } } });
  const BY_NAME = [RETURN, JOIN_OR_START, orReady({ matchLabels: { room: "k7" } })];
  const DUST = { lists: { maps: { containsValue: "dust" } } };
  const DUEL = { matchLabels: { game: "duel" } };

  test.each(DEFAULT_NODE_TAINTS.termination)("is reached only by name after $key", async ({ key }) => {
    const { world, client, allocate, preview } = await open(0, [match(), ready("new")]);
    await taint(client, "terminating", key);
    await world.settle();
    for (const spec of BY_NAME) expect(await allocate(spec)).toBe("match");
    for (const spec of [ROOM, orReady(DUST), orReady(DUEL), { ...RETURN, excludeServers: ["match"] }])
      expect(nameOf(await preview(spec)), stringifyJson(spec)).toBe("new");
  });

  test.each([false, true])("takes only the returning players of a burst (merged writes: %s)", async (merges) => {
    const { allocate } = await open(0, [match({ merges }), ready("idle", { node: "terminating" })]);
    const given = await Promise.all([...BY_NAME, ROOM, { ...RETURN, idempotencyKey: "k" }].map(allocate));
    expect(given).toEqual(["match", "match", "match", "UnAllocated", "match"]);
  });

  test("is not named by a map or a mode when no other node is left", async () => {
    const { world, allocate } = await open(0, [match()]);
    for (const selector of [DUST, DUEL])
      expect(await allocate({ selectors: [{ ...selector, gameServerState: "Allocated" }, selector] })).toBe(
        "UnAllocated",
      );
    const other = shared("other", { node: "terminating" });
    const lists = { maps: { capacity: 9n, values: ["snow"] } };
    await world.make({ ...other, spec: { ...other.spec, lists }, status: { ...other.status, lists } });
    await world.settle();
    for (const selector of [DUEL, { lists: { maps: { containsValue: "snow" } } }])
      expect(await allocate(orReady(selector))).toBe("UnAllocated");
  });

  test("gets no new room for a mode that only its server has", async () => {
    const labels = { mode: "ctf" };
    const { allocate } = await open(0, [match({ labels }), ready("new")]);
    const withRoom = orReady({ matchLabels: labels, counters: { rooms: { minAvailable: 1n } } });
    expect(await allocate({ ...withRoom, metadata: { labels } })).toBe("new");
  });

  test("is skipped once the match has another server", async () => {
    const { allocate } = await open(0, [
      match(),
      shared("moved", { node: "leaving", labels: { match: "m1", room: "k7" } }),
      ready("new"),
    ]);
    for (const spec of BY_NAME.slice(1)) expect(await allocate(spec)).toBe("moved");
  });

  test("serves a waiting friend when it has room again", async () => {
    const { world, client, allocate } = await open(0, [match({ rooms: 0n })]);
    const selector = { ...RETURN.selectors?.[0], counters: { rooms: { minAvailable: 1n } } };
    const served = vi.fn();
    void allocate(orReady(selector, { waitSeconds: 30 })).then(served);
    await world.clock.advance(1000);
    await client.update(GAMESERVERS, { ...(await world.get("match")), status: match().status });
    await world.clock.advance(1000);
    expect(served).toHaveBeenCalledWith("match");
  });

  test.each([MAINTENANCE_TAINT, "node.kubernetes.io/unreachable"])("stays closed with the taint %s", async (key) => {
    const { world, client, preview } = await open(0, [match()]);
    const taints = [SPOT_TAINT, key].map((key) => ({ key, effect: "NoExecute" }));
    await client.patch(NODES, "", "terminating", { type: "merge", patch: { spec: { taints } } });
    await world.settle();
    for (const spec of BY_NAME) expect(nameOf(await preview(spec))).toBe("UnAllocated");
  });

  test("neither opens a world nor takes players into one", async () => {
    const { world, client, allocate } = await open(0, [match()]);
    const castle = { ...RETURN, exclusiveKey: "castle" };
    expect(await allocate(castle)).toBe("UnAllocated");
    await client.update(GAMESERVERS, withWorld(await world.get("match"), "castle"));
    await world.settle();
    for (const spec of [castle, orReady({ matchLabels: { [WORLD_LABEL]: "castle" } })])
      expect(await allocate(spec)).toBe("UnAllocated");
  });
});

test("an abort takes effect at once, reindexes only that version's servers, and can be withdrawn", async () => {
  const { sets, inTurn } = await open(100, [shared("canary", { set: "new" }), shared("a"), ready("b")]);
  using added = vi.spyOn(CandidateIndex.prototype, "add");
  sets.update?.(newSet(0), newSet(100));
  sets.update?.(newSet(0), newSet(0));
  expect(added.mock.calls.map(([server]) => server.metadata.name)).toEqual(["canary"]);
  expect(await inTurn(2)).toEqual(["a", "a"]);
  sets.update?.(newSet(100), newSet(0));
  expect(await inTurn(2)).toEqual(["canary", "canary"]);
});

test("a keyed request selects again if its version is rejected while the key is written, and a repeat keeps its server", async () => {
  const release = Promise.withResolvers<void>();
  const slowKeys = (inner: Client): Client => ({
    ...inner,
    create: (...request) => release.promise.then(() => inner.create(...request)),
  });
  const { world, client, sets, allocate } = await open(
    100,
    [shared("canary", { set: "new" }), ready("a"), ready("b")],
    slowKeys,
  );
  const keyed = { ...ROOM, idempotencyKey: "match-1" };
  const result = allocate(keyed);
  await world.settle();
  sets.update?.(newSet(0), newSet(100));
  release.resolve();
  expect(await world.until(result)).toBe("a");
  await client.update(GAMESERVERS, expiring(await world.get("a")));
  await world.settle();
  expect([await allocate(keyed), await allocate(ROOM)]).toEqual(["a", "b"]);
});

describe("a canary with weight 20", () => {
  const share = (given: readonly (string | undefined)[]): number => given.filter((name) => name === "canary").length;

  test.each<[string, GameServer[]]>([
    ["only it has a running server", [shared("canary", { set: "new" }), ready("stable")]],
    ["only the stable version has one", [ready("canary", { set: "new" }), shared("stable")]],
    [
      "the stable version is on a leaving node",
      [ready("canary", { set: "new" }), ready("stable", { node: "leaving" })],
    ],
    [
      "the stable version is on a cordoned node",
      [ready("canary", { set: "new" }), ready("stable", { node: "cordoned" })],
    ],
    ["it has a lobby on a cordoned node", [shared("canary", { set: "new", node: "cordoned" }), ready("stable")]],
    ["the stable version has a lobby there", [ready("canary", { set: "new" }), shared("stable", { node: "cordoned" })]],
  ])("gets a fifth of the rooms if %s, also in a burst", async (_, servers) => {
    const { inTurn, allocate } = await open(20, servers);
    const burst = await Promise.all(names(25).map(() => allocate(ROOM)));
    for (const given of [burst, await inTurn(25)]) expect(Math.abs(share(given) - 5)).toBeLessThanOrEqual(1);
  });

  test.each<[string, GameServer]>([
    ["on a NotReady node", shared("stable", { node: "not-ready" })],
    ["about to expire", expiring(shared("stable"))],
  ])("gets every room if the stable version is %s", async (_, stable) => {
    const { inTurn } = await open(20, [shared("canary", { set: "new" }), stable]);
    expect(share(await inTurn(10))).toBe(10);
  });

  test("gets every request that names its match or prefers its version", async () => {
    const canary = shared("canary", { set: "new", labels: { match: "m1" } });
    const { inTurn } = await open(20, [canary, ready("spare", { set: "new" }), shared("stable"), ready("idle")]);
    const matchLabels = { [GAMESERVERSET_LABEL]: "new" };
    const preferring = (ROOM.selectors ?? []).map((selector) => ({ ...selector, matchLabels }));
    for (const spec of [orReady({ matchLabels: { match: "m1" } }), JOIN_OR_START, { selectors: [...preferring, {}] }])
      expect(share(await inTurn(5, spec))).toBe(5);
  });
});

test("the explanation says which last resorts were passed over, and which was used", async () => {
  const { explain, allocate } = await open(0, [
    shared("rejected", { set: "new" }),
    expiring(shared("expiring")),
    ready("normal", { rooms: 1n }),
  ]);
  const room = "counter rooms minAvailable=1";
  expect((await explain())[0]).toBe(
    `selectors[0] matched 0 of 3 (state Allocated removed 1, ${room} removed 0, lifetime is not ending removed 1, version is not rejected removed 1)`,
  );
  await allocate(ROOM);
  expect((await explain())[0]).toBe(
    `selectors[0] matched 1 of 3 (state Allocated removed 0, ${room} removed 1, lifetime is not ending removed 1, last resort: version is rejected removed 0)`,
  );
});

test("the explanation says when a canary's weight decided", async () => {
  const { explain } = await open(100, [shared("stable"), ready("canary", { set: "new" })]);
  expect(await explain()).toEqual([
    expect.stringMatching(/matched 0 of 2 .*canary weight chose the new version removed 1/),
    "selectors[1] matched 1 of 2 (state Ready removed 1)",
  ]);
});
