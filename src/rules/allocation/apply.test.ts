import { expect, test } from "vitest";
import { noServer } from "#allocation/failure.ts";
import { refused } from "#allocation/outcome.ts";
import { unallocatedStatus } from "#allocation/protocol/rpc-failure.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import { stored } from "#api/agones/testing/gameserver-fixture.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { membersOf, titled } from "#api/meta/testing/contract-case.ts";
import { applyAllocation } from "./apply.ts";
import { allocated } from "./response.ts";
import { effects, responses } from "./testing/effects-cases.ts";

const now = Date.UTC(2030, 0, 1, 12, 0, 0, 123);
const server = Object.freeze(
  stored(
    {
      state: "Ready",
      address: "203.0.113.7",
      ports: [{ name: "play", port: 7012 }],
      nodeName: "node-a",
      counters: { rooms: { count: 4n, capacity: 10n } },
      lists: { players: { capacity: 3n, values: ["ann", "bo"] } },
    },
    { labels: { mode: "ranked" }, annotations: { owner: "x" } },
  ),
);

test.each(titled(effects))("%s", (_name, { spec, gates, expectedFields, errors = [] }) => {
  const outcome = applyAllocation(server, spec, now, featureGates(gates));
  expect(membersOf(outcome.gameServer, expectedFields)).toEqual(expectedFields);
  expect([...outcome.errors.counters, ...outcome.errors.lists]).toEqual(errors);
  expect(server.status?.state).toBe("Ready");
});

test.each(titled(responses))("the response: %s", (_name, { gates: given, state, expectedFields }) => {
  const gates = featureGates(given);
  const request: GameServerAllocation = {
    apiVersion: "allocation.agones.dev/v1",
    kind: "GameServerAllocation",
    metadata: { namespace: "games" },
    spec: { scheduling: "Packed" },
  };
  const { gameServer } = applyAllocation(server, {}, now, gates);
  const response = state
    ? { ...request, status: unallocatedStatus(refused(noServer(state))) }
    : allocated(request, gameServer, gates);
  expect(membersOf(response, expectedFields)).toEqual(expectedFields);
});
