/**
 * The stop of a game that has no stop target. A timeline has the supervisor's signals and what the processes note, by second.
 *
 * @module-tag linux
 */
import { describe, expect, test } from "vitest";
import { exitCodeAfter, type StopRequest, type StopVerdict } from "./stop-request.ts";
import { startContainer } from "./testing/fake-container.ts";
import type { Program } from "./testing/fake-machine.ts";
import type { Files } from "./testing/fake-shell.ts";

const stop = async (script: string, request?: StopRequest, files?: Files) =>
  (await startContainer(script, files)).stop(request);

const forwards = (command: string) => `trap 'kill $g; wait $g; exit' TERM\n${command} & g=$!\nwait`;
const BACKS_UP = "trap 'sleep 3; echo backup; exit' TERM";

describe("a script without a trap", () => {
  test("a game that has replaced its script gets one signal, however long it saves", async () => {
    expect(await stop("exec ./game --save=25")).toEqual({ "0": "TERM game", "25": "saved, done" });
  });

  test("the script gets the signal before the game, so that its loop ends", async () => {
    expect(await stop("while :; do ./inner; done")).toEqual({
      "0": "TERM start, STOP inner, TERM game",
      "2": "saved, CONT inner, done",
    });
  });

  test("the loop ends with another stop signal too, which bash would survive", async () => {
    expect(await stop("while :; do ./game; done", { signal: "SIGINT" })).toEqual({
      "0": "STOP start, TERM start, INT game",
      "2": "saved, CONT start, done",
    });
  });

  test("a script that ignores the signal runs its remaining commands", async () => {
    expect(await stop("trap '' TERM\n./game\n./upload 5")).toEqual({
      "0": "STOP start, TERM start, TERM game",
      "2": "saved, CONT start",
      "7": "upload finished, done",
    });
  });

  test("a script that reads the game's output is spared", async () => {
    expect(await stop("log=$(./game)\necho backup")).toEqual({ "0": "TERM game", "2": "saved, backup, done" });
  });

  test("a script that owns the game's terminal is spared", async () => {
    const { machine, command, stop } = await startContainer("./game\necho backup");
    machine.find("game").terminalOwner = command.pid;
    expect(await stop()).toEqual({ "0": "STOP start, TERM game", "2": "saved, CONT start, backup, done" });
  });

  test("a logger gets no signal, and has a second to copy the last lines", async () => {
    const tee: Program = async (self) => {
      await self.wait(self.machine.find("game"));
      await self.sleep(0.8);
      self.machine.note("logged");
      return 0;
    };
    expect(await stop("./game | tee log", {}, { tee })).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, CONT start, logged, done",
    });
  });

  test("the caller learns when the game is reached only by going past a script", async () => {
    for (const [script, expected] of [
      ["./helper &\n./game", 1],
      ["exec python -- ./game", 0],
      [forwards("./game"), 0],
      ["(./helper; exit) &\nexec ./game", 0],
    ] as const) {
      let count = 0;
      await (await startContainer(script)).stop({}, { onBypass: () => count++ });
      expect(count, script).toBe(expected);
    }
  });
});

describe("a script's later steps", () => {
  test.for([
    ["while :; do ./game; ./upload 1; done", undefined, true],
    ["while :; do ./game; sleep 1; ./upload 1; done", undefined, true],
    ["./game\nsleep 300\n./upload 1", undefined, true],
    ["trap 'rm pid' EXIT\n./game & wait\n./upload 1", undefined, true],
    ["./game\n./upload 1", "Game", true],
    ["./game\n./upload 1", undefined, false],
    ["while :; do ./game; ./upload 1; sleep 1; done", undefined, false],
    ["while :; do ./game; done", undefined, false],
    ["./game | tee log\necho Ended", "Game", false],
    ["trap 'echo Bye' TERM\n./game\n./upload 1", "Game", false],
  ] as const)("%j with the target %s causes a warning: %s", async ([script, target, isSkipped]) => {
    const { stop, steps } = await startContainer(script);
    const warnings: string[] = [];
    const timeline = await stop({ target }, { onWarning: (warning) => warnings.push(warning) });
    expect(warnings.includes("stepsSkipped")).toBe(isSkipped);
    expect(steps.some((line) => line.includes("skips"))).toBe(isSkipped);
    expect(JSON.stringify(timeline).includes("upload finished")).toBe(!isSkipped && script.includes("upload"));
  });

  test.for([
    [true, 0],
    [false, 143],
  ] as const)("if the match had ended (%s), a game and a script with 0 give the code %i", async ([hasEnded, code]) => {
    const verdict: StopVerdict = {};
    const options = {
      hasMatchEnded: async () => hasEnded,
      onVerdict: (part: StopVerdict) => Object.assign(verdict, part),
    };
    await (await startContainer("./game\n./upload 1")).stop({}, options);
    expect(exitCodeAfter(0, verdict)).toBe(code);
  });
});

