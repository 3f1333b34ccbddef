/**
 * A game that the wrapper or `stadion dev` has started.
 *
 * @module-tag linux
 */
import type { ChildProcess } from "node:child_process";
import { expect, test } from "vitest";
import { ChildGame } from "./child-game.ts";
import type { StopRequest } from "./stop-request.ts";
import { PORT, startContainer } from "./testing/fake-container.ts";

async function start(script: string, request: Pick<StopRequest, "target" | "declaredPorts"> = {}) {
  const { machine, command, options, steps } = await startContainer(script);
  const child = {
    pid: command.pid,
    get exitCode() {
      return command.killedBy ? null : (command.exitCode ?? null);
    },
    get signalCode() {
      return command.killedBy ?? null;
    },
    kill: (signal: NodeJS.Signals) => process.kill(command.pid, signal),
  } as ChildProcess;
  const game = new ChildGame(child, { ...options, ...request, port: PORT, marker: ["STADION_RUN", "this"] });
  /** Like the callers, it finishes the game once the command has exited. */
  const record = (action: () => unknown) =>
    machine.record(async () => {
      await action();
      await machine.until(() => command.exitCode !== undefined);
      await game.finish();
    });
  const pressCtrlC = () => {
    for (const each of machine.running().slice(1)) if (each.group === machine.supervisor.group) each.signal("SIGINT");
    game.notice("SIGINT");
  };
  return { machine, command, game, steps, record, pressCtrlC };
}

test("the command's process and exit code are known at the right times", async () => {
  const { command, game, record } = await start("exec ./game");
  expect([game.first(), game.exitCode()]).toEqual([command.pid, undefined]);
  await record(() => game.stop({}));
  expect([game.first(), game.exitCode()]).toEqual([undefined, 0]);
});

test("a stop lasts until a helper that has outlived its script has exited", async () => {
  const { game, record } = await start("./helper &\n./game");
  expect(await record(() => game.stop({}))).toEqual({
    "0": "STOP start, TERM game",
    "2": "saved, CONT start",
    "3": "TERM helper, done",
  });
  expect(game.exitCode()).toBe(0);
});

test("a repeated request is ignored", async () => {
  const { machine, game, record } = await start("exec ./game");
  const repeat = async () => {
    machine.note(`${game.stop({})}`);
    await machine.clock.sleep(1000);
    machine.note(`${game.stop({ signal: "SIGTERM", command: [] })}`);
  };
  expect(await record(repeat)).toEqual({ "0": "true, TERM game", "1": "false", "2": "saved, done" });
});

test("another signal is a new request, and so is a signal after a stop command", async () => {
  const { machine, command, game, record } = await start("exec ./game");
  command.handlers.set("SIGINT", () => {});
  const insist = async () => {
    for (const request of [{ command: ["quit"] }, { command: ["exit"] }, { signal: "SIGINT" }, {}] as const) {
      game.stop(request);
      await machine.clock.sleep(1000);
    }
  };
  expect(await record(insist)).toEqual({ "0": "input: quit", "2": "INT game", "3": "TERM game", "5": "saved, done" });
});

test("the game's target and ports apply to a stop, whose steps are kept for its log", async () => {
  const { game, steps, record } = await start("./shard --port=7001 &\n./game", {
    target: "Game",
    declaredPorts: [7001],
  });
  expect(await record(() => game.stop({}))).toEqual({
    "0": "STOP start, TERM shard, TERM game",
    "2": "shard saved, saved, TERM start, CONT start, done",
  });
  expect(game.steps).toHaveLength(steps.length);
  expect(game.steps[0]).toContain("sending SIGSTOP");
});

test("without a target, the steps are only reported", async () => {
  const { game, steps, record } = await start("./game");
  await record(() => game.stop({}));
  expect(steps[0]).toContain("sending SIGSTOP");
  expect(game.steps).toEqual([]);
});

test("a signal of which the command dies begins a stop with that signal", async () => {
  const { game, record } = await start("./helper &\n./game");
  expect(await record(() => game.pass("SIGHUP"))).toEqual({
    "0": "HUP start, HUP game",
    "2": "saved",
    "3": "TERM helper, done",
  });
});

test("a signal that the command has survived begins none", async () => {
  const { game, record } = await start("./game &\ntrap 'echo reloaded' HUP\nwait\nexit 1");
  expect(await record(() => game.pass("SIGHUP"))).toEqual({ "0": "HUP start, reloaded, done" });
});

test("nor does one that arrives during a stop, which would cut the save short", async () => {
  const { machine, game, record } = await start("trap 'kill $!; wait' TERM\n./game --save=4 & wait");
  const both = async () => {
    game.stop({});
    await machine.clock.sleep(1000);
    game.pass("SIGHUP");
  };
  expect(await record(both)).toEqual({ 0: "TERM start", 1: "HUP start", 4: "saved, done" });
});

test("after Ctrl-C, a game that has had the terminal's signal gets no other, whatever the target", async () => {
  for (const target of [undefined, "Command", "Game"] as const) {
    const { record, pressCtrlC } = await start("./game & wait", { target });
    expect(await record(pressCtrlC), target).toEqual({ "2": "saved, done" });
  }
});

test("after Ctrl-C, those that ignore it or are in another group are stopped, whatever the target", async () => {
  const { machine, record, pressCtrlC } = await start("./helper &\n./game & wait", { target: "Command" });
  machine.find("game").group = 1;
  expect(await record(pressCtrlC)).toEqual({ "0": "TERM game", "2": "saved", "3": "TERM helper, done" });
});

test("a kill reaches daemons, and no process of another game", async () => {
  const { machine, game, record } = await start("(./helper &)\n./game");
  for (const value of ["other", "this-too"]) machine.supervisor.fork(["stranger"]).env.STADION_RUN = value;
  expect(await record(() => game.kill())).toEqual({ "0": "KILL start, KILL helper, KILL game, done" });
});

test("no other process is known while /proc cannot be read", async () => {
  const { machine, game } = await start("./game");
  machine.readError = "EMFILE";
  expect(await game.others()).toEqual([]);
});
