/**
 * What happens to requests when a processor stops, dies, goes silent or loses its lease. Time is virtual.
 * @module-tag extra
 */
import { createClient } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { Processor } from "#proto/gen/allocation/processor_pb.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { Link, pass, startClient } from "#tests/controller-harness/processors.ts";
import { allocatedAs } from "#tests/process-harness/allocator-fixtures.ts";
import type { Call } from "../call.ts";
import { failure, noServer, overloaded, SHUTTING_DOWN } from "../failure.ts";
import { failed, type Outcome, refused } from "../outcome.ts";
import { resolveAll, withLastResult } from "./find-processor.ts";
import type { ProcessorClientOptions } from "./processor-client.ts";
import { MAX_BATCH_REQUESTS, openProcessorServer } from "./processor-server.ts";
import { Outbox, type Payload } from "./protocol.ts";

const KEYED = { idempotencyKey: "key" };
const NO_SERVER = refused(noServer("UnAllocated"));
const CANCELED = refused(failure("Canceled", "canceled"));
const WRITE_LOST = failed(failure("Unavailable", "the write got no response"), true);
const UNKNOWN = "OUTCOME_UNKNOWN";
const hint = { id: "call", next: undefined, followsOverload: false };

/** A processor that holds each request until the test responds, even if the request is canceled. */
async function openProcessor(clock: FakeClock, pullIntervalMs = 200, link = new Link(clock)) {
  const calls: (Call & { request: GameServerAllocation; resolve(outcome: Outcome): void })[] = [];
  const api = { isReachable: true };
  const server = await openProcessorServer(
    {
      allocate: (request, call) => new Promise((resolve) => calls.push({ ...call, request, resolve })),
      checkApi: async () => api.isReachable || Promise.reject(new Error("cannot reach the API server")),
      gates,
      port: 0,
      pullIntervalMs,
      clock,
      log,
    },
    link.listen,
  );
  /** Responds to the request at this position, with a failure or the name of a server. */
  const respond = (position: number, result: string | Outcome): Promise<void> => {
    const call = calls[position];
    if (!call) throw new Error(`request ${position} has not arrived`);
    call.resolve(typeof result === "string" ? allocatedAs(call.request, result) : result);
    return pass(clock);
  };
  const keys = () => calls.map(({ request }) => request.spec?.idempotencyKey ?? "");
  return { ...server, link, api, calls, respond, keys };
}

/** Three processors that are still starting. */
async function openProcessors(pullIntervalMs?: number) {
  const clock = new FakeClock();
  const start = () => openProcessor(clock, pullIntervalMs);
  const [first, second, third] = [await start(), await start(), await start()];
  const links = { third: third.link, second: second.link, first: first.link };
  const wait = (ms: number) => pass(clock, ms);
  const connect = (options?: Partial<ProcessorClientOptions>) => startClient(links, clock, options);
  return { clock, first, second, third, wait, connect };
}

/** A client that has used its leader for a while, and a standby. */
async function open(options?: Partial<ProcessorClientOptions>, pullIntervalMs?: number) {
  const { first: leader, second: standby, ...rest } = await openProcessors(pullIntervalMs);
  leader.lead();
  standby.standBy();
  const client = rest.connect(options);
  await rest.wait(2000);
  return { leader, standby, ...rest, ...client };
}

/** Sends one message without a client. The result gets the kind of each message that comes back, and any error. */
function openStream(link: Link, payload: Payload): unknown[] {
  const [outbox, received] = [new Outbox(), [] as unknown[]];
  outbox.send(payload);
  const read = async (): Promise<void> => {
    const processor = createClient(Processor, link.connect().transport);
    for await (const message of processor.streamBatches(outbox.messages())) received.push(message.payload.case);
  };
  read().catch((error) => received.push(String(error)));
  return received;
}