describe("a script with a trap", () => {
  test("is trusted for as long as it runs", async () => {
    expect(await stop("trap 'sleep 20; kill $g; wait $g' TERM\n./game & g=$!\nwait")).toEqual({
      "0": "TERM start",
      "22": "saved, done",
    });
  });

  test("gets the declared signal", async () => {
    expect(await stop("trap 'kill $g; wait $g' INT\n./game & g=$!\nwait", { signal: "SIGINT" })).toEqual({
      "0": "INT start",
      "2": "saved, done",
    });
  });

  test("is trusted if its trap comes from another file", async () => {
    expect(await stop(". ./library", {}, { library: forwards("./game --save=4") })).toEqual({
      "0": "TERM start",
      "4": "saved, done",
    });
  });

  test("gets a second, and then the game in its foreground is signalled", async () => {
    expect(await stop(`${BACKS_UP}\n./game`)).toEqual({
      "0": "TERM start",
      "1": "warning, STOP start, TERM game",
      "3": "saved, CONT start",
      "6": "backup, done",
    });
  });

  test("is not taken for blocked once its trap has started a command", async () => {
    const script = "trap 'sleep 4; kill $g; sleep 3; exit' TERM\n./game & g=$!\n. ./library";
    const { machine, stop } = await startContainer(script, { library: "wait" });
    // Nothing shows any more that the game is in the background.
    machine.find("game").handlers.delete("SIGQUIT");
    expect(await stop()).toEqual({ "0": "TERM start", "6": "saved", "7": "done" });
  });

  test("does not lose an upload that runs after its game", async () => {
    expect(await stop("trap 'echo backup' TERM\n./game --port=0 --save=0 &\nkill $!\n./upload 5")).toEqual({
      "0": "TERM start",
      "4": "upload finished, backup, done",
    });
  });

  test("has its game signalled when the port opens again after a map change", async () => {
    const { machine, stop } = await startContainer(`${BACKS_UP}\n./game`);
    const game = machine.find("game");
    game.files.delete(3);
    machine.clock.after(3500, () => game.listen("UDP/7000"));
    expect(await stop()).toEqual({
      "0": "TERM start",
      "4": "warning, STOP start, TERM game",
      "6": "saved, CONT start",
      "9": "backup, done",
    });
  });

  test("has its game signalled after a second if no port is known", async () => {
    expect(await stop(`${BACKS_UP}\n./game`, { port: undefined })).toEqual({
      "0": "TERM start",
      "1": "warning, STOP start, TERM game",
      "3": "saved, CONT start",
      "6": "backup, done",
    });
  });

  test("causes no warning if the game has no handler to run twice", async () => {
    expect(await stop(`${BACKS_UP}\n./game --no-handler`)).toEqual({
      "0": "TERM start",
      "1": "STOP start, TERM game, CONT start",
      "4": "backup, done",
    });
  });

  test("is freed from a tail that it runs after the game, but keeps its other ones", async () => {
    const script = "trap 'kill $g; wait $g; exit' TERM\n./game & g=$!\nsleep 600 &\ntail -f log";
    expect(await stop(script)).toEqual({ "0": "TERM start", "1": "TERM tail", "3": "saved, TERM sleep, done" });
  });

  test("does not wait forever for a tail in the background", async () => {
    expect(await stop("trap 'kill $!; wait; echo backup' TERM\ntail -f log &\n./game & wait")).toEqual({
      "0": "TERM start",
      "2": "saved",
      "3": "TERM tail, backup, done",
    });
  });

  test("finishes its backup without a scheduled job being started", async () => {
    const script = "(sleep 600; echo job) &\ntrap 'kill $g; wait $g; sleep 3; echo backup' TERM\n./game & g=$!\nwait";
    expect(await stop(script)).toEqual({
      "0": "TERM start",
      "2": "saved",
      "5": "backup",
      "6": "TERM subshell, TERM sleep, done",
    });
  });

  test("is not started early by the end of an inner loop", async () => {
    expect(await stop(`${BACKS_UP}\n./loop`, {}, { loop: "while :; do ./game; sleep 10; done" })).toEqual({
      "0": "TERM start",
      "1": "warning, STOP loop, TERM game",
      "3": "saved, CONT loop, STOP loop, TERM loop, TERM sleep, CONT loop",
      "6": "backup, done",
    });
  });

  test("does not wait for a sleep in the background either", async () => {
    expect(await stop("trap 'kill $!; wait; echo backup' TERM\nsleep 600 &\n./game & wait")).toEqual({
      "0": "TERM start",
      "2": "saved",
      "3": "TERM sleep, backup, done",
    });
  });

  test("keeps a tail that feeds the game's console", async () => {
    expect(await stop(`${BACKS_UP}\ntail -f console | ./game`)).toEqual({
      "0": "TERM start",
      "1": "warning, STOP start, TERM game",
      "3": "saved, CONT start",
      "4": "TERM tail",
      "7": "backup, done",
    });
  });

  test("is freed from its tail if it has outlived its game", async () => {
    expect(await stop(`${BACKS_UP}\ntail -f log`)).toEqual({
      "0": "TERM start",
      "1": "TERM tail",
      "4": "backup, done",
    });
  });

  test("is not started again by an outer loop", async () => {
    expect(await stop("while :; do ./trapping; done", {}, { trapping: forwards("./game") })).toEqual({
      "0": "TERM start, TERM trapping",
      "2": "saved, done",
    });
  });

  test("is not forgotten when it has lost its parent and the run's variable", async () => {
    const trapping = "trap 'kill $g; wait $g; read key; echo backup' TERM\n./game & g=$!\nwait";
    const { machine, stop } = await startContainer("while :; do ./trapping; done", { trapping });
    machine.find("trapping").env = {};
    expect(await stop()).toEqual({ "0": "TERM start, TERM trapping", "2": "saved", "3": "Enter, backup, done" });
  });

  test("gets an empty line if it waits for a key", async () => {
    expect(await stop("./helper &\ntrap 'kill $g; wait $g; read key; echo backup' TERM\n./game & g=$!\nwait")).toEqual({
      "0": "TERM start",
      "2": "saved",
      "3": "Enter, backup",
      "4": "TERM helper, done",
    });
  });
});

