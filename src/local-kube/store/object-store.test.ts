import { describe, expect, test } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type ObjectStoreOptions, openObjectStore } from "./object-store.ts";
import type { StoredObject } from "./objects.ts";
import { MemoryStore } from "./testing/memory-store.ts";

const pods = "/pods";
const named = (name: string, more: JsonObject = {}): JsonObject => ({ kind: "Pod", metadata: { name }, ...more });
const open = (store = new MemoryStore(), options: Partial<ObjectStoreOptions> = {}) =>
  openObjectStore(store, {
    volatile: (collection) => collection === "/events" || collection === "coordination.k8s.io/leases",
    clock: new FakeClock(),
    log: silentLogger,
    freeze: true,
    ...options,
  });
const names = (list: readonly StoredObject[]) => list.map(({ object }) => (object.metadata as JsonObject).name);

/** Blocks each commit until `pass` completes it or `refuse` fails it. */
function gate() {
  const waiting: PromiseWithResolvers<void>[] = [];
  const settled = () => new Promise<void>((resolve) => setImmediate(resolve));
  const next = async (settle: (one: PromiseWithResolvers<void>) => void) => {
    await settled();
    const one = waiting.shift();
    if (!one) throw new Error("no commit is pending");
    settle(one);
    await settled();
  };
  return {
    beforeCommit: () => {
      const one = Promise.withResolvers<void>();
      waiting.push(one);
      return one.promise;
    },
    pass: () => next((one) => one.resolve()),
    refuse: () => next((one) => one.reject(new Error("disk full"))),
    waiting: async () => {
      await settled();
      return waiting.length;
    },
  };
}

