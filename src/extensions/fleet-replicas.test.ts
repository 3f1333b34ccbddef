import { expect, onTestFinished, test, vi } from "vitest";
import { defaultFleet } from "#api/agones/defaults.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { AdmissionRequest } from "#api/meta/admission.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { agonesAdmission } from "./admission.ts";

const { replicas: _, ...spec } = fleetOf("arena", 0).spec;
const withoutReplicas: Fleet = { ...fleetOf("arena", 0), spec };

async function withAutoscalerOf(fleetName: string) {
  const api = await openTestApi({ clock: new FakeClock(), random: () => 0 });
  onTestFinished(() => api.close());
  await api.client.create(FLEETAUTOSCALERS, {
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "buffer", namespace: "default" },
    spec: { fleetName, policy: { type: "Buffer", buffer: { bufferSize: 2, maxReplicas: 9 } } },
  });
  return api.client;
}

test("a new Fleet without replicas has 0", async () => {
  const client = await withAutoscalerOf("arena");
  expect((await client.create(FLEETS, withoutReplicas)).spec.replicas).toBe(0);
});

test.each([
  ["arena", null, 5],
  ["arena", 0, 0],
  ["another", null, 0],
])("with an autoscaler of %s, a patch of replicas from 5 to %s gives %i", async (target, replicas, expected) => {
  const client = await withAutoscalerOf(target);
  await client.create(FLEETS, fleetOf("arena", 5));
  const patched = await client.patch(FLEETS, "default", "arena", { type: "merge", patch: { spec: { replicas } } });
  expect(patched.spec.replicas).toBe(expected);
});

test("the size is kept, with a warning, if autoscalers cannot be listed", async () => {
  const client = { list: () => Promise.reject(new Error("forbidden")) };
  const { mutate } = agonesAdmission({ gates: featureGates(), version: "1", client });
  const request = {
    kind: FLEETS,
    resource: { resource: FLEETS.plural },
    operation: "UPDATE",
    object: defaultFleet(withoutReplicas, "1"),
    oldObject: fleetOf("arena", 5),
  };
  expect(await mutate?.admit(request as unknown as AdmissionRequest)).toEqual({
    allowed: true,
    patch: [{ op: "add", path: "/spec/replicas", value: 5 }],
    warnings: [expect.stringContaining("forbidden")],
  });
});

test.each([
  ["kubectl", "arena", 0, 1, 1],
  ["kubectl", "another", 0, 0, 1],
  ["kubectl", "arena", 5, 0, 0],
  ["kubectl", "arena", 6, 0, 0],
  [undefined, "arena", 0, 0, 0],
])(
  "manager %s, an autoscaler of %s and replicas from 5 to %i give %i warnings after %i lookups",
  async (fieldManager, target, replicas, warnings, lookups) => {
    const client = await withAutoscalerOf(target);
    const list = vi.spyOn(client, "list");
    const { validate } = agonesAdmission({ gates: featureGates(), version: "1", client });
    const [object, oldObject] = [replicas, 5].map((size) => defaultFleet(fleetOf("arena", size), "1"));
    const request = { kind: FLEETS, operation: "UPDATE", namespace: "default", name: "arena", object, oldObject };
    const response = await validate?.admit({ ...request, options: { fieldManager } } as unknown as AdmissionRequest);
    expect(response?.allowed).toBe(true);
    expect(response?.warnings?.filter((text) => text.includes('"buffer"')) ?? []).toHaveLength(warnings);
    expect(list).toHaveBeenCalledTimes(lookups);
  },
);
