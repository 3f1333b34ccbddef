/** Inputs that are expensive for their size. Each grows with a count, and goes through the code that serves it. */
import { fromBinary } from "@bufbuild/protobuf";
import { allocated } from "#allocation/outcome.ts";
import { fromRequest } from "#allocation/protocol/request.ts";
import { parseDuration } from "#api/meta/duration.ts";
import type { ApiHandler, Method } from "#api/meta/exchange.ts";
import { parseLabelSelector } from "#api/meta/label-selector.ts";
import { agonesAdmission } from "#extensions/admission.ts";
import { allocationGroup } from "#extensions/allocation-group.ts";
import { createExtensionsHandler } from "#extensions/extensions-handler.ts";
import { parseFieldSelector } from "#local-kube/apiserver/field-selector.ts";
import { messageFromJson, parseRequestJson } from "#net/grpc/message-json.ts";
import { checkBinaryMessage } from "#net/grpc/message-limits.ts";
import { parseManifests } from "#operations/manifests.ts";
import { type AllocationRequest, AllocationRequestSchema } from "#proto/gen/allocation/allocation_pb.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { sender } from "#tests/controller-harness/calls.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { withEntrySteps } from "#tests/controller-harness/entry-steps.ts";
import { protobufPod } from "./protobuf-pod.ts";

export interface Shape {
  /** The largest count to measure. It is below every limit. */
  readonly count: number;
  /** Builds the input, and returns the work to measure. The work resolves with its outcome. */
  prepare(count: number, api: ApiHandler): Promise<() => Promise<unknown>>;
}

const times = <T>(count: number, item: (index: number) => T): T[] => Array.from({ length: count }, (_, i) => item(i));
const keys = (count: number, value: unknown = "", prefix = "k"): object =>
  Object.fromEntries(times(count, (index) => [`${prefix}${index}`, value]));
const lines = (count: number, line: (index: number) => string): string => times(count, line).join("\n");
const empties = (count: number): object[] => times(count, () => ({}));

const JSON_TYPE = "application/json";
const CONFIG_MAPS = "/api/v1/namespaces/default/configmaps";
const PODS = "/api/v1/namespaces/default/pods";
const agones = (plural: string, group = "agones.dev"): string => `/apis/${group}/v1/namespaces/default/${plural}`;
const CONFIG_MAP_YAML = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n";
const metadata = { name: "a", namespace: "default" };
const container = { name: "game", image: "game" };
const pod = (spec: object, meta: object = {}): object => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { ...metadata, ...meta },
  spec: { containers: [container], ...spec },
});
const gameSpec = (spec: object): object => ({ template: { spec: { containers: [container] } }, ...spec });
const gameServer = (spec: object, meta: object = {}): object => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { ...metadata, ...meta },
  spec: gameSpec(spec),
});

function send(handler: ApiHandler, method: Method, path: string, body: unknown, type = JSON_TYPE, query = "") {
  const bytes = body instanceof Uint8Array ? body : Buffer.from(typeof body === "string" ? body : JSON.stringify(body));
  return async (): Promise<number> => {
    const { status } = await handler({
      method,
      path,
      query: new URLSearchParams(query),
      headers: { "content-type": type },
      body: bytes,
      user: { username: "admin", groups: [] },
      signal: new AbortController().signal,
    });
    return status;
  };
}

const create = (count: number, path: string, body: (count: number) => unknown, type?: string): Shape => ({
  count,
  prepare: async (n, api) => send(api, "POST", path, body(n), type, "dryRun=All"),
});

function patch(count: number, type: string, body: (count: number) => unknown, stored = (_: number) => pod({})): Shape {
  return {
    count,
    prepare: async (n, api) => {
      await send(api, "DELETE", `${PODS}/a`, { gracePeriodSeconds: 0 })();
      const status = await send(api, "POST", PODS, stored(n))();
      if (status !== 201) throw new Error(`the Pod to patch was refused with status ${status}`);
      return send(api, "PATCH", `${PODS}/a`, body(n), `application/${type}`, "dryRun=All&fieldManager=test");
    },
  };
}

function direct<T>(count: number, input: (count: number) => T, work: (input: T) => unknown): Shape {
  return {
    count,
    prepare: async (n) => {
      const prepared = input(n);
      return async () => {
        try {
          await work(prepared);
          return "accepted";
        } catch (error) {
          return String(error).slice(0, 80);
        }
      };
    },
  };
}

