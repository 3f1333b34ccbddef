import fc from "fast-check";
import { expect, test } from "vitest";
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import { type KubeObject, objectKey, type ResourceType, type WatchEvent } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { createClient } from "../api-client.ts";
import { type Fault, withFaults } from "../testing/fault-injection.ts";
import { type Transport, TransportError, type TransportRequest } from "../transport/transport.ts";
import { createInformer } from "./shared-informer.ts";

const things: ResourceType<KubeObject> = {
  group: "",
  version: "v1",
  kind: "Thing",
  plural: "things",
  namespaced: true,
  decode: (json) => json as unknown as KubeObject,
};

/** A fake API server for list and watch, whose history can be compacted and whose watches can be ended. */
class TinyServer implements Transport {
  readonly objects = new Map<string, JsonObject>();
  #version = 1;
  #floor = 1;
  #history: { readonly version: number; readonly event: WatchEvent }[] = [];
  readonly #watches = new Set<{ end?: { readonly error?: Error } }>();
  #wake = Promise.withResolvers<void>();

  put(name: string): void {
    const uid = this.#uid(name) ?? `uid-${this.#version}`;
    this.#record(this.objects.has(name) ? "MODIFIED" : "ADDED", { name, uid });
  }

  remove(name: string): void {
    if (this.objects.has(name)) this.#record("DELETED", { name, uid: this.#uid(name) });
  }

  bookmark(): void {
    this.#record("BOOKMARK", {});
  }

  /** Compacts the history, so that any watcher that is behind must list again. */
  forget(): void {
    this.#floor = this.#version;
    this.#history = [];
    this.#notify();
  }

