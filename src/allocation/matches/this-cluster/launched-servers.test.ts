/** The match service on servers that launch their game on allocation. */
import { expect, test } from "vitest";
import { outcomeBetween } from "#rules/endings/testing/match-end.ts";
import { LOADED, lobbyServer, openMatches } from "#tests/controller-harness/matches.ts";

const match = { matchId: "m-1" };

async function launched(hasLoaded: boolean) {
  const server = lobbyServer("a");
  const rig = await openMatches({ ...server, spec: { ...server.spec, launch: { when: "Allocated" } } });
  await rig.allocate(match);
  if (hasLoaded) await rig.edit("a", {}, LOADED);
  return rig;
}

test.each([
  [false, "LaunchFailed"],
  [true, "Completed"],
])("a game that shuts down with loaded: %s has ended as %s", async (hasLoaded, endReason) => {
  const { call, edit } = await launched(hasLoaded);
  await edit("a", { state: "Shutdown" });
  expect(await call("getMatch", match)).toMatchObject({ state: "Ended", endReason });
});

test.each([
  [false, "Cancelled"],
  [true, "Completed"],
])("a match that a caller ends with loaded: %s counts as %s for its build", async (hasLoaded, outcome) => {
  const { call, world } = await launched(hasLoaded);
  const before = await world.get("a");
  await call("endMatch", match);
  expect(outcomeBetween(before, await world.get("a"), { pod: undefined, node: undefined })).toBe(outcome);
});

test.each([
  [false, "Loading"],
  [true, "Running"],
])("without loadSeconds, a match with loaded: %s is %s, and has its address", async (hasLoaded, state) => {
  const { call, world } = await launched(hasLoaded);
  expect(await call("getMatch", match)).toMatchObject({ state, address: (await world.get("a")).status?.address });
});

test("a game that was listening before its allocation has loaded", async () => {
  const server = lobbyServer("a");
  const { allocate } = await openMatches({
    ...server,
    spec: { ...server.spec, ports: [{ name: "default", containerPort: 7000 }], launch: { readyOnPort: "default" } },
  });
  expect(await allocate({ ...match, loadSeconds: 10 })).toMatchObject({ gameServerName: "a", loaded: true });
});
