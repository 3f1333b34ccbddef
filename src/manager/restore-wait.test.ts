/**
 * The controllers and an allocator around an etcd restore, of which only the jump in revisions is simulated.
 * @module-tag extra
 */
import { expect, onTestFinished, test } from "vitest";
import { MAX_PAUSE_MS } from "#allocation/admit/restore-pause.ts";
import { wireAllocator } from "#allocation/wire-allocator.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import { portRanges } from "#controllers/ports/port-range.ts";
import type { Client } from "#kube/client.ts";
import { MARKER_READ_MS, RESTORE_MARKER } from "#kube/restore-marker.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { type Runnable, runGroups } from "#runtime/runnable.ts";
import { change, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { type CallError, sender } from "#tests/controller-harness/calls.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { matchCaller } from "#tests/controller-harness/matches.ts";
import { wireControllers } from "./controllers.ts";
import { SDK_SERVERS_WAIT_MS } from "./restore-wait.ts";

const HOUR_MS = 3_600_000;

const DAY_MS = 24 * HOUR_MS;
const FORBIDDEN: Fault = { type: "refuse", error: statusError("Forbidden", "forbidden") };

/** With `null`, no controller has renewed the marker. */
async function open(renewedAgoMs: number | null = 0) {
  const world = await openAllocationWorld();
  const { api, clock, random } = world;
  const metadata = { namespace: "default", name: RESTORE_MARKER };
  const data = renewedAgoMs === null ? undefined : { renewed: timeText(clock.now() - renewedAgoMs) };
  await api.client.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata, data });
  await world.make(serverOf("a"));
  const store = { base: 0, jump: 0, markerFault: undefined as Fault | undefined, writes: [] as string[] };
  let watches = new AbortController();

  const observed = withFaults(api.client, ({ verb, resource }) => {
    if (!["get", "list", "watch"].includes(verb)) store.writes.push(resource);
    return resource === "configmaps" ? store.markerFault : undefined;
  });
  const client: Client = {
    ...observed,
    list: async (type, options) => {
      const list = await observed.list(type, options);
      if (type.kind !== "ConfigMap") return list;
      const resourceVersion = String(Number(list.metadata.resourceVersion) + store.base + store.jump);
      return { ...list, metadata: { resourceVersion } };
    },
    update: async (type, object, options) => {
      const stored = await observed.update(type, object, options);
      if (type.kind === "ConfigMap") store.jump = 0;
      return stored;
    },
    watch: async (type, options) => {
      const compacted = watches.signal;
      const signal = AbortSignal.any([compacted, options.signal ?? compacted]);
      const batches = await observed.watch(type, { ...options, signal });
      return (async function* () {
        try {
          yield* batches;
        } catch (error) {
          if (!compacted.aborted) throw error;
        }
        if (compacted.aborted) throw statusError("Expired", "too old resource version");
      })();
    },
  };
  const shared = { client, gates, clock, random, log, systemNamespace: "default" };
  const run = (groups: readonly (readonly Runnable[])[]): void => {
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    void runGroups(groups, stop.signal, log);
  };

  return {
    world,
    clock,
    store,
    restore: (): void => {
      store.jump = 1e9;
      watches.abort();
      watches = new AbortController();
    },
    startControllers: (): void => {
      const pod = { version: "0.0.0", sidecar: { image: "sdk", requestsRateLimit: "500ms" } };
      run(wireControllers({ ...shared, ranges: portRanges({ min: 7000, max: 7099 }), workers: 1, pod }).groups);
    },
    startMatchService: async () => {
      const { matches, runnables } = wireAllocator(shared);
      run([runnables]);
      await world.until(Promise.all(runnables.map((each) => each.ready?.())));
      return matchCaller(matches, clock);
    },
    /** Resolves once the replica is ready, with a function that resolves to a server's name or the reason for a refusal. */
    startAllocator: async () => {
      const { allocate, runnables } = wireAllocator(shared);
      run([runnables]);
      await world.until(Promise.all(runnables.map((each) => each.ready?.())));
      return (spec: GameServerAllocationSpec = {}, dryRun = true): Promise<string | undefined> =>
        sender(allocate, clock)({ ...requestOf(spec), metadata: { namespace: "default" } }, { dryRun }).then(
          ({ status }) => status?.gameServerName || status?.errorInfo?.reason,
          ({ reported }: CallError) => reported.reason,
        );
    },
  };
}