describe("a trap that exits before the game", () => {
  const signalsAndExits = (command: string) => `trap 'kill $!; exit' TERM\n${command} & wait`;

  test("leaves the game half of the grace period to save", async () => {
    expect(await stop(signalsAndExits("./game --save=14"))).toEqual({ "0": "TERM start", "14": "saved, done" });
  });

  test("leaves the other half to a game that it has not reached", async () => {
    expect(await stop(signalsAndExits("./inner"))).toEqual({
      "0": "TERM start",
      "15": "log: bash has not stopped game, which gets SIGTERM now, warning, TERM game",
      "17": "saved, done",
    });
    expect(await stop(signalsAndExits("./inner"), { graceMs: 8000 })).toEqual({
      "0": "TERM start",
      "4": "log: bash has not stopped game, which gets SIGTERM now, warning, TERM game",
      "6": "saved, done",
    });
  });

  test("counts that half from the start of the stop", async () => {
    expect(await stop("trap 'sleep 10; exit' TERM\n./game & wait")).toEqual({
      "0": "TERM start",
      "15": "log: bash has not stopped game, which gets SIGTERM now, warning, TERM game",
      "17": "saved, done",
    });
  });

  test("does not cost the save by ending the logger", async () => {
    expect(await stop(forwards("./game | tee log").replace("wait $g", "wait"), { graceMs: 8000 })).toEqual({
      "0": "TERM start",
      "4": "log: bash has not stopped game, which gets SIGTERM now, warning, STOP start, TERM game",
      "6": "saved, log: Saved, CONT start, done",
    });
  });
});

