/**
 * The stop of a game that has a stop target. A timeline has the supervisor's signals and what the processes note, by second.
 *
 * @module-tag linux
 */
import { describe, expect, test } from "vitest";
import type { StopRequest } from "./stop-request.ts";
import { startContainer } from "./testing/fake-container.ts";
import type { Files } from "./testing/fake-shell.ts";

const BACKS_UP = "trap 'sleep 3; echo backup; exit' TERM";
const QUIT = { command: ["quit"] };

describe("the target Command", () => {
  const stop = async (script: string, request?: StopRequest, files?: Files) =>
    (await startContainer(script, files)).stop({ target: "Command", ...request });

  test("only the command gets the signal, and the helpers get SIGTERM after it", async () => {
    const script = "./helper &\ntrap 'kill $g; wait $g; sleep 2.5; echo backup' HUP\n./game & g=$!\nwait";
    expect(await stop(script, { signal: "SIGHUP" })).toEqual({
      "0": "HUP start",
      "2": "saved",
      "3": "Enter",
      "4": "Enter, backup",
      "5": "TERM helper, done",
    });
  });

  test("the game may outlast the command by the whole grace period", async () => {
    expect(await stop("./helper &\ntrap 'kill $!; exit' TERM\n./game --save=25 & wait")).toEqual({
      "0": "TERM start",
      "25": "saved",
      "26": "TERM helper, done",
    });
  });

  test("the game gets no signal even if the trap is blocked", async () => {
    expect(await stop("trap 'pkill game' TERM\n./game")).toEqual({ "0": "TERM start" });
  });

  test("without a listener, it waits for every program but shells, sleep and tail", async () => {
    const script = "(sleep 600; echo job) &\ntrap 'kill $!; exit' TERM\n./game --port=0 --save=6 & wait";
    expect(await stop(script)).toEqual({ "0": "TERM start", "6": "saved", "7": "TERM subshell, TERM sleep, done" });
  });

  test("a script that waits for a key gets one", async () => {
    expect(await stop("./game --console\nread key\necho backup", QUIT)).toEqual({
      "0": "input: quit",
      "2": "saved",
      "3": "Enter, backup, done",
    });
  });

  test("the game keeps its output when the trap ends its logger", async () => {
    expect(await stop("trap 'pkill game; kill $!; exit' TERM\n./game | tee log & wait")).toEqual({
      "0": "TERM start",
      "2": "saved, log: Saved, done",
    });
  });
});

