import { describe, expect, test } from "vitest";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { ObjectCache } from "#kube/runtime/object-cache.ts";
import { BY_OWNER } from "./informers.ts";
import { OwnWrites } from "./own-writes.ts";
import { buildSet } from "./testing/fixtures.ts";

const KEY = "default/a";
const owner = buildSet("set", 1);
const version = (resourceVersion: string, uid = "1", ownerUid = "uid-set"): KubeObject => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: {
    namespace: "default",
    name: "a",
    uid,
    resourceVersion,
    ownerReferences: [
      { apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "set", uid: ownerUid, controller: true },
    ],
  },
});
const lost = () => Promise.reject(new Error("connection reset"));
const notFound = () => Promise.reject(statusError("NotFound", "not found", { name: "a" }));

function setUp() {
  const lister = new ObjectCache<KubeObject>();
  lister.addIndex(BY_OWNER, ({ metadata }) => metadata.ownerReferences?.map(({ uid }) => uid) ?? []);
  let handler: InformerHandler<KubeObject> = {};
  const addHandler = (each: InformerHandler<KubeObject>) => {
    handler = each;
    return () => {};
  };
  const own = new OwnWrites<KubeObject>({ lister, addHandler });
  return {
    own,
    show(object: KubeObject) {
      const old = lister.get(KEY);
      lister.set(objectKey(object), object);
      if (old) handler.update?.(object, old);
      else handler.add?.(object);
    },
    drop() {
      const old = lister.get(KEY);
      lister.delete(KEY);
      if (old) handler.delete?.(old);
    },
    /** Returns how many reads it took, and the names that were missing. */
    async settle(now: number, read: () => Promise<KubeObject>) {
      const result = { reads: 0, missing: [] as string[] };
      await own.settle(owner, now, {
        read: () => {
          result.reads++;
          return read();
        },
        onMissing: (name) => result.missing.push(name),
      });
      return result;
    },
  };
}

describe("an update", () => {
  test("takes precedence until the cache shows it or a later version", () => {
    const { own, show } = setUp();
    show(version("1"));
    own.wrote(version("3"));
    show(version("2"));
    expect(own.get(KEY)).toEqual(version("3"));
    expect(own.ownedBy(owner)).toEqual([version("3")]);
    show(version("4"));
    expect(own.get(KEY)).toEqual(version("4"));
    expect(own.newest(version("1"))).toEqual(version("1"));
  });

  test("is ignored if its response arrives after a later version", () => {
    const { own, show } = setUp();
    show(version("3"));
    own.wrote(version("2"));
    expect(own.ownedBy(owner)).toEqual([version("3")]);
    own.wrote(version("5"));
    own.wrote(version("4"));
    expect(own.ownedBy(owner)).toEqual([version("5")]);
  });

  test("does not bring back a deleted object", () => {
    const { own, show, drop } = setUp();
    show(version("1"));
    own.wrote(version("2"));
    drop();
    own.wrote(version("3"));
    expect(own.ownedBy(owner)).toEqual([]);
    show(version("4", "2"));
    own.wrote(version("5", "1"));
    expect(own.get(KEY)).toEqual(version("4", "2"));
  });

  test("that finds no object hides it until the cache shows a later version", async () => {
    const { own, show } = setUp();
    show(version("9"));
    await expect(own.update(version("9"), notFound)).rejects.toThrow("not found");
    expect([own.get(KEY), own.ownedBy(owner)]).toEqual([undefined, []]);
    show(version("10"));
    expect(own.get(KEY)).toEqual(version("10"));
  });

  test("that gets a 404 from a proxy hides nothing", async () => {
    const { own, show } = setUp();
    show(version("9"));
    await expect(own.update(version("9"), () => Promise.reject(statusError("NotFound", "no route")))).rejects.toThrow();
    expect(own.ownedBy(owner)).toEqual([version("9")]);
  });

  test("whose response is lost is resolved by one successful read", async () => {
    const { own, show, settle } = setUp();
    show(version("1"));
    await expect(own.update(version("1"), lost)).rejects.toThrow("connection reset");
    expect(own.recheckAfter(owner, 0)).toBe(0);
    await expect(settle(0, lost)).rejects.toThrow("connection reset");
    expect(await settle(0, async () => version("2"))).toEqual({ reads: 1, missing: [] });
    expect(own.ownedBy(owner)).toEqual([version("2")]);
    expect(await settle(60_000, lost)).toEqual({ reads: 0, missing: [] });
  });

  test("whose response is lost hides the cached object if the read finds none", async () => {
    const { own, show, settle } = setUp();
    show(version("1"));
    await expect(own.update(version("1"), lost)).rejects.toThrow("connection reset");
    await settle(0, notFound);
    expect(own.ownedBy(owner)).toEqual([]);
  });

  test("that is rejected changes nothing", async () => {
    const { own, show, settle } = setUp();
    show(version("1"));
    await expect(own.update(version("1"), () => Promise.reject(statusError("Conflict", "modified")))).rejects.toThrow();
    expect(await settle(0, lost)).toEqual({ reads: 0, missing: [] });
    expect(own.ownedBy(owner)).toEqual([version("1")]);
  });
});

