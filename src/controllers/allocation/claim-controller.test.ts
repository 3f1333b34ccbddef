import { describe, expect, onTestFinished, test, vi } from "vitest";
import { SDK_CHECK_ANNOTATION, SDK_REPLY_ANNOTATION } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import { notFound, statusError } from "#api/meta/status.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { CLAIMED_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { change, nameOf, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { createClaimController, OUTAGE_GRACE_MS } from "./claim-controller.ts";

const request = requestOf({ claimTimeoutSeconds: 10 });

/** A server allocated with a claim timeout of 10 seconds, and a controller that starts `startAfterMs` later. */
async function allocated(startAfterMs = 0, first = request) {
  const world = await openAllocationWorld();
  const { clock, recorder, api } = world;
  await world.make(serverOf("a"));
  const engine = await world.engine();
  await engine.allocate("default", first);
  await clock.advance(startAfterMs);
  const conditions: { fault?: Fault; readFault?: Fault; keyFault?: Fault; sdkSilent?: boolean } = {};
  const calls: string[] = [];
  const annotate = (key: string, value = "true") =>
    api.client.patch(GAMESERVERS, "default", "a", {
      type: "merge",
      patch: { metadata: { annotations: { [key]: value } } },
    });
  const gameServers = createInformer(api.client, GAMESERVERS, { clock, log });
  gameServers.addHandler({
    update: ({ metadata }) => {
      const check = metadata.annotations?.[SDK_CHECK_ANNOTATION];
      if (check && !conditions.sdkSilent) void annotate(SDK_REPLY_ANNOTATION, check);
    },
  });
  const client = withFaults(api.client, ({ verb, resource }) => {
    calls.push(verb);
    if (resource === ALLOCATIONKEYS.plural && conditions.keyFault) return conditions.keyFault;
    return conditions.fault ?? (verb === "get" ? conditions.readFault : undefined);
  });
  const controller = createClaimController({ client, informers: { gameServers }, recorder, clock, log, workers: 2 });
  const stop = new AbortController();
  void runGroups([[gameServers], [controller]], stop.signal, log);
  onTestFinished(() => stop.abort());
  const stateAfter = async (ms: number) => {
    await clock.advance(ms);
    for (let turn = 0; turn < 3; turn++) await world.settle();
    return (await world.get("a")).status?.state;
  };
  return {
    world,
    engine,
    conditions,
    calls,
    annotate,
    stateAfter,
    reasons: () => recorder.events.map(({ reason }) => reason),
  };
}

test("an unconfirmed server is shut down at its deadline", async () => {
  const { stateAfter, reasons } = await allocated();
  expect(await stateAfter(9999)).toBe("Allocated");
  expect(await stateAfter(1)).toBe("Shutdown");
  expect(reasons()).toEqual(["Allocated", "ClaimTimeout"]);
});

test("a join gives its players time to arrive, but takes back none that an outage has added", async () => {
  const { world, conditions, stateAfter } = await allocated();
  const join = async (holdSeconds: number) =>
    world.api.client.update(
      GAMESERVERS,
      transition(await world.get("a"), { type: "AddPlayers", holdSeconds, now: world.clock.now() }),
    );
  await stateAfter(8000);
  await join(5);
  expect(await stateAfter(4000)).toBe("Allocated");
  conditions.fault = { type: "refuse" };
  await stateAfter(2000);
  conditions.fault = undefined;
  await join(1);
  expect(await stateAfter(OUTAGE_GRACE_MS - 3000)).toBe("Allocated");
  expect(await stateAfter(5000)).toBe("Shutdown");
});

test("setting the clock forward does not shorten a claim", async () => {
  const { world, stateAfter } = await allocated(0, requestOf({ claimTimeoutSeconds: 60 }));
  expect(await stateAfter(1000)).toBe("Allocated");
  const now = world.clock.now.bind(world.clock);
  vi.spyOn(world.clock, "now").mockImplementation(() => now() + 7_200_000);
  expect(await stateAfter(45_000)).toBe("Allocated");
  expect(await stateAfter(13_999)).toBe("Allocated");
  expect(await stateAfter(1)).toBe("Shutdown");
});

