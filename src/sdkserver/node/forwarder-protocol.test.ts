/**
 * The server's side of the forwarder's protocol. The test sends what a forwarder would.
 *
 * @module-tag linux
 */
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { describe, expect, test } from "vitest";
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { streamStateOf } from "#rules/gameserver/sdk-streams.ts";
import { TestNode } from "#tests/controller-harness/sdk-node.ts";

const [A, B] = ["127.0.0.2", "127.0.0.3"];
const stateOf = async (node: TestNode, name = "game") => (await node.get(name)).status?.state;

/** The run that each port names. */
async function runsAt(node: TestNode, address: string) {
  const rest = await node.send(address, "GET /stadion/run");
  const [grpc] = await once(await node.grpc(address, "", { ":path": "/stadion/run" }), "response");
  return [rest.headers["stadion-run"], grpc["stadion-run"]];
}

async function allocate(node: TestNode, name = "game") {
  const annotations = { [LAST_ALLOCATED_ANNOTATION]: new Date(node.clock.now()).toISOString() };
  const patch = { metadata: { annotations }, status: { state: "Allocated" } };
  await node.client.patch(GAMESERVERS, "default", name, { type: "merge", patch });
  await node.clock.advance(0);
}

test("both ports name the run, or none for a caller that is refused, and asking uses up no call", async () => {
  const node = await TestNode.open({ callsPerSecond: 1 });
  await node.addGame("game", A);
  await node.addGame("with-sidecar", B, { mode: "sidecar" });
  for (let ask = 0; ask < 3; ask++) expect(await runsAt(node, A)).toEqual(["1", "1"]);
  expect(await runsAt(node, B)).toEqual(["none", "none"]);
  expect(await node.whoIs(A)).toBe("game");
});

test("a run's end closes its connections and forgets its streams, and its successor is named, also after a restart", async () => {
  const node = await TestNode.open();
  await node.addGame("game", A, { spec: { reuse: { maxMatches: 5 }, health: { periodSeconds: 3600 } } });
  await text(await node.grpc(A, "Health"));
  const report = async (query: string) => text(await node.send(A, `POST /stadion/runner?${query}`));
  const watch = await node.grpc(A, "WatchGameServer");
  await once(watch, "data");
  const idle = (await node.connect(A)).resume();
  await node.send(A, "POST /allocate", {});
  await node.send(A, "POST /shutdown", {});
  expect(await runsAt(node, A)).toEqual(["1", "1"]);
  node.stepMs = 10;
  await expect.poll(() => report("run=1&exitCode=0").catch(() => "closed"), { interval: 1 }).toBe("start");
  await expect.poll(() => idle.closed && watch.closed, { interval: 1 }).toBe(true);
  expect(await runsAt(node, A)).toEqual(["2", "2"]);
  await node.stop();
  await node.start();
  expect(await runsAt(node, A)).toEqual(["2", "2"]);
  expect(streamStateOf(await node.get("game"))).toBe("Open");
});

describe.each(["gRPC", "REST"])("over %s", (protocol) => {
  async function call(node: TestNode, method: string, headers: Record<string, string>, address = A) {
    if (protocol === "gRPC") await node.during(text(await node.grpc(address, method, headers)));
    else await node.send(address, `POST /${method.toLowerCase()}`, {}, headers);
    await node.clock.advance(0);
  }

  test("a held Ready() or Reserve() undoes no allocation from the time that it waited, but ends an earlier match", async () => {
    const node = await TestNode.open();
    await node.addGame("game", A);
    await node.whoIs(A);
    await node.clock.advance(10_000);
    await allocate(node);
    await node.clock.advance(2000);
    for (const method of ["Ready", "Reserve"]) {
      await call(node, method, { "stadion-held-ms": "2001" });
      expect(await stateOf(node)).toBe("Allocated");
    }
    await call(node, "Ready", { "stadion-held-ms": "1999" });
    expect(await stateOf(node)).toBe("RequestReady");
  });

  test("health checks resume at once for a reopened stream that the game has pinged on", async () => {
    const node = await TestNode.open();
    await node.addGame("game", A, { health: true });
    await node.addGame("never-pinged", B, { health: true });
    await node.stop();
    await node.start();
    await call(node, "GetGameServer", { "stadion-pinged": "true" });
    await call(node, "GetGameServer", {}, B);
    await node.clock.advance(30_000);
    expect([await stateOf(node), await stateOf(node, "never-pinged")]).toEqual(["Unhealthy", "Scheduled"]);
  });
});

test("a held Shutdown() does not reuse a server that was allocated while it waited", async () => {
  const node = await TestNode.open();
  const states = [];
  for (const [name, address, heldMs] of [
    ["game", A, 2001],
    ["earlier", B, 1999],
  ] as const) {
    await node.addGame(name, address, { spec: { reuse: { maxMatches: 5 } } });
    await node.whoIs(address);
    await allocate(node, name);
    await node.clock.advance(2000);
    await node.send(address, "POST /shutdown", {}, { "stadion-held-ms": heldMs });
    states.push(await stateOf(node, name));
  }
  expect(states).toEqual(["Shutdown", "Scheduled"]);
});

test("a stopping server keeps its connections until its writes end, and refuses calls in the words that a forwarder repeats", async () => {
  const node = await TestNode.open();
  await node.addGame("game", A);
  const socket = await node.connect(A);
  node.writesFail = true;
  await node.send(A, "PATCH /v1beta1/counters/kills", { countDiff: "1" });
  const stopped = node.signal();
  await expect.poll(() => node.connect(A).catch(({ code }) => code), { interval: 1 }).toBe("ECONNREFUSED");
  const refusal = await node.send(socket, "POST /shutdown", {});
  expect([refusal.statusCode, JSON.parse(await text(refusal)).message]).toEqual([503, "the SDK server is stopping"]);
  node.writesFail = false;
  await node.during(stopped, 50);
  expect((await node.get("game")).status).toMatchObject({ state: "Scheduled", counters: { kills: { count: 1n } } });
});
