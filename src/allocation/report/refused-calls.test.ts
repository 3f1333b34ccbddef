/** Which calls reach the log and the reports as refused. Time is virtual. */
import { expect, test } from "vitest";
import { ALLOCATIONDEMANDS, EXPIRES_LABEL, KEPT_REFUSALS } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { decideRefusals } from "#diagnosis/allocations/decide-refusals.ts";
import { decideRequests } from "#diagnosis/allocations/decide-requests.ts";
import { type Logger, silentLogger } from "#runtime/logger.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import type { CallOptions } from "#tests/controller-harness/calls.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { openMatches } from "#tests/controller-harness/matches.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { callHintOf } from "../serve/request-options.ts";
import { wireAllocator } from "../wire-allocator.ts";

const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
const traceparent = `00-${traceId}-00f067aa0ba902b7-01`;
const ARENA = { selectors: [{ matchLabels: { "agones.dev/fleet": "arena" } }] };
/** Longer than a refusal is held, and than its report then takes. */
const SETTLE_MS = 20_000;

async function open() {
  const {
    world,
    client,
    clock,
    serving,
    allocate: atOtherReplica,
  } = await openMatches(serverOf("busy", { state: "Allocated" }));
  const lines: object[] = [];
  const info = (fields: object, message: string) => message === "Allocation refused" && lines.push(fields);
  const pipeline = wireAllocator({ client, gates, clock, log: { ...silentLogger, info } as unknown as Logger });
  runDuringTest(...pipeline.runnables);
  await world.until(Promise.all(pipeline.runnables.map((each) => each.ready?.())));
  const demands = async () => (await client.list(ALLOCATIONDEMANDS)).items;
  return {
    world,
    clock,
    lines,
    pipeline,
    atOtherReplica,
    demands,
    kept: async () => decideRefusals(await demands(), clock.now()),
    /** Resolves with the server's name, or with the reason for the refusal. */
    send: (spec: GameServerAllocationSpec, header?: string, options?: CallOptions) =>
      serving(pipeline)
        .allocate({ ...ARENA, ...spec }, { hint: callHintOf(header), ...options })
        .then(
          ({ gameServerName }) => gameServerName,
          ({ message }) => message.split(":")[0],
        ),
  };
}

test("a refused call has one line and one entry, with the match ID of either field", async () => {
  const { clock, send, lines, kept } = await open();
  const options = { beganAt: clock.monotonic(), isBeginningExact: true, traceparent };
  await send({ matchId: "field", waitSeconds: 2 }, "c1;next=wait", options);
  expect(await send({ matchId: "field", waitSeconds: 1 }, "c1", options)).toBe("NO_SERVER");
  await send({ metadata: { annotations: { match: "annotation" } } });
  await send({});
  await clock.advance(SETTLE_MS);
  const common = { namespace: "default", fleet: "arena", cause: "NO_SERVER" };
  const field = { ...common, matchId: "field", waitMs: expect.closeTo(3000, -3), traceId };
  expect(lines).toHaveLength(3);
  expect(lines).toMatchObject([{ ...common, matchId: "annotation" }, common, field]);
  const { refusals } = await kept();
  expect(refusals.toSorted((a, b) => a.matchId.localeCompare(b.matchId))).toEqual([
    { ...common, matchId: "annotation", time: expect.any(String), waitMs: expect.any(Number), waitInexact: true },
    { ...field, time: expect.any(String) },
  ]);
});

test("a call that fails for a minute and is then served is not refused", async () => {
  const { world, clock, send, pipeline, lines, kept } = await open();
  for (let at = 0; at < 15; at++) {
    await send({ matchId: "m" }, "c1");
    pipeline.onOverload(callHintOf("c1"));
    await clock.advance(4000);
  }
  await world.make(serverOf("a"));
  expect(await send({ matchId: "m" }, "c1")).toBe("a");
  await clock.advance(SETTLE_MS);
  expect([lines, (await kept()).refusals]).toEqual([[], []]);
});

test("a call that another replica serves is not refused, but a request for a running match can be", async () => {
  const { world, clock, send, atOtherReplica, lines } = await open();
  await send({ matchId: "m" }, "c1");
  await world.make(serverOf("a"));
  await atOtherReplica({ ...ARENA, matchId: "m" });
  await clock.advance(SETTLE_MS);
  expect(lines).toEqual([]);
  const cause = await send({ matchId: "m", waitSeconds: -1 }, "c2");
  await clock.advance(SETTLE_MS);
  expect(lines).toMatchObject([{ matchId: "m", cause }]);
});

test("a call whose last request was not read keeps its names, and one that goes elsewhere is not logged", async () => {
  const { clock, send, pipeline, lines, kept } = await open();
  await send({ matchId: "unread" }, "c1");
  pipeline.onOverload(callHintOf("c1"), { traceparent });
  await clock.advance(100);
  await send({ matchId: "elsewhere" }, "c2;next=url");
  await clock.advance(SETTLE_MS);
  expect(lines).toMatchObject([{ matchId: "unread", cause: "OVERLOADED", traceId }]);
  expect((await kept()).refusals).toMatchObject([{ matchId: "elsewhere", passedOn: true }, { matchId: "unread" }]);
});

test("a report keeps the last refusals for a day, and says how far back they go", async () => {
  const { clock, send, demands, kept } = await open();
  await send({ matchId: "first" });
  await clock.advance(SETTLE_MS);
  expect((await kept()).since).toBe(clock.now() - KEPT_REFUSALS.ms);
  const began = clock.now();
  for (let at = 0; at < KEPT_REFUSALS.count; at++) await send({ matchId: `m${at}` });
  await clock.advance(SETTLE_MS);
  const { refusals, since } = await kept();
  expect(refusals.map(({ matchId }) => matchId)).not.toContain("first");
  expect(refusals).toHaveLength(KEPT_REFUSALS.count);
  expect(since).toBeGreaterThanOrEqual(began);
  const reports = await demands();
  expect(Number(reports[0]?.metadata.labels?.[EXPIRES_LABEL]) * 1000).toBeGreaterThanOrEqual(began + KEPT_REFUSALS.ms);
  expect(decideRequests(reports, began + 3_600_000)).toEqual([]);
});