const manifest = (count: number, text: (count: number) => string): Shape =>
  direct(
    count,
    (n) => CONFIG_MAP_YAML + text(n),
    (yaml) => parseManifests("a.yaml", yaml),
  );

const allocate = withEntrySteps(async (request) => allocated(request), clock);
const validate = (message: AllocationRequest): Promise<unknown> => sender(allocate, clock)(fromRequest(message, gates));
const restAllocation = (count: number, body: (count: number) => object): Shape =>
  direct(
    count,
    (n) => JSON.stringify(body(n)),
    (text) => validate(messageFromJson(AllocationRequestSchema, parseRequestJson(text)) as AllocationRequest),
  );

const extensions = createExtensionsHandler({
  admission: [agonesAdmission({ gates, version: "0.0.0" })],
  groups: [allocationGroup({ allocate, gates, clock })],
  log,
});
const review = (count: number, step: string, object: (count: number) => object): Shape => ({
  count,
  prepare: async (n) =>
    send(extensions, "POST", step, {
      apiVersion: "admission.k8s.io/v1",
      kind: "AdmissionReview",
      request: {
        uid: "1",
        kind: { group: "agones.dev", kind: "GameServer" },
        resource: { group: "agones.dev", resource: "gameservers" },
        operation: "CREATE",
        object: object(n),
      },
    }),
});

const env = (count: number): object[] => times(count, (index) => ({ name: `V${index}` }));
const ports = (count: number): object[] => times(count, (index) => ({ name: `p${index}`, containerPort: 7000 }));
const containers = (count: number): object[] => times(count, (index) => ({ name: `c${index}`, image: "a" }));
const JSON_PATCH = "json-patch+json";
const STRATEGIC = "strategic-merge-patch+json";

