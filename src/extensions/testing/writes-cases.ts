/** How the API server defaults, validates and responds to writes. */
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import { type ApiCase, type ApiStep, create, game, merge } from "./api-case.ts";

const server = (spec: JsonObject = {}, more: JsonObject = {}) => create("GameServer", { spec: game(spec), ...more });
const fleet = (spec: JsonObject = {}, template: JsonObject = { spec: game() }) =>
  create("Fleet", { spec: { template, ...spec } });
const set = (spec: JsonObject = {}, template: JsonObject = { spec: game() }) =>
  create("GameServerSet", { spec: { replicas: 1, template, ...spec } });
const withCpu = (cpu: JsonValue): JsonObject => ({
  template: { spec: { containers: [{ name: "duel", image: "duel:3", resources: { limits: { cpu } } }] } },
});
const shownCpu = (cpu: string): JsonObject => ({
  template: { spec: { containers: [{ resources: { limits: { cpu } } }] } },
});
const path = (plural: string, rest = "/a") => `/apis/agones.dev/v1/namespaces/default/${plural}${rest}`;
const refused = (name: string, request: ApiStep, message: string): ApiCase => ({
  name,
  requests: [request],
  code: 422,
  message,
});
const taken = (name: string, request: ApiStep, shows: JsonObject, without?: string[]): ApiCase => ({
  name,
  requests: [request],
  code: 201,
  shows,
  without,
});

const order: readonly ApiCase[] = [
  taken(
    "unknown fields are dropped, in the template too",
    server({ future: 1, template: { spec: { containers: [{ name: "duel", image: "i", future: 1 }], future: 1 } } }),
    {},
    ["spec.future", "spec.template.spec.future", "spec.template.spec.containers.0.future"],
  ),
  taken(
    "schema defaults are applied before admission copies them",
    server({ counters: { rooms: {} }, lists: { roster: {} } }),
    {
      spec: { counters: { rooms: { count: 0, capacity: 1000 } }, lists: { roster: { capacity: 1000, values: [] } } },
      status: { counters: { rooms: { count: 0, capacity: 1000 } }, lists: { roster: { capacity: 1000, values: [] } } },
    },
  ),
  taken("schema defaults apply to fields that admission added", server(), {
    spec: { immutableReplicas: 1 },
    status: { state: "Creating", immutableReplicas: 1 },
  }),
  refused(
    "a schema error skips the validating webhook",
    server({ container: "Other", ports: [{}], template: { spec: { containers: [{ name: "a" }, { name: "b" }] } } }),
    'GameServer.agones.dev "a" is invalid: spec.container: Invalid value: "Other": spec.container in body should match',
  ),
  refused(
    "validation rejects an object that the schema accepts",
    server({ ports: [{ portPolicy: "Static" }] }),
    'GameServer.agones.dev "a" is invalid: spec.ports[0].containerPort: Required value: ContainerPort must be defined',
  ),
  taken(
    "a new Fleet's invalid status is dropped without an error",
    create("Fleet", {
      spec: { template: { spec: game() } },
      status: { replicas: "many", conditions: [{ lastTransitionTime: "now" }] },
    }),
    { spec: { scheduling: "Packed", strategy: { type: "RollingUpdate" } } },
    ["status"],
  ),
  taken("quantities are stored without surrounding whitespace", server(withCpu(" 0.5\n")), {
    spec: shownCpu("500m"),
  }),
  taken("a quantity that Kubernetes treats as canonical keeps its trailing zeros", server(withCpu("1.500")), {
    spec: shownCpu("1.500"),
  }),
  {
    name: "quantities are stored in canonical form in a GameServer",
    requests: [server(withCpu(1))],
    code: 201,
    shows: { spec: shownCpu("1") },
  },
  taken("quantities are stored in canonical form for half a core", server(withCpu(0.5)), {
    spec: shownCpu("500m"),
  }),
  taken("quantities are stored in canonical form in a Fleet", fleet({}, { spec: game(withCpu("1000m")) }), {
    spec: { template: { spec: shownCpu("1") } },
  }),
  taken("quantities are stored in canonical form in a set", set({}, { spec: game(withCpu(2)) }), {
    spec: { template: { spec: shownCpu("2") } },
  }),
  {
    name: "quantities are stored in canonical form on a Fleet update",
    requests: [fleet(), merge("Fleet", { spec: { template: { spec: withCpu(3) } } })],
    code: 200,
    shows: { spec: { template: { spec: shownCpu("3") } } },
  },
];

