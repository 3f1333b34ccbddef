import { expect, test } from "vitest";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";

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