test("controllers that start after a restore write nothing until the SDK servers have had their time", {
  tags: "main",
}, async () => {
  const { clock, store, restore, startControllers } = await open();
  restore();
  startControllers();
  await clock.advance(SDK_SERVERS_WAIT_MS - 1);
  expect(store.writes).toEqual([]);
  await clock.advance(1000);
  expect(store.writes).toContain(GAMESERVERS.plural);
});

test("controllers act on what the SDK servers wrote during the wait", { tags: "main" }, async () => {
  const { world, clock, restore, startControllers } = await open();
  await change(world, "a", { state: "Shutdown" });
  restore();
  startControllers();
  await clock.advance(SDK_SERVERS_WAIT_MS - 1);
  await change(world, "a", { state: "Allocated" });
  await clock.advance(1000);
  expect((await world.get("a")).metadata.deletionTimestamp).toBeUndefined();
});

test.each(["before", "after"])(
  "an allocator that starts %s a restore waits for the controller",
  { tags: "main" },
  async (start) => {
    const { world, clock, restore, startAllocator, startControllers } = await open();
    if (start === "after") restore();
    const allocate = await startAllocator();
    if (start === "before") restore();
    await clock.advance(1000);
    startControllers();
    for (let waited = 0; waited <= SDK_SERVERS_WAIT_MS; waited += 5000) {
      expect(await world.until(allocate())).toBe("UNAVAILABLE");
      await clock.advance(4900);
    }
    await clock.advance(5000);
    await world.make(serverOf("b"));
    expect(await world.until(allocate())).not.toBe("UNAVAILABLE");
  },
);

test("matches are neither read nor ended while a restored server may show an earlier one", async () => {
  const { world, clock, restore, startAllocator, startMatchService } = await open();
  await world.until((await startAllocator())({ matchId: "m-1" }, false));
  const call = await startMatchService();
  restore();
  await clock.advance(1000);
  for (const method of ["getMatch", "listMatches", "confirmMatch", "endMatch"] as const)
    await expect(world.until(call(method, method === "listMatches" ? {} : { matchId: "m-1" }))).rejects.toThrow(
      /UNAVAILABLE.*restored/,
    );
  await expect(world.until(call("checkMatches", { matches: { "uid/1": "gone" } }))).rejects.toThrow(/UNAVAILABLE/);
  await clock.advance(MAX_PAUSE_MS);
  expect(await world.until(call("getMatch", { matchId: "m-1" }))).toMatchObject({ state: "Running" });
});

test("without a controller, allocation resumes after a limit", { tags: "main" }, async () => {
  const { world, clock, restore, startAllocator } = await open();
  restore();
  const allocate = await startAllocator();
  await clock.advance(MAX_PAUSE_MS - 1000);
  expect(await world.until(allocate())).toBe("UNAVAILABLE");
  await clock.advance(1000);
  expect(await world.until(allocate())).toBe("a");
});

test("a request that was waiting before the restore does not get a server that looks Ready", async () => {
  const { world, clock, restore, startAllocator } = await open();
  await change(world, "a", { state: "Allocated" });
  const allocate = await startAllocator();
  const waiting = allocate({ waitSeconds: 20 }, false);
  await clock.advance(1000);
  restore();
  await change(world, "a", { state: "Ready" });
  expect(await world.until(waiting)).toBe("NO_SERVER");
});

test("an allocator that cannot reach the marker at first still notices the restore", async () => {
  const { world, clock, store, restore, startAllocator } = await open();
  restore();
  store.markerFault = { type: "refuse" };
  clock.after(3000, () => {
    store.markerFault = undefined;
  });
  expect(await world.until((await startAllocator())())).toBe("UNAVAILABLE");
});

test("a second restore of the same snapshot makes a running controller wait again", async () => {
  const { clock, store, restore, startControllers } = await open();
  startControllers();
  for (let round = 0; round < 2; round++) {
    await clock.advance(10_000);
    restore();
    await clock.advance(SDK_SERVERS_WAIT_MS);
    expect(store.jump).toBeGreaterThan(0);
    await clock.advance(15_000);
    expect(store.jump).toBe(0);
  }
});