test.each([
  [[8000], 10_000],
  [[4000, 4000, 4000, 4000], 4000],
])("repeats after %j ms leave the claim %i ms", async (pauses, leftMs) => {
  const keyed = requestOf({ ...request.spec, idempotencyKey: "k" });
  const { engine, stateAfter } = await allocated(0, keyed);
  for (const ms of pauses) {
    expect(await stateAfter(ms)).toBe("Allocated");
    await engine.allocate("default", keyed);
  }
  expect(await stateAfter(leftMs - 1)).toBe("Allocated");
  expect(await stateAfter(1)).toBe("Shutdown");
});

test("a confirmed claim keeps the server Allocated, and its next allocation needs a new confirmation", async () => {
  const { world, engine, annotate, stateAfter } = await allocated();
  await annotate(CLAIMED_ANNOTATION);
  expect(await stateAfter(100_000)).toBe("Allocated");
  await change(world, "a", { state: "Ready" });
  await world.settle();
  await engine.allocate("default", request);
  expect(await stateAfter(10_000)).toBe("Shutdown");
});

test.each(["a request", "the game"])("a server that %s allocates again is kept", async (by) => {
  const { engine, annotate, stateAfter } = await allocated();
  if (by === "the game") await annotate("agones.dev/last-allocated", "2030-01-01T00:00:01.000Z");
  else await engine.allocate("default", requestOf({ ...request.spec, selectors: [{ gameServerState: "Allocated" }] }));
  expect(await stateAfter(100_000)).toBe("Allocated");
});

test("a server is kept while its SDK server, which may hold a confirmation, is unreachable", async () => {
  const { conditions, stateAfter, reasons } = await allocated();
  conditions.sdkSilent = true;
  expect(await stateAfter(100_000)).toBe("Allocated");
  expect(reasons()).toEqual(["Allocated", "ClaimUnverified"]);
});

test.each([
  ["refuse", 8000],
  ["refuse", 60_000],
  ["delay", 60_000],
] as const)("an API outage (%s, %i ms) extends the deadline", async (type, ms) => {
  const { world, conditions, stateAfter } = await allocated();
  conditions.fault = { type, until: world.clock.sleep(ms) };
  await stateAfter(ms);
  conditions.fault = undefined;
  expect(await stateAfter(OUTAGE_GRACE_MS - 1000)).toBe("Allocated");
  expect(await stateAfter(2000)).toBe("Shutdown");
});

test("a server is kept while the API does not answer the probe, even if the server changes meanwhile", async () => {
  const { world, conditions, annotate, stateAfter } = await allocated();
  conditions.readFault = { type: "delay", until: world.clock.sleep(20_000) };
  await stateAfter(9000);
  await annotate("map", "dust");
  expect(await stateAfter(10_000)).toBe("Allocated");
});

test("a server is kept if its SDK server replies while the API does not answer the probe", async () => {
  const { world, conditions, annotate, stateAfter } = await allocated();
  conditions.sdkSilent = true;
  await stateAfter(10_000);
  conditions.readFault = { type: "delay", until: world.clock.sleep(20_000) };
  await stateAfter(5000);
  await annotate(SDK_REPLY_ANNOTATION, (await world.get("a")).metadata.annotations?.[SDK_CHECK_ANNOTATION]);
  expect(await stateAfter(1000)).toBe("Allocated");
});

test.each([
  ["TooManyRequests", "Allocated"],
  ["Forbidden", "Shutdown"],
] as const)("if the probe gets %s, the server is %s at its deadline", async (reason, state) => {
  const { conditions, stateAfter } = await allocated();
  conditions.readFault = { type: "refuse", error: statusError(reason, "injected refusal") };
  expect(await stateAfter(10_000)).toBe(state);
});

test("a confirmed claim costs no more requests", async () => {
  const { calls, annotate, stateAfter } = await allocated();
  await annotate(CLAIMED_ANNOTATION);
  await stateAfter(20_000);
  expect(calls).toEqual([]);
});

test("a development server without an SDK server is shut down ten seconds after its deadline", async () => {
  const { conditions, annotate, stateAfter } = await allocated();
  conditions.sdkSilent = true;
  await annotate("agones.dev/dev-address", "192.0.2.9");
  expect(await stateAfter(19_000)).toBe("Allocated");
  expect(await stateAfter(2000)).toBe("Shutdown");
});

