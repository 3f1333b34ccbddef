/** The Colyseus example on a local cluster, with real Redis and Colyseus' own client. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Cluster, ROOT } from "#tests/process-harness/cluster.ts";
import {
  COLYSEUS,
  FINISHED,
  installColyseus,
  playDuring,
  startMatch,
  startMatchOnEach,
  startPlayer,
  THROW_ON_SIGHUP,
} from "#tests/process-harness/colyseus.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { Program, run } from "#tests/process-harness/program.ts";

beforeAll(installColyseus);

test("the example has no type errors", async () => {
  expect(await run(join(ROOT, "node_modules/.bin/tsc"), ["-p", COLYSEUS])).toMatchObject({ code: 0, out: "" });
});

describe.runIf(onPath("redis-server"))("on a local cluster", () => {
  const cluster = new Cluster();
  const resources = new AsyncDisposableStack();
  const manifest = readFileSync(join(COLYSEUS, "fleet.yaml"), "utf8");
  let redisPort: number;
  let url: string;

  const apply = (input: string) => cluster.stadion("apply -f -", { input });
  const scale = (replicas: number) => cluster.stadion(`scale fleet nim --replicas ${replicas}`);
  const ready = async (count: number) => (await cluster.servers("nim", count)).map(({ metadata }) => metadata.name!);
  const open = async () =>
    (await cluster.gameServers("nim")).filter(
      ({ metadata, status }) => status?.state === "Ready" && !metadata.deletionTimestamp,
    );
  /** Waits until Colyseus has got the signal, after which it refuses to make matches. */
  const untilClosing = (name: string) =>
    eventually(async () => {
      const server = (await cluster.gameServers("nim")).find(({ metadata }) => metadata.name === name);
      const address = `http://127.0.0.1:${server?.status?.ports?.[0]?.port}`;
      expect((await fetch(`${address}/matchmake/join/none`, { method: "POST" })).status).toBe(503);
    });

  /** Stands in for the Service: it passes each connection to the next Ready server. */
  async function startBalancer(): Promise<string> {
    let connections = 0;
    const balancer = createServer({ pauseOnConnect: true }, async (socket) => {
      const servers = await open();
      const port = servers[connections++ % servers.length]?.status?.ports?.[0]?.port;
      if (port) pipeline(socket, connect(port, "127.0.0.1"), socket, () => {});
      else socket.destroy();
    });
    await once(balancer.listen(0, "127.0.0.1"), "listening");
    resources.defer(() => void balancer.close());
    return `http://127.0.0.1:${(balancer.address() as AddressInfo).port}`;
  }

  async function startRedis(): Promise<void> {
    const flags = ["--bind", "127.0.0.1", "--port", String(redisPort), "--save", ""];
    await resources.use(new Program("redis-server", flags)).prints(/Ready to accept/);
  }

  beforeAll(async () => {
    redisPort = await freePort();
    await startRedis();
    resources.defer(async () => {
      // A match that a failed test has left would delay the stop by its whole length.
      for (const { pid } of (await cluster.containers()).values()) process.kill(pid!, "SIGKILL");
      await cluster.end();
    });
    await cluster.start("--no-quick-start");
    const command = [process.execPath, THROW_ON_SIGHUP, join(COLYSEUS, "server.ts")];
    await cluster.stadion(["images", "add", "example.com/nim", "--", ...command]);
    const stringData = { url: `redis://127.0.0.1:${redisPort}` };
    await apply(JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata: { name: "nim-redis" }, stringData }));
    await apply(manifest);
    url = await startBalancer();
  });
  afterAll(() => resources.disposeAsync());

  test("a scale-down lets a match finish, and a player who waits alone moves to another process", async () => {
    await scale(1);
    const [first = ""] = await ready(1);
    const match = await startMatch(url);
    const waiting = await startPlayer(url, Promise.resolve());
    await eventually(async () => {
      const rooms = await run("redis-cli", ["-p", String(redisPort), "hvals", "roomcaches"]);
      expect(rooms.out).toContain('"clients":1');
    });
    await scale(0);
    await untilClosing(first);
    await scale(2);
    await startPlayer(url, Promise.resolve());
    expect(await waiting.started).not.toBe(first);
    expect((await waiting.result).outcome).toMatch(/won|lost/);
    expect(await match.finish()).toBe(FINISHED);
  });

  test("a player whose seat is in a room that has just closed is turned away", async () => {
    await ready(2);
    const { Client } = await import(join(COLYSEUS, "node_modules/@colyseus/sdk/build/index.mjs"));
    const client = new Client(url);
    const first = await client.create("nim");
    const seat = await client.http.post(`/matchmake/joinById/${first.roomId}`, { body: {} });
    await new Promise((resolve) => first.onLeave(resolve));
    const joined = client.consumeSeatReservation(seat.data).then((room: { leave(): void }) => room.leave());
    await expect(joined).rejects.toThrow("the room has closed");
  });

  test("after an uncaught exception, the server is replaced while its match goes on", { tags: "full" }, async () => {
    const matches = await startMatchOnEach(url, await ready(2));
    const { server } = matches[0]!;
    process.kill(await cluster.pid(server), "SIGHUP");
    const isOther = expect.objectContaining({ name: expect.not.stringContaining(server) });
    await eventually(async () => expect(await open()).toMatchObject([{ metadata: isOther }, { metadata: isOther }]), {
      within: 90_000,
    });
    for (const match of matches) expect(await match.finish()).toBe(FINISHED);
  });

  test("matches survive an outage of Redis", { tags: "full", timeout: 180_000 }, async () => {
    const names = await ready(2);
    const [ending, kept] = [await startMatchOnEach(url, names), await startMatchOnEach(url, names)];
    await run("redis-cli", ["-p", String(redisPort), "shutdown"]);
    for (const match of ending) expect(await match.finish()).toBe(FINISHED);
    // By default, the Redis client gives up after ten seconds.
    await sleep(15_000);
    await startRedis();
    for (const match of kept) expect(await match.finish()).toBe(FINISHED);
    expect((await ready(2)).toSorted()).toEqual(names.toSorted());
  });

  test("a crash ends only the matches of that process", { tags: "full" }, async () => {
    const [lost, kept] = await startMatchOnEach(url, await ready(2));
    process.kill(await cluster.pid(lost?.server), "SIGKILL");
    const next = await startMatch(url);
    expect([await lost?.finish(), await kept?.finish(), await next.finish()]).toEqual([
      "cut off, cut off",
      FINISHED,
      FINISHED,
    ]);
    await eventually(async () => expect(await ready(2)).not.toContain(lost?.server));
  });

  // This is last, because a failure during the probation would bring the old revision back.
  test("every match finishes through a release, and closing processes get no new ones", async () => {
    const old = await ready(2);
    const long = await startMatchOnEach(url, old);
    const during = await playDuring(url, async () => {
      await apply(manifest.replace("nim:1", "nim:2"));
      await Promise.all(old.map(untilClosing));
    });
    expect(new Set(during.map(({ outcomes }) => outcomes))).toEqual(new Set([FINISHED]));

    const later = [await startMatch(url), await startMatch(url), await startMatch(url)];
    expect(later.filter(({ server }) => old.includes(server))).toEqual([]);
    for (const match of [...long, ...later]) expect(await match.finish()).toBe(FINISHED);
    expect((await ready(2)).filter((name) => old.includes(name))).toEqual([]);
  });
});
