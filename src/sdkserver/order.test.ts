/** A game's calls, through the SDK's handlers, against allocations and removals that it has not seen. */
import { create, type DescMethod } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { SDK as BetaSDK } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { TEST_RUN_ANNOTATION, TEST_SERVER_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { sdkMethods } from "./sdk-handlers.ts";
import { ReusingServer } from "./testing/runs-fixture.ts";

const OPEN = "agones.dev/sdk-open";
const ROOM: GameServerAllocationSpec = {
  metadata: { labels: { [OPEN]: "false" }, annotations: { [OPEN]: "false" } },
  counters: { score: { action: "Increment", amount: 1n } },
  lists: { players: { addValues: ["ann"] } },
};
const TAKEN = ["false", "false", 1n, ["ann"]];
const FREE = ["true", "true", 0n, []];

class Game extends ReusingServer {
  constructor(spec: Partial<GameServerSpec> = { reuse: undefined }) {
    super();
    this.api.create({ ...this.stored, spec: { ...this.stored.spec, ...spec } });
  }

  #calls = 0;

  /** Calls for counters and lists alternate between the stable and the beta service, which must keep one order. */
  call(name: keyof typeof SDK.method, request: Record<string, unknown> = {}): Promise<unknown> {
    const beta = BetaSDK.methods.find(({ localName }) => localName === name);
    const description: DescMethod = beta && this.#calls++ % 2 === 1 ? beta : SDK.method[name];
    const method = sdkMethods(this.runs.session, featureGates()).get(description);
    const [message, context] = [create(description.input, request), { signal: new AbortController().signal }];
    if (method?.kind === "unary") return this.until(method.call(message, context));
    if (method?.kind !== "server_streaming") throw new Error(`cannot call ${name}`);
    return this.until(method.call(message, context)[Symbol.asyncIterator]().next());
  }

  count(fields: object): Promise<unknown> {
    return this.call("updateCounter", { counterUpdateRequest: { name: "score", ...fields } });
  }

  list(fields: object): Promise<unknown> {
    return this.call("updateList", {
      list: { name: "players", ...fields },
      updateMask: { paths: Object.keys(fields) },
    });
  }

  /** Uses up the immediate write, so that the next calls stay pending. */
  async delayWrites(): Promise<void> {
    await this.pass();
    await this.call("setLabel", { key: "time", value: `${this.clock.now()}` });
  }

  async reset(): Promise<void> {
    await this.call("setLabel", { key: "open", value: "true" });
    await this.call("setAnnotation", { key: "open", value: "true" });
    await this.count({ count: 0n });
    await this.list({ values: [] });
  }

  async values(): Promise<unknown[]> {
    await this.pass(10_000);
    const { metadata, status } = this.stored;
    return [
      metadata.labels?.[OPEN],
      metadata.annotations?.[OPEN],
      status?.counters?.score?.count,
      status?.lists?.players?.values,
    ];
  }

  catchUp(): void {
    this.api.live = true;
    this.api.show();
  }

  async launch(request = ROOM): Promise<void> {
    await this.report({});
    await this.pass();
    this.allocate(request);
    expect(await this.report({})).toHaveProperty("run");
  }
}

async function readyGame(spec?: Partial<GameServerSpec>): Promise<Game> {
  const game = new Game(spec);
  await game.ready();
  return game;
}

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "OK",
    ({ code }) => code,
  );

