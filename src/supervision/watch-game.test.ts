/**
 * When a game that has exited below its launcher counts as lost. Its exit is second 0 of a timeline, and `done` is its loss.
 *
 * @module-tag linux
 */
import { describe, expect, test } from "vitest";
import { PORT, startContainer } from "./testing/fake-container.ts";
import type { Files } from "./testing/fake-shell.ts";
import { type Sighting, sightGame, untilGameIsLost, untilOnlyScriptsRun, type WatchOptions } from "./watch-game.ts";

const GRACE_MS = 20_000;

async function setUp(script: string, own: Partial<WatchOptions> = {}, files?: Files) {
  const { machine, command, options: common } = await startContainer(script, files);
  const stop = new AbortController();
  const options = {
    ...common,
    port: PORT,
    graceMs: GRACE_MS,
    isInMatch: async () => true,
    signal: stop.signal,
    ...own,
  };
  /** Lets the game play for `playSeconds`, and then ends it just after a check. */
  const crash = async ({ seconds = 60, playSeconds = 1, change = (seen: Sighting) => seen } = {}) => {
    const lost = untilGameIsLost(change((await sightGame(options)) as Sighting), options);
    await machine.clock.advance(1000 * playSeconds);
    return machine.record(() => {
      machine.find("game").exit(1);
      return lost;
    }, seconds);
  };
  return { machine, command, options, stop, crash };
}

const crash = async (script: string, own?: Partial<WatchOptions>) => (await setUp(script, own)).crash();

describe("there is nothing to watch", () => {
  test.for(["exec ./game", "./game --port=0", "./game --port=17000", "./game &\nexit"])("in %j", async (script) => {
    expect(await sightGame((await setUp(script)).options)).toBeUndefined();
  });

  test("if a process of another server holds the port", async () => {
    const { machine, options } = await setUp("./game --port=0");
    machine.supervisor.fork(["stranger"]).listen("UDP/7000");
    expect(await sightGame(options)).toBeUndefined();
  });
});

describe("a script has", () => {
  test("five seconds if it is idle", async () => {
    expect(await crash("./game &\ntail -f log")).toEqual({ "5": "done" });
    expect(await crash("./game &\nexec tail -f log")).toEqual({ "5": "done" });
    expect(await crash("./game\ntail -f log")).toEqual({ "5": "done" });
  });

  test("no more because of a helper, or of su", async () => {
    expect(await crash("./helper &\n./game &\nwait")).toEqual({ "5": "done" });
    const { crash: below } = await setUp("exec su -- ./inner", {}, { inner: "./game\ntail -f log" });
    expect(await below()).toEqual({ "5": "done" });
  });

  test.for(["12", "12s", "0.2m", "60", "61", "2m", "1h"])(
    "one more sleep if it polls at least once a minute: %s",
    async (time) => {
      const { crash } = await setUp(`./game &\nwhile :; do sleep ${time}; done`, { graceMs: 1000 });
      const seconds = { "12": 17, "12s": 17, "0.2m": 17, "60": 65 }[time] ?? 5;
      expect(await crash({ seconds: 70 })).toEqual({ [seconds]: "done" });
    },
  );

  test("the grace period too if it takes a break", async () => {
    expect(await crash("./game\nsleep 100")).toEqual({ "25": "done" });
  });

  test("a break although another script has the same sleep", async () => {
    expect(await crash("(while :; do sleep 100; done) &\n./game\nsleep 100")).toEqual({ "25": "done" });
  });

  test("five idle seconds after its upload, however long that took", async () => {
    expect(await crash("sleep 600 &\n./game\n./upload 40.5\nwait")).toEqual({ "40": "upload finished", "45": "done" });
  });

  test("five idle seconds in a row", async () => {
    const { machine, command, crash } = await setUp("./game &\ntail -f log");
    machine.clock.after(4500, () => command.fork(["upload"]).start((self) => self.sleep(1).then(() => 0)));
    expect(await crash()).toEqual({ "9": "done" });
  });

  test("ten more minutes for an upload that hangs", async () => {
    const { crash } = await setUp("./game\n./upload 9999");
    expect(await crash({ seconds: 700 })).toEqual({ "625": "done" });
  });

  test("that time for a logger that uploads too", async () => {
    const { crash } = await setUp("./game | upload 41.25\ntail -f log");
    expect(await crash()).toEqual({ "39": "upload finished", "44": "done" });
  });

  test("only the grace period for a helper that started during the match", async () => {
    const { crash } = await setUp("./game &\nsleep 2\n./helper");
    expect(await crash({ playSeconds: 5 })).toEqual({ "27": "done" });
  });

  test("an empty line if it waits for a key, but only once it is idle", async () => {
    expect(await crash("./game\n./upload 2.5\nread key\necho bye\ntail -f log")).toEqual({
      "2": "upload finished",
      "3": "Enter, bye",
      "4": "Enter",
      "5": "Enter",
      "6": "Enter",
      "7": "Enter, done",
    });
  });
});

