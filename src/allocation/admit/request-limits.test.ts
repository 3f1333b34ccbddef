/** @module-tag extra */
import { expect, test } from "vitest";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { MAX_PENDING_REQUESTS } from "#api/allocation/limits.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { names, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { type CallError, sender } from "#tests/controller-harness/calls.ts";
import { openFakeClusters } from "#tests/controller-harness/fake-clusters.ts";
import { type Call, waitSecondsOf } from "../call.ts";
import { failure } from "../failure.ts";
import { type Allocate, allocated, chain, refused } from "../outcome.ts";
import { limitRequests, type RequestLimitOptions } from "./request-limits.ts";
import { ReturningCallers } from "./returning-callers.ts";

/** Sends a request through the limits, and resolves to its state or to the delay that its refusal asks for. */
function limited(next: Allocate, options: RequestLimitOptions, holdsApiSlot: boolean) {
  const send = sender(chain([limitRequests(options)], next), options.clock);
  return (spec: GameServerAllocationSpec = {}, fleet = "arena", namespace = "default") => {
    const request = requestOf({ selectors: [{ matchLabels: { "agones.dev/fleet": fleet } }], ...spec });
    return send({ ...request, metadata: { namespace } }, { holdsApiSlot }).then(
      ({ status }) => status?.state,
      ({ status }) => `${status.code} ${status.details.retryAfterSeconds}s`,
    );
  };
}

/** Limits in front of an allocator that holds every request until `release`. */
function holding(holdsApiSlot: boolean, limits: Partial<RequestLimitOptions> = {}) {
  const held: string[] = [];
  const { promise, resolve: release } = Promise.withResolvers<void>();
  const next: Allocate = async (request, call) => {
    held.push(`${request.metadata.namespace}/${waitSecondsOf(call)}`);
    await promise;
    return allocated(request);
  };
  return {
    held,
    release,
    send: limited(next, { client: {} as never, clock: new FakeClock(), ...limits }, holdsApiSlot),
  };
}

/** Limits in front of a real engine, with room for four waiting requests of one fleet. */
async function waiting() {
  const world = await openAllocationWorld();
  const { clock, api } = world;
  const { engine } = await world.engine();
  const send = limited(engine.allocate, { client: api.client, clock, maxApiWaits: 5 }, true);
  const demand = async () => {
    await clock.advance(100);
    const { items } = await api.client.list(ALLOCATIONDEMANDS);
    return items.flatMap(({ spec }) => spec.requests).reduce((sum, { count }) => sum + count, 0);
  };
  const held = names(4).map(() => send({ waitSeconds: 50 }));
  return { world, send, demand, held };
}

test.each([
  [false, 10_000],
  [true, 80],
])(
  "one fleet's requests are refused beyond its share, until some end (holding seats: %s)",
  { tags: "main" },
  async (seated, share) => {
    const { held, release, send } = holding(seated);
    const calls = names(share).map(() => send());
    expect(await send()).toBe("429 1s");
    calls.push(send({}, "other"));
    expect(held).toHaveLength(share + 1);
    release();
    await Promise.all(calls);
    await send();
    expect(held).toHaveLength(share + 2);
  },
);

test.each([
  [false, 5000],
  [true, 40],
])(
  "waiting requests leave room for other fleets and for those that do not wait (holding seats: %s)",
  { tags: "main" },
  (seated, share) => {
    const { held, send } = holding(seated);
    for (const _ of names(share + 1)) void send({ waitSeconds: 5 });
    void send({ waitSeconds: 5 }, "other");
    void send();
    expect(held.slice(share - 1)).toEqual(["default/5", "default/0", "default/5", "default/0"]);
  },
);

test("a namespace cannot take all places by naming many fleets, and all together stay within the limit", {
  tags: "main",
}, () => {
  const { held, send } = holding(true);
  for (const fleet of names(200)) void send({}, fleet);
  expect(held).toHaveLength(89);
  for (const namespace of names(200)) void send({}, "arena", namespace);
  expect(held).toHaveLength(100);
});

test("a request without a place to wait gets a server that is available, or its earlier result", async () => {
  const { world, send } = await waiting();
  await world.make(serverOf("b", { state: "Allocated" }));
  const spec = {
    waitSeconds: 50,
    idempotencyKey: "k",
    selectors: [{ matchLabels: { "agones.dev/fleet": "arena" }, gameServerState: "Allocated" }],
  };
  expect([await send(spec), await send(spec)]).toEqual(["Allocated", "Allocated"]);
});

test("a refused caller counts as demand once while it keeps coming back, and until shortly after it is due", {
  tags: "main",
}, async () => {
  const { world, send, demand } = await waiting();
  const three = () => Promise.all(names(3).map(() => send({ waitSeconds: 20 })));
  for (const _ of names(3)) {
    expect(await three()).toEqual(Array(3).fill("429 2s"));
    expect(await demand()).toBe(4 + 3);
    await world.clock.advance(2000);
  }
  expect(await demand()).toBe(4 + 3);
  await world.clock.advance(3000);
  expect(await demand()).toBe(4);
});

