import { expect, test } from "vitest";
import { blind } from "#tests/controller-harness/allocation.ts";
import { JOIN, lobbyServer, openMatches } from "#tests/controller-harness/matches.ts";

const match = { fleet: "arena", matchId: "m" };

/** The match `m` on the server `a`. */
async function playing() {
  const rig = await openMatches(lobbyServer("a"), lobbyServer("b"));
  await rig.allocate({ matchId: "m" });
  await rig.world.settle();
  return { ...rig, replace: () => rig.allocate({ matchId: "m", excludeServers: ["a"] }) };
}

test.for(["Allocated", "Unhealthy"] as const)(
  "a stale cache does not return a lost server that is %s",
  async (state) => {
    const { replica, edit, replace } = await playing();
    const stalled = await replica(blind);
    await edit("a", { state });
    await replace();
    expect(await stalled.call("getMatch", match)).toMatchObject({ state: "Running", gameServerName: "b" });
  },
);

test.for(["Allocated", "Unhealthy"] as const)(
  "a match that has left a server that is %s is found, although a backfill has taken the new server's label",
  async (state) => {
    const { allocate, replica, edit, replace, call, world } = await playing();
    await edit("a", { state });
    const stalled = await replica(blind);
    await replace();
    await world.settle();
    expect(await allocate({ ...JOIN, matchId: "backfill" })).toMatchObject({ gameServerName: "b" });
    for (const get of [stalled.call, call])
      expect(await get("getMatch", match)).toMatchObject({ state: "Running", gameServerName: "b" });
    expect(await stalled.call("confirmMatch", match)).toMatchObject({ gameServerName: "b" });
  },
);

test("a running match is returned while the API server fails or hangs", async () => {
  const { call, faults, clock } = await playing();
  for (const fault of [{ type: "refuse" }, { type: "delay", until: new Promise(() => {}) }] as const) {
    faults.plan = () => fault;
    const started = clock.now();
    expect(await call("getMatch", match)).toMatchObject({ state: "Running", gameServerName: "a" });
    expect(clock.now() - started).toBeLessThan(1000);
  }
});

test("a lookup by server reads nothing, and a flood of lookups by ID reads little", async () => {
  const { call, start, requests } = await playing();
  requests.length = 0;
  await call("getMatch", { ...match, gameServerName: "a" });
  expect(requests).toEqual([]);
  for (let count = 0; count < 200; count++) await start.call("getMatch", match);
  expect(requests.length).toBeLessThanOrEqual(50);
});
