import { expect, test } from "vitest";
import { failing, nameOf, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";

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
