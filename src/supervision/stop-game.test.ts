/**
 * What every stop shares: its log, the game's output, and a supervisor that restarts during it.
 *
 * @module-tag linux
 */
import fs from "node:fs";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Clock } from "#runtime/clock.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { replaceMembers } from "#tests/fault-simulation/globals.ts";
import { stopGame } from "./stop-game.ts";
import { declaredPortsIn, pollUntil, type StopOptions, type StopRequest } from "./stop-request.ts";
import { PORT, startContainer } from "./testing/fake-container.ts";
import { pretendPlatform } from "./testing/fake-proc.ts";

describe("a supervisor that restarts during a stop", () => {
  /** The first supervisor dies after `seconds`. Its successor knows only what it has noted. */
  async function stopTwice(script: string, request: StopRequest, seconds: number, absence = 0) {
    const { machine, options } = await startContainer(script);
    const { clock } = machine;
    const diesAt = clock.monotonic() + 1000 * seconds;
    const mortal: Clock = {
      now: () => clock.now(),
      monotonic: () => clock.monotonic(),
      after: (ms, run) => clock.after(ms, () => clock.monotonic() < diesAt && run()),
      sleep: (ms) => new Promise((resolve) => mortal.after(ms, resolve)),
    };
    const asked = new Set<string>();
    let seen: StopOptions["seen"];
    const onSeen: StopOptions["onSeen"] = (now) => {
      seen = now;
    };
    return machine.record(async () => {
      void stopGame({ port: PORT, ...request }, { ...options, asked, onSeen, clock: mortal });
      await clock.sleep(1000 * seconds);
      await clock.sleep(1000 * absence);
      machine.note("restart");
      await stopGame({ port: PORT, ...request }, { ...options, asked, seen });
    });
  }

  test("does not signal a saving game again", async () => {
    expect(await stopTwice("./game --save=4", {}, 1)).toEqual({
      "0": "STOP start, TERM game",
      "1": "restart, STOP start",
      "4": "saved, CONT start, done",
    });
    expect(await stopTwice("exec ./game --save=4", { target: "Command" }, 1)).toEqual({
      "0": "TERM game",
      "1": "restart",
      "4": "saved, done",
    });
  });

  test.for([undefined, "Command", "Game"] as const)(
    "does not repeat the stop command, with the target %s",
    async (target) => {
      expect(await stopTwice("exec ./game --console --save=4", { target, command: ["quit"] }, 1)).toEqual({
        "0": "input: quit",
        "1": "restart",
        "4": "saved, done",
      });
    },
  );

  test("leaves an upload alone, whether or not that has begun", async () => {
    expect(await stopTwice("./game\n./upload 5", {}, 3)).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, CONT start",
      "3": "restart",
      "7": "upload finished, done",
    });
    expect(await stopTwice("./game\n./upload 5", {}, 1, 3)).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved",
      "4": "restart, CONT start",
      "9": "upload finished, done",
    });
  });

  test("resumes the launcher that its predecessor has paused", async () => {
    const script = "./helper &\ntrap 'echo backup; exit' TERM\n./game";
    expect(await stopTwice(script, { target: "Game" }, 1)).toEqual({
      "0": "STOP start, TERM game",
      "1": "restart, STOP start",
      "2": "saved, TERM start, CONT start, backup",
      "3": "TERM helper, done",
    });
  });

  test.for([1, 2, 3, 4, 5])("loses no save and no backup if it dies right after note %i", async (last) => {
    const { stop } = await startContainer("trap 'echo backup; exit' TERM\n./game");
    const asked = new Set<string>();
    const add = (entry: string) => {
      if (asked.add(entry).size === last) throw new Error("died");
    };
    const request = { target: "Game", signal: "SIGINT" } as const;
    const timelines = [await stop(request, { asked: { has: (entry) => asked.has(entry), add } })];
    timelines.push(await stop(request, { asked }));
    const events = timelines.flatMap((timeline) => Object.values(timeline).flatMap((text) => text.split(", ")));
    expect(events.filter((event) => /game|saved|backup|done/.test(event))).toEqual([
      "INT game",
      "saved",
      "backup",
      "done",
    ]);
    expect(events).toContain("failed: died");
  });

  test("writes a stop command that its predecessor could not write", async () => {
    const { stop } = await startContainer("exec ./game --console");
    const asked = new Set<string>();
    const write = () => {
      throw new Error("EAGAIN");
    };
    expect(await stop({ command: ["quit"] }, { asked, write })).toEqual({ "0": "failed: EAGAIN" });
    expect(await stop({ command: ["quit"] }, { asked })).toEqual({ "0": "input: quit", "2": "saved, done" });
  });

  test("does not take a backup for the game", async () => {
    const script = "./helper &\ntrap './upload 3.5; exit' TERM\n./game";
    expect(await stopTwice(script, { target: "Game" }, 3)).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, TERM start, CONT start",
      "3": "restart, STOP start, CONT start",
      "4": "Enter",
      "5": "Enter, upload finished",
      "6": "TERM helper, done",
    });
  });
});

