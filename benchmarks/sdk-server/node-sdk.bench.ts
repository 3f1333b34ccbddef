/**
 * The node SDK server against sidecars, with real Pods on one node. Needs what `npm run test:kubernetes` needs. `STADION_PODS` sets the
 * size (default 60). The baseline of each figure is the same game with sidecars.
 *
 * Phase `direct`, with the example game:
 * - `node-sdk-ready`: time from creating a Fleet until all its servers are Ready.
 * - `node-sdk-memory`: anonymous memory of the node's server at that point, against the sum over all sidecars.
 *
 * Phase `forwarder`, with `node-localhost` and a game that uses Agones' Node.js SDK:
 * - `forwarder-ready`: the same time.
 * - `forwarder-memory`: for each game, its forwarder and its share of the node's server. The target is 4 MB.
 */
import assert from "node:assert/strict";
import type { JsonObject } from "#api/meta/json.ts";
import { agonesGameFleet, loadAgonesGame } from "#tests/kubernetes/pod-cluster/agones-game.ts";
import { INSTALL_COMMAND } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { retry, run } from "#tests/kubernetes/pod-cluster/commands.ts";
import {
  anonymousMemory,
  daemonPod,
  fleetWith,
  NODE_SDK_VALUES,
  type SdkServerMode,
} from "#tests/kubernetes/pod-cluster/node-sdk.ts";
import type { Sandbox } from "#tests/kubernetes/pod-cluster/sandbox.ts";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { type Benchmark, BenchmarkSkipped, type Figure, selectPhases } from "../figure.ts";
import { timeToReady } from "./time-to-ready.ts";

const PODS = Number(process.env.STADION_PODS ?? 60);
const FORWARDER_TARGET_MB = 4;

type FleetOf = (mode: SdkServerMode, replicas: number) => JsonObject;
type Phase = (sandbox: Sandbox, report: (progress: string) => void) => Promise<Figure[]>;

export const benchmark: Benchmark = async (report, options) => {
  const phases = selectPhases(["direct", "forwarder"], options);
  const missing = missingRequirements();
  if (missing.length > 0) throw new BenchmarkSkipped(`needs ${missing.join(", ")}`);
  return withTemporaryCluster(async (sandbox) => {
    await run(sandbox.inNetwork([...INSTALL_COMMAND, "--wait", `--set=${NODE_SDK_VALUES}`]));
    await daemonPod(sandbox);
    const figures: Figure[] = [];
    for (const phase of phases) figures.push(...(await { direct, forwarder }[phase](sandbox, report)));
    return figures;
  });
};

const direct: Phase = async (sandbox, report) => {
  const fleetOf: FleetOf = (mode, replicas) => fleetWith(mode, "arena", replicas);
  await retry(() => timeToReady(sandbox, fleetOf("node", 1)));
  report(`starting ${PODS} games without sidecars`);
  const ms = await timeToReady(sandbox, fleetOf("node", PODS));
  const mb = nodeServerMb(sandbox);
  report(`starting ${PODS} games with sidecars`);
  const sidecarMs = await timeToReady(sandbox, fleetOf("sidecar", PODS));
  return [
    { name: "node-sdk-ready", value: ms, unit: "ms", against: sidecarMs, target: 0.6 },
    { name: "node-sdk-memory", value: mb, unit: "MB", against: sidecarsMb(sandbox), target: 0.05 },
  ];
};

const forwarder: Phase = async (sandbox, report) => {
  const fleetOf: FleetOf = (sdkServer, replicas) => agonesGameFleet("arena", replicas, { sdkServer });
  await loadAgonesGame(sandbox);
  await retry(() => timeToReady(sandbox, fleetOf("node-localhost", 1)));
  report(`starting ${PODS} games with forwarders`);
  const ms = await timeToReady(sandbox, fleetOf("node-localhost", PODS));
  const mb = (totalMb(sandbox, "^/forwarder ", PODS) + nodeServerMb(sandbox)) / PODS;
  report(`starting ${PODS} games with sidecars`);
  const sidecarMs = await timeToReady(sandbox, fleetOf("sidecar", PODS));
  const sidecarMb = sidecarsMb(sandbox) / PODS;
  const target = Number((FORWARDER_TARGET_MB / sidecarMb).toFixed(3));
  return [
    { name: "forwarder-ready", value: ms, unit: "ms", against: sidecarMs, target: 0.75 },
    { name: "forwarder-memory", value: mb, unit: "MB", against: sidecarMb, target },
  ];
};

const nodeServerMb = (sandbox: Sandbox): number => totalMb(sandbox, "^node .*/app/node-sdk-server.mjs", 1);
const sidecarsMb = (sandbox: Sandbox): number => totalMb(sandbox, "^node .*/app/sdk-sidecar.cjs", PODS);

function totalMb(sandbox: Sandbox, pattern: string, processes: number): number {
  const sizes = anonymousMemory(sandbox, pattern);
  assert.equal(sizes.length, processes);
  return sizes.reduce((sum, mb) => sum + mb, 0);
}
