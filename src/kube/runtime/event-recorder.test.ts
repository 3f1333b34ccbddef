import { expect, test, vi } from "vitest";
import type { Event } from "#api/core/event.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { alreadyExists, notFound, statusError } from "#api/meta/status.ts";
import { type Logger, silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import type { Patch, Writer } from "../client.ts";
import { TransportError } from "../transport/transport.ts";
import { eventBudgetOf } from "./event-budget.ts";
import { createEventRecorder } from "./event-recorder.ts";

const server: KubeObject = {
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { namespace: "ns", name: "gs", uid: "u1", resourceVersion: "5" },
};
const node: KubeObject = { apiVersion: "v1", kind: "Node", metadata: { name: "n1", uid: "u2" } };

/** Stores Events like an API server. The next writes throw the errors in `fail`, in order. */
function start() {
  const stored = new Map<string, Event>();
  const fail: Error[] = [];
  const writes = vi.fn();
  const attempt = (verb: string) => {
    writes(verb);
    const error = fail.shift();
    if (error) throw error;
  };
  const client = {
    create: async (_type: unknown, event: Event): Promise<Event> => {
      attempt("create");
      stored.set(event.metadata.name ?? "", event);
      return event;
    },
    patch: async (_type: unknown, _namespace: string, name: string, patch: Patch): Promise<Event> => {
      attempt("patch");
      const event = stored.get(name);
      if (!event || patch.type !== "merge") throw notFound("", "events", name);
      stored.set(name, { ...event, ...patch.patch });
      return event;
    },
  };
  const clock = new FakeClock();
  const log = { ...silentLogger, warn: vi.fn(), child: (): Logger => log };
  const recorder = createEventRecorder(client as unknown as Writer, { component: "gameserver-controller", clock, log });
  const abort = new AbortController();
  const events = () => [...stored.values()];
  return { clock, client, log, recorder, abort, stored, fail, writes, events, run: () => recorder.run(abort.signal) };
}

test("writes an Event with the involved object, the source and a unique name", async () => {
  const { clock, recorder, events, run } = start();
  run();
  recorder.event(server, "Warning", "Ready", "SDK.Ready() complete");
  await clock.advance(0);
  expect(events()).toEqual([
    {
      apiVersion: "v1",
      kind: "Event",
      metadata: { namespace: "ns", name: expect.stringMatching(/^gs\.[0-9a-f]{15,16}$/) },
      involvedObject: {
        apiVersion: "agones.dev/v1",
        kind: "GameServer",
        namespace: "ns",
        name: "gs",
        uid: "u1",
        resourceVersion: "5",
      },
      type: "Warning",
      reason: "Ready",
      message: "SDK.Ready() complete",
      source: { component: "gameserver-controller" },
      firstTimestamp: "2030-01-01T00:00:00Z",
      lastTimestamp: "2030-01-01T00:00:00Z",
      count: 1,
      reportingComponent: "gameserver-controller",
      reportingInstance: "",
    },
  ]);
});

test("puts events of cluster-scoped objects into the namespace default", async () => {
  const { clock, recorder, events, run } = start();
  run();
  recorder.event(node, "Warning", "NotReady", "gone");
  await clock.advance(0);
  expect(events()[0]?.metadata.namespace).toBe("default");
});

test("the same reason and message raise the count of one Event", async () => {
  const { clock, recorder, events, writes, run } = start();
  run();
  for (let time = 0; time < 3; time++) {
    recorder.event(server, "Warning", "Ready", "again");
    await clock.advance(1000);
  }
  recorder.event(server, "Warning", "Ready", "something else");
  await clock.advance(0);
  expect(writes.mock.calls.flat()).toEqual(["create", "patch", "patch", "create"]);
  expect(events().map(({ message, count, lastTimestamp }) => [message, count, lastTimestamp])).toEqual([
    ["again", 3, "2030-01-01T00:00:02Z"],
    ["something else", 1, "2030-01-01T00:00:03Z"],
  ]);
});

test("merges identical pending events into one write", async () => {
  const { clock, recorder, events, writes, run } = start();
  for (let time = 0; time < 5; time++) recorder.event(server, "Warning", "Ready", "again");
  run();
  await clock.advance(0);
  expect(writes).toHaveBeenCalledOnce();
  expect(events()[0]?.count).toBe(5);
});

test("delays Normal events to merge duplicates, and writes Warnings at once", async () => {
  const { clock, recorder, events, writes, run } = start();
  run();
  for (let time = 0; time < 3; time++) {
    recorder.event(server, "Normal", "Ready", "again");
    await clock.advance(300);
  }
  expect(events()).toEqual([]);
  recorder.event(server, "Warning", "Unhealthy", "gone");
  await clock.advance(0);
  expect(events()).toMatchObject([{ reason: "Unhealthy" }]);
  await clock.advance(100);
  expect(events()).toMatchObject([{ reason: "Unhealthy" }, { reason: "Ready", count: 3 }]);
  expect(writes).toHaveBeenCalledTimes(2);
});

test("limits an object to a burst of 25 events, then one every five minutes, without limiting other objects", async () => {
  const { clock, recorder, events, run } = start();
  run();
  for (let number = 0; number < 40; number++) recorder.event(server, "Warning", "Flood", String(number));
  recorder.event(node, "Warning", "Calm", "hello");
  await clock.advance(0);
  expect(events()).toHaveLength(26);
  await clock.advance(300_000);
  recorder.event(server, "Warning", "Flood", "later");
  recorder.event(server, "Warning", "Flood", "too soon");
  await clock.advance(0);
  expect(events().map(({ message }) => message)).toContain("later");
  expect(events()).toHaveLength(27);
});

test("creates a new Event when the previous one has been deleted", async () => {
  const { clock, recorder, stored, events, run } = start();
  run();
  recorder.event(server, "Warning", "Ready", "again");
  await clock.advance(0);
  stored.clear();
  recorder.event(server, "Warning", "Ready", "again");
  await clock.advance(0);
  expect(events()).toMatchObject([{ count: 2 }]);
});

test("retries with another name after AlreadyExists", async () => {
  const { clock, recorder, events, fail, run } = start();
  fail.push(alreadyExists("", "events", "gs.1"));
  run();
  recorder.event(server, "Warning", "Ready", "x");
  await clock.advance(0);
  expect(events()).toHaveLength(1);
});

test("retries while the API server is unreachable, and eventually gives up", async () => {
  const { clock, recorder, events, fail, log, writes, run } = start();
  run();
  fail.push(...new Array<Error>(3).fill(new TransportError("down")));
  recorder.event(server, "Warning", "Ready", "x");
  await clock.advance(600);
  expect(events()).toHaveLength(1);

  fail.push(...new Array<Error>(100).fill(new TransportError("down")));
  recorder.event(server, "Warning", "Ready", "y");
  await clock.advance(3_600_000);
  expect(writes).toHaveBeenCalledTimes(4 + 13);
  expect(log.warn).toHaveBeenCalledOnce();
});

test("drops an event that is rejected as Forbidden, and logs a warning", async () => {
  const { clock, recorder, fail, log, writes, run } = start();
  run();
  fail.push(statusError("Forbidden", "namespace is being terminated"));
  recorder.event(server, "Warning", "Ready", "x");
  await clock.advance(60_000);
  expect(writes).toHaveBeenCalledOnce();
  expect(log.warn).toHaveBeenCalledOnce();
});

test("queues at most 4,000 events, and warns once", async () => {
  const { clock, recorder, log, events, run } = start();
  for (let number = 0; number < 4100; number++)
    recorder.event({ ...server, metadata: { ...server.metadata, uid: String(number) } }, "Warning", "Ready", "x");
  expect(log.warn).toHaveBeenCalledOnce();
  run();
  await vi.waitUntil(async () => {
    await clock.advance(0);
    return events().length === 4000;
  });
});

test("flushes pending events at shutdown, without retries", async () => {
  const one = start();
  one.recorder.event(server, "Normal", "Shutdown", "x");
  one.abort.abort();
  await one.run();
  expect(one.events()).toHaveLength(1);
  expect(one.clock.pending).toBe(0);

  const two = start();
  two.recorder.event(server, "Warning", "Shutdown", "x");
  two.fail.push(new TransportError("down"));
  two.abort.abort();
  await two.run();
  expect(two.events()).toHaveLength(0);
});

test("postponed Normal events are written when calls to postpone stop, or after 30 seconds", async () => {
  const { clock, recorder, events, run } = start();
  run();
  const busyFor = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 200) {
      recorder.postpone?.();
      await clock.advance(200);
    }
    return events().map(({ reason }) => reason);
  };
  recorder.event(server, "Normal", "First", "");
  recorder.event(server, "Warning", "Urgent", "");
  expect(await busyFor(29_000)).toEqual(["Urgent"]);
  recorder.event(server, "Normal", "Second", "");
  expect(await busyFor(2000)).toEqual(["Urgent", "First"]);
  await clock.advance(1000);
  expect(await busyFor(0)).toEqual(["Urgent", "First", "Second"]);
});

