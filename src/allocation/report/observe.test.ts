/** @module-tag extra */
import { expect, onTestFinished, test } from "vitest";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec, GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { tooLong } from "#api/meta/field.ts";
import { invalidObject, notFound, statusError } from "#api/meta/status.ts";
import { decideRequests } from "#diagnosis/allocations/decide-requests.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { openAllocationWorld, requestOf } from "#tests/controller-harness/allocation.ts";
import { type CallOptions, callFor } from "#tests/controller-harness/calls.ts";
import { failure, noServer, notUpdated, overloaded, SHUTTING_DOWN } from "../failure.ts";
import { refusal } from "../matches/service.ts";
import { allocated, type Failed, outcomeOfError, refused } from "../outcome.ts";
import { TEST_NAMESPACE } from "../protocol/test-allocation.ts";
import { Observer } from "./observe.ts";
import { MAX_GROUPS } from "./request-counts.ts";
import { MAX_UNKNOWN_NAMESPACES } from "./request-reporter.ts";

type Result = Partial<GameServerAllocationStatus> | Failed;

const SERVED: Partial<GameServerAllocationStatus> = {
  state: "Allocated",
  source: "local",
  metadata: { labels: { "agones.dev/fleet": "arena" } },
};
const EMPTY = refused(noServer("UnAllocated"));
const LEFT = { signal: AbortSignal.abort() };
const forFleet = (name: string, labels = {}) => ({
  selectors: [{ matchLabels: { "agones.dev/fleet": name, ...labels } }],
});

async function open() {
  const { clock, api, random } = await openAllocationWorld();
  const calls: string[] = [];
  const faults: { next?: Fault | undefined } = {};
  const client = withFaults(api.client, ({ verb, namespace }) => {
    calls.push(`${verb} ${namespace}`);
    return faults.next;
  });
  const replica = () => {
    const observer = new Observer({ client, clock, random, log });
    const stopping = new AbortController();
    const running = Promise.all(observer.runnables.map((each) => each.run(stopping.signal)));
    onTestFinished(() => stopping.abort());
    const send = (
      result: Result,
      spec: GameServerAllocationSpec = {},
      namespace = "default",
      call: CallOptions = {},
    ) => {
      const request = { ...requestOf(spec), metadata: { namespace } };
      const outcome =
        "failure" in result ? result : allocated({ ...request, status: result as GameServerAllocationStatus });
      return observer.observe(
        request,
        callFor(request, clock, { signal: stopping.signal, ...call }),
        async () => outcome,
      );
    };
    const { refusedUnread: onOverload, rejected: onRejected } = observer;
    return { observer, send, onOverload, onRejected, stop: () => Promise.all([stopping.abort(), running]) };
  };
  const groups = async () => decideRequests((await api.client.list(ALLOCATIONDEMANDS)).items, clock.now());
  const reported = async () =>
    (await groups())
      .map(({ namespace, fleet = "", outcome, count }) => `${namespace}/${fleet} ${outcome} ${count}`)
      .sort();
  return { clock, api, calls, faults, replica, groups, reported };
}

test.each<[string, string | undefined, Result, GameServerAllocationSpec?, CallOptions?]>([
  ["an allocation", "Served", SERVED],
  ["an allocation in another cluster", "Forwarded", { ...SERVED, source: "eu.example:443" }],
  ["an empty fleet", "NoServer", EMPTY],
  ["an empty other cluster", "NoServer", refused(failure("ResourceExhausted", "none"))],
  ["a caller that gave up waiting", "NoServer", outcomeOfError(LEFT.signal.reason), { waitSeconds: 9 }, LEFT],
  ["a caller that left the queue", "Overloaded", outcomeOfError(LEFT.signal.reason), {}, LEFT],
  [
    "a lobby probe",
    "NoRoom",
    EMPTY,
    { selectors: [{ ...forFleet("arena").selectors[0], gameServerState: "Allocated" }] },
  ],
  ["a full world", "NoRoom", refused(noServer("UnAllocated", { reason: "WORLD_FULL" }))],
  ["a world that takes no players", "Failed", refused(noServer("UnAllocated", { reason: "WORLD_UNAVAILABLE" }))],
  ["a world of another fleet", "Failed", refused(noServer("UnAllocated", { reason: "WORLD_IN_OTHER_FLEET" }))],
  ["an unknown region", "Failed", refused(noServer("UnAllocated", { reason: "UNKNOWN_REGION" }))],
  [
    "a latency limit",
    "TooFar",
    refused(noServer("UnAllocated", { reason: "NO_SERVER", metadata: { maxLatencyMs: "50" } })),
  ],
  ["contention", "Overloaded", refused(noServer("Contention"))],
  ["overload", "Overloaded", refused(overloaded("requests"))],
  ["a failed write", "Failed", refused(failure("Unknown", "could not update"))],
  ["a replay", undefined, { ...SERVED, replayed: true }],
  ["a confirmation", undefined, SERVED, { confirm: true }],
  ["a dry run", undefined, EMPTY, {}, { dryRun: true }],
  ["a replica that stops", undefined, outcomeOfError(SHUTTING_DOWN)],
])("%s counts as %s", async (_, outcome, result, spec, call) => {
  const { clock, replica, reported } = await open();
  await replica().send(result, spec, "default", call);
  await clock.advance(1000);
  expect(await reported()).toEqual(outcome ? [`default/arena ${outcome} 1`] : []);
});

