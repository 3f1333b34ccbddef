/** One run of `launch-day`'s comparison, in the cluster's network: `launch-client.ts SYSTEM SERVERS [PROFILE_FOLDER]`. Prints a `LaunchResult`. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "#kube/api-client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { ApiServer } from "#tests/kubernetes/agreement/api-server.ts";
import { PodCluster } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { GAME, matchmakerAccount } from "#tests/kubernetes/rig/objects.ts";
import { accountKubeconfig } from "#tests/kubernetes/rig/permissions.ts";
import { SimulatedNodes } from "#tests/kubernetes/rig/simulated-nodes.ts";
import { median } from "../figure.ts";
import { profileApiServer } from "./api-server-profile.ts";
import { Callers } from "./callers.ts";
import { apiRequests, cpuMsByProgram } from "./cluster-usage.ts";
import { CHURN_MATCHES, LaunchSteps } from "./launch-steps.ts";
import { installSystem } from "./systems.ts";
import { countsSince, formatCounts, total } from "./usage.ts";

export type LaunchResult = Readonly<
  Record<
    "scaleUpMs" | "allocationMs" | "refusals" | "matchCpuMs" | "matchRequests" | "rolloutMs" | "scaleDownMs",
    number
  >
>;

/** Lets deferred writes, such as Events, count for their own phase. */
const SETTLE_MS = 3000;
/** Kubernetes' garbage collector looks for new kinds this often. Until then, it reads the owner of each Pod. */
const DISCOVERY_MS = 30_000;
const SETTINGS = ["agones.extensions.replicas=2", "agones.allocator.install=true", "agones.allocator.replicas=2"];
/** The simulation binds the Pods, so the cluster's scheduler must leave them alone. */
const SIMULATED_GAME = {
  ...GAME,
  template: { ...GAME.template, spec: { ...GAME.template.spec, schedulerName: "simulated" } },
};

const [system = "", servers, profile] = process.argv.slice(2);
const size = Number(servers);
const cluster = await PodCluster.connect();
const kubeconfig = cluster.sandbox.path("kubeconfig");
await installSystem(cluster, system, ...SETTINGS);
await cluster.apply(...matchmakerAccount("matchmaker"));
const account = await accountKubeconfig(
  new ApiServer(system, kubeconfig),
  "default",
  "matchmaker",
  cluster.sandbox.folder,
);
const client = createClient(httpsTransport(await kubeconfigAccess(kubeconfig, { clock }), { connections: 64 }));

/** Runs `work`, which handles `count` servers. */
async function phase(name: string, count: number, work: () => Promise<unknown>) {
  const [requestsBefore, cpuBefore, ownCpu] = [await apiRequests(cluster), cpuMsByProgram(cluster), process.cpuUsage()];
  const started = performance.now();
  const working = work().then(() => performance.now() - started);
  if (profile) await profileApiServer(kubeconfig, join(profile, `${system}-${name}-at-${size}`), working);
  const ms = await working;
  await sleep(SETTLE_MS);
  const { user, system: kernel } = process.cpuUsage(ownCpu);
  const cpuMs = new Map(countsSince(cpuBefore, cpuMsByProgram(cluster))).set("benchmark", (user + kernel) / 1000);
  const requests = countsSince(requestsBefore, await apiRequests(cluster));
  console.error(`${system}, ${name}: ${count} in ${(ms / 1000).toFixed(1)} s. For each:`);
  console.error(`    ${(total(requests) / count).toFixed(2)} requests: ${formatCounts(requests, count)}`);
  console.error(`    CPU ms: ${formatCounts(cpuMs, count)}`);
  return { ms, requests: total(requests) / count, apiServerMs: (cpuMs.get("kube-apiserver") ?? 0) / count };
}

async function measure(): Promise<LaunchResult> {
  await using nodes = await SimulatedNodes.start(client, size);
  using _heartbeats = await nodes.joinCluster();
  const steps = new LaunchSteps(client, nodes, size);
  await sleep(DISCOVERY_MS);
  const scaleUp = await phase("scale-up", size, () => steps.scaleUp(SIMULATED_GAME));
  using callers = await Callers.aggregated(account);
  const allocations: number[] = [];
  let refusals = 0;
  const churn = await phase("churn", CHURN_MATCHES, async () => (refusals = await steps.churn(callers, allocations)));
  // The last release is the baseline only for allocations.
  const goesOn = system !== "released";
  return {
    scaleUpMs: scaleUp.ms,
    allocationMs: median(allocations),
    refusals,
    matchCpuMs: churn.apiServerMs,
    matchRequests: churn.requests,
    rolloutMs: goesOn ? (await phase("rollout", size, () => steps.rollOut())).ms : 0,
    scaleDownMs: goesOn ? (await phase("scale-down", size, () => steps.scaleDown())).ms : 0,
  };
}

console.log(JSON.stringify(await measure()));
process.exit(0);
