import { expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { names, requestOf } from "#tests/controller-harness/allocation.ts";
import { type CallOptions, callFor } from "#tests/controller-harness/calls.ts";
import { Admission, type CallKind, requesterOf } from "./admission.ts";
import { TRY_AGAIN } from "./job.ts";

function open() {
  const clock = new FakeClock();
  const admission = new Admission(1, clock);
  const send = (kind: CallKind, task: () => Promise<void>, options: CallOptions = {}, namespace = "default") => {
    const request = { ...requestOf(), metadata: { namespace } };
    return admission.run(kind, requesterOf(request, callFor(request, clock, options)), task).then(
      () => "done",
      (error: unknown) => error,
    );
  };
  /** Makes an API call that takes `ms`. Resolves with "done", or with the reason why the call was not made. */
  const run = (kind: CallKind, ms: number, options?: CallOptions, namespace?: string) =>
    send(kind, () => clock.sleep(ms), options, namespace);
  /** Occupies every slot until `ms` have passed. */
  const fill = (kind: CallKind, ms: number): void => {
    const ended = clock.sleep(ms);
    for (const _ of names(70)) void send(kind, () => ended);
  };
  /** The result, if there is one after `ms`. */
  const within = <T>(ms: number, result: Promise<T>) => clock.advance(ms).then(() => Promise.race([result, "pending"]));
  return { clock, run, fill, within };
}

const KINDS = ["confirm", "replace", "end", "abandon", "record", "pin", "lookup"] as const;

test.each(KINDS)("a %s call is made for a caller that has left only if it finishes admitted work", async (kind) => {
  const { clock, run, fill } = open();
  const caller = new AbortController();
  const early = run(kind, 0, { signal: AbortSignal.abort("left") });
  fill(kind, 100);
  const queued = run(kind, 0, { signal: caller.signal });
  caller.abort("left");
  await clock.advance(100);
  expect(await Promise.all([early, queued])).toEqual(Array(2).fill(kind === "record" ? "done" : "left"));
});

test.each([
  ["lookup", 500, "done"],
  ["lookup", 2900, TRY_AGAIN],
  ["confirm", 2900, "done"],
  ["confirm", 3100, TRY_AGAIN],
  ["record", 60_000, "done"],
] as const)("a %s call with a deadline of 3 s, whose turn comes after %i ms", async (kind, ms, expected) => {
  const { clock, run, fill } = open();
  fill(kind, ms);
  const result = run(kind, 0, { timeoutMs: 3000 });
  await clock.advance(ms);
  expect(await result).toBe(expected);
});

test("calls that were refused take no slots when their turn comes", async () => {
  const { run, fill, within } = open();
  fill("abandon", 200);
  const refused = Promise.all(names(4).map(() => run("abandon", 0, { timeoutMs: 100 })));
  expect(await within(1000, refused)).toEqual(Array(4).fill(TRY_AGAIN));
  expect(await within(0, run("abandon", 0))).toBe("done");
});

test("callers that leave or time out during their calls do not strand the calls behind them", async () => {
  const { clock, run, within } = open();
  const caller = new AbortController();
  const leaving = names(4).map(() => run("abandon", 100, { signal: caller.signal, timeoutMs: 160 }));
  const behind = names(2).map(() => run("abandon", 100));
  clock.after(150, () => caller.abort());
  expect(await within(1000, Promise.all([...leaving, ...behind]))).toEqual(Array(6).fill("done"));
});

test("a namespace's earlier calls do not cost it its share of the slots", async () => {
  const { run, within } = open();
  const calls = (count: number, ms: number, namespace?: string) =>
    Promise.all(names(count).map(() => run("end", ms, {}, namespace)));
  await within(0, calls(60, 0));
  void calls(60, 100, "other");
  expect(await within(300, calls(8, 100))).toEqual(Array(8).fill("done"));
});

test("slow confirmations do not make later ones queue", async () => {
  const { run, within } = open();
  const confirm = (ms: number) => within(ms, Promise.all(names(8).map(() => run("confirm", ms, { timeoutMs: 1000 }))));
  await confirm(2000);
  expect(await confirm(100)).toEqual(Array(8).fill("done"));
});
