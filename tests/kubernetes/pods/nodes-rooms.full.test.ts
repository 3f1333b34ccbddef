/** `examples/rooms` on two workers, with its own manifest and backend. The tests run in order, and the last kills a worker. */
import { globSync, mkdtempDisposableSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { Backend, ROOMS_GAME, Room, SECRET } from "#tests/process-harness/rooms-game.ts";
import { createLayer, type Image } from "../../../tools/images/archive.ts";
import { runtimeFiles } from "../../../tools/images/images.ts";
import { ROOT } from "../../../tools/images/programs.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { mtlsAllocator, serversOf, untilReady } from "../pod-cluster/games.ts";
import { loadImages, startWorkers } from "../pod-cluster/start.ts";
import type { Worker } from "../pod-cluster/worker.ts";

const ALLOCATOR = "10.96.0.77";
const IMAGE = "localhost/games/rooms";
const GRACE = "stadion.dev/cordon-grace-seconds";

const cluster = await PodCluster.connect();
const resources = new AsyncDisposableStack();
const folder = resources.use(mkdtempDisposableSync(join(tmpdir(), "stadion-rooms-"))).path;
const backend = resources.use(
  new Backend({
    LISTEN_ADDRESS: "10.99.0.1",
    PORT: "8004",
    DATABASE: join(folder, "rooms.db"),
    ALLOCATOR_URL: `https://${ALLOCATOR}`,
    TOKEN_FILE: join(folder, "token"),
    CA_FILE: join(folder, "ca.crt"),
  }),
);
let workers: readonly Worker[];

const stadion = (words: string) => startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} ${words}`).ended;
const podOf = (server: string) => cluster.client.get(PODS, "default", server);
const nodeOf = async (server: string) => (await podOf(server)).spec.nodeName ?? "";
const untilGone = (server: string) =>
  retry(() => expect(cluster.client.get(GAMESERVERS, "default", server)).rejects.toThrow(/not found/));
const untilReadyOff = (node: string) =>
  retry(async () => {
    const ready = (await serversOf(cluster, "rooms")).filter(({ status }) => status?.state === "Ready");
    expect(ready.filter(({ status }) => status?.nodeName !== node)).not.toEqual([]);
  });

function release(tag: number): Promise<string> {
  const manifest = readFileSync(join(ROOMS_GAME, "fleet.yaml"), "utf8");
  return cluster.run(["kubectl", "apply", "--filename=-"], manifest.replace("example.com/rooms:1", `${IMAGE}:${tag}`));
}

/** The cluster cannot pull images. These have what the Dockerfile copies and installs. */
function standInImages(): Image[] {
  const copies = readFileSync(join(ROOMS_GAME, "Dockerfile"), "utf8").match(/(?<=^COPY )\S+/gm) ?? [];
  const patterns = [...copies, "node_modules/{jose,ws}"].map((path) => `${path}/**`);
  const sources = globSync(patterns, { cwd: ROOT }).filter((path) => statSync(join(ROOT, path)).isFile());
  const game = createLayer(new Map(sources.map((path) => [`/${path}`, readFileSync(join(ROOT, path))])));
  const layers = [createLayer(runtimeFiles()), game];
  const image = { layers, entrypoint: ["node", "/examples/rooms/game.ts"], env: ["LISTEN_ADDRESS=0.0.0.0"] };
  return [1, 2].map((tag) => ({ ...image, user: "1000:1000", name: `${IMAGE}:${tag}` }));
}

/** Plays a tie each second for as long as `goesOn`, and then wins. Resolves with what became of the room. */
async function playOut(room: Room, goesOn: () => boolean): Promise<string> {
  try {
    do await room.play().then(() => sleep(1000));
    while (goesOn());
    return (await room.finish()) === 0 ? "won" : "refunded";
  } catch (error) {
    return `${room.id} on ${room.server}: ${error}`;
  }
}

