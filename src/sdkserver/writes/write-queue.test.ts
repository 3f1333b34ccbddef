import { describe, expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type FlushOutcome, WriteQueue } from "./write-queue.ts";

/** Each attempt takes `writeMs`, and has the next of `outcomes`, or succeeds. */
function open(outcomes: FlushOutcome[] = [], { intervalMs = 500, writeMs = 0, random = 1 } = {}) {
  const clock = new FakeClock();
  const starts: number[] = [];
  const write = async () => {
    starts.push(clock.monotonic());
    await clock.sleep(writeMs);
    return outcomes.shift() ?? "done";
  };
  const queue = new WriteQueue(write, { clock, intervalMs, random: () => random });
  const closedAt = (budgetMs: number) => queue.close(budgetMs).then(() => clock.monotonic());
  return { clock, queue, starts, closedAt };
}

const failures = (count: number) => Array<FlushOutcome>(count).fill("retry");

test("a request says whether its write starts at once", async () => {
  const { clock, queue } = open([], { writeMs: 100 });
  const startsNow = [queue.request(), queue.request()];
  for (const ms of [50, 100, 1000]) {
    await clock.advance(ms);
    startsNow.push(queue.request());
  }
  expect(startsNow).toEqual([true, true, false, false, true]);
});

test.each([
  [100, 500],
  [800, 800],
])("a request during a write of %i ms is written at %i ms, even if it is hurried twice", async (writeMs, second) => {
  const { clock, queue, starts } = open([], { writeMs });
  queue.request();
  queue.hurry();
  await clock.advance(50);
  queue.request();
  queue.hurry();
  await clock.advance(10_000);
  expect(starts).toEqual([0, second]);
});

describe("after a failure", () => {
  test.each([
    [{}, [0, 500, 1500, 3500, 7500, 12_500, 17_500]],
    [{ random: 0 }, [0, 250, 750, 1750, 3750, 6250, 8750]],
    [{ intervalMs: 0 }, [0, 1, 3, 7, 15, 31, 63]],
  ])("the pause doubles up to five seconds (%j)", async (options, expected) => {
    const { clock, queue, starts } = open(failures(6), options);
    queue.request();
    await clock.advance(60_000);
    expect(starts).toEqual(expected);
  });

  test("the next outage starts with a short pause again", async () => {
    const { clock, queue, starts } = open([...failures(3), "done", "retry"]);
    for (const _ of [1, 2]) {
      queue.request();
      await clock.advance(10_000);
    }
    expect(starts.slice(-2)).toEqual([10_000, 10_500]);
  });

  test("no request, hurry or newer object shortens the pause", async () => {
    const { clock, queue, starts } = open(["stale", "retry"]);
    queue.request();
    await clock.advance(1100);
    expect(queue.request()).toBe(false);
    queue.hurry();
    queue.refresh();
    await clock.advance(10_000);
    expect(starts).toEqual([0, 500, 1500]);
  });

  test("a newer object repeats a stale write at once, and only once", async () => {
    const { clock, queue, starts } = open(["stale"], { writeMs: 10 });
    queue.request();
    for (const ms of [5, 95, 5, 100]) {
      await clock.advance(ms);
      queue.refresh();
    }
    await clock.advance(10_000);
    expect(starts).toEqual([0, 100]);
  });
});

test("a hurried write skips the interval once in each, but overlaps no other", async () => {
  const { clock, queue, starts } = open([], { writeMs: 10 });
  queue.request();
  await clock.advance(2);
  // Nothing is requested, so this one does not count.
  queue.hurry();
  for (const ms of [3, 95, 415, 10]) {
    await clock.advance(ms);
    queue.request();
    queue.hurry();
  }
  await clock.advance(10_000);
  expect(starts).toEqual([0, 10, 510, 520, 1020]);
});

describe("closing", () => {
  test("takes no time if nothing is pending", async () => {
    const { queue, starts, closedAt } = open();
    expect([await closedAt(1000), queue.request(), starts]).toEqual([0, false, []]);
  });

  test.each([
    [false, 100, [0]],
    [true, 200, [0, 100]],
  ])("waits for the running write and for the next (another request: %s)", async (requests, end, expected) => {
    const { clock, queue, starts, closedAt } = open([], { writeMs: 100 });
    queue.request();
    await clock.advance(10);
    if (requests) queue.request();
    const closed = closedAt(1000);
    await clock.advance(300);
    expect([await closed, starts, clock.pending]).toEqual([end, expected, 0]);
  });

  test("ends a pause, and repeats a failed write quickly", async () => {
    const { clock, queue, starts, closedAt } = open(failures(2));
    queue.request();
    await clock.advance(10);
    const closed = closedAt(1000);
    await clock.advance(1000);
    expect([await closed, starts]).toEqual([110, [0, 10, 110]]);
  });

  test("gives up on a slow write, and does not repeat it", async () => {
    const { clock, queue, starts, closedAt } = open(["retry"], { writeMs: 5000 });
    queue.request();
    const closed = closedAt(1000);
    await clock.advance(60_000);
    expect([await closed, starts]).toEqual([1000, [0]]);
  });

  test("ends at once when the GameServer is gone", async () => {
    const { clock, queue, starts, closedAt } = open(["gone"]);
    queue.request();
    const closed = closedAt(1000);
    await clock.advance(60_000);
    expect([await closed, starts]).toEqual([0, [0]]);
  });
});

test.each(["stale", "done"] as const)("nothing restarts a queue that was abandoned (%s)", async (outcome) => {
  const { clock, queue, starts } = open([outcome]);
  queue.request();
  await clock.advance(0);
  queue.abandon();
  queue.request();
  queue.hurry();
  queue.refresh();
  await clock.advance(60_000);
  expect(starts).toEqual([0]);
});
