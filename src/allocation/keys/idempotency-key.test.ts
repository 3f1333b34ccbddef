import { describe, expect, test } from "vitest";
import { SDK_CHECK_ANNOTATION } from "#api/agones/constants.ts";
import { ALLOCATIONKEYS, RECLAIMED_ANNOTATION } from "#api/allocation/coordination.ts";
import { keyRecordName } from "#api/allocation/key-names.ts";
import { NAMESPACES } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { readMatch } from "#rules/match/read.ts";
import {
  type AllocationWorld,
  atCall,
  change,
  nameOf,
  names,
  openAllocationWorld,
  requestOf,
  roomRequest,
  roomsOf,
  serverOf,
  sharedServer,
} from "#tests/controller-harness/allocation.ts";
import { callFor } from "#tests/controller-harness/calls.ts";
import { editServer } from "#tests/controller-harness/matches.ts";
import { Admission, requesterOf } from "../admit/admission.ts";
import { KeyRecord, keyContext, StaleRecord } from "./key-record.ts";

const keyed = requestOf({ idempotencyKey: "match-1" });
const keyedRoom = roomRequest({ idempotencyKey: "match-1", scheduling: "Distributed" });

async function sharedWorld(): Promise<AllocationWorld> {
  const world = await openAllocationWorld();
  await world.make(...names(4).map((name) => sharedServer(name, 9n)));
  return world;
}

const usedRooms = async (world: AllocationWorld) =>
  (await Promise.all(names(4).map((name) => world.get(name)))).map(roomsOf).filter(Boolean);

test("a request with a new idempotency key takes three API calls, and a repeat returns its result without waiting", async () => {
  const world = await openAllocationWorld();
  const counters = { rooms: { count: 0n, capacity: 2n ** 63n - 1n } };
  await world.make(serverOf("a", { counters }));
  const calls: string[] = [];
  const engine = await world.engine((client) =>
    withFaults(client, ({ verb, resource }) => void calls.push(`${verb} ${resource}`)),
  );
  expect(await engine.allocate("default", keyed)).not.toHaveProperty("replayed");
  expect(calls).toEqual(["create allocationkeys", "update gameservers", "update allocationkeys"]);
  const repeat = await (await world.engine()).allocate("default", requestOf({ ...keyed.spec, waitSeconds: 20 }));
  expect(repeat).toMatchObject({
    replayed: true,
    gameServer: { metadata: { name: "a" }, status: { address: "10.0.0.1", counters } },
  });
  expect(nameOf(await engine.allocate("other-namespace", keyed))).toBe("UnAllocated");
});

test("concurrent repeats on three replicas apply the actions once", async () => {
  const world = await sharedWorld();
  const engines = [await world.engine(), await world.engine(), await world.engine()];
  const results = await world.until(
    Promise.all([...engines, ...engines].map((engine) => engine.allocate("default", keyedRoom))),
  );
  expect(new Set(results.map(nameOf)).size).toBe(1);
  expect(await usedRooms(world)).toEqual([1n]);
});

test.each([1, 2, 3])(
  "a replica that stalls before write %i and resumes after a repeat allocates nothing more",
  async (call) => {
    const world = await sharedWorld();
    const gate = Promise.withResolvers<void>();
    const first = (await world.engine(atCall(call, { type: "delay", until: gate.promise }))).allocate(
      "default",
      keyedRoom,
    );
    await world.settle();
    const repeat = await world.until((await world.engine()).allocate("default", keyedRoom));
    gate.resolve();
    expect(nameOf(await world.until(first))).toBe(nameOf(repeat));
    expect(await usedRooms(world)).toEqual([1n]);
  },
);

test.each([1, 2, 3])("a request whose write %i loses its response still allocates exactly once", async (call) => {
  const world = await sharedWorld();
  const engine = await world.engine(atCall(call, { type: "lose-response" }));
  expect((await world.until(engine.allocate("default", keyedRoom))).state).toBe("Allocated");
  expect(await usedRooms(world)).toEqual([1n]);
});

test("a repeat gets a new server if the first result was never stored and its server hosts another match", async () => {
  const world = await openAllocationWorld();
  await world.make(serverOf("a"), serverOf("b"));
  void (await world.engine(atCall(3, { type: "delay", until: new Promise(() => {}) }))).allocate("default", keyed);
  await world.settle();
  await change(world, "a", { state: "Ready" });
  const engine = await world.engine();
  expect(nameOf(await engine.allocate("default", requestOf()))).toBe("a");
  expect(nameOf(await world.until(engine.allocate("default", keyed)))).toBe("b");
});

test("a different request with the same key is a conflict, but an equivalent one is not", async () => {
  const world = await sharedWorld();
  const engine = await world.engine();
  const send = (labels: Record<string, string>, zeros = {}) => {
    const selectors = [{ gameServerState: "Allocated", counters: { rooms: { minAvailable: 1n, ...zeros } } }];
    return engine.allocate("default", roomRequest({ idempotencyKey: "k", metadata: { labels }, selectors }));
  };
  await send({ a: "1", b: "2" });
  expect(await send({ b: "2", a: "1" }, { maxCount: 0n })).toMatchObject({ replayed: true });
  await expect(send({ a: "1" })).rejects.toMatchObject({ code: "AlreadyExists", status: { code: 409 } });
  expect(await usedRooms(world)).toEqual([1n]);
});