describe("a creation", () => {
  test("counts until the cache shows the object's deletion", async () => {
    const { own, show, drop } = setUp();
    await own.create(version(""), async () => version("1"));
    expect(own.ownedBy(owner)).toEqual([version("1")]);
    expect(own.ownedBy(buildSet("other", 1))).toEqual([]);
    own.wrote(version("2"));
    show(version("1"));
    expect(own.ownedBy(owner)).toEqual([version("2")]);
    drop();
    expect(own.ownedBy(owner)).toEqual([]);
  });

  test("replaces an earlier object with the same name that is still cached", async () => {
    const { own, show, drop } = setUp();
    show(version("5", "1"));
    await own.create(version(""), async () => version("8", "2"));
    expect(own.ownedBy(owner)).toEqual([version("8", "2")]);
    drop();
    expect(own.ownedBy(owner)).toEqual([version("8", "2")]);
  });

  test("does not count if the object is deleted before the response arrives", async () => {
    const { own, show, drop } = setUp();
    await own.create(version(""), async () => {
      show(version("1"));
      drop();
      return version("1");
    });
    expect(own.ownedBy(owner)).toEqual([]);
  });

  test("is verified every ten seconds while the cache does not show the object", async () => {
    const { own, settle } = setUp();
    expect(own.recheckAfter(owner, 0)).toBeUndefined();
    await own.create(version(""), async () => version("1"));
    expect(own.recheckAfter(owner, 100)).toBe(10_000);
    expect((await settle(10_099, lost)).reads).toBe(0);
    expect((await settle(10_100, async () => version("1"))).reads).toBe(1);
    expect(own.recheckAfter(owner, 10_100)).toBe(10_000);
    expect(await settle(20_100, notFound)).toEqual({ reads: 1, missing: ["a"] });
    expect([own.ownedBy(owner), own.recheckAfter(owner, 20_100)]).toEqual([[], undefined]);
  });

  test.each([
    ["exists", async () => version("1"), [version("1")]],
    ["does not exist", notFound, []],
    ["has another owner", async () => version("1", "1", "uid-other"), []],
  ])("whose response is lost is resolved by a read when the object %s", async (_, read, owned) => {
    const { own, settle } = setUp();
    await expect(own.create(version(""), lost)).rejects.toThrow("connection reset");
    expect(await settle(0, read)).toEqual({ reads: 1, missing: owned.length > 0 ? [] : ["a"] });
    expect(own.ownedBy(owner)).toEqual(owned);
  });

  test("that reaches the cache during a read that returns 404 still counts", async () => {
    const { own, show, settle } = setUp();
    await expect(own.create(version(""), lost)).rejects.toThrow("connection reset");
    await settle(0, () => {
      show(version("1"));
      return notFound();
    });
    expect(own.ownedBy(owner)).toEqual([version("1")]);
  });

  test.each([
    { exist: true, reads: 16, next: 10_000 },
    { exist: false, reads: 16, next: 0 },
  ])(
    "is verified for 16 of 100 overdue objects, and for more at once only if some are missing: %j",
    async ({ exist, reads, next }) => {
      const { own } = setUp();
      const named = (name: string) => ({ ...version("1"), metadata: { ...version("1", name).metadata, name } });
      for (let index = 0; index < 100; index++) await own.create(named(`s${index}`), async () => named(`s${index}`));
      own.recheckAfter(owner, 0);
      const names: string[] = [];
      await own.settle(owner, 10_000, { read: async (name) => (names.push(name) && exist ? named(name) : notFound()) });
      expect([names.length, own.recheckAfter(owner, 10_000)]).toEqual([reads, next]);
    },
  );

  test("by another leader is looked for unless it is cached, and only for its owner", async () => {
    const { own, show, settle } = setUp();
    const other = buildSet("other", 1);
    own.expect(owner, "a");
    expect(own.recheckAfter(other, 0)).toBeUndefined();
    own.forget(other);
    await settle(0, async () => version("1"));
    expect(own.ownedBy(owner)).toEqual([version("1")]);
    show(version("1"));
    own.expect(owner, "a");
    expect((await settle(0, lost)).reads).toBe(0);
  });

  test("is forgotten with its owner", async () => {
    const { own } = setUp();
    await own.create(version(""), async () => version("1"));
    own.expect(owner, "b");
    own.forget(owner);
    expect([own.ownedBy(owner), own.recheckAfter(owner, 0)]).toEqual([[], undefined]);
  });
});
