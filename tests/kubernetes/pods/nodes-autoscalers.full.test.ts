/** Autoscaled fleets on real Pods, through an outage, a cordon, releases and a dead node. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, type Match, send, untilReady } from "../pod-cluster/games.ts";
import { autoscaler, fleetWithPrelude } from "../pod-cluster/manifests.ts";
import { NODE_ADDRESS } from "../pod-cluster/sandbox.ts";
import { startWorkers } from "../pod-cluster/start.ts";

const cluster = await PodCluster.connect();
const fleetNamed = (name: string) => cluster.client.get(FLEETS, "default", name);
/** Several syncs of an autoscaler. */
const SYNCS_MS = 8000;

let isBackendUp = true;
const reviews: { replicas: number; allocations: number }[] = [];
const backend = createServer(async (request, response) => {
  if (request.url === "/login") return void response.writeHead(isBackendUp ? 200 : 503).end();
  if (request.url !== "/scale") return void response.writeHead(503).end();
  reviews.push(((await json(request)) as { request: { status: (typeof reviews)[0] } }).request.status);
  response.end('{"response":{"scale":false}}');
});
const urlOf = (path: string) => `http://${NODE_ADDRESS}:${(backend.address() as AddressInfo).port}/${path}`;
const webhook = (path: string) => ({ type: "Webhook", webhook: { url: urlOf(path) } });
let workers: Awaited<ReturnType<typeof startWorkers>>;

beforeAll(async () => {
  await once(backend.listen(0, NODE_ADDRESS), "listening");
  await cluster.reset();
  workers = await startWorkers(cluster.sandbox, 2);
  await cluster.install("agones.ping.install=false,agones.allocator.install=false");
});
afterAll(async () => {
  backend.close();
  await cluster.reset();
});

test("a webhook that asks for no change gets the allocations, and its fleet returns after an outage", async () => {
  await cluster.apply(
    fleetWithPrelude("hooked", 2, "1", `if (!(await fetch("${urlOf("login")}")).ok) process.exit(1)`),
  );
  await untilReady(cluster, "hooked", 2);
  await cluster.apply(autoscaler("hooked", webhook("scale")));
  isBackendUp = false;
  for (let ended = 0; ended < 2; ended++) await send(await retry(() => apiAllocator(cluster)("hooked")), "EXIT");
  await retry(() => expect(reviews).toContainEqual(expect.objectContaining({ replicas: 0, allocations: 2 })));
  await sleep(SYNCS_MS);
  isBackendUp = true;
  await untilReady(cluster, "hooked", 2);
  await cluster.kubectl("delete", "fleet,fleetautoscaler", "hooked");
});

describe("a game that sets its own capacity, with a buffer of three servers and one match", () => {
  const SET_CAPACITY = `
    const url = "http://localhost:9358/v1beta1/counters/rooms";
    const set = () => fetch(url, { method: "PATCH", body: '{"capacity":4}' }).then(({ ok }) => ok, () => false);
    while (!(await set())) await new Promise((done) => setTimeout(done, 500));`;
  const release = (build: string, prelude = SET_CAPACITY) =>
    cluster.apply(fleetWithPrelude("rooms", null, build, prelude, { counters: { rooms: {} } }));
  let match: Match;

  /** Also checks that the fleet keeps its size until then. */
  async function untilBuffer(build: string, notOn?: string): Promise<void> {
    const sizes = new Set<number | undefined>();
    const record = async () => sizes.add((await fleetNamed("rooms")).spec.replicas);
    const timer = setInterval(() => record().catch(() => {}), 500);
    await sleep(SYNCS_MS);
    await retry(async () => {
      for (const { metadata, status } of await untilReady(cluster, "rooms", 3)) {
        expect(metadata.labels?.build).toBe(build);
        expect(status?.nodeName).not.toBe(notOn);
      }
    }).finally(() => clearInterval(timer));
    expect([...sizes]).toEqual([4]);
    await assertPlaying(cluster, match);
  }

  beforeAll(async () => {
    const slots = { id: "slots", type: "Counter", counter: { key: "rooms", bufferSize: 12, maxCapacity: 400 } };
    await release("1");
    await cluster.apply(autoscaler("rooms", { type: "Chain", chain: [{ id: "own", ...webhook("down") }, slots] }));
    await untilReady(cluster, "rooms", 3);
    match = await retry(() =>
      apiAllocator(cluster)("rooms", { counters: { rooms: { action: "Increment", amount: 4 } } }),
    );
    await untilReady(cluster, "rooms", 3);
  });

  test("has a chain that says why its webhook failed", async () => {
    expect(await cluster.kubectl("describe", "fleetautoscaler/rooms")).toMatch(/entry own \(Webhook\) failed: .*503/);
  });

  test("keeps its buffer through a cordon", async () => {
    await cluster.kubectl("cordon", match.nodeName);
    await untilBuffer("1", match.nodeName);
  });

  test("keeps its buffer through a broken release and a healthy one", async () => {
    await release("2", "process.exit(1)");
    await retry(async () => expect((await fleetNamed("rooms")).status?.rollout?.phase).toBe("Blocked"));
    await untilBuffer("1");
    await release("3");
    await untilBuffer("3");
  });

  test("gets its buffer back after the buffer's node has died", async () => {
    await cluster.kubectl("uncordon", match.nodeName);
    await workers.find(({ nodeName }) => nodeName !== match.nodeName)?.kill();
    await retry(async () => {
      for (const { status } of await untilReady(cluster, "rooms", 3)) expect(status?.nodeName).toBe(match.nodeName);
      expect((await fleetNamed("rooms")).spec.replicas).toBe(4);
    }, 240_000);
    await assertPlaying(cluster, match);
  });
});