describe("a plain game", () => {
  test.each(["at once", "late", "after a restart"])(
    "keeps the values of each allocation that is seen %s",
    async (when) => {
      const game = new Game();
      for (let match = 0; match < 3; match++) {
        await game.call("ready");
        await game.reset();
        await game.pass(0);
        if (when !== "at once") game.api.hide();
        game.allocate(ROOM);
        if (when === "after a restart") game.crash();
        await game.pass();
        game.catchUp();
        expect(await game.values()).toEqual(TAKEN);
      }
    },
  );

  test.each([false, true])(
    "releases its lock without watching, despite an unrelated join (restart: %s)",
    async (restarts) => {
      const game = await readyGame();
      game.allocate(ROOM);
      await game.delayWrites();
      await game.reset();
      game.api.hide();
      game.allocate({ metadata: { labels: { "agones.dev/sdk-other": "1" } } });
      if (restarts) game.crash();
      game.catchUp();
      expect(await game.values()).toEqual(FREE);
    },
  );

  test.each(["held", "lost-response", "unreachable"] as const)(
    "counts each join once when a write is %s",
    async (fault) => {
      const game = await readyGame();
      game.api.live = false;
      game.api.faults.push(fault);
      await game.count({ count: 5n });
      await game.count({ count: 7n });
      game.allocate(ROOM);
      game.catchUp();
      await game.count({ countDiff: 10n });
      game.allocate(ROOM);
      await game.pass(0);
      game.crash();
      game.api.arrive();
      expect((await game.values())[2]).toBe(19n);
    },
  );

  test.each([{ count: 0n }, { countDiff: -1n }])("keeps the increment of a full counter after %o", async (fields) => {
    const game = await readyGame();
    await game.count({ capacity: 1n, count: 1n });
    await game.delayWrites();
    await game.count(fields);
    game.allocate(ROOM);
    expect(await game.values()).toEqual(TAKEN);
  });

  test.each([
    [4n, 3n],
    [0n, 0n],
  ])("keeps the decrement of an empty counter that it had set to %i", async (count, left) => {
    const game = await readyGame();
    await game.delayWrites();
    await game.count({ count });
    game.allocate({ counters: { score: { action: "Decrement", amount: 1n } } });
    expect((await game.values())[2]).toBe(left);
  });

  test("keeps an allocation's capacities and deletions", async () => {
    const game = await readyGame();
    await game.delayWrites();
    await game.count({ capacity: 2n });
    await game.list({ capacity: 2n, values: ["bot", "host"] });
    game.allocate({
      counters: { score: { capacity: 8n } },
      lists: { players: { capacity: 8n, deleteValues: ["bot"] } },
    });
    await game.pass();
    expect(game.stored.status).toMatchObject({
      counters: { score: { capacity: 8n } },
      lists: { players: { capacity: 8n, values: ["host"] } },
    });
  });

  test("keeps its lock after many joins with keys of their own, whose record stays small", async () => {
    const game = await readyGame();
    for (let room = 0; room < 150; room++)
      game.allocate({ metadata: { labels: { [`agones.dev/sdk-room-${room}`]: "1" } } });
    await game.delayWrites();
    await game.reset();
    game.allocate(ROOM);
    expect(await game.values()).toEqual(TAKEN);
    expect(JSON.stringify(game.stored.metadata.annotations).length).toBeLessThan(4096);
  });

  test.each(["ready", "reserve", "allocate"] as const)(
    "cannot cancel Shutdown() with %s, even after a restart",
    async (call) => {
      const game = await readyGame();
      game.allocate();
      game.api.faults.push(...Array(4).fill("unreachable"));
      await game.call("shutdown");
      game.crash();
      await game.call(call);
      await game.pass(30_000);
      expect(game.stored.status?.state).toBe("Shutdown");
    },
  );
});

describe.each([
  ["allocate", "Allocated"],
  ["reserve", "Reserved"],
] as const)("%s", (call, state) => {
  test.each(["seen", "unseen", "deleted", "restarted"])(
    "fails on a server that was removed while idle (%s)",
    async (how) => {
      const game = await readyGame();
      game.api.live = how === "seen" || how === "restarted";
      game.api.create(endedBy(game.stored, "Shutdown", "ScaledDown"));
      if (how === "deleted") game.api.write(undefined);
      if (how === "restarted") game.crash();
      await expect(game.call(call)).rejects.toMatchObject({ code: "FailedPrecondition" });
    },
  );

  test("fails after a scale-down, even if the return to Ready was never seen", async () => {
    const game = await readyGame();
    game.allocate();
    await game.pass();
    game.api.create(endedBy(game.stored, "Shutdown", "ScaledDown"));
    await expect(game.call(call)).rejects.toMatchObject({ code: "FailedPrecondition" });
  });

  test("fails after a scale-down, even if the response to Ready() was lost", async () => {
    const game = await readyGame();
    if (call === "allocate") game.allocate();
    else await game.call("reserve");
    await game.pass();
    game.api.live = false;
    game.api.faults.push("lost-response");
    await game.call("ready");
    game.api.create(endedBy(game.stored, "Shutdown", "ScaledDown"));
    await expect(game.call(call)).rejects.toMatchObject({ code: "FailedPrecondition" });
  });

  test.each([false, true])(
    "fails after an end without a reason only if it was idle (restart: %s)",
    async (restarts) => {
      const codes = [];
      for (const isIdle of [true, false]) {
        const game = await readyGame();
        if (!isIdle) game.allocate();
        game.api.write({ status: { state: "Shutdown" } });
        if (restarts) game.crash();
        codes.push(await outcomeOf(game.call(call)));
      }
      expect(codes).toEqual(["FailedPrecondition", "OK"]);
    },
  );

  test.each([
    ["MatchEnded", "OK"],
    ["HealthTimeout", "FailedPrecondition"],
  ] as const)("on a server that was last seen idle and has ended with %s returns %s", async (reason, expected) => {
    const game = await readyGame();
    game.api.create(endedBy(game.stored, "Shutdown", reason));
    expect(await outcomeOf(game.call(call))).toBe(expected);
  });

  test("succeeds after the idle game's own Shutdown()", async () => {
    const game = await readyGame();
    await game.call("shutdown");
    await game.pass();
    await expect(game.call(call)).resolves.toBeDefined();
  });

  test("is stored when it returns, without waiting for the interval", async () => {
    const game = await readyGame();
    await game.delayWrites();
    const start = game.clock.now();
    await game.call(call);
    expect([game.stored.status?.state, game.clock.now() - start]).toEqual([state, 0]);
  });

  test.each([{}, { reuse: undefined }])("succeeds after a caller has ended the match, with %o", async (spec) => {
    const game = await readyGame(spec);
    game.allocate();
    await game.pass();
    game.endMatch();
    await expect(game.call(call)).resolves.toBeDefined();
    game.crash();
    await expect(game.call(call)).resolves.toBeDefined();
  });

  test.each(["unreachable", "held"])("succeeds within a second while writes are %s", async (fault) => {
    const game = await readyGame();
    game.api.faults.push(...Array(99).fill(fault));
    const start = game.clock.now();
    await game.call(call);
    expect(game.clock.now() - start).toBeLessThanOrEqual(1000);
    game.api.faults.length = 0;
    game.crash();
    await game.pass();
    expect(game.stored.status?.state).toBe(state);
  });
});

