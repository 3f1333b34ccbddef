/**
 * Agones' Node.js SDK, the forwarder and the node SDK server as processes.
 *
 * @module-tag slow
 */
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { createClient } from "#kube/api-client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { buildPod } from "#rules/pod/pod.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { startEmbedded } from "#tests/kubernetes/rig/embedded.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Program } from "#tests/process-harness/program.ts";
import { canRun } from "../games/runner-pod.ts";
import { Forwarder, folder, SERVER_HOST, useForwarder } from "./forwarder.ts";

const SET = { apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "set", uid: "1", controller: true };

async function nodeWithGame(spec: Partial<GameServerSpec>) {
  const home = mkdtempSync(join(folder, "node-"));
  const api = await startEmbedded(home, "1");
  const transport = httpsTransport(await kubeconfigAccess(api.kubeconfig, { clock }));
  onTestFinished(() => transport.close().then(() => api.stop()));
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

  const forwarder = await Forwarder.start();
  let server: Program;
  const start = () => {
    server = new Program(process.execPath, [
      join(import.meta.dirname, "../../../dist/node-sdk-server.mjs"),
      ...[
        "--node-name=here",
        `--state-dir=${home}`,
        `--kubeconfig=${api.kubeconfig}`,
        `--listen-address=${SERVER_HOST}`,
      ],
      ...[`--grpc-port=${forwarder.grpcPort}`, `--http-port=${forwarder.httpPort}`, "--health-port=0"],
      "--calls-per-second=10000",
    ]);
    return server.prints(/is listening/);
  };
  const stop = async (signal: NodeJS.Signals) => {
    server.signal(signal);
    await server.ended;
  };
  onTestFinished(() => stop("SIGKILL"));
  await start();
  const startHealthChecks = () =>
    client.updateStatus(PODS, { ...placed, status: { ...placed.status, containerStatuses: [running] } });
  return { forwarder, start, stop, setState, startHealthChecks, get: () => client.get(GAMESERVERS, "default", "game") };
}

describe.runIf(canRun)("behind the forwarder", () => {
  useForwarder();

  test("a game keeps its streams through a restart and a crash, and is Unhealthy if it hangs in one", async () => {
    const node = await nodeWithGame({
      health: { initialDelaySeconds: 1, periodSeconds: 1, failureThreshold: 1 },
      counters: { kills: { count: 0n, capacity: 1_000_000n } },
    });
    const { forwarder } = node;
    const port = await freePort();
    const env = { PORT: `${port}`, AGONES_SDK_GRPC_PORT: `${forwarder.grpcPort}` };
    await using game = new Program(
      process.execPath,
      [join(import.meta.dirname, "../host/streaming-game.mjs"), "exit"],
      { env },
    );
    await eventually(async () => expect((await node.get()).status?.state).toBe("RequestReady"));

    const results: boolean[] = [];
    let isCounting = true;
    const counting = (async () => {
      while (isCounting) results.push((await forwarder.rest("PATCH /v1beta1/counters/kills", '{"countDiff":1}')).ok);
    })();
    for (const [signal, state] of [
      ["SIGTERM", "Ready"],
      ["SIGKILL", "Allocated"],
    ] as const) {
      await node.stop(signal);
      await node.setState(state);
      await node.start();
      await eventually(async () => expect(await askUdp({ address: "127.0.0.1", port }, "STATE")).toBe(state));
    }
    isCounting = false;
    await counting;

    game.signal("SIGSTOP");
    await node.stop("SIGTERM");
    await node.startHealthChecks();
    await node.start();
    await eventually(async () => expect((await node.get()).status?.state).toBe("Unhealthy"));
    const { status } = await node.get();
    const acknowledged = results.filter(Boolean).length;
    expect(results.length - acknowledged).toBeLessThanOrEqual(2);
    expect(status?.counters?.kills?.count).toBeGreaterThanOrEqual(acknowledged);
    expect(status?.counters?.kills?.count).toBeLessThanOrEqual(results.length);
    expect(game.isRunning).toBe(true);
  });

  test("a Ready() that was held undoes no allocation from the outage, but ends an earlier match", async () => {
    const { forwarder, ...node } = await nodeWithGame({ health: { disabled: true } });
    for (const state of ["Allocated", "RequestReady"]) {
      await node.stop("SIGTERM");
      const held = [forwarder.grpc("Ready", "").status, forwarder.rest("POST /ready").then(({ status }) => status)];
      await node.setState("Allocated");
      await node.start();
      expect(await Promise.all(held)).toEqual([0, 200]);
      await node.stop("SIGTERM");
      expect((await node.get()).status?.state).toBe(state);
    }
  });

  test("another container's streams survive a crash in each run, and end with that run", async () => {
    const { forwarder, ...node } = await nodeWithGame({ reuse: { maxMatches: 5 }, health: { disabled: true } });
    for (const run of [1, 2]) {
      const [watch, health] = [forwarder.grpc("WatchGameServer", ""), forwarder.grpc("Health")];
      const webSocket = new WebSocket(`ws://127.0.0.1:${forwarder.httpPort}/watch/gameserver`);
      await Promise.all([once(watch.stream, "data"), once(webSocket, "message")]);
      await Promise.all([node.stop("SIGKILL"), new Promise((resolve) => webSocket.addEventListener("close", resolve))]);
      const allocation = forwarder.grpc("Allocate", "");
      await node.start();
      expect(await allocation.status).toBe(0);
      await eventually(() => expect(watch.received()).toContain("Allocated"));
      await eventually(async () =>
        expect(await (await forwarder.rest(`POST /stadion/runner?run=${run}&exitCode=0`)).text()).toBe("start"),
      );
      expect([await watch.status, await health.status]).toEqual([0, 14]);
      expect(watch.received().split("Allocated").at(-1)).not.toContain("Scheduled");
    }
  });
});
