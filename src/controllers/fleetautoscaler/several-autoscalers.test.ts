import { expect, test } from "vitest";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";
import { buildFleet } from "../testing/fixtures.ts";
import { autoscalingOf } from "./controller.ts";

const buffer = (bufferSize: number) => ({ type: "Buffer", buffer: { bufferSize, maxReplicas: 9 } });

test.each(["Schedule", "Chain"])("an older %s autoscaler blocks another only while it is active", async (type) => {
  const { world, traffic } = await fixed(1);
  const after = (ms: number) => new Date(world.clock.now() + ms).toISOString();
  const between = { start: after(100_000), end: after(200_000) };
  const event = { type: "Schedule", schedule: { between, activePeriod: { timezone: "UTC" }, policy: buffer(3) } };
  const policies = { a: type === "Chain" ? { type, chain: [{ id: "event", ...event }] } : event, b: buffer(2) };
  for (const [name, policy] of Object.entries(policies))
    await world.api.client.create(FLEETAUTOSCALERS, {
      apiVersion: "autoscaling.agones.dev/v1",
      kind: "FleetAutoscaler",
      metadata: { name, namespace: "default" },
      spec: { fleetName: "arena", policy },
    } as never);
  await traffic.idle(260_000, 20_000);
  const scalings = world.recorder.events.filter(({ reason }) => reason === "AutoScalingFleet");
  expect(scalings.map(({ message }) => message.at(-1))).toEqual(["2", "3", "2"]);
});

const LATER = { type: "Schedule", schedule: { between: { start: "2031-01-01T00:00:00Z" }, policy: buffer(3) } };

test.each([
  ["no autoscaler", [], undefined],
  ["an inactive schedule", [LATER], 0],
  ["an inactive schedule and a buffer", [LATER, buffer(2)], 9],
])("a rollout gets the maximum that applies now to a fleet with %s", (_, policies, max) => {
  const all = policies.map((policy, at) => ({ metadata: { name: `auto-${at}` }, spec: { policy } }));
  const informer = { lister: { byIndex: () => all } } as unknown as Informer<FleetAutoscaler>;
  expect(autoscalingOf(informer, buildFleet(1), Date.UTC(2030, 0, 1))?.maxReplicas()).toBe(max);
});