describe("a trap on EXIT", () => {
  test("runs after the game in the foreground has saved", async () => {
    expect(await stop("trap 'sleep 3; echo backup' EXIT\n./inner")).toEqual({
      "0": "STOP inner, TERM game",
      "2": "saved, CONT inner",
      "5": "backup, done",
    });
  });

  test("is signalled after all if its loop starts the game again", async () => {
    expect(await stop("trap 'echo backup' EXIT\nwhile :; do ./game; done")).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, CONT start",
      "4": "TERM start, backup, TERM game",
      "6": "saved, done",
    });
  });

  test("is signalled if the game is not known by its port, or has another stop signal", async () => {
    expect(await stop("trap 'echo backup' EXIT\n./game --port=0")).toEqual({
      "0": "TERM start, backup, warning, TERM game",
      "2": "saved, done",
    });
    expect(await stop("trap 'echo backup' EXIT\n./game", { signal: "SIGHUP" })).toEqual({
      "0": "HUP start, backup, warning, HUP game",
      "2": "saved, done",
    });
  });

  test("causes no wait if it only cleans up", async () => {
    expect(await stop("trap 'rm pid' EXIT\n./game & wait")).toEqual({
      "0": "TERM start, warning, TERM game",
      "2": "saved, done",
    });
  });

  test("may have stopped the game, which then gets no second signal", async () => {
    expect(await stop("trap ./stop EXIT\n./game --save=5 & wait", {}, { stop: "pkill game" })).toEqual({
      "0": "TERM start",
      "5": "saved, done",
    });
    expect(await stop("trap 'pkill game' EXIT\n./game --save=5")).toEqual({ "0": "TERM start", "5": "saved, done" });
  });
});

describe("other launchers", () => {
  test("one with a handler is trusted", async () => {
    expect(await stop("exec python --forwards --works=20 -- ./game")).toEqual({
      "0": "TERM python",
      "2": "saved",
      "22": "python finished, done",
    });
  });

  test("one that passes the signal on and exits leaves the game time to save", async () => {
    expect(await stop("exec python --forwards --exits=0 -- ./game --save=5")).toEqual({
      "0": "TERM python",
      "5": "saved, done",
    });
  });

  test("one without a handler ends with the signal", async () => {
    expect(await stop("exec python --loops -- ./game")).toEqual({ "0": "TERM python, TERM game", "2": "saved, done" });
  });

  test("one that might have awaited the signal, and dies of it, has passed nothing on", async () => {
    const { command, stop } = await startContainer("exec python -- ./game");
    command.wchan = "do_sigtimedwait";
    expect(await stop()).toEqual({ "0": "TERM python, TERM game", "2": "saved, done" });
  });

  test("nor has one that dies of another stop signal", async () => {
    const { command, stop } = await startContainer("exec python -- ./game");
    command.wchan = "do_sigtimedwait";
    expect(await stop({ signal: "SIGINT" })).toEqual({ "0": "INT python, INT game", "2": "saved, done" });
  });

  test("su gets no signal, because it would kill the game", async () => {
    expect(await stop("exec su -- ./game")).toEqual({ "0": "TERM game", "2": "saved, done" });
  });

  test("tini is skipped", async () => {
    expect(await stop("exec tini -- ./trapping", {}, { trapping: forwards("./game") })).toEqual({
      "0": "TERM trapping",
      "2": "saved, done",
    });
  });

  test("a script that sends no signal may rely on an init that signals the group", async () => {
    const files = { waits: "trap 'wait; echo backup' TERM\n./game --save=4 & wait" };
    expect(await stop("exec tini -g -- ./waits", {}, files)).toEqual({ "0": "TERM tini", "4": "saved, backup, done" });
  });

  test("such an init is trusted for as long as it runs, and has passed the signal on whatever its exit code", async () => {
    const files = { waits: "trap wait TERM\n./game --save=20 & wait", exits: "trap 'exit 143' TERM\n./game & wait" };
    expect(await stop("exec tini -g -- ./waits", {}, files)).toEqual({ "0": "TERM tini", "20": "saved, done" });
    expect(await stop("exec tini -g -- ./exits", {}, files)).toEqual({ "0": "TERM tini", "2": "saved, done" });
  });

  test("a script that survives SIGINT through such an init runs its remaining commands", async () => {
    expect(await stop("exec tini -g -- ./inner", { signal: "SIGINT" }, { inner: "./game\necho backup" })).toEqual({
      "0": "INT tini",
      "2": "saved, backup, done",
    });
  });

  test("such an init is not used if su is below it", async () => {
    expect(await stop("exec tini -g -- su -- ./inner", {}, { inner: `${BACKS_UP}\n./game` })).toEqual({
      "0": "TERM inner",
      "1": "warning, TERM game",
      "3": "saved",
      "6": "backup, done",
    });
  });

  test("a trap that passes the signal on is not doubled by such an init", async () => {
    expect(await stop("exec dumb-init -- ./trapping", {}, { trapping: forwards("./game") })).toEqual({
      "0": "TERM trapping",
      "2": "saved, done",
    });
  });

  test("below such an init, a trap that stops only a helper gets half of the grace period", async () => {
    const files = { other: "./helper & h=$!\ntrap 'kill $h; wait' TERM\n./game & wait" };
    expect(await stop("exec dumb-init -- ./other", {}, files)).toEqual({
      "0": "TERM other",
      "15": "log: bash has not stopped game, which gets SIGTERM now, warning, STOP other, TERM game",
      "17": "saved, CONT other, done",
    });
  });

  test("a script below dumb-init is spared, because its exit would signal the game again", async () => {
    expect(await stop("exec dumb-init -- ./inner")).toEqual({
      "0": "STOP inner, TERM game",
      "2": "saved, CONT inner, done",
    });
  });

  test("the game gets no signal on top of the one that dumb-init sends when its command dies", async () => {
    const { machine, stop } = await startContainer("exec dumb-init -- python -- ./game");
    machine.find("python").wchan = "0";
    expect(await stop()).toEqual({ "0": "TERM python", "2": "saved, done" });
  });
});

