/**
 * Random changes, broken and silent watches, outages, compactions and etcd restores, against the states that the server really had.
 * `STADION_CASES=20 npm test -- shared-informer.prop` tries more cases.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { test } from "vitest";
import { type KubeObject, objectKey, type ResourceType } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { cases } from "#tests/random-cases.ts";
import { createClient } from "../api-client.ts";
import { type Fault, withFaults } from "../testing/fault-injection.ts";
import { TinyServer } from "../testing/tiny-server.ts";
import { SilenceError } from "../transport/connection-pool.ts";
import { TransportError } from "../transport/transport.ts";
import type { InformerHandler } from "./informer.ts";
import { createInformer } from "./shared-informer.ts";

const RUNS = cases(300);
/** Longer than the longest backoff and a list. */
const RECOVERY_MS = 30_000;
const COLORS = ["red", "blue"];

const things: ResourceType<KubeObject> = {
  group: "",
  version: "v1",
  kind: "Thing",
  plural: "things",
  namespaced: true,
  decode: (json) => json as unknown as KubeObject,
};

const ERRORS = {
  reset: new TransportError("reset"),
  throttled: statusError("TooManyRequests", "slow down"),
  internal: statusError("InternalError", "etcd has no leader"),
  forbidden: statusError("Forbidden", "the role is missing"),
};
const SILENCE = new TransportError("silent", { cause: new SilenceError() });

type Step =
  | { readonly do: "put" | "remove"; readonly name: string; readonly color: string }
  | { readonly do: "bookmark" | "compact" | "snapshot" | "restore" | "end" | "stall" | "timeOut" }
  | { readonly do: "reconnect" | "expireList" | "rejectList" | "addHandler" | "recover" }
  | { readonly do: "break" | "outage"; readonly error: keyof typeof ERRORS }
  | { readonly do: "wait"; readonly ms: number };

const change: fc.Arbitrary<Step> = fc.record({
  do: fc.constantFrom("put", "put", "remove"),
  name: fc.constantFrom("a", "b", "c", "d"),
  color: fc.constantFrom(...COLORS),
});
const wait: fc.Arbitrary<Step> = fc.record({ do: fc.constant("wait"), ms: fc.constantFrom(0, 50, 120, 500, 20_000) });
const failure: fc.Arbitrary<Step> = fc.record({
  do: fc.constantFrom("break", "break", "outage"),
  error: fc.constantFrom("reset", "reset", "throttled", "internal", "forbidden"),
});
const only = (...names: Exclude<Step, { name: string } | { error: string } | { ms: number }>["do"][]) =>
  fc.constantFrom(...names.map((name): Step => ({ do: name })));
const other = only(
  ...(["bookmark", "compact", "snapshot", "restore", "end", "stall", "timeOut"] as const),
  ...(["reconnect", "expireList", "rejectList", "addHandler", "recover"] as const),
);
const changes = fc.array(change, { minLength: 1, maxLength: 4 });
/** Changes that happen while the watch is down, and that the history may no longer show when it is back. */
const gap = fc.tuple(failure, changes, only("compact", "bookmark"), wait);
/** Changes that the informer has seen, and that the server then loses. */
const lostWrites = fc.tuple(only("snapshot"), changes, only("recover"), only("restore"), wait);
const steps = fc
  .array(fc.oneof(changes, fc.tuple(wait), fc.tuple(failure), fc.tuple(other), fc.tuple(other), gap, lostWrites), {
    maxLength: 15,
    size: "max",
  })
  .map((all) => all.flat(2));
const fault = fc.oneof(
  { weight: 3, arbitrary: fc.constant<Fault | undefined>(undefined) },
  fc.constantFrom<Fault>(
    { type: "refuse" },
    { type: "cut", after: 0 },
    { type: "cut", after: 1 },
    { type: "lose-response" },
    { type: "refuse", error: statusError("Expired", "injected") },
  ),
);

const textOf = (objects: Iterable<Pick<KubeObject, "metadata">>): string =>
  Array.from(objects, ({ metadata: { name, uid, resourceVersion } }) => `${name} ${uid} ${resourceVersion}`)
    .sort()
    .join(", ");

/** Rebuilds the cache from the events alone. */
class Follower implements InformerHandler<KubeObject> {
  readonly objects = new Map<string, KubeObject>();
  readonly wrong: string[] = [];

  add(object: KubeObject): void {
    if (this.objects.has(objectKey(object))) this.wrong.push("added twice");
    this.objects.set(objectKey(object), object);
  }

  update(object: KubeObject, old: KubeObject): void {
    if (this.objects.get(objectKey(object)) !== old) this.wrong.push("update of something else");
    if (object.metadata.uid !== old.metadata.uid) this.wrong.push("update across UIDs");
    if (textOf([object]) === textOf([old])) this.wrong.push("update without a change");
    this.objects.set(objectKey(object), object);
  }

