import { create, type DescMethod } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { SDK } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import { heldValues, seatHolds } from "#rules/match/seats.ts";
import { sdkMethods } from "../sdk-handlers.ts";
import { ReusingServer } from "../testing/runs-fixture.ts";

const [OPEN, MAP] = ["agones.dev/sdk-open", "agones.dev/sdk-map"];
const PARTY: GameServerAllocationSpec = {
  metadata: { labels: { [OPEN]: "false" }, annotations: { [MAP]: "docks" } },
  counters: { score: { action: "Increment", amount: 2n } },
  lists: { players: { addValues: ["ana", "ben"], holdSeconds: 60 } },
};
/** A reset never removes a held value, so only this party shows when the protection ends. */
const WITHOUT_HOLD = { ...PARTY, lists: { players: { addValues: ["ana", "ben"] } } };
const KEPT = { count: 2n, players: ["ana", "ben"], held: ["ana", "ben"] };

/** An unlocked, Ready server whose watch delivers nothing until `api.show` or `result`. */
async function lobby() {
  const server = new ReusingServer();
  const { api, clock } = server;
  api.create({ ...server.stored, spec: { ...server.stored.spec, reuse: undefined } });
  const { session } = server.runs;
  const call = async (method: DescMethod, fields: Record<string, unknown>) => {
    const bound = sdkMethods(session, featureGates({})).get(method);
    if (bound?.kind !== "unary") throw new Error(`${method.name} is not served`);
    return (await bound.call(create(method.input, fields), new AbortController())) as unknown as {
      count: bigint;
      values: string[];
    };
  };
  const { updateCounter, getCounter, updateList, getList, addListValue, removeListValue } = SDK.method;
  const game = {
    unlock: () => session.setLabel("open", "true"),
    count: (fields: object) => call(updateCounter, { counterUpdateRequest: { name: "score", ...fields } }),
    getCount: async () => (await call(getCounter, { name: "score" })).count,
    list: (fields: object) =>
      call(updateList, { list: { name: "players", ...fields }, updateMask: { paths: Object.keys(fields) } }),
    getList: async () => (await call(getList, { name: "players" })).values,
    add: (value: string) => call(addListValue, { name: "players", value }),
    remove: (value: string) => call(removeListValue, { name: "players", value }),
    reset: async () => {
      await game.count({ count: 0n });
      await game.list({ values: [] });
    },
  };
  await server.until(game.unlock());
  await server.ready();
  api.live = false;
  const result = async () => {
    api.show();
    await clock.advance(10_000);
    const { metadata, status } = server.stored;
    const [score, players] = [status?.counters?.score, status?.lists?.players];
    return {
      open: metadata.labels?.[OPEN],
      map: metadata.annotations?.[MAP],
      count: score?.count,
      players: players?.values,
      held: heldValues(seatHolds(server.stored), "players"),
      capacities: [score?.capacity, players?.capacity],
    };
  };
  const until = <T>(calls: Promise<T>) => server.until(calls);
  return { server, api, clock, session, game, until, result };
}

type Lobby = Awaited<ReturnType<typeof lobby>>;

async function afterEarlyUnlock(request = PARTY): Promise<Lobby> {
  const rig = await lobby();
  rig.server.allocate(request);
  await rig.until(rig.game.unlock());
  return rig;
}