const OVERLOADED = refused(overloaded("requests"));
const LOST: Failed = { type: "unknown", failure: failure("Unknown", "timed out") };
const hint = (next?: "url" | "wait") => ({ hint: { id: "call", next, followsOverload: false } });

test.each<[string, readonly Result[], readonly string[]]>([
  ["asks, and then waits", [EMPTY, SERVED], ["Served 1"]],
  ["is overloaded twice, and then finds no server", [OVERLOADED, OVERLOADED, EMPTY], ["NoServer 1"]],
  ["fetches the server of a lost response", [LOST, { ...SERVED, replayed: true }], ["Served 1"]],
])("a caller that sends only a key and %s makes one call", { tags: "main" }, async (_, results, counts) => {
  const { clock, replica, reported } = await open();
  const { send } = replica();
  for (const result of results) {
    await send(result, { idempotencyKey: "match-1" });
    await clock.advance(result === EMPTY ? 100 : 5000);
  }
  await clock.advance(30_000);
  expect(await reported()).toEqual(counts.map((count) => `default/arena ${count}`));
});

test.each<[string, Result, GameServerAllocationSpec, string]>([
  ["is overloaded", OVERLOADED, {}, "Overloaded"],
  ["names no fleet that exists", refused(noServer("UnAllocated", { reason: "UNKNOWN_FLEET" })), {}, "NoServer"],
  ["is told at once that waiting cannot help", EMPTY, { waitSeconds: 50 }, "NoServer"],
])("a caller that meant to wait, but %s, is counted", { tags: "main" }, async (_, result, spec, outcome) => {
  const { clock, replica, reported } = await open();
  await replica().send(result, spec, "default", hint("wait"));
  await clock.advance(30_000);
  expect(await reported()).toEqual([`default/arena ${outcome} 1`]);
});

test.each<[string, Failed, string]>([
  ["times out", refused(refusal("Gone", "LOAD_TIMEOUT", "none loaded").failure), "Failed 1"],
  ["is interrupted", LOST, "Served 1"],
])("a call whose load %s counts once, however many servers it tried", { tags: "main" }, async (_, outcome, counted) => {
  const { clock, replica, reported } = await open();
  const { observer } = replica();
  const request = { ...requestOf({ loadSeconds: 5 }), metadata: { namespace: "default" } };
  const taken = allocated({ ...request, status: SERVED as GameServerAllocationStatus });
  await observer.observe(request, callFor(request, clock), async (_, call) => {
    for (let tries = 0; tries < 3; tries++) await observer.measure(request, call, async () => taken);
    return outcome;
  });
  await clock.advance(1000);
  expect(await reported()).toEqual([`default/arena ${counted}`]);
});

test("a caller that never stops repeating its key is counted while it does", { tags: "main" }, async () => {
  const { clock, replica, reported } = await open();
  const { send } = replica();
  for (let second = 0; second < 45; second++) {
    await send(EMPTY, { idempotencyKey: "match-1" });
    await clock.advance(1000);
  }
  expect(await reported()).toEqual(["default/arena NoServer 1"]);
});

test("the list of refusals has no scanner and no retry", async () => {
  const { clock, api, replica, groups } = await open();
  const { send, onRejected } = replica();
  onRejected({ message: "the token is unknown or revoked", isKnown: false });
  await send(SERVED, {}, "default", { hint: { id: "call", next: undefined, followsOverload: true } });
  await clock.advance(30_000);
  const { items } = await api.client.list(ALLOCATIONDEMANDS);
  expect(items.flatMap(({ spec }) => spec.recent ?? []).map(({ outcome }) => outcome)).toEqual(["Served"]);
  expect(await groups()).toContainEqual(expect.objectContaining({ rejected: "UnknownCaller", count: 1 }));
});

test("the requests of a call that are refused unread count once", async () => {
  const { clock, replica, reported } = await open();
  const { send, onOverload } = replica();
  await send(SERVED);
  for (let each = 0; each < 3; each++) onOverload(hint().hint);
  await clock.advance(30_000);
  expect(await reported()).toEqual(["default/arena Overloaded 1", "default/arena Served 1"]);
});

