/** A call's age and trace in another cluster, over gRPC. */
import { expect, test } from "vitest";
import { systemClock } from "#runtime/clock.ts";
import { inRegion, openLinkedClusters } from "#tests/controller-harness/linked-clusters.ts";
import type { CallContext } from "../call-context.ts";
import type { ServeMatches } from "../matches/service.ts";

test("a forwarded request keeps its call's age and trace, and so does a match call", async () => {
  const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
  const trace = { traceparent: `00-${traceId}-00f067aa0ba902b7-01`, tracestate: "vendor=1" };
  const callers: CallContext[] = [];
  let serve: ServeMatches | undefined;
  const { allocate, call, asia } = await openLinkedClusters({
    matches: (method, request, own) => {
      if (method === "getMatch") callers.push(own.caller);
      return serve ? serve(method, request, own) : Promise.reject(new Error("not open yet"));
    },
  });
  serve = asia.matches;
  const began = { beganAt: systemClock.monotonic() - 90_000, isBeginningExact: true };
  await allocate({ matchId: "m", ...inRegion("asia") }, { ...began, ...trace });
  const { times } = await call("getMatch", { matchId: "m", region: "asia" }, trace);
  expect(times).toMatchObject({ waitMs: expect.toSatisfy((ms) => ms >= 90_000 && ms < 100_000), traceId });
  expect(times?.waitInexact).toBeUndefined();
  expect(callers).toMatchObject([trace]);
});
