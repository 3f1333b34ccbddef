/**
 * What `status` concludes from the records and servers that the real controllers leave.
 *
 * @module-tag slow
 */
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import type { AllocationStatus } from "#rules/allocation/allocation-status.ts";
import { settled, update, versionOf, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { decideAllocationStatus } from "./decide-allocation-status.ts";
import { listObjects, snapshotOf } from "./snapshot.ts";

const STATES = ["Scheduled", "Ready", "Allocated"] as const;
type Crashes = (server: GameServer) => boolean;
const onThirdNode: Crashes = ({ status }) => status?.nodeName === "node-3";

/** A fleet on two nodes, which a third then joins. A game that crashes does so after two seconds in `crashState`. */
async function openDay(scheduling: "Packed" | "Distributed", crashState: (typeof STATES)[number]) {
  const world = await withFleet(undefined, { endings: true });
  const { nodes, clock, api } = world;
  await nodes.add("node-2");
  for (const node of await world.all(NODES)) {
    const allocatable = { ...node.status?.allocatable, pods: "10" };
    await api.client.updateStatus(NODES, { ...node, status: { ...node.status, allocatable } });
  }
  const fleet = fleetOf("arena", 14);
  await api.client.create(FLEETS, { ...fleet, spec: { ...fleet.spec, scheduling } });
  await settled(world);
  await nodes.add("node-3");
  nodes.gamesBecomeReady = false;
  const entered = new Map<string, number>();
  let second = 0;

  async function playGames(crashes: Crashes): Promise<void> {
    const pods = await nodes.pods();
    for (const server of await world.servers()) {
      const [name, state] = [server.metadata.name, server.status?.state];
      const ageIn = (state: string | undefined): number => second - (entered.get(`${name} ${state}`) ?? Infinity);
      entered.getOrInsert(`${name} ${state}`, second);
      if (state === "Allocated") entered.getOrInsert(`${name} Ready`, second);
      const age = ageIn(state);
      const pod = pods.find(({ metadata }) => metadata.name === name);
      if (pod && ageIn(crashState) === 2 && crashes(server)) await nodes.endGame(pod, "Failed");
      else if (state === "Scheduled" && age >= 3) await nodes.setState(server, "RequestReady");
      else if (state === "Allocated" && age >= 35) await nodes.setState(server, "Shutdown");
    }
  }

  /** Asks for a match every four seconds, and returns the status at each request. */
  async function play(seconds: number, crashes: Crashes): Promise<AllocationStatus[]> {
    const statuses: AllocationStatus[] = [];
    for (const end = second + seconds; second < end; second++) {
      await playGames(crashes);
      await world.pass(1000, 1000);
      if (second % 4 > 0) continue;
      await world.allocate("arena", { scheduling });
      const objects = await listObjects(api.client, { namespaces: ["default"] });
      statuses.push(decideAllocationStatus(snapshotOf(objects, false, clock.now())));
    }
    return statuses;
  }
  await play(4, () => false);
  return { world, play };
}

const alarms = (statuses: readonly AllocationStatus[]) =>
  statuses.flatMap(({ causes }) => causes.filter(({ reason, ongoing }) => reason === "BadNode" && ongoing));

test.for(STATES)("a node whose games crash when %s is the cause until it is cordoned", async (state) => {
  const { world, play } = await openDay("Distributed", state);
  const [last] = (await play(140, onThirdNode)).slice(-1);
  const command = state === "Allocated" ? "drain node-3 --refuse-allocations" : expect.stringMatching(/^drain node-3/);
  expect(last?.causes).toMatchObject([{ reason: "BadNode", ongoing: true, fleets: ["default/arena"], command }]);

  await world.api.client.patch(NODES, "", "node-3", { type: "merge", patch: { spec: { unschedulable: true } } });
  expect((await play(40, onThirdNode)).at(-1)?.causes.filter(({ ongoing }) => ongoing)).toEqual([]);
});

test("a release is not blamed for a bad node, and a repair clears the node", async () => {
  const { world, play } = await openDay("Distributed", "Ready");
  await update(world, "v2");
  expect((await play(120, onThirdNode)).at(-1)?.causes).toMatchObject([{ reason: "BadNode" }]);
  expect(alarms((await play(40, () => false)).slice(-3))).toEqual([]);
});

test.for(STATES)("no node is blamed for other crashes when %s", async (state) => {
  const { world, play } = await openDay("Packed", state);
  const random = seededRandom(3);
  expect(alarms(await play(40, () => true)), "an outage").toEqual([]);
  expect(alarms(await play(40, () => false)), "its end").toEqual([]);
  expect(alarms(await play(60, () => true)), "a second outage").toEqual([]);
  expect(alarms(await play(160, () => random() < 1 / 3)), "random crashes").toEqual([]);
  await update(world, "v2");
  expect(alarms(await play(100, (server) => versionOf(server) === "v2")), "a broken build").toEqual([]);
  expect(world.ended.filter(({ ending }) => ending.reason === "Crashed" && ending.revision === 2)).not.toEqual([]);
});
