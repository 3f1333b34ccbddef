/**
 * What a caller's `loadSeconds` can and cannot do to a release.
 * @module-tag extra
 */
import { assert, expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { versionOf, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { editServer, LOADED } from "#tests/controller-harness/matches.ts";
import { Traffic } from "#tests/controller-harness/traffic.ts";

/** The stable build has loaded one match within 3 seconds. */
async function withCanary() {
  const world = await withFleet(undefined);
  const traffic = new Traffic(world, { matchMs: 600_000, turnMs: 1000 });
  const steps = [{ weight: 50, minMatches: 50 }];
  await traffic.open(fleetOf("arena", 0, "good", { strategy: { canary: { steps } } }), 10);
  await traffic.release("good2");
  await traffic.idle(7000);
  /** Allocates a server of this version. */
  const take = async (version: string, loadSeconds: number): Promise<string> => {
    const isWanted = (each: GameServer): boolean => each.status?.state === "Ready" && versionOf(each) === version;
    const labels = (await world.servers()).find(isWanted)?.metadata.labels;
    const result = await world.allocate("arena", { selectors: [{ matchLabels: labels }], loadSeconds });
    assert(result.state === "Allocated");
    return result.gameServer.metadata.name ?? "";
  };
  await editServer(world.api.client, await take("good", 3), {}, LOADED);
  /** Four servers of the new build miss this limit. */
  const missLimit = async (loadSeconds: number) => {
    for (let count = 0; count < 4; count++) await take("good2", loadSeconds);
    await traffic.idle(10_000);
    return traffic.rollout();
  };
  return { missLimit };
}

test("a limit that the stable build has not met says nothing about the new one", async () => {
  const rollout = await (await withCanary()).missLimit(1);
  expect(rollout).toMatchObject({ phase: "Progressing", canary: { matches: 0, failures: 0 } });
  expect(rollout.matches).toBeUndefined();
});

test("a build that misses a limit which the stable build has met is aborted", async () => {
  const rollout = await (await withCanary()).missLimit(3);
  expect(rollout).toMatchObject({ abort: { reason: "MatchesFailed" }, canary: { failures: 4 } });
});
