import { expect, test } from "vitest";
import { Semaphore } from "./semaphore.ts";

const turns = () => new Promise<void>((resolve) => setImmediate(resolve));

/** Starts tasks that the test ends explicitly, and records which have started. */
function steps(semaphore: Semaphore) {
  const started: string[] = [];
  const start = (name: string, signal?: AbortSignal) => {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const passed = semaphore.run(() => {
      started.push(name);
      return promise;
    }, signal);
    return { passed, end: resolve, fail: () => reject(new Error(`${name} failed`)) };
  };
  return { started, start };
}

test("limits concurrency and starts waiters in order, even after a failure", async () => {
  const { started, start } = steps(new Semaphore(2));
  const [a, b] = [start("a"), start("b"), start("c"), start("d")];
  await turns();
  expect(started).toEqual(["a", "b"]);
  a.end();
  b.fail();
  await expect(b.passed).rejects.toThrow("b failed");
  await turns();
  expect(started).toEqual(["a", "b", "c", "d"]);
});

test("releases a slot when there are no waiters", async () => {
  const { started, start } = steps(new Semaphore(1));
  const a = start("a");
  a.end();
  await a.passed;
  start("b");
  await turns();
  expect(started).toEqual(["a", "b"]);
});

test("an aborted waiter does not take a slot", async () => {
  const { started, start } = steps(new Semaphore(1));
  const a = start("a");
  const abort = new AbortController();
  const b = start("b", abort.signal);
  start("c");
  abort.abort(new Error("enough"));
  await expect(b.passed).rejects.toThrow("enough");
  a.end();
  await turns();
  expect(started).toEqual(["a", "c"]);
});
