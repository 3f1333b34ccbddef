/**
 * The runner and the sidecar as processes. The game is a shell script, and the test makes its SDK calls.
 *
 * @module-tag slow
 */
import { once } from "node:events";
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { startEmbedded } from "#tests/kubernetes/rig/embedded.ts";
import { CutProxy } from "#tests/process-harness/cut-proxy.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Program, run } from "#tests/process-harness/program.ts";
import { SdkServerProgram } from "#tests/process-harness/sdk-server.ts";
import packageJson from "../../../package.json" with { type: "json" };
import { compileRunner, goVersion } from "../../../tools/images/runner.ts";

/** Root could remove read-only files anyway. */
const AS_USER = process.getuid?.() === 0 ? ["setpriv", "--reuid=4321", "--regid=4321", "--clear-groups"] : [];
const SET = { apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "set", uid: "1", controller: true };
const IGNORES_STOP = "trap 'echo got TERM' TERM";

const stack = new AsyncDisposableStack();
let root: string;
let client: Client;
let proxy: CutProxy;

/** A GameServer with the processes of its Pod. */
class ReusingPod {
  readonly name = crypto.randomUUID();
  readonly folder = mkdtempSync(join(root, "pod-"));
  runner!: Program;
  sidecar!: SdkServerProgram;
  grpcPort = 0;
  httpPort = 0;

  /** The game runs `script`, and then waits. SIGUSR2 makes it exit with 0. */
  static async start(script = ":", graceSeconds = 30): Promise<ReusingPod> {
    const pod = new ReusingPod();
    await client.create(GAMESERVERS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServer",
      metadata: { name: pod.name, namespace: "default", ownerReferences: [SET] },
      spec: {
        reuse: { maxMatches: 100 },
        health: { disabled: true },
        template: { spec: { containers: [{ name: "game", image: "game:1" }] } },
      },
    });
    await pod.setState("Scheduled");
    [pod.grpcPort, pod.httpPort] = [await freePort(), await freePort()];
    await pod.startSidecar();
    chmodSync(pod.folder, 0o777);
    expect(await run(join(root, "runner"), ["install", pod.folder])).toMatchObject({ code: 0 });
    const game = `trap 'exit 0' USR2; ${script}; echo game $$; while :; do sleep 0.05; done`;
    const [file = "", ...args] = [...AS_USER, join(pod.folder, "runner"), "run", `${graceSeconds}`, "sh", "-c", game];
    pod.runner = new Program(file, args, { cwd: pod.folder, env: { AGONES_SDK_HTTP_PORT: `${pod.httpPort}` } });
    onTestFinished(async () => {
      proxy.restore();
      if (!pod.runner.isRunning) return;
      pod.runner.signal("SIGTERM");
      await eventually(() => {
        pod.runner.signal("SIGUSR2");
        expect(pod.runner.isRunning).toBe(false);
      });
    });
    return pod;
  }

  async startSidecar(...flags: readonly string[]): Promise<void> {
    const ports = [`--grpc-port=${this.grpcPort}`, `--http-port=${this.httpPort}`, "--health-port=0"];
    const sidecar = new SdkServerProgram([...ports, ...flags], {
      GAMESERVER_NAME: this.name,
      POD_NAMESPACE: "default",
      KUBECONFIG: join(root, "through-proxy"),
      STATE_FILE: join(this.folder, "state.json"),
      REQUESTS_RATE_LIMIT: "10ms",
    });
    onTestFinished(() => sidecar[Symbol.asyncDispose]());
    this.sidecar = sidecar;
    await sidecar.ports();
  }

  killSidecar(): Promise<void> {
    return this.sidecar[Symbol.asyncDispose]();
  }

  /** The process IDs that the script has printed after `word`. */
  pids(word = "game"): number[] {
    return [...this.runner.out.matchAll(new RegExp(`^${word} (\\d+)$`, "gm"))].map(([, pid]) => Number(pid));
  }

  async call(path: string): Promise<void> {
    const response = await fetch(`http://127.0.0.1:${this.httpPort}${path}`, {
      method: "POST",
      body: "{}",
      headers: { connection: "close" },
    });
    expect(response.status, await response.text()).toBe(200);
  }

  stored(): Promise<GameServer> {
    return client.get(GAMESERVERS, "default", this.name);
  }

  async setState(state: GameServerState): Promise<void> {
    await client.patch(GAMESERVERS, "default", this.name, { type: "merge", patch: { status: { state } } });
  }

  reaches(state: GameServerState, number: number): Promise<void> {
    return eventually(async () => {
      const server = await this.stored();
      expect([server.status?.state, runOf(server)]).toEqual([state, number]);
    });
  }

  starts(number: number): Promise<void> {
    return eventually(() => expect(this.pids(), this.runner.err).toHaveLength(number));
  }

  /** Waits for the process of that run, and takes it into a match. */
  async play(number: number): Promise<void> {
    await this.starts(number);
    await this.call("/ready");
    await this.reaches("RequestReady", number);
    await this.setState("Ready");
    await this.call("/allocate");
    await this.reaches("Allocated", number);
  }

  async exitGame(): Promise<void> {
    const pid = this.pids().at(-1) as number;
    process.kill(pid, "SIGUSR2");
    await eventually(() => expect(isAlive(pid)).toBe(false));
  }

  async exitsWith(code: number, games = 1): Promise<void> {
    expect([(await this.runner.ended).code, this.pids().length], this.runner.err).toEqual([code, games]);
  }
}

