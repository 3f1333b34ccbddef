import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { transition } from "#rules/match/transition.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { change, nameOf, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { warnOfSplitWorlds } from "./split-worlds.ts";

const HARBOUR = { exclusiveKey: "harbour" };

test("a world on two servers is reported once, and old and new replicas join the same one", async () => {
  const world = await openAllocationWorld();
  const { api, clock, recorder } = world;
  const gameServers = createInformer(api.client, GAMESERVERS, { clock, log });
  warnOfSplitWorlds({ informers: { gameServers }, recorder });
  runDuringTest(gameServers);
  const earlier = await world.engine();
  await world.make(serverOf("b"));
  await world.until(earlier.allocate("default", requestOf(HARBOUR)));

  await world.make(serverOf("a", { state: "Allocated" }));
  const late = await world.get("a");
  await api.client.update(GAMESERVERS, transition(late, { type: "Allocate", request: HARBOUR, now: 0 }));
  await world.settle();
  const engines = [earlier, await world.engine()];
  const joined = async () => {
    const names: (string | undefined)[] = [];
    for (const engine of engines) names.push(nameOf(await world.until(engine.allocate("default", requestOf(HARBOUR)))));
    return names;
  };
  expect(await joined()).toEqual(["a", "a"]);
  await change(world, "a", { state: "Unhealthy" });
  await world.settle();
  expect(await joined()).toEqual(["b", "b"]);
  expect(recorder.events.filter(({ type }) => type === "Warning")).toMatchObject([
    { reason: "WorldSplit", message: 'World "harbour" also runs on game server b' },
  ]);
});