  endWatches(error?: Error): void {
    for (const watch of this.#watches) watch.end = { error };
    this.#notify();
  }

  async exchange(): Promise<JsonObject> {
    const metadata = { resourceVersion: String(this.#version) };
    return { apiVersion: "v1", kind: "ThingList", metadata, items: [...this.objects.values()] };
  }

  async watch({ query, signal }: TransportRequest): Promise<AsyncIterable<readonly WatchEvent[]>> {
    const since = Number(query?.resourceVersion);
    if (since < this.#floor) throw statusError("Expired", "too old resource version");
    signal?.addEventListener("abort", () => this.#notify(), { once: true });
    return this.#events(since, signal);
  }

  text(): Promise<never> {
    throw new Error("not asked for");
  }

  async *#events(since: number, signal?: AbortSignal): AsyncGenerator<readonly WatchEvent[]> {
    const watch: { end?: { readonly error?: Error } } = {};
    this.#watches.add(watch);
    let at = since;
    while (!signal?.aborted) {
      const woken = this.#wake.promise;
      if (at < this.#floor) throw statusError("Expired", "fell behind");
      const unsent = this.#history.filter(({ version }) => version > at);
      at = unsent.at(-1)?.version ?? at;
      if (unsent.length > 0) yield unsent.map(({ event }) => event);
      if (watch.end?.error) throw watch.end.error;
      if (watch.end) return;
      await woken;
    }
  }

  #uid(name: string): JsonValue | undefined {
    return (this.objects.get(name)?.metadata as JsonObject | undefined)?.uid;
  }

  #record(type: WatchEvent["type"], meta: JsonObject): void {
    const version = ++this.#version;
    const object = { metadata: { ...meta, resourceVersion: String(version) } };
    this.#history.push({ version, event: { type, object } });
    if (type === "DELETED") this.objects.delete(String(meta.name));
    else if (type !== "BOOKMARK") this.objects.set(String(meta.name), object);
    this.#notify();
  }

  #notify(): void {
    this.#wake.resolve();
    this.#wake = Promise.withResolvers();
  }
}

const name = fc.constantFrom("a", "b", "c");
type Step =
  | { readonly do: "put" | "remove"; readonly name: string }
  | { readonly do: "bookmark" | "forget" | "end" | "break" }
  | { readonly do: "wait"; readonly ms: number };
const one = (arbitrary: fc.Arbitrary<Step>) => arbitrary.map((step): readonly Step[] => [step]);
const change: fc.Arbitrary<Step> = fc.record({ do: fc.constantFrom("put", "put", "remove"), name });
const wait: fc.Arbitrary<Step> = fc.record({ do: fc.constant("wait"), ms: fc.constantFrom(0, 50, 500, 20_000) });
const disruption: fc.Arbitrary<Step> = fc.record({ do: fc.constantFrom("bookmark", "forget", "end", "break") });
/** Changes that happen while the watch is down, and that the history may no longer show when it is back. */
const gap = fc
  .tuple(fc.array(change, { minLength: 1, maxLength: 4 }), fc.boolean())
  .map(([changes, forgotten]): readonly Step[] => [
    { do: "break" },
    ...changes,
    ...(forgotten ? [{ do: "forget" } as const] : []),
    { do: "wait", ms: 500 },
  ]);
const steps = fc
  .array(fc.oneof(one(change), one(wait), one(disruption), gap), { maxLength: 20, size: "max" })
  .map((all) => all.flat());
const fault = fc.oneof(
  { weight: 3, arbitrary: fc.constant<Fault | undefined>(undefined) },
  fc.constantFrom<Fault>(
    { type: "refuse" },
    { type: "cut", after: 0 },
    { type: "cut", after: 1 },
    { type: "lose-response" },
  ),
  fc.constant<Fault>({ type: "refuse", error: statusError("Expired", "injected") }),
);

async function act(server: TinyServer, clock: FakeClock, each: Step) {
  if (each.do === "wait") await clock.advance(each.ms);
  else if (each.do === "put") server.put(each.name);
  else if (each.do === "remove") server.remove(each.name);
  else if (each.do === "bookmark") server.bookmark();
  else if (each.do === "forget") server.forget();
  else if (each.do === "end") server.endWatches();
  else server.endWatches(new TransportError("reset"));
}

test("after any watch failures, the cache and the handlers' events converge on the server's state", async () => {
  await fc.assert(
    fc.asyncProperty(steps, fc.array(fault, { maxLength: 10 }), async (scenario, faults) => {
      const clock = new FakeClock();
      const server = new TinyServer();
      const faultsLeft = [...faults];
      const client = withFaults(createClient(server), () => faultsLeft.shift());
      const informer = createInformer(client, things, { clock, log: silentLogger, random: () => 1, freeze: true });
      informer.addIndex("uid", ({ metadata }) => [metadata.uid ?? ""]);
      const delivered = new Map<string, KubeObject>();
      const wrong: string[] = [];
      informer.addHandler({
        add: (object) => {
          if (delivered.has(objectKey(object))) wrong.push("added twice");
          delivered.set(objectKey(object), object);
        },
        update: (object, old) => {
          if (delivered.get(objectKey(object)) !== old) wrong.push("update of something else");
          if (object.metadata.uid !== old.metadata.uid) wrong.push("update across UIDs");
          delivered.set(objectKey(object), object);
        },
        delete: (old) => {
          if (delivered.get(objectKey(old)) !== old) wrong.push("delete of something else");
          delivered.delete(objectKey(old));
        },
      });

      const abort = new AbortController();
      const running = informer.run(abort.signal);
      for (const each of scenario) await act(server, clock, each);
      faultsLeft.length = 0;
      await clock.advance(60_000);

      const plain = ({ metadata }: KubeObject) => ({ ...metadata });
      const state = [...server.objects.values()].map((object) => object.metadata as object);
      expect(wrong).toEqual([]);
      expect(informer.lister.list().map(plain).sort(byName)).toEqual(state.sort(byName));
      expect([...delivered.values()].sort(byName)).toEqual([...informer.lister.list()].sort(byName));
      for (const object of informer.lister.list())
        expect(informer.lister.byIndex("uid", object.metadata.uid ?? "")).toEqual([object]);

      abort.abort();
      await running;
    }),
    { numRuns: 150 },
  );
});

const byName = (a: object, b: object) => JSON.stringify(a).localeCompare(JSON.stringify(b));
