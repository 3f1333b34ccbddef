import { expect, test } from "vitest";
import { failing, nameOf, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { lobbyServer, openMatches } from "#tests/controller-harness/matches.ts";

test.each([
  ["does not match it", "default", { mode: "duel" }],
  ["is in another namespace", "other", {}],
])("a request to join a match does not wait for the write of a server that %s", async (_, namespace, matchLabels) => {
  const world = await openAllocationWorld();
  await world.make(serverOf("a"));
  const engine = await world.engine(failing({ type: "delay", until: world.clock.sleep(1000) }));
  const slow = engine.allocate("default", requestOf());
  await world.clock.advance(10);
  let state: string | undefined;
  const joining = requestOf({ selectors: [{ gameServerState: "Allocated", matchLabels }] });
  const joined = engine.allocate(namespace, joining).then((result) => {
    state = result.state;
  });
  await world.clock.advance(10);
  expect(state).toBe("UnAllocated");
  expect(nameOf(await world.until(slow))).toBe("a");
  await joined;
});

test("a request that waits for another's write takes a server that becomes Ready meanwhile", async () => {
  const world = await openAllocationWorld();
  await world.make(serverOf("a"));
  const engine = await world.engine(failing({ type: "delay", until: world.clock.sleep(1000) }));
  const results = [1, 2].map(() => engine.allocate("default", requestOf()).then(nameOf));
  await world.clock.advance(10);
  await world.make(serverOf("b"));
  expect(await world.until(Promise.race(results))).toBe("b");
});

test("a join does not wait for the writes of another match", async () => {
  const { world, clock, faults, allocate, start } = await openMatches(lobbyServer("a"), lobbyServer("b"));
  for (const matchId of ["slow", "quick"]) await allocate({ matchId });
  faults.plan = ({ verb, name }) =>
    verb === "update" ? { type: "delay", until: clock.sleep(name === "a" ? 1000 : 50) } : undefined;
  const served: string[] = [];
  const joins = [];
  for (const [player, matchId] of ["slow", "slow", "quick", "quick"].entries()) {
    joins.push(start.call("joinMatch", { matchId, players: [`${player}`] }).then(() => served.push(matchId)));
    await clock.advance(10);
  }
  await world.until(Promise.all(joins));
  expect(served).toEqual(["quick", "quick", "slow", "slow"]);
});