const belowMinimumOnCreate = (name: string, spec: JsonObject, message: string) => refused(name, server(spec), message);
const belowMinimumOnUpdate = (name: string, change: JsonObject, message: string): ApiCase => ({
  name,
  requests: [server(), merge("GameServer", change)],
  code: 422,
  message,
});

const zeroValues = { container: "", sdkServer: { grpcPort: 0 }, health: { failureThreshold: 0 } };

const values: readonly ApiCase[] = [
  belowMinimumOnUpdate(
    "an empty container name is rejected on update",
    { spec: { container: "" } },
    "spec.container in body should match",
  ),
  taken("defaulted fields may be empty or 0 in a new server", server(zeroValues, { status: { state: "" } }), {
    spec: { container: "duel", sdkServer: { grpcPort: 9357 }, health: { failureThreshold: 3 } },
    status: { state: "Creating" },
  }),
  belowMinimumOnCreate(
    "a container port of 0 is rejected",
    { ports: [{ containerPort: 0 }] },
    "spec.ports[0].containerPort in body should be greater than or equal to 1",
  ),
  belowMinimumOnCreate(
    "a host port of 0 is rejected",
    { ports: [{ portPolicy: "Static", containerPort: 1, hostPort: 0 }] },
    "spec.ports[0].hostPort in body should be greater than or equal to 1",
  ),
  belowMinimumOnUpdate(
    "an SDK port of 0 is rejected on update",
    { spec: { sdkServer: { grpcPort: 0, httpPort: 0 } } },
    "spec.sdkServer.grpcPort in body should be greater than or equal to 1",
  ),
  belowMinimumOnUpdate(
    "a failure threshold of 0 is rejected on update",
    { spec: { health: { failureThreshold: 0 } } },
    "spec.health.failureThreshold in body should be greater than or equal to 1",
  ),
  belowMinimumOnUpdate(
    "an empty state is rejected on update",
    { status: { state: "" } },
    'status.state: Unsupported value: ""',
  ),
  taken(
    "null is accepted for nullable fields",
    server(
      { ports: null, players: null, counters: null, lists: null },
      { status: { ports: null, addresses: null, reservedUntil: null, players: null } },
    ),
    { spec: { ports: null, players: null } },
  ),
  taken("64-bit integers are exact", server({ counters: { rooms: { capacity: 9223372036854775807n } } }), {
    spec: { counters: { rooms: { capacity: 9223372036854775807n } } },
    status: { counters: { rooms: { capacity: 9223372036854775807n } } },
  }),
  taken("an int-or-string field keeps its type", fleet(rolling("5", 5)), {
    spec: rolling("5", 5),
  }),
  refused(
    "a time must be in RFC 3339 format",
    server({}, { status: { reservedUntil: "" } }),
    "status.reservedUntil in body must be of type date-time",
  ),
  refused(
    "list values must be unique",
    server({ lists: { roster: { values: ["a", "b", "a"] } } }),
    'spec.lists[roster].values[2]: Duplicate value: "a"',
  ),
];

function rolling(maxSurge: JsonValue, maxUnavailable: JsonValue): JsonObject {
  return { strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge, maxUnavailable } } };
}

const long = "y".repeat(64);

