/** @module-tag extra */
import { expect, test } from "vitest";
import { inState } from "#tests/controller-harness/arena.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";
import { listObjects } from "../allocations/snapshot.ts";
import { diagnose } from "../diagnose.ts";

test("a crash marks its fleet until that build is gone, and is still reported then", async () => {
  const { world, traffic } = await fixed(2, { endings: true });
  const crashIdleServer = async () => {
    const [server] = inState(await world.servers(), "Ready");
    await traffic.crash(server!);
    await traffic.idle(15_000);
  };
  const look = async () => {
    const objects = await listObjects(world.api.client, { namespaces: ["default"] });
    const options = { isLocal: false, commandPrefix: "stadion", now: world.clock.now() };
    const { problems, urgencyOf } = diagnose(objects, { unchecked: [] }, options);
    return [urgencyOf("default/arena"), problems.map(({ reason }) => reason)];
  };
  await traffic.idle(70_000);
  await crashIdleServer();
  expect(await look()).toEqual([1, ["ServerFailed"]]);
  await traffic.release("good-2");
  await traffic.idle(120_000, 5000);
  expect(await traffic.ready()).toEqual(["good-2", "good-2"]);
  expect(await look()).toEqual([0, ["ServerFailed"]]);
  await crashIdleServer();
  expect(await look()).toEqual([1, ["ServerFailed"]]);
});
