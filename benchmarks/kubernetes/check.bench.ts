/**
 * `stadion check --sample` with its default limits, on 1,000 simulated nodes in four pools and three zones. The API server and the
 * scheduler are real. `--servers` (default 2000) game servers fill all nodes but one in each pool and zone.
 *
 * The check must pass, and then fail once a pool's ports are closed. Each time is against three minutes. Memory is the command's peak.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { CHECK_FLAGS, CheckCluster } from "#tests/kubernetes/rig/check-cluster.ts";
import { Child, waitFor } from "#tests/kubernetes/rig/child.ts";
import { nodeName } from "#tests/kubernetes/rig/objects.ts";
import { msPerOperation } from "../allocation/allocator-load.ts";
import { inFolder, ROOT } from "../cluster.ts";
import type { Benchmark, Figure } from "../figure.ts";
import { peakMemory } from "./usage.ts";

const NODES = 1000;
const POOLS = 4;
const ZONES = 3;
const LIMIT_MS = 180_000;

export const benchmark: Benchmark = (report, { servers: [servers = 2000] = [] }) =>
  inFolder(async (folder) => {
    await using cluster = await CheckCluster.open(folder);
    await fill(cluster, Math.ceil(servers / NODES), report);
    const measure = async (name: string, expected: RegExp): Promise<Figure[]> => {
      const { kubeconfig } = cluster.installation.controlPlane;
      const args = [join(ROOT, "dist", "stadion.mjs"), "--kubeconfig", kubeconfig, "check", "--sample"];
      const started = performance.now();
      const command = new Child(name, process.execPath, [...args, ...CHECK_FLAGS.split(" ")], folder);
      let memory = 0;
      for (; !command.hasEnded; await sleep(100)) memory = peakMemory(command) || memory;
      report(command.output);
      if (!expected.test(command.output)) throw new Error(`the report of "${name}" does not match ${expected}`);
      return [
        { name: `${name}-time`, value: performance.now() - started, unit: "ms", against: LIMIT_MS, target: 1 },
        { name: `${name}-memory`, value: memory, unit: "MB", against: 0, target: null },
      ];
    };
    const healthy = await measure("healthy", /The check passed/);
    for (let at = 0; at < NODES; at += POOLS) cluster.closed.add(nodeName(at));
    return [...healthy, ...(await measure("closed-pool", /(FAILED .*=pool-0\n){3}(passed .*\n){9}/))];
  });

/** Every node gets as many servers, so that their number does not show which ones have room. */
async function fill(cluster: CheckCluster, perNode: number, report: (progress: string) => void): Promise<void> {
  await msPerOperation(NODES, 16, (at) =>
    cluster.addNode(nodeName(at), {
      pool: `pool-${at % POOLS}`,
      zone: `zone-${at % ZONES}`,
      pods: perNode + (at < NODES - POOLS * ZONES ? 0 : 2),
    }),
  );
  for (let round = 1; round <= perNode; round++) {
    await msPerOperation(NODES, 8, (at) => cluster.addServer(nodeName(at)));
    const ready = (): number => cluster.servers.lister.list().filter(({ status }) => status?.state === "Ready").length;
    await waitFor(() => ready() === round * NODES || undefined, { children: [], within: 600_000 });
    report(`${ready()} servers are Ready`);
  }
}
