/** @module-tag extra */
import { describe, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { DEFAULT_MAX_WRITES } from "#api/allocation/limits.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { ABANDONED_LABEL } from "#rules/match/keys.ts";
import { readMatch } from "#rules/match/read.ts";
import {
  atCall,
  failing,
  nameOf,
  names,
  openAllocationWorld,
  requestOf,
  serverOf,
} from "#tests/controller-harness/allocation.ts";
import { editServer } from "#tests/controller-harness/matches.ts";
import type { EngineOptions } from "../engine.ts";
import { SHUTTING_DOWN } from "../failure.ts";
import { MERGE_ANNOTATION } from "../select/allocation-cache.ts";

/** An engine whose server updates take `latency.ms`, and callers that disconnect after a timeout. */
async function slowApi(servers: number, ms: number, options: Partial<EngineOptions> = {}) {
  const world = await openAllocationWorld();
  const { clock } = world;
  await world.make(...names(servers).map((name) => serverOf(name)));
  const latency = { ms };
  const counts = { abandoned: 0 };
  const metrics = { succeeded: () => {}, waiting: () => {}, abandoned: () => void counts.abandoned++ };
  const engine = await world.engine(
    (client) =>
      withFaults(client, ({ verb, resource }) =>
        verb === "update" && resource === "gameservers" ? { type: "delay", until: clock.sleep(latency.ms) } : undefined,
      ),
    undefined,
    { metrics, ...options },
  );
  const call = async (timeoutAfterMs: number, isDeadlineKnown: boolean, spec = {}) => {
    const caller = new AbortController();
    const started = clock.monotonic();
    const cancel = clock.after(timeoutAfterMs, () => caller.abort());
    const outcome = await engine
      .allocate("default", requestOf(spec), {
        signal: caller.signal,
        timeoutMs: isDeadlineKnown ? timeoutAfterMs : undefined,
      })
      .then(
        ({ state }) => state,
        ({ status }) => status?.reason,
      );
    cancel();
    return { outcome: caller.signal.aborted ? "left" : outcome, ms: clock.monotonic() - started };
  };
  const stored = async () => (await world.api.client.list(GAMESERVERS)).items;
  const taken = async () => (await stored()).filter(({ status }) => status?.state === "Allocated").length;
  const abandoned = async () => (await stored()).filter((server) => readMatch(server).isAbandoned).length;
  return { world, engine, latency, counts, call, taken, abandoned };
}

const count = (results: readonly { outcome: string }[], outcome: string) =>
  results.filter((result) => result.outcome === outcome).length;

describe("a burst that exceeds the API's write capacity", () => {
  test("with known deadlines leaks no server, and refuses most of the excess at once with TooManyRequests", {
    tags: "main",
  }, async () => {
    const { world, call, taken } = await slowApi(90, 110);
    for (const _ of [1, 2]) await world.until(call(1000, true));
    const results = await world.until(Promise.all(names(300).map(() => call(1000, true))));
    const served = count(results, "Allocated");
    // Ten slots could serve 90 callers in a second.
    expect(served).toBeGreaterThanOrEqual(45);
    expect(count(results, "TooManyRequests")).toBe(300 - served);
    expect(results.filter(({ ms }) => ms === 0).length).toBeGreaterThan(200);
    expect(await taken()).toBe(2 + served);
  });

  test("with unknown deadlines leaks only the servers whose writes were in flight, and labels them as abandoned", async () => {
    const { world, call, taken, abandoned, counts } = await slowApi(60, 300);
    const results = await world.until(Promise.all(names(300).map(() => call(1000, false))));
    await world.clock.advance(10_000);
    const leaked = (await taken()) - count(results, "Allocated");
    expect(count(results, "Allocated")).toBeGreaterThanOrEqual(2 * DEFAULT_MAX_WRITES);
    expect(leaked).toBeGreaterThan(0);
    expect(leaked).toBeLessThanOrEqual(DEFAULT_MAX_WRITES);
    expect([await abandoned(), counts.abandoned]).toEqual([leaked, leaked]);
  });

  test("is served completely if the callers' timeouts are long", async () => {
    const { world, call } = await slowApi(60, 1000, { maxWrites: 3 });
    const results = await world.until(Promise.all(names(60).map(() => call(60_000, false))));
    expect(count(results, "Allocated")).toBe(60);
  });
});

test.each([true, false])(
  "at five times capacity, writes go to callers that are still waiting (deadline known: %s)",
  async (isDeadlineKnown) => {
    const { world, call, taken } = await slowApi(110, 100, { maxWrites: 1 });
    const calls = [];
    for (let ms = 0; ms < 10_000; ms += 20) {
      calls.push(call(1010, isDeadlineKnown));
      await world.clock.advance(20);
    }
    const results = await world.until(Promise.all(calls));
    expect(count(results, "Allocated")).toBeGreaterThan(95);
    expect(count(results, isDeadlineKnown ? "TooManyRequests" : "left")).toBeGreaterThan(380);
    // The newest request goes first once the oldest has used a third of its deadline.
    const latencies = results.slice(100, 400).flatMap(({ outcome, ms }) => (outcome === "Allocated" ? [ms] : []));
    expect(Math.max(...latencies)).toBeLessThanOrEqual(100 + (isDeadlineKnown ? 1010 / 3 : 20));
    expect((await taken()) - count(results, "Allocated")).toBeLessThanOrEqual(isDeadlineKnown ? 0 : 2);
  },
);

describe("when the API server slows down", () => {
  test("requests whose deadline is shorter than a write are refused, until a probe shows recovery", async () => {
    const { world, call, taken, latency } = await slowApi(30, 500);
    for (const _ of [1, 2]) await world.until(call(5000, true));
    const calls = names(100).map((_, index) => world.clock.sleep(50 * index).then(() => call(400, true)));
    const refused = count(await world.until(Promise.all(calls)), "TooManyRequests");
    await world.clock.advance(500);
    expect(refused).toBeGreaterThan(90);
    expect(await taken()).toBe(2 + 100 - refused);
    latency.ms = 10;
    await world.clock.advance(2100);
    const results = await world.until(Promise.all([1, 2, 3].map(() => call(400, true))));
    expect(count(results, "Allocated")).toBe(3);
    expect(Math.max(...results.map(({ ms }) => ms))).toBeLessThanOrEqual(3 * latency.ms);
  });

  test("one stall does not cause later requests to be refused", async () => {
    const { world, call, latency } = await slowApi(15, 10);
    await world.until(call(1000, true));
    latency.ms = 3000;
    await world.until(Promise.all(names(4).map(() => call(5000, true))));
    latency.ms = 10;
    expect(await world.until(call(100, true))).toMatchObject({ outcome: "Allocated" });
  });

  test.each([true, false])("one stall refuses no queued request (deadline known: %s)", async (isDeadlineKnown) => {
    const { world, call, latency } = await slowApi(50, 10, { maxWrites: 2 });
    await world.until(call(1000, true));
    latency.ms = 3000;
    world.clock.after(100, () => Object.assign(latency, { ms: 10 }));
    const results = await world.until(Promise.all(names(49).map(() => call(10_000, isDeadlineKnown))));
    expect(count(results, "Allocated")).toBe(49);
  });

  test.each([true, false])("cancellations hardly delay other callers (deadline known: %s)", async (isDeadlineKnown) => {
    const { world, call } = await slowApi(30, 600);
    const later = (ms: number, timeoutMs: number, isKnown: boolean) =>
      world.clock.sleep(ms).then(() => call(timeoutMs, isKnown));
    for (const ms of [1000, 2000, 3000]) void later(ms, 100, false);
    const results = await world.until(Promise.all(names(25).map((_, n) => later(200 * n, 10_000, isDeadlineKnown))));
    expect(count(results, "Allocated")).toBe(25);
    expect(Math.max(...results.map(({ ms }) => ms))).toBeLessThanOrEqual(isDeadlineKnown ? 600 : 900);
  });

  test("a few quick cancellations do not cause other requests to be refused", async () => {
    const { world, call } = await slowApi(40, 200, { maxWrites: 8 });
    await world.until(Promise.all(names(8).map(() => call(5, false))));
    for (const _ of [1, 2]) expect(await world.until(call(60_000, false))).toMatchObject({ outcome: "Allocated" });
    const results = await world.until(Promise.all(names(30).map(() => call(60_000, false))));
    expect(count(results, "Allocated")).toBe(30);
  });
});

test.each([100, 600])("a burst of %i callers that stalls the first writes still gets every server", async (callers) => {
  const { world, call, latency } = await slowApi(30, 400);
  world.clock.after(10, () => Object.assign(latency, { ms: 5 }));
  const calls = names(callers).map((idempotencyKey) => call(1000, true, { idempotencyKey }));
  expect(count(await world.until(Promise.all(calls)), "Allocated")).toBe(30);
});

test("callers that each send their next request at once are served in turn, while they have the time", async () => {
  const { world, call } = await slowApi(120, 100, { maxWrites: 4 });
  const worker = async () => [await call(5000, true), await call(5000, true), await call(5000, true)];
  const results = (await world.until(Promise.all(names(40).map(worker)))).flat();
  expect(count(results, "Allocated")).toBe(120);
  expect(Math.max(...results.map(({ ms }) => ms))).toBeLessThanOrEqual(1100);
});

test("callers that time out do not get later requests refused", async () => {
  const { world, call } = await slowApi(20, 700);
  await world.until(Promise.all(names(4).map(() => call(600, false))));
  const outcomes = [];
  for (let each = 0; each < 16; each++) {
    outcomes.push(call(60_000, false));
    await world.clock.advance(500);
  }
  const results = await world.until(Promise.all(outcomes));
  expect(count(results, "Allocated")).toBe(16);
});

test("a repeat gets its earlier result although new requests are refused", async () => {
  const { world, engine, call } = await slowApi(40, 200, { maxWrites: 1 });
  const send = (idempotencyKey: string) =>
    engine.allocate("default", requestOf({ idempotencyKey }), { timeoutMs: 1000 });
  await world.until(send("k"));
  const burst = Promise.all(names(30).map(() => call(60_000, true)));
  await expect(world.until(send("new"))).rejects.toThrow("repeat it with the same key");
  expect(await world.until(send("k"))).toMatchObject({ replayed: true });
  await world.until(burst);
});

describe("the abandoned label", { tags: "main" }, () => {
  test("is removed by a re-allocation of the server, even if that caller also disconnects", async () => {
    const { world, call, abandoned } = await slowApi(1, 100);
    await world.until(call(50, false));
    await world.clock.advance(1000);
    expect(await abandoned()).toBe(1);
    await world.until(call(50, false, { selectors: [{ gameServerState: "Allocated" }] }));
    await world.clock.advance(1000);
    expect((await world.get("s-000")).metadata.labels).not.toHaveProperty([ABANDONED_LABEL]);
  });

  test.each(["stays", "leaves", "leaves and repeats"])(
    "depends only on the caller of the current match, after a caller that %s",
    async (earlier) => {
      const { world, call, abandoned } = await slowApi(1, 100);
      const callers = [earlier, "leaves", earlier, "stays", earlier, "leaves and repeats"];
      for (const [match, caller] of callers.entries()) {
        const spec = { idempotencyKey: `match-${match}` };
        await world.until(call(caller === "stays" ? 5000 : 50, false, spec));
        await world.clock.advance(1000);
        if (caller === "leaves and repeats") await world.until(call(5000, false, spec));
        await world.clock.advance(1000);
        const { status } = await world.get("s-000");
        expect([match, status?.state, await abandoned()]).toEqual([match, "Allocated", Number(caller === "leaves")]);
        await editServer(world.api.client, "s-000", { state: "Ready" });
        await world.settle();
      }
    },
  );

  test.each([20, 1000])("is removed when another replica replays the key after %i ms", async (ms) => {
    const { world, call, abandoned, counts } = await slowApi(2, 100);
    const other = await world.engine();
    await world.until(call(50, false, { idempotencyKey: "k" }));
    await world.clock.advance(ms);
    expect(nameOf(await world.until(other.allocate("default", requestOf({ idempotencyKey: "k" }))))).toBe("s-000");
    await world.clock.advance(1000);
    expect([counts.abandoned, await abandoned()]).toEqual([1, 0]);
  });

  test.each([
    ["lose-response", true],
    ["refuse", false],
  ] as const)(
    "after a %s fault and a failed read-back, is set only if the watch shows the allocation",
    async (type, expected) => {
      const world = await openAllocationWorld();
      await world.make(serverOf("a"));
      const caller = new AbortController();
      const unreachable = (client: Client) =>
        withFaults(failing({ type })(client), ({ verb }) => {
          if (verb !== "get" || caller.signal.aborted) return undefined;
          caller.abort();
          return { type: "refuse" };
        });
      const lagging = (client: Client): Client => ({
        ...client,
        watch: async (...request) => {
          const batches = await client.watch(...request);
          return (async function* () {
            for await (const batch of batches) yield await world.clock.sleep(500).then(() => batch);
          })();
        },
      });
      const engine = await world.engine(unreachable, lagging);
      await world.until(engine.allocate("default", requestOf(), { signal: caller.signal }).catch(() => {}));
      await world.clock.advance(1000);
      expect(readMatch(await world.get("a")).isAbandoned).toBe(expected);
    },
  );

  /** The caller leaves during the first update. Later updates fail until `api.isDown` is cleared. */
  async function leftInOutage() {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    const caller = new AbortController();
    const api = { isDown: true };
    const engine = await world.engine((client) =>
      withFaults(client, () => (caller.signal.aborted && api.isDown ? { type: "refuse" } : void caller.abort())),
    );
    await engine.allocate("default", requestOf(), { signal: caller.signal });
    await world.clock.advance(100);
    const isAbandonedAfter = async (ms: number) => {
      await world.clock.advance(ms);
      return readMatch(await world.get("a")).isAbandoned;
    };
    return { world, api, isAbandonedAfter };
  }

  test("is set after a short outage, and stays off once a user has removed it", async () => {
    const { world, api, isAbandonedAfter } = await leftInOutage();
    api.isDown = false;
    expect(await isAbandonedAfter(2000)).toBe(true);
    const patch = { metadata: { labels: { [ABANDONED_LABEL]: null } } };
    await world.api.client.patch(GAMESERVERS, "default", "a", { type: "merge", patch });
    expect(await isAbandonedAfter(2000)).toBe(false);
  });

  test("is not set on a match that began during the outage", async () => {
    const { world, api, isAbandonedAfter } = await leftInOutage();
    await editServer(world.api.client, "a", { state: "Ready" });
    expect(nameOf(await (await world.engine()).allocate("default", requestOf()))).toBe("a");
    api.isDown = false;
    expect(await isAbandonedAfter(2000)).toBe(false);
  });

  test("is not retried for ever", async () => {
    const { world, api, isAbandonedAfter } = await leftInOutage();
    await world.clock.advance(600_000);
    api.isDown = false;
    expect(await isAbandonedAfter(60_000)).toBe(false);
  });

  test("is removed by a confirmation, but not by its dry run", async () => {
    const { world, engine, call, abandoned } = await slowApi(1, 100);
    await world.until(call(50, false, { idempotencyKey: "k" }));
    const labelled = [];
    for (const dryRun of [true, false]) {
      await world.clock.advance(1000);
      await world.until(engine.allocate("default", requestOf({ idempotencyKey: "k", confirm: true }), { dryRun }));
      await world.clock.advance(1000);
      labelled.push(await abandoned());
    }
    expect(labelled).toEqual([1, 0]);
  });

  test("is not set by a request that ends after its repeat has received the server", async () => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"));
    const engine = await world.engine(atCall(3, { type: "delay", until: world.clock.sleep(1000) }));
    const [caller, keyed] = [new AbortController(), requestOf({ idempotencyKey: "k" })];
    engine.allocate("default", keyed, { signal: caller.signal }).catch(() => {});
    await world.settle();
    caller.abort();
    await world.make(serverOf("b"));
    expect(nameOf(await world.until(engine.allocate("default", keyed)))).toBe("a");
    await world.clock.advance(2000);
    expect(readMatch(await world.get("a")).isAbandoned).toBe(false);
  });

  test.each([
    [5000, 0],
    [50, 1],
  ])("needs every caller of a merged write to leave (the second stays %i ms)", async (ms, expected) => {
    const { world, call, taken, abandoned } = await slowApi(1, 100);
    await editServer(world.api.client, "s-000", {}, { [MERGE_ANNOTATION]: "true" });
    await world.settle();
    const spec = { selectors: [{ gameServerState: "Allocated" }, {}] };
    await world.until(Promise.all([call(50, false, spec), call(ms, false, spec)]));
    await world.clock.advance(1000);
    expect([await taken(), await abandoned()]).toEqual([1, expected]);
  });

  test("is not set when a shutdown aborts a request whose caller is still connected", async () => {
    const { world, engine, abandoned } = await slowApi(1, 100);
    const stop = new AbortController();
    world.clock.after(50, () => stop.abort(SHUTTING_DOWN));
    const result = engine.allocate("default", requestOf({ waitSeconds: 5 }), { signal: stop.signal });
    expect(nameOf(await world.until(result))).toBe("s-000");
    await world.clock.advance(1000);
    expect(await abandoned()).toBe(0);
  });
});