/** Starts two rooms a second, of eight seconds each, until `disturb` returns. Every one must be played to its end. */
async function duringStream(what: string, disturb: (server: string, rooms: Room[]) => Promise<unknown>): Promise<void> {
  const rooms: Room[] = [];
  const results: Promise<string>[] = [];
  let isOver = false;
  let longestWaitMs = 0;
  const stream = (async () => {
    for (; !isOver; await sleep(500)) {
      const askedAt = performance.now();
      try {
        const room = new Room(await backend.invite());
        const end = performance.now() + 8000;
        rooms.push(room);
        results.push(playOut(room, () => performance.now() < end));
      } catch (error) {
        results.push(Promise.resolve(String(error)));
      }
      longestWaitMs = Math.max(longestWaitMs, performance.now() - askedAt);
    }
  })();
  try {
    await retry(() => expect(rooms.length).toBeGreaterThan(8));
    await disturb(rooms.at(-1)!.server, rooms);
    const count = rooms.length;
    await retry(() => expect(rooms.length).toBeGreaterThan(count + 8));
  } finally {
    isOver = true;
    await stream;
  }
  expect((await Promise.all(results)).filter((result) => result !== "won")).toEqual([]);
  expect(backend.refunds).toEqual([]);
  console.log(`${what}: ${rooms.length} rooms, and the longest wait for one was ${Math.round(longestWaitMs)} ms`);
}

/** Opens rooms that go on until `end` is called. */
async function openRooms(count: number, failedRoom?: string) {
  const rooms: Room[] = [];
  while (rooms.length < count) rooms.push(await new Room(await backend.invite(failedRoom)).play());
  let goesOn = true;
  const results = Promise.all(rooms.map((room) => playOut(room, () => goesOn)));
  const [server = "", ...others] = new Set(rooms.map((room) => room.server));
  expect(others, "the rooms share a server").toEqual([]);
  const end = (): Promise<string[]> => {
    goesOn = false;
    return results;
  };
  return { server, ids: rooms.map(({ id }) => id), end };
}

beforeAll(async () => {
  await cluster.reset();
  resources.defer(() => cluster.reset());
  workers = await startWorkers(cluster.sandbox, 2);
  await loadImages(cluster.sandbox, standInImages(), workers);
  await cluster.install(
    `agones.allocator.service.clusterIP=${ALLOCATOR}`,
    `stadion.certificates.allocatorHosts={${ALLOCATOR}}`,
    "stadion.allocator.tokens.enabled=true",
    "agones.ping.install=false",
  );
  writeFileSync(join(folder, "token"), (await stadion("token create rooms --namespace default --allow read")).out);
  writeFileSync(join(folder, "ca.crt"), (await cluster.secret("allocator-tls-ca"))["tls-ca.crt"]!);
  const stringData = { SECRET, BACKEND_URL: backend.url };
  await cluster.apply({ apiVersion: "v1", kind: "Secret", metadata: { name: "rooms" }, stringData });
  await retry(() => release(1));
  await untilReady(cluster, "rooms", 2);
  // This waits until the Service is routed.
  await mtlsAllocator(cluster);
  await backend.start();
});
afterAll(() => resources.disposeAsync());

test("a release cuts no room, and the old build leaves", () =>
  duringStream("release", async (server, rooms) => {
    await release(2);
    await untilGone(server);
    await retry(async () => {
      const images = (await serversOf(cluster, "rooms")).map(({ spec }) => spec.template.spec?.containers[0]?.image);
      expect(new Set(images)).toEqual(new Set([`${IMAGE}:2`]));
    });
    expect(rooms.at(-1)?.server).not.toBe(server);
  }));

test("drain --refuse-allocations empties the node, and cuts no room", () =>
  duringStream("drain", async (server) => {
    const node = await nodeOf(server);
    expect(await stadion(`drain ${node} --refuse-allocations --timeout 2m`)).toMatchObject({ code: 0 });
    await untilGone(server);
    expect(await stadion(`drain ${node} --undo`)).toMatchObject({ code: 0 });
  }));

