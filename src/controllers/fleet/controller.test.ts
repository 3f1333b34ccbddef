import { expect, test } from "vitest";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { gameServerSetFromFleet } from "#rules/fleet/children.ts";
import { changeObject, fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { type LateCache, withLateCache } from "#tests/controller-harness/late-cache.ts";
import { createFleetController } from "./controller.ts";

const sets = async ({ api }: LateCache): Promise<readonly GameServerSet[]> =>
  (await api.client.list(GAMESERVERSETS)).items;
const change = ({ api }: LateCache, to: (fleet: Fleet) => Fleet): Promise<void> =>
  changeObject(api.client, FLEETS, "arena", to);

test("a fleet that is being deleted creates no sets", async () => {
  const cache = await withLateCache(createFleetController);
  await cache.api.client.create(FLEETS, fleetOf("arena", 3));
  await change(cache, (fleet) => ({ ...fleet, metadata: { ...fleet.metadata, finalizers: ["studio/keep"] } }));
  await cache.clock.advance(1000);
  const [made] = await sets(cache);
  await cache.api.client.delete(FLEETS, "default", "arena");
  await cache.api.client.delete(GAMESERVERSETS, "default", made?.metadata.name ?? "");
  await cache.clock.advance(30_000);
  expect(await sets(cache)).toEqual([]);
});

test("a paused fleet that loses its set does not release its held template", async () => {
  const cache = await withLateCache(createFleetController);
  await cache.api.client.create(FLEETS, fleetOf("arena", 3));
  await cache.clock.advance(1000);
  const [made] = await sets(cache);
  await change(cache, (fleet) => ({ ...fleet, spec: { ...fleet.spec, paused: true, template: templateOf("2") } }));
  await cache.api.client.delete(GAMESERVERSETS, "default", made?.metadata.name ?? "");
  await cache.clock.advance(5000);
  expect(JSON.stringify(await sets(cache))).not.toContain("game:2");
  await change(cache, (fleet) => ({ ...fleet, spec: { ...fleet.spec, paused: false } }));
  await cache.clock.advance(1000);
  expect(JSON.stringify(await sets(cache))).toContain("game:2");
});

test("changes to priorities, scheduling and allocationOverflow are each applied to the existing set", async () => {
  const cache = await withLateCache(createFleetController);
  await cache.api.client.create(FLEETS, fleetOf("arena", 3));
  await cache.clock.advance(1000);
  const changes: Partial<Fleet["spec"]>[] = [
    { priorities: [{ type: "Counter", key: "rooms", order: "Descending" }] },
    { scheduling: "Distributed" },
    { allocationOverflow: { labels: { outdated: "true" } } },
  ];
  for (const spec of changes) {
    await change(cache, (fleet) => ({ ...fleet, spec: { ...fleet.spec, ...spec } }));
    await cache.clock.advance(1000);
    expect(await sets(cache)).toMatchObject([{ spec }]);
  }
});

test("a set that is being deleted is replaced by one with another name", async () => {
  const cache = await withLateCache(createFleetController);
  const { client } = cache.api;
  await client.create(FLEETS, fleetOf("arena", 3));
  await cache.clock.advance(1000);
  const name = (await sets(cache))[0]?.metadata.name ?? "";
  const patch = { metadata: { finalizers: ["studio/keep"] } };
  await client.patch(GAMESERVERSETS, "default", name, { type: "merge", patch });
  await client.delete(GAMESERVERSETS, "default", name);
  await cache.clock.advance(1000);
  expect((await sets(cache)).filter(({ metadata }) => !metadata.deletionTimestamp)).toHaveLength(1);
});

test("an owned set that is labelled with another fleet's name is left alone", async () => {
  const cache = await withLateCache(createFleetController);
  const fleet = await cache.api.client.create(FLEETS, fleetOf("arena", 3));
  const { metadata, ...set } = gameServerSetFromFleet(fleet, { name: "lent", replicas: 2, gates });
  const labels = { ...metadata.labels, "agones.dev/fleet": "another" };
  await cache.api.client.create(GAMESERVERSETS, { ...set, metadata: { ...metadata, labels } });
  await cache.clock.advance(1000);
  const numbers = (await sets(cache)).map(({ metadata, spec }) => [
    metadata.labels?.["agones.dev/fleet"],
    spec.replicas,
  ]);
  expect(numbers.toSorted()).toEqual([
    ["another", 2],
    ["arena", 3],
  ]);
});
