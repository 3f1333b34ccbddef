/** Which servers of a fleet that launches on allocation do a test run. */
import { assert, expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { testRunMs } from "#rules/gameserver/launch.ts";
import { settled, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";

test("a first revision that fails just after Ready is tested until a server stays up", async () => {
  const template = { spec: { ...templateOf("1").spec, launch: { when: "Allocated" as const } } };
  const world = await withFleet(fleetOf("arena", 1, "1", { template }));
  expect((await world.api.client.get(FLEETS, "default", "arena")).status?.rollout?.stableRevision).toBe(1);
  /** Ends the only server, and returns whether the next one does a test run. */
  const replace = async (state: "Unhealthy" | "Shutdown"): Promise<boolean> => {
    const [server] = await world.servers();
    assert(server);
    await world.nodes.setState(server, state);
    await settled(world);
    return (await world.servers()).some((each) => testRunMs(each) !== undefined);
  };
  expect([await replace("Unhealthy"), await replace("Unhealthy")]).toEqual([true, true]);
  await world.clock.advance(15_000);
  expect(await replace("Shutdown")).toBe(false);
});
