import { expect, test } from "vitest";
import { ELIGIBILITY } from "#rules/gameserver/eligibility.ts";
import { type CapacityKind, withLostServersInUse, withoutAvoidedSlots } from "./decide-avoided.ts";
import { viewOf } from "./testing/fleet-view-fixture.ts";

/** A match, a Ready server, and a Ready server on an unreachable node. */
function shownToWebhook(kind: CapacityKind, safeguards: string) {
  const view = viewOf(
    kind,
    [0, 10],
    [
      [4, 10, "Allocated"],
      [0, 10],
      [1, 10],
    ],
  );
  const lost = view.servers()[2]?.metadata.name;
  const metadata = { ...view.fleet.metadata, annotations: { "stadion.dev/safeguards": safeguards } };
  const { status } = withoutAvoidedSlots(
    withLostServersInUse({
      ...view,
      fleet: { ...view.fleet, metadata, status: { ...view.fleet.status, readyReplicas: 2 } },
      nodes: new Map([["lost", { ready: 1, allocated: 0, avoided: true }]]),
      eligibilityOf: (server) => (server.metadata.name === lost ? ELIGIBILITY.nodeUnavailable : ELIGIBILITY.normal),
    }),
  );
  return { ready: status?.readyReplicas, allocated: status?.allocatedReplicas, ...status?.[`${kind}s`]?.key };
}

test.each(["counter", "list"] as const)("without safeguards, a webhook sees a lost server's %s as full", (kind) => {
  expect(shownToWebhook(kind, "true")).toMatchObject({ ready: 2, allocated: 1, count: 5n, capacity: 30n });
  expect(shownToWebhook(kind, "false")).toEqual({
    ready: 1,
    allocated: 2,
    count: 14n,
    capacity: 30n,
    allocatedCount: 14n,
    allocatedCapacity: 20n,
  });
});
