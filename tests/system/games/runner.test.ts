/**
 * The runner and the sidecar as processes, on a server with reuse.
 *
 * @module-tag slow
 */
import { once } from "node:events";
import { chmodSync, openSync, readdirSync, rmSync } from "node:fs";
import { connect, Socket } from "node:net";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { eventually } from "#tests/process-harness/eventually.ts";
import { run } from "#tests/process-harness/program.ts";

import { canRun, isAlive, proxy, RunnerPod, root, useRunner } from "./runner-pod.ts";

const IGNORES_STOP = "trap 'echo got TERM' TERM";

describe.runIf(canRun)("the runner", { timeout: 90_000 }, () => {
  useRunner();

  test("keeps a game that calls Shutdown() on the Pod's SIGTERM from being reset", async () => {
    const pod = await RunnerPod.start(IGNORES_STOP);
    await pod.play(1);
    pod.runner.signal("SIGTERM");
    await eventually(() => expect(pod.runner.out).toContain("got TERM"));
    await pod.call("/shutdown");
    await pod.reaches("Shutdown", 1);
  });

  test("passes whole lines on, writes the stop command between them, and drops what a run has not read", async () => {
    const stdin = join(root, "console");
    await run("mkfifo", [stdin]);
    const input = new Socket({ fd: openSync(stdin, "r+"), readable: false });
    onTestFinished(() => void input.destroy());
    const script = `while read -r l; do echo "got $l"; case $l in quit) exit;; deaf) break;; esac; done`;
    const spec = { reuse: { maxMatches: 9 }, launch: { stopCommand: ["quit"] } };
    const pod = await RunnerPod.start(`echo game $$; ${script}; while :; do sleep 0.05; done`, 30, { spec, stdin });
    await pod.play(1);
    input.write("one\nhalf");
    await pod.runner.prints(/got one/);
    await pod.call("/shutdown");
    await pod.play(2);
    input.write(" a line\n");
    await pod.runner.prints(/dropping input/);
    await eventually(
      () => {
        input.write("deaf\n");
        expect(pod.runner.out).toContain("got deaf");
      },
      { every: 300 },
    );
    input.write("unread\n".repeat(50_000));
    await pod.exitGame();
    await pod.play(3);
    await eventually(
      () => {
        input.write("quit\n");
        expect(pod.runner.out).toMatch(/got deaf.*got quit/s);
      },
      { every: 300 },
    );
    expect(pod.runner.out.match(/(?<=^got ).*/gm)).toEqual(["one", "quit", "deaf", "quit"]);
  });

  test("starts the next process after Shutdown() or exit code 0, and ends with the code of a crash", async () => {
    const pod = await RunnerPod.start("trap 'exit 3' USR1");
    await pod.play(1);
    await pod.call("/shutdown");
    await pod.play(2);
    await pod.exitGame();
    await pod.play(3);
    pod.runner.signal("SIGUSR1");
    await pod.exitsWith(3, 3);
    await pod.reaches("Allocated", 3);
    expect(pod.runner.err.match(/^stadion-runner: .*/gm)).toEqual(["stadion-runner: run 2", "stadion-runner: run 3"]);
  });

  test("adds nothing to the log of a last run, and gives the steps of its stop to the SDK server", async () => {
    const script = "exec 2>/dev/null; sleep 600 & trap 'kill $!; printf saved; exit 0' TERM";
    const pod = await RunnerPod.start(script, 30, { spec: { reuse: { maxMatches: 2 } } });
    await pod.play(1);
    await pod.call("/shutdown");
    await pod.play(2);
    await pod.exitGame();
    await pod.exitsWith(0, 2);
    expect(pod.runner.out).toMatch(/^game \d+\nsaved\ngame \d+\n$/);
    expect(pod.runner.err).toBe("\nstadion-runner: run 2\n");
    expect(pod.sidecar.out).toMatch(/sending SIGTERM.*exited with code 0/s);
  });

  test("kills detached children and their children before the next process starts", async () => {
    const child = `trap "" TERM; sleep 600 & echo child $!; echo child $$; wait`;
    const pod = await RunnerPod.start(`(setsid sh -c '${child}' &); (true & echo orphan $!)`);
    await pod.play(1);
    await eventually(() => expect(pod.pids("child").filter(isAlive)).toHaveLength(2));
    await eventually(() => expect(pod.pids("orphan").map(isAlive)).toEqual([false]));
    const children = pod.pids("child");
    await pod.call("/shutdown");
    await pod.starts(2);
    expect(children.filter(isAlive)).toEqual([]);
  });

  test("empties TMPDIR, also of read-only folders, and follows no link out of it", async () => {
    const pod = await RunnerPod.start(
      `mkdir -p kept; touch kept/$$; cd $TMPDIR; echo "found [$(ls -A)]"
      mkdir -p a/b; touch a/b/file; ln -s ../../kept a/link; chmod 000 a/b/file a/b; chmod 500 a .`,
    );
    await pod.play(1);
    await pod.exitGame();
    await pod.starts(2);
    expect(pod.runner.out.match(/^found.*/gm)).toEqual(["found []", "found []"]);
    expect(readdirSync(join(pod.folder, "kept"))).toHaveLength(2);
  });

  test("starts no process beside files that it cannot remove", async () => {
    const pod = await RunnerPod.start();
    await pod.play(1);
    chmodSync(pod.folder, 0o555);
    onTestFinished(() => chmodSync(pod.folder, 0o777));
    await pod.exitGame();
    await pod.exitsWith(0);
    expect(pod.runner.err).toContain("cannot clean up after run 1");
  });

  test("passes a signal on, and is not stopped by a game that signals its own process group", async () => {
    const pod = await RunnerPod.start("trap '' TERM; trap 'echo got HUP; kill 0' HUP");
    await pod.play(1);
    pod.runner.signal("SIGHUP");
    await pod.runner.prints(/got HUP/);
    await pod.exitGame();
    await pod.play(2);
  });

  test.for(["TERM", "INT"] as const)("starts no process after SIG%s, but lets the match finish", async (signal) => {
    const pod = await RunnerPod.start(`trap 'echo got ${signal}' ${signal}`);
    await pod.play(1);
    pod.runner.signal(`SIG${signal}`);
    await pod.runner.prints(/got/);
    await pod.exitGame();
    await pod.exitsWith(0);
  });

  test("kills a game after the grace period, and its server is shut down", async () => {
    const pod = await RunnerPod.start(IGNORES_STOP, 2);
    await pod.play(1);
    const started = performance.now();
    await pod.call("/shutdown");
    await pod.exitsWith(137);
    expect(performance.now() - started).toBeGreaterThan(2000);
    await pod.reaches("Shutdown", 2);
  });

  test("sends one SIGTERM if the Pod ends while the game is stopping", async () => {
    const pod = await RunnerPod.start(IGNORES_STOP, 2);
    await pod.play(1);
    await pod.call("/shutdown");
    await pod.runner.prints(/got TERM/);
    pod.runner.signal("SIGTERM");
    await pod.exitsWith(137);
    expect(pod.runner.out.match(/got TERM/g)).toHaveLength(1);
  });

  test("says so when its reports keep failing", async () => {
    const pod = await RunnerPod.start();
    await pod.killSidecar();
    await pod.runner.prints(/cannot report to the SDK server at 127.0.0.1:\d+.*refused/);
  });

  test("fills in only the variables that the container lacks", async () => {
    const env = { STADION_DEFAULT_PORT: "7", STADION_DEFAULT_TMPDIR: "/a", TMPDIR: "/b", URL: "x:$(PORT)" };
    const pod = await RunnerPod.start('echo "[$1 $PORT $URL $TMPDIR]"', 30, { args: ["-p$(PORT)"], env });
    await pod.runner.prints(/\[-p7 7 x:7 \/b]/);
  });

  test("names a command that it cannot start", async () => {
    const result = await run(join(root, "runner"), ["run", "30", "no-such-game"]);
    expect(result).toMatchObject({ code: 127, err: expect.stringContaining("no-such-game") });
  });

  const stopping = async (pod: RunnerPod): Promise<void> => {
    await pod.call("/shutdown");
    await pod.runner.prints(/got TERM/);
  };
  const exiting = (pod: RunnerPod): Promise<void> => pod.exitGame();
  const nothing = async (): Promise<void> => {};
  type Step = (pod: RunnerPod) => Promise<unknown>;

  test.for<[string, Step, Step, Step]>([
    ["during a match", nothing, nothing, (pod) => stopping(pod).then(() => pod.exitGame())],
    [
      "before the reset is stored",
      (pod) => {
        proxy.cut();
        return pod.call("/shutdown");
      },
      async () => proxy.restore(),
      (pod) => pod.runner.prints(/got TERM/).then(() => pod.exitGame()),
    ],
    ["while the game stops", stopping, nothing, (pod) => pod.call("/ready").then(() => pod.exitGame())],
    ["while the stopped game exits", stopping, exiting, nothing],
    ["while the game exits by itself", nothing, exiting, nothing],
    ["while the next process loads", (pod) => pod.exitGame().then(() => pod.starts(2)), nothing, nothing],
  ])("carries on after a restart of the sidecar %s", async ([, before, meanwhile, after]) => {
    const pod = await RunnerPod.start(IGNORES_STOP);
    await pod.play(1);
    await before(pod);
    await pod.killSidecar();
    await meanwhile(pod);
    await pod.startSidecar();
    await after(pod);
    await pod.starts(2);
    await pod.reaches("Scheduled", 2);
    await pod.play(2);
    await pod.exitGame();
    await pod.play(3);
  });

  test("a sidecar that has lost its journal while the game stops shuts the server down", async () => {
    const pod = await RunnerPod.start(IGNORES_STOP);
    await pod.play(1);
    await stopping(pod);
    await pod.killSidecar();
    rmSync(join(pod.folder, "state.json"));
    await pod.startSidecar();
    await pod.reaches("Shutdown", 2);
    await pod.exitGame();
    await pod.exitsWith(0);
  });

  describe("with an SDK server that responds with 404", () => {
    async function withoutRoute(): Promise<RunnerPod> {
      const pod = await RunnerPod.start();
      await pod.play(1);
      await pod.killSidecar();
      await pod.startSidecar("--local");
      const response = await fetch(`http://127.0.0.1:${pod.httpPort}/stadion/runner?run=1`, { method: "POST" });
      expect(response.status).toBe(404);
      // Longer than the runner's longest pause.
      await new Promise((resolve) => setTimeout(resolve, 1500));
      return pod;
    }

    test("lets the match finish, and ends with it", async () => {
      const pod = await withoutRoute();
      await pod.exitGame();
      await pod.exitsWith(0);
    });

    test("reuses the server again after an upgrade", async () => {
      const pod = await withoutRoute();
      await pod.killSidecar();
      await pod.startSidecar();
      await pod.call("/shutdown");
      await pod.play(2);
    });
  });

  test("a call on a connection of the last run does not reach the next match", async () => {
    const pod = await RunnerPod.start();
    await pod.play(1);
    const late = connect(pod.httpPort, "127.0.0.1").on("error", () => {});
    const closed = new Promise((resolve) => late.resume().once("close", resolve));
    await once(late, "connect");
    late.write("POST /shutdown HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n{");
    const states: unknown[] = [];
    const sdk = await pod.sidecar.client();
    sdk.watchGameServer(
      ({ status }) => states.push(status?.state),
      () => {},
    );
    await eventually(() => expect(states).toEqual(["Allocated"]));
    await pod.exitGame();
    await pod.play(2);
    late.write("}");
    await closed;
    await pod.call("/health");
    await pod.reaches("Allocated", 2);
    expect(states).toEqual(["Allocated", "Shutdown"]);
  });
});
