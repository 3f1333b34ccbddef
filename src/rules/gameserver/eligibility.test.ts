import { expect, test } from "vitest";
import { ALLOCATION_WEIGHT_LABEL } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { retired, withDrainWarning } from "./drain.ts";
import { ELIGIBILITY, eligibilityOf } from "./eligibility.ts";
import type { NodeAvailability } from "./leaving-node.ts";

const server = { metadata: {}, spec: {} } as GameServer;
const expiring = withDrainWarning(server, "lifetime", { reason: "MaxAllocatedSeconds", deadline: 9000 });
const warnedTwice = withDrainWarning(expiring, "node", { reason: "NodeLeaving", deadline: 1000 });
const evictable = (state: string) => ({ ...server, status: { state, eviction: { safe: "Always" } } }) as GameServer;
const deleted = { metadata: { deletionTimestamp: "2030-01-01T00:00:00Z" } } as GameServer;

test.each<[keyof typeof ELIGIBILITY, GameServer, NodeAvailability, weight: string]>([
  ["normal", server, "Available", "10"],
  ["normal", server, "Available", ""],
  ["normal", server, "Available", "-1"],
  ["nodeLeaving", server, "Leaving", "10"],
  ["nodeNotReady", server, "NotReady", "10"],
  ["rejected", server, "Available", "0"],
  ["rejected", server, "NotReady", "0"],
  ["expiring", expiring, "Leaving", "0"],
  ["expiring", warnedTwice, "Leaving", "10"],
  ["nodeLeaving", evictable("Ready"), "Leaving", "10"],
  ["nodeLeaving", evictable("Allocated"), "ScalingDown", "10"],
  ["nodeNotReady", evictable("Allocated"), "ScalingDownNotReady", "10"],
  ["evicting", evictable("Ready"), "ScalingDown", "0"],
  ["evicting", evictable("Ready"), "ScalingDownNotReady", "10"],
  ["nodeUnavailable", expiring, "Unavailable", "0"],
  ["deleting", retired(expiring), "Unavailable", "0"],
  ["deleting", deleted, "Available", "10"],
])("the worst cause decides: %s (case %#)", (expected, given, node, weight) => {
  const set = { metadata: { labels: { [ALLOCATION_WEIGHT_LABEL]: weight } } } as unknown as GameServerSet;
  expect(eligibilityOf(given, node, set)).toBe(ELIGIBILITY[expected]);
});
