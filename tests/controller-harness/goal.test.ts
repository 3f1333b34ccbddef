import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { mayRemain } from "./goal.ts";

/** By default, two matches of a blocked revision fill the fleet. */
function mayKeepEmptySet({ phase = "Blocked", states = ["Allocated", "Reserved"], name = "stable", wants = 0 }) {
  const fleet = { spec: { replicas: 2 }, status: { rollout: { phase, stableGameServerSet: "stable" } } } as Fleet;
  const old = { metadata: { name }, spec: { replicas: wants } } as GameServerSet;
  const newServers = states.map((state) => ({ metadata: {}, status: { state } }) as GameServer);
  return mayRemain({ gates: featureGates({}) }, fleet, old, [], newServers);
}

test("the empty stable set may remain while a blocked revision's matches fill the fleet", () => {
  expect(mayKeepEmptySet({})).toBe(true);
});

test.for([
  { phase: "Complete" },
  { phase: "Progressing" },
  { states: ["Allocated"] },
  { states: ["Allocated", "Ready"] },
  { name: "older" },
  { wants: 1 },
])("an empty old set may not remain with %j", (change) => {
  expect(mayKeepEmptySet(change)).toBe(false);
});