describe("helpers and leftovers", () => {
  test("a helper runs until the game has saved", async () => {
    expect(await stop("./helper --save=5 &\n./game --save=4")).toEqual({
      "0": "STOP start, TERM game",
      "4": "saved, CONT start",
      "5": "TERM helper",
      "10": "done",
    });
  });

  test("a game's own child is a helper too, and gets SIGTERM in place of the game's signal", async () => {
    const { machine, stop } = await startContainer("exec ./game");
    machine.find("game").fork(["crash-reporter"]).env = {};
    expect(await stop({ signal: "SIGINT" })).toEqual({
      "0": "INT game",
      "2": "saved",
      "3": "TERM crash-reporter, done",
    });
  });

  test("without a listener, the program with a handler is the game", async () => {
    expect(await stop("tail -f log &\n./game --port=0 | tee log")).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, CONT start, TERM tail, done",
    });
  });

  test("a second game gets the stop signal, and is not killed while it saves", async () => {
    expect(await stop("./shard --port=0 --save=8 &\nexec ./game", { signal: "SIGINT" })).toEqual({
      "0": "INT game",
      "2": "saved",
      "3": "INT shard",
      "11": "shard saved, done",
    });
  });

  test("two games on the port are stopped together", async () => {
    expect(await stop("./shard --save=5 &\n./game")).toEqual({
      "0": "STOP start, TERM shard, TERM game",
      "2": "saved, CONT start",
      "5": "shard saved, done",
    });
  });

  test("a daemon is found, and a trap may stop it", async () => {
    expect(await stop("(./game &)\nsleep 600")).toEqual({
      "0": "TERM start, TERM sleep, TERM game",
      "2": "saved, done",
    });
    expect(await stop("trap 'pkill game' TERM\n(./game --save=5 &)\ntail -f log & wait")).toEqual({
      "0": "TERM start",
      "5": "saved, TERM tail, done",
    });
  });

  test("a leftover that ignores the signal is killed after the game", async () => {
    expect(await stop("(trap '' TERM; exec ./upload 600) &\nexec ./game")).toEqual({
      "0": "TERM game",
      "2": "saved",
      "3": "KILL upload, done",
    });
  });

  test("a leftover script that carries on gets three seconds", async () => {
    expect(await stop("(trap : TERM; while :; do sleep 1; done) &\nexec ./game")).toEqual({
      "0": "TERM game",
      "2": "saved",
      "3": "TERM subshell",
      "6": "KILL subshell, TERM sleep, done",
    });
  });

  test("no kill is left pending once the leftovers have exited", async () => {
    const { machine, stop } = await startContainer("./helper &\nexec ./game");
    await stop();
    expect(machine.clock.pending).toBe(0);
  });

  test("it gets more if the command is a script that the stop has left to finish", async () => {
    expect(await stop("(trap 'sleep 6; echo backup; exit' TERM; tail -f log & wait) &\n./game")).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, CONT start",
      "3": "TERM subshell",
      "9": "backup, TERM tail, done",
    });
  });

  test("the leftovers of a game that has just exited by itself are not waited for", async () => {
    expect(await stop("(trap '' TERM; exec sleep 600) &\nexit")).toEqual({ "0": "KILL sleep, done" });
  });

  test("a game that ignores the signal is left to the caller's grace period", async () => {
    expect(await stop("trap '' TERM\nexec ./game --no-handler")).toEqual({ "0": "TERM game" });
    expect(await stop("trap '' TERM\n./game --no-handler &\ntail -f log &\nexit")).toEqual({ "0": "TERM game" });
  });

  test("a game of another user is reported", async () => {
    const { machine, stop } = await startContainer("exec ./game");
    machine.find("game").isForeign = true;
    expect(await stop()).toEqual({ "0": "log: cannot send SIGTERM to game" });
  });
});