describe("choosing a processor", () => {
  test("the leader is preferred to a standby that responds a little sooner", { tags: "main" }, async () => {
    const { first, second, wait, connect } = await openProcessors();
    first.lead();
    first.link.delayMs = 60;
    second.standBy();
    await connect().send();
    await wait(1000);
    expect([first.calls.length, second.calls.length, second.link.connections.size]).toEqual([1, 0, 0]);
  });

  test("a silent leader does not keep a new client from a standby", { tags: "main" }, async () => {
    const { first, second, wait, connect } = await openProcessors();
    first.lead();
    first.link.pause();
    second.standBy();
    await connect().send();
    await wait(250);
    expect(second.calls).toHaveLength(1);
  });

  test("a leader that takes over a second to respond is found if there is no other", { tags: "main" }, async () => {
    const { first, wait, connect } = await openProcessors();
    first.lead();
    first.link.delayMs = 1500;
    await connect().send();
    await wait(1500);
    expect(first.calls).toHaveLength(1);
  });

  test("a standby without its API server does not hide one that can allocate", { tags: "main" }, async () => {
    const { first, third, wait, connect } = await openProcessors();
    third.api.isReachable = false;
    for (const each of [first, third]) each.standBy();
    await connect().send();
    await wait(250);
    expect([first.calls.length, third.calls.length]).toEqual([1, 0]);
  });

  test("a client stays with its standby, and keeps one connection, until there is a leader", async () => {
    const { first, second, third, wait, connect } = await openProcessors();
    first.standBy();
    const { send } = connect();
    await wait(250);
    second.standBy();
    for (const _ of [1, 2, 3, 4]) await wait(300).then(() => send());
    expect([first.calls.length, second.calls.length]).toEqual([4, 0]);
    first.lead();
    await wait(1000);
    const searches = second.link.attempts;
    await wait(1000);
    expect([first, second, third].map(({ link }) => link.connections.size)).toEqual([1, 0, 0]);
    expect(second.link.attempts).toBe(searches);
  });

  test("a request that runs on a standby stays there when a leader appears, and then the connection closes", async () => {
    const { first: leader, second: standby, wait, connect } = await openProcessors();
    standby.standBy();
    const { send } = connect();
    const waiting = await send({ ...KEYED, waitSeconds: 50 });
    await wait(500);
    leader.lead();
    await wait(1000);
    await send({ idempotencyKey: "later" });
    expect([leader.keys(), standby.calls[0]?.signal.aborted]).toEqual([["later"], false]);
    await standby.respond(0, "a");
    await wait(250);
    expect([waiting.result, standby.link.connections.size]).toEqual(["a", 0]);
  });

  test("a standby that goes silent is left, even while the search for a leader hangs", async () => {
    const { first, second, third, wait, connect } = await openProcessors();
    first.standBy();
    third.link.pause();
    const { send } = connect();
    await wait(400);
    second.standBy();
    first.link.pause();
    await send(KEYED);
    await wait(2000);
    expect(second.keys()).toEqual(["key"]);
  });

  test("the only processor is found again after it restarts at the same address", async () => {
    const { first, clock, wait, connect } = await openProcessors();
    first.lead();
    const { send } = connect();
    await send(KEYED);
    first.link.cut();
    await wait(1000);
    const restarted = await openProcessor(clock, 200, first.link);
    restarted.lead();
    await wait(500);
    expect(restarted.keys()).toEqual(["key"]);
  });

  test("a first lookup that fails is repeated, and a later one finds a new processor", async () => {
    const { first, second, wait, connect } = await openProcessors();
    let addresses: string[] | undefined;
    first.lead();
    const { send } = connect({ addresses: async () => addresses ?? Promise.reject(new Error("no such host")) });
    await send(KEYED);
    addresses = ["first"];
    await wait(500);
    addresses = ["second"];
    second.lead();
    first.link.cut();
    await wait(500);
    expect([first.keys(), second.keys()]).toEqual([["key"], ["key"]]);
  });

  test("a name server that is lost with the leader does not prevent the failover", async () => {
    let isLost = false;
    const addresses = () => (isLost ? new Promise<never>(() => {}) : Promise.resolve(["first", "second"]));
    const { leader, standby, send, wait } = await open({ addresses });
    isLost = true;
    leader.link.cut();
    await send(KEYED);
    await wait(750);
    expect(standby.keys()).toEqual(["key"]);
  });

  test("lookups that hang do not pile up", async () => {
    const clock = new FakeClock();
    let lookups = 0;
    const addresses = withLastResult(() => (++lookups > 1 ? new Promise(() => {}) : Promise.resolve(["a"])), clock);
    for (const _ of [1, 2, 3, 4]) await Promise.all([addresses(), clock.advance(250)]);
    expect(lookups).toBe(2);
  });

  test("IPv4 and IPv6 addresses get their port", async () => {
    expect([await resolveAll("127.0.0.1", 90), await resolveAll("::1", 90)]).toEqual([["127.0.0.1:90"], ["[::1]:90"]]);
  });

  test("a client that stops closes its old and new connections, and the processors cancel its requests", async () => {
    const { first, second, wait, connect } = await openProcessors();
    second.standBy();
    const { send, stop } = connect();
    const old = await send();
    await wait(500);
    first.lead();
    await wait(500);
    const latest = await send();
    stop();
    await wait(0);
    expect([old.result, latest.result]).toEqual([UNKNOWN, UNKNOWN]);
    for (const { link, calls } of [first, second])
      expect([link.connections.size, calls[0]?.signal.aborted]).toEqual([0, true]);
  });
});