test("a caller with a key counts once however early it comes back, and not at all once it is served", async () => {
  const { world, send, demand, held } = await waiting();
  for (const _ of names(5)) expect(await send({ waitSeconds: 20, idempotencyKey: "k" })).toBe("429 2s");
  expect(await demand()).toBe(4 + 1);
  await world.make(...names(5).map((name) => serverOf(name)));
  expect(await Promise.all(held)).toEqual(Array(4).fill("Allocated"));
  expect(await demand()).toBe(1);
  expect(await send({ waitSeconds: 20, idempotencyKey: "k" })).toBe("Allocated");
  expect(await demand()).toBe(0);
});

test("a caller with a key counts once if it comes back late, or twice at the same time", async () => {
  const { world, send, demand } = await waiting();
  const keyed = () => send({ waitSeconds: 10, idempotencyKey: "k" });
  await send({ waitSeconds: 50 });
  await keyed();
  await world.clock.advance(3500);
  await Promise.all([keyed(), keyed()]);
  expect(await demand()).toBe(4 + 2);
  await world.clock.advance(2000);
  // This one is the first caller, which is due by now.
  await send({ waitSeconds: 50 });
  expect(await demand()).toBe(4 + 2);
});

test("the delay grows with the callers of the same fleet, up to ten seconds", async () => {
  const { send, demand } = await waiting();
  const delays = [];
  for (const _ of names(2300)) delays.push(await send({ waitSeconds: 1 }));
  expect([delays[0], delays[200], delays[201], delays[2299]]).toEqual(["429 1s", "429 1s", "429 2s", "429 10s"]);
  void send({ waitSeconds: 1 }, "other");
  expect(await send({ waitSeconds: 1 }, "other")).toBe("429 1s");
  expect(await demand()).toBe(4 + 2300 + 2);
});

test("no more callers are remembered than a replica may hold", () => {
  const clock = new FakeClock();
  const returning = new ReturningCallers({ client: {} as never, clock, replica: "test" });
  const timersAfter = (callers: number): number => {
    for (let each = 0; each < callers; each++) returning.expect("default", "arena", { waitSeconds: 1 });
    return clock.pending;
  };
  const almostFull = timersAfter(MAX_PENDING_REQUESTS - 1);
  expect([timersAfter(1), timersAfter(1)]).toEqual([almostFull + 1, almostFull + 1]);
});

test("busy fleets leave a place for another in their namespace, however they are selected", () => {
  const { held, send } = holding(true);
  const matchLabels = { "agones.dev/fleet": "a" };
  for (const _ of names(100)) {
    for (const fleet of ["a", "b", "c"]) void send({}, fleet);
    void send({ selectors: [{ matchLabels, gameServerState: "Allocated" }, { matchLabels }] });
  }
  const before = held.length;
  void send({}, "healthy");
  expect(held).toHaveLength(before + 1);
});

test("callers with different waits each count once", async () => {
  const { world, send, demand } = await waiting();
  await send({ waitSeconds: 50 });
  for (const _ of names(4)) {
    await send({ waitSeconds: 10 });
    expect(await demand()).toBe(4 + 2);
    await world.clock.advance(900);
  }
});

test("a request without a place to wait is told to come back if another cluster has no server", async () => {
  const calls: Call[] = [];
  const next: Allocate = async (_, call) => {
    calls.push(call);
    return call.waitUntil.hasPassed ? refused(failure("ResourceExhausted", "none")) : new Promise(() => {});
  };
  const send = limited(next, { client: {} as never, clock: new FakeClock(), maxApiWaits: 1 }, true);
  void send({ waitSeconds: 30 });
  expect(await send({ waitSeconds: 30 })).toBe("429 3s");
  expect(calls.map(({ willReturn }) => willReturn)).toEqual([undefined, true]);
});

test.each([
  ["does not wait", 0],
  ["finds no place to wait", 10],
])("a request that %s is not told to come back if a cluster may have allocated for it", async (_, waitSeconds) => {
  const { world, clock, client, endpoint, allocate } = await openFakeClusters(["us", "eu"]);
  const throughLimits = sender(chain([limitRequests({ client, clock, maxApiWaits: 5 })], allocate), clock);
  const send = (spec: GameServerAllocationSpec) =>
    throughLimits({ ...requestOf(spec), metadata: { namespace: "default" } }, { holdsApiSlot: true }).then(
      () => undefined,
      (error: CallError) => error,
    );
  for (const _ of names(4)) void send({ waitSeconds: 50 });
  await world.settle();

  endpoint("us").behavior = "failing";
  endpoint("eu").behavior = "empty";
  const error = await world.until(send({ waitSeconds, multiClusterSetting: { enabled: true } }));
  expect(endpoint("us").calls.length).toBeGreaterThan(0);
  expect([error?.reported.reason, error?.retryAfterSeconds]).toEqual(["OUTCOME_UNKNOWN", undefined]);
});

test.each([4, 20])("where %i may wait, 50 plain requests are held beside some that wait", (maxApiWaits) => {
  const { held, send } = holding(true, { maxApiWaits });
  for (const _ of names(4)) void send({ waitSeconds: 30 }, "empty");
  for (const _ of names(50)) void send();
  expect(held).toHaveLength(54);
});

test.each([
  ["ask to wait", { waitSeconds: 30 }, {}],
  ["find the least limit turned off", {}, { minRequestLimit: 0 }],
])("requests that %s hold at most twice as many slots as may wait", (_, spec, limits) => {
  const { held, send } = holding(true, { maxApiWaits: 4, ...limits });
  for (const name of names(50)) void send(spec, name, name);
  expect(held).toHaveLength(8);
});
