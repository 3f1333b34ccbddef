/**
 * Random concurrent writes, watchers that come and go, disk failures and restarts on the real database, against a model that
 * knows only what the store's callers were told.
 * `STADION_CASES=80 npm test -- object-store.prop` tries more cases, and shrinks one that fails.
 */
import assert from "node:assert/strict";
import { existsSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import * as fc from "fast-check";
import { test } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { cases, IS_LONG_SEARCH } from "#tests/random-cases.ts";
import { type ObjectStore, openObjectStore } from "./object-store.ts";
import type { Change, Mutation, StoredObject } from "./objects.ts";
import { FaultyDisk, inThisThread, inWorker, type OpenStore } from "./testing/faulty-disk.ts";

const RUNS = cases(25);
/** The crashes are simulated, so waiting for a real disk would show nothing more. */
const PARENT = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();
const HISTORY = 4;
const VOLATILE = "/events";
const COLLECTIONS = ["/pods", "agones.dev/gameservers", VOLATILE];
/** In key order. One namespace begins with the other's name. */
const KEYS = ["a-b/x", "a/x", "a/y"];
const SCOPES: readonly { namespace?: string; key?: string }[] = [
  {},
  { namespace: "a" },
  { key: "a/x" },
  { namespace: "a", key: "a/x" },
];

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
const watch = fc.record({
  scope: fc.constantFrom(...SCOPES),
  isSlow: fc.boolean(),
  /** When the watch follows its list. `from now` opens it at once, and without a revision. */
  opens: kind("later", "later", "at once", "from now"),
});
const list = fc.record({ do: kind("list"), collection, watches: fc.array(watch, { minLength: 1, maxLength: 4 }) });
const leave = fc.record({ do: kind("leave"), who: fc.nat(), how: kind("abort", "return"), comesBack: fc.boolean() });
const step = fc.oneof(
  { weight: 14, arbitrary: fc.record({ do: kind("write"), writes: fc.array(write, { minLength: 1, maxLength: 4 }) }) },
  { weight: 9, arbitrary: fc.record({ do: kind("confirm", "confirm", "reach the disk") }) },
  { weight: 5, arbitrary: fc.record({ do: kind("fail"), fraction }) },
  { weight: 3, arbitrary: list },
  { weight: 4, arbitrary: leave },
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
  readonly collection: string;
  /** How many of the collection's changes its list included. */
  readonly start: number;
  readonly received: string[];
  revision: number;
  state: "away" | "watching" | "expired";
  resume?: () => void;
  leave?: Record<ValueOf<typeof leave>["how"], () => unknown>;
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
  #isStopping = false;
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
        for (const each of next.watches) this.#list(next.collection, each);
        return;
      case "leave":
        return this.#leave(next);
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

  #list(collection: string, request: ValueOf<typeof watch>): void {
    const start = this.#changes.get(collection)!.length;
    const revision = this.#objects.revision(collection);
    const watcher: Watcher = { ...request, collection, start, revision, received: [], state: "away" };
    this.#watchers.push(watcher);
    if (request.opens !== "later") void this.#watch(watcher, request.opens === "from now" ? 0 : revision);
  }

  /** A watcher that comes back continues from its last change, or from a bookmark. */
  async #leave({ who, how, comesBack }: ValueOf<typeof leave>): Promise<void> {
    const watcher = this.#watchers[who % this.#watchers.length];
    if (!watcher) return;
    if (watcher.state === "watching" && !watcher.isSlow && how === "abort")
      watcher.revision = this.#objects.revision(watcher.collection);
    if (watcher.state === "away") void this.#watch(watcher, watcher.revision, true);
    else watcher.leave?.[how]();
    await this.#expectEnded([watcher]);
    if (!comesBack) this.#watchers = this.#watchers.filter((other) => other !== watcher);
  }

  async #expectEnded(watchers: readonly Watcher[]): Promise<void> {
    for (const { resume } of watchers) resume?.();
    await nextTurn();
    for (const { state } of watchers) assert.notEqual(state, "watching", "a watch did not end");
  }

  /** Opens a watch for each watcher that has none, and lets the slow watchers read. */
  #watchAll(): void {
    for (const watcher of this.#watchers) {
      watcher.resume?.();
      if (watcher.state === "away") void this.#watch(watcher, watcher.revision);
    }
  }

  async #watch(watcher: Watcher, since: number, isAborted = false): Promise<void> {
    watcher.state = "watching";
    const { collection, scope, isSlow, received } = watcher;
    const receive = ({ type, stored, previous }: Change) => {
      assert(stored.revision > watcher.revision, "a watch went back");
      watcher.revision = stored.revision;
      assert.equal(type === "ADDED", !previous);
      received.push(describeChange(previous?.object, type === "DELETED" ? undefined : stored.object));
    };
    const stop = new AbortController();
    if (isAborted) stop.abort();
    try {
      const batches = this.#objects.watch(collection, { ...scope, since, signal: stop.signal })[Symbol.asyncIterator]();
      let hasLeft = isAborted;
      const leaving = (end: () => unknown) => () => {
        hasLeft = true;
        end();
      };
      watcher.leave = { abort: leaving(() => stop.abort()), return: leaving(() => batches.return?.()) };
      for await (const changes of { [Symbol.asyncIterator]: () => batches }) {
        changes.forEach(receive);
        if (isSlow) await new Promise<void>((resume) => Object.assign(watcher, { resume }));
      }
      assert(hasLeft || this.#isStopping, "a watch ended without a cause");
      watcher.state = "away";
    } catch (error) {
      if ((error as Error).name !== "RevisionExpired") this.#errors.push(error);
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
    for (const name of COLLECTIONS) {
      const open = this.#watchers.filter(({ collection, state }) => collection === name && state === "watching");
      assert(this.#objects.watchers(name) <= open.length, "the store keeps a watcher that has left");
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

  /** A clean stop loses nothing, not even volatile writes. It ends every watch, including one that opens later. */
  async #stop(): Promise<void> {
    this.#isStopping = true;
    const closed = this.#objects.close();
    const late = this.#objects.write(VOLATILE, "a/late", () => ({}));
    await assert.rejects(late, /closed/);
    this.#watchAll();
    await this.#expectEnded(this.#watchers);
    await this.#finishCommits();
    await closed;
    for (const row of this.#rows) row.saved = row.versions.length - 1;
    await this.#restart();
  }

  async #start(): Promise<void> {
    this.#isStopping = false;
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
    fc.property(fc.array(step, { maxLength: 160, size: "max" }), async (steps) => {
      using home = mkdtempDisposableSync(join(PARENT, "stadion-store-"));
      await new Model(home.path, openStore).run(steps);
    }),
    { numRuns, plugins: [fc.unbiased()], endOnFailure: !IS_LONG_SEARCH },
  );

const timeout = 60_000 + RUNS * 1000;

test("the store keeps every acknowledged write and no refused one, and its watches miss nothing", { timeout }, () =>
  holds(inThisThread, RUNS),
);

test("the same holds with the database in its worker thread", { tags: "slow", timeout }, () =>
  holds(inWorker, Math.ceil(RUNS / 10)),
);
