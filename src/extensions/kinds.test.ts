/**
 * Runs the contract cases against the embedded API server with Stadion's definitions and admission.
 * @module-tag extra
 */

import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import type { AllocationEngine } from "#allocation/engine.ts";
import { noServer } from "#allocation/failure.ts";
import { refused } from "#allocation/outcome.ts";
import { pipelineToEngine } from "#allocation/pipeline.ts";
import { featureGates, parseFeatureGates } from "#api/agones/feature-gates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { defaultAllocation } from "#api/allocation/defaults.ts";
import { GAMESERVERALLOCATIONS } from "#api/allocation/resources.ts";
import { validateAllocation } from "#api/allocation/validate.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import { type JsonObject, type JsonValue, parseJson, stringifyJson } from "#api/meta/json.ts";
import { titled } from "#api/meta/testing/contract-case.ts";
import type { Client } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { startTestServer, type TestResponse, type TestServer } from "#local-kube/apiserver/testing/test-server.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { agonesAdmission } from "./admission.ts";
import { allocationGroup } from "./allocation-group.ts";
import type { ApiCase, ApiStep } from "./testing/api-case.ts";
import * as autoscalers from "./testing/autoscalers-cases.ts";
import { manifests } from "./testing/manifests-cases.ts";
import * as updates from "./testing/updates-cases.ts";
import * as writes from "./testing/writes-cases.ts";

const wire = (value: unknown): JsonObject => parseJson(stringifyJson(value)) as JsonObject;

const withoutServers = {
  keys: {},
  privateSkips: { subscribe: () => {} },
  allocate: async () => refused(noServer("UnAllocated")),
} as unknown as AllocationEngine;
const withoutPolicies = { list: async () => ({ items: [] }) } as unknown as Client;

async function startServer(overrides: ApiCase["gates"], clock = new FakeClock()): Promise<TestServer> {
  const gates = featureGates(overrides);
  const gameServers = createInformer(withoutPolicies, GAMESERVERS, { clock, log });
  const { allocate } = pipelineToEngine(withoutServers, { client: withoutPolicies, gameServers, gates, clock, log });
  return startTestServer({
    admission: [agonesAdmission({ gates, version: "1.2.3", clock })],
    groups: [allocationGroup({ allocate, gates, clock })],
    definitions: buildCustomResourceDefinitions({ gates }) as unknown as readonly JsonObject[],
  });
}

function ask(server: TestServer, { method, path, body }: ApiStep): Promise<TestResponse> {
  if (method !== "PATCH") return server.call(method, path, body);
  return server.patch(path, Array.isArray(body) ? "json" : "merge", body as JsonValue);
}

const memberAt = (value: JsonValue, path: string): unknown =>
  path.split(".").reduce<unknown>((inner, step) => (inner as Record<string, unknown> | undefined)?.[step], value);

test.each(titled([...autoscalers.cases, ...updates.cases, ...writes.cases]))(
  "%s",
  async (_name, { gates, requests, code, message, shows, without = [] }) => {
    const server = await startServer(gates);
    const answers: TestResponse[] = [];
    for (const step of requests) answers.push(await ask(server, step));
    const last = answers.pop() as TestResponse;
    expect(answers.map(({ status }) => status).filter((status) => status >= 300)).toEqual([]);
    expect(last, stringifyJson(last.body)).toMatchObject({ status: code, ...(shows && { body: shows }) });
    if (message !== undefined) expect(last.body).toMatchObject({ message: expect.stringContaining(message) });
    for (const path of without) expect(memberAt(last.body, path), path).toBeUndefined();
  },
);

test.each(titled(manifests))("%s is accepted with 201", async (_name, { path, manifest }) => {
  const server = await startServer({});
  const written = wire(parse(manifest));
  const { status, body } = await server.call("POST", path, written);
  expect([status, body.message]).toEqual([201, undefined]);
  expect(body).toMatchObject({ kind: written.kind, spec: expect.any(Object) });
});

describe("contract cases that need no API server", () => {
  test.each(titled(updates.gateTexts))("%s", { tags: "main" }, (_name, { text, error }) => {
    expect(() => parseFeatureGates(text)).toThrow(error);
  });

  test.each(titled(updates.selectors))("%s", { tags: "main" }, (_name, { gates, faults }) => {
    const all = featureGates(gates);
    const request = GAMESERVERALLOCATIONS.decode({
      metadata: {},
      spec: { selectors: [{ players: { minAvailable: 5, maxAvailable: 1 } }] },
    });
    expect(validateAllocation(defaultAllocation(request, all), all).map(({ field }) => field)).toEqual(faults);
  });
});

describe("a schedule that has ended", () => {
  const fas = "/apis/autoscaling.agones.dev/v1/namespaces/default/fleetautoscalers";
  const policy = { type: "Buffer", buffer: { bufferSize: 3, maxReplicas: 30 } };
  const scheduled = (between: JsonObject): JsonObject => ({
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "a" },
    spec: { fleetName: "duel", policy: { type: "Schedule", schedule: { between, policy } } },
  });

  test("can still be updated, but its end cannot move to another past time", { tags: "main" }, async () => {
    const clock = new FakeClock();
    const server = await startServer({}, clock);
    await server.make(fas, scheduled({ end: "2030-01-02T01:00:00+01:00" }));
    await clock.advance(7 * 86_400_000);
    const write = (body: JsonObject) => server.patch(`${fas}/a`, "merge", body);
    expect((await write({ metadata: { labels: { a: "b" } }, spec: { fleetName: "other" } })).status).toBe(200);
    const moved = await write({ spec: { policy: { schedule: { between: { end: "2030-01-03T00:00:00Z" } } } } });
    expect([moved.status, moved.body.message]).toEqual([422, expect.stringContaining("end time must be after")]);
    expect(
      (await server.call("POST", fas, { ...scheduled({ end: "2030-01-02T00:00:00Z" }), metadata: { name: "b" } }))
        .status,
    ).toBe(422);
  });
});
