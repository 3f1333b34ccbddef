/**
 * Autoscaled fleets, with all controllers, while allocation avoids some of their servers.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { Client } from "#kube/client.ts";
import { MOVE_IDLE_SERVERS_ANNOTATION } from "#rules/fleet/moving-servers.ts";
import { drainWarning } from "#rules/gameserver/drain.ts";
import { inState, versionOf } from "#tests/controller-harness/arena.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { cordon, SPOT_TAINT, setReady, taint } from "#tests/controller-harness/node-changes.ts";
import { autoscaled } from "#tests/controller-harness/release-fleets.ts";
import type { Traffic } from "#tests/controller-harness/traffic.ts";
import type { World } from "#tests/controller-harness/world.ts";

const QUIET = { matchMs: 6_000_000, turnMs: 1000 };
const canary = (weight: number) => ({ type: "RollingUpdate", canary: { steps: [{ weight }] } }) as const;

const optOut = ({ api }: World) =>
  api.client.patch(FLEETS, "default", "arena", {
    type: "merge",
    patch: { metadata: { annotations: { [MOVE_IDLE_SERVERS_ANNOTATION]: "false" } } },
  });

/** The fleet's sizes over some seconds, without repeats. */
async function sizes(traffic: Traffic, seconds: number): Promise<(number | undefined)[]> {
  const seen: (number | undefined)[] = [];
  for (let second = 0; second < seconds; second++) {
    await traffic.idle(1000);
    const { replicas } = (await traffic.fleet()).spec;
    if (replicas !== seen.at(-1)) seen.push(replicas);
  }
  return seen;
}

const readyOn = async (world: World, node: string): Promise<number> =>
  inState(await world.servers(), "Ready").filter(({ status }) => status?.nodeName === node).length;

/** Servers have 10 rooms, and the buffer is 15. */
const withRooms = (more: Partial<GameServerSpec>, spec = {}) =>
  autoscaled(
    { type: "Counter", counter: { key: "rooms", bufferSize: 15, maxCapacity: 200n } },
    {
      ...QUIET,
      spec: {
        template: { spec: { ...templateOf("good").spec, counters: { rooms: { capacity: 10n } }, ...more } },
        ...spec,
      },
    },
  );

async function takeRoom(world: World) {
  const result = await world.allocate("arena", {
    selectors: [
      { gameServerState: "Allocated", counters: { rooms: { minAvailable: 1n } } },
      { gameServerState: "Ready" },
    ],
    counters: { rooms: { action: "Increment", amount: 1n } },
  });
  return result.state === "Allocated" ? result.gameServer : expect.unreachable(result.state);
}

test("a fleet keeps its buffer beside a NotReady node, and shrinks when the node returns", {
  tags: "main",
}, async () => {
  const { world, traffic } = await autoscaled(3, QUIET);
  await world.nodes.add("node-2");
  await setReady(world.api.client, "node-1", "False");
  await taint(world.api.client, "node-1", "node.kubernetes.io/not-ready");
  expect(await sizes(traffic, 10)).toEqual([6]);
  expect(await readyOn(world, "node-2")).toBe(3);
  await setReady(world.api.client, "node-1", "True");
  expect(await sizes(traffic, 5)).toEqual([3]);
});

const spotNotice = (client: Client, node: string) => taint(client, node, SPOT_TAINT);

test.each([
  ["does not grow for idle servers that move off a cordoned node", cordon, false, 3],
  ["grows once for idle servers that stay on a cordoned node", cordon, true, 6],
  ["grows once for idle servers that stay on a terminating node", spotNotice, true, 6],
])("a fleet %s", async (_, drain, stays, size) => {
  const { world, traffic } = await autoscaled(3, QUIET);
  if (stays) await optOut(world);
  await world.nodes.add("node-2");
  await drain(world.api.client, "node-1");
  expect(await sizes(traffic, 10)).toEqual([size]);
  expect(await readyOn(world, "node-2")).toBe(3);
});

test("a server under a lifetime warning gets no match, and its free rooms are replaced", async () => {
  const { world, traffic } = await withRooms({ lifetime: { maxAllocatedSeconds: 100 } });
  const first = await takeRoom(world);
  expect(await sizes(traffic, 3)).toEqual([2]);
  while (!(await world.servers()).some((server) => drainWarning(server))) await traffic.idle(2000, 2000);
  expect((await sizes(traffic, 3)).at(-1)).toBe(3);
  expect((await takeRoom(world)).metadata.name).not.toBe(first.metadata.name);
});

test.each(["abort", "undo"])(
  "after an %s, the rejected build's shared server gets no match, and its rooms are replaced",
  async (how) => {
    const { world, traffic } = await withRooms({}, { strategy: canary(100) });
    await traffic.idle(35_000, 5000);
    await traffic.release("v2");
    await traffic.idle(5000);
    expect(versionOf(await takeRoom(world))).toBe("v2");
    await (how === "abort" ? traffic.ask("abort") : traffic.release("good"));
    await traffic.idle(8000);
    expect(await traffic.ready()).toEqual(["good", "good"]);
    for (let match = 0; match < 3; match++) expect(versionOf(await takeRoom(world))).toBe("good");
  },
);

test("a 10% canary gets 10% of the matches while the stable servers are on a cordoned node", {
  tags: ["slow"],
}, async () => {
  const { world, traffic } = await autoscaled(10, {
    ...QUIET,
    spec: { strategy: canary(10) },
    everyMs: 5000,
    startMs: 4000,
  });
  await optOut(world);
  await world.nodes.add("node-2");
  await cordon(world.api.client, "node-1");
  await traffic.release("v2");
  await traffic.idle(40_000);
  await traffic.run(100_000);
  expect(traffic.served.toSorted()).toEqual([...Array(18).fill("good"), "v2", "v2"]);
});