describe("a leader that goes silent", () => {
  test("loses its keyed requests and dry runs within two seconds, and still responds to the others", async () => {
    const { leader, standby, send, wait } = await open();
    const [plain, keyed, dry] = [await send(), await send(KEYED), await send({}, { dryRun: true })];
    leader.link.pause();
    await wait(2000);
    expect([standby.keys(), standby.calls[1]?.dryRun]).toEqual([["key", ""], true]);
    await standby.respond(0, "b");
    await standby.respond(1, NO_SERVER);
    await wait(1000);
    leader.link.resume();
    await leader.respond(0, "a");
    expect([plain.result, keyed.result, dry.result]).toEqual(["a", "b", "NO_SERVER"]);
    expect(leader.calls.map(({ signal }) => signal.aborted)).toEqual([false, true, true]);
  });

  test("keeps its client while it sends pulls, however slow its health checks are", async () => {
    const { leader, standby, send, wait } = await open();
    leader.link.delayMs = 5000;
    await wait(3000);
    await send();
    expect([leader.calls.length, standby.calls.length]).toEqual([1, 0]);
  });

  test("keeps its requests if it recovers while its client looks for another", async () => {
    const { leader, standby, send, wait } = await open();
    const keyed = await send(KEYED);
    leader.link.pause();
    for (let ms = 0; ms < 2000 && standby.link.connections.size === 0; ms += 50) await wait(50);
    leader.link.resume();
    await wait(1000);
    await leader.respond(0, "a");
    expect([keyed.result, standby.keys()]).toEqual(["a", []]);
  });

  test.each([200, 60_000])("keeps its client through a pause of under a second (pulls every %i ms)", async (pullMs) => {
    const { leader, standby, send, wait } = await open({}, pullMs);
    await send(KEYED);
    await wait(1000);
    leader.link.pause();
    await wait(900);
    leader.link.resume();
    await wait(0);
    await wait(250);
    await send();
    expect([leader.keys(), standby.keys(), leader.calls[0]?.signal.aborted]).toEqual([["key", ""], [], false]);
  });

  test("keeps its requests if no other processor serves", async () => {
    const { leader, standby, send, wait } = await open();
    const keyed = await send(KEYED);
    standby.link.cut();
    leader.link.pause();
    await wait(4000);
    leader.link.resume();
    await wait(1000);
    await leader.respond(0, "a");
    await send();
    expect([keyed.result, leader.keys(), leader.calls[0]?.signal.aborted]).toEqual(["a", ["key", ""], false]);
  });

  test.each([
    ["refused it", CANCELED, "NO_SERVER"],
    ["allocated", "a", UNKNOWN],
    ["lost its write", WRITE_LOST, UNKNOWN],
    ["not responded", undefined, UNKNOWN],
  ])("and has %s decides what the standby's refusal of a moved request means", async (_, late, result) => {
    const { leader, standby, send, wait } = await open();
    const keyed = await send(KEYED);
    leader.link.pause();
    await wait(2500);
    leader.link.resume();
    if (late) await leader.respond(0, late);
    expect(keyed.result).toBeUndefined();
    await standby.respond(0, NO_SERVER);
    expect(keyed.result).toBe(result);
  });

  test("and refuses a request that moved twice leaves the other processor's outcome unknown", async () => {
    const { leader, standby, third, send, wait } = await open();
    const [early, late] = [await send({ idempotencyKey: "early" }), await send({ idempotencyKey: "late" })];
    leader.link.pause();
    await wait(2000);
    third.standBy();
    standby.link.pause();
    await wait(3000);
    for (const { link } of [leader, standby]) link.resume();
    await leader.respond(0, CANCELED);
    await standby.respond(1, CANCELED);
    for (const position of [0, 1]) await third.respond(position, NO_SERVER);
    expect([early.result, late.result]).toEqual([UNKNOWN, UNKNOWN]);
  });

  test("and then dies fails only the requests that it still had", async () => {
    const { leader, standby, send, wait } = await open();
    const [plain, keyed] = [await send(), await send(KEYED)];
    leader.link.pause();
    await wait(2000);
    const later = await send();
    leader.link.cut();
    await wait(500);
    await standby.respond(0, "a");
    await standby.respond(1, "b");
    expect([plain.result, keyed.result, later.result, standby.keys()]).toEqual([UNKNOWN, "a", "b", ["key", ""]]);
  });
});