const kinds: readonly ApiCase[] = [
  taken("a new server keeps an explicit state", server({}, { status: { state: "Ready" } }), {
    status: { state: "Ready" },
  }),
  refused(
    "an unknown state is rejected with the list of supported states",
    server({}, { status: { state: "Waiting" } }),
    'status.state: Unsupported value: "Waiting": supported values: "PortAllocation", "Creating", "Starting", "Scheduled", "RequestReady", "Ready", "Shutdown", "Error", "Unhealthy", "Reserved", "Allocated"',
  ),
  {
    name: "a GameServer has no status subresource",
    requests: [server(), merge("GameServer", { status: { state: "Ready" } }, "status")],
    code: 404,
  },
  {
    name: "a GameServer's scale is 1",
    requests: [server(), { method: "GET", path: path("gameservers", "/a/scale") }],
    code: 200,
    shows: { kind: "Scale", spec: { replicas: 1 }, status: { replicas: 1 } },
    without: ["status.selector"],
  },
  {
    name: "a patch of a Fleet's scale subresource returns a Scale with the new replicas",
    requests: [fleet({ replicas: 2 }), merge("Fleet", { spec: { replicas: 5 } }, "scale")],
    code: 200,
    shows: { kind: "Scale", spec: { replicas: 5 } },
    without: ["status.selector"],
  },
  {
    name: "a status write ignores an invalid spec change in the same patch",
    requests: [fleet(), merge("Fleet", { spec: { strategy: null }, status: { replicas: 3 } }, "status")],
    code: 200,
    shows: { spec: rolling("25%", "25%"), status: { replicas: 3 } },
  },
  refused(
    "a GameServer without a spec is rejected",
    create("GameServer", {}),
    'GameServer.agones.dev "a" is invalid: spec: Required value',
  ),
  taken(
    "a set gets only its schema's defaults",
    set({}, { spec: game({ ports: [{ containerPort: 7 }], counters: { rooms: {} } }) }),
    { spec: { template: { spec: { counters: { rooms: { count: 0, capacity: 1000 } }, immutableReplicas: 1 } } } },
    ["spec.scheduling", "spec.template.spec.health", "spec.template.spec.ports.0.protocol", "metadata.annotations"],
  ),
  taken(
    "a Fleet's template is stored as written",
    fleet({}, { spec: game({ ports: [{ containerPort: 7 }] }) }),
    { spec: { replicas: 0, scheduling: "Packed", ...rolling("25%", "25%") } },
    ["spec.template.spec.scheduling", "spec.template.spec.ports.0.protocol", "spec.template.spec.container"],
  ),
  refused(
    "a label value of 64 characters in a Fleet's template is refused with its field",
    fleet({}, { metadata: { labels: { mode: long } }, spec: game() }),
    `Fleet.agones.dev "a" is invalid: spec.template.metadata.labels: Invalid value: "${long}": must be no more than 63 characters`,
  ),
  {
    name: "a Fleet's name of 64 bytes is refused with its field",
    requests: [{ ...fleet(), body: { ...(fleet().body as JsonObject), metadata: { name: "n".repeat(64) } } }],
    code: 422,
    message: `Fleet.agones.dev "${"n".repeat(64)}" is invalid: metadata.name: Too long: may not be more than 63 bytes`,
    shows: { details: { causes: [{ reason: "FieldValueTooLong", field: "metadata.name" }] } },
  },
  {
    name: "unknown template fields are dropped on update too",
    requests: [fleet(), merge("Fleet", { spec: { template: { spec: { template: { spec: { future: 1 } } } } } })],
    code: 200,
    without: ["spec.template.spec.template.spec.future"],
  },
];

const ALLOCATIONS = "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations";
const allocate = (body: JsonValue): ApiStep => ({ method: "POST", path: ALLOCATIONS, body });
const GSA = { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation" };

/** No server matches anything. */
const allocations: readonly ApiCase[] = [
  {
    name: "allocation discovery lists one resource, which supports only create",
    requests: [{ method: "GET", path: "/apis/allocation.agones.dev/v1" }],
    code: 200,
    shows: {
      kind: "APIResourceList",
      resources: [
        {
          name: "gameserverallocations",
          singularName: "gameserverallocation",
          namespaced: true,
          kind: "GameServerAllocation",
          verbs: ["create"],
          shortNames: ["gsa"],
        },
      ],
    },
  },
  {
    name: "a request returns 201 even if no server is found, with the namespace of the path",
    requests: [allocate({ ...GSA, metadata: { namespace: "elsewhere" }, spec: {} })],
    code: 201,
    shows: {
      metadata: { namespace: "default", creationTimestamp: "2030-01-01T00:00:00Z" },
      status: { state: "UnAllocated", gameServerName: "", source: "" },
    },
  },
  {
    name: "an allocation request with an unknown field is accepted",
    requests: [allocate({ ...GSA, spec: { future: 1 } })],
    code: 201,
    shows: { status: { state: "UnAllocated" } },
  },
  {
    name: "an invalid request returns 422",
    requests: [allocate({ ...GSA, spec: { scheduling: "wrong" } })],
    code: 422,
    message:
      'GameServerAllocation.allocation.agones.dev "" is invalid: spec.scheduling: Unsupported value: "wrong": supported values: "Packed", "Distributed"',
  },
  {
    name: "a GET of gameserverallocations returns 405",
    requests: [{ method: "GET", path: ALLOCATIONS }],
    code: 405,
    message: "Method not supported",
  },
  {
    name: "a multi-cluster request fails without a policy",
    requests: [allocate({ ...GSA, spec: { multiClusterSetting: { enabled: true } } })],
    code: 500,
    message: "no multi-cluster allocation policy is specified",
  },
];

export const cases: readonly ApiCase[] = [...order, ...values, ...kinds, ...allocations];
