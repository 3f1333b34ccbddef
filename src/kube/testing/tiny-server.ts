import type { JsonObject } from "#api/meta/json.ts";
import type { WatchEvent } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import { type Transport, TransportError, type TransportRequest } from "../transport/transport.ts";

const PAGE_MS = 50;
const PAGE_SIZE = 2;
/** What Kubernetes' restore procedure adds to the revision. */
const RESTORE_JUMP = 1e9;

type Thing = {
  readonly metadata: { name: string; uid: string; resourceVersion: string; labels: { color: string } };
};

interface Watch {
  /** Stays open, and delivers nothing. */
  isStalled?: boolean;
  end?: { readonly error?: Error };
}

/** A fake API server for list and watch. Its history can be compacted, and its objects restored from a snapshot. */
export class TinyServer implements Transport {
  /** Every state that the server has had, in order. */
  readonly states: (readonly Thing[])[] = [[]];
  /** Every request fails with this. */
  outage: Error | undefined;
  /** The next list of several pages expires after its first. */
  #expiresList = false;
  readonly #clock: Clock;
  #snapshot: readonly Thing[] = [];
  #version = 1;
  #floor = 1;
  #history: { readonly version: number; readonly event: WatchEvent }[] = [];
  readonly #watches = new Set<Watch>();
  #wake = Promise.withResolvers<void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasStalledWatch(): boolean {
    return [...this.#watches].some(({ isStalled }) => isStalled);
  }

  put(name: string, color: string): void {
    const old = this.#objects.find(({ metadata }) => metadata.name === name);
    const uid = old?.metadata.uid ?? `uid-${this.#version}`;
    const object = { metadata: { name, uid, labels: { color }, resourceVersion: String(++this.#version) } };
    this.states.push([...this.#objects.filter((other) => other !== old), object]);
    this.#record({ type: old ? "MODIFIED" : "ADDED", object });
  }

  remove(name: string): void {
    const old = this.#objects.find(({ metadata }) => metadata.name === name);
    if (!old) return;
    this.states.push(this.#objects.filter((other) => other !== old));
    const metadata = { ...old.metadata, resourceVersion: String(++this.#version) };
    this.#record({ type: "DELETED", object: { metadata } });
  }

  bookmark(): void {
    this.#record({ type: "BOOKMARK", object: { metadata: { resourceVersion: String(++this.#version) } } });
  }

  /** Any watch or list that is behind must start again. */
  compact(): void {
    this.#floor = this.#version;
    this.#history = [];
    this.#notify();
  }

  expireList(): void {
    this.#expiresList = true;
  }

  snapshot(): void {
    this.#snapshot = this.#objects;
  }

  /** As with etcd: the objects return to their old versions, and the revision jumps ahead and is compacted. */
  restore(): void {
    this.states.push(this.#snapshot);
    this.#version += RESTORE_JUMP;
    this.endWatches(new TransportError("the API server stopped"));
    this.compact();
  }

  stall(): void {
    for (const watch of this.#watches) watch.isStalled = true;
  }

  endWatches(error?: Error): void {
    for (const watch of this.#watches) watch.end = { error };
    this.#notify();
  }

  /** Lists in pages, all from the state at the first one. */
  async exchange({ query, signal }: TransportRequest): Promise<JsonObject> {
    if (this.outage) throw this.outage;
    const token = query?.continue ? String(query.continue) : `${this.#version}/${this.states.length - 1}/0`;
    const [version = 0, state = 0, from = 0] = token.split("/").map(Number);
    if (version < this.#floor) throw statusError("Expired", "the continue token is too old");
    const all = this.states[state] ?? [];
    const to = query?.limit ? from + PAGE_SIZE : all.length;
    const next = to < all.length && { continue: `${version}/${state}/${to}` };
    await this.#clock.sleep(PAGE_MS, signal);
    if (next && this.#expiresList) {
      this.#expiresList = false;
      this.bookmark();
      this.compact();
    }
    const metadata = { resourceVersion: String(version), ...next };
    return { apiVersion: "v1", kind: "ThingList", metadata, items: all.slice(from, to) };
  }

  async watch({ query, signal }: TransportRequest): Promise<AsyncIterable<readonly WatchEvent[]>> {
    signal?.throwIfAborted();
    if (this.outage) throw this.outage;
    const since = Number(query?.resourceVersion);
    if (since < this.#floor) throw statusError("Expired", "too old resource version");
    signal?.addEventListener("abort", () => this.#notify(), { once: true });
    return this.#events(since, signal);
  }

  text(): Promise<never> {
    throw new Error("not asked for");
  }

  async *#events(since: number, signal?: AbortSignal): AsyncGenerator<readonly WatchEvent[]> {
    const watch: Watch = {};
    this.#watches.add(watch);
    try {
      for (let at = since; !signal?.aborted;) {
        const woken = this.#wake.promise;
        if (this.outage) throw this.outage;
        if (watch.end?.error) throw watch.end.error;
        if (!watch.isStalled && at < this.#floor) throw statusError("Expired", "fell behind");
        const unsent = watch.isStalled ? [] : this.#history.filter(({ version }) => version > at);
        at = unsent.at(-1)?.version ?? at;
        if (unsent.length > 0) yield unsent.map(({ event }) => event);
        if (watch.end && !watch.end.error) return;
        await woken;
      }
    } finally {
      this.#watches.delete(watch);
    }
  }

  get #objects(): readonly Thing[] {
    return this.states.at(-1) ?? [];
  }

  #record(event: WatchEvent): void {
    this.#history.push({ version: this.#version, event });
    this.#notify();
  }

  #notify(): void {
    this.#wake.resolve();
    this.#wake = Promise.withResolvers();
  }
}
