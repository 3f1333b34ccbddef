import { describe, expect, test } from "vitest";
import { CLAIM_WINDOW_ANNOTATION, WRAPPER_PLAYERS_ANNOTATION, WRAPPER_VERDICT_ANNOTATION } from "#rules/match/keys.ts";
import { verdictIn } from "#rules/match/wrapper-verdict.ts";
import { lastQueryProblem } from "./player-log.ts";
import { BROKEN, SILENT, WatchedGame } from "./testing/watched-game.ts";

const logOf = ({ log }: WatchedGame): string => log.map((line) => `half a linestadion wrap: ${line}\n`).join("");

const verdictOf = ({ server }: WatchedGame) => verdictIn(server.object_meta.annotations);

describe("an empty match", () => {
  const start = (maxEmptySeconds = 30) => new WatchedGame({ maxEmptySeconds }).allocate().follow();

  test.each([
    [1, 5],
    [30, 30],
    [31, 35],
  ])("with a limit of %i s ends after %i s", async (limit, seconds) => {
    const game = start(limit);
    await game.pass(100);
    expect([game.endedAt, verdictOf(game)]).toEqual([seconds, { limit: "Empty", seconds: limit }]);
  });

  test.each<[string, Partial<WatchedGame>]>([
    ["a player", { answer: 1 }],
    ["a failed query", { answer: SILENT }],
    ["a query that cannot run", { answer: BROKEN }],
    ["a failed read", { sdk: "down" }],
  ])("gets its whole time again after %s", async (_, change) => {
    const game = start();
    await game.pass(27);
    Object.assign(game, change);
    await game.pass(5);
    Object.assign(game, { answer: 0, sdk: "up" });
    await game.pass(100);
    expect(game.endedAt).toBe(65);
  });

  test.each<[string, (game: WatchedGame) => unknown]>([
    ["a join", (game) => game.allocate()],
    ["a pause of the machine", (game) => game.pause(3600)],
  ])("gets its whole time again after %s", async (_, disturb) => {
    const game = start();
    await game.pass(29);
    disturb(game);
    await game.pass(100);
    expect(game.endedAt).toBe(60);
  });

  test("is not ended on an answer from before a pause", async () => {
    const game = start();
    await game.pass(29);
    game.afterRead = () => game.pause(5);
    await game.pass(2);
    Object.assign(game, { answer: 1, afterRead: () => {} });
    await game.pass(100);
    expect(game.endedAt).toBeUndefined();
  });

  test("is not ended while its SDK server is cut off from the API server", async () => {
    const game = start();
    await game.pass(1);
    game.sdk = "cut off";
    await game.pass(600);
    expect(game.endedAt).toBeUndefined();
    game.sdk = "up";
    await game.pass(65);
    expect(game.endedAt).toBeDefined();
  });

  test("goes on if Shutdown fails and a player comes", async () => {
    const game = start();
    await game.pass(29);
    game.afterRead = () => Object.assign(game, { sdk: "down" });
    await game.pass(2);
    Object.assign(game, { answer: 1, sdk: "up", afterRead: () => {} });
    await game.pass(100);
    expect([game.endedAt, verdictOf(game)]).toEqual([undefined, undefined]);
  });
});

test.each([
  ["Ready", { maxEmptySeconds: 5 }],
  ["Reserved", { maxEmptySeconds: 5 }],
  ["Allocated", {}],
])("an empty %s server with the limits %j is left alone", async (state, limits) => {
  const game = new WatchedGame(limits);
  game.server.status.state = state;
  await game.follow().pass(600);
  expect([game.endedAt, game.writes, game.log]).toEqual([undefined, [], []]);
});

test("a normal match writes no verdict, even after an earlier run's", async () => {
  const game = Object.assign(new WatchedGame({ maxEmptySeconds: 30, maxSilentSeconds: 30 }), { answer: 1 });
  game.allocate({ [WRAPPER_VERDICT_ANNOTATION]: "Silent,30,1", "stadion.dev/run": "2" });
  await game.follow().pass(600);
  expect(game.writes).toEqual(["players=1"]);
});