describe("the target Game", () => {
  const stop = async (script: string, request?: StopRequest, files?: Files) =>
    (await startContainer(script, files)).stop({ target: "Game", ...request });

  test("a loop is paused before the game gets its signal, and gets SIGTERM before it is resumed", async () => {
    expect(await stop("while :; do ./game --save=25; done", { signal: "SIGINT" })).toEqual({
      "0": "STOP start, INT game",
      "25": "saved, TERM start, CONT start, done",
    });
  });

  test("launchers end from the innermost, each after the other's backup, and helpers last", async () => {
    const files = { inner: "trap 'sleep 2.5; echo inner backup; exit' TERM\n./game" };
    expect(await stop("./helper &\ntrap 'echo outer backup' EXIT\n./inner", {}, files)).toEqual({
      "0": "STOP start, STOP inner, TERM game",
      "2": "saved, TERM inner, CONT inner",
      "3": "Enter",
      "4": "Enter, inner backup, TERM start, CONT start, outer backup",
      "5": "TERM helper, done",
    });
  });

  test("a script below an init is paused, and the init outlasts its backup", async () => {
    expect(await stop("exec tini -- ./inner", {}, { inner: `${BACKS_UP}\n./game` })).toEqual({
      "0": "STOP inner, TERM game",
      "2": "saved, TERM inner, CONT inner",
      "3": "Enter",
      "4": "Enter",
      "5": "backup, done",
    });
  });

  test("su and its script are not paused, and su outlasts the backup", async () => {
    expect(await stop("exec su -- ./inner", {}, { inner: "./game\nsleep 0.5\necho backup" })).toEqual({
      "0": "TERM game",
      "2": "saved, backup, done",
    });
  });

  test("a script that reads the game's output is not paused", async () => {
    expect(await stop("log=$(./game)\necho backup")).toEqual({ "0": "TERM game", "2": "saved, backup, done" });
  });

  test("nor is one that reads its errors, or its logger's output", async () => {
    for (const [name, descriptor] of [
      ["game", 2],
      ["tee", 1],
    ] as const) {
      const { machine, command, stop } = await startContainer("./game | tee log");
      machine.find(name).pipeTo(command, descriptor, 3);
      expect(await stop({ target: "Game" })).toEqual({ "0": "TERM game", "2": "saved, done" });
    }
  });

  test("a script that only shares the game's input is paused", async () => {
    const files = { loop: "while :; do ./game; done" };
    expect(await stop("tail -f console | ./loop", {}, files)).toEqual({
      "0": "STOP start, STOP loop, TERM game",
      "2": "saved, TERM loop, CONT loop, TERM start, CONT start, TERM tail, done",
    });
  });

  test("redirected streams and inherited files do not keep a launcher from being paused", async () => {
    const { machine, stop } = await startContainer("python --loops -- ./game </dev/null >log 2>log");
    for (const { files } of [machine.supervisor, machine.find("python")]) files.set(9, { link: "/run/lock" });
    expect(await stop({ target: "Game" })).toEqual({
      "0": "STOP start, STOP python, TERM game",
      "2": "saved, TERM python, CONT python, TERM start, CONT start, done",
    });
  });

  test("a plain loop in another language is paused", async () => {
    expect(await stop("exec python --loops -- ./game")).toEqual({
      "0": "STOP python, TERM game",
      "2": "saved, TERM python, CONT python, done",
    });
  });

  test.for(["--forwards", "--logs", "--reads"])(
    "a launcher that %s keeps running, and has a second to exit",
    async (flag) => {
      expect(await stop(`exec python ${flag} --works=0.5 -- ./game`)).toEqual({
        "0": "TERM game",
        "2": "saved, python finished, done",
      });
    },
  );

  test("so does one that ignores SIGTERM, or whose files are hidden", async () => {
    expect(await stop("trap '' TERM\nexec python --works=0.5 -- ./game")).toEqual({
      "0": "TERM game",
      "2": "saved, python finished, done",
    });
    const hidden = await startContainer("exec python --works=0.5 -- ./game");
    hidden.command.isForeign = true;
    expect(await hidden.stop({ target: "Game" })).toEqual({ "0": "TERM game", "2": "saved, python finished, done" });
  });

  test("a launcher that does not exit by itself gets SIGTERM, and time to finish", async () => {
    expect(await stop("./helper &\nexec python --forwards --works=4.5 -- ./game")).toEqual({
      "0": "TERM game",
      "2": "saved",
      "3": "TERM python",
      "4": "Enter",
      "5": "Enter",
      "6": "Enter, python finished",
      "7": "TERM helper, done",
    });
  });

  test("a game that such a launcher has started again saves too, and keeps its output", async () => {
    expect(await stop("exec python --reads --loops -- ./game")).toEqual({
      "0": "TERM game",
      "2": "saved",
      "3": "TERM python, TERM game",
      "5": "saved, log: Saved, done",
    });
  });

  test("a loop that survives its trap is paused again, and then gets SIGHUP", async () => {
    expect(await stop("trap 'echo backup' TERM\nwhile :; do ./game; done")).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, TERM start, CONT start, backup",
      "3": "STOP start, TERM game",
      "5": "saved, HUP start, CONT start, done",
    });
  });

  test("an outer script keeps its backup when an inner loop starts the game again", async () => {
    const files = { loop: "trap : TERM\nwhile :; do ./game; done" };
    expect(await stop(`${BACKS_UP}\n./loop`, {}, files)).toEqual({
      "0": "STOP start, STOP loop, TERM game",
      "2": "saved, TERM loop, CONT loop",
      "3": "STOP loop, TERM game",
      "5": "saved, HUP loop, CONT loop, TERM start, CONT start",
      "6": "Enter",
      "7": "Enter",
      "8": "backup, done",
    });
  });

  test("the command is a launcher of a daemon", async () => {
    expect(await stop(`./helper &\n${BACKS_UP}\n(./game &)\nwait`)).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, TERM start, CONT start",
      "3": "Enter",
      "4": "Enter",
      "5": "backup",
      "6": "TERM helper, done",
    });
  });

  test("a trap is freed from a tail in the foreground", async () => {
    expect(await stop(`${BACKS_UP}\n./game &\ntail -f log`)).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, TERM start, CONT start",
      "3": "Enter, TERM tail",
      "4": "Enter",
      "5": "Enter",
      "6": "backup, done",
    });
  });

  test("a trap that waits for its helpers is not left waiting", async () => {
    expect(await stop("./helper &\ntrap 'wait; echo backup' TERM\n./game")).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, TERM start, CONT start",
      "3": "Enter, TERM helper, backup, done",
    });
  });

  test("an inner script that waits does not cost the outer one its helper", async () => {
    const files = { inner: "./shard --port=0 &\ntrap 'wait; exit' TERM\n./game" };
    expect(await stop("./helper &\n./inner", {}, files)).toEqual({
      "0": "STOP start, STOP inner, TERM game",
      "2": "saved, TERM inner, CONT inner",
      "3": "Enter, TERM shard",
      "4": "Enter",
      "5": "shard saved, TERM start, CONT start",
      "6": "TERM helper, done",
    });
  });

  test("a worker that still has the game's socket is not taken for a restarted game", async () => {
    const { machine, stop } = await startContainer(`${BACKS_UP}\n./game`);
    machine.find("game").fork(["worker"]).listen("UDP/7000");
    expect(await stop({ target: "Game" })).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, TERM start, CONT start",
      "3": "Enter",
      "4": "Enter",
      "5": "backup",
      "6": "TERM worker, done",
    });
  });

  test("a saving game keeps its own tail, and a script that has outlived its game keeps its sleep", async () => {
    const { command, stop } = await startContainer("exec ./game");
    command.fork(["tail", "-f", "log"]);
    expect(await stop({ target: "Game" })).toEqual({ "0": "TERM game", "2": "saved, TERM tail, done" });
    expect(await (await startContainer(`${BACKS_UP}\nsleep 4`)).stop({ target: "Game" })).toEqual({
      "0": "TERM start",
      "6": "backup, done",
    });
  });

  test("a backup keeps the helper that it needs", async () => {
    expect(await stop("./helper &\ntrap './upload 3; exit' TERM\n./game")).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, TERM start, CONT start",
      "3": "Enter",
      "4": "Enter",
      "5": "upload finished",
      "6": "TERM helper, done",
    });
  });

  test("a launcher that is no shell keeps its helper", async () => {
    const { command, stop } = await startContainer("exec python --forwards --works=3.5 -- ./game");
    command.fork(["database"]);
    expect(await stop({ target: "Game" })).toEqual({
      "0": "TERM game",
      "2": "saved",
      "3": "TERM python",
      "4": "Enter",
      "5": "Enter, python finished",
      "6": "TERM database, done",
    });
  });

  test("without a listener, the outermost program with a handler is the game", async () => {
    expect(await stop(`${BACKS_UP}\n./game --port=0 | tee log`)).toEqual({
      "0": "STOP start, TERM game",
      "2": "saved, TERM start, CONT start",
      "3": "Enter",
      "4": "Enter",
      "5": "backup, done",
    });
    expect(await stop("exec python --forwards -- ./game --port=0")).toEqual({ "0": "TERM python", "2": "saved, done" });
  });

  test("without a handler either, any program but sleep and tail is", async () => {
    expect(await stop("tail -f log &\n./game --port=0 --no-handler")).toEqual({
      "0": "STOP start, TERM game, TERM start, CONT start, TERM tail, done",
    });
  });

  test("a script that has outlived its game is freed from its tail", async () => {
    expect(await stop(`${BACKS_UP}\ntail -f log`)).toEqual({
      "0": "TERM start",
      "1": "TERM tail",
      "4": "backup, done",
    });
  });

  describe("with other declared ports", () => {
    const PORTS = { declaredPorts: [7000, 7001], signal: "SIGINT" } as const;

    test("a second shard gets the signal at the same time, and the launchers wait for both", async () => {
      expect(await stop("./shard --port=7001 --save=5 &\n./game", PORTS)).toEqual({
        "0": "STOP start, INT shard, INT game",
        "2": "saved",
        "5": "shard saved, TERM start, CONT start, done",
      });
    });

    test("a listener on an undeclared port is a helper", async () => {
      expect(await stop("./shard --port=17001 &\n./game", PORTS)).toEqual({
        "0": "STOP start, INT game",
        "2": "saved, TERM start, CONT start",
        "3": "TERM shard",
        "5": "shard saved, done",
      });
    });

    test("so is one that ignores the stop signal", async () => {
      const { machine, stop } = await startContainer("./helper &\n./game");
      machine.find("helper").listen("TCP/7001");
      expect(await stop({ target: "Game", ...PORTS })).toEqual({
        "0": "STOP start, INT game",
        "2": "saved, TERM start, CONT start",
        "3": "TERM helper, done",
      });
    });

    test("the game's launcher and its child keep their roles", async () => {
      const launcher = await startContainer("exec python --forwards -- ./game");
      launcher.command.listen("TCP/7001");
      expect(await launcher.stop({ target: "Game", ...PORTS })).toEqual({ "0": "INT game", "2": "saved, done" });
      const child = await startContainer("exec ./game");
      child.command.fork(["query"]).listen("UDP/7001");
      expect(await child.stop({ target: "Game", ...PORTS })).toEqual({
        "0": "INT game",
        "2": "saved",
        "3": "TERM query, done",
      });
    });

    test("a stop command does not wait for a shard that cannot hear it", async () => {
      expect(await stop("./shard --port=7001 &\n./game --console", { ...PORTS, ...QUIT })).toEqual({
        "0": "STOP start, input: quit",
        "2": "saved, CONT start",
        "3": "TERM shard",
        "5": "shard saved, done",
      });
    });

    test("nor does the target Command", async () => {
      const script = "./shard --port=7001 &\ntrap 'kill $!; exit' TERM\n./game & wait";
      expect(await stop(script, { declaredPorts: [7001], target: "Command" })).toEqual({
        "0": "TERM start",
        "2": "saved",
        "3": "TERM shard",
        "5": "shard saved, done",
      });
    });
  });

  describe("with a stop command", () => {
    test("launchers are neither paused nor signalled", async () => {
      expect(await stop("./game --console <fifo &\nread line\necho $line >fifo\nwait\n./upload 2.5", QUIT)).toEqual({
        "0": "input: quit",
        "2": "saved",
        "3": "Enter",
        "4": "Enter, upload finished, done",
      });
    });

    test("several lines are followed by an empty line each second", async () => {
      expect(await stop("exec ./game --console --save=2.5", { command: ["say bye", "quit"] })).toEqual({
        "0": "input: say bye + quit",
        "1": "Enter",
        "2": "Enter, saved, done",
      });
    });

    test("a loop that starts the game again gets SIGTERM, and so does that game", async () => {
      expect(await stop("while :; do ./game --console; done", QUIT)).toEqual({
        "0": "STOP start, input: quit",
        "2": "saved, CONT start",
        "4": "TERM start, TERM game",
        "6": "saved, done",
      });
    });

    test("a trap is not kept waiting by that game", async () => {
      expect(await stop("trap 'echo backup; exit' TERM\nwhile :; do ./game --console; done", QUIT)).toEqual({
        "0": "STOP start, input: quit",
        "2": "saved, CONT start",
        "4": "TERM start",
        "5": "TERM game",
        "7": "saved, backup, done",
      });
    });

    test("an empty list is no command", async () => {
      expect(await stop("./game", { command: [] })).toEqual({
        "0": "STOP start, TERM game",
        "2": "saved, TERM start, CONT start, done",
      });
    });
  });

  describe("leftovers", () => {
    test("a helper's child gets no signal while its parent may pass one on", async () => {
      expect(await stop("python --forwards -- ./shard --port=0 --save=4 &\nexec ./game")).toEqual({
        "0": "TERM game",
        "2": "saved",
        "3": "TERM python",
        "7": "shard saved, done",
      });
    });

    test("a script is freed from its sleep, and its backup is not killed", async () => {
      expect(await stop("(trap './upload 4; exit' TERM; sleep 600) &\nexec ./game")).toEqual({
        "0": "TERM game",
        "2": "saved",
        "3": "TERM subshell",
        "4": "TERM sleep",
        "8": "upload finished, done",
      });
    });

    test("one that ignores SIGTERM is killed, unless it has started during the stop", async () => {
      expect(await stop("(trap '' TERM; exec ./upload 600) &\nexec ./game")).toEqual({
        "0": "TERM game",
        "2": "saved",
        "3": "TERM upload",
        "4": "KILL upload, done",
      });
      const late = "(trap '' TERM; exec ./upload 4) &";
      expect(await stop("trap '. ./late; exit' TERM\n./game", {}, { late })).toEqual({
        "0": "STOP start, TERM game",
        "2": "saved, TERM start, CONT start, TERM upload",
        "6": "upload finished, done",
      });
    });

    test("an orphan without the run's variable is not forgotten", async () => {
      const { command, stop } = await startContainer("exec ./game");
      command.fork(["crash-reporter"]).env = {};
      expect(await stop({ target: "Game" })).toEqual({
        "0": "TERM game",
        "2": "saved",
        "3": "TERM crash-reporter, done",
      });
    });

    test("nor is one that a helper has started during the save", async () => {
      const { machine, stop } = await startContainer("./helper &\nexec ./game");
      machine.clock.after(1000, () => Object.assign(machine.find("helper").fork(["dump"]), { env: {} }));
      expect(await stop({ target: "Game" })).toEqual({
        "0": "TERM game",
        "2": "saved",
        "3": "TERM helper, TERM dump, done",
      });
    });

    test("one of another user is reported once", async () => {
      const { machine, stop } = await startContainer("./helper &\nexec ./game");
      machine.find("helper").isForeign = true;
      expect(await stop({ target: "Game" })).toEqual({
        "0": "TERM game",
        "2": "saved",
        "3": "log: cannot send SIGTERM to helper",
      });
    });

    test("a paused one is resumed", async () => {
      const { machine, stop } = await startContainer("python --forwards -- ./helper &\nexec ./game");
      machine.clock.after(3001, () => machine.find("helper").signal("SIGSTOP"));
      expect(await stop({ target: "Game" })).toEqual({
        "0": "TERM game",
        "2": "saved",
        "3": "TERM python",
        "4": "CONT helper, done",
      });
    });
  });
});