test("repeating Allocate() in a match does not wait for the API server", async () => {
  const game = await readyGame();
  game.allocate();
  await game.pass();
  game.api.faults.push(...Array(99).fill("unreachable"));
  const start = game.clock.now();
  for (let join = 0; join < 3; join++) await game.call("allocate");
  expect(game.clock.now() - start).toBeLessThan(500);
});

describe("a launched game", () => {
  const open = (): Game => new Game({ launch: { when: "Allocated" } });

  test("can overwrite its allocation's values once it has called Allocate()", async () => {
    const game = open();
    await game.launch();
    await game.call("allocate");
    await game.reset();
    expect(await game.values()).toEqual(FREE);
  });

  test.each([false, true])(
    "keeps its allocation's values in each run, until it has loaded (restarts: %s)",
    async (restarts) => {
      const game = open();
      for (const run of [1, 2]) {
        await game.launch();
        if (restarts) game.crash();
        await game.reset();
        expect(await game.values()).toEqual(TAKEN);
        await game.delayWrites();
        await game.call("ready");
        await game.reset();
        expect(await game.values()).toEqual(FREE);
        await game.report({ run, exitCode: 0 });
      }
    },
  );

  test("keeps its allocation's values if the SDK server restarted while the server was Ready", async () => {
    const game = new Game({ launch: { when: "Allocated" }, reuse: undefined });
    await game.report({});
    await game.pass();
    game.crash();
    await game.launch();
    await game.reset();
    expect(await game.values()).toEqual(TAKEN);
  });

  test("keeps its allocation's values after calls that do not show it the allocation", async () => {
    const game = open();
    await game.call("getGameServer");
    await expect(game.call("reserve")).rejects.toMatchObject({ code: "FailedPrecondition" });
    await game.launch();
    await game.call("setAnnotation", { key: "ranked", value: "true" });
    await game.reset();
    expect(await game.values()).toEqual(TAKEN);
  });

  test("keeps its own pending initial values through a restart", async () => {
    const game = open();
    await game.launch();
    await game.delayWrites();
    await game.count({ countDiff: 2n });
    await game.call("setLabel", { key: "build", value: "7" });
    game.crash();
    expect(await game.values()).toEqual(["false", "false", 3n, ["ann"]]);
    expect(game.stored.metadata.labels).toMatchObject({ "agones.dev/sdk-build": "7" });
  });

  test("adds its own initial values once, and can change them", async () => {
    const game = open();
    await game.launch();
    for (const bot of ["easy", "hard"]) {
      await game.count({ count: 2n });
      await game.list({ values: [bot] });
      await game.pass();
      game.api.hide();
      game.crash();
      await game.call("setLabel", { key: "open", value: "true" });
      game.catchUp();
    }
    expect(await game.values()).toEqual(["false", "false", 3n, ["ann", "hard"]]);
  });

  test("can count down from an increment that did not fit", async () => {
    const game = open();
    await game.launch({ ...ROOM, counters: { score: { action: "Increment", amount: 5n, capacity: 3n } } });
    await game.count({ countDiff: -1n });
    expect(await game.values()).toEqual(["false", "false", 2n, ["ann"]]);
  });

  test("can set a count that it has incremented, after a restart", async () => {
    const game = open();
    await game.launch();
    for (const _ of [1, 2]) {
      await game.count({ countDiff: 1n });
      await game.pass();
    }
    game.crash();
    await game.count({ count: 5n });
    expect(await game.values()).toEqual(["false", "false", 6n, ["ann"]]);
  });

  test("keeps its allocation's values if the SDK server restarted between two runs", async () => {
    const game = open();
    await game.launch();
    game.endMatch();
    await game.report({ run: 1, exitCode: 0 });
    game.crash();
    await game.launch();
    await game.reset();
    expect(await game.values()).toEqual(TAKEN);
  });

  test("keeps held seats when it clears the list", async () => {
    const game = open();
    await game.launch({ ...ROOM, lists: { players: { addValues: ["ann"], holdSeconds: 60 } } });
    await game.reset();
    expect(await game.values()).toEqual(TAKEN);
  });

  test.each([
    ["getGameServer", {}],
    ["watchGameServer", {}],
    ["getList", { name: "players" }],
    ["getCounter", { name: "score" }],
  ] as const)("may overwrite anything before Ready() after %s, even after a restart", async (call, request) => {
    const game = open();
    await game.launch();
    await game.call(call, request);
    game.crash();
    await game.reset();
    expect(await game.values()).toEqual(FREE);
  });

  test("is stopped when another program makes its server Ready", async () => {
    const game = open();
    await game.launch();
    await game.ready();
    game.api.write({ status: { state: "Ready" } });
    expect(await game.report({ run: 1 })).toBe("stop");
  });

  test("sees Ready in its test run", async () => {
    const game = open();
    game.api.write({ metadata: { annotations: { [TEST_RUN_ANNOTATION]: "60", [TEST_SERVER_ANNOTATION]: "true" } } });
    await game.report({});
    await game.ready();
    expect(await game.call("getGameServer")).toMatchObject({ status: { state: "Ready" } });
    expect(game.stored.status?.state).toBe("RequestReady");
  });
});

