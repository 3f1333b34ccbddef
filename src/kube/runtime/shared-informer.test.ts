import { afterEach, describe, expect, test, vi } from "vitest";
import type { KubeList, KubeObject, ResourceType, WatchEvent } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import type { ListOptions, WatchOptions } from "../client.ts";
import { SilenceError } from "../transport/connection-pool.ts";
import { TransportError } from "../transport/transport.ts";
import { createInformer, type InformerOptions, waitForSync } from "./shared-informer.ts";

interface Pod extends KubeObject {
  readonly node?: string;
}
const pods: ResourceType<Pod> = {
  group: "",
  version: "v1",
  kind: "Pod",
  plural: "pods",
  namespaced: true,
  decode: (json) => json as unknown as Pod,
};
const pod = (name: string, version: number, more: { uid?: string; node?: string; meta?: object } = {}): Pod => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { namespace: "ns", name, uid: more.uid ?? name, resourceVersion: String(version), ...more.meta },
  ...(more.node && { node: more.node }),
});
const added = (object: Pod): WatchEvent<Pod> => ({ type: "ADDED", object });
const modified = (object: Pod): WatchEvent<Pod> => ({ type: "MODIFIED", object });
const deleted = (object: Pod): WatchEvent<Pod> => ({ type: "DELETED", object });
const bookmark = (version: number): WatchEvent<Pod> => ({ type: "BOOKMARK", object: pod("", version) });

/**
 * A scripted watch. It yields its batches and, after `lastsMs`, ends (`"end"`), throws, or stays open until aborted
 * (`"stay"`).
 */
type Watch =
  | { readonly refuse: Error }
  | {
      readonly batches: readonly WatchEvent<Pod>[][];
      readonly lastsMs?: number;
      readonly ends: Error | "end" | "stay";
    };

const stop: AbortController[] = [];
afterEach(() => {
  for (const controller of stop.splice(0)) controller.abort();
});

/** Runs an informer against scripted lists and watches. The last of each repeats. */
function start(
  lists: readonly (Error | readonly Pod[])[],
  watches: readonly Watch[],
  options: Partial<InformerOptions<Pod>> = {},
) {
  const clock = new FakeClock();
  const requests: { list: ListOptions[]; watch: WatchOptions[] } = { list: [], watch: [] };
  const client = {
    list: async (_type: unknown, listOptions: ListOptions = {}): Promise<KubeList<never>> => {
      const response = lists[Math.min(requests.list.push(listOptions), lists.length) - 1] ?? [];
      if (response instanceof Error) throw response;
      const newest = Math.max(1, ...response.map(({ metadata }) => Number(metadata.resourceVersion)));
      const metadata = { resourceVersion: String(newest) };
      return { apiVersion: "v1", kind: "PodList", metadata, items: response as readonly never[] };
    },
    watch: async (_type: unknown, watchOptions: WatchOptions): Promise<AsyncIterable<readonly never[]>> => {
      const watch = watches[Math.min(requests.watch.push(watchOptions), watches.length) - 1];
      if (!watch || "refuse" in watch) throw watch?.refuse;
      const { signal } = watchOptions;
      return (async function* () {
        yield* watch.batches as never[][];
        if (watch.lastsMs !== undefined) await clock.sleep(watch.lastsMs, signal);
        if (watch.ends instanceof Error) throw watch.ends;
        if (watch.ends === "stay") await new Promise((resolve) => signal?.addEventListener("abort", resolve));
      })();
    },
  };
  const informer = createInformer(client, pods, { clock, log: silentLogger, random: () => 1, ...options });
  const delivered: string[] = [];
  informer.addHandler({
    add: ({ metadata }) => void delivered.push(`add ${metadata.name}@${metadata.resourceVersion}`),
    update: ({ metadata }, old) =>
      void delivered.push(`update ${metadata.name}@${old.metadata.resourceVersion}->${metadata.resourceVersion}`),
    delete: ({ metadata }) => void delivered.push(`delete ${metadata.name}@${metadata.resourceVersion}`),
  });
  const abort = new AbortController();
  stop.push(abort);
  return { informer, clock, delivered, requests, abort, run: () => informer.run(abort.signal) };
}
const stay: Watch = { batches: [], ends: "stay" };

