/** The node SDK server as a process, with the embedded API server and one game, whose Pod has the address 127.0.0.1. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer, GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { createClient } from "#kube/api-client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { buildPod } from "#rules/pod/pod.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { startEmbedded } from "#tests/kubernetes/rig/embedded.ts";
import { Program } from "#tests/process-harness/program.ts";

/** The forwarder has the same ports on 127.0.0.1. */
export const SERVER_HOST = "127.0.0.2";

const SET = { apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "set", uid: "1", controller: true };

export interface NodeWithGame extends AsyncDisposable {
  start(): Promise<void>;
  stop(signal: NodeJS.Signals): Promise<void>;
  setState(state: string): Promise<unknown>;
  startHealthChecks(): Promise<unknown>;
  get(): Promise<GameServer>;
}

export async function startNodeWithGame(
  home: string,
  { grpcPort, httpPort }: { readonly grpcPort: number; readonly httpPort: number },
  spec: Partial<GameServerSpec>,
): Promise<NodeWithGame> {
  const api = await startEmbedded(home, "1");
  const transport = httpsTransport(await kubeconfigAccess(api.kubeconfig, { clock }));
  const client = createClient(transport);
  const containers = [{ name: "game", image: "game", command: ["game"] }];
  const created = await client.create(GAMESERVERS, {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name: "game", namespace: "default", annotations: { [SDK_SERVER_KEY]: "node" }, ownerReferences: [SET] },
    spec: { ...spec, template: { spec: { nodeName: "here", containers } } },
  });
  const sidecar = { image: "sdk", requestsRateLimit: "0s" };
  const pod = await client.create(
    PODS,
    buildPod(created, { gates: featureGates(), version: "1", sidecar, nodeSdkHost: () => SERVER_HOST }),
  );
  const setState = (state: string) =>
    client.patch(GAMESERVERS, "default", "game", { type: "merge", patch: { status: { state, nodeName: "here" } } });
  await setState("Scheduled");
  const placed = await client.updateStatus(PODS, {
    ...pod,
    status: { phase: "Running", podIPs: [{ ip: "127.0.0.1" }] },
  });
  const running = { name: "game", image: "game", imageID: "", ready: true, restartCount: 0, state: { running: {} } };

  let server: Program | undefined;
  const stop = async (signal: NodeJS.Signals) => {
    server?.signal(signal);
    await server?.ended;
  };
  return {
    start: async () => {
      server = new Program(process.execPath, [
        join(import.meta.dirname, "../../../dist/node-sdk-server.mjs"),
        "--node-name=here",
        `--state-dir=${home}`,
        `--kubeconfig=${api.kubeconfig}`,
        `--listen-address=${SERVER_HOST}`,
        ...[`--grpc-port=${grpcPort}`, `--http-port=${httpPort}`, "--health-port=0"],
        "--calls-per-second=10000",
      ]);
      const started = server;
      // `prints` would need Vitest, which a benchmark does not have.
      while (!/is listening/.test(started.out + started.err)) {
        assert(started.isRunning, started.err);
        await sleep(20);
      }
    },
    stop,
    setState,
    startHealthChecks: () =>
      client.updateStatus(PODS, { ...placed, status: { ...placed.status, containerStatuses: [running] } }),
    get: () => client.get(GAMESERVERS, "default", "game"),
    [Symbol.asyncDispose]: async () => {
      await stop("SIGKILL");
      await transport.close();
      await api.stop();
    },
  };
}
