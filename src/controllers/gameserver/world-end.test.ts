/** When the server of a named world lets go of it. */
import { expect, test } from "vitest";
import { WORLD_LABEL } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { readMatch } from "#rules/match/read.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { containerOf, GameServerRig } from "#tests/controller-harness/gameserver-rig.ts";

async function hosting() {
  const rig = await GameServerRig.open();
  const { gameServer } = applyAllocation(await rig.ready(), { exclusiveKey: "castle" }, 0, gates);
  await rig.api.client.update(GAMESERVERS, gameServer);
  await rig.settle();
  return { rig, key: () => rig.get().then((server) => readMatch(server).world) };
}

test("a server that returns to Ready loses its label, even if its SDK server left it in place", async () => {
  const { rig } = await hosting();
  await rig.setState("RequestReady");
  const { metadata, status } = await rig.get();
  expect([status?.state, metadata.labels?.[WORLD_LABEL]]).toEqual(["Ready", undefined]);
});

test("an Unhealthy server without a set keeps its key until its game has stopped", async () => {
  const { rig, key } = await hosting();
  await rig.setState("Unhealthy");
  expect(await key()).toBe("castle");
  await rig.podStatus({ containerStatuses: [containerOf({ terminated: { exitCode: 1 } }, "docker://1")] });
  expect([await rig.state(), await key()]).toEqual(["Unhealthy", undefined]);
});

test("a server that shuts down keeps its key until its Pod is gone", async () => {
  const { rig, key } = await hosting();
  await rig.setState("Shutdown");
  await rig.clock.advance(10_000);
  expect(await key()).toBe("castle");
  await rig.deletePod("duel", 0);
  expect(await rig.find()).toBeUndefined();
});