describe("a stop command", () => {
  const QUIT = { command: ["quit"] };

  test("replaces the signal, and the script runs to its end", async () => {
    expect(await stop("./helper &\n./game --console --save=20\n./upload 3", QUIT)).toEqual({
      "0": "STOP start, input: quit",
      "20": "saved, CONT start",
      "23": "upload finished",
      "24": "TERM helper, done",
    });
  });

  test("is followed by an empty line each second if it has several lines", async () => {
    expect(await stop("exec ./game --console --save=2.5", { command: ["say bye", "quit"] })).toEqual({
      "0": "input: say bye + quit",
      "1": "Enter",
      "2": "Enter, saved, done",
    });
  });

  test("leaves the game time to save after a script has passed it on and exited", async () => {
    expect(await stop("./game --console --save=8 <fifo &\nread line\necho $line >fifo", QUIT)).toEqual({
      "0": "input: quit",
      "8": "saved, done",
    });
  });

  test("gives way to the signal after half of the grace period if the script has exited without passing it on", async () => {
    expect(await stop("./game &\nread line", QUIT)).toEqual({
      "0": "input: quit",
      "16": "TERM game",
      "18": "saved, done",
    });
  });

  test("is followed by the signal if a loop starts the game again", async () => {
    expect(await stop("while :; do ./game --console; done", QUIT)).toEqual({
      "0": "STOP start, input: quit",
      "2": "saved, CONT start",
      "4": "TERM start, TERM game",
      "6": "saved, done",
    });
  });

  test("does not limit that loop's backup to a leftover's three seconds", async () => {
    expect(await stop(`${BACKS_UP}\nwhile :; do ./game --console; done`, QUIT)).toEqual({
      "0": "STOP start, input: quit",
      "2": "saved, CONT start",
      "4": "TERM start",
      "5": "TERM game",
      "7": "saved",
      "10": "backup, done",
    });
  });

  test("gives way to the signal soon if a program has exited without passing it on", async () => {
    const { command, stop } = await startContainer("exec python -- ./game");
    void command.readLine().then(() => command.exit(0));
    expect(await stop(QUIT)).toEqual({ "0": "input: quit", "1": "TERM game", "3": "saved, done" });
  });

  test("does not leave the script in its tail", async () => {
    expect(await stop("./game --console\ntail -f /dev/null", QUIT)).toEqual({
      "0": "STOP start, input: quit",
      "2": "saved, CONT start",
      "3": "TERM tail, done",
    });
  });
});