test("is synced once the first list is cached and delivered to handlers", async () => {
  const { informer, delivered, run, requests } = start([[pod("a", 1), pod("b", 2)]], [stay], {
    namespace: "ns",
    labelSelector: "x",
  });
  expect(informer.synced).toBe(false);
  run();
  await informer.ready();
  expect(informer.synced).toBe(true);
  expect(delivered).toEqual(["add a@1", "add b@2"]);
  expect(informer.lister.get("ns/a")?.metadata.resourceVersion).toBe("1");
  await vi.waitUntil(() => requests.watch.length === 1);
  const { signal: _, ...options } = requests.watch[0] ?? {};
  expect(options).toMatchObject({
    namespace: "ns",
    labelSelector: "x",
    resourceVersion: "2",
    allowWatchBookmarks: true,
  });
});

test("delivers add, update and delete events in order", async () => {
  const events = [[added(pod("b", 2))], [modified(pod("a", 3)), deleted(pod("b", 4))]];
  const { informer, clock, delivered, run } = start([[pod("a", 1)]], [{ batches: events, ends: "stay" }]);
  run();
  await clock.advance(0);
  expect(delivered).toEqual(["add a@1", "add b@2", "update a@1->3", "delete b@2"]);
  expect(informer.lister.list().map(({ metadata }) => metadata.name)).toEqual(["a"]);
});

test("ignores versions that are already cached and deletions of unknown objects", async () => {
  const batches = [
    [added(pod("a", 1)), modified(pod("a", 1)), deleted(pod("x", 2))],
    [deleted(pod("a", 3, { uid: "older" }))],
  ];
  const { clock, delivered, run } = start([[pod("a", 1)]], [{ batches, ends: "stay" }]);
  run();
  await clock.advance(0);
  expect(delivered).toEqual(["add a@1"]);
});

test("reports a recreated object as a delete followed by an add", async () => {
  const batches = [[modified(pod("a", 5, { uid: "second" }))]];
  const { clock, delivered, run } = start([[pod("a", 1)]], [{ batches, ends: "stay" }]);
  run();
  await clock.advance(0);
  expect(delivered).toEqual(["add a@1", "delete a@1", "add a@5"]);
});