test("a killed SDK server cuts no room, and its server gets more", () =>
  duringStream("killed SDK server", async (server, rooms) => {
    const pod = await podOf(server);
    cluster.killContainer(pod, pod.spec.initContainers?.[0]?.name);
    await retry(async () => expect((await podOf(server)).status?.initContainerStatuses?.[0]?.restartCount).toBe(1));
    const count = rooms.length;
    await retry(() => expect(rooms.length).toBeGreaterThan(count + 20));
    expect(rooms.at(-1)?.server).toBe(server);
  }));

test("a server on a cordoned node gets new rooms until its grace period ends, although another is Ready", () =>
  duringStream("cordon", async (server, rooms) => {
    const node = await nodeOf(server);
    await cluster.kubectl("cordon", node);
    await untilReadyOff(node);
    const count = rooms.length;
    await retry(() => expect(rooms.length).toBeGreaterThan(count + 20));
    expect(new Set(rooms.slice(count).map((room) => room.server))).toEqual(new Set([server]));

    await cluster.kubectl("annotate", "fleet/rooms", `${GRACE}=0`);
    await untilGone(server);
    await cluster.kubectl("annotate", "fleet/rooms", `${GRACE}-`);
    await cluster.kubectl("uncordon", node);
  }));

test("a Pod that is deleted finishes its rooms, and leaves before its grace period ends", () =>
  duringStream("deleted Pod", (server) => cluster.kubectl("delete", "pod", server, "--timeout=120s")));

test("after a crash, exactly the unfinished rooms are refunded", async () => {
  const before = backend.refunds;
  const unfinished = await openRooms(3);
  const finished = await openRooms(3);
  expect([finished.server, await finished.end()]).toEqual([unfinished.server, Array(3).fill("won")]);
  cluster.killContainer(await podOf(unfinished.server));
  await retry(() => expect(backend.refunds).toEqual([...before, ...unfinished.ids].sort()), 60_000);
});

test("after a node has died, exactly the unfinished rooms are refunded, long before their deadline", async () => {
  const before = backend.refunds;
  const unfinished = await openRooms(6);
  const finished = await openRooms(3);
  expect([finished.server, await finished.end()]).toEqual([unfinished.server, Array(3).fill("won")]);
  const node = await nodeOf(unfinished.server);
  await cluster.kubectl("taint", "node", node, "stadion.dev/maintenance:NoSchedule");
  await untilReadyOff(node);
  const elsewhere = await openRooms(2);
  await cluster.kubectl("taint", "node", node, "stadion.dev/maintenance-");
  // Packed ranks nodes before priorities, so a spare server that comes or goes changes which server gets the next room.
  await retry(async () => {
    const names = (await serversOf(cluster, "rooms")).map(({ metadata }) => metadata.name);
    expect(new Set(names)).toEqual(new Set([unfinished.server, elsewhere.server]));
  });
  await retry(async () => {
    const room = await openRooms(1);
    expect([room.server, await room.end()]).toEqual([unfinished.server, ["won"]]);
  });

  await workers.find(({ nodeName }) => nodeName === node)?.kill();
  // The dead server is the fullest, so it gets new rooms unless the players name a room that they have lost there.
  const [unlucky] = await backend.invite();
  expect(unlucky.server).toBe(unfinished.server);
  const retried = await openRooms(1, unlucky.room);
  await cluster.kubectl("wait", `node/${node}`, "--for=condition=Ready=Unknown", "--timeout=120s");
  await cluster.kubectl("taint", "node", node, "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute");

  const expected = [...before, ...unfinished.ids, unlucky.room].sort();
  await retry(() => expect(backend.refunds).toEqual(expected), 120_000);
  expect([...(await elsewhere.end()), ...(await retried.end())]).toEqual(Array(3).fill("won"));
  expect(backend.refunds).toEqual(expected);
});
