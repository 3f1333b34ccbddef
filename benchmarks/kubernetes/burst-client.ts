/** One run of `pod-burst`, in the cluster's network: `burst-client.ts stadion|agones|agones-tuned`. Prints a `BurstResult`. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { createClient } from "#kube/api-client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { PodCluster } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { apiAllocator, fleet, type Match, send, untilReady } from "#tests/kubernetes/pod-cluster/games.ts";
import { msPerOperation } from "../allocation/allocator-load.ts";
import { median } from "../figure.ts";
import { installSystem } from "./systems.ts";

export type BurstResult = Readonly<
  Record<"aloneMs" | "burstMs" | "putMs" | "incrementMs" | "refused" | "matchCpuMs", number>
>;

const BURST = 40;
const ROUNDS = 5;
const CALLERS = 256;
const INCREMENTS = 1500;
/** Lets the sidecars and controllers finish with one burst before the next. */
const SETTLE_MS = 2000;

const cluster = await PodCluster.connect();
await installSystem(cluster, process.argv[2] ?? "", "agones.extensions.replicas=2");
await cluster.apply(fleet("arena", BURST, { counters: { sessions: { capacity: INCREMENTS } } }));
const access = await kubeconfigAccess(cluster.sandbox.path("kubeconfig"), { clock });
const client = createClient(httpsTransport(access, { connections: CALLERS }));
const allocate = apiAllocator({ client });
const takeReady = (attempts = 20): Promise<Match> =>
  allocate("arena").catch((error) => (attempts > 1 ? takeReady(attempts - 1) : Promise.reject(error)));

async function burst(operation: (server: GameServer) => Promise<unknown>): Promise<number> {
  await untilReady(cluster, "arena", BURST);
  await sleep(SETTLE_MS);
  const servers = await untilReady(cluster, "arena", BURST);
  return msPerOperation(BURST, BURST, (index) => operation(servers[index] as GameServer));
}

const [puts, allocations]: [number[], number[]] = [[], []];
// The first round only opens connections.
for (let round = 0; round <= ROUNDS; round++) {
  const put = ({ metadata, ...server }: GameServer) =>
    client.update(GAMESERVERS, {
      ...server,
      metadata: { ...metadata, labels: { ...metadata.labels, round: `${round}` } },
    });
  puts.push(await burst(put));
  const matches: Match[] = [];
  allocations.push(await burst(async () => matches.push(await takeReady())));
  await sleep(SETTLE_MS);
  for (const match of matches) await send(match, "READY");
}

await untilReady(cluster, "arena", BURST);
await sleep(SETTLE_MS);
const [alone, lobbies]: [number[], Match[]] = [[], []];
while (alone.length < BURST) alone.push(await msPerOperation(1, 1, async () => lobbies.push(await takeReady())));

await sleep(SETTLE_MS);
const increment = {
  selectors: [{ gameServerState: "Allocated", counters: { sessions: { minAvailable: 1 } } }],
  counters: { sessions: { action: "Increment", amount: 1 } },
};
let refused = 0;
const attemptMs = await msPerOperation(INCREMENTS, CALLERS, () => allocate("arena", increment).catch(() => refused++));
assert(refused < INCREMENTS, "Every increment was refused");
await sleep(SETTLE_MS);
for (const match of lobbies) await send(match, "READY");

async function apiServerCpuMs(): Promise<number> {
  const metrics = await cluster.kubectl("get", "--raw=/metrics");
  return 1000 * Number(/^process_cpu_seconds_total (.+)$/m.exec(metrics)?.[1]);
}

await untilReady(cluster, "arena", BURST);
const before = await apiServerCpuMs();
const matches = await Promise.all(Array.from({ length: BURST }, () => takeReady()));
for (const match of matches) await send(match, "EXIT");
const ended = matches.map(({ gameServerName }) => `gameserver/${gameServerName}`);
await cluster.kubectl("wait", "--for=delete", "--timeout=300s", ...ended);
await cluster.kubectl("wait", `--for=jsonpath={.status.readyReplicas}=${BURST}`, "--timeout=300s", "fleet/arena");
const matchCpuMs = ((await apiServerCpuMs()) - before) / BURST;
const result: BurstResult = {
  aloneMs: median(alone),
  burstMs: median(allocations.slice(1)),
  putMs: median(puts.slice(1)),
  incrementMs: (attemptMs * INCREMENTS) / (INCREMENTS - refused),
  refused,
  matchCpuMs,
};
console.log(JSON.stringify(result));
process.exit(0);
