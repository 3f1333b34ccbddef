/**
 * The recipe in `examples/kubernetes/owned-first.yaml`, with all controllers running.
 * @module-tag extra
 */
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { openWorld, type World } from "#tests/controller-harness/world.ts";

const MANIFEST = new URL("../../examples/kubernetes/owned-first.yaml", import.meta.url);
const selectors = ["arena-owned", "arena-cloud"].map((fleet) => ({ matchLabels: { "agones.dev/fleet": fleet } }));

/** Each pool has one node, which is named after it. */
async function applyRecipe(): Promise<World> {
  const world = await openWorld();
  onTestFinished(() => world.close());
  const { client } = world.api;
  for (const pool of ["owned", "cloud"]) {
    await world.nodes.add(pool);
    await client.patch(NODES, "", pool, { type: "merge", patch: { metadata: { labels: { pool } } } });
  }
  for (const document of parseAllDocuments(readFileSync(MANIFEST, "utf8"))) {
    const object = document.toJS();
    object.metadata.namespace = "default";
    if (object.kind === "Fleet") await client.create(FLEETS, object);
    else await client.create(FLEETAUTOSCALERS, object);
  }
  world.startControllers();
  await world.pass(2000);
  return world;
}

/** Sends the requests at once, and returns the pools that served them. */
async function startMatches(world: World, count: number): Promise<(string | undefined)[]> {
  const results = Array.from({ length: count }, () => world.request("", { selectors, waitSeconds: 4 }));
  await world.pass(4200);
  return (await Promise.all(results)).map((result) =>
    result.state === "Allocated" ? result.gameServer.status?.nodeName : result.state,
  );
}

async function scaleCloudToZero(world: World): Promise<void> {
  const patch = { spec: { behavior: { scaleToZero: true } } };
  await world.api.client.patch(FLEETAUTOSCALERS, "default", "arena-cloud", { type: "merge", patch });
  await world.pass(360_000, 10_000);
}

async function serversOf(world: World, fleet: string) {
  const { items } = await world.api.client.list(GAMESERVERS);
  return items.filter(({ metadata }) => metadata.labels?.["agones.dev/fleet"] === fleet);
}

test("matches go to the cloud once the owned machines are full", { tags: "main" }, async () => {
  const world = await applyRecipe();
  for (const pool of ["owned", "owned", "cloud"]) {
    expect(await startMatches(world, 2)).toEqual([pool, pool]);
    await world.pass(40_000, 2000);
  }
});

test("with scaleToZero, the cloud has servers only during each peak", async () => {
  const world = await applyRecipe();
  await scaleCloudToZero(world);
  for (let peak = 0; peak < 2; peak++) {
    expect(await startMatches(world, 4)).toEqual(["owned", "owned", "owned", "owned"]);
    expect(await serversOf(world, "arena-cloud")).toEqual([]);
    expect(await startMatches(world, 2)).toEqual(["cloud", "cloud"]);

    for (const server of (await world.api.client.list(GAMESERVERS)).items)
      if (server.status?.state === "Allocated") await world.nodes.setState(server, "Shutdown");
    await world.pass(360_000, 10_000);
    expect(await serversOf(world, "arena-cloud")).toEqual([]);
  }
});

test.each([false, true])("the cloud takes over from lost machines (scaleToZero: %s)", async (scaleToZero) => {
  const world = await applyRecipe();
  if (scaleToZero) await scaleCloudToZero(world);
  expect(await startMatches(world, 1)).toEqual(["owned"]);

  await world.nodes.remove("owned");
  for (let sync = 0; sync < 2; sync++) {
    await world.pass(40_000, 2000);
    expect(await startMatches(world, 2)).toEqual(["cloud", "cloud"]);
  }
});