describe("ObjectStore", () => {
  test("sets resourceVersion to the revision and caches the encoded bytes", async () => {
    const objects = await open();
    const { stored, previous } = await objects.write(pods, "default/a", () => named("a"));
    expect(previous).toBeUndefined();
    expect(stored?.object).toEqual({ kind: "Pod", metadata: { name: "a", resourceVersion: String(stored?.revision) } });
    expect(objects.get(pods, "default/a")).toBe(stored);
    expect(JSON.parse(new TextDecoder().decode(stored?.encoded()))).toEqual(stored?.object);
    expect(stored?.encoded()).toBe(stored?.encoded());
  });

  test("lists by key across one or all namespaces, and returns snapshots", async () => {
    const objects = await open();
    for (const key of ["b/2", "a/9", "a-b/1", "b/1", "a/10"]) await objects.write(pods, key, () => named(key));
    const all = objects.list(pods);
    expect(names(all)).toEqual(["a-b/1", "a/10", "a/9", "b/1", "b/2"]);
    expect(names(objects.list(pods, "a"))).toEqual(["a/10", "a/9"]);
    await objects.write(pods, "a/10", () => "delete");
    expect(all).toHaveLength(5);
    expect(names(objects.list(pods))).toEqual(["a-b/1", "a/9", "b/1", "b/2"]);
    expect(objects.list("/nodes")).toEqual([]);
    expect(objects.collections()).toEqual([pods]);
  });

  test("writes nothing when the callback returns undefined, deletes a missing object or throws", async () => {
    const objects = await open();
    const { stored } = await objects.write(pods, "default/a", () => named("a"));
    expect(await objects.write(pods, "default/a", () => undefined)).toEqual({ stored, previous: stored });
    expect(await objects.write(pods, "default/b", () => "delete")).toEqual({ stored: undefined, previous: undefined });
    await expect(
      objects.write(pods, "default/a", () => {
        throw new RangeError("refused");
      }),
    ).rejects.toThrow(RangeError);
    expect(objects.revision(pods)).toBe(stored?.revision);
  });

  test("keeps 64-bit integers exactly over a restart", async () => {
    const store = new MemoryStore();
    await (await open(store)).write(pods, "default/a", () => named("a", { count: 9_223_372_036_854_775_807n }));
    const again = await open(store.reopen());
    expect(again.get(pods, "default/a")?.object.count).toBe(9_223_372_036_854_775_807n);
  });

  test("loads every collection after a restart and continues with higher revisions", async () => {
    const store = new MemoryStore();
    const first = await open(store);
    await first.write("agones.dev/gameservers", "default/a", () => named("a"));
    const { stored } = await first.write("/nodes", "/n", () => named("n"));
    await first.close();
    const again = await open(store.reopen());
    expect(again.collections()).toEqual(["/nodes", "agones.dev/gameservers"]);
    expect(again.get("/nodes", "/n")?.object).toEqual(stored?.object);
    const next = await again.write("/nodes", "/n", () => named("n"));
    expect(next.stored?.revision).toBeGreaterThan(stored?.revision ?? Number.NaN);
  });

  test("hides an uncommitted write from readers and watchers, but not from the next write", async () => {
    const disk = gate();
    const objects = await open(new MemoryStore(disk));
    const signal = AbortSignal.timeout(10_000);
    const changes = objects.watch(pods, { since: 0, signal })[Symbol.asyncIterator]();
    let seen = 0;
    const next = changes.next().then(({ value }) => {
      seen = value.length;
    });
    const first = objects.write(pods, "default/a", () => named("a"));
    const second = objects.write(pods, "default/a", (current) => named("a", { spec: current?.revision }));
    expect(await disk.waiting()).toBe(1);
    expect(objects.get(pods, "default/a")).toBeUndefined();
    expect(objects.list(pods)).toEqual([]);
    expect(seen).toBe(0);
    await disk.pass();
    await next;
    expect(seen).toBe(2);
    expect((await second).stored?.object.spec).toBe((await first).stored?.revision);
  });

  test("commits all writes queued during a commit as one batch", async () => {
    const disk = gate();
    const batches: number[] = [];
    const store = new MemoryStore({ ...disk, afterCommit: (writes) => void batches.push(writes.length) });
    const objects = await open(store);
    const writes = [objects.write(pods, "default/0", () => named("0"))];
    await disk.waiting();
    for (let at = 1; at <= 20; at++) writes.push(objects.write(pods, `default/${at}`, () => named(`${at}`)));
    expect(await disk.waiting()).toBe(1);
    await disk.pass();
    await disk.pass();
    await Promise.all(writes);
    expect(batches).toEqual([1, 20]);
  });

  test("does not advance the list revision past an uncommitted write", async () => {
    const disk = gate();
    const objects = await open(new MemoryStore(disk));
    const before = objects.revision(pods);
    const pending = objects.write(pods, "default/a", () => named("a"));
    await objects.write("/events", "default/e", () => named("e"));
    expect(objects.revision(pods)).toBe(before);
    expect(objects.revision("/events")).toBe(before + 2);
    await disk.pass();
    await pending;
    expect(objects.revision(pods)).toBe(before + 2);
  });

  test("a no-op write resolves only after the version it read is committed", async () => {
    const disk = gate();
    const objects = await open(new MemoryStore(disk));
    let resolved = false;
    const written = objects.write(pods, "default/a", () => named("a"));
    const unchanged = objects
      .write(pods, "default/a", () => undefined)
      .then((result) => {
        resolved = true;
        return result;
      });
    expect(await disk.waiting()).toBe(1);
    expect(resolved).toBe(false);
    await disk.pass();
    expect((await unchanged).stored).toBe((await written).stored);
  });

  test("a failed batch rejects only its own writes and those that depend on them", async () => {
    const disk = gate();
    const store = new MemoryStore(disk);
    const objects = await open(store);
    const kept = objects.write(pods, "default/a", () => named("a", { spec: 1 }));
    await disk.pass();
    await kept;

    const failed = objects.write(pods, "default/a", () => named("a", { spec: 2 }));
    await disk.waiting();
    const outcomes = Promise.allSettled([
      failed,
      objects.write(pods, "default/a", () => named("a", { spec: 3 })),
      objects.write(pods, "default/a", () => undefined),
      objects.write(pods, "default/b", () => named("b")),
    ]);
    await disk.refuse();
    const after = objects.write(pods, "default/a", (current) => named("a", { spec: current?.object.spec }));
    await disk.pass();
    expect((await outcomes).map(({ status }) => status)).toEqual(["rejected", "rejected", "rejected", "fulfilled"]);
    await expect(failed).rejects.toMatchObject({ code: "StoreWriteFailed" });
    if ((await disk.waiting()) > 0) await disk.pass();
    expect((await after).stored?.object.spec).toBe(1);
    expect(names(objects.list(pods))).toEqual(["a", "b"]);
  });

  test("a write that cannot be encoded fails with TypeError, uses no revision, and does not affect others", async () => {
    // Without the freeze option, which would reject the cycle before it is encoded.
    const options = { volatile: () => false, clock: new FakeClock(), log: silentLogger };
    const objects = await openObjectStore(new MemoryStore(), options);
    const cyclic: Record<string, JsonObject> = {};
    cyclic.self = cyclic;
    const before = objects.revision(pods);
    const bad = objects.write(pods, "default/a", () => named("a", { spec: cyclic }));
    const good = objects.write(pods, "default/b", () => named("b"));
    await expect(bad).rejects.toThrow(TypeError);
    expect((await good).stored?.revision).toBe(before + 1);
  });

  test("refuses an object over the size limit unless it is being deleted", async () => {
    const objects = await open();
    const data = "x".repeat(1024 * 1024);
    await objects.write(pods, "default/a", () => named("a", { data }));
    const larger = { data, more: data };
    const refused = {
      code: "ObjectTooLarge",
      message: expect.stringMatching(/size is 20\d{5} bytes, limit is 1572864/),
    };
    await expect(objects.write(pods, "default/a", () => named("a", larger))).rejects.toMatchObject(refused);
    await expect(objects.write("/events", "default/a", () => named("a", larger))).rejects.toMatchObject(refused);
    expect(objects.get(pods, "default/a")?.object).toMatchObject({ data });
    expect(objects.get("/events", "default/a")).toBeUndefined();
    const terminating = { kind: "Pod", metadata: { name: "a", deletionTimestamp: "2026-01-01T00:00:00Z" }, ...larger };
    expect((await objects.write(pods, "default/a", () => terminating)).stored?.object).toMatchObject(larger);
  });

  test("close flushes pending writes and refuses later ones", async () => {
    const store = new MemoryStore();
    const objects = await open(store);
    const pending = objects.write(pods, "default/a", () => named("a"));
    await objects.write("/events", "default/e", () => named("e"));
    await objects.close();
    await pending;
    expect([...store.rows.keys()].sort()).toEqual(["/events/default/e", "/pods/default/a"]);
    await expect(objects.write(pods, "default/b", () => named("b"))).rejects.toMatchObject({
      code: "StoreWriteFailed",
    });
  });

  test("returns deeply frozen objects with the freeze option", async () => {
    const objects = await open();
    await objects.write(pods, "default/a", () => named("a", { spec: { deep: [{}] } }));
    const spec = objects.get(pods, "default/a")?.object.spec as { deep: { x?: number }[] };
    expect(() => {
      spec.deep.push({ x: 1 });
    }).toThrow(TypeError);
  });
});

describe("a write that conflicts with an uncommitted version", () => {
  async function race() {
    const disk = gate();
    const objects = await open(new MemoryStore(disk));
    const create = (name: string) =>
      objects.write(pods, "default/a", (current) => {
        if (current) throw statusError("AlreadyExists", "exists");
        return named(name);
      });
    create("first").catch(() => {});
    return { disk, objects, second: create("second") };
  }

  test("is rejected only after that version is committed and readable", async () => {
    const { disk, objects, second } = await race();
    const seen = second.catch(() => names(objects.list(pods)));
    await disk.pass();
    expect(await seen).toEqual(["first"]);
  });

  test("succeeds if that version is rolled back", async () => {
    const { disk, objects, second } = await race();
    await disk.refuse();
    await disk.pass();
    await second;
    expect(names(objects.list(pods))).toEqual(["second"]);
  });
});