describe.for([undefined, "Command", "Game"] as const)("with the target %s, a suspended game saves", (target) => {
  const script = "trap 'kill $!; wait; exit' TERM\n./game & wait";

  test("if its script is suspended too", async () => {
    const { machine, stop } = await startContainer(script);
    for (const name of ["start", "game"]) machine.find(name).signal("SIGSTOP");
    expect((await stop({ target }))[2]).toMatch(/^saved/);
  });

  test("after a stop command, and if it is suspended again", async () => {
    const { machine, stop } = await startContainer("./game --console");
    const game = machine.find("game");
    game.signal("SIGSTOP");
    machine.clock.after(1500, () => game.signal("SIGSTOP"));
    expect((await stop({ target, command: ["quit"] }))[2]).toMatch(/^CONT game, saved/);
  });
});

test("a paused launcher stays paused while its game is woken", async () => {
  const { machine, stop } = await startContainer("while :; do ./game --save=3; done");
  machine.find("game").signal("SIGSTOP");
  expect(await stop({ target: "Game" })).toEqual({
    "0": "CONT game, STOP start, TERM game",
    "3": "saved, TERM start, CONT start, done",
  });
});

test.for([
  [137, [137]],
  [139, [139]],
  [143, []],
  [1, []],
] as const)("a game that exits with %i during its save is reported as killed: %j", async ([code, expected]) => {
  for (const target of [undefined, "Game"] as const) {
    const { machine, stop } = await startContainer("./game\nexit 0");
    const codes: number[] = [];
    machine.clock.after(1000, () => machine.find("game").exit(code));
    await stop({ target }, { onVerdict: ({ killedWith }) => killedWith && codes.push(killedWith) });
    expect(codes).toEqual(expected);
  }
});

describe("a process ID that is reused", () => {
  test("gets no signal that was meant for its last owner", async () => {
    const { machine, command, stop } = await startContainer("./game");
    machine.clock.after(500, () => {
      command.exit(137);
      machine.nextId = command.pid;
      Object.assign(machine.supervisor.fork(["stranger"]), { isPaused: true });
    });
    expect(await stop({ target: "Game" })).toEqual({ "0": "STOP start, TERM game", "2": "saved, done" });
  });

  test("is not killed in place of a leftover script that has just exited", async () => {
    const { machine, stop } = await startContainer("(trap : TERM; while :; do sleep 600; done) &\nexec ./game");
    const sleep = machine.find("sleep");
    sleep.handlers.set("SIGTERM", "ignore");
    machine.clock.after(5000, () => {
      sleep.exit(0);
      machine.processes.splice(machine.processes.indexOf(sleep), 1);
      const next = machine.nextId;
      machine.nextId = sleep.pid;
      machine.supervisor.fork(["stranger"]);
      machine.nextId = next;
    });
    expect(await stop()).toEqual({
      "0": "TERM game",
      "2": "saved",
      "3": "TERM subshell",
      "6": "KILL subshell, TERM sleep, done",
    });
  });

  test("is signalled although its last owner was", async () => {
    const { command, stop } = await startContainer("exec ./game");
    expect(await stop({}, { asked: new Set([`${command.pid}/1`]) })).toEqual({ "0": "TERM game", "2": "saved, done" });
  });
});