  delete(old: KubeObject): void {
    if (this.objects.get(objectKey(old)) !== old) this.wrong.push("delete of something else");
    this.objects.delete(objectKey(old));
  }
}

class Run {
  readonly clock = new FakeClock();
  readonly server = new TinyServer(this.clock);
  readonly informer;
  readonly #followers: Follower[] = [];
  #faults: (Fault | undefined)[];
  /** The earliest of the server's states that the cache may still show. */
  #reached = 0;
  #rejectsList = false;
  /** The cache at the last rejected list, and the first of the server's states that may replace it. */
  #rejected: { readonly before: string; readonly until: number } | undefined;

  constructor(faults: readonly (Fault | undefined)[]) {
    const { clock, server } = this;
    this.#faults = [...faults];
    const client = withFaults(createClient(server), () => {
      // A list is followed by a watch, so this also sees what lasts only between two steps.
      try {
        this.#check();
      } catch (error) {
        this.#followers[0]?.wrong.push(String(error));
      }
      return this.#faults.shift();
    });
    const acceptList = async () => {
      if (!this.#rejectsList) return true;
      this.#rejectsList = false;
      // As after a restore: the SDK servers write back what was lost, and no earlier state may be used.
      const before = textOf(this.informer.lister.list());
      await clock.sleep(100);
      if (textOf(this.informer.lister.list()) !== before) this.#followers[0]?.wrong.push("list used before accepted");
      server.put("written-back", "red");
      this.#rejected = { before, until: server.states.length - 1 };
      return false;
    };
    this.informer = createInformer(client, things, { clock, log, acceptList, random: () => 1, freeze: true });
    this.informer.addIndex("color", ({ metadata }) => [metadata.labels?.color ?? ""]);
    this.informer.addHandler({ update: () => assert.fail("a handler's error must not reach the others") });
    this.#addHandler();
  }

  async act(step: Step): Promise<void> {
    const { server, clock } = this;
    if (step.do === "wait") await clock.advance(step.ms);
    else if (step.do === "put" || step.do === "remove") server[step.do](step.name, step.color);
    else if (step.do === "break") server.endWatches(ERRORS[step.error]);
    else if (step.do === "outage") await this.#outage(ERRORS[step.error]);
    else if (step.do === "end") server.endWatches();
    else if (step.do === "timeOut") server.endWatches(SILENCE);
    else if (step.do === "reconnect") this.informer.reconnect();
    else if (step.do === "rejectList") this.#rejectsList = true;
    else if (step.do === "addHandler") this.#addHandler();
    else if (step.do === "recover") await this.#recover();
    else server[step.do]();
    this.#check();
  }

  #addHandler(): void {
    const follower = new Follower();
    this.#followers.push(follower);
    this.informer.addHandler(follower);
  }

  async #outage(error: Error): Promise<void> {
    this.server.outage = error;
    this.server.endWatches(error);
    await this.clock.advance(RECOVERY_MS);
    assert(this.informer.isStale, "the cache is not marked stale during an outage");
  }

  async #recover(): Promise<void> {
    const { server, informer } = this;
    this.#faults = [];
    server.outage = undefined;
    if (server.hasStalledWatch) informer.reconnect();
    await this.clock.advance(RECOVERY_MS);
    assert.equal(textOf(informer.lister.list()), textOf(server.states.at(-1) ?? []), "the cache did not catch up");
    assert(informer.synced && !informer.isStale, "the cache is still marked stale");
  }

  #check(): void {
    const { lister } = this.informer;
    const cached = textOf(lister.list());
    const from = this.#rejected && this.#rejected.before !== cached ? this.#rejected.until : 0;
    this.#reached = this.server.states.findIndex(
      (state, at) => at >= Math.max(from, this.#reached) && textOf(state) === cached,
    );
    assert(this.#reached >= 0, `the cache went back, or shows a state that it must not: ${cached}`);
    for (const { objects, wrong } of this.#followers) {
      assert.deepEqual(wrong, []);
      assert.equal(textOf(objects.values()), cached, "the events do not add up to the cache");
    }
    for (const color of COLORS) {
      const wanted = lister.list().filter(({ metadata }) => metadata.labels?.color === color);
      assert.equal(textOf(lister.byIndex("color", color)), textOf(wanted), "the index differs from the cache");
    }
  }
}

test("the cache and the events follow the server's states in order, and catch up after any failure or restore", {
  timeout: Math.max(20_000, RUNS * 100),
}, async () => {
  await fc.assert(
    fc.property(steps, fc.array(fault, { maxLength: 10 }), async (scenario, faults) => {
      const run = new Run(faults);
      const abort = new AbortController();
      const running = run.informer.run(abort.signal);
      try {
        for (const step of [...scenario, { do: "recover" } as const]) await run.act(step);
      } finally {
        abort.abort();
      }
      await running;
    }),
    { numRuns: RUNS },
  );
});
