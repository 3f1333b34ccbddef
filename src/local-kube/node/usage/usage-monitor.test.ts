import { expect, test, vi } from "vitest";
import type { Pod } from "#api/core/pod.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import type { ContainerView, Stopping } from "../pod/decide-restart.ts";
import { type Overrun, SAMPLE_MS, UsageMonitor } from "./usage-monitor.ts";

const MIB = 2 ** 20;

/** One game with a limit of 100Mi, on a host with 8 GiB. */
function rig({ isEnforced = true, wasAdopted = false, lacksMainThread = false, countsThreads = true } = {}) {
  const clock = new FakeClock(0);
  const pod: Pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { namespace: "default", name: "arena", uid: "u" },
    spec: { containers: [{ name: "game", resources: { limits: { memory: "100Mi" } } }] },
  };
  const views = new Map<string, ContainerView>();
  const runAs = (containerID: string, stopping?: Stopping) =>
    views.set("game", {
      restartCount: 0,
      state: { kind: "running", containerID, startedAt: 0, started: true, ready: true, failed: false, stopping },
    });
  runAs("first");
  const now = { memoryBytes: 0, cpuMs: 0, availableBytes: 4096 * MIB };
  const calls = {
    stopFor: vi.fn(async (_: Overrun) => {}),
    preferToKill: vi.fn(),
    claim: vi.fn(),
    killForMemory: vi.fn(),
    aboveMemoryLimit: vi.fn(),
  };
  const processOf = () => ({
    keeper: { pid: 10, startTime: "1" },
    run: undefined,
    countsThreads: () => countsThreads,
    claim: calls.claim,
  });
  const monitor = new UsageMonitor({
    ...calls,
    workers: () => [{ ...calls, pod, views, isHandler: () => false, processOf }],
    meter: { sample: async () => [{ ...now, wasAdopted, lacksMainThread, pids: [11] }] },
    readHost: () => ({ totalBytes: 8192 * MIB, availableBytes: now.availableBytes }),
    isEnforced: () => isEnforced,
    events: calls,
    clock,
    log: silentLogger,
  });
  const sample = async (...sizes: number[]) => {
    for (const size of sizes) {
      now.memoryBytes = size * MIB;
      await monitor.sample();
      await clock.advance(SAMPLE_MS);
    }
  };
  return { ...calls, monitor, now, runAs, sample };
}

test("only two samples in a row stop a game, once", async () => {
  const { sample, stopFor, preferToKill, aboveMemoryLimit, killForMemory } = rig();
  await sample(150, 100, 150, 50, 101);
  for (const call of [stopFor, preferToKill, aboveMemoryLimit]) expect(call).not.toHaveBeenCalled();
  await sample(101, 500, 500, 500);
  expect(stopFor).toHaveBeenCalledOnce();
  expect(aboveMemoryLimit).toHaveBeenCalledOnce();
  expect(preferToKill).toHaveBeenLastCalledWith([11], true);
  expect(killForMemory).not.toHaveBeenCalled();
});

test("a stop takes every counted process with it, and has the usage and the limit", async () => {
  const { sample, stopFor, claim } = rig();
  await sample(150);
  expect(claim).not.toHaveBeenCalled();
  await sample(160);
  expect(claim).toHaveBeenCalledWith([11]);
  expect(stopFor.mock.lastCall?.[0]).toMatchObject({ memoryBytes: 160 * MIB, limitBytes: 100 * MIB });
});

test.for([
  ["without a main thread", { lacksMainThread: true }, 1],
  ["without a main thread, from 0.13.0", { lacksMainThread: true, countsThreads: false }, 0],
  ["with its main thread, from 0.13.0", { countsThreads: false }, 1],
] as const)("a game %s is measured, and its stops are counted", async ([, run, stops]) => {
  const { sample, stopFor, monitor } = rig({ wasAdopted: true, ...run });
  await sample(150, 150, 150);
  expect(monitor.last?.containers[0]?.memoryBytes).toBe(150 * MIB);
  expect(stopFor).toHaveBeenCalledTimes(stops);
});