test.each([
  ["a busy cluster", HOUR_MS, { jump: 1e8 }],
  ["a marker that no controller has renewed", null, { jump: 5e9 }],
  ["a week of 3,000 writes a second since the last renewal", 7 * DAY_MS, { jump: 7 * 86_400 * 3000 }],
  ["a year of 100 writes a second since the last renewal", 365 * DAY_MS, { jump: 365 * 86_400 * 100 }],
  ["a marker that was renewed by a clock that is ahead", -DAY_MS, { jump: 1e8 }],
  ["a store whose versions are times", 0, { base: 1.8e18, jump: 1e12 }],
  ["roles without the marker", 0, { markerFault: FORBIDDEN }],
  [
    "a read of the marker that is rejected",
    0,
    { markerFault: { type: "refuse", error: statusError("BadRequest", "") } },
  ],
] as const)("nothing waits at a start with %s", async (_, renewedAgoMs, conditions) => {
  const { world, clock, store, startAllocator, startControllers } = await open(renewedAgoMs);
  Object.assign(store, conditions);
  const started = clock.monotonic();
  expect(await world.until((await startAllocator())())).toBe("a");
  startControllers();
  await clock.advance(100);
  expect(store.writes).toContain(GAMESERVERS.plural);
  expect(clock.monotonic() - started).toBeLessThan(500);
});

test.each([
  [2, 1e9],
  [7, 4e9],
])("a snapshot that is %i days old is detected if the revision rises by %i", async (days, jump) => {
  const { world, store, startAllocator } = await open(days * DAY_MS);
  store.jump = jump;
  expect(await world.until((await startAllocator())())).toBe("UNAVAILABLE");
});

test("a confirmation succeeds during the pause", async () => {
  const { world, store, startAllocator } = await open();
  const before = await startAllocator();
  expect(await world.until(before({ idempotencyKey: "k", claimTimeoutSeconds: 30 }, false))).toBe("a");
  store.jump = 1e9;
  const after = await startAllocator();
  expect(await world.until(after())).toBe("UNAVAILABLE");
  expect(await world.until(after({ idempotencyKey: "k", confirm: true }, false))).toBe("a");
});

const BROKEN_READS: [string, Fault][] = [
  ["fails", { type: "refuse", error: statusError("InternalError", "unable to transform key") }],
  ["hangs", { type: "delay", until: new Promise(() => {}) }],
];

test.each(BROKEN_READS)("an allocator starts if every read of the marker %s", async (_, fault) => {
  const { world, clock, store, startAllocator } = await open();
  store.markerFault = fault;
  const started = clock.monotonic();
  expect(await world.until((await startAllocator())())).toBe("a");
  expect(clock.monotonic() - started).toBeLessThan(MARKER_READ_MS + 1000);
});

test.each([...BROKEN_READS, ["is forbidden", FORBIDDEN]])(
  "a pause goes on while every read of the marker %s",
  async (_, fault) => {
    const { world, clock, store, restore, startAllocator } = await open();
    restore();
    const allocate = await startAllocator();
    store.markerFault = fault;
    await clock.advance(3 * MARKER_READ_MS);
    expect(await world.until(allocate())).toBe("UNAVAILABLE");
    Object.assign(store, { markerFault: undefined, jump: 0 });
    await clock.advance(MARKER_READ_MS + 2000);
    expect(await world.until(allocate())).toBe("a");
  },
);

test.each(BROKEN_READS)("controllers start if every read of the marker %s, and renew it later", async (_, fault) => {
  const { clock, store, startControllers } = await open();
  store.markerFault = fault;
  startControllers();
  await clock.advance(MARKER_READ_MS + 1000);
  expect(store.writes).toContain(GAMESERVERS.plural);
  await clock.advance(60_000);
  store.markerFault = undefined;
  await clock.advance(20_000);
  expect(store.writes).toContain(CONFIG_MAPS.plural);
});

test("the marker is renewed about once an hour", async () => {
  const { clock, store, startControllers } = await open();
  startControllers();
  await clock.advance(1.5 * HOUR_MS);
  expect(store.writes.filter((resource) => resource === "configmaps")).toHaveLength(2);
});
