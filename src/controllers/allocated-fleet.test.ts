/**
 * How fleets and autoscalers respond to allocations, with all controllers running.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { FleetAutoscalerSpec } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { nameOf } from "#tests/controller-harness/allocation.ts";
import { withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import type { World } from "#tests/controller-harness/world.ts";

const fleetIn = (world: World, name = "arena") => world.api.client.get(FLEETS, "default", name);
const sizeOf = async (world: World, name?: string) => (await fleetIn(world, name)).spec.replicas ?? 0;
const buffer = (maxReplicas: number) => ({ type: "Buffer", buffer: { bufferSize: 1, maxReplicas } }) as const;

async function autoscale(
  world: World,
  policy: FleetAutoscalerSpec["policy"],
  more: Partial<FleetAutoscalerSpec> = {},
): Promise<void> {
  const spec = { fleetName: "arena", policy, behavior: { scaleToZero: true }, ...more };
  const metadata = { name: spec.fleetName, namespace: "default" };
  await world.api.client.create(FLEETAUTOSCALERS, {
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata,
    spec,
  });
  await world.pass(200);
}

/** The requests wait for much less than the autoscaler's sync interval. */
async function burst(world: World, count: number, spec: (index: number) => GameServerAllocationSpec = () => ({})) {
  const results = Array.from({ length: count }, (_, index) =>
    world.request("arena", { waitSeconds: 4, ...spec(index) }),
  );
  await world.pass(4200);
  return (await Promise.all(results)).filter(({ state }) => state === "Allocated").map(nameOf);
}

test("30 waiting requests on a fleet at zero are all served", async () => {
  const world = await withFleet(fleetOf("arena", 0));
  await autoscale(world, buffer(80));
  expect(await sizeOf(world)).toBe(0);
  expect(new Set(await burst(world, 30)).size).toBe(30);
  expect(await sizeOf(world)).toBe(31);
});

test("waiting requests scale the first selector's fleet to its maximum, then the next selector's fleet", {
  tags: "main",
}, async () => {
  const world = await withFleet(fleetOf("arena", 0));
  await autoscale(world, buffer(2));
  for (const fleetName of ["spare", "unrelated"]) {
    await world.api.client.create(FLEETS, fleetOf(fleetName, 0));
    await autoscale(world, buffer(3), { fleetName });
  }
  const selectors = ["arena", "spare"].map((fleet) => ({ matchLabels: { "agones.dev/fleet": fleet } }));
  expect(await burst(world, 7, () => ({ selectors }))).toHaveLength(5);
  expect(await Promise.all(["arena", "spare", "unrelated"].map((name) => sizeOf(world, name)))).toEqual([2, 3, 0]);
});

test("10 waiting requests for one list slot each scale a fleet of 4-slot servers to 3", { tags: "main" }, async () => {
  const { spec } = templateOf("1");
  const world = await withFleet(
    fleetOf("arena", 0, "1", { template: { spec: { ...spec, lists: { players: { capacity: 4n } } } } }),
  );
  await autoscale(world, { type: "List", list: { key: "players", bufferSize: 1, maxCapacity: 100n } });
  const selectors = ["Allocated", "Ready"].map((gameServerState) => ({
    gameServerState,
    lists: { players: { minAvailable: 1n } },
  }));
  expect(
    await burst(world, 10, (index) => ({ selectors, lists: { players: { addValues: [`p${index}`] } } })),
  ).toHaveLength(10);
  expect(await sizeOf(world)).toBe(3);
});

test("an idle fleet scales to zero only after the stabilization window, which a controller restart resets", async () => {
  const world = await withFleet(fleetOf("arena", 3));
  await autoscale(world, buffer(2), { behavior: { scaleToZero: true, scaleDown: { stabilizationWindowSeconds: 60 } } });
  await world.pass(50_000, 5000);
  expect(await sizeOf(world)).toBe(2);
  await world.stopControllers();
  world.startControllers();
  await world.pass(55_000, 5000);
  expect(await sizeOf(world)).toBe(2);
  await world.pass(10_000, 5000);
  expect(await sizeOf(world)).toBe(0);
});

test("status.allocations counts transitions once, through lost responses and a restart", async () => {
  let writes = 0;
  const world = await withFleet(fleetOf("arena", 3), {
    wrapClient: (client) =>
      withFaults(client, ({ verb, resource }) =>
        verb === "updateStatus" && resource === "fleets" && writes++ % 2 ? { type: "lose-response" } : undefined,
      ),
  });
  for (const gameServerState of ["Ready", "Allocated", "Ready"])
    await world.allocate("arena", { selectors: [{ gameServerState }] });
  await world.pass(1000);
  expect((await fleetIn(world)).status?.allocations).toBe(2n);
  await world.stopControllers();
  world.startControllers();
  await world.allocate("arena");
  await world.pass(1000);
  expect((await fleetIn(world)).status?.allocations).toBe(3n);
});

test("a burst of allocations causes few status writes", async () => {
  let writes = 0;
  const world = await withFleet(fleetOf("arena", 20), {
    wrapClient: (client) => withFaults(client, ({ verb }) => void (verb === "updateStatus" && writes++)),
  });
  writes = 0;
  for (let each = 0; each < 20; each++) await world.allocate("arena");
  await world.pass(300);
  expect((await fleetIn(world)).status).toMatchObject({ allocatedReplicas: 20, allocations: 20n });
  expect(writes).toBeLessThanOrEqual(12);
});
