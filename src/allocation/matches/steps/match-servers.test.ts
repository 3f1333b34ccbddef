/** Whether an allocation looks for its match in a cluster that fails, and how long that takes in virtual time. */
import { Code, ConnectError, createRouterTransport } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { requestOf } from "#tests/controller-harness/allocation.ts";
import { callFor } from "#tests/controller-harness/calls.ts";
import { type Behavior, openFakeClusters } from "#tests/controller-harness/fake-clusters.ts";
import { findPlaces } from "../clusters/places.ts";
import { MatchServers } from "./match-servers.ts";

async function open(behavior: Behavior) {
  const { world, clock, endpoint, send, monitor } = await openFakeClusters(["far", "local"]);
  const faults: Code[] = [];
  const transport = createRouterTransport(({ rpc }) =>
    rpc(MatchService.method.resolveMatch, async (_, { signal }) => {
      if (faults.length > 0) throw new ConnectError("no upstream", faults.shift());
      if (endpoint("far").behavior === "hanging") await clock.sleep(1e9, signal);
      return { servers: [{ gameServerName: "a", fleet: "arena", state: "Running", nonce: "first" }] };
    }),
  );
  const far = Object.assign(endpoint("far"), { behavior, transport });
  for (const _ of [1, 2, 3]) await send().then(() => clock.advance(1200));
  const placesOf = findPlaces(() => Promise.reject(), monitor);
  const find = async (spec: object = {}, nonce = "second") => {
    const request = requestOf({ multiClusterSetting: { enabled: true }, ...spec });
    const [call, started] = [callFor(request, clock), clock.monotonic()];
    const places = await placesOf({ namespace: "default", region: "" }, call);
    expect(places.at(-1)).toMatchObject({ cluster: "far", isDown: behavior !== "working" });
    const caller = { ...call.caller, hint: { id: "m", nonce, next: undefined, followsOverload: false } };
    const servers = new MatchServers("m", request, places, { ...call, caller });
    const finding = servers.find("default", true).then(() => clock.monotonic() - started);
    await world.settle();
    return { isSlow: (await world.until(finding)) > 100, found: servers.running.length };
  };
  return { far, faults, find, clock };
}

test("a match is found after one failed lookup", async () => {
  const { faults, find } = await open("working");
  faults.push(Code.Unavailable);
  expect(await find()).toEqual({ found: 1, isSlow: false });
});

test.for<Behavior>(["failing", "not serving"])("a match is found in a cluster that is %s", async (behavior) => {
  const { find } = await open(behavior);
  expect(await find()).toEqual({ found: 1, isSlow: false });
});

test("a cluster without its API server holds back only the repeats of other calls", async () => {
  const { find } = await open("not serving");
  expect(await find({ excludeServers: ["b"] })).toEqual({ found: 0, isSlow: false });
  expect(await find({ confirm: true, idempotencyKey: "key" })).toEqual({ found: 0, isSlow: false });
  expect(await find({}, "first")).toEqual({ found: 0, isSlow: false });
});

test("a cluster that its probes do not reach delays no allocation", async () => {
  const { find } = await open("silent");
  expect(await find()).toEqual({ found: 0, isSlow: false });
});

test("a cluster that passes its probes and hangs delays few allocations, and is asked again later", async () => {
  const { far, find, clock } = await open("hanging");
  let slow = 0;
  for (let second = 0; second < 20; second++) {
    if ((await find()).isSlow) slow++;
    await clock.advance(1000);
  }
  expect(slow).toBeLessThanOrEqual(3);
  far.behavior = "failing";
  await clock.advance(11_000);
  for (const _ of [1, 2]) expect(await find()).toEqual({ found: 1, isSlow: false });
});