describe("a game that has heard of its allocation, and unlocks before the watch delivers it,", () => {
  test.each<[string, (rig: Lobby) => Promise<unknown>, object]>([
    ["sets an annotation", ({ session }) => session.setAnnotation("map", "harbor"), { ...KEPT, map: "harbor" }],
    ["sets the same count", ({ game }) => game.count({ count: 2n }), KEPT],
    ["sets a higher count", ({ game }) => game.count({ count: 5n }), { count: 5n }],
    [
      "lowers its own count",
      ({ game }) => game.count({ count: 5n }).then(() => game.count({ count: 3n })),
      { count: 3n },
    ],
    ["increments", ({ game }) => game.count({ countDiff: 1n }), { count: 3n }],
    ["decrements", ({ game }) => game.count({ countDiff: -1n }), { count: 1n }],
    ["decrements and resets", ({ game }) => game.count({ countDiff: -2n }).then(game.reset), { count: 0n }],
    ["confirms a seat", ({ game }) => game.add("ana"), { ...KEPT, held: ["ben"] }],
    ["cancels a seat", ({ game }) => game.remove("ana"), { players: ["ben"], held: ["ben"] }],
    [
      "reads the list, and lets a player come and go",
      ({ game }) =>
        game
          .getList()
          .then(() => game.add("ana"))
          .then(() => game.remove("ana")),
      { players: ["ben"] },
    ],
    ["extends the list", ({ game }) => game.list({ values: ["ana", "ben", "cy"] }), { players: ["ana", "ben", "cy"] }],
    [
      "sets capacities that fit",
      ({ game }) => Promise.all([game.count({ capacity: 2n }), game.list({ capacity: 3n })]),
      { ...KEPT, capacities: [2n, 3n] },
    ],
  ])("%s", async (_, act, expected) => {
    const rig = await afterEarlyUnlock();
    await rig.until(act(rig));
    expect(await rig.result()).toMatchObject({ open: "true", ...expected });
  });

  test("reads the allocation's values", async () => {
    const { game, until } = await afterEarlyUnlock();
    expect(await until(Promise.all([game.getCount(), game.getList()]))).toEqual([2n, ["ana", "ben"]]);
  });

  test.each<[string, (rig: Lobby) => unknown]>([
    ["as soon as the watch has delivered it", ({ api }) => api.show()],
    ["later, although the watch has stalled", ({ clock }) => clock.advance(10_000)],
  ])("resets %s", async (_, wait) => {
    const rig = await afterEarlyUnlock(WITHOUT_HOLD);
    await wait(rig);
    await rig.until(rig.game.reset());
    expect(await rig.result()).toMatchObject({ count: 0n, players: [], held: [] });
  });

  test("resets a second later, if the watch delivered it during the unlock", async () => {
    const { server, api, clock, game, until, result } = await lobby();
    server.allocate(WITHOUT_HOLD);
    const unlocked = game.unlock();
    api.show();
    await until(unlocked);
    for (let frame = 0; frame < 20; frame++) await Promise.all([game.getCount(), clock.advance(50)]);
    await until(game.reset());
    expect(await result()).toMatchObject({ open: "true", count: 0n, players: [] });
  });
});

