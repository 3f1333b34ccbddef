import { expect, test } from "vitest";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { orphanedSets } from "./find-problems.ts";

const fleet = fleetOf("arena", 2);
const setOf = (name: string, replicas: number, metadata = {}) =>
  ({
    metadata: { namespace: "default", name, labels: { "agones.dev/fleet": "arena" }, ...metadata },
    spec: { ...fleet.spec, replicas },
  }) as unknown as GameServerSet;

test("names a set that serves under a fleet's name without belonging to it", () => {
  const owned = setOf("owned", 2, { ownerReferences: [{ kind: "Fleet", name: "arena", controller: true }] });
  const sets = [owned, setOf("orphan", 2), setOf("retired", 0), setOf("standalone", 2, { labels: {} })];
  expect(orphanedSets({ sets, fleets: [fleet], commandPrefix: "stadion" })).toMatchObject([
    {
      kind: "GameServerSet",
      name: "orphan",
      message: expect.stringContaining("stadion scale gameserverset orphan --replicas 0"),
    },
  ]);
  expect(orphanedSets({ sets, fleets: [], commandPrefix: "stadion" })).toEqual([]);
});