/** Also true for a process that nobody has reaped. */
const isAlive = (pid: number): boolean => existsSync(`/proc/${pid}`);

describe.runIf(process.platform === "linux" && goVersion())("the runner", { timeout: 90_000 }, () => {
  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), "stadion-runner-"));
    stack.defer(() => rmSync(root, { recursive: true }));
    chmodSync(root, 0o711);
    compileRunner(join(root, "runner"));
    const api = await startEmbedded(mkdtempSync(join(root, "api-")), packageJson.version);
    stack.defer(() => api.stop());
    const access = await kubeconfigAccess(api.kubeconfig, { clock });
    client = createClient(stack.adopt(httpsTransport(access), (transport) => transport.close()));
    proxy = stack.use(await CutProxy.open(Number(new URL(access.server).port)));
    const proxied = readFileSync(api.kubeconfig, "utf8").replace(access.server, `https://127.0.0.1:${proxy.port}`);
    writeFileSync(join(root, "through-proxy"), proxied, { mode: 0o600 });
  }, 300_000);
  afterAll(() => stack.disposeAsync());

  test("keeps a game that calls Shutdown() on the Pod's SIGTERM from being reset", async () => {
    const pod = await ReusingPod.start(IGNORES_STOP);
    await pod.play(1);
    pod.runner.signal("SIGTERM");
    await eventually(() => expect(pod.runner.out).toContain("got TERM"));
    await pod.call("/shutdown");
    await pod.reaches("Shutdown", 1);
  });

  test("starts the next process after Shutdown() or exit code 0, and ends with the code of a crash", async () => {
    const pod = await ReusingPod.start("trap 'exit 3' USR1");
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

  test("kills detached children and their children before the next process starts", async () => {
    const child = `trap "" TERM; sleep 600 & echo child $!; echo child $$; wait`;
    const pod = await ReusingPod.start(`(setsid sh -c '${child}' &); (true & echo orphan $!)`);
    await pod.play(1);
    await eventually(() => expect(pod.pids("child").filter(isAlive)).toHaveLength(2));
    await eventually(() => expect(pod.pids("orphan").map(isAlive)).toEqual([false]));
    const children = pod.pids("child");
    await pod.call("/shutdown");
    await pod.starts(2);
    expect(children.filter(isAlive)).toEqual([]);
  });

  test("empties TMPDIR, also of read-only folders, and follows no link out of it", async () => {
    const pod = await ReusingPod.start(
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
    const pod = await ReusingPod.start();
    await pod.play(1);
    chmodSync(pod.folder, 0o555);
    onTestFinished(() => chmodSync(pod.folder, 0o777));
    await pod.exitGame();
    await pod.exitsWith(0);
    expect(pod.runner.err).toContain("cannot clean up after run 1");
  });

  test("passes a signal on, and is not stopped by a game that signals its own process group", async () => {
    const pod = await ReusingPod.start("trap '' TERM; trap 'echo got HUP; kill 0' HUP");
    await pod.play(1);
    pod.runner.signal("SIGHUP");
    await pod.runner.prints(/got HUP/);
    await pod.exitGame();
    await pod.play(2);
  });

  test.for(["TERM", "INT"] as const)("starts no process after SIG%s, but lets the match finish", async (signal) => {
    const pod = await ReusingPod.start(`trap 'echo got ${signal}' ${signal}`);
    await pod.play(1);
    pod.runner.signal(`SIG${signal}`);
    await pod.runner.prints(/got/);
    await pod.exitGame();
    await pod.exitsWith(0);
  });

  test("kills a game after the grace period, and its server is shut down", async () => {
    const pod = await ReusingPod.start(IGNORES_STOP, 2);
    await pod.play(1);
    const started = performance.now();
    await pod.call("/shutdown");
    await pod.exitsWith(137);
    expect(performance.now() - started).toBeGreaterThan(2000);
    await pod.reaches("Shutdown", 2);
  });

  test("sends one SIGTERM if the Pod ends while the game is stopping", async () => {
    const pod = await ReusingPod.start(IGNORES_STOP, 2);
    await pod.play(1);
    await pod.call("/shutdown");
    await pod.runner.prints(/got TERM/);
    pod.runner.signal("SIGTERM");
    await pod.exitsWith(137);
    expect(pod.runner.out.match(/got TERM/g)).toHaveLength(1);
  });

  test("names a command that it cannot start", async () => {
    const result = await run(join(root, "runner"), ["run", "30", "no-such-game"]);
    expect(result).toMatchObject({ code: 127, err: expect.stringContaining("no-such-game") });
  });

  const stopping = async (pod: ReusingPod): Promise<void> => {
    await pod.call("/shutdown");
    await pod.runner.prints(/got TERM/);
  };
  const exiting = (pod: ReusingPod): Promise<void> => pod.exitGame();
  const nothing = async (): Promise<void> => {};
  type Step = (pod: ReusingPod) => Promise<unknown>;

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
    const pod = await ReusingPod.start(IGNORES_STOP);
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
    const pod = await ReusingPod.start(IGNORES_STOP);
    await pod.play(1);
    await stopping(pod);
    await pod.killSidecar();
    rmSync(join(pod.folder, "state.json"));
    await pod.startSidecar();
    await pod.reaches("Shutdown", 2);
    await pod.exitGame();
    await pod.exitsWith(0);
  });

  describe("with an SDK server that responds with 404, like that of 0.3.0", () => {
    async function withoutRoute(): Promise<ReusingPod> {
      const pod = await ReusingPod.start();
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
    const pod = await ReusingPod.start();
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