test("a repeat that is refused leaves the key its server, as it was allocated", async () => {
  const world = await openAllocationWorld();
  await world.make(sharedServer("a", 9n));
  const engine = await world.engine();
  await engine.allocate("default", keyedRoom);
  await engine.allocate("default", roomRequest());
  await expect(engine.allocate("default", roomRequest({ ...keyedRoom.spec, excludeServers: ["a"] }))).rejects.toThrow(
    "use a new key",
  );
  expect(await engine.allocate("default", keyedRoom)).toMatchObject({
    replayed: true,
    gameServer: { status: { counters: { rooms: { count: 1n } } } },
  });
});

test("a request whose key cannot be recorded is refused for certain", async () => {
  const world = await sharedWorld();
  const engine = await world.engine(atCall(1, { type: "refuse", error: statusError("Forbidden", "no") }));
  await expect(engine.allocate("default", keyedRoom)).rejects.toMatchObject({ outcomeUnknown: false });
});

test("a repeat ends the limit on its server's load, unless it waits for the load too", async () => {
  const world = await openAllocationWorld();
  await world.make(serverOf("a"));
  const engine = await world.engine();
  const isLimited = [];
  for (const loadSeconds of [30, 30, undefined]) {
    await engine.allocate("default", requestOf({ ...keyed.spec, loadSeconds }));
    isLimited.push(readMatch(await world.get("a")).pendingLoad !== undefined);
  }
  expect(isLimited).toEqual([true, true, false]);
});

test("a repeat that waits for the load gets another server if the first has crashed", async () => {
  const world = await openAllocationWorld();
  await world.make(serverOf("a"), serverOf("b"));
  const engine = await world.engine();
  const loading = requestOf({ ...keyed.spec, loadSeconds: 30 });
  await engine.allocate("default", loading);
  await change(world, "a", { state: "Unhealthy" });
  expect(nameOf(await engine.allocate("default", loading))).toBe("b");
});

describe("a repeat of a request whose claim is overdue", () => {
  const claiming = requestOf({ ...keyed.spec, claimTimeoutSeconds: 10 });

  async function overdue(isStored = true) {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"), serverOf("b"));
    const first = await world.engine(isStored ? undefined : atCall(3, { type: "delay", until: new Promise(() => {}) }));
    void first.allocate("default", claiming);
    await world.clock.advance(10_000);
    /** As the claim controller does. */
    const reclaim = async () => {
      const patch = {
        metadata: { annotations: { [RECLAIMED_ANNOTATION]: (await world.get("a")).metadata.uid ?? "" } },
      };
      const name = keyRecordName("server", "match-1");
      await world.api.client.patch(ALLOCATIONKEYS, "default", name, { type: "merge", patch });
      await change(world, "a", { state: "Shutdown" });
    };
    return { world, reclaim, check: () => editServer(world.api.client, "a", {}, { [SDK_CHECK_ANNOTATION]: "1" }) };
  }

  test("gets a new server if the claim times out between its reads of the record and the server", async () => {
    const { world, reclaim } = await overdue();
    const engine = await world.engine((client) =>
      withFaults(client, ({ verb, name }) =>
        verb === "get" && name === "a" ? { type: "delay", until: reclaim() } : undefined,
      ),
    );
    expect(nameOf(await world.until(engine.allocate("default", claiming)))).toBe("b");
  });

  test("waits for the controller's check, even if the result was never stored", async () => {
    const { world, reclaim, check } = await overdue(false);
    await check();
    world.clock.after(200, () => void reclaim());
    expect(nameOf(await world.until((await world.engine()).allocate("default", claiming)))).toBe("b");
  });

  test("gets its server if that check does not end", async () => {
    const { world, check } = await overdue();
    await check();
    const result = (await world.engine()).allocate("default", claiming).then(nameOf);
    await world.clock.advance(5000);
    expect(await Promise.race([result, "still waiting"])).toBe("a");
  });
});

test("a request that found no server does not use up its key", async () => {
  const world = await openAllocationWorld();
  const engine = await world.engine();
  expect(nameOf(await engine.allocate("default", keyed))).toBe("UnAllocated");
  expect((await world.api.client.list(ALLOCATIONKEYS)).items).toEqual([]);
  await world.make(serverOf("a"));
  expect(nameOf(await engine.allocate("default", keyed))).toBe("a");
});

test("the allocation-attempts annotation has one entry after five consecutive keyed allocations", async () => {
  const world = await sharedWorld();
  const engine = await world.engine();
  for (const idempotencyKey of names(5)) await engine.allocate("default", roomRequest({ idempotencyKey }));
  expect((await world.get("s-000")).metadata.annotations?.["stadion.dev/allocation-attempts"]?.split(",")).toHaveLength(
    1,
  );
});

test("beyond its namespace's rate limit, a new key fails with 429 and an existing key throws StaleRecord", async () => {
  const { api, clock } = await openAllocationWorld();
  await api.client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "other" } });
  const context = keyContext(api.client, clock, new Admission(1, clock));
  const write = (idempotencyKey: string, namespace = "default") => {
    const request = { ...requestOf({ idempotencyKey }), metadata: { namespace } };
    return new KeyRecord(context, "server", requesterOf(request, callFor(request, clock))).write({});
  };
  await write("first");
  while (context.limitsOf("default").own.take());
  await expect(write("second")).rejects.toMatchObject({ failure: { code: "Unavailable", status: { code: 429 } } });
  await expect(write("first")).rejects.toThrow(StaleRecord);
  await write("second", "other");
});
