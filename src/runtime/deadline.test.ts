import { expect, test, vi } from "vitest";
import { Deadline, TIMED_OUT } from "./deadline.ts";
import { FakeClock } from "./testing/fake-clock.ts";

const YEAR_MS = 365 * 86_400_000;

test("the remaining time falls to zero and stays there", async () => {
  const clock = new FakeClock();
  const deadline = Deadline.after(clock, 100);
  const states = [];
  for (const ms of [99, 1, 50]) {
    await clock.advance(ms);
    states.push([deadline.remainingMs, deadline.hasPassed]);
  }
  expect(states).toEqual([
    [1, false],
    [0, true],
    [0, true],
  ]);
});

test("narrowing never extends a deadline", () => {
  const clock = new FakeClock();
  const [soon, none] = [Deadline.after(clock, 100), Deadline.after(clock)];
  const narrowed = [soon.earliest(none), none.earliest(soon), soon.atMost(500), none.atMost(40), soon.minus(30)];
  expect(narrowed.map(({ remainingMs }) => remainingMs)).toEqual([100, 100, 100, 40, 70]);
  expect(none.minus(30).remainingMs).toBe(Number.POSITIVE_INFINITY);
});

test("onExpiry calls back at the deadline, unless it is cancelled or too far away for a timer", async () => {
  const clock = new FakeClock();
  const [due, other] = [vi.fn(), vi.fn()];
  Deadline.after(clock, 100).onExpiry(due);
  Deadline.after(clock, 100).onExpiry(other)();
  Deadline.after(clock, YEAR_MS).onExpiry(other);
  await clock.advance(99);
  expect(due).not.toHaveBeenCalled();
  await clock.advance(YEAR_MS);
  expect([due.mock.calls.length, other.mock.calls.length]).toEqual([1, 0]);
});

test("run rejects at the deadline and aborts a step that never settles", async () => {
  const clock = new FakeClock();
  const step = vi.fn((_: AbortSignal) => new Promise<never>(() => {}));
  const result = Deadline.after(clock, 100)
    .run(undefined, step)
    .catch((error: unknown) => error);
  await clock.advance(100);
  expect(await result).toBe(TIMED_OUT);
  expect(step.mock.lastCall?.[0].reason).toBe(TIMED_OUT);
});

test("run passes on the parent's abort, and leaves the result to the step", async () => {
  const deadline = Deadline.after(new FakeClock(), 100);
  const reasonOf = (signal: AbortSignal) => Promise.resolve().then(() => signal.reason);
  expect(await deadline.run(AbortSignal.abort("before"), reasonOf)).toBe("before");
  const parent = new AbortController();
  const result = deadline.run(parent.signal, reasonOf);
  parent.abort("during");
  expect(await result).toBe("during");
});

test("the signal of a step that has ended never aborts", async () => {
  const clock = new FakeClock();
  const parent = new AbortController();
  const signal = await Deadline.after(clock, 100).run(parent.signal, async (signal) => signal);
  parent.abort();
  await clock.advance(100);
  expect(signal.aborted).toBe(false);
});
