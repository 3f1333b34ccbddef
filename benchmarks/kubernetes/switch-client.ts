/** One run of the `switch` benchmark, in the cluster's network. Takes Stadion's chart and the number of controllers. */
import assert from "node:assert/strict";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { installAgones, sharedValues } from "#tests/kubernetes/pod-cluster/agones-release.ts";
import { PodCluster, RELEASE, SYSTEM } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { retry } from "#tests/kubernetes/pod-cluster/commands.ts";
import { bufferAutoscaler, fleet, serversOf } from "#tests/kubernetes/pod-cluster/games.ts";
import { DEFAULT_TAG } from "../../tools/images/images.ts";

const [chart = "", controllers] = process.argv.slice(2);
const values = sharedValues(Number(controllers));
const cluster = await PodCluster.connect();
let bufferSize = 1;

/** Raises the buffer by one, and returns the time until the new GameServer exists. */
async function grow(): Promise<number> {
  const began = performance.now();
  const patch = { spec: { policy: { buffer: { bufferSize: ++bufferSize } } } };
  await retry(() => cluster.client.patch(FLEETAUTOSCALERS, "default", "arena", { type: "merge", patch }));
  await retry(async () => assert((await serversOf(cluster, "arena")).length >= bufferSize));
  return performance.now() - began;
}

async function longestPause(change: Promise<unknown>): Promise<number> {
  let isDone = false;
  const done = change.then(() => cluster.untilServing()).finally(() => (isDone = true));
  const pauses: number[] = [];
  while (!isDone) pauses.push(await grow());
  await done;
  return Math.round(Math.max(...pauses, await grow()));
}

await cluster.reset();
await installAgones(cluster, values);
// The Pods never start, so that the games' own start is not measured.
const spec = { schedulingGates: [{ name: "example.com/held" }], containers: [{ name: "game", image: "none" }] };
await cluster.apply(fleet("arena", 1, { template: { spec } }), bufferAutoscaler("arena", bufferSize));
await grow();
const switchMs = await longestPause(
  cluster.helm("upgrade", RELEASE, chart, ...values, `--set=agones.image.tag=${DEFAULT_TAG}`),
);
const restartMs = await longestPause(
  cluster.kubectl("rollout", "restart", "deployment/agones-controller", `--namespace=${SYSTEM}`),
);
console.log(JSON.stringify({ switchMs, restartMs }));
process.exit();