describe("when a watch", () => {
  const expired = statusError("Expired", "too old resource version");

  test("ends cleanly, the next begins at the last version, bookmarks included, without a list", async () => {
    const { clock, requests, run } = start(
      [[pod("a", 1)]],
      [{ batches: [[modified(pod("a", 4))], [bookmark(9)]], ends: "end" }, stay],
    );
    run();
    await clock.advance(0);
    expect(requests.watch.map(({ resourceVersion }) => resourceVersion)).toEqual(["1", "9"]);
    expect(requests.list).toHaveLength(1);
  });

  test("breaks, it is resumed at the last version after a wait", async () => {
    const broken = new TransportError("reset");
    const { clock, requests, run } = start(
      [[pod("a", 1)]],
      [{ batches: [[modified(pod("a", 4))]], ends: broken }, stay],
    );
    run();
    await clock.advance(99);
    expect(requests.watch).toHaveLength(1);
    await clock.advance(1);
    expect(requests.watch.map(({ resourceVersion }) => resourceVersion)).toEqual(["1", "4"]);
    expect(requests.list).toHaveLength(1);
  });

  test.each([
    ["is rejected as Expired", { refuse: expired }],
    ["ends with an Expired error", { batches: [], ends: expired }],
    ["is rejected as Forbidden", { refuse: statusError("Forbidden", "no") }],
  ] as const)("%s, the informer lists again and delivers the differences", async (_name, watch) => {
    const after = [pod("kept", 1), pod("changed", 6), pod("again", 7, { uid: "second" }), pod("new", 8)];
    const before = [pod("kept", 1), pod("changed", 2), pod("again", 3), pod("gone", 4)];
    const { clock, informer, delivered, requests, run } = start([before, after], [watch, stay]);
    run();
    await clock.advance(0);
    delivered.length = 0;
    await clock.advance(100);
    expect(delivered).toEqual(["delete gone@4", "delete again@3", "update changed@2->6", "add again@7", "add new@8"]);
    expect(informer.lister.list()).toHaveLength(4);
    expect(requests.watch[1]?.resourceVersion).toBe("8");
  });

  test.each([
    ["expires", expired],
    ["is forbidden", statusError("Forbidden", "no")],
    ["breaks", new TransportError("reset")],
  ])("%s, the cache is stale until it has the changes that it missed", async (_name, ends) => {
    const { clock, informer, run } = start(
      [[pod("a", 1)], [pod("a", 2)]],
      [
        { batches: [], lastsMs: 5000, ends },
        { batches: [[modified(pod("a", 2))]], ends: "stay" },
      ],
      { acceptList: () => clock.sleep(500).then(() => true) },
    );
    run();
    const seen: string[] = [];
    while (clock.monotonic() < 7000) {
      await clock.advance(50);
      const version = informer.lister.get("ns/a")?.metadata.resourceVersion ?? "empty";
      const state = `${version} ${informer.isStale ? "stale" : "current"}`;
      if (state !== seen.at(-1)) seen.push(state);
    }
    expect(seen).toEqual(["empty stale", "1 current", "1 stale", "2 current"]);
  });

  test("is throttled, it resumes after Retry-After without a new list", async () => {
    const refuse = statusError("TooManyRequests", "slow down", { retryAfterSeconds: 8 });
    const { clock, requests, run } = start([[pod("a", 4)]], [{ refuse }, stay]);
    run();
    await clock.advance(8000);
    expect(requests.watch).toHaveLength(1);
    await clock.advance(100);
    expect(requests.watch.map(({ resourceVersion }) => resourceVersion)).toEqual(["4", "4"]);
    expect(requests.list).toHaveLength(1);
  });

  test("times out or is reconnected, the informer resumes without a warning", async () => {
    const log = { ...silentLogger, warn: vi.fn(), child: () => log };
    const ends = new TransportError("broke off", { cause: new SilenceError("silent") });
    const { informer, clock, requests, run } = start([[pod("a", 4)]], [{ batches: [], lastsMs: 150_000, ends }, stay], {
      log,
    });
    run();
    await clock.advance(150_000);
    informer.reconnect();
    await clock.advance(0);
    expect([requests.list.length, requests.watch.length]).toEqual([1, 3]);
    expect(log.warn).not.toHaveBeenCalled();
  });

  test("keeps failing, the backoff grows to 10 s and resets after a batch", async () => {
    const refused: Watch = { batches: [], ends: new TransportError("reset") };
    const works: Watch = { batches: [[modified(pod("a", 9))]], ends: new TransportError("reset") };
    const { clock, requests, run } = start([[pod("a", 1)]], [...new Array<Watch>(9).fill(refused), works, stay]);
    run();
    await clock.advance(100 + 200 + 400 + 800 + 1600 + 3200 + 6400);
    expect(requests.watch).toHaveLength(8);
    await clock.advance(9999);
    expect(requests.watch).toHaveLength(8);
    await clock.advance(1 + 10_000);
    expect(requests.watch).toHaveLength(10);
    await clock.advance(100);
    expect(requests.watch).toHaveLength(11);
  });

  test("repeatedly breaks after being open for a while, the backoff stays short", async () => {
    const broken: Watch = { batches: [], lastsMs: 1000, ends: new TransportError("reset") };
    const { clock, requests, run } = start([[pod("a", 1)]], [broken]);
    run();
    await clock.advance(10 * 1100);
    expect(requests.watch).toHaveLength(11);
  });

  test("repeatedly ends at once, it is reopened with a backoff", async () => {
    const { clock, requests, run } = start([[pod("a", 1)]], [{ batches: [], ends: "end" }]);
    run();
    await clock.advance(300);
    expect(requests.watch).toHaveLength(3);
  });
});

test("a failed list is tried again until it works", async () => {
  const { clock, informer, requests, run } = start(
    [new TransportError("down"), statusError("InternalError", "x"), []],
    [stay],
  );
  run();
  await clock.advance(299);
  expect(informer.synced).toBe(false);
  await clock.advance(1);
  expect(informer.synced).toBe(true);
  expect(requests.list).toHaveLength(3);
});

