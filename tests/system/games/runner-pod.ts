import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import type { GameServer, GameServerSpec, GameServerState } from "#api/agones/gameserver/gameserver.ts";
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

export let root: string;
export let client: Client;
export let proxy: CutProxy;

interface PodOptions {
  readonly spec?: Partial<GameServerSpec>;
  readonly annotations?: Record<string, string>;
  readonly args?: readonly string[];
  readonly env?: Record<string, string>;
  /** A file that becomes the container's standard input. */
  readonly stdin?: string;
}

const REUSE = { reuse: { maxMatches: 100 } };

/** A GameServer with the processes of its Pod. */
export class RunnerPod {
  readonly name = crypto.randomUUID();
  readonly folder = mkdtempSync(join(root, "pod-"));
  runner!: Program;
  sidecar!: SdkServerProgram;
  grpcPort = 0;
  httpPort = 0;

  /** The game runs `script`, and then waits. SIGUSR2 makes it exit with 0. */
  static async start(
    script = ":",
    graceSeconds = 30,
    { spec = REUSE, annotations, args = [], env, stdin }: PodOptions = {},
  ): Promise<RunnerPod> {
    const pod = new RunnerPod();
    await client.create(GAMESERVERS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServer",
      metadata: { name: pod.name, namespace: "default", annotations, ownerReferences: [SET] },
      spec: {
        health: { disabled: true },
        ...spec,
        template: { spec: { containers: [{ name: "game", image: "game:1" }] } },
      },
    });
    await pod.setState("Scheduled");
    [pod.grpcPort, pod.httpPort] = [await freePort(), await freePort()];
    await pod.startSidecar();
    chmodSync(pod.folder, 0o777);
    expect(await run(join(root, "runner"), ["install", pod.folder])).toMatchObject({ code: 0 });
    const game = `trap 'exit 0' USR2; ${script}; echo game $$; while :; do sleep 0.05; done`;
    const runner = [join(pod.folder, "runner"), spec.launch ? "launch" : "run", `${graceSeconds}`];
    const redirect = stdin ? ["sh", "-c", 'exec "$@" <"$0"', stdin] : [];
    const [file = "", ...rest] = [...redirect, ...AS_USER, ...runner, "sh", "-c", game, "game", ...args];
    pod.runner = new Program(file, rest, {
      cwd: pod.folder,
      env: { TMPDIR: join(pod.folder, "tmp"), ...env, AGONES_SDK_HTTP_PORT: `${pod.httpPort}` },
    });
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

  journal(): unknown {
    return JSON.parse(readFileSync(join(this.folder, "state.json"), "utf8"));
  }

  killSidecar(): Promise<void> {
    return this.sidecar[Symbol.asyncDispose]();
  }

  /** The process IDs that the script has printed after `word`. */
  pids(word = "game"): number[] {
    return [...this.runner.out.matchAll(new RegExp(`^${word} (\\d+)$`, "gm"))].map(([, pid]) => Number(pid));
  }

  async call(path: string, method = "POST", body = {}): Promise<void> {
    const response = await fetch(`http://127.0.0.1:${this.httpPort}${path}`, {
      method,
      body: JSON.stringify(body),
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
export const isAlive = (pid: number): boolean => existsSync(`/proc/${pid}`);

export const canRun = process.platform === "linux" && goVersion() !== undefined;

/** Builds the runner, and starts an API server for the suite. */
export function useRunner(): void {
  const stack = new AsyncDisposableStack();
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
}
