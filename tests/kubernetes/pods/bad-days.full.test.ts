/** Two days of `npm run bench -- bad-days` on real Pods: an outage of the game's backend, and maintenance. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, send, serversOf, untilReady } from "../pod-cluster/games.ts";
import { fleetWithPrelude } from "../pod-cluster/manifests.ts";
import { NODE_ADDRESS } from "../pod-cluster/sandbox.ts";

const cluster = await PodCluster.connect();
const { client } = cluster;
const REPLICAS = 4;
const OUTAGE_MS = 150_000;
/** A retry is due within 10 s. The rest allows for a busy machine. */
const RETRY_TIMEOUT_MS = 40_000;
const SLOW_START_MS = 20_000;

let isBackendUp = true;
let refusedGames = 0;
const backend = createServer((_, response) => {
  if (!isBackendUp) refusedGames++;
  response.writeHead(isBackendUp ? 200 : 503).end();
});

const buildOf = ({ metadata }: GameServer): string | undefined => metadata.labels?.build;
const since = (started: number): string => `${((performance.now() - started) / 1000).toFixed(1)} s`;

const applyFleet = (name: string, replicas: number, build: string, prelude = ""): Promise<void> =>
  cluster.apply(fleetWithPrelude(name, replicas, build, prelude));

const untilComplete = (name: string, stableRevision: number): Promise<void> =>
  retry(async () => {
    const { status } = await client.get(FLEETS, "default", name);
    expect(status?.rollout).toMatchObject({ phase: "Complete", stableRevision });
  });

/** Returns a growing list of every server that the fleet has from now on. */
async function recordServers(name: string): Promise<readonly GameServer[]> {
  const servers: GameServer[] = [];
  const informer = createInformer(client, GAMESERVERS, { clock, log, labelSelector: `${FLEET_LABEL}=${name}` });
  informer.addHandler({ add: (server) => servers.push(server) });
  const stop = new AbortController();
  void informer.run(stop.signal);
  onTestFinished(() => stop.abort());
  await informer.ready();
  return servers;
}

async function openAndClose(name: string): Promise<void> {
  await applyFleet(name, REPLICAS, "old");
  await untilComplete(name, 1);
  await applyFleet(name, 0, "old");
  await retry(async () => expect(await serversOf(cluster, name)).toEqual([]));
}

beforeAll(async () => {
  await once(backend.listen(0, NODE_ADDRESS), "listening");
  await cluster.reset();
  await cluster.install("agones.ping.install=false,agones.allocator.install=false");
});
afterEach(() => cluster.kubectl("delete", "fleets", "--all"));
afterAll(async () => {
  backend.close();
  await cluster.reset();
});

test("a fleet has a server soon after an outage of its backend, and then refills", async () => {
  const url = `http://${NODE_ADDRESS}:${(backend.address() as AddressInfo).port}`;
  const allocate = () => apiAllocator(cluster)("outage");
  const opened = performance.now();
  await applyFleet("outage", REPLICAS, "old", `if (!(await fetch("${url}")).ok) process.exit(1)`);
  await untilReady(cluster, "outage", REPLICAS);
  const startMs = performance.now() - opened;
  console.log(`Without an outage, the fleet filled in ${since(opened)}`);
  await untilComplete("outage", 1);

  const servers = await recordServers("outage");
  isBackendUp = false;
  for (let ended = 0; ended < REPLICAS; ended++) await send(await retry(allocate), "EXIT");
  await sleep(OUTAGE_MS);
  await expect(allocate()).rejects.toThrow("UnAllocated");
  // The worst time for the repair is just after all current starts have failed.
  await once(backend, "request");
  const created = servers.length - REPLICAS;
  await retry(() => expect(refusedGames).toBeGreaterThanOrEqual(created));
  isBackendUp = true;
  const repaired = performance.now();
  console.log(`${servers.length - REPLICAS} servers were created during the outage`);

  const match = await retry(allocate, RETRY_TIMEOUT_MS + startMs);
  console.log(`A server was allocated ${since(repaired)} after the repair`);
  await retry(async () => {
    expect((await client.get(FLEETS, "default", "outage")).status?.readyReplicas).toBe(REPLICAS - 1);
  }, RETRY_TIMEOUT_MS + startMs);
  console.log(`The fleet was full ${since(repaired)} after the repair`);
  await assertPlaying(cluster, match);
});

test("a fleet that reopens with a new build starts no old server", async () => {
  await openAndClose("reopens");
  const servers = await recordServers("reopens");
  const reopened = performance.now();
  await applyFleet("reopens", REPLICAS, "new", `await new Promise((done) => setTimeout(done, ${SLOW_START_MS}))`);
  await untilReady(cluster, "reopens", REPLICAS);
  console.log(`The fleet was full ${since(reopened)} after it reopened`);
  await untilComplete("reopens", 2);
  expect(new Set(servers.map(buildOf))).toEqual(new Set(["new"]));
  await assertPlaying(cluster, await retry(() => apiAllocator(cluster)("reopens")));
});

test("a fleet that reopens with a crashing build falls back on the old one", async () => {
  await openAndClose("falls-back");
  const reopened = performance.now();
  await applyFleet("falls-back", REPLICAS, "new", "process.exit(1)");
  const ready = await untilReady(cluster, "falls-back", REPLICAS);
  console.log(`The fleet was full ${since(reopened)} after it reopened`);
  expect(new Set(ready.map(buildOf))).toEqual(new Set(["old"]));
  await assertPlaying(cluster, await retry(() => apiAllocator(cluster)("falls-back")));
});
