import { expect, test } from "vitest";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { badRequest } from "#api/meta/status.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { requestOf } from "#tests/controller-harness/allocation.ts";
import { type CallOptions, callFor } from "#tests/controller-harness/calls.ts";
import { failure, overloaded, Refusal } from "./failure.ts";
import {
  allocated,
  chain,
  failed,
  type Outcome,
  refused,
  reportedInfo,
  retryAfterSeconds,
  type Step,
} from "./outcome.ts";

const LOST = failed(failure("Internal", "write lost"), true);
const BUSY = refused(overloaded("requests"));

/** The end of the chain returns `outcomes` in order. */
function run(steps: Step[], outcomes: Outcome[], spec: GameServerAllocationSpec = {}, options: CallOptions = {}) {
  const request = requestOf(spec);
  return chain(steps, async () => outcomes.shift() as Outcome)(request, callFor(request, new FakeClock(), options));
}

const endingWith =
  (end: () => Promise<Outcome>): Step =>
  (request, call, next) =>
    next(request, call).then(end);
const repeating: Step = (request, call, next) => next(request, call).then(() => next(request, call));

test.each<[string, () => Promise<Outcome>]>([
  ["returns a refusal", async () => BUSY],
  ["throws a Refusal", () => Promise.reject(new Refusal(BUSY.failure))],
  ["throws a StatusError", () => Promise.reject(badRequest("no"))],
])("a step that %s cannot hide an unknown outcome", async (_, end) => {
  expect((await run([endingWith(end)], [LOST])).type).toBe("unknown");
  expect((await run([endingWith(end), endingWith(end)], [LOST])).type).toBe("unknown");
  expect((await run([endingWith(end)], [BUSY])).type).toBe("refused");
});

test("any other error of a step is an unknown outcome", async () => {
  const outcome = await run([() => Promise.reject(new Error("bug"))], []);
  expect(outcome).toMatchObject({ type: "unknown", failure: { message: "bug" } });
});

test("after an unknown outcome, a second attempt can allocate but cannot refuse", async () => {
  const served = allocated(requestOf());
  expect(await run([repeating], [LOST, served])).toBe(served);
  expect(await run([repeating], [LOST, BUSY])).toEqual(failed(BUSY.failure, true));
});

test("dry runs and confirmations never have an unknown outcome", async () => {
  expect((await run([repeating], [LOST, LOST], {}, { dryRun: true })).type).toBe("refused");
  expect((await run([repeating], [LOST, LOST], { confirm: true })).type).toBe("refused");
});

test("a step can refuse after its own dry run has found a server", async () => {
  const searching: Step = (request, call, next) =>
    next(request, { ...call, dryRun: true }).then(() => next(request, call));
  expect(await run([searching], [allocated(requestOf()), BUSY])).toEqual(BUSY);
  expect(await run([searching], [allocated(requestOf()), LOST])).toEqual(LOST);
});

test("an unknown outcome hides the failure's reason and its delay", () => {
  const unknown = failed(BUSY.failure, true);
  expect([reportedInfo(BUSY).reason, retryAfterSeconds(BUSY)]).toEqual(["OVERLOADED", 1]);
  expect([reportedInfo(unknown).reason, retryAfterSeconds(unknown)]).toEqual(["OUTCOME_UNKNOWN", undefined]);
});
