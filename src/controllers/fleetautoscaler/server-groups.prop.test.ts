/** The policies decide the same for groups that follow the events as for each cached server on its own. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ALLOCATION_WEIGHT_LABEL } from "#api/agones/constants.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import { isInSet } from "#api/agones/gameserver/predicates.ts";
import { isControlledBy } from "#api/meta/object.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import { eligibilityOf } from "#rules/gameserver/eligibility.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { cases } from "#tests/random-cases.ts";
import { decideStatus } from "../gameserverset/decide-status.ts";
import { batch, ChangingCaches, FLEET, OVERFLOW, SETS } from "../testing/changing-caches.ts";
import {
  avoidedServers,
  type FleetView,
  sizeOf,
  strandedServers,
  withLostServersInUse,
  withoutAvoidedSlots,
} from "./decide-avoided.ts";
import { decideCapacity } from "./decide-capacity.ts";
import { decideNewServer, withReportedCapacities } from "./decide-new-server.ts";
import { FleetCapacities } from "./fleet-capacities.ts";
import { oneByOne } from "./testing/fleet-view-fixture.ts";

const sync = fc.record({
  batch,
  oldReplicas: fc.constantFrom(0, 0, 2),
  isRejected: fc.constantFrom(false, false, false, true),
  hasOverflow: fc.constantFrom(false, false, true),
  safeguards: fc.constantFrom("true", "false"),
  knowsStarts: fc.boolean(),
});

const POLICIES = [1, 3, 8, 20, "40%"].flatMap((bufferSize) =>
  [12n, 1000n].map((maxCapacity) => ({ bufferSize, maxCapacity })),
);

function decisions(view: FleetView) {
  const sizes = POLICIES.map((policy) => {
    try {
      return decideCapacity("counter", { ...policy, key: "rooms", minCapacity: 6n }, view);
    } catch (error) {
      return String(error);
    }
  });
  return {
    sizes,
    fresh: [{ ...decideNewServer(view, "list", "players") }, { ...decideNewServer(view, "counter", "rooms") }],
    reported: withReportedCapacities(view).spec.template.spec.counters,
    avoided: sizeOf(avoidedServers(view)),
    stranded: sizeOf(strandedServers(view)),
    reviewed: withoutAvoidedSlots(withLostServersInUse(view)).status,
  };
}

test("groups hold the cached servers and give the same decisions, also after missed events", async () => {
  await fc.assert(
    fc.property(fc.array(sync, { maxLength: 8, size: "max" }), async (syncs) => {
      await using caches = new ChangingCaches();
      const { informers } = caches;
      const nodes = new NodeCounts();
      nodes.follow(informers);
      const capacities = new FleetCapacities(informers, nodes);
      await caches.start();

      for (const { batch, oldReplicas, isRejected, hasOverflow, safeguards, knowsStarts } of syncs) {
        const { metadata, spec } = SETS.new;
        const labels = { ...metadata.labels, ...(isRejected && { [ALLOCATION_WEIGHT_LABEL]: "0" }) };
        caches.put<GameServerSet>({ ...SETS.old, spec: { ...SETS.old.spec, replicas: oldReplicas } });
        caches.put<GameServerSet>({
          ...SETS.new,
          metadata: { ...metadata, labels },
          spec: { ...spec, ...(hasOverflow && { allocationOverflow: OVERFLOW }) },
        });
        await caches.apply(batch);
        const cached = informers.gameServers.lister.list().filter((each) => isInSet(each) && !waitsForPlayers(each));
        const known = capacities.serversOf({
          ...FLEET,
          metadata: { ...FLEET.metadata, annotations: { "stadion.dev/safeguards": safeguards } },
          status: decideStatus(SETS.new, cached, featureGates()),
        });
        const setOf = (server: (typeof cached)[number]) => known.sets?.find((set) => isControlledBy(server, set));
        const view: FleetView = {
          ...known,
          ...(!knowsStarts && { starts: [] }),
          nodes: nodes.counts,
          eligibilityOf: (server) =>
            eligibilityOf(server, nodes.availabilityOf(server.status?.nodeName ?? ""), setOf(server)),
        };
        const members = view.groups().flatMap((group) => group.members());
        expect([sizeOf(view.groups()), cached.filter((each) => !members.includes(each))]).toEqual([cached.length, []]);
        expect(decisions(view)).toEqual(decisions({ ...view, ...oneByOne(members) }));
      }
    }),
    { numRuns: cases(40) },
  );
});