describe("a silent game", () => {
  const start = (answer: WatchedGame["answer"] = SILENT) =>
    Object.assign(new WatchedGame({ maxSilentSeconds: 30 }), { answer }).follow();

  test("loses its pings at the limit, until it answers", async () => {
    const game = start();
    await game.pass(29);
    expect(game.watch.isHealthy).toBe(true);
    await game.pass(1);
    expect([game.watch.isHealthy, verdictOf(game)]).toEqual([false, { limit: "Silent", seconds: 30 }]);
    game.answer = 0;
    await game.pass(5);
    expect([game.watch.isHealthy, verdictOf(game)]).toEqual([true, undefined]);
  });

  test("gets its whole time again after a pause", async () => {
    const game = start();
    await game.pass(29);
    game.pause(3600);
    await game.pass(30);
    expect(game.watch.isHealthy).toBe(true);
  });

  test("is healthy while it stops", async () => {
    const game = start();
    await game.pass(30);
    game.stop.abort();
    expect(game.watch.isHealthy).toBe(true);
  });

  test("is not blamed for a command that cannot run", async () => {
    const game = start(BROKEN);
    await game.pass(30);
    expect(game.watch.isHealthy).toBe(true);
  });

  test.each([
    [5, 3],
    [60, 10],
  ])(
    "pings a restarted SDK server, but leaves it time to fail with a period of %i s and %i misses",
    async (period, misses) => {
      const game = start();
      Object.assign(game.server, { spec: { health: { period_seconds: period, failure_threshold: misses } } });
      await game.pass(30);
      let pings = "";
      for (let round = 0; round < 600; round++, await game.pass(5)) pings += game.watch.isHealthy ? "P" : "-";
      const gaps = pings.split("P").slice(0, -1);
      expect(gaps.length).toBeGreaterThan(1);
      for (const gap of gaps) expect(gap.length * 5).toBeGreaterThan(period * (misses + 1));
    },
  );
});

test("the first answer ends the wait, and the log has the problem until then", async () => {
  const game = Object.assign(new WatchedGame(), { answer: BROKEN as WatchedGame["answer"] });
  let hasAnswered = false;
  void game.watch.untilAnswer().then(() => (hasAnswered = true));
  await game.pass(599);
  expect([hasAnswered, lastQueryProblem(logOf(game))]).toEqual([false, "not found"]);
  expect(game.log.length).toBeLessThanOrEqual(10);
  game.answer = 0;
  await game.pass(5);
  expect(hasAnswered).toBe(true);
});

test("a query that fails every other time does not fill the log", async () => {
  const game = new WatchedGame({ maxSilentSeconds: 30 }).follow();
  game.onAnswer = (answer) => Object.assign(game, { answer: answer === 0 ? SILENT : 0 });
  await game.pass(3600);
  expect(game.log.length).toBeLessThanOrEqual(6);
});

test("the counter follows the answers up to its capacity, and keeps its count without one", async () => {
  const game = new WatchedGame().allocate().follow();
  for (const answer of [2, 2, SILENT, 99, 99, 0]) await Object.assign(game, { answer }).pass(5);
  expect(game.writes).toEqual(["players=2", "players=10", "players=0"]);
});

test("a server without a match declares its players, whatever its counter can hold", async () => {
  const game = new WatchedGame().follow();
  const declared = [];
  for (const answer of [0, 2, 2, SILENT, 99, 0]) {
    Object.assign(game, { answer });
    await game.pass(5);
    declared.push(game.server.object_meta.annotations[WRAPPER_PLAYERS_ANNOTATION]);
  }
  expect(declared).toEqual([undefined, "2", "2", "2", "99", "0"]);
  expect(game.writes.filter((each) => each === "wrapper-players")).toHaveLength(3);
});

test("only a player of the match confirms its claim, even one who left during an outage", async () => {
  const game = Object.assign(new WatchedGame(), { answer: 1 }).follow();
  await game.pass(7);
  await Object.assign(game, { answer: 0 })
    .allocate({ [CLAIM_WINDOW_ANNOTATION]: "a/b" })
    .pass(20);
  expect(game.writes).not.toContain("claimed");
  await Object.assign(game, { answer: 1, sdk: "down" }).pass(5);
  await Object.assign(game, { answer: 0, sdk: "up" }).pass(20);
  expect(game.writes.filter((each) => each === "claimed")).toHaveLength(1);
});