test("a handler that throws is logged, the others still run", async () => {
  const log = { ...silentLogger, error: vi.fn(), child: () => log };
  const { informer, clock, delivered, run } = start([[pod("a", 1)]], [stay], { log });
  informer.addHandler({
    add: () => {
      throw new Error("defect");
    },
  });
  informer.addHandler({ add: () => void delivered.push("last") });
  run();
  await clock.advance(0);
  expect(delivered).toEqual(["add a@1", "last"]);
  expect(log.error).toHaveBeenCalledOnce();
});

test("a late handler first receives every cached object, and a removed handler receives nothing", async () => {
  const { informer, clock, run } = start([[pod("a", 1)]], [{ batches: [[added(pod("b", 2))]], ends: "stay" }]);
  run();
  await informer.ready();
  const seen: (string | undefined)[] = [];
  const remove = informer.addHandler({ add: ({ metadata }) => void seen.push(metadata.name) });
  expect(seen).toEqual(["a"]);
  remove();
  await clock.advance(0);
  expect(informer.lister.list()).toHaveLength(2);
  expect(seen).toEqual(["a"]);
});

test("the cache is updated before handlers run", async () => {
  const { informer, clock, run } = start([[pod("a", 1)]], [{ batches: [[deleted(pod("a", 2))]], ends: "stay" }]);
  const cached: boolean[] = [];
  informer.addHandler({
    add: () => void cached.push(informer.lister.get("ns/a") !== undefined),
    delete: () => void cached.push(informer.lister.get("ns/a") !== undefined),
  });
  run();
  await clock.advance(0);
  expect(cached).toEqual([true, false]);
});

test("applies transform, drops managedFields, and freezes cached objects when freeze is set", async () => {
  const full = pod("a", 1, { node: "n1", meta: { managedFields: [{}], labels: { x: "y" } } });
  const transform = ({ node: _, ...rest }: Pod): Pod => rest;
  const { informer, clock, run } = start([[full]], [stay], { transform, freeze: true });
  run();
  await clock.advance(0);
  const cached = informer.lister.get("ns/a");
  expect(cached).toEqual(pod("a", 1, { meta: { labels: { x: "y" } } }));
  expect(Object.isFrozen(cached?.metadata.labels)).toBe(true);
  expect(full.metadata).toHaveProperty("managedFields");
});

test("indexes follow every change", async () => {
  const batches = [[modified(pod("a", 3, { node: "n2" })), added(pod("c", 4, { node: "n2" })), deleted(pod("b", 5))]];
  const { informer, clock, run } = start(
    [[pod("a", 1, { node: "n1" }), pod("b", 2, { node: "n1" })]],
    [{ batches, ends: "stay" }],
  );
  informer.addIndex("node", ({ node }) => (node ? [node] : []));
  const names = (node: string) => informer.lister.byIndex("node", node).map(({ metadata }) => metadata.name);
  run();
  await informer.ready();
  expect(names("n1")).toEqual(["a", "b"]);
  await clock.advance(0);
  expect(names("n1")).toEqual([]);
  expect(names("n2")).toEqual(["a", "c"]);
  expect(() => informer.lister.byIndex("unknown", "")).toThrow("index unknown does not exist");
});

test("stops cleanly on abort, even during a backoff", async () => {
  const { clock, abort, run } = start([new TransportError("down")], [stay]);
  const running = run();
  await clock.advance(50);
  abort.abort();
  await running;
  expect(clock.pending).toBe(0);
});

test("waitForSync resolves once every informer has synced, or rejects with the signal's reason", async () => {
  const one = start([[]], [stay]);
  const two = start([[]], [stay]);
  one.run();
  const abort = new AbortController();
  const never = waitForSync([one.informer, two.informer], abort.signal);
  abort.abort(new Error("stopping"));
  await expect(never).rejects.toThrow("stopping");
  two.run();
  await waitForSync([one.informer, two.informer], new AbortController().signal);
  expect(two.informer.synced).toBe(true);
});
