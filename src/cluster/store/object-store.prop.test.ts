/**
 * Random concurrent writes, watches, disk failures and restarts on the real database, against a model that knows only what
 * the store's callers were told. `STORE_RUNS=2000 npm test -- object-store.prop` tries more cases, and shrinks one that fails.
 */
import assert from "node:assert/strict";
import { existsSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import fc from "fast-check";
import { test } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type ObjectStore, openObjectStore } from "./object-store.ts";
import type { Change, Mutation, StoredObject } from "./objects.ts";
import { FaultyDisk, inThisThread, inWorker, type OpenStore } from "./testing/faulty-disk.ts";

const RUNS = Number(process.env.STORE_RUNS ?? 25);
/** The crashes are simulated, so waiting for a real disk would show nothing more. */
const PARENT = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();
const HISTORY = 4;
const VOLATILE = "/events";
const COLLECTIONS = ["/pods", "agones.dev/gameservers", VOLATILE];
/** In key order. One namespace begins with the other's name. */
const KEYS = ["a-b/x", "a/x", "a/y"];
const SCOPES: readonly { namespace?: string; key?: string }[] = [{}, { namespace: "a" }, { key: "a/x" }];

const kind = <T extends string>(...names: T[]) => fc.constantFrom(...names);
const collection = fc.constantFrom("/pods", "/pods", VOLATILE, ...COLLECTIONS);
const fraction = fc.constantFrom(0, 0.3, 0.6, 0.99, 1, 1);
const write = fc.record({
  /** `update` conflicts unless it finds the version that a read showed. `touch` changes nothing. */
  how: kind("put", "put", "update", "update", "delete", "touch"),
  collection,
  key: fc.constantFrom("a/x", "a/x", ...KEYS),
  bytes: fc.constantFrom(0, 0, 0, 3000),
});
const watch = fc.record({ do: kind("list"), collection, scope: fc.constantFrom(...SCOPES), isSlow: fc.boolean() });
const step = fc.oneof(
  { weight: 14, arbitrary: fc.record({ do: kind("write"), writes: fc.array(write, { minLength: 1, maxLength: 4 }) }) },
  { weight: 9, arbitrary: fc.record({ do: kind("confirm", "confirm", "reach the disk") }) },
  { weight: 5, arbitrary: fc.record({ do: kind("fail"), fraction }) },
  { weight: 3, arbitrary: watch },
  { weight: 5, arbitrary: fc.record({ do: kind("watch", "watch", "watch", "wait", "drain") }) },
  { weight: 2, arbitrary: fc.record({ do: kind("crash", "crash", "stop"), fraction }) },
);
type ValueOf<T> = T extends fc.Arbitrary<infer V> ? V : never;

/** Undefined while the object does not exist. */
type Version = JsonObject | undefined;

interface Write {
  readonly versions: Version[];
  /** The version that the store gave it last, and what it made of that. */
  saw?: Version;
  made?: Mutation;
  /** Set once it has a response. */
  judge?: () => void;
}

interface Row {
  readonly collection: string;
  readonly key: string;
  /** Every acknowledged version. */
  readonly versions: Version[];
  /** Of a volatile row: the index of the newest version that has had time to reach the disk. */
  saved: number;
}

interface Watcher extends ValueOf<typeof watch> {
  /** How many of the collection's changes its list included. */
  readonly start: number;
  readonly received: string[];
  revision: number;
  state: "listed" | "watching" | "expired";
  resume?: () => void;
}

const inScope = ({ scope }: Watcher, key: string) =>
  key.startsWith(scope.namespace ? `${scope.namespace}/` : "") && (scope.key ?? key) === key;

const describeChange = (before: Version, after: Version) =>
  `${(after ?? before)?.key} ${before?.serial} to ${after?.serial}`;

