import { expect, test, vi } from "vitest";
import { systemClock } from "./clock.ts";
import { silentLogger } from "./logger.ts";
import { loopDelayMonitor } from "./loop-delay.ts";
import { FakeClock } from "./testing/fake-clock.ts";

test("reports the longest stall of each period and warns above the bound", async () => {
  const timers = new FakeClock();
  let stalledMs = 0;
  const clock = { ...systemClock, after: timers.after.bind(timers), monotonic: () => timers.monotonic() + stalledMs };
  const log = { ...silentLogger, warn: vi.fn() };
  const metrics = { sample: vi.fn(), longest: vi.fn() };
  const abort = new AbortController();
  const running = loopDelayMonitor({ clock, log, metrics, activeMs: () => 0 }).run(abort.signal);
  for (const ms of [50, 300, 0]) {
    stalledMs += ms;
    await timers.advance(5000);
  }
  abort.abort();
  await running;
  await timers.advance(60_000);
  expect(metrics.longest.mock.calls.flat()).toEqual([0.05, 0.3, 0]);
  expect(metrics.sample.mock.calls.flat().filter(Boolean)).toEqual([0.05, 0.3]);
  expect(log.warn.mock.calls).toEqual([[{ longestMs: 300 }, expect.any(String)]]);
});

test("samples often only while the event loop is busy", async () => {
  const clock = new FakeClock();
  const metrics = { sample: vi.fn(), longest: vi.fn() };
  const start = clock.monotonic();
  const activeMs = (): number => Math.min(clock.monotonic() - start, 2000) / 10;
  const abort = new AbortController();
  const running = loopDelayMonitor({ clock, log: silentLogger, metrics, activeMs }).run(abort.signal);
  await clock.advance(3000);
  expect(metrics.sample.mock.calls.length).toBeGreaterThan(50);
  metrics.sample.mockClear();
  await clock.advance(10_000);
  expect(metrics.sample.mock.calls.length).toBeLessThanOrEqual(20);
  abort.abort();
  await running;
});
