import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { runGame } from "./game-process.ts";

/** A program that records the signals that it gets, and ignores those in `ignored`. */
async function start(ignored: readonly NodeJS.Signals[], isTerminal = false, stop = {}) {
  const folder = mkdtempSync(join(tmpdir(), "stadion-game-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [notes, pidFile] = [join(folder, "notes"), join(folder, "pid")];
  const program = `
    const { appendFileSync, writeFileSync } = require("node:fs");
    for (const name of ${JSON.stringify(ignored)}) process.on(name, () => appendFileSync(${JSON.stringify(notes)}, name + " "));
    setInterval(() => {}, 1000);
    writeFileSync(${JSON.stringify(pidFile)}, String(process.pid));`;
  const clock = new FakeClock();
  const messages: string[] = [];
  const over = Promise.withResolvers<void>();
  let press: ((signal: NodeJS.Signals) => void) | undefined;
  const ended = runGame({
    command: [process.execPath, "-e", program],
    env: { PATH: process.env.PATH },
    isTerminal,
    stop,
    divertSignals: (handler) => {
      press = handler;
      return () => {
        press = undefined;
      };
    },
    over: over.promise,
    report: (text) => messages.push(text),
    clock,
  });
  await expect.poll(() => existsSync(pidFile) && readFileSync(pidFile, "utf8")).toMatch(/^\d+$/);
  const receivedSignals = () => (existsSync(notes) ? readFileSync(notes, "utf8").trim() : "");
  const send = (signal: NodeJS.Signals) => press?.(signal);
  onTestFinished(() => send("SIGTERM"));
  return { ended, over, clock, messages, receivedSignals, send, isDiverted: () => press !== undefined };
}

test("forwards a signal, returns a shell-style exit code, and removes its signal handlers", async () => {
  const { ended, send, isDiverted } = await start([]);
  send("SIGINT");
  expect(await ended).toBe(130);
  expect(isDiverted()).toBe(false);
});

test("a game that does not read its stop command gets SIGTERM", async () => {
  const { ended, send, clock } = await start([], false, { command: ["quit"] });
  send("SIGTERM");
  await clock.advance(30_000);
  expect(await ended).toBe(143);
});

test("does not duplicate the terminal's Ctrl-C, but forwards other signals", async () => {
  const { ended, send, receivedSignals } = await start(["SIGINT"], true);
  send("SIGINT");
  send("SIGTERM");
  expect(await ended).toBe(143);
  expect(receivedSignals()).toBe("");
});

test("a third Ctrl-C in quick succession kills a game that ignores SIGINT, and a signal that npm repeats counts once", {
  tags: "extra",
}, async () => {
  const { ended, send, receivedSignals, clock } = await start(["SIGINT"]);
  for (const [pause, times] of [
    [10_000, 1],
    [10_000, 2],
    [1_000, 3],
    [1_000, 4],
  ] as const) {
    send("SIGINT");
    send("SIGINT");
    await expect.poll(receivedSignals).toBe(Array(times).fill("SIGINT").join(" "));
    await clock.advance(pause);
  }
  send("SIGINT");
  expect(await ended).toBe(137);
});

test("stops the game without failing when its GameServer is deleted", async () => {
  const { ended, over, messages } = await start([]);
  over.resolve();
  expect(await ended).toBe(0);
  expect(messages).toEqual(["its GameServer is gone: stopping the game"]);
});

test("reports a program that cannot be started", async () => {
  const options = {
    command: ["/nowhere/game"],
    env: {},
    isTerminal: false,
    divertSignals: () => () => {},
    over: new Promise<void>(() => {}),
    report: () => {},
    clock: new FakeClock(),
  };
  await expect(runGame(options)).rejects.toMatchObject({
    code: "Usage",
    message: expect.stringMatching(/^\/nowhere\/game cannot be started: /),
  });
});
