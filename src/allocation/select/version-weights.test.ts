import { expect, test } from "vitest";
import { ALLOCATION_WEIGHT_LABEL, FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { names, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";

const canarySet = (weight?: number, name = "new") =>
  ({
    metadata: {
      namespace: "default",
      name,
      labels: { [FLEET_LABEL]: "arena", ...(weight !== undefined && { [ALLOCATION_WEIGHT_LABEL]: `${weight}` }) },
    },
  }) as unknown as GameServerSet;

/** Packing prefers the new version, whose servers come first by name. */
async function release(weight: number, servers: { new: number; old: number }) {
  const world = await openAllocationWorld();
  for (const [set, count] of Object.entries(servers))
    await world.make(
      ...names(count).map((name) =>
        serverOf(`${set}-${name}`, {}, { [FLEET_LABEL]: "arena", [GAMESERVERSET_LABEL]: set, mode: "duel" }),
      ),
    );
  let sets: InformerHandler<GameServerSet> = {};
  const addHandler = (handler: typeof sets) => {
    sets = handler;
    return () => {};
  };
  const engine = await world.engine(undefined, undefined, { weightedSets: { addHandler } });
  sets.add?.(canarySet(weight));
  const newOf = async (count: number, spec: GameServerAllocationSpec = {}) => {
    const results = await Promise.all(names(count).map(() => engine.allocate("default", requestOf(spec))));
    const versions = results.map((each) => each.state === "Allocated" && each.gameServer.metadata.name?.slice(0, 3));
    expect(versions).not.toContain(false);
    return versions.filter((version) => version === "new").length;
  };
  return { newOf, sets, world };
}

test.each<GameServerAllocationSpec>([
  {},
  { scheduling: "Distributed" },
  { selectors: [{ matchLabels: { mode: "duel" } }] },
])("with weight 20, the new version gets about a fifth of the requests with spec %j", async (spec) => {
  const { newOf } = await release(20, { new: 15, old: 45 });
  expect(Math.abs((await newOf(50, spec)) - 10)).toBeLessThanOrEqual(2);
});

test.each([
  [0, 0, 5],
  [100, 5, 0],
])("with weight %i, the other version is used only when the preferred one is empty", async (weight, first, then) => {
  const { newOf } = await release(weight, { new: 5, old: 5 });
  expect([await newOf(5), await newOf(5)]).toEqual([first, then]);
});

test("a canary in a large fleet keeps its share when packing starts to prefer the old version", async () => {
  // Skipping this many new servers gives the search for old ones a ranking of its own.
  const { newOf, world } = await release(50, { new: 80, old: 15 });
  await newOf(20);
  const labels = { [FLEET_LABEL]: "arena", [GAMESERVERSET_LABEL]: "old" };
  await world.make(...names(20).map((name) => serverOf(`first-${name}`, {}, labels)));
  expect(Math.abs((await newOf(20)) - 10)).toBeLessThanOrEqual(2);
});

test("a selector that names a GameServerSet overrides a canary's weight", async () => {
  const { newOf } = await release(1, { new: 6, old: 6 });
  expect(await newOf(3, { selectors: [{ matchLabels: { [GAMESERVERSET_LABEL]: "new" } }, {}] })).toBe(3);
});

test("a rejected version is reached only without a fallback, until its weight label is removed", async () => {
  const { newOf, sets } = await release(0, { new: 6, old: 6 });
  const rejected = { matchLabels: { [GAMESERVERSET_LABEL]: "new" } };
  expect([await newOf(3, { selectors: [rejected, {}] }), await newOf(3, { selectors: [rejected] })]).toEqual([0, 3]);
  sets.update?.(canarySet(), canarySet(0));
  expect(await newOf(3)).toBe(3);
});

test("a changed weight takes effect", async () => {
  const { newOf, sets } = await release(100, { new: 3, old: 3 });
  sets.update?.(canarySet(0), canarySet(100));
  expect(await newOf(3)).toBe(0);
});

test("a weight stays in force when another set of the fleet is deleted", async () => {
  const { newOf, sets } = await release(0, { new: 3, old: 3 });
  sets.add?.(canarySet(0, "rejected"));
  for (const set of [canarySet(0, "rejected"), canarySet(undefined, "empty")]) sets.delete?.(set);
  expect(await newOf(3)).toBe(0);
});

test("a weight never moves a request to another fleet", async () => {
  const { newOf, world } = await release(1, { new: 1, old: 0 });
  await world.make(serverOf("other", {}, { [FLEET_LABEL]: "lobby", mode: "duel" }));
  expect(await newOf(1, { selectors: [{ matchLabels: { mode: "duel" } }] })).toBe(1);
});