describe("a leader that dies", () => {
  test("has its requests sent again in their order, before those that came later", async () => {
    const { leader, standby, send, wait } = await open();
    for (const idempotencyKey of ["a", "b"]) await send({ idempotencyKey });
    leader.link.pause();
    for (const idempotencyKey of ["c", "d"]) await send({ idempotencyKey });
    leader.link.cut();
    await send({ idempotencyKey: "e" });
    await wait(500);
    expect(standby.keys()).toEqual(["a", "b", "c", "d", "e"]);
  });

  test("fails no request that was not sent to it", async () => {
    const { leader, standby, send, wait } = await open();
    leader.link.cut();
    await wait(0);
    const plain = await send();
    await wait(500);
    await standby.respond(0, NO_SERVER);
    expect(plain.result).toBe("NO_SERVER");
  });

  test("leaves a repeated request its caller's limits, and only the time that is left", async () => {
    const { leader, standby, send, wait } = await open();
    const trace = { traceparent: "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", tracestate: "vendor=1" };
    const caller = { namespaces: ["default"], viaApiServer: true, loadId: "load", ...trace };
    const given = { ...hint, retryMs: 700, nonce: "nonce", server: "a" };
    await send({ ...KEYED, waitSeconds: 10 }, { ...caller, hint: given, timeoutMs: 20_000 });
    await wait(3000);
    leader.link.cut();
    await wait(500);
    const [first, second] = [leader.calls[0], standby.calls[0]] as [Call, Call];
    const began = { beganAt: first.caller.beganAt, isBeginningExact: false };
    expect(first.caller).toEqual({ ...caller, ...began, hint: given });
    expect(second.caller).toEqual({
      ...caller,
      ...began,
      hint: { ...given, retryMs: 700 + second.arrived - first.arrived },
    });
    expect(second.deadline.at).toBe(first.deadline.at);
    expect(second.waitUntil.at - first.waitUntil.at).toSatisfy((ms: number) => ms >= 0 && ms < 1000);
  });

  test("leaves a repeated request every namespace, if its caller has no limit", async () => {
    const { leader, standby, send, wait } = await open();
    await send(KEYED);
    leader.link.cut();
    await wait(500);
    expect([...leader.calls, ...standby.calls].map(({ caller }) => caller.namespaces)).toEqual([undefined, undefined]);
  });

  test("does not have a request repeated whose caller has left", async () => {
    const { leader, standby, send, wait } = await open();
    const [before, after] = [new AbortController(), new AbortController()];
    const sent = [await send(KEYED, { signal: before.signal }), await send(KEYED, { signal: after.signal })];
    before.abort();
    leader.link.cut();
    await wait(0);
    after.abort();
    await wait(1000);
    expect([sent, standby.keys()]).toEqual([[{ result: UNKNOWN }, { result: UNKNOWN }], []]);
  });

  test("has a repeated request canceled at the processor that has it now", async () => {
    const { leader, standby, send, wait } = await open();
    const caller = new AbortController();
    await send(KEYED, { signal: caller.signal });
    leader.link.cut();
    await wait(500);
    caller.abort();
    await wait(0);
    expect(standby.calls[0]?.signal.aborted).toBe(true);
  });

  test("leaves no doubt about a dry run", async () => {
    const { leader, standby, send, wait } = await open();
    const dry = await send({}, { dryRun: true });
    leader.link.cut();
    await wait(500);
    await standby.respond(0, refused(overloaded("requests")));
    expect(dry.result).toBe("OVERLOADED");
  });
});

