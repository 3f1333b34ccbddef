/** The three ways to run the SDK server, each with the GameServer that the scenarios expect. */
import { expect } from "vitest";
import { type Cluster, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { gameSpec } from "#tests/process-harness/manifests.ts";
import { readProcess } from "#tests/process-harness/processes.ts";
import { SdkServerProgram } from "#tests/process-harness/sdk-server.ts";
import { SlowLoad } from "#tests/process-harness/slow-load.ts";
import type { Outcome, Subject } from "./sequences.ts";
import type { Environment } from "./workspace.ts";

export interface SdkServer extends AsyncDisposable {
  /** Known before `start()`, so that a client can start first. */
  readonly env: Environment;
  start(): Promise<Subject>;
  /** Sends SIGKILL and waits for the exit. Call `start()` afterwards. */
  kill(): Promise<void>;
  /** Reads `/gameserver`, for a server that the test process cannot call itself. */
  getGameServer?(): Promise<unknown>;
  /** Checks what the client's calls left behind. */
  verify(outcome: Outcome): Promise<void>;
}

/** `recorded` lists the requests that local mode must see. */
type Mode = (cluster: Cluster, recorded?: string) => Promise<SdkServer>;

export const MODES: Readonly<Record<string, Mode>> = {
  "local mode": (_, recorded) => localMode(recorded),
  "node agent": nodeAgent,
  sidecar: (cluster) => sidecar(cluster),
};

/** A sidecar that does not finish loading until a client has connected to it. */
export const loadingSidecar = (cluster: Cluster): Promise<SdkServer> =>
  sidecar(cluster, new SlowLoad(cluster.kubeconfig));

/** A smoke run tests each scenario of a client in one mode. Consecutive values of `turn` take the modes in turn. */
export function modeTags(mode: string, turn: number, modes: readonly string[] = Object.keys(MODES)): string[] {
  return mode === modes[turn % modes.length] ? [] : ["full"];
}

const GATES = "--feature-gates=PlayerTracking=true";
const GAME_SERVERS = "/apis/agones.dev/v1/namespaces/default/gameservers";
export const SPEC = gameSpec({
  args: ["--ready=false"],
  health: { disabled: true },
  counters: { rooms: { count: 1, capacity: 10 } },
  lists: { players: { capacity: 100, values: ["test0", "test1", "test2"] } },
});

export const useConformanceCluster = (): Cluster => useCluster("--no-quick-start", GATES);

export async function localMode(recorded?: string): Promise<SdkServer> {
  const server = await standalone(recorded ? [`--test=${recorded}`, "--timeout=300"] : ["--local"]);
  return {
    ...server,
    async start() {
      await server.start();
      const response = await fetch(`http://localhost:${server.env.AGONES_SDK_HTTP_PORT}/gameserver`);
      const { object_meta } = (await response.json()) as Record<"object_meta", Readonly<Record<string, string>>>;
      const { name = "", uid = "", creation_timestamp } = object_meta;
      return { name, uid, created: Number(creation_timestamp) };
    },
    // The exit code reports whether the recorded requests were the expected ones.
    verify: server.stop,
  };
}

/** Borrows the SDK ports of a game that never changes its own state. */
async function nodeAgent(cluster: Cluster): Promise<SdkServer> {
  const subject = await createGameServer(cluster, { spec: SPEC });
  const env = await eventually(async () => {
    const { AGONES_SDK_GRPC_PORT, AGONES_SDK_HTTP_PORT } =
      readProcess(await cluster.pid(subject.name))?.environment ?? {};
    // A process shows no environment during exec.
    if (!AGONES_SDK_GRPC_PORT || !AGONES_SDK_HTTP_PORT) throw new Error(`${subject.name} has no SDK ports yet`);
    return { AGONES_SDK_GRPC_PORT, AGONES_SDK_HTTP_PORT };
  });
  return {
    env,
    // The supervisor starts and restarts the agent.
    start: async () => subject,
    async kill() {
      const { pid } = cluster.part("node-agent");
      process.kill(pid, "SIGKILL");
      // The main thread turns into a zombie before the other threads have released the sockets.
      await eventually(() => expect(() => process.kill(pid, 0)).toThrow(), { every: 10 });
    },
    verify: (outcome) => expectStored(cluster, subject.name, outcome),
    async [Symbol.asyncDispose]() {
      await cluster.ask({ method: "DELETE", path: `${GAME_SERVERS}/${subject.name}` });
    },
  };
}

/** Serves a development GameServer, which has no Pod, through the cluster's HTTPS API. */
async function sidecar(cluster: Cluster, loading?: SlowLoad): Promise<SdkServer> {
  const subject = await createGameServer(
    cluster,
    {
      spec: { ...SPEC, ports: [{ name: "default", portPolicy: "Static", hostPort: 7777, containerPort: 7777 }] },
      status: { state: "Scheduled", address: "127.0.0.1", ports: [{ name: "default", port: 7777 }] },
    },
    { "agones.dev/dev-address": "127.0.0.1" },
  );
  const server = await standalone([], {
    GAMESERVER_NAME: subject.name,
    POD_NAMESPACE: "default",
    KUBECONFIG: loading?.file ?? cluster.kubeconfig,
  });
  return {
    ...server,
    async start() {
      await Promise.all([server.start(), loading?.endAfterConnection(Object.values(server.env).map(Number))]);
      return subject;
    },
    verify: (outcome) => expectStored(cluster, subject.name, outcome).then(server.stop),
  };
}

interface Standalone extends Omit<SdkServer, "start" | "verify"> {
  start(): Promise<void>;
  /** Sends SIGTERM and expects exit code 0. */
  stop(): Promise<void>;
}

async function standalone(flags: readonly string[], env?: Environment): Promise<Standalone> {
  const [grpc, http] = [await reservePort(), await reservePort()];
  let program: SdkServerProgram | undefined;
  const kill = async (): Promise<void> => program?.[Symbol.asyncDispose]();
  return {
    env: { AGONES_SDK_GRPC_PORT: String(grpc), AGONES_SDK_HTTP_PORT: String(http) },
    async start() {
      program = new SdkServerProgram(
        [`--grpc-port=${grpc}`, `--http-port=${http}`, "--health-port=0", GATES, ...flags],
        env,
      );
      await program.ports();
    },
    async stop() {
      program?.signal("SIGTERM");
      expect((await program?.ended)?.code, `${program?.out}${program?.err}`).toBe(0);
    },
    kill,
    [Symbol.asyncDispose]: kill,
  };
}

const reservedPorts = new Set<number>();

/** A port that no concurrent test takes while its server is down. The two workers use odd and even ports. */
export async function reservePort(): Promise<number> {
  const port = await freePort();
  if (reservedPorts.has(port) || port % 2 !== Number(process.env.VITEST_POOL_ID) % 2) return reservePort();
  reservedPorts.add(port);
  return port;
}

async function createGameServer(cluster: Cluster, fields: object, annotations = {}): Promise<Subject> {
  const name = `game-${crypto.randomUUID().slice(0, 8)}`;
  const body = { apiVersion: "agones.dev/v1", kind: "GameServer", metadata: { name, annotations }, ...fields };
  expect(await cluster.ask({ method: "POST", path: GAME_SERVERS, body })).toMatchObject({ code: 201 });
  const { uid = "", creationTimestamp } = (await cluster.server(name, "Scheduled")).metadata;
  return { name, uid, created: Date.parse(creationTimestamp ?? "") / 1000 };
}

function expectStored(cluster: Cluster, name: string, { state, ...counts }: Outcome): Promise<void> {
  return eventually(async () => {
    const stored = (await cluster.gameServers()).find(({ metadata }) => metadata.name === name);
    expect(stored?.status?.state).toBe(state);
    if (stored) expect(stored.status).toMatchObject(counts);
  });
}
