/** @module-tag extra */
import { once } from "node:events";
import { connect, constants } from "node:http2";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { Deadline } from "#runtime/deadline.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { arrivingNow } from "../call.ts";
import { noServer } from "../failure.ts";
import { type Allocate, refused } from "../outcome.ts";
import { Intake } from "./intake.ts";

const PROTOCOLS = {
  REST: { headers: { ":path": "/gameserverallocation" }, body: "{}" },
  gRPC: {
    headers: { ":path": "/allocation.AllocationService/Allocate", "content-type": "application/grpc" },
    body: Buffer.alloc(5),
  },
};

/** A service that takes `costMs` to read a request, and a burst that reaches it all at once. Each request's key is its position. */
async function openBurst(protocol: keyof typeof PROTOCOLS, costMs: number) {
  const clock = new FakeClock();
  const calls: { position: number; at: number; remainingMs: number }[] = [];
  const now = () => calls.length * costMs;
  const allocate: Allocate = async (request, { deadline: { remainingMs } }) => {
    calls.push({ position: Number(request.spec?.idempotencyKey), at: now(), remainingMs });
    return refused(noServer("UnAllocated"));
  };
  const counts = { overloaded: 0 };
  const { port } = await openTestService(allocate, {
    clock: Object.assign(clock, { monotonic: () => Math.max(0, now() - 16 * costMs) }),
    onOverload: () => counts.overloaded++,
  });
  const session = connect(`http://127.0.0.1:${port}`);
  onTestFinished(() => session.destroy());
  await once(session, "remoteSettings");
  const { headers, body } = PROTOCOLS[protocol];
  const send = (position: number, extra = {}) =>
    session
      .request({ ":method": "POST", ...headers, "idempotency-key": `${position}`, ...extra })
      .resume()
      .end(body);
  const burst = (count: number, extra = {}) =>
    Promise.all(
      Array.from({ length: count }, async (_, position) => {
        const [response] = await once(send(position, extra), "response");
        return `${response["grpc-status"] ?? response[":status"]}`;
      }),
    );
  return { calls, counts, send, burst };
}

test.each([
  ["REST", "503"],
  ["gRPC", "14"],
] as const)(
  "%s: a burst that cannot be read in time is read newest first, and the rest is refused",
  { tags: "main" },
  async (protocol, code) => {
    const { calls, counts, burst } = await openBurst(protocol, 100);
    const codes = await burst(200, { "grpc-timeout": "6S" });
    // Reading 16 takes 1.6 s, and a request may be queued for 5 s.
    expect(calls).toHaveLength(5 * 16);
    expect([codes.filter((each) => each === code).length, counts.overloaded]).toEqual([120, 120]);
    expect(calls.map(({ position }) => position)).toContain(199);
    // The time in the queue counts against the deadline.
    expect(calls.at(-1)?.remainingMs).toBeLessThanOrEqual(6000 - 3 * 1600);
  },
);

test("a burst without deadlines is read completely", async () => {
  const { burst } = await openBurst("REST", 100);
  expect(await burst(200)).toEqual(Array(200).fill("429"));
});

test("a request that is cancelled in the queue is not started", async () => {
  const { calls, send, burst } = await openBurst("REST", 0);
  const first = burst(200);
  send(200).close(constants.NGHTTP2_CANCEL);
  await first;
  await once(send(201), "response");
  expect(calls.map(({ position }) => position).slice(-2)).toEqual([199, 201]);
});

function openIntake() {
  let now = 0;
  const clock = Object.assign(new FakeClock(), { monotonic: () => now });
  const intake = new Intake(clock);
  const counts = { started: 0, refused: 0, late: 0 };
  const send = (count: number, timeoutMs = 1000) => {
    const deadline = Deadline.after(clock, timeoutMs);
    for (let sent = 0; sent < count; sent++)
      intake.accept({
        timing: { arrived: now, deadline },
        response: { once: vi.fn() },
        start: () => counts.started++,
        refuse: () => counts[deadline.hasPassed ? "late" : "refused"]++,
      });
  };
  const turn = (ms: number) => {
    now += ms;
    return nextTurn();
  };
  return { counts, send, turn };
}

test("other work runs while a burst is being refused", async () => {
  const { counts, send, turn } = openIntake();
  send(600);
  await turn(0);
  await turn(900);
  expect(counts.refused).toBeLessThan(100);
  for (let turns = 0; turns < 99; turns++) await turn(1);
  expect(counts.started + counts.refused).toBe(600);
});

test("a request between two expired bursts starts at once", { tags: "main" }, async () => {
  const { counts, send, turn } = openIntake();
  send(300);
  send(1, 1500);
  send(300);
  await turn(0);
  const { started } = counts;
  await turn(900);
  expect(counts.started).toBe(started + 1);
});

test("under sustained overload, every turn starts requests, and refusals come in time", async () => {
  const { counts, send, turn } = openIntake();
  for (let turns = 0; turns < 100; turns++) {
    const { started } = counts;
    send(200);
    await turn(50);
    expect(counts.started).toBeGreaterThan(started);
  }
  expect(counts.refused).toBeGreaterThan(10_000);
  expect(counts.late).toBe(0);
});

test("only a burst is read at the slower pace, and all of it is read", async () => {
  const clock = new FakeClock();
  const turnsFor = async (count: number, perTurnInBurst?: number): Promise<number> => {
    const intake = new Intake(clock, undefined, perTurnInBurst);
    let [left, turns] = [count, 0];
    const request = {
      timing: arrivingNow(clock, 1000),
      response: { once: vi.fn() },
      start: () => left--,
      refuse: () => expect.unreachable(),
    };
    for (let sent = 0; sent < count; sent++) intake.accept(request);
    for (; left > 0; turns++) await nextTurn();
    return turns;
  };
  expect(await turnsFor(200, 4)).toBe(await turnsFor(200));
  expect(await turnsFor(2000, 4)).toBeGreaterThan(3 * (await turnsFor(2000)));
});