test("a controller that starts after the deadline waits for the outage grace period before the shutdown", async () => {
  const { stateAfter } = await allocated(60_000);
  expect(await stateAfter(OUTAGE_GRACE_MS - 1000)).toBe("Allocated");
  expect(await stateAfter(2000)).toBe("Shutdown");
});

test("a controller that starts during a long claim keeps its deadline", async () => {
  const { stateAfter } = await allocated(20_000, requestOf({ claimTimeoutSeconds: 60 }));
  expect([await stateAfter(39_000), await stateAfter(2000)]).toEqual(["Allocated", "Shutdown"]);
});

test.each([
  [notFound("stadion.dev", "allocationkeys", "key"), "Shutdown"],
  [statusError("Forbidden", "the role is from an earlier release"), "Shutdown"],
  [statusError("Conflict", "a repeat has changed the key"), "Allocated"],
])("if releasing the key fails with %s, the server is %s at its deadline", async (error, state) => {
  const { conditions, stateAfter } = await allocated(0, requestOf({ ...request.spec, idempotencyKey: "k" }));
  conditions.keyFault = { type: "refuse", error };
  expect(await stateAfter(10_000)).toBe(state);
  conditions.keyFault = undefined;
  expect(await stateAfter(5000)).toBe("Shutdown");
});

describe("a repeat of a key, on a replica that has just started", () => {
  const keyed = requestOf({ ...request.spec, idempotencyKey: "match-1" });
  async function keyedClaim() {
    const claim = await allocated(0, keyed);
    const { world } = claim;
    await world.make(serverOf("b"), serverOf("c"));
    const repeat = async () => nameOf(await (await world.engine()).allocate("default", keyed));
    const remove = async () => {
      await world.api.client.update(
        GAMESERVERS,
        await world.get("a").then((a) => ({ ...a, metadata: { ...a.metadata, finalizers: [] } })),
      );
      await world.api.client.delete(GAMESERVERS, "default", "a");
    };
    return { ...claim, repeat, remove };
  }

  test.each([false, true])("gets one new server after the claim timed out (deleted: %s)", async (isDeleted) => {
    const { world, repeat, remove, stateAfter } = await keyedClaim();
    expect(await repeat()).toBe("a");
    expect(await stateAfter(10_000)).toBe("Shutdown");
    if (isDeleted) await remove();
    expect(await world.until(Promise.all([repeat(), repeat(), repeat()]))).toEqual(["b", "b", "b"]);
    expect((await world.get("c")).status?.state).toBe("Ready");
  });

  test("waits for the outcome while the claim is being checked", async () => {
    const { world, repeat, conditions, annotate, stateAfter } = await keyedClaim();
    conditions.sdkSilent = true;
    await stateAfter(10_000);
    const check = (await world.get("a")).metadata.annotations?.[SDK_CHECK_ANNOTATION];
    world.clock.after(400, () => void annotate(SDK_REPLY_ANNOTATION, check));
    expect(await world.until(repeat())).toBe("b");
  });

  test("gets the same server after a confirmed match has ended", async () => {
    const { world, repeat, remove, annotate, stateAfter } = await keyedClaim();
    await annotate(CLAIMED_ANNOTATION);
    await stateAfter(20_000);
    await remove();
    expect(await world.until(repeat())).toBe("a");
  });
});

test.each([-3_600_000, 3_600_000])(
  "a claim times out after claimTimeoutSeconds when the allocator's clock is off by %i ms",
  async (skew) => {
    const { world, stateAfter } = await allocated();
    await change(world, "a", { state: "Ready" });
    const clock: Clock = {
      now: () => world.clock.now() + skew,
      monotonic: () => world.clock.monotonic(),
      sleep: (...args) => world.clock.sleep(...args),
      after: (...args) => world.clock.after(...args),
    };
    await (await world.engine(undefined, undefined, { clock })).allocate(
      "default",
      requestOf({ claimTimeoutSeconds: 60 }),
    );
    expect(await stateAfter(59_000)).toBe("Allocated");
    expect(await stateAfter(1000)).toBe("Shutdown");
  },
);
