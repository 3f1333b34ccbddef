/** What Stadion's programs cost: API requests as their own metrics count them, CPU time and memory. Linux only. */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Installation, Replica } from "#tests/kubernetes/rig/installation.ts";
import { processorMs } from "../cluster.ts";

export type Counts = ReadonlyMap<string, number>;

export interface Usage {
  /** By verb and resource, such as `PUT fleets/status`. `LIST` includes watches. Leases and health checks are left out, since they depend on time alone. */
  readonly requests: Counts;
  /** Responses with status 409, by component. */
  readonly conflicts: Counts;
  /** By component, including `kube-apiserver`, `etcd` and the `benchmark` itself. */
  readonly cpuMs: Counts;
}

const REQUESTS = /^agones_k8s_client_http_request_duration_seconds_count\{verb="(\w+)",endpoint="([^"]+)"\} (\d+)$/gm;
const CONFLICTS = /^agones_k8s_client_http_request_total\{verb="\w+",status_code="409"\} (\d+)$/gm;
const QUIET_MS = 2000;
const SETTLE_TIMEOUT_MS = 180_000;

export const total = (counts: Counts): number => [...counts.values()].reduce((sum, count) => sum + count, 0);

/** Totals since the programs started. */
export async function readUsage({ replicas, controlPlane }: Installation): Promise<Usage> {
  const [requests, conflicts, cpuMs] = [new Map(), new Map(), new Map()];
  const add = (counts: Map<string, number>, key: string, count: number) =>
    counts.set(key, (counts.get(key) ?? 0) + count);
  add(cpuMs, "kube-apiserver", processorMs(controlPlane.apiServer.pid));
  add(cpuMs, "etcd", processorMs(controlPlane.etcd.pid));
  add(cpuMs, "benchmark", processorMs(process.pid));
  for (const { component, process, port } of replicas.filter(({ process }) => !process.hasEnded)) {
    add(cpuMs, component, processorMs(process.pid));
    const metricsPort = port(component === "allocator" ? "healthPort" : "httpPort");
    if (!metricsPort) continue;
    const metrics = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
    for (const [, verb = "", endpoint = "", count] of metrics.matchAll(REQUESTS))
      if (!/\/leases|^\/version/.test(endpoint)) add(requests, requestKind(verb, endpoint), Number(count));
    for (const [, count] of metrics.matchAll(CONFLICTS)) add(conflicts, component, Number(count));
  }
  return { requests, conflicts, cpuMs };
}

function requestKind(verb: string, endpoint: string): string {
  const path = endpoint.replace(/^\/(api|apis\/[^/]+)\/[^/]+\/(namespaces\/[^/]+\/)?/, "");
  const [resource, name, subresource] = path.split("/");
  return `${verb === "GET" && !name ? "LIST" : verb} ${resource}${subresource ? `/${subresource}` : ""}`;
}

/** Leaves out what has not grown. */
export const countsSince = (before: Counts, after: Counts): Counts =>
  new Map(
    [...after]
      .map(([name, count]) => [name, count - (before.get(name) ?? 0)] as const)
      .filter(([, count]) => count > 0),
  );

export const usageSince = (before: Usage, after: Usage): Usage => ({
  requests: countsSince(before.requests, after.requests),
  conflicts: countsSince(before.conflicts, after.conflicts),
  cpuMs: countsSince(before.cpuMs, after.cpuMs),
});

/** Waits until the programs have made no request for two seconds, and returns the totals. */
export async function settledUsage(installation: Installation): Promise<Usage> {
  const deadline = performance.now() + SETTLE_TIMEOUT_MS;
  for (let before = await readUsage(installation); ;) {
    await sleep(QUIET_MS);
    const after = await readUsage(installation);
    if (total(after.requests) === total(before.requests)) return after;
    if (performance.now() > deadline)
      throw new Error(`the programs keep making requests: ${formatCounts(usageSince(before, after).requests)}`);
    before = after;
  }
}

/** The highest resident memory of a running process so far, in MB. */
export const peakMemory = ({ pid }: Pick<Replica["process"], "pid">): number =>
  Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024;

/** Such as `PUT gameservers 4.02, POST pods 1`: each count divided by `per`, largest first. */
export const formatCounts = (counts: Counts, per = 1): string =>
  [...counts]
    .sort(([, a], [, b]) => b - a)
    .map(([name, count]) => `${name} ${Number((count / per).toFixed(2))}`)
    .join(", ") || "none";
