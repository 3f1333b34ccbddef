/**
 * Latencies, regions and stuck keys as the callers of each protocol see them.
 * @module-tag extra
 */
import { fromBinary } from "@bufbuild/protobuf";
import { anyUnpack } from "@bufbuild/protobuf/wkt";
import type { ServiceError } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import type { StatusError } from "#api/meta/status.ts";
import { allocationGroup } from "#extensions/allocation-group.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { ErrorInfoSchema } from "#proto/gen/google/rpc/error_details_pb.ts";
import { StatusSchema } from "#proto/gen/google/rpc/status_pb.ts";
import { gates, openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { openFakeClusters } from "#tests/controller-harness/fake-clusters.ts";
import { GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { type Allocate, chain } from "../outcome.ts";
import { validate } from "../pipeline.ts";
import { unwrap, wrap } from "../processor/protocol.ts";
import { fromRequest, toRequest } from "../protocol/request.ts";

const PATH = "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations";
const latencies = [
  { player: "a", region: "eu", ms: 130 },
  { player: "a", region: "us", ms: 0 },
];
const multiClusterSetting = { enabled: true, maxLatencyMs: 120, latencies };

/** Every request also passes through the processor's encoding. */
async function open() {
  const clusters = await openFakeClusters(["eu", "us", "asia"]);
  const { world, clock } = clusters;
  const processed: Allocate = async (request, call) => {
    const outcome = await world.until(clusters.allocate(fromRequest(toRequest(request), gates), call));
    return unwrap(request, wrap("", outcome));
  };
  const allocate = chain([validate(gates)], processed);
  const { port } = await openTestService(allocate, { clock });
  const grpc = new GrpcClient(port);
  onTestFinished(() => grpc[Symbol.dispose]());
  const api = await openTestApi({ clock, random: Math.random, groups: [allocationGroup({ allocate, gates, clock })] });
  onTestFinished(api.close);
  const transport = inProcessTransport(api.handler, { username: "admin", groups: ["system:masters"] });
  return {
    ...clusters,
    grpc: (spec: object) => grpc.allocate({ namespace: "default", ...spec }),
    rest: (spec: object, headers = {}) => postAllocation(port, { namespace: "default", ...spec }, { headers }),
    aggregated: (spec: object, timeout?: string) =>
      transport.exchange({ method: "POST", path: PATH, query: { timeout }, body: { spec } as never }),
  };
}

test("each protocol takes latencies, names the region, and explains each cluster", { tags: "main" }, async () => {
  const { grpc, rest, aggregated } = await open();
  const request = { multiClusterSetting, explain: true };
  const clusters = [
    { cluster: "us", region: "us", latencyMs: 0, result: "Allocated" },
    { cluster: "asia", region: "asia", result: "NotMeasured", message: "no player measured the region" },
    { cluster: "eu", region: "eu", latencyMs: 130, result: "TooFar", message: "player a exceeds maxLatencyMs 120" },
  ];
  const expected = {
    region: "us",
    clusters: expect.arrayContaining(clusters.map((each) => expect.objectContaining(each))),
  };
  expect(await grpc(request)).toMatchObject(expected);
  expect((await rest(request)).body).toMatchObject(expected);
  expect(await aggregated(request)).toMatchObject({ status: expected });
});

test("a REST request with only Agones' fields gets only Agones' fields", { tags: "main" }, async () => {
  const { body } = await (await open()).rest({ multiClusterSetting: { enabled: true } });
  expect([body.source, "region" in body, "clusters" in body]).toEqual(["eu", false, false]);
});

test("when every region is too far, there is no server, and the details say why", { tags: "main" }, async () => {
  const { rest, aggregated } = await open();
  const request = { multiClusterSetting: { ...multiClusterSetting, latencies: latencies.slice(0, 1) }, explain: true };
  const tooFar = expect.arrayContaining([expect.objectContaining({ cluster: "eu", result: "TooFar" })]);
  expect(await rest(request)).toMatchObject({ status: 429, body: { code: 8, details: tooFar } });
  expect(await aggregated(request)).toMatchObject({ status: { state: "UnAllocated", clusters: tooFar } });
});

test("a misspelled region is named on each protocol", async () => {
  const { grpc, rest, aggregated } = await open();
  const request = { multiClusterSetting: { enabled: true, latencies: [{ player: "a", region: "asai", ms: 9 }] } };
  const info = {
    reason: "UNKNOWN_REGION",
    metadata: { message: 'no policy has the region "asai"; did you mean "asia"?' },
  };
  expect(await rest(request)).toMatchObject({ status: 429, body: { code: 8, details: [info] } });
  expect(await aggregated(request)).toMatchObject({ status: { state: "UnAllocated", errorInfo: info } });
  const { metadata } = (await grpc(request).catch((error: unknown) => error)) as ServiceError;
  expect([metadata.get("stadion-reason"), metadata.get("retry-after")]).toEqual([["UNKNOWN_REGION"], []]);
});

test("a missing policy keeps Agones' code, and has a permanent reason", { tags: "main" }, async () => {
  const { rest, aggregated } = await open();
  const request = { multiClusterSetting: { enabled: true, policySelector: { matchLabels: { no: "policy" } } } };
  expect(await rest(request)).toMatchObject({ status: 500, body: { code: 2, details: [{ reason: "BAD_POLICY" }] } });
  const causes = [{ reason: "BadPolicy", field: "status.errorInfo" }];
  await expect(aggregated(request)).rejects.toMatchObject({ status: { code: 500, details: { causes } } });
});

test("a request without a key says so if a cluster that it left may have allocated", async () => {
  const { endpoint, rest } = await open();
  endpoint("us").behavior = "failing";
  for (const name of ["eu", "asia"]) endpoint(name).behavior = "empty";
  expect((await rest({ multiClusterSetting: { enabled: true } })).body.details).toMatchObject([
    { reason: "OUTCOME_UNKNOWN" },
  ]);
});

test("a stuck key keeps its error code, and each protocol names the cluster", async () => {
  const { endpoint, grpc, rest, aggregated } = await open();
  endpoint("us").behavior = "hanging";
  const request = { multiClusterSetting, idempotencyKey: "k" };
  const info = { reason: "OUTCOME_UNKNOWN", domain: "stadion.dev", metadata: { cluster: "us" } };
  expect(await rest(request, { "grpc-timeout": "9S" })).toMatchObject({
    status: 504,
    body: { code: 4, details: [{ "@type": "type.googleapis.com/google.rpc.ErrorInfo", ...info }] },
  });

  const causes = [{ reason: "OutcomeUnknown", field: "status.pinnedCluster", message: "us" }];
  const statusOf = (sent: Promise<unknown>) => sent.catch((error: StatusError) => error.status);
  expect(await statusOf(aggregated(request, "3s"))).toMatchObject({ code: 504, details: { causes } });
  endpoint("us").behavior = "failing";
  expect(await statusOf(aggregated(request))).toMatchObject({ code: 500, details: { causes } });

  const { code, metadata } = (await grpc(request).catch((error: unknown) => error)) as ServiceError;
  const { details } = fromBinary(StatusSchema, metadata.get("grpc-status-details-bin")[0] as Buffer);
  expect([code, details.map((any) => anyUnpack(any, ErrorInfoSchema))]).toMatchObject([13, [info]]);
});

test("invalid latencies are refused with field, rule and value", async () => {
  const { endpoint, rest, aggregated } = await open();
  const one = { player: "a", region: "eu", ms: 1 };
  const cases: [object, string][] = [
    [
      { latencies: [one], maxLatencyMs: -1 },
      "maxLatencyMs: Invalid value: -1: must be a whole number of milliseconds from 0 to 60000",
    ],
    [{ latencies: [{ ...one, player: "" }] }, "latencies[0].player: Required value"],
    [
      { latencies: [{ ...one, player: "x".repeat(256) }] },
      "latencies[0].player: Too long: may not be more than 255 bytes",
    ],
    [{ latencies: [{ ...one, region: "eu west" }] }, 'latencies[0].region: Invalid value: "eu west": a valid label'],
    [{ latencies: [one, { ...one, ms: 2 }] }, "latencies[1]: Duplicate value"],
    [{ latencies: Array(5001).fill(one) }, "latencies: Too many: 5001: must have at most 5000 items"],
    [{ maxLatencyMs: -5 }, "maxLatencyMs: Invalid value: -5"],
    [{ enabled: false }, "latencies: Forbidden: spec.multiClusterSetting.enabled must be true"],
  ];
  for (const [mistake, message] of cases) {
    const request = { multiClusterSetting: { ...multiClusterSetting, ...mistake } };
    expect((await rest(request)).body).toMatchObject({ code: 422, message: expect.stringContaining(message) });
    await expect(aggregated(request)).rejects.toThrow(`spec.multiClusterSetting.${message}`);
  }
  for (const wrong of [[null], [{ ...one, ms: 1.5 }], "eu"]) {
    const request = { multiClusterSetting: { enabled: true, latencies: wrong } };
    expect((await rest(request)).body).toMatchObject({ code: 3, message: expect.stringMatching(/latenc/i) });
    await expect(aggregated(request)).rejects.toThrow("multiClusterSetting.latencies");
  }
  expect(endpoint("eu").calls).toEqual([]);
});
