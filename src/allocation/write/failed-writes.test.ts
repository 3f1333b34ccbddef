import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { statusError } from "#api/meta/status.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { openSqliteStore } from "#local-kube/store/sqlite-store.ts";
import { ALLOCATION_WRITES_ANNOTATION } from "#rules/match/keys.ts";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import {
  blind,
  failing,
  nameOf,
  names,
  openAllocationWorld,
  requestOf,
  roomRequest,
  roomsOf,
  serverOf,
  sharedServer,
} from "#tests/controller-harness/allocation.ts";

const refusal = (...error: Parameters<typeof statusError>): Fault => ({ type: "refuse", error: statusError(...error) });
const times = (count: number, fault: Fault): Fault[] => Array<Fault>(count).fill(fault);

describe("a request is not refused while a matching server is available", () => {
  test.each<[string, Fault[]]>([
    ["429 responses", times(3, refusal("TooManyRequests", "slow down"))],
    ["broken connections", times(3, { type: "refuse" })],
    ["a timeout", [refusal("Timeout", "too slow")]],
    ["a 404 from a restarting API server", [refusal("NotFound", "404 page not found")]],
    ["a lost response", [{ type: "lose-response" }]],
    ["a broken connection, then a 429", [{ type: "refuse" }, refusal("TooManyRequests", "slow down")]],
    ["conflicts", times(10, { type: "conflict" })],
  ])("after %s", async (_, faults) => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    const engine = await world.engine(failing(...faults), blind);
    const results = await world.until(Promise.all([1, 2].map(() => engine.allocate("default", requestOf()))));
    expect(results.map(nameOf)).toEqual(["a", "UnAllocated"]);
  });

  test("after 100 consecutive updates lose to another writer", async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    let races = 0;
    const patch = () =>
      world.api.client.patch(GAMESERVERS, "default", "a", {
        type: "merge",
        patch: { metadata: { labels: { race: `${races++}` } } },
      });
    const engine = await world.engine((client) =>
      withFaults(client, ({ verb }) =>
        verb === "update" && races < 100 ? { type: "delay", until: patch() } : undefined,
      ),
    );
    expect(nameOf(await engine.allocate("default", requestOf()))).toBe("a");
    expect(races).toBe(100);
  });

  test("when six servers have no space for its annotations and the seventh has", async () => {
    const world = await openAllocationWorld();
    await world.make(
      ...names(6).map((name) => sharedServer(name, 1n, { own: "x".repeat(200_000) })),
      sharedServer("z", 1n),
    );
    const engine = await world.engine();
    const large = roomRequest({ metadata: { annotations: { match: "x".repeat(100_000) } } });
    expect(nameOf(await engine.allocate("default", large))).toBe("z");
    await expect(engine.allocate("default", large)).rejects.toMatchObject({
      code: "Unknown",
      cause: { code: "Invalid" },
    });
    expect(nameOf(await engine.allocate("default", roomRequest()))).toBe("s-000");
  });

  test("when admission rejects the other servers", async () => {
    const world = await openAllocationWorld();
    await world.make(...names(8).map((name) => serverOf(name)));
    const engine = await world.engine(failing(...times(7, refusal("Forbidden", "denied by policy"))));
    expect(nameOf(await engine.allocate("default", requestOf()))).toBe("s-007");
  });

  test.each<[string, Fault]>([
    ["conflicts", { type: "conflict" }],
    ["is throttled", refusal("TooManyRequests", "slow down")],
  ])("when every update of the best server %s", async (_, fault) => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"), serverOf("b"));
    const engine = await world.engine((client) =>
      withFaults(client, ({ verb, name }) => (verb === "update" && name === "a" ? fault : undefined)),
    );
    expect(nameOf(await world.until(engine.allocate("default", requestOf(), { timeoutMs: 1000 })))).toBe("b");
  });

  test("when the best server's updates time out, and an earlier request has failed on it", async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"), serverOf("b"), serverOf("c"));
    let fault: Fault | undefined = refusal("Timeout", "too slow");
    const engine = await world.engine((client) => withFaults(client, ({ name }) => (name === "a" ? fault : undefined)));
    const send = () => world.until(engine.allocate("default", requestOf(), { timeoutMs: 200 }).then(nameOf));
    await expect(send()).rejects.toMatchObject({ outcomeUnknown: true });
    expect(await send()).toBe("b");
    fault = undefined;
    await world.clock.advance(600_000);
    expect(await send()).toBe("a");
  });

  test("when another request holds the server and then fails", async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    const engine = await world.engine(failing(refusal("Invalid", "no")));
    const results = [1, 2].map(() => engine.allocate("default", requestOf()).then(nameOf, () => "failed"));
    expect(await Promise.all(results)).toEqual(["failed", "a"]);
  });

  test("on SQLite, with two engines and a writer that patches every server", async () => {
    const folder = await mkdtemp(join(tmpdir(), "stadion-allocation-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    const world = await openAllocationWorld(await openSqliteStore(folder, { clock: systemClock, log: silentLogger }));
    await Promise.all(names(30).map((name) => world.make(serverOf(name))));
    const engines = [await world.engine(), await world.engine()];
    const allocated: (string | undefined)[] = [];
    for (let round = 0; round < 5; round++) {
      const patch = { metadata: { labels: { round: `${round}` } } };
      const patches = names(30).map((name) =>
        world.api.client.patch(GAMESERVERS, "default", name, { type: "merge", patch }),
      );
      const requests = [...engines, ...engines, ...engines].map((engine) => engine.allocate("default", requestOf()));
      allocated.push(...(await Promise.all(requests)).map(nameOf));
      await Promise.all(patches);
    }
    expect(allocated.toSorted()).toEqual(names(30));
  });
});