test("the next run does not inherit a sample", async () => {
  const { sample, stopFor, runAs, monitor } = rig();
  await sample(150);
  runAs("second");
  await sample(120);
  expect(stopFor).not.toHaveBeenCalled();
  expect(monitor.usageOf("second")?.peakBytes).toBe(120 * MIB);
});

test("a limit that is not enforced is only reported, even on a low host", async () => {
  const { sample, now, monitor, aboveMemoryLimit, stopFor, preferToKill, killForMemory } = rig({ isEnforced: false });
  now.availableBytes = MIB;
  await sample(500, 500, 500, 500);
  expect(aboveMemoryLimit).toHaveBeenCalledOnce();
  expect(monitor.last?.containers[0]?.exceeds).toEqual({ limitBytes: 100 * MIB, isEnforced: false });
  for (const call of [stopFor, preferToKill, killForMemory]) expect(call).not.toHaveBeenCalled();
  await sample(90);
  expect(monitor.last?.containers[0]?.exceeds).toBeUndefined();
});

test("on a low host, a game is killed at twice its limit, after its cause is stored", async () => {
  const { sample, now, killForMemory } = rig();
  now.availableBytes = 100 * MIB;
  await sample(199, 199, 199, 200);
  expect(killForMemory).not.toHaveBeenCalled();
  await sample(200);
  expect(killForMemory).toHaveBeenCalledExactlyOnceWith("game", true);
});

test("a cause that cannot be stored delays the kill by one sample", async () => {
  const { sample, now, stopFor, killForMemory } = rig();
  stopFor.mockReturnValue(new Promise(() => {}));
  now.availableBytes = 100 * MIB;
  await sample(300, 300);
  expect(killForMemory).not.toHaveBeenCalled();
  await sample(300);
  expect(killForMemory).toHaveBeenCalledExactlyOnceWith("game", false);
});

test("a failed write is repeated, and a game that has recovered meanwhile is left alone", async () => {
  const { sample, stopFor, preferToKill } = rig();
  stopFor.mockRejectedValue(new Error("disk full"));
  await sample(150, 150, 150, 50, 50);
  expect(stopFor).toHaveBeenCalledTimes(2);
  expect(stopFor.mock.lastCall?.[0].lasts()).toBe(false);
  expect(preferToKill).toHaveBeenLastCalledWith([11], false);
});

test("a game that is already stopping is not stopped again, but can still be killed", async () => {
  const { sample, now, runAs, stopFor, killForMemory, claim } = rig();
  runAs("first", { since: 0, graceMs: 60_000, killed: false });
  await sample(300, 300, 300);
  for (const call of [claim, killForMemory]) expect(call).not.toHaveBeenCalled();
  now.availableBytes = MIB;
  await sample(300);
  expect(claim).toHaveBeenCalledWith([11]);
  expect(stopFor).not.toHaveBeenCalled();
  expect(killForMemory).toHaveBeenCalledExactlyOnceWith("game", true);
});

test("a host is low after two samples, until it has clearly recovered", async () => {
  const { sample, now, monitor } = rig();
  const seen: unknown[] = [];
  for (const available of [800, 900, 800, 800, 900, 1300]) {
    now.availableBytes = available * MIB;
    await sample(1);
    seen.push(monitor.last?.host.isLow);
  }
  expect(seen).toEqual([false, false, false, true, true, false]);
});

test("an adopted run has no peak, and its earlier CPU time is no burst", async () => {
  const { sample, now, monitor } = rig({ wasAdopted: true });
  now.cpuMs = 60_000;
  await sample(10);
  expect(monitor.last?.containers[0]?.cpuCores).toBe(0);
  now.cpuMs += SAMPLE_MS / 2;
  await sample(10);
  expect(monitor.last?.containers[0]?.cpuCores).toBe(0.5);
  expect(monitor.usageOf("first")).toEqual({ run: 1, cpuMs: now.cpuMs });
});