test("the number of writes does not depend on the number of requests, and there are none while idle", async () => {
  const { clock, calls, replica, reported } = await open();
  const { send } = replica();
  await send(EMPTY, {}, TEST_NAMESPACE);
  await clock.advance(600_000);
  expect(calls).toEqual([]);
  const aMinuteOf = async (result: Result): Promise<number> => {
    for (let second = 0; second < 60; second++) {
      for (let each = 0; each < 20; each++) await send(result);
      await clock.advance(1000);
    }
    await clock.advance(15_000);
    return calls.splice(0).filter((call) => call.startsWith("patch")).length;
  };
  expect([await aMinuteOf(SERVED), await aMinuteOf(EMPTY)]).toEqual([5, 13]);
  expect(await reported()).toEqual(["default/arena NoServer 1200", "default/arena Served 1200"]);
  await clock.advance(330_000);
  expect([calls, await reported()]).toEqual([[], []]);
});

test("replicas add up, one that stops writes its last requests, and unread requests count like the last one", async () => {
  const { clock, replica, reported } = await open();
  const [first, second] = [replica(), replica()];
  await first.send(EMPTY);
  first.onOverload();
  await second.send(EMPTY);
  await second.stop();
  await clock.advance(1000);
  expect(await reported()).toEqual(["default/arena NoServer 2", "default/arena Overloaded 1"]);
});

test("a slow API server gets one write at a time with long pauses, and a failed write loses nothing", async () => {
  const { clock, calls, faults, replica, reported } = await open();
  const { send } = replica();
  faults.next = { type: "refuse" };
  await send(EMPTY);
  await clock.advance(1000);
  faults.next = { type: "delay", until: clock.sleep(8000) };
  await clock.advance(5000);
  await send(EMPTY);
  await send(EMPTY, {}, "kube-system");
  await clock.advance(30_000);
  expect(calls).toEqual(["patch default", "patch default", "create default"]);
  await clock.advance(5000);
  expect(await reported()).toEqual(["default/arena NoServer 2", "kube-system/arena NoServer 1"]);
});

test("an account that may not write is refused about once a minute, until its requests are old", async () => {
  const { clock, calls, faults, replica } = await open();
  faults.next = { type: "refuse", error: statusError("Forbidden", "no") };
  await replica().send(EMPTY);
  await clock.advance(3_600_000);
  expect(calls.length).toBeLessThanOrEqual(6);
});

test("made-up selectors, fleets and namespaces are all counted, in a bounded report that keeps real fleets apart", async () => {
  const { clock, calls, replica, groups, reported } = await open();
  const { send } = replica();
  for (let each = 0; each < 500; each++) await send(EMPTY, forFleet("arena", { match: `m${each}` }));
  await send(EMPTY, {}, "");
  for (let each = 0; each < 500; each++) await send(EMPTY, forFleet(`fleet-${each}`.padEnd(500, "x")));
  for (let each = 0; each < 500; each++) await send(EMPTY, {}, `namespace-${each}`);
  await send(SERVED);
  await send(SERVED, {}, "kube-system");
  await clock.advance(15_000);
  const all = await groups();
  expect(all.reduce((sum, { count }) => sum + count, 0)).toBe(1503);
  expect(all.length).toBeLessThanOrEqual(MAX_GROUPS.withName + 3);
  expect(calls.length).toBeLessThanOrEqual(2 * MAX_UNKNOWN_NAMESPACES + 8);
  expect(await reported()).toEqual(
    expect.arrayContaining([
      "/arena NoServer 1",
      "default/arena NoServer 468",
      "default/arena Served 1",
      "kube-system/arena Served 1",
    ]),
  );
});

test("requests for a namespace that does not exist are reported in the default one", async () => {
  const { clock, replica, reported } = await open();
  await replica().send(EMPTY, {}, "gamez");
  await clock.advance(2000);
  expect(await reported()).toEqual(["gamez/arena NoServer 1"]);
});

test("the requests of a namespace that is deleted go with it", async () => {
  const { clock, faults, replica, reported } = await open();
  const { send } = replica();
  await send(EMPTY, {}, "kube-system");
  await clock.advance(1000);
  await send(EMPTY, {}, "kube-system");
  faults.next = { type: "refuse", error: notFound("", "namespaces", "kube-system") };
  await clock.advance(5000);
  faults.next = undefined;
  await clock.advance(60_000);
  expect(await reported()).toEqual(["kube-system/arena NoServer 1"]);
});

test("a request that fails for full annotations is reported apart from other errors", async () => {
  const { replica, groups, clock } = await open();
  const { send } = replica();
  const tooLarge = invalidObject("agones.dev", "GameServer", "a", [tooLong("metadata.annotations", 262_144)]);
  for (const error of [tooLarge, statusError("Forbidden", "no")]) await send(refused(notUpdated(error)));
  await clock.advance(30_000);
  expect(await groups()).toMatchObject([
    { outcome: "Failed", count: 1, reason: "ANNOTATIONS_FULL", message: expect.stringContaining("server a are full") },
    { outcome: "Failed", count: 1, message: "could not update the selected GameServer" },
  ]);
});
