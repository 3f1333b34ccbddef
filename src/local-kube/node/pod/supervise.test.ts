import { expect, test } from "vitest";
import type { ReportRun } from "#api/core/supervision.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import type { ContainerEnd, LiveContainer } from "../container-runtime.ts";
import { awaitLaunch, supervise } from "./supervise.ts";

/** An idle container whose process takes 100 ms to start, and never exits. */
function open(report: ReportRun) {
  const [clock, calls] = [new FakeClock(), [] as string[]];
  const live: LiveContainer = {
    id: "",
    launch: { run: 4 },
    ended: new Promise<ContainerEnd>(() => {}),
    stop: () => calls.push("stop"),
    kill: () => calls.push("kill"),
  };
  const start = async (): Promise<LiveContainer> => {
    calls.push("start");
    await clock.sleep(100);
    return live;
  };
  const supervision = { run: 1, graceMs: 30_000, handler: () => report, detached: new AbortController().signal, clock };
  return { clock, calls, container: awaitLaunch({ id: "", start }, supervision) };
}

const LAUNCH = { run: 4, replacements: {} };

test("an idle container that is stopped ends with code 0, and starts no process", async () => {
  const { clock, calls, container } = open(async () => "wait");
  await clock.advance(120_000);
  container.stop();
  expect([(await container.ended).exitCode, calls]).toEqual([0, []]);
});

test("a stop during the launch is announced, and reaches the process once even if the handler is silent", async () => {
  const announced: unknown[] = [];
  const { clock, calls, container } = open(async ({ run, isTerminating }) => {
    if (isTerminating) announced.push(run);
    return run === undefined ? LAUNCH : new Promise(() => {});
  });
  await clock.advance(50);
  container.stop();
  await clock.advance(100);
  expect([announced, calls]).toEqual([[4], ["start"]]);
  container.stop();
  await clock.advance(1000);
  expect(calls).toEqual(["start", "stop"]);
});

test("a script's code 0 is no clean stop merely because the handler is silent", async () => {
  const clock = new FakeClock();
  const { promise: ended, resolve } = Promise.withResolvers<ContainerEnd>();
  const stop = () => resolve({ exitCode: 0, reason: "Completed", finishedAt: clock.now(), isCodeUnseen: true });
  const supervision = {
    run: 1,
    graceMs: 30_000,
    handler: () => undefined,
    detached: new AbortController().signal,
    clock,
  };
  const container = supervise({ id: "", ended, stop, kill: () => {} }, supervision);
  container.stop();
  await clock.advance(10_000);
  expect((await container.ended).exitCode).toBe(198);
});