test("a write that hung through an outage does not make the engine refuse requests after the recovery", async () => {
  const world = await openAllocationWorld();
  await world.make(...names(12).map((name) => serverOf(name)));
  const hung = [30_000, 40_000];
  const engine = await world.engine((client) =>
    withFaults(client, () => ({ type: "delay", until: world.clock.sleep(hung.shift() ?? 10) })),
  );
  const allocate = () => engine.allocate("default", requestOf(), { timeoutMs: 2000 });
  for (const _ of [1, 2]) void allocate().catch(() => {});
  await world.clock.advance(20_000);
  await world.until(allocate());
  await world.clock.advance(10_000);
  const results = await world.until(Promise.allSettled(names(6).map(allocate)));
  expect(results.map(({ status }) => status)).toEqual(Array(6).fill("fulfilled"));
});

test("an API server that has become slow serves callers without a deadline at 90% of its capacity", async () => {
  const { world, latency, call } = await slowApi(330, 10);
  await world.until(Promise.all(names(30).map(() => call(1000, false))));
  await world.clock.advance(6000);
  latency.ms = 130;
  const gapMs = latency.ms / (0.9 * DEFAULT_MAX_WRITES);
  const calls = names(300).map((_, index) => world.clock.sleep(index * gapMs).then(() => call(1000, false)));
  expect(count(await world.until(Promise.all(calls)), "Allocated")).toBe(300);
});

