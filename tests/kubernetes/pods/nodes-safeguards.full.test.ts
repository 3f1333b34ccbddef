/** A fleet without safeguards beside one with them, and a bad node, on real Pods. */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { avoidedNodesOf } from "#rules/pod/avoided-nodes.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { SPOT_TAINT } from "#tests/controller-harness/node-changes.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, fleet, serversOf, untilReady } from "../pod-cluster/games.ts";
import { startWorkers } from "../pod-cluster/start.ts";

const cluster = await PodCluster.connect();
const allocate = apiAllocator(cluster);
const FLEET_NAMES = ["guarded", "plain"];

async function stadion(...args: string[]): Promise<string> {
  const { out, err } = await startCommand(["--kubeconfig", cluster.sandbox.path("kubeconfig"), ...args]).ended;
  return [out, err].flat().join("\n");
}

/** Applies a fleet of the example game, which crashes at start on `badNode`. */
function applyFleet(name: string, replicas: number, badNode = "none", scheduling = "Distributed"): Promise<void> {
  const example = fleet(name, replicas);
  const [game] = (example as unknown as Fleet).spec.template.spec.template.spec.containers;
  const prelude = encodeURIComponent(`if (process.env.NODE_NAME === "${badNode}") process.exit(1)`);
  const command = ["node", `--import=data:text/javascript,${prelude}`, "/app/simple-game-server.mjs"];
  const env = [{ name: "NODE_NAME", valueFrom: { fieldRef: { fieldPath: "spec.nodeName" } } }];
  const template = {
    spec: { template: { spec: { containers: [{ ...game, command, env } as unknown as JsonObject] } } },
  };
  return cluster.apply(applyMergePatch(example, { spec: { scheduling, template } }) as JsonObject);
}

const untilRollout = (name: string, phase: string, readyReplicas: number): Promise<void> =>
  retry(async () => {
    const { status } = await cluster.client.get(FLEETS, "default", name);
    expect(status).toMatchObject({ readyReplicas, rollout: { phase } });
  });

const setSafeguards = (value: boolean) =>
  cluster.kubectl("annotate", "--overwrite", "fleet/plain", `stadion.dev/safeguards=${value}`);

beforeAll(async () => {
  await cluster.reset();
  await startWorkers(cluster.sandbox, 2);
  await cluster.install("agones.ping.install=false,agones.allocator.install=false");
  await cluster.kubectl("cordon", "worker-2");
});
afterEach(() => cluster.kubectl("delete", "fleets", "--all"));
afterAll(() => cluster.reset());

test("without safeguards, a broken build costs a server, and a terminating node is a last resort", async () => {
  for (const name of FLEET_NAMES) await applyFleet(name, 3);
  for (const name of FLEET_NAMES) await untilRollout(name, "Complete", 3);
  const match = await retry(() => allocate("plain"));
  await setSafeguards(false);

  for (const name of FLEET_NAMES) await applyFleet(name, 3, "worker-1");
  await untilRollout("plain", "Blocked", 1);
  await untilRollout("guarded", "Blocked", 3);
  expect(await stadion("why", "plain")).toContain("retrying at once");
  for (const name of FLEET_NAMES) await stadion("rollout", "undo", name);
  await untilRollout("plain", "Complete", 2);

  await cluster.kubectl("taint", "node", "worker-1", `${SPOT_TAINT}:NoSchedule`);
  await retry(async () => expect(await stadion("status")).toContain("only as a last resort (node is terminating)"));
  await expect(allocate("guarded")).rejects.toThrow("UnAllocated");
  await expect(allocate("plain", { waitSeconds: 1 })).rejects.toThrow("UnAllocated");
  const late = await allocate("plain");
  await retry(async () => expect(await stadion("status")).toContain("can wait or try another cluster"));
  await setSafeguards(true);
  await untilReady(cluster, "plain", 0);
  for (const each of [match, late]) await assertPlaying(cluster, each);
  await cluster.kubectl("taint", "node", "worker-1", `${SPOT_TAINT}-`);
});

test("a fleet grows although every game crashes on its emptiest node", async () => {
  await applyFleet("arena", 3, "worker-2");
  await untilReady(cluster, "arena", 3);
  await cluster.kubectl("uncordon", "worker-2");
  await cluster.kubectl("scale", "fleet/arena", "--replicas=5");
  await untilReady(cluster, "arena", 5);
  expect((await serversOf(cluster, "arena")).flatMap(avoidedNodesOf)).toContain("worker-2");
});

test("a Packed fleet leaves the fullest node if every game crashes there", async () => {
  await cluster.kubectl("cordon", "worker-2");
  await applyFleet("resident", 2, "none", "Packed");
  await untilReady(cluster, "resident", 2);
  await cluster.kubectl("uncordon", "worker-2");
  await applyFleet("packed", 3, "worker-1", "Packed");
  await untilReady(cluster, "packed", 3);
  const servers = (await serversOf(cluster, "packed")).filter(({ status }) => status?.state === "Ready");
  expect(servers.map(({ status }) => status?.nodeName)).toEqual(["worker-2", "worker-2", "worker-2"]);
  expect(servers.flatMap(avoidedNodesOf)).toContain("worker-1");
  await assertPlaying(cluster, await allocate("packed"));
});
