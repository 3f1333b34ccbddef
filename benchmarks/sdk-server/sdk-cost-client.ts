/** One run of `sdk-cost`, in the cluster's network: `sdk-cost-client.ts node-localhost|sidecar|agones SERVERS`. Prints an `SdkCost`. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { agonesExampleFleet } from "#tests/kubernetes/pod-cluster/agones-example.ts";
import { PodCluster } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { retry } from "#tests/kubernetes/pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, type Match, send } from "#tests/kubernetes/pod-cluster/games.ts";
import { daemonPod } from "#tests/kubernetes/pod-cluster/node-sdk.ts";
import { installSystem } from "../kubernetes/systems.ts";
import { anonymousMb, processCpuMs } from "./process-usage.ts";
import { removeFleets, timeToReady } from "./time-to-ready.ts";

export type SdkCost = Readonly<Record<"readyMs" | "startCpuMs" | "matchCpuMs" | "memoryMb", number>>;

const system = process.argv[2] ?? "";
const isShared = system === "node-localhost";
const servers = Number(process.argv[3]);
const cluster = await PodCluster.connect();
const { sandbox } = cluster;

/** The use of the SDK's processes while `games` games run, divided by the size of the fleet. */
function usage(games: number): { readonly cpuMs: number; readonly mb: number } {
  const [pattern, count] = isShared
    ? ["^/forwarder |^node .*/app/node-sdk-server.mjs", games + 1]
    : ["^[^ ]*/sdk-server( |$)|^node .*/app/sdk-", games];
  const pids = count > 0 ? sandbox.exec("pgrep", "--full", pattern).trim().split("\n").map(Number) : [];
  assert.equal(pids.length, count);
  const proc = `/proc/${sandbox.pid}/root/proc`;
  const share = (of: (pid: number) => number): number => pids.reduce((sum, pid) => sum + of(pid), 0) / servers;
  return {
    cpuMs: share((pid) => processCpuMs(pid, proc)),
    mb: share((pid) => anonymousMb(readFileSync(`${proc}/${pid}/status`, "utf8"))),
  };
}

const start = (replicas: number): Promise<number> =>
  timeToReady(sandbox, agonesExampleFleet("arena", replicas, { sdkServer: isShared ? system : "sidecar" }));

await installSystem(cluster, system, ...(isShared ? ["stadion.nodeSdkServer.enabled=true"] : []));
if (isShared) await daemonPod(sandbox);
await retry(() => start(1));
await removeFleets(sandbox);

const empty = usage(0);
const readyMs = await start(servers);
await sleep(15_000);
const started = usage(servers);

const matches: Match[] = [];
while (matches.length < servers) matches.push(await retry(() => apiAllocator(cluster)("arena")));
await sleep(2000);
const allocated = usage(servers);
// Spread evenly, because a shared server handles a burst more cheaply.
const labels = [...Array(6).keys()].flatMap((round) =>
  matches.map((match, at) => sleep((round + at / servers) * 10_000).then(() => send(match, `LABEL round ${round}`))),
);
await Promise.all([sleep(60_000), ...labels]);
const played = usage(servers);
await Promise.all(matches.map((match) => assertPlaying(cluster, match)));
await removeFleets(sandbox);

const cost: SdkCost = {
  readyMs,
  startCpuMs: started.cpuMs - empty.cpuMs,
  matchCpuMs: played.cpuMs - allocated.cpuMs,
  memoryMb: played.mb,
};
console.log(JSON.stringify(cost));
process.exit();