test.each(["lose-response", "refuse"] as const)(
  "after an injected %s fault, an increment is applied once although another replica writes next",
  async (type) => {
    const world = await openAllocationWorld();
    await world.make(sharedServer("a", 10n));
    const other = await world.engine();
    const engine = await world.engine(
      (client) =>
        withFaults(failing({ type })(client), ({ verb }) =>
          verb === "get" ? { type: "delay", until: other.allocate("default", roomRequest()) } : undefined,
        ),
      blind,
    );
    expect(nameOf(await engine.allocate("default", roomRequest()))).toBe("a");
    expect(roomsOf(await world.get("a"))).toBe(2n);
  },
);

test("an increment whose response is lost is not repeated if many other replicas have written since", async () => {
  const world = await openAllocationWorld();
  await world.make(sharedServer("a", 10n));
  const patch = {
    metadata: { annotations: { [ALLOCATION_WRITES_ANNOTATION]: `${names(99).map((id) => `${id}.1`)}` } },
  };
  const overwrite = () => world.api.client.patch(GAMESERVERS, "default", "a", { type: "merge", patch });
  const engine = await world.engine(
    (client) =>
      withFaults(failing({ type: "lose-response" })(client), ({ verb }) =>
        verb === "get" ? { type: "delay", until: overwrite() } : undefined,
      ),
    blind,
  );
  await expect(world.until(engine.allocate("default", roomRequest()))).rejects.toMatchObject({ outcomeUnknown: true });
  expect(roomsOf(await world.get("a"))).toBe(1n);
});

test("a request fails at once if the allocator may not update servers", async () => {
  const world = await openAllocationWorld();
  await world.make(serverOf("a"), serverOf("b"));
  const engine = await world.engine(failing(refusal("Forbidden", 'User "x" cannot update resource "gameservers"')));
  await expect(engine.allocate("default", requestOf())).rejects.toMatchObject({ cause: { code: "Forbidden" } });
});

test("an unexpected error after a write ends its request as unknown, and does not block the server", async () => {
  const world = await openAllocationWorld();
  await world.make(sharedServer("a", 10n));
  const engine = await world.engine();
  vi.spyOn(world.recorder, "event").mockImplementationOnce(() => {
    throw new Error("bug");
  });
  await expect(engine.allocate("default", roomRequest())).rejects.toMatchObject({ outcomeUnknown: true });
  expect(nameOf(await engine.allocate("default", roomRequest()))).toBe("a");
});

test.each([
  ["Timeout", "too slow", true],
  ["TooManyRequests", "slow down", false],
  ["Forbidden", 'User "x" cannot update resource "gameservers"', false],
] as const)(
  "a persistent %s fails the request, and the server can be allocated as soon as the API recovers",
  async (code, message, outcomeUnknown) => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    let fault: Fault | undefined = refusal(code, message);
    const engine = await world.engine((client) => withFaults(client, () => fault));
    await expect(world.until(engine.allocate("default", requestOf()))).rejects.toMatchObject({
      message: "could not update the selected GameServer",
      cause: { code },
      outcomeUnknown,
    });
    fault = undefined;
    expect(nameOf(await engine.allocate("default", requestOf()))).toBe("a");
  },
);

test.each([
  ["create", false],
  ["update", true],
] as const)("if the %s of a key's record keeps failing, outcomeUnknown is %s", async (verb, outcomeUnknown) => {
  const world = await openAllocationWorld();
  await world.make(serverOf("a"));
  const engine = await world.engine((client) =>
    withFaults(client, (call) =>
      call.resource === "allocationkeys" && call.verb === verb ? refusal("Timeout", "too slow") : undefined,
    ),
  );
  const sent = engine.allocate("default", requestOf({ idempotencyKey: "k" }));
  await expect(world.until(sent)).rejects.toMatchObject({ outcomeUnknown });
  expect((await world.get("a")).status?.state).toBe(outcomeUnknown ? "Allocated" : "Ready");
});
