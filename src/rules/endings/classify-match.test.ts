import { expect, test } from "vitest";
import { END_REASON_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { controllerReference } from "#api/meta/object.ts";
import type { Surroundings } from "./classify.ts";
import { outcomeBetween } from "./testing/match-end.ts";

const server = (state: GameServerState, metadata = {}): GameServer => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { name: "s", uid: "u1", ...metadata },
  spec: { template: { spec: { containers: [] } } },
  status: { state, address: "10.0.0.1" },
});
const podWith = (status = {}, metadata = {}): Pod => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { ownerReferences: [controllerReference(server("Ready"))], ...metadata },
  spec: { containers: [] },
  status,
});
const nodeWith = (status: "True" | "Unknown", address = "10.0.0.1"): Node => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: {},
  status: { addresses: [{ type: "InternalIP", address }], conditions: [{ type: "Ready", status }] },
});
const usual = { pod: podWith({ phase: "Running" }), node: nodeWith("True") };
const deleted = { deletionTimestamp: "2030-01-01T00:00:00Z" };
const claim = { "stadion.dev/claim-window": "2030-01-01/2030-01-02", "agones.dev/last-allocated": "2030-01-01" };

test.each<[string, Partial<Surroundings>, string]>([
  ["missed health checks", {}, "Failed"],
  ["a crash", { pod: podWith({ phase: "Failed" }) }, "Failed"],
  ["an eviction", { pod: podWith({ phase: "Failed", reason: "Evicted" }) }, "Failed"],
  ["a missing Pod", { pod: undefined }, "Disrupted"],
  ["a deleted Pod", { pod: podWith({}, deleted) }, "Disrupted"],
  ["a node shutdown", { pod: podWith({ phase: "Failed", reason: "Terminated" }) }, "Disrupted"],
  ["a missing node", { node: undefined }, "Disrupted"],
  ["an unreachable node", { node: nodeWith("Unknown") }, "Disrupted"],
  ["a node with a new address", { node: nodeWith("True", "10.0.0.2") }, "Disrupted"],
])("the match outcome is $2 for an Allocated server that becomes Unhealthy with %s", (_, surroundings, outcome) => {
  expect(outcomeBetween(server("Allocated"), server("Unhealthy"), { ...usual, ...surroundings })).toBe(outcome);
});

test.each<[string, GameServer, GameServer, string | undefined]>([
  ["shuts down", server("Allocated"), server("Shutdown"), "Completed"],
  ["returns to Ready", server("Allocated"), server("RequestReady"), "Completed"],
  ["is allocated again", server("Allocated"), server("Allocated"), undefined],
  ["fails while idle", server("Ready"), server("Unhealthy"), undefined],
  ["is deleted", server("Allocated"), server("Allocated", deleted), "Cancelled"],
  ["fails while being deleted", server("Allocated", deleted), server("Unhealthy", deleted), undefined],
  ["ends before its claim timeout", server("Allocated", { annotations: claim }), server("Shutdown"), "Completed"],
  [
    "reaches its claim timeout",
    server("Allocated", { annotations: { ...claim, "stadion.dev/claim-check": "x" } }),
    server("Shutdown"),
    "Cancelled",
  ],
  [
    "reaches maxAllocatedSeconds",
    server("Allocated"),
    server("Shutdown", { annotations: { [END_REASON_ANNOTATION]: "MaxAllocatedSeconds" } }),
    "Cancelled",
  ],
  [
    "shuts down with the abandoned label",
    server("Allocated", { labels: { "stadion.dev/abandoned": "true" } }),
    server("Shutdown"),
    "Cancelled",
  ],
])("the match outcome is $3 for a server that %s", (_, before, after, outcome) => {
  expect(outcomeBetween(before, after, usual)).toBe(outcome);
});