const numbered = (object: KubeObject, number: number): KubeObject => ({
  ...object,
  metadata: { ...object.metadata, uid: String(number) },
});

test("a Warning with a new reason is still written after a flood of other events for the same object", async () => {
  const { clock, recorder, events, run } = start();
  run();
  for (let number = 0; number < 40; number++) {
    recorder.event(node, "Normal", "SuccessfulCreate", String(number));
    recorder.event(node, "Warning", "BackOff", String(number));
  }
  recorder.event(node, "Warning", "ServersStuck", "");
  await clock.advance(0);
  expect(events().map(({ reason }) => reason)).toContain("ServersStuck");
});

test("a Warning takes the place of a Normal event in a full queue, and is written first at shutdown", async () => {
  const { recorder, events, abort, run } = start();
  for (let number = 0; number < 4000; number++) recorder.event(numbered(node, number), "Normal", "Ready", "");
  recorder.event(server, "Warning", "Unhealthy", "");
  abort.abort();
  await run();
  expect(events()).toHaveLength(4000);
  expect(events()[0]?.reason).toBe("Unhealthy");
});

test("a Warning does not wait for slow writes of Normal events", async () => {
  const { clock, client, recorder, events, run } = start();
  const { create } = client;
  client.create = (type, event) => (event.type === "Normal" ? new Promise(() => {}) : create(type, event));
  run();
  for (let number = 0; number < 20; number++) recorder.event(numbered(node, number), "Normal", "Ready", "");
  await clock.advance(1000);
  recorder.event(server, "Warning", "Unhealthy", "");
  await clock.advance(0);
  expect(events()).toMatchObject([{ reason: "Unhealthy" }]);
});

