import { describe, expect, test } from "vitest";
import { LAST_ALLOCATED_ANNOTATION, SDK_CHECK_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer, GameServerState, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { ALLOCATION_WRITES_ANNOTATION, CLAIM_WINDOW_ANNOTATION, CLAIMED_ANNOTATION } from "#rules/match/keys.ts";
import { FakeGameServerApi, gameServer } from "./testing/fake-gameserver-api.ts";
import { startSession } from "./testing/session-fixture.ts";

type Entries = Readonly<Record<string, string>>;

interface Edit {
  readonly labels?: Entries;
  readonly annotations?: Entries;
  readonly status?: GameServerStatus;
}

/** Another client's write, which keeps the entries that it does not name. */
const edited = (server: GameServer | undefined, { labels, annotations, status }: Edit) => ({
  metadata: {
    labels: { ...server?.metadata.labels, ...labels },
    annotations: { ...server?.metadata.annotations, ...annotations },
  },
  status,
});

const timeOf = (serial: number): string => new Date(serial * 1000).toISOString();

const allocation = (serial: number, annotations?: Entries): Edit => ({
  labels: { match: `m${serial}` },
  annotations: {
    [LAST_ALLOCATED_ANNOTATION]: timeOf(serial),
    [ALLOCATION_WRITES_ANNOTATION]: `replica.${serial.toString(36)}`,
    ...annotations,
  },
  status: { state: "Allocated" },
});

/** A running game. `call` waits for a call's write, and plays the controller. */
function running(state: GameServerState = "Scheduled") {
  const api = new FakeGameServerApi(gameServer({ state, counters: { kills: { count: 0n, capacity: 100n } } }));
  const started = startSession(api);
  const { clock, session } = started;
  const write = (edit: Edit): void => api.write(edited(api.stored, edit));
  const call = async (result: Promise<unknown>): Promise<void> => {
    await clock.advance(1000);
    await result;
    if (started.state() === "RequestReady") write({ status: { state: "Ready" } });
  };
  const kill = () =>
    session.count(new AbortController().signal, () => ({ change: { type: "counter", key: "kills", diff: 1n } }));
  const restore = (snapshot: GameServer | undefined, early?: Edit): void =>
    api.restore(snapshot, early && edited(snapshot, early));
  return { ...started, write, call, kill, restore };
}

type Game = ReturnType<typeof running>;
type Step = (game: Game) => unknown;

const ready: Step = ({ call, session }) => call(session.ready());
const kill: Step = (game) => game.call(game.kill());
const allocateItself: Step = ({ call, session }) => call(session.allocate());
const allocate =
  (serial: number, annotations?: Entries): Step =>
  ({ write }) =>
    write(allocation(serial, annotations));
const confirm: Step = ({ write }) => write({ annotations: { [CLAIMED_ANNOTATION]: "true" } });
const CLAIM = { [CLAIM_WINDOW_ANNOTATION]: `${timeOf(1)}/${timeOf(30)}` };

/** The steps before and after the snapshot. */
const HISTORIES: Readonly<Record<string, readonly [readonly Step[], readonly Step[]]>> = {
  "an allocation": [[ready], [allocate(1)]],
  "a server's second match": [[ready, allocate(1), ready], [allocate(2)]],
  "a whole start": [[], [ready, allocate(1)]],
  "the game's own allocation": [[ready], [allocateItself]],
  "a counter": [[ready, allocate(1)], [kill]],
  "a backfill": [[ready, allocate(1)], [allocate(2)]],
  "a backfill of the game's own allocation": [[ready, allocateItself], [allocate(1)]],
  "a confirmation": [[ready, allocate(1, CLAIM)], [confirm]],
  "the end of a match": [[ready, allocate(1)], [ready]],
  "the next match": [
    [ready, allocate(1)],
    [allocate(2), ready, allocate(40)],
  ],
  "the game's own next match": [
    [ready, allocate(1)],
    [ready, allocateItself],
  ],
  "a reservation": [[ready], [({ call, session }) => call(session.reserve(0n))]],
};

const EARLY_WRITES: Readonly<Record<string, Edit | undefined>> = {
  "no other write": undefined,
  "a controller's SDK check": { annotations: { [SDK_CHECK_ANNOTATION]: "100" } },
  "another tool's label": { labels: { team: "blue" } },
};

async function played([before, after]: readonly [readonly Step[], readonly Step[]]) {
  const game = running();
  for (const step of before) await step(game);
  const snapshot = game.api.stored;
  for (const step of after) await step(game);
  return { ...game, snapshot };
}

const matchAfterSnapshot = () => played([[ready], [allocate(1), kill]]);

describe.each(Object.entries(EARLY_WRITES))("with %s after a restore", (_, early) => {
  test.each(Object.entries(HISTORIES))("%s is written back, and the game never sees the rollback", async (_, steps) => {
    const { api, clock, session, restore, snapshot } = await played(steps);
    const { metadata, status } = api.stored as GameServer;
    restore(snapshot, early);
    expect((await session.read(new AbortController().signal)).metadata).toEqual(metadata);
    await clock.advance(1000);
    expect(api.stored?.status).toEqual(status);
    expect(api.stored?.metadata.labels).toEqual({ ...metadata.labels, ...early?.labels });
    expect(api.stored?.metadata.annotations).toEqual({
      ...metadata.annotations,
      "stadion.dev/recovered-version": metadata.resourceVersion,
    });
  });

  test.each(["unreachable", "overtaken", "lost-response"] as const)(
    "the write is repeated, and the game can end its match (fault: %s)",
    async (fault) => {
      const { api, clock, session, state, restore, snapshot, call } = await matchAfterSnapshot();
      api.faults.push(fault);
      restore(snapshot, early);
      await clock.advance(1000);
      expect(state()).toBe("Allocated");
      await call(session.ready());
      expect(state()).toBe("Ready");
    },
  );

  test("calls that were made during the outage are written after the lost changes", async () => {
    const { api, clock, session, kill, restore, snapshot } = await matchAfterSnapshot();
    api.faults.push("unreachable", "unreachable");
    await Promise.all([kill(), session.ready(), clock.advance(100)]);
    restore(snapshot, early);
    await clock.advance(10_000);
    expect(api.stored?.status).toMatchObject({ state: "RequestReady", counters: { kills: { count: 2n } } });
  });

  test("a write that the watch never delivered is written back", async () => {
    const { api, clock, session, state, call, restore, snapshot } = await played([[ready], []]);
    api.live = false;
    await call(session.allocate());
    restore(snapshot, early);
    api.relist();
    await clock.advance(1000);
    expect(state()).toBe("Allocated");
  });

  test("a second restore of the same snapshot is corrected too", async () => {
    const { clock, state, restore, snapshot } = await matchAfterSnapshot();
    for (let round = 0; round < 2; round++) {
      restore(snapshot, early);
      await clock.advance(1000);
      expect(state()).toBe("Allocated");
    }
  });
});

test("the match is written back if the controller moves the restored server from RequestReady to Ready", async () => {
  const { api, clock, state, write, restore } = running("RequestReady");
  const snapshot = api.stored;
  write(allocation(1));
  api.faults.push("held");
  restore(snapshot);
  write({ status: { state: "Ready" } });
  await clock.advance(0);
  api.arrive();
  await clock.advance(1000);
  expect(state()).toBe("Allocated");
});

test.each([
  ["an allocation", [ready], allocation(9)],
  ["a backfill", [ready, allocate(1)], allocation(9)],
  ["a scale-down", [ready], { status: { state: "Shutdown" } }],
] as const)("%s after the restore is not undone", async (_, before, change) => {
  const { api, clock, write, restore, snapshot } = await played([before, [kill, ready]]);
  api.faults.push("held");
  restore(snapshot);
  write(change);
  const { stored } = api;
  await clock.advance(0);
  api.arrive();
  await clock.advance(60_000);
  expect(api.stored).toBe(stored);
});

test.each([
  ["allocations", ({ write }) => [2, 3].map((serial) => write(allocation(serial)))],
  ["a change to Ready by hand", ({ write }) => write({ status: { state: "Ready" } })],
  ["a backfill and a change by hand", ({ write }) => write({ ...allocation(2), status: { state: "Ready" } })],
  ["the loss of all annotations", ({ api }) => api.write({ metadata: { annotations: {} } })],
  ["an unchanged list", () => {}],
] satisfies [string, Step][])("without a restore, nothing is written back after %s", async (_, step) => {
  const game = await matchAfterSnapshot();
  const { api, clock } = game;
  api.patches.length = 0;
  api.live = false;
  step(game);
  api.relist();
  await clock.advance(60_000);
  expect(api.patches).toEqual([]);
});

describe("while the match cannot be written back", () => {
  async function failing() {
    const game = await matchAfterSnapshot();
    game.api.patches.length = 0;
    game.api.faults.push(...Array<"unreachable">(100).fill("unreachable"));
    game.restore(game.snapshot);
    await game.clock.advance(0);
    return game;
  }

  test("attempts are few, however often the server is listed, and one follows soon after the outage", async () => {
    const { api, clock, state } = await failing();
    for (let second = 0; second < 20; second++) {
      api.relist();
      await clock.advance(1000);
    }
    expect(api.patches.length).toBeLessThan(20);
    api.faults.length = 0;
    await clock.advance(2000);
    expect(state()).toBe("Allocated");
  });

  test.each([
    ["is deleted", ({ api }) => api.write(undefined)],
    [
      "is replaced by one of the same name",
      ({ api }) => api.restore({ ...gameServer(), metadata: { ...gameServer().metadata, uid: "uid-2" } }),
    ],
    ["is allocated again", ({ write }) => write(allocation(9))],
    ["loses its SDK server", ({ runs }) => runs.stop(0)],
  ] satisfies [string, Step][])("attempts end when the server %s", async (_, step) => {
    const game = await failing();
    await step(game);
    await game.clock.advance(60_000);
    expect(game.api.patches).toHaveLength(1);
  });
});

test("a second restore is corrected although it comes before the response to the first correction", async () => {
  const { api, clock, state, restore, snapshot } = await matchAfterSnapshot();
  api.live = false;
  api.onPatched = () => {
    api.onPatched = () => {};
    restore(snapshot, { labels: { team: "blue" } });
    api.relist();
  };
  restore(snapshot);
  api.relist();
  await clock.advance(1000);
  expect(state()).toBe("Allocated");
});

test("the game's next call builds on the correction before the watch has shown it", async () => {
  const { api, clock, session, state, call, restore, snapshot } = await matchAfterSnapshot();
  api.live = false;
  restore(snapshot);
  api.relist();
  await clock.advance(0);
  await call(session.shutdown());
  expect(state()).toBe("Shutdown");
});

test("a correction is sent once, although the watch does not show it", async () => {
  const { api, clock, restore, snapshot } = await matchAfterSnapshot();
  api.live = false;
  api.patches.length = 0;
  restore(snapshot);
  api.relist();
  await clock.advance(60_000);
  expect(api.patches).toHaveLength(1);
});

test("a watch that lags behind the game's own write is no restore", async () => {
  const { api, call, kill, clock } = await played([[ready], []]);
  api.live = false;
  await call(kill());
  const { stored } = api;
  await call(kill());
  api.patches.length = 0;
  const newest = api.stored;
  api.stored = stored;
  api.show();
  api.stored = newest;
  await clock.advance(10_000);
  expect(api.patches).toEqual([]);
});
