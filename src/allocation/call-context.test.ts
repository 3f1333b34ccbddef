/** A call's age and trace, from its headers to its match. Time is virtual. */
import { expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { openMatches } from "#tests/controller-harness/matches.ts";
import { callContextOf, contextHeaders, waitOf } from "./call-context.ts";

const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
const traceparent = `00-${traceId}-00f067aa0ba902b7-01`;

test.for([
  [{ "stadion-call": "c1;age=60000;next=wait" }, { waitMs: 60_750 }],
  [{ "stadion-call": "c1;nonce=9f" }, { waitMs: 750, waitInexact: true }],
  [{ "stadion-call": "c1;age=-5" }, { waitMs: 750, waitInexact: true }],
  [{ "stadion-call": "c1;age=999999999999" }, { waitMs: 750, waitInexact: true }],
] as const)("the wait of %o adds up over the processor and another cluster", async ([first, wait]) => {
  const clock = new FakeClock();
  const arriving = (headers: Record<string, string>) => {
    const firstArrived = clock.monotonic();
    return { firstArrived, caller: callContextOf(headers, firstArrived) };
  };
  let call = arriving({ ...first, traceparent, tracestate: "vendor=1" });
  for (let hop = 0; hop < 3; hop++) {
    await clock.advance(250);
    call = arriving(contextHeaders(call, clock));
  }
  expect(waitOf(call, clock)).toEqual(wait);
  expect(call.caller).toMatchObject({ traceparent, tracestate: "vendor=1" });
});

test.for(["", "junk", `00-${"0".repeat(32)}-00f067aa0ba902b7-01`, `${traceparent}, ${traceparent}`])(
  "the traceparent %o is ignored",
  (value) => expect(callContextOf({ traceparent: value, tracestate: "vendor=1" }, 0)).toEqual({}),
);

test("a caller's age adds to its wait, but does not move it up the queue", async () => {
  const { world, clock, start, call, requests } = await openMatches();
  const request = (matchId: string) => ({ matchId, waitSeconds: 30 });
  const first = start.allocate(request("first"));
  await clock.advance(1000);
  const headers = { "stadion-call": "c;age=60000", traceparent, tracestate: "vendor=1", baggage: "player=ada" };
  const second = start.allocate(request("second"), callContextOf(headers, clock.monotonic()));
  await clock.advance(2000);
  await world.make(serverOf("a"));
  expect(await world.until(first)).toMatchObject({ gameServerName: "a" });
  await world.make(serverOf("b"));
  await world.until(second);
  expect(requests).toEqual(["update", "update"]);
  const about = (ms: number) => expect.closeTo(ms, -3);
  expect((await call("getMatch", { matchId: "first" })).times).toMatchObject({
    waitMs: about(3000),
    waitInexact: true,
  });
  expect((await call("getMatch", { matchId: "second" })).times).toMatchObject({ waitMs: about(62_000), traceId });
  expect(JSON.stringify((await world.get("b")).metadata)).not.toMatch(/vendor|ada/);
});