test("retries after a server error", async () => {
  const { clock, recorder, events, fail, run } = start();
  fail.push(statusError("InternalError", "etcdserver: request timed out"));
  run();
  recorder.event(server, "Warning", "Unhealthy", "");
  await clock.advance(1000);
  expect(events()).toHaveLength(1);
});

test("the recorders of one client share a budget for Normal GameServer events, and count what they drop", async () => {
  const { clock, client, log, recorder, abort, events, run } = start();
  const other = createEventRecorder(client as unknown as Writer, { component: "other", clock, log });
  const dropped = vi.fn();
  eventBudgetOf(client, clock).onDropped = dropped;
  run();
  other.run(abort.signal);
  for (let number = 0; number < 150; number++)
    for (const each of [recorder, other]) each.event(numbered(server, number), "Normal", "Ready", "");
  recorder.event(server, "Warning", "Unhealthy", "");
  recorder.event(node, "Normal", "NotPerServer", "");
  await clock.advance(1000);
  for (const reason of ["First", "Second", "Third"]) recorder.event(server, "Normal", reason, "");
  await clock.advance(1000);
  const reasons = events().map(({ reason }) => reason);
  expect(reasons.filter((reason) => reason === "Ready")).toHaveLength(75);
  expect(reasons.filter((reason) => reason !== "Ready")).toEqual(["Unhealthy", "NotPerServer", "First"]);
  expect(dropped.mock.calls).toEqual(Array(227).fill(["Normal", "budget"]));
});

test("a Warning is retried even if thousands of events were recorded during its slow write", async () => {
  const { clock, client, recorder, events, run } = start();
  const { create } = client;
  client.create = async () => {
    client.create = create;
    for (let number = 0; number < 5000; number++) recorder.event(numbered(server, number), "Normal", "Ready", "");
    throw new TransportError("timeout");
  };
  run();
  recorder.event(server, "Warning", "Unhealthy", "");
  await clock.advance(500);
  expect(events()).toMatchObject([{ reason: "Unhealthy" }]);
});

test("a Normal event with a new reason is still written after a flood of Normal events for the same object", async () => {
  const { clock, recorder, events, run } = start();
  run();
  for (let number = 0; number < 40; number++) recorder.event(node, "Normal", "ScalingGameServerSet", String(number));
  recorder.event(node, "Normal", "CanaryStep", "");
  await clock.advance(1000);
  expect(events().map(({ reason }) => reason)).toContain("CanaryStep");
});