class Model {
  readonly #home: string;
  readonly #openStore: OpenStore;
  readonly #rows: Row[] = COLLECTIONS.flatMap((collection) =>
    KEYS.map((key) => ({ collection, key, versions: [undefined], saved: 0 })),
  );
  /** The writes that have had no response, in order. */
  readonly #open = new Set<Write>();
  /** The acknowledged changes of each collection, in order. */
  readonly #changes = new Map(COLLECTIONS.map((name) => [name, [] as string[]]));
  readonly #revisions = new Set<number>();
  readonly #errors: unknown[] = [];
  #watchers: Watcher[] = [];
  /** The highest revision that an earlier process showed. */
  #revisionFloor = 0;
  #serial = 0;
  #diskFailures = 0;
  #folder: string;
  #clock!: FakeClock;
  #disk!: FaultyDisk;
  #objects!: ObjectStore;

  constructor(home: string, openStore: OpenStore) {
    this.#home = home;
    this.#folder = join(home, "first");
    this.#openStore = openStore;
  }

  async run(steps: readonly ValueOf<typeof step>[]): Promise<void> {
    await this.#start();
    try {
      for (const each of [...steps, { do: "drain" }, { do: "crash", fraction: 0 }] as const) {
        await this.#take(each);
        await this.#collectResponses();
        this.#check();
      }
    } finally {
      // A failed restart leaves it closed.
      await this.#disk.close().catch(() => {});
    }
  }

  async #take(next: ValueOf<typeof step>): Promise<void> {
    switch (next.do) {
      case "write":
        for (const each of next.writes) this.#write(each);
        return;
      case "reach the disk":
        return this.#disk.write();
      case "confirm":
        return this.#disk.confirm();
      case "fail":
        this.#diskFailures++;
        if (!(await this.#disk.fail(next.fraction))) this.#diskFailures--;
        return;
      case "list":
        return this.#list(next);
      case "watch":
        return this.#watchAll();
      case "wait":
        return this.#clock.advance(1000);
      case "drain":
        return this.#drain();
      case "stop":
        return this.#stop();
      case "crash":
        this.#folder = join(this.#home, `${++this.#serial}`);
        await this.#disk.write();
        await this.#disk.crash(this.#folder, next.fraction);
        return this.#restart();
    }
  }

  #write({ how, collection, key, bytes }: ValueOf<typeof write>): void {
    const { versions } = this.#rows.find((row) => row.collection === collection && row.key === key)!;
    const call: Write = { versions };
    const [read, readAt, diskFailures] = [versions.at(-1), versions.length - 1, this.#diskFailures];
    const object = { key, serial: ++this.#serial, padding: "é".repeat(bytes) };
    const conflict = statusError("Conflict", "the object has been modified");
    const change = (current: StoredObject | undefined): Mutation => {
      // A write that runs again takes a new place in the order.
      this.#open.delete(call);
      this.#open.add(call);
      call.saw = current?.object;
      call.made = undefined;
      if (how === "update" && call.saw?.serial !== read?.serial) throw conflict;
      if (how !== "touch") call.made = how === "delete" ? "delete" : object;
      return call.made;
    };
    const checkRead = () =>
      assert(
        versions.slice(readAt).some((version) => version?.serial === call.saw?.serial),
        `a response depends on version ${call.saw?.serial}, which is stale or was not acknowledged`,
      );
    const acknowledged = (stored: StoredObject | undefined) => {
      if (!call.made || (call.made === "delete" && !call.saw)) return checkRead();
      assert.deepEqual(call.saw, versions.at(-1), "a write did not build on the last acknowledged version");
      const version = call.made === "delete" ? undefined : { ...object, metadata: this.#metadataOf(stored) };
      assert.deepEqual(stored?.object, version);
      versions.push(version);
      this.#changes.get(collection)?.push(describeChange(call.saw, version));
    };
    const refused = (error: { code?: unknown }) => {
      if (error === conflict) return checkRead();
      assert.equal(error.code, "StoreWriteFailed");
      assert(this.#diskFailures > diskFailures && collection !== VOLATILE, "a write was refused without a cause");
    };
    this.#open.add(call);
    this.#objects.write(collection, key, change).then(
      ({ stored }) => Object.assign(call, { judge: () => acknowledged(stored) }),
      (error) => Object.assign(call, { judge: () => refused(error) }),
    );
  }

  /** Responses of one turn may arrive in any order, so they are judged in the order in which their writes ran. */
  async #collectResponses(): Promise<void> {
    await nextTurn();
    for (const call of this.#open) if (call.judge && this.#open.delete(call)) call.judge();
  }

  #metadataOf(stored: StoredObject | undefined): JsonObject {
    const revision = stored?.revision ?? 0;
    assert(revision > this.#revisionFloor && !this.#revisions.has(revision), `revision ${revision} was used again`);
    this.#revisions.add(revision);
    return { resourceVersion: `${revision}` };
  }

  #list(request: ValueOf<typeof watch>): void {
    const start = this.#changes.get(request.collection)!.length;
    const revision = this.#objects.revision(request.collection);
    this.#watchers.push({ ...request, start, revision, received: [], state: "listed" });
  }

  /** Opens the watches that follow earlier lists, and lets the slow watchers read. */
  #watchAll(): void {
    for (const watcher of this.#watchers) {
      watcher.resume?.();
      if (watcher.state === "listed") this.#watch(watcher).catch((error) => this.#errors.push(error));
    }
  }

  async #watch(watcher: Watcher): Promise<void> {
    watcher.state = "watching";
    const { collection, scope, isSlow, received } = watcher;
    const receive = ({ type, stored, previous }: Change) => {
      assert(stored.revision > watcher.revision, "a watch went back");
      watcher.revision = stored.revision;
      assert.equal(type === "ADDED", !previous);
      received.push(describeChange(previous?.object, type === "DELETED" ? undefined : stored.object));
    };
    try {
      const options = { ...scope, since: watcher.revision, signal: new AbortController().signal };
      for await (const changes of this.#objects.watch(collection, options)) {
        changes.forEach(receive);
        if (isSlow) await new Promise<void>((resume) => Object.assign(watcher, { resume }));
      }
    } catch (error) {
      if ((error as Error).name !== "RevisionExpired") throw error;
      watcher.state = "expired";
    }
  }

  /** Reads and watches show exactly what was acknowledged. */
  #check(hasCaughtUp = false): void {
    if (this.#errors.length > 0) throw this.#errors[0];
    for (const { collection, key, versions } of this.#rows)
      assert.deepEqual(this.#objects.get(collection, key)?.object, versions.at(-1), `${collection}/${key} differs`);
    for (const name of COLLECTIONS)
      for (const namespace of [undefined, "a"])
        assert.deepEqual(
          this.#objects.list(name, namespace).map(({ object }) => object.serial),
          this.#rows
            .filter(({ collection, key }) => collection === name && (!namespace || key.startsWith("a/")))
            .flatMap(({ versions }) => versions.at(-1)?.serial ?? []),
        );
    for (const watcher of this.#watchers) {
      const { collection, start, received, state, isSlow } = watcher;
      const changes = this.#changes.get(collection)!.slice(start);
      const due = changes.filter((change) => inScope(watcher, change.split(" ")[0]!));
      const isComplete = state === "watching" && (hasCaughtUp || !isSlow);
      assert.deepEqual(received, isComplete ? due : due.slice(0, received.length));
      assert(state !== "expired" || changes.length - received.length > HISTORY, "a watch expired too early");
    }
  }

  async #finishCommits(): Promise<void> {
    for (await nextTurn(); this.#disk.isBusy; await this.#collectResponses()) await this.#disk.confirm();
    assert.equal(this.#open.size, 0, "a write got no response");
  }

  /** With a working disk, every write completes, and the volatile ones are saved within a second. */
  async #drain(): Promise<void> {
    await this.#finishCommits();
    await this.#clock.advance(1000);
    await this.#finishCommits();
    const onDisk = new Map<string, Version>();
    for await (const rows of this.#disk.load())
      for (const { key, value } of rows) onDisk.set(key, JSON.parse(new TextDecoder().decode(value)));
    for (const row of this.#rows) {
      assert.deepEqual(onDisk.get(`${row.collection}/${row.key}`), row.versions.at(-1), "a row was not saved");
      row.saved = row.versions.length - 1;
    }
    for (let round = 0; round < 2; round++, await nextTurn()) this.#watchAll();
    this.#check(true);
  }

  /** A clean stop loses nothing, not even volatile writes. */
  async #stop(): Promise<void> {
    const closed = this.#objects.close();
    const late = this.#objects.write(VOLATILE, "a/late", () => ({}));
    await assert.rejects(late, /closed/);
    await this.#finishCommits();
    await closed;
    for (const row of this.#rows) row.saved = row.versions.length - 1;
    await this.#restart();
  }

  async #start(): Promise<void> {
    this.#clock = new FakeClock();
    this.#disk = new FaultyDisk(await this.#openStore(this.#folder), this.#folder);
    this.#objects = await openObjectStore(this.#disk, {
      volatile: (name) => name === VOLATILE,
      history: HISTORY,
      freeze: true,
      clock: this.#clock,
      log: silentLogger,
    });
  }

  async #restart(): Promise<void> {
    const shown = COLLECTIONS.map((name) => this.#objects.revision(name));
    this.#revisionFloor = Math.max(...shown, ...this.#revisions, ...this.#watchers.map(({ revision }) => revision));
    await this.#start();
    for (const row of this.#rows) this.#recover(row);
    this.#open.clear();
    // The history is gone, so a watch that continued could miss a change.
    for (const { collection, revision: since } of this.#watchers.splice(0))
      assert.throws(() => this.#objects.watch(collection, { since, signal: AbortSignal.abort() }), /too old/);
  }

  /** A row has its last acknowledged version, or that of a write without a response. */
  #recover(row: Row): void {
    const { collection, key, versions } = row;
    const found = this.#objects.get(collection, key)?.object;
    const possible = versions.slice(collection === VOLATILE ? row.saved : -1);
    for (const { saw, made, versions: written } of this.#open)
      if (written === versions && made && possible.some((version) => version?.serial === saw?.serial))
        possible.push(made === "delete" ? undefined : { ...made, metadata: found?.metadata ?? {} });
    const at = possible.findIndex((version) => version?.serial === found?.serial);
    assert(
      at >= 0,
      `${collection}/${key} is ${found?.serial} after a restart: ${possible.map((each) => each?.serial)}`,
    );
    assert.deepEqual(found, possible[at]);
    row.saved = versions.push(found) - 1;
  }
}

const holds = (openStore: OpenStore, numRuns: number) =>
  fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 160, size: "max" }), async (steps) => {
      using home = mkdtempDisposableSync(join(PARENT, "stadion-store-"));
      await new Model(home.path, openStore).run(steps);
    }),
    { numRuns, unbiased: true, endOnFailure: RUNS < 100 },
  );

const timeout = 60_000 + RUNS * 1000;

test("the store keeps every acknowledged write and no refused one, and its watches miss nothing", { timeout }, () =>
  holds(inThisThread, RUNS),
);

test("the same holds with the database in its worker thread", { tags: "slow", timeout }, () =>
  holds(inWorker, Math.ceil(RUNS / 10)),
);
