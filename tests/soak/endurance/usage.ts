/** Samples what could grow without bound: the memory and open files of Stadion's components, and the number of objects. */
import { readdirSync, readFileSync } from "node:fs";
import { PODS } from "#api/core/resources.ts";
import { type PodCluster, SYSTEM } from "#tests/kubernetes/pod-cluster/cluster.ts";

export type Usage = Record<string, number>;

const KINDS =
  "pods,gameservers,gameserversets,controllerrevisions,gameserverrecords,allocationkeys,allocationdemands,leases";
/** A restart would hide a leak, so this count may not grow at all. */
const RESTARTS = "restarts of components";
const COMPONENT = /\/app\/(controller|extensions|allocator|node-sdk-server)\.mjs/;

/** Of several replicas, the largest counts. */
export async function sampleUsage(cluster: PodCluster): Promise<Usage> {
  const usage: Usage = {};
  for (const pid of readdirSync("/proc").filter(Number))
    for (const [name, value] of Object.entries(usageOf(pid, cluster.sandbox.cgroup)))
      usage[name] = Math.max(value, usage[name] ?? 0);
  const names = await cluster.kubectl("get", KINDS, "--all-namespaces", "--output=name");
  for (const [kind] of names.matchAll(/^\w+/gm)) usage[`${kind}s`] = (usage[`${kind}s`] ?? 0) + 1;
  const { items } = await cluster.client.list(PODS, { namespace: SYSTEM });
  const containers = items.flatMap(({ status }) => status?.containerStatuses ?? []);
  return { ...usage, [RESTARTS]: containers.reduce((sum, { restartCount = 0 }) => sum + restartCount, 0) };
}

function usageOf(pid: string, cgroup: string): Usage {
  const read = (file: string): string => readFileSync(`/proc/${pid}/${file}`, "utf8");
  try {
    const component = read("cgroup").includes(`${cgroup}/`) && COMPONENT.exec(read("cmdline"))?.[1];
    if (!component) return {};
    return {
      [`${component} MiB`]: Math.round(Number(/RssAnon:\s*(\d+)/.exec(read("status"))?.[1] ?? 0) / 1024),
      [`${component} open files`]: readdirSync(`/proc/${pid}/fd`).length,
    };
  } catch {
    // The process has exited.
    return {};
  }
}

export interface Trend {
  readonly name: string;
  /** The medians of the samples' second and last thirds. The first third is left for caches to fill. */
  readonly earlier: number;
  readonly later: number;
  readonly grows: boolean;
}

export function trendsOf(samples: readonly Usage[]): Trend[] {
  const third = Math.ceil(samples.length / 3);
  return [...new Set(samples.flatMap(Object.keys))].sort().map((name) => {
    if (name === RESTARTS) {
      const [earlier = 0, later = 0] = [samples[third]?.[name], samples.at(-1)?.[name]];
      return { name, earlier, later, grows: later > earlier };
    }
    const median = (some: readonly Usage[]): number =>
      some.map((usage) => usage[name] ?? 0).sort((a, b) => a - b)[some.length >> 1] ?? 0;
    const [earlier, later] = [median(samples.slice(-2 * third, -third)), median(samples.slice(-third))];
    return { name, earlier, later, grows: later > 1.1 * earlier + 10 };
  });
}