test("a burst without deadlines on a crowded API server leaks fewer servers than there are slots", async () => {
  const { world, latency, call, taken } = await slowApi(130, 10);
  await world.until(Promise.all(names(30).map(() => call(1000, false))));
  latency.ms = 170;
  const results = await world.until(Promise.all(names(200).map(() => call(1000, false))));
  expect((await taken()) - 30 - count(results, "Allocated")).toBeLessThan(DEFAULT_MAX_WRITES);
});

test("an old stall does not refuse a request on the aggregated API whose server comes late in its wait", async () => {
  const { world, engine, latency, call } = await slowApi(3, 10);
  for (const ms of [10, 10, 400]) {
    latency.ms = ms;
    await world.until(call(1000, true));
  }
  latency.ms = 10;
  const result = engine.allocate("default", requestOf({ waitSeconds: 10 }), { timeoutMs: 10_000, viaApiServer: true });
  await world.clock.advance(9200);
  await world.make(serverOf("late"));
  expect(nameOf(await world.until(result))).toBe("late");
});

test("waiting requests share the slots of a slow API server when their servers come late", async () => {
  const { world, latency, call } = await slowApi(30, 10);
  await world.until(Promise.all(names(30).map(() => call(1000, true))));
  latency.ms = 200;
  const calls = names(20).map(() => call(10_000, true, { waitSeconds: 10 }));
  await world.clock.advance(9000);
  await world.make(...names(20).map((name) => serverOf(`late-${name}`)));
  expect(count(await world.until(Promise.all(calls)), "Allocated")).toBe(20);
});

test("a burst that stalls the API server leaks no more after light load than on a new replica", async () => {
  const leaked = async (earlierCalls: number) => {
    const { world, latency, call, taken } = await slowApi(60, 10);
    for (const _ of names(earlierCalls)) await world.until(call(1000, true));
    latency.ms = 1500;
    await world.until(Promise.all(names(30).map(() => call(1000, true))));
    await world.clock.advance(2000);
    return (await taken()) - earlierCalls;
  };
  expect(await leaked(20)).toBeLessThanOrEqual(await leaked(0));
});