describe("the game's output", () => {
  test("goes to the log once its logger has exited, and its pipes are closed afterwards", async () => {
    const { machine, stop } = await startContainer("./helper &\n./game | tee log");
    machine.find("game").pipeTo(machine.find("helper"), 2, 5);
    machine.clock.after(500, () => {
      for (const name of ["tee", "helper"]) machine.find(name).exit(1);
    });
    expect(await stop({ target: "Game" })).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, log: Saved, log: Saved, TERM start, CONT start, done",
    });
    expect([...machine.supervisor.files.keys()]).toEqual([0, 1, 2]);
  });

  test("includes a last line that is written just after a read", async () => {
    const { machine, stop } = await startContainer("./game --save=20 | tee log");
    const [game, tee] = [machine.find("game"), machine.find("tee")];
    machine.clock.after(500, () => tee.exit(1));
    const read = fs.readSync as (...args: unknown[]) => number;
    const readSync = (...args: unknown[]) => {
      try {
        return read(...args);
      } finally {
        if (tee.exitCode !== undefined && game.exitCode === undefined) {
          game.print("Crashed");
          game.exit(1);
        }
      }
    };
    onTestFinished(replaceMembers(fs, { readSync }));
    expect(await stop({ target: "Game" })).toEqual({
      "0": "STOP start, TERM game, log: Crashed, TERM start, CONT start, done",
    });
  });

  test("is left to a reader that still runs", async () => {
    const { machine, stop } = await startContainer("./helper &\n./game | tee log");
    const game = machine.find("game");
    machine.find("helper").files.set(5, { link: game.files.get(1)?.link ?? "" });
    machine.clock.after(500, () => machine.find("tee").exit(1));
    expect(await stop({ target: "Game" })).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, TERM start, CONT start",
      "3": "TERM helper, done",
    });
  });

  test("need not be held for the stop to go on", async () => {
    const { machine, stop } = await startContainer("./game | tee log");
    const open = fs.openSync;
    const openSync: typeof open = (path, ...rest) => {
      if (`${path}`.startsWith("/proc/")) throw new Error("EACCES");
      return open(path, ...rest);
    };
    onTestFinished(replaceMembers(fs, { openSync }));
    expect(await stop()).toEqual({ "0": "STOP start, TERM game", "2": "saved, CONT start, done" });
    expect(machine.clock.pending).toBe(0);
  });

  test("is not taken from the supervisor's own log", async () => {
    const { machine, stop } = await startContainer("./helper >log 2>log &\n./game");
    machine.find("helper").files.set(5, { link: machine.supervisor.files.get(1)?.link ?? "" });
    const stopped = stop({ target: "Game" });
    await machine.clock.sleep(500);
    expect([...machine.supervisor.files.keys()]).toEqual([0, 1, 2]);
    await stopped;
  });
});

