/**
 * What a script runs after its game, in a stop without a target.
 *
 * @module-tag linux
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import type { SeenGame } from "./decide-guessed-stop.ts";
import { followGame } from "./follow-game.ts";
import { PORT, startContainer } from "./testing/fake-container.ts";
import type { Program } from "./testing/fake-machine.ts";
import type { Files } from "./testing/fake-shell.ts";

const stop = async (script: string, files?: Files) => (await startContainer(script, files)).stop();

const SAVES = { "0": "STOP start, TERM game", "2": "saved, CONT start" };

test("a step gets the rest of the grace period, and the helpers run until it ends", async () => {
  expect(await stop("./helper &\n./game\n./upload 25")).toEqual({
    ...SAVES,
    "27": "upload finished",
    "28": "TERM helper, done",
  });
});

test.for(["./game\nsleep 5\n./upload 3", "./game\nexec ./upload 8"])(
  "%j finishes",
  { tags: "main" },
  async (script) => {
    expect(await stop(script)).toEqual({ ...SAVES, "10": "upload finished, done" });
  },
);

test.for([
  "./game\nsleep 300\necho late",
  "./game &\nsleep 20\necho late",
  "./helper &\n./game\nwait",
  "./beats &\n./game\nwait",
])("%j is idle, and is stopped within seconds", { tags: "main" }, async (script) => {
  const timeline = await stop(script, { beats: "while :; do sleep 0.5; done" });
  expect(timeline).toMatchObject({ ...SAVES, "4": expect.stringMatching(/^TERM start/) });
  expect(Object.entries(timeline).find(([, text]) => text.endsWith("done"))?.[0]).toMatch(/^[45]$/);
});

test("a restart loop runs its steps, and ends at its sleep", async () => {
  expect(await stop("while :; do ./game; ./upload 3; sleep 1; done")).toEqual({
    ...SAVES,
    "5": "upload finished, STOP start, TERM start, TERM sleep, CONT start, done",
  });
});

test("a game that starts again is ended at once", { tags: "main" }, async () => {
  const game: Program = async (self) => {
    // Only the first one has had the time to install a handler.
    if (self.machine.clock.monotonic() < 500) self.handlers.set("SIGTERM", () => self.exit(0));
    self.listen(`UDP/${PORT}`);
    return self.until().then(() => 0);
  };
  expect(await stop("./game\n./game\necho late", { game })).toEqual({
    "0": "STOP start, TERM game, CONT start, STOP start, TERM start, TERM game, CONT start, done",
  });
});

describe("if nothing has listened yet", () => {
  test("the steps after a game that stops in good order get half of the grace period", async () => {
    expect(await stop("./game --port=0\n./upload 3")).toEqual({ ...SAVES, "5": "upload finished, done" });
    expect(await stop("./game --port=0\n./upload 60")).toEqual({ ...SAVES, "15": "TERM start, TERM upload, done" });
  });

  test("a step that is interrupted does not lead to the game", { tags: "main" }, async () => {
    const update: Program = (self) => {
      self.handlers.set("SIGTERM", () => self.exit(1));
      return self.until().then(() => 0);
    };
    expect(await stop("./update\n./game", { update })).toEqual({
      "0": "STOP start, TERM update, TERM start, CONT start, done",
    });
  });
});

describe("a game that has exited before the stop", () => {
  async function stopLate(script: string) {
    const { machine, tree, stop } = await startContainer(script);
    const following = new AbortController();
    let seen: SeenGame | undefined;
    const onSeen = (now: SeenGame): void => {
      seen = now;
    };
    void followGame({ tree, port: PORT, clock: machine.clock, signal: following.signal, onSeen });
    await machine.clock.advance(5000);
    machine.find("game").exit(0);
    await machine.clock.advance(500);
    following.abort();
    return stop({}, { seen });
  }

  test.for(["", "trap 'rm lock' EXIT", "trap '' TERM"])("leaves its upload alone, after %j", async (trap) => {
    expect(await stopLate(`${trap}\n./game\n./upload 20`)).toEqual({ "19": "upload finished, done" });
  });

  test("does not keep the signal from a trap", async () => {
    expect(await stopLate("trap 'echo backup' TERM\n./game\n./upload 5")).toEqual({
      "0": "TERM start",
      "4": "upload finished, backup, done",
    });
  });

  test("does not make a helper that started late count as a step", async () => {
    expect(await stopLate("./game &\nsleep 2\n./helper")).toEqual({ "2": "TERM start, TERM helper, done" });
  });
});

test("a command that is no script is not followed", async () => {
  const { machine, tree } = await startContainer("exec ./game");
  const options = { tree, port: PORT, clock: machine.clock, signal: new AbortController().signal, onSeen: () => {} };
  expect(await machine.record(() => followGame(options))).toEqual({ "0": "done" });
});