describe("a launcher that is no shell", () => {
  const UPLOADS = "exec python --works=40.5 -- ./game";

  test("may work on during a match, which is reported each second", async () => {
    let reports = 0;
    expect(await crash(UPLOADS, { onGameExited: () => reports++ })).toEqual({ "40": "python finished", "45": "done" });
    expect(reports).toBe(40);
  });

  test("has only the grace period if the server is idle, even if it is allocated later", async () => {
    const answers = [false];
    expect(await crash(UPLOADS, { isInMatch: async () => answers.pop() ?? true })).toEqual({ "25": "done" });
  });

  test("is asked about again if the server's state is unknown", async () => {
    let count = 0;
    expect(await crash(UPLOADS, { isInMatch: async () => (count++ < 3 ? undefined : true) })).toEqual({
      "40": "python finished",
      "45": "done",
    });
  });

  test("gains no time while that state stays unknown", async () => {
    expect(await crash(UPLOADS, { isInMatch: async () => undefined })).toEqual({ "25": "done" });
  });

  test("does no work for the game if a script stands between them", async () => {
    const { crash } = await setUp("exec python -- ./inner", {}, { inner: "./game\ntail -f log" });
    expect(await crash()).toEqual({ "25": "done" });
  });

  test("may work after a match although the server was idle at an earlier exit", async () => {
    let isInMatch = false;
    const { machine, crash } = await setUp("exec python --loops --works=10.5 -- ./game", {
      graceMs: 6000,
      isInMatch: async () => isInMatch,
    });
    machine.clock.after(15_000, () => {
      isInMatch = true;
      machine.find("python").signal("SIGSTOP");
      machine.find("game").exit(0);
    });
    expect(await crash()).toEqual({ "10": "python finished" });
  });
});

describe("a game is alive", () => {
  test("while its process runs, even with its port closed", async () => {
    const { machine, options } = await setUp("./game &\ntail -f log");
    const sighting = (await sightGame(options)) as Sighting;
    machine.find("game").files.delete(3);
    expect(await machine.record(() => untilGameIsLost(sighting, options), 40)).toEqual({});
  });

  test("while one of two games runs", async () => {
    const { machine, crash } = await setUp("./shard &\n./game &\ntail -f log");
    machine.clock.after(500, () => machine.find("shard").files.delete(3));
    expect(await crash()).toEqual({});
  });

  test("after each restart, with the whole grace period for each break", async () => {
    const { machine, crash } = await setUp("while :; do ./game; sleep 15; done");
    // The first restarted game closes its port before it exits.
    machine.clock.after(18_000, () => machine.find("game").files.delete(3));
    machine.clock.after(50_000, () => machine.find("game").exit(0));
    expect(await crash({ seconds: 80 })).toEqual({});
  });

  test("with ten minutes for each upload between two maps", async () => {
    const { machine, crash } = await setUp("while :; do ./game; ./upload 320; done");
    machine.clock.after(325_000, () => machine.find("game").exit(0));
    expect(await crash({ seconds: 650 })).toEqual({ "320": "upload finished", "644": "upload finished" });
  });

  test("while a hidden process holds its port, but not on another protocol", async () => {
    for (const [port, timeline] of [
      ["UDP/7000", {}],
      ["TCP/7000", { 5: "done" }],
    ] as const) {
      const { machine, crash } = await setUp("./game &\ntail -f log");
      machine.supervisor.fork(["hidden"]).listen(port);
      expect(await crash(), port).toEqual(timeline);
    }
  });

  test("on any protocol, if an earlier release has noted the sighting", async () => {
    const change = ({ games, helpers }: Sighting) => ({ games, helpers });
    for (const [port, timeline] of [
      ["TCP/7000", {}],
      ["TCP/17000", { 5: "done" }],
    ] as const) {
      const { machine, crash } = await setUp("./game &\ntail -f log");
      machine.supervisor.fork(["hidden"]).listen(port);
      expect(await crash({ change }), port).toEqual(timeline);
    }
  });

  test("no longer for a helper's other port", async () => {
    const { machine, crash } = await setUp("./helper &\n./game &\ntail -f log");
    machine.find("helper").listen("TCP/7001");
    expect(await crash()).toEqual({ "5": "done" });
  });
});

describe("a stop ends the watch", () => {
  test("at once", async () => {
    const { machine, stop, crash } = await setUp("./game &\ntail -f log");
    machine.clock.after(3500, () => stop.abort(new Error("stopped")));
    expect(await crash()).toEqual({ "2": "failed: stopped" });
  });

  test("without a loss, even during the last check", async () => {
    let checks = 0;
    const { stop, crash } = await setUp("exec python --works=40 -- ./game", {
      graceMs: 1000,
      isInMatch: async () => void (++checks === 6 && stop.abort(new Error("stopped"))),
    });
    expect(await crash()).toEqual({ "6": "failed: stopped" });
  });
});

describe("with a port that is only a guess", () => {
  /** The game exits after `seconds`. */
  async function watch(script: string, seconds: number) {
    const { machine, options } = await setUp(script);
    const first = await sightGame(options);
    machine.clock.after(1000 * seconds, () => machine.find("game").exit(1));
    return machine.record(async () => machine.note(`${await untilOnlyScriptsRun(first, options)}`), 60);
  }

  test("the game is lost once only idle scripts remain", async () => {
    expect(await watch("./game &\ntail -f log", 0.5)).toEqual({ "5": "true, done" });
  });

  test("any other program may be the real game", async () => {
    expect(await watch("./helper &\n./game &\ntail -f log", 0.5)).toEqual({});
  });

  test("a port that opens late is found", async () => {
    expect(await watch("sleep 25\n./game &\ntail -f log", 40.5)).toEqual({ "45": "true, done" });
  });

  test("it gives up if nothing listens within half a minute", async () => {
    expect(await watch("./game --port=0 &\ntail -f log", 0.5)).toEqual({ "31": "false, done" });
  });
});