export const SHAPES: Readonly<Record<string, Shape>> = {
  "grpc-selectors": direct(
    90_000,
    (n) => Buffer.alloc(2 * n, "4200", "hex"),
    (bytes) => {
      checkBinaryMessage(AllocationRequestSchema, bytes);
      return validate(fromBinary(AllocationRequestSchema, bytes));
    },
  ),
  "rest-selectors": restAllocation(90_000, (n) => ({ gameServerSelectors: empties(n) })),
  "rest-invalid-labels": restAllocation(90_000, (n) => ({ metadata: { labels: keys(n, "-", "-") } })),
  "rest-expression-values": restAllocation(90_000, (n) => ({
    gameServerSelectors: [{ matchExpressions: [{ key: "a", values: times(n, String) }] }],
  })),
  "rest-list-values": restAllocation(90_000, (n) => ({ lists: { players: { addValues: times(n, String) } } })),
  "rest-invalid-values": restAllocation(90_000, (n) => ({
    gameServerSelectors: [{ matchExpressions: [{ key: "x".repeat(10 * n), values: times(n, () => "-") }] }],
  })),
  "aggregated-selectors": {
    count: 90_000,
    prepare: async (n) =>
      send(extensions, "POST", agones("gameserverallocations", "allocation.agones.dev"), {
        spec: { selectors: empties(n) },
      }),
  },
  "admission-mutate-ports": review(30_000, "/mutate", (n) => gameServer({ ports: ports(n) })),
  "admission-validate-ports": review(30_000, "/validate", (n) =>
    gameServer({ ports: ports(n), container: "x", template: { spec: { containers: containers(n) } } }),
  ),
  "admission-empty-ports": review(240_000, "/mutate", (n) => gameServer({ ports: empties(n) })),
  "admission-empty-containers": review(240_000, "/validate", (n) =>
    gameServer({ template: { spec: { containers: empties(n) } } }),
  ),
  "json-keys": create(100_000, CONFIG_MAPS, (n) => ({ metadata, data: keys(n) })),
  "json-unknown-fields": create(100_000, CONFIG_MAPS, (n) => ({ metadata, ...keys(n) })),
  "json-int64": create(60_000, CONFIG_MAPS, (n) => `{"x":[${times(n, () => "9007199254740993")}]}`),
  "json-duplicate-keys": create(10_000, CONFIG_MAPS, (n) => {
    const members = times(n, (index) => `"${index}":0,"${index}":0`);
    return `{"metadata":{"name":"a"},"${"x".repeat(10 * n)}":{${members}}}`;
  }),
  "json-owners": create(10_000, CONFIG_MAPS, (n) => ({
    metadata: {
      ...metadata,
      finalizers: times(n, (index) => `a.b/f${index}`),
      ownerReferences: times(n, (index) => ({ apiVersion: "v1", kind: "Pod", name: "a", uid: `${index}` })),
    },
  })),
  "json-empty-owners": create(240_000, CONFIG_MAPS, (n) => ({
    metadata: { ...metadata, ownerReferences: empties(n) },
  })),
  "pod-empty-containers": create(240_000, PODS, (n) => pod({ containers: empties(n) })),
  "pod-empty-variables": create(240_000, PODS, (n) => pod({ containers: [{ ...container, env: empties(n) }] })),
  "pod-containers": create(10_000, PODS, (n) => pod({ containers: containers(n) })),
  "pod-volumes": create(10_000, PODS, (n) =>
    pod({
      volumes: times(n, (index) => ({ name: `v${index}` })),
      containers: [
        { ...container, volumeMounts: times(n, (index) => ({ name: `v${index}`, mountPath: `/${index}` })) },
      ],
    }),
  ),
  "gameserver-empty-ports": create(240_000, agones("gameservers"), (n) => gameServer({ ports: empties(n) })),
  "gameserver-wrong-types": create(50_000, agones("gameservers"), (n) =>
    gameServer({ lists: { ["x".repeat(10 * n)]: { values: times(n, () => 0) } } }),
  ),
  "gameserver-unknown-fields": create(50_000, agones("gameservers"), (n) =>
    gameServer({ lists: { ["x".repeat(10 * n)]: keys(n) } }),
  ),
  "gameserver-list-values": create(50_000, agones("gameservers"), (n) =>
    gameServer({ lists: { ["x".repeat(10 * n)]: { values: times(n, () => "a") } } }),
  ),
  "gameserver-labels": create(90_000, agones("gameservers"), (n) => gameServer({}, { labels: keys(n) })),
  "protobuf-containers": create(240_000, PODS, protobufPod, "application/vnd.kubernetes.protobuf"),
  "yaml-keys": create(
    40_000,
    CONFIG_MAPS,
    (n) => `${CONFIG_MAP_YAML}data:\n${lines(n, (index) => ` k${index}: v`)}`,
    "application/yaml",
  ),
  "yaml-errors": create(200_000, CONFIG_MAPS, (n) => `[${",".repeat(n)}]`, "application/yaml"),
  "json-patch-adds": patch(10_000, JSON_PATCH, (n) => [
    { op: "add", path: "/metadata/labels", value: {} },
    ...times(n - 1, (index) => ({ op: "add", path: `/metadata/labels/k${index}`, value: "" })),
  ]),
  "merge-patch-keys": patch(90_000, "merge-patch+json", (n) => ({ metadata: { labels: keys(n) } })),
  "strategic-patch-retain-keys": patch(
    40_000,
    STRATEGIC,
    (n) => ({ metadata: { labels: { $retainKeys: Object.keys(keys(n)), ...keys(n) } } }),
    (n) => pod({}, { labels: keys(n) }),
  ),
  "strategic-patch-list": patch(
    20_000,
    STRATEGIC,
    (n) => ({ spec: { containers: [{ name: "game", env: env(n).reverse() }] } }),
    (n) => pod({ containers: [{ ...container, env: env(n) }] }),
  ),
  "apply-list": patch(
    10_000,
    "apply-patch+yaml",
    (n) => pod({ containers: [{ ...container, env: env(n) }] }, { labels: keys(n) }),
    (n) => pod({ containers: [{ ...container, env: env(n) }] }),
  ),
  "apply-long-key": patch(10_000, "apply-patch+yaml", (n) =>
    pod({ containers: [{ name: "x".repeat(10 * n), env: env(n) }] }),
  ),
  "label-selector": direct(50_000, (n) => times(n, (index) => `k${index} in (a,b)`).join(), parseLabelSelector),
  "field-selector": direct(50_000, (n) => times(n, (index) => `k${index}=a\\,b`).join(), parseFieldSelector),
  duration: direct(500_000, (n) => "1ns".repeat(n), parseDuration),
  "manifest-keys": manifest(40_000, (n) => `data:\n${lines(n, (index) => ` k${index}: v`)}`),
  "manifest-aliases": manifest(20_000, (n) => lines(n, (index) => `a${index}: &a${index} v\nb${index}: *a${index}`)),
  "manifest-merges": manifest(20_000, (n) => `a: &a {b: c}\n${lines(n, (index) => `k${index}: {<<: *a}`)}`),
  "manifest-documents": manifest(10_000, (n) => `---\n${CONFIG_MAP_YAML}`.repeat(n)),
};