describe("a leader that stops", () => {
  test("hands back the requests that took no server, and only those", async () => {
    const { leader, standby, send, wait } = await open();
    const sent = [await send({ waitSeconds: 50 }, { hint }), await send(), await send(), await send()];
    await leader.close();
    expect(leader.calls.map(({ signal }) => signal.aborted)).toEqual([true, false, false, false]);
    await leader.respond(0, refused(SHUTTING_DOWN.failure));
    await leader.respond(1, failed(SHUTTING_DOWN.failure, true));
    await leader.respond(2, NO_SERVER);
    await leader.respond(3, "a");
    await wait(500);
    await standby.respond(0, NO_SERVER);
    expect(sent.map(({ result }) => result)).toEqual(["NO_SERVER", UNKNOWN, "NO_SERVER", "a"]);
    expect(standby.calls.map(({ caller }) => caller.hint?.retryMs)).toEqual([0]);
  });

  test("starts no request that arrives after the signal, and still cancels the others", async () => {
    const { leader, standby, send, wait } = await open();
    const caller = new AbortController();
    await send({}, { signal: caller.signal });
    await leader.close();
    const late = await send();
    caller.abort();
    await wait(0);
    expect(leader.calls.map(({ signal }) => signal.aborted)).toEqual([true]);
    await leader.respond(0, CANCELED);
    await wait(500);
    await standby.respond(0, "a");
    expect(late.result).toBe("a");
  });

  test("sends new requests elsewhere while a slow one finishes", async () => {
    const { leader, standby, send, wait } = await open();
    const [slow] = [await send(), await send({ waitSeconds: 50 })];
    await leader.close();
    await leader.respond(1, refused(SHUTTING_DOWN.failure));
    standby.lead();
    await wait(1000);
    await send(KEYED);
    await leader.respond(0, "a");
    expect([slow.result, standby.keys()]).toEqual(["a", ["key", ""]]);
  });

  test.each(["lead", "standBy"] as const)("accepts no client after a late call of %s()", async (method) => {
    const { first, wait, connect } = await openProcessors();
    await first.close();
    first[method]();
    await connect().send();
    await wait(1000);
    expect(first.calls).toEqual([]);
  });
});

describe("a leader that loses its lease", () => {
  test("does not say that its running requests had no effect", async () => {
    const { leader, standby, send, wait } = await open();
    const plain = await send();
    leader.standBy();
    standby.lead();
    await wait(500);
    expect([plain.result, leader.calls[0]?.signal.aborted, standby.keys()]).toEqual([UNKNOWN, true, []]);
  });

  test("does not start a request that was on its way, and the next leader gets it", async () => {
    const { leader, standby, send, wait } = await open();
    leader.link.pause();
    await send();
    leader.standBy();
    standby.lead();
    leader.link.resume();
    await wait(500);
    expect([leader.keys(), standby.keys()]).toEqual([[], [""]]);
  });

  test("is left for the next leader, even if its client has come back to it meanwhile", async () => {
    const { leader, standby, third, send, wait } = await open();
    standby.link.cut();
    leader.standBy();
    await wait(1000);
    await send({ idempotencyKey: "before" });
    // Each lost term calls this.
    leader.standBy();
    third.lead();
    await wait(500);
    await send({ idempotencyKey: "after" });
    expect([leader.keys(), third.keys(), leader.calls[0]?.signal.aborted]).toEqual([["before"], ["after"], false]);
  });
});

