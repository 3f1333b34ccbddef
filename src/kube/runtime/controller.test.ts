import { expect, test, vi } from "vitest";
import { conflict, notFound, statusError } from "#api/meta/status.ts";
import { type Logger, silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { createController, ExpectedRetry, type Outcome, type Reconciler, TerminalError } from "./controller.ts";
import { gameServerLimiter } from "./rate-limiter.ts";

function start(reconcile: Reconciler, workers = 1) {
  const clock = new FakeClock();
  const log = { ...silentLogger, trace: vi.fn(), error: vi.fn(), child: (): Logger => log };
  const controller = createController({ name: "c", reconcile, workers, limiter: gameServerLimiter(), clock, log });
  const abort = new AbortController();
  return { clock, log, controller, abort, run: () => controller.run(abort.signal) };
}

/** A mock reconciler that returns or throws the given outcomes in order, and then succeeds. */
function scripted(outcomes: readonly (Error | Outcome)[]) {
  const left = [...outcomes];
  const reconcile = vi.fn(async (): Promise<Outcome> => {
    const outcome = left.shift();
    if (outcome instanceof Error) throw outcome;
    return outcome;
  });
  return reconcile;
}

test("reconciles keys that were enqueued before it started", async () => {
  const reconcile = scripted([]);
  const { clock, controller, run } = start(reconcile);
  controller.enqueue("ns/a");
  run();
  await clock.advance(0);
  expect(reconcile).toHaveBeenCalledExactlyOnceWith("ns/a", expect.any(AbortSignal));
});

test("does not requeue a key after a success", async () => {
  const reconcile = scripted([]);
  const { clock, controller, run } = start(reconcile);
  run();
  controller.enqueue("a");
  await clock.advance(60_000);
  expect(reconcile).toHaveBeenCalledOnce();
});

test("requeues a key after requeueAfterMs", async () => {
  const reconcile = scripted([{ requeueAfterMs: 5000 }]);
  const { clock, controller, run } = start(reconcile);
  run();
  controller.enqueue("a");
  await clock.advance(4999);
  expect(reconcile).toHaveBeenCalledTimes(1);
  await clock.advance(1);
  expect(reconcile).toHaveBeenCalledTimes(2);
});

test("logs each failure and retries after the limiter's delay, which a success resets", async () => {
  const failures = new Array<Error>(6).fill(new Error("down"));
  const reconcile = scripted([...failures, undefined, new Error("down")]);
  const { clock, controller, log, run } = start(reconcile);
  run();
  controller.enqueue("a");
  await clock.advance(5 * 20 + 499);
  expect(reconcile).toHaveBeenCalledTimes(6);
  await clock.advance(1);
  expect(reconcile).toHaveBeenCalledTimes(7);
  expect(log.error).toHaveBeenCalledTimes(6);
  controller.enqueue("a");
  await clock.advance(20);
  expect(reconcile).toHaveBeenCalledTimes(9);
});

test("reconciles an enqueued key at once, even during its backoff", async () => {
  const reconcile = scripted(new Array<Error>(6).fill(new Error("down")));
  const { clock, controller, run } = start(reconcile);
  run();
  controller.enqueue("a");
  await clock.advance(100);
  expect(reconcile).toHaveBeenCalledTimes(6);
  controller.enqueue("a");
  await clock.advance(0);
  expect(reconcile).toHaveBeenCalledTimes(7);
});

test.each([
  ["a conflict", conflict("agones.dev", "gameservers", "a", "stale")],
  ["an ExpectedRetry", new ExpectedRetry("pod not there yet")],
] as const)("%s is tried again without an error in the log", async (_name, error) => {
  const reconcile = scripted([error]);
  const { clock, controller, log, run } = start(reconcile);
  run();
  controller.enqueue("a");
  await clock.advance(20);
  expect(reconcile).toHaveBeenCalledTimes(2);
  expect(log.trace).toHaveBeenCalledOnce();
  expect(log.error).not.toHaveBeenCalled();
});

test("a terminal error is logged and not tried again", async () => {
  const reconcile = scripted([new TerminalError("no such gate")]);
  const { clock, controller, log, run } = start(reconcile);
  run();
  controller.enqueue("a");
  await clock.advance(60_000);
  expect(reconcile).toHaveBeenCalledOnce();
  expect(log.error).toHaveBeenCalledOnce();
});

test("reconciles one key per worker, and never the same key concurrently", async () => {
  const open = new Map<string, () => void>();
  const { clock, controller, run } = start((key) => new Promise((resolve) => open.set(key, resolve)), 2);
  run();
  for (const key of ["a", "b", "c", "a"]) controller.enqueue(key);
  await clock.advance(0);
  expect([...open.keys()]).toEqual(["a", "b"]);
  controller.enqueue("a");
  open.get("b")?.();
  await clock.advance(0);
  expect([...open.keys()]).toEqual(["a", "b", "c"]);
});

test("on abort, finishes running reconciles, starts no others and leaves no timer", async () => {
  const finish = Promise.withResolvers<void>();
  const reconcile = vi.fn(() => finish.promise);
  const { clock, controller, abort, run } = start(reconcile);
  let stopped = false;
  const running = run().then(() => {
    stopped = true;
  });
  controller.enqueue("a");
  controller.enqueue("b");
  controller.enqueueAfter("c", 1000);
  await clock.advance(0);
  abort.abort();
  await clock.advance(0);
  expect(stopped).toBe(false);
  finish.resolve();
  await running;
  expect(reconcile).toHaveBeenCalledOnce();
  expect(clock.pending).toBe(0);
});

test("does not log a reconcile that is interrupted by shutdown", async () => {
  const { clock, controller, abort, log, run } = start((_key, signal) => clock.sleep(1000, signal));
  const running = run();
  controller.enqueue("a");
  await clock.advance(0);
  abort.abort();
  await running;
  expect(log.error).not.toHaveBeenCalled();
});

test("is unhealthy once a worker died", async () => {
  const { clock, controller, log, run } = start(scripted([new Error("down")]), 2);
  log.error.mockImplementation(() => {
    throw new Error("no log");
  });
  controller.enqueue("a");
  await expect(run()).rejects.toThrow("no log");
  await clock.advance(0);
  expect(controller.healthy()).toBe(false);
});

test("is healthy before, while and after it runs", async () => {
  const { controller, abort, run } = start(scripted([]), 3);
  expect(controller.healthy()).toBe(true);
  const running = run();
  expect(controller.healthy()).toBe(true);
  abort.abort();
  await running;
  expect(controller.healthy()).toBe(true);
});

test("logs a failed key under the logKey field", async () => {
  const clock = new FakeClock();
  const log = { ...silentLogger, error: vi.fn(), child: (): Logger => log };
  const reconcile = scripted([new Error("no answer")]);
  const limiter = gameServerLimiter();
  const controller = createController({ name: "c", logKey: "fleetKey", reconcile, workers: 1, limiter, clock, log });
  controller.run(new AbortController().signal);
  controller.enqueue("ns/arena");
  await clock.advance(0);
  expect(log.error).toHaveBeenCalledExactlyOnceWith(
    { fleetKey: "ns/arena", error: new Error("no answer") },
    "reconcile failed",
  );
});

test.each([
  ["a deleted object", 0, notFound("agones.dev", "fleets", "arena")],
  [
    "a terminating namespace",
    0,
    statusError("Forbidden", "terminating", { causes: [{ reason: "NamespaceTerminating", message: "" }] }),
  ],
  ["a missing permission", 1, statusError("Forbidden", "cannot update fleets")],
  ["a missing resource type", 1, statusError("NotFound", "the server could not find the requested resource")],
])("%s is retried and logs %i errors", async (_name, errors, error) => {
  const reconcile = scripted([error]);
  const { clock, controller, log, run } = start(reconcile);
  run();
  controller.enqueue("a");
  await clock.advance(1000);
  expect(reconcile).toHaveBeenCalledTimes(2);
  expect(log.error).toHaveBeenCalledTimes(errors);
});
