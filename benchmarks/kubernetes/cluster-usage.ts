/** What the programs of a cluster with real Pods cost, whichever system is installed. */
import type { PodCluster } from "#tests/kubernetes/pod-cluster/cluster.ts";
import type { Counts } from "./usage.ts";

const MS_PER_TICK = 10;
/** In a command line of either system, or of Kubernetes. */
const PROGRAM = /^(?:kube-[a-z-]+|kubelet|etcd)\b|(?<=\/)(?:controller|extensions|allocator)(?=\.mjs| |$)/;

/** Since the API server started, by verb and resource. Watches and Leases depend on time alone, and are left out. */
export async function apiRequests(cluster: PodCluster): Promise<Counts> {
  const metrics = await cluster.kubectl("get", "--raw=/metrics");
  const series = /^apiserver_request_total\{.*,resource="(\w+)".*,subresource="(\w*)",verb="(\w+)".*\} (\S+)$/gm;
  const counts = new Map<string, number>();
  for (const [, resource, subresource, verb, count] of metrics.matchAll(series)) {
    const kind = `${verb} ${resource}${subresource ? `/${subresource}` : ""}`;
    if (verb !== "WATCH" && resource !== "leases") counts.set(kind, (counts.get(kind) ?? 0) + Number(count));
  }
  return counts;
}

/** By program, with all its replicas. `other` has the rest of the cluster, and the processes that have exited. */
export function cpuMsByProgram({ sandbox }: PodCluster): Counts {
  const script = `cat /proc/[0-9]*/stat 2>/dev/null; echo; ps -eo pid=,args=`;
  const [stats = "", commands = ""] = sandbox.exec("sh", "-c", script).split("\n\n");
  const programs = new Map(
    commands.matchAll(/^ *(\d+) (.*)$/gm).map(([, pid, command = ""]) => [pid, PROGRAM.exec(command)?.[0]]),
  );
  const counts = new Map<string, number>();
  for (const line of stats.split("\n")) {
    const program = programs.get(line.slice(0, line.indexOf(" "))) ?? "other";
    const ticks = line
      .slice(line.lastIndexOf(")") + 2)
      .split(" ")
      .slice(11, 15);
    counts.set(program, (counts.get(program) ?? 0) + MS_PER_TICK * ticks.reduce((sum, each) => sum + Number(each), 0));
  }
  return counts;
}