describe("a request that ends early", () => {
  test("is never sent once its caller has left or its time has passed", async () => {
    const { first, wait, connect } = await openProcessors();
    const addresses: string[] = [];
    const { send } = connect({ addresses: async () => addresses });
    const caller = new AbortController();
    const sent = [
      await send({}, { signal: AbortSignal.abort() }),
      await send({}, { signal: caller.signal }),
      await send(),
    ];
    caller.abort();
    await wait(0);
    expect(sent.map(({ result }) => result !== undefined)).toEqual([true, true, false]);
    await wait(30_000);
    first.lead();
    addresses.push("first");
    await wait(500);
    expect(first.calls).toEqual([]);
    for (const { result } of sent) expect([undefined, UNKNOWN]).not.toContain(result);
  });

  test("still gets the server that the processor took before the cancellation", async () => {
    const { leader, send, wait } = await open();
    const caller = new AbortController();
    const [left, other] = [await send({}, { signal: caller.signal }), await send()];
    caller.abort();
    await wait(0);
    expect(leader.calls.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    await leader.respond(0, "a");
    expect([left.result, other.result]).toEqual(["a", undefined]);
  });

  test("has an unknown outcome if the processor holds it for 30 seconds beyond its wait", async () => {
    const { leader, send, wait } = await open();
    const waiting = await send({ waitSeconds: 5 });
    await wait(34_900);
    expect(waiting.result).toBeUndefined();
    await wait(100);
    expect([waiting.result, leader.calls[0]?.signal.aborted]).toEqual([UNKNOWN, true]);
    const next = await send();
    await leader.respond(0, "a");
    await leader.respond(1, "b");
    expect(next.result).toBe("b");
  });

  test("is not sent again after its time has passed", async () => {
    const { leader, standby, send, wait } = await open({}, 60_000);
    await send(KEYED);
    await wait(30_000);
    leader.link.cut();
    await wait(500);
    await send();
    expect(standby.keys()).toEqual([""]);
  });

  test("keeps a deadline that has passed, or is years away", async () => {
    const { leader, send } = await open();
    for (const timeoutMs of [0, 1e12]) await send({}, { timeoutMs });
    expect(leader.calls.map(({ deadline }) => deadline.remainingMs)).toEqual([1, 2 ** 32 - 1]);
  });
});

describe("the requests that queued during a failover", () => {
  test.each([
    ["number", {}, 2],
    ["size", { metadata: { annotations: { text: "x".repeat(300_000) } } }, 100],
  ])("are sent in batches of a limited %s, one for each pull", async (_, spec, maxBatchSize) => {
    const { leader, send, wait } = await open({ maxBatchSize });
    leader.link.pause();
    for (const _ of [1, 2, 3, 4, 5, 6]) await send(spec);
    leader.link.resume();
    await wait(0);
    expect([leader.link.batches, leader.calls.length]).toEqual([[1, 2, 2, 1], 6]);
  });

  test("are not handed back if their batch is refused, because the client would send it again", async () => {
    const { leader, wait } = await open();
    const requests = Array(MAX_BATCH_REQUESTS + 1).fill({});
    const received = openStream(leader.link, { case: "batchRequest", value: { requests } });
    await wait(0);
    expect(received).toEqual([expect.stringContaining("the batch has more than")]);
  });
});

test("a client of Agones, which discards a pull while it is idle, is pulled again", async () => {
  const { leader, wait } = await open();
  const received = openStream(leader.link, { case: undefined });
  await wait(500);
  expect(received).toEqual(["pull", "pull", "pull"]);
});