describe("the warning about late initial values", () => {
  const open = (): Game => new Game({ launch: { when: "Allocated" } });
  const KEYS = [`label "${OPEN}"`, `annotation "${OPEN}"`, 'counter "score"', 'list "players"'];

  async function inTestRun(): Promise<Game> {
    const game = open();
    game.api.write({ metadata: { annotations: { [TEST_RUN_ANNOTATION]: "60", [TEST_SERVER_ANNOTATION]: "true" } } });
    await game.report({});
    return game;
  }

  /** The keys that each warning names. */
  async function warnings(game: Game): Promise<unknown[]> {
    await game.pass(2000);
    const events = game.recorder.events.filter(({ reason }) => reason === "LateInitialValue");
    return events.map(({ message }) => message.match(/\w+ "[^"]+"/g));
  }

  test.each([
    ["ready", {}, true],
    ["allocate", {}, true],
    ["getGameServer", {}, true],
    ["watchGameServer", {}, true],
    ["getList", { name: "players" }, true],
    ["getCounter", { name: "score" }, true],
    ["setAnnotation", { key: "loaded", value: "true" }, true],
    ["setAnnotation", { key: "loaded", value: "false" }, false],
    ["setLabel", { key: "build", value: "7" }, false],
  ] as const)("predicts a match in which they follow %s %j (erased: %s)", async (call, request, isErased) => {
    const [tested, played] = [await inTestRun(), open()];
    await played.launch();
    for (const game of [tested, played]) {
      await game.call(call, request);
      await game.reset();
      await game.pass(2000);
      await game.reset();
    }
    expect(await played.values()).toEqual(isErased ? FREE : TAKEN);
    expect([await warnings(tested), await warnings(played)]).toEqual([isErased ? [KEYS] : [], []]);
  });

  test("ignores capacities, relative changes, and a reset as the game stops", async () => {
    const game = await inTestRun();
    await game.ready();
    await game.count({ countDiff: 1n, capacity: 9n });
    await game.list({ capacity: 9n });
    await game.call("addListValue", { name: "players", value: "bot" });
    game.api.create(endedBy(game.stored, "Shutdown", "TestPassed"));
    await game.reset();
    expect(await warnings(game)).toEqual([]);
  });

  test("survives a restart after Ready(), and many labels hide no other key", async () => {
    const game = await inTestRun();
    await game.ready();
    game.crash();
    for (let key = 0; key < 50; key++) await game.call("setLabel", { key: `${key}`, value: "true" });
    await game.count({ count: 0n });
    const [keys] = (await warnings(game)) as [string[]];
    expect([keys.length < 10, keys.at(-1)]).toEqual([true, 'counter "score"']);
  });

  test("gives the restart test's process its own time", async () => {
    const game = await inTestRun();
    await game.ready();
    game.api.create(transition(game.stored, { type: "TestRestart", seconds: 10, now: game.clock.now() }));
    await game.reset();
    await game.report({ run: 0 });
    await game.report({ run: 0, exitCode: 0 });
    expect(await game.report({})).toMatchObject({ run: 0 });
    await game.reset();
    await game.ready();
    await game.pass(2000);
    expect(game.recorder.events.filter(({ type }) => type === "Warning")).toEqual([]);
  });
});