describe("an idle game that repeats its unlock keeps an allocation's count and seats", () => {
  test.each<[string, (rig: Lobby) => Promise<unknown>, object?]>([
    ["sets the count and clears the list", ({ game }) => game.reset()],
    ["does all of it twice", ({ game }) => game.reset().then(game.unlock).then(game.reset)],
    ["admits a player, and clears the list", ({ game }) => game.add("ana").then(game.reset), { held: ["ben"] }],
    ["sets a lower count", ({ game }) => game.count({ count: 1n })],
    ["subtracts the count that it reads", async ({ game }) => game.count({ countDiff: -(await game.getCount()) })],
    ["deletes the values that it reads", async ({ game }) => Promise.all((await game.getList()).map(game.remove))],
    [
      "fills the list",
      ({ game }) => game.list({ values: ["b1", "b2", "b3"] }),
      { players: ["ana", "ben", "b1", "b2"] },
    ],
    [
      "lowers the capacities",
      ({ game }) => Promise.all([game.count({ capacity: 0n }), game.list({ capacity: 1n })]),
      { capacities: [2n, 2n] },
    ],
  ])("if it then %s", async (_, act, expected = {}) => {
    const rig = await afterEarlyUnlock();
    await rig.until(act(rig));
    expect(await rig.result()).toMatchObject({ ...KEPT, ...expected });
  });

  test("if it restores the capacities that the allocation has raised", async () => {
    const players = ["a", "b", "c", "d", "e"];
    const { game, until, result } = await afterEarlyUnlock({
      ...PARTY,
      counters: { score: { action: "Increment", amount: 150n, capacity: 200n } },
      lists: { players: { addValues: players, capacity: 8n } },
    });
    await until(Promise.all([game.count({ count: 0n, capacity: 100n }), game.list({ values: [], capacity: 4n })]));
    expect(await result()).toMatchObject({ count: 150n, players, capacities: [200n, 8n] });
  });

  describe.each([
    ["locks the server", PARTY],
    ["sets no label", { ...PARTY, metadata: undefined }],
  ])("if the allocation %s", (_, request) => {
    test.each([
      ["the read", true, false],
      ["the watch", true, true],
      ["the read", false, false],
      ["the watch", false, true],
    ])("and %s finds it during the unlock (all calls have begun: %s)", async (_, isPipelined, isWatched) => {
      const { server, api, clock, game, until, result } = await lobby();
      api.faults.push("held");
      const calls: Promise<unknown> = isPipelined
        ? Promise.all([game.unlock(), game.count({ count: 0n }), game.list({ values: [] })])
        : game.unlock().then(game.reset);
      await clock.advance(5);
      server.allocate(request);
      if (isWatched) api.show();
      api.arrive();
      await until(calls);
      expect(await result()).toMatchObject(KEPT);
    });
  });

  test("if the watch delivers it after the read, but before the unlock returns", async () => {
    const { server, api, game, until, result } = await lobby();
    const calls = game.unlock().then(game.reset);
    // The read needs no timer, but the label's write does.
    await new Promise(setImmediate);
    expect(api.effects.at(-1)?.after.status?.state).toBe("Ready");
    server.allocate(PARTY);
    api.show();
    await until(calls);
    expect(await result()).toMatchObject(KEPT);
  });

  test("if the read hangs", async () => {
    const { server, api, game, until, result } = await lobby();
    api.faults.push("held");
    const calls = game.unlock().then(game.reset);
    server.allocate(PARTY);
    api.show();
    await until(calls);
    expect(await result()).toMatchObject(KEPT);
  });

  test("if the watch delivers it during a later call", async () => {
    const { api, session, game, until, result } = await afterEarlyUnlock();
    const calls = session.setAnnotation("status", "idle").then(game.reset);
    api.show();
    await until(calls);
    expect(await result()).toMatchObject(KEPT);
  });

  test("if a second allocation follows", async () => {
    const { server, clock, game, until, result } = await afterEarlyUnlock();
    await clock.advance(600);
    server.allocate({ ...PARTY, lists: { players: { addValues: ["cy"] } } });
    await until(game.unlock().then(game.reset));
    expect(await result()).toMatchObject({ count: 4n, players: ["ana", "ben", "cy"] });
  });

  test.each([60, undefined])("but removes what was there before (holdSeconds: %s)", async (holdSeconds) => {
    const { server, clock, game, until, result } = await lobby();
    await until(Promise.all([game.count({ count: 7n }), game.list({ values: ["ana", "cy"] })]));
    await result();
    server.allocate({ ...PARTY, lists: { players: { addValues: ["ana", "ben"], holdSeconds } } });
    await until(game.unlock().then(game.reset));
    expect(await result()).toMatchObject({ count: 2n, players: ["ana", "ben"] });
    await clock.advance(60_000);
    expect((await result()).players).toEqual(holdSeconds ? [] : ["ana", "ben"]);
  });

  test("once, if it arrives during two unlocks", async () => {
    const { server, api, clock, game, until, result } = await lobby();
    await until(game.count({ count: 7n }));
    await result();
    api.faults.push(undefined, "held");
    const calls = Promise.all([game.unlock(), game.unlock()]).then(game.reset);
    await new Promise(setImmediate);
    server.allocate(PARTY);
    api.show();
    await clock.advance(0);
    api.arrive();
    await until(calls);
    expect(await result()).toMatchObject(KEPT);
  });

  test("in each match, and leaves nothing for the next", async () => {
    const { server, game, until, result } = await lobby();
    for (let match = 0; match < 3; match++) {
      server.allocate(PARTY);
      await until(game.unlock().then(game.reset));
      expect(await result()).toMatchObject({ count: 2n, players: ["ana", "ben"] });
      await until(Promise.all([game.add("ana"), game.add("ben")]).then(game.reset));
      await server.ready();
      expect(await result()).toMatchObject({ count: 0n, players: [] });
      expect(server.stored.status?.state).toBe("Ready");
    }
  });
});