describe("the log of a stop", () => {
  async function stepsOf(script: string, request?: StopRequest) {
    const { steps, stop, machine } = await startContainer(script);
    await stop(request);
    expect(machine.clock.pending).toBe(0);
    return steps.map((line) => line.replace(/\.\ds:/, "s:"));
  }

  test("has each signal and exit in order, with the codes that can be known", async () => {
    expect(await stepsOf("./helper &\ntrap 'exit 3' TERM\n./game", { target: "Game" })).toEqual([
      'stop +0s: sending SIGSTOP to "bash"',
      'stop +0s: sending SIGTERM to "game"',
      'stop +2s: "game" exited with code 0',
      'stop +2s: sending SIGTERM to "bash"',
      'stop +2s: "bash" exited with code 3',
      'stop +3s: sending SIGTERM to "helper"',
      'stop +3s: "helper" exited',
    ]);
  });

  test("has the exit of a game that only its script has signalled", async () => {
    for (const target of [undefined, "Command"] as const)
      expect(await stepsOf("trap 'kill $!; wait; exit' TERM\n./game & wait", { target })).toEqual([
        'stop +0s: sending SIGTERM to "bash"',
        'stop +2s: "game" exited',
        'stop +2s: "bash" exited with code 0',
      ]);
  });

  test("has an exit code that arrives late, and no exit of a logger that needed no signal", async () => {
    expect(await stepsOf("./game --save=0 | tee log", { target: "Game" })).toEqual([
      'stop +0s: sending SIGSTOP to "bash"',
      'stop +0s: sending SIGTERM to "game"',
      'stop +0s: "game" exited with code 0',
      'stop +0s: sending SIGTERM to "bash"',
      'stop +0s: "bash" exited with code 143',
    ]);
    expect(await stepsOf("exec ./game --save=0", { target: "Game" })).toEqual([
      'stop +0s: sending SIGTERM to "game"',
      'stop +0s: "game" exited with code 0',
    ]);
  });

  test("says when both a trap and its game were signalled", async () => {
    expect(await stepsOf("trap exit TERM\n./game")).toEqual([
      'stop +0s: sending SIGTERM to "bash"',
      "stop +1s: both a trap and its game were signalled",
      'stop +1s: sending SIGSTOP to "bash"',
      'stop +1s: sending SIGTERM to "game"',
      'stop +3s: "game" exited',
      'stop +3s: "bash" exited with code 0',
    ]);
  });

  test("leaves out the stop command, which may have a password", async () => {
    expect(await stepsOf("exec ./game --console", { target: "Game", command: ["login secret", "quit"] })).toEqual([
      "stop +0s: wrote the stop command",
      'stop +2s: "game" exited with code 0',
    ]);
  });

  test("is empty for a single process without a target", async () => {
    expect(await stepsOf("exec ./game")).toEqual([]);
  });

  test("is empty after a crash, and no warning is given", async () => {
    const { steps, stop } = await startContainer("trap exit TERM\n./game");
    expect(await stop({ isQuiet: true })).toEqual({
      "0": "TERM start",
      "1": "STOP start, TERM game",
      "3": "saved, CONT start, done",
    });
    expect(steps).toEqual([]);
  });

  test("ends after twelve steps", async () => {
    const steps = await stepsOf(`${"./helper &\n".repeat(8)}exec ./game`, { target: "Game" });
    expect(steps.slice(11)).toEqual(['stop +3s: "helper" exited', "stop +3s: further steps are not logged"]);
  });

  test("keeps its start when a loop makes the stop begin again", async () => {
    const steps = await stepsOf("trap : TERM\nwhile :; do ./game; done", { target: "Game" });
    expect(steps.filter((line) => line.includes('to "game"'))).toEqual([
      'stop +0s: sending SIGTERM to "game"',
      'stop +3s: sending SIGTERM to "game"',
    ]);
  });

  test("quotes and shortens a process's name", async () => {
    const { command, steps, stop } = await startContainer("exec ./game");
    command.argv = [`a\n${"b".repeat(100)}`];
    await stop({ target: "Game" });
    expect(steps[0]).toBe(`stop +0.0s: sending SIGTERM to "a\\n${"b".repeat(30)}"`);
  });
});

test("a stop that cannot read /proc fails and leaves no timer, and its repeat sends no second signal", async () => {
  const { machine, stop } = await startContainer("./helper &\n./game --save=1.5");
  const asked = new Set<string>();
  void machine
    .until(() => !machine.running().some(({ name }) => name === "start"))
    .then(() => machine.clock.sleep(500))
    .then(() => Object.assign(machine, { readError: "EMFILE" }));
  expect(await stop({ target: "Game" }, { asked })).toEqual({
    "0": "STOP start, TERM game",
    "1": "saved, TERM start, CONT start",
    "2": "failed: EMFILE",
  });
  expect(machine.clock.pending).toBe(0);
  machine.readError = undefined;
  expect(await stop({ target: "Game" }, { asked })).toEqual({ "1": "TERM helper, done" });
});

test("the target Game has no effect where the holder of a port cannot be seen", async () => {
  const { stop } = await startContainer("./game");
  pretendPlatform("darwin");
  expect(await stop({ target: "Game" })).toEqual({ "0": "STOP start, TERM game", "2": "saved, CONT start, done" });
});

test("an exit is noticed at once, and within a tenth of a second after a long save", async () => {
  for (const [exitsAt, limit] of [
    [1, 5],
    [20_000, 100],
  ] as const) {
    const clock = new FakeClock();
    const noticed = pollUntil(() => clock.monotonic() >= exitsAt, clock).then(() => clock.monotonic());
    await clock.advance(60_000);
    expect((await noticed) - exitsAt).toBeLessThanOrEqual(limit);
  }
});

test("the declared ports are the first one and the named ones", () => {
  const others = { PORTAL: "1", HTTP_PORT: "2", OLD_STADION_PORT_A: "3", STADION_PORT_EMPTY: "", STADION_PORT_B: "b" };
  expect(declaredPortsIn({ PORT: "7000", STADION_PORT_CAVES: "7001", ...others })).toEqual([7000, 7001]);
});
