/** Expected schema keywords, names and printer columns of the CRDs. */
import type { ContractCase } from "../../meta/testing/contract-case.ts";

type StoredKind = "GameServer" | "GameServerSet" | "Fleet" | "FleetAutoscaler" | "GameServerAllocationPolicy";

interface SchemaCase extends ContractCase {
  readonly kind: StoredKind;
  /** Dots select properties, `[]` array items and `{}` map values. */
  readonly path: string;
  /** Keywords with their exact values; `undefined` is absent. */
  readonly expectedKeywords: Readonly<Record<string, unknown>>;
}

const integer = { type: "integer" };
const int32 = { ...integer, format: "int32" };
const port = { ...int32, minimum: 1, maximum: 65535 };
const count = { ...int32, minimum: 0 };
// The maximum exceeds int32 by one, so the format is omitted: an API server would otherwise reject every value.
const seconds = { ...integer, format: undefined, minimum: 0, maximum: 2147483648 };
const text = { type: "string" };
const time = { ...text, format: "date-time", nullable: true };
const nullable = { nullable: true };
const alwaysOne = { ...int32, minimum: 1, maximum: 1, default: 1 };
const scheduling = { ...text, enum: ["Packed", "Distributed"], default: undefined };
const states = [
  ..."PortAllocation Creating Starting Scheduled RequestReady Ready Shutdown Error".split(" "),
  ..."Unhealthy Reserved Allocated".split(" "),
];
const amount = { ...integer, format: "int64", minimum: 0 };

type Expectation = readonly [path: string, expectedKeywords: SchemaCase["expectedKeywords"]];
const rows = (kind: StoredKind, all: readonly Expectation[]): readonly SchemaCase[] =>
  all.map(([path, expectedKeywords]) => ({ name: `${kind} ${path}`, kind, path, expectedKeywords }));

const maps = (base: string): readonly Expectation[] => [
  [`${base}counters`, { type: "object", nullable: true, maxProperties: 1000 }],
  [`${base}counters{}.count`, { ...amount, default: 0 }],
  [`${base}counters{}.capacity`, { ...amount, default: 1000, maximum: undefined }],
  [`${base}lists`, { type: "object", nullable: true, maxProperties: 1000 }],
  [`${base}lists{}.capacity`, { ...amount, maximum: 1000, default: 1000 }],
  [`${base}lists{}.values`, { type: "array", "x-kubernetes-list-type": "set", maxItems: 1000, default: [] }],
];

const serverSpec: readonly Expectation[] = [
  ["", { required: ["template"] }],
  ["container", { ...text, minLength: 0, maxLength: 63, pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" }],
  ["ports", { type: "array", nullable: true, maxItems: undefined }],
  ["ports[].name", { ...text, maxLength: undefined }],
  ["ports[].range", text],
  ["ports[].portPolicy", { ...text, enum: ["Dynamic", "Static", "Passthrough", "None"], default: undefined }],
  ["ports[].container", text],
  ["ports[].containerPort", port],
  ["ports[].hostPort", port],
  ["ports[].protocol", { ...text, enum: ["UDP", "TCP", "TCPUDP"] }],
  ["health.disabled", { type: "boolean" }],
  ["health.initialDelaySeconds", seconds],
  ["health.periodSeconds", seconds],
  ["health.failureThreshold", { ...seconds, minimum: 1 }],
  ["scheduling", scheduling],
  ["sdkServer.logLevel", { ...text, enum: ["Error", "Info", "Debug", "Trace"] }],
  ["sdkServer.grpcPort", port],
  ["sdkServer.httpPort", port],
  ["players", nullable],
  ["players.initialCapacity", amount],
  ...maps(""),
  ["eviction.safe", { ...text, enum: ["Always", "OnUpgrade", "Never"] }],
  ["immutableReplicas", alwaysOne],
];
const below = (base: string, all: readonly Expectation[]): readonly Expectation[] =>
  all.map(([path, expectedKeywords]) => [path === "" ? base : `${base}.${path}`, expectedKeywords]);

const gameServer: readonly SchemaCase[] = [
  ...rows("GameServer", [["", { required: ["spec"] }], ...below("spec", serverSpec)]),
  ...rows("Fleet", below("spec.template.spec", serverSpec)),
  ...rows("GameServerSet", below("spec.template.spec", serverSpec)),
  ...rows("GameServer", [
    ["status", { required: undefined }],
    ["status.state", { ...text, enum: states }],
    ["status.ports", { type: "array", nullable: true }],
    ["status.ports[].port", { ...int32, minimum: undefined }],
    ["status.address", text],
    ["status.addresses", { type: "array", nullable: true }],
    ["status.addresses[].type", { ...text, enum: undefined }],
    ["status.nodeName", text],
    ["status.reservedUntil", time],
    ["status.players", nullable],
    ["status.players.count", { ...integer, minimum: undefined }],
    ["status.players.ids", { type: "array", nullable: true }],
    ...maps("status."),
    ["status.eviction.safe", { ...text, enum: ["Always", "OnUpgrade", "Never"] }],
    ["status.immutableReplicas", alwaysOne],
  ]),
];

const POD = "spec.template.spec";
const podTemplates: readonly SchemaCase[] = [
  ...rows("GameServer", [
    ["spec.template", { type: "object", "x-kubernetes-preserve-unknown-fields": undefined }],
    ["spec.template.metadata.creationTimestamp", { ...time }],
    [POD, { required: ["containers"] }],
    [
      `${POD}.containers`,
      { type: "array", "x-kubernetes-list-type": undefined, "x-kubernetes-patch-strategy": undefined },
    ],
    [`${POD}.containers[]`, { required: ["name"] }],
    [`${POD}.initContainers[]`, { required: ["name"] }],
    [`${POD}.ephemeralContainers[]`, { required: ["name"] }],
    [`${POD}.containers[].ports[].protocol`, { ...text, default: undefined }],
    [`${POD}.containers[].resources.limits`, { type: "object" }],
    [`${POD}.containers[].resources.limits{}`, text],
    [`${POD}.overhead{}`, text],
    [
      `${POD}.containers[].livenessProbe.httpGet.port`,
      { type: undefined, format: undefined, "x-kubernetes-int-or-string": true },
    ],
    [
      `${POD}.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution`,
      { "x-kubernetes-map-type": "atomic" },
    ],
  ]),
  ...rows("Fleet", [
    ["spec.template.metadata.labels{}", text],
    ["spec.template.metadata.finalizers", { type: "array" }],
    ["spec.template.metadata.creationTimestamp", { ...time }],
  ]),
];

const overflow: readonly Expectation[] = [
  ["spec.allocationOverflow", { type: "object", nullable: true }],
  ["spec.allocationOverflow.labels{}", text],
  ["spec.allocationOverflow.annotations{}", text],
];
const priorities: readonly Expectation[] = [
  ["spec.priorities", { type: "array", nullable: true }],
  ["spec.priorities[].type", { ...text, enum: ["Counter", "List"] }],
  ["spec.priorities[].key", text],
];
const order = { ...text, enum: ["Ascending", "Descending"] };
const totals: readonly Expectation[] = [
  ["status.replicas", count],
  ["status.readyReplicas", count],
  ["status.reservedReplicas", count],
  ["status.allocatedReplicas", count],
  ["status.players", nullable],
  ["status.players.count", { ...integer, minimum: 0 }],
  ["status.counters", { nullable: true, maxProperties: 1000 }],
  ["status.counters{}.count", { ...amount, default: 0 }],
  ["status.counters{}.allocatedCapacity", { ...amount, default: undefined }],
  ["status.lists", { nullable: true, maxProperties: 1000 }],
  ["status.conditions", { "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["type"] }],
  ["status.conditions[].status", { ...text, enum: ["True", "False", "Unknown"] }],
];

const replicated: readonly SchemaCase[] = [
  ...rows("GameServerSet", [
    ["", { required: undefined }],
    ["spec", { required: ["replicas", "template"] }],
    ["spec.replicas", { ...count, default: undefined }],
    ["spec.template", { required: ["spec"] }],
    ["spec.scheduling", scheduling],
    ...overflow,
    ...priorities,
    ["spec.priorities[].order", { ...order, default: undefined }],
    ...totals,
    ["status.shutdownReplicas", count],
  ]),
  ...rows("Fleet", [
    ["", { required: undefined }],
    ["spec", { required: ["template"] }],
    ["spec.replicas", { ...count, default: undefined }],
    ["spec.template", { required: ["spec"] }],
    ["spec.strategy.type", { ...text, enum: ["Recreate", "RollingUpdate"] }],
    ["spec.strategy.rollingUpdate", nullable],
    ["spec.strategy.rollingUpdate.maxSurge", { type: undefined, "x-kubernetes-int-or-string": true }],
    ["spec.strategy.rollingUpdate.maxUnavailable", { type: undefined, "x-kubernetes-int-or-string": true }],
    ["spec.scheduling", scheduling],
    ...overflow,
    ...priorities,
    ["spec.priorities[].order", { ...order, default: "Ascending" }],
    ...totals,
  ]),
];

const others: readonly SchemaCase[] = [
  ...rows("FleetAutoscaler", [
    ["spec", { required: ["fleetName", "policy"] }],
    ["spec.fleetName", { ...text, minLength: 1, maxLength: 63, pattern: "^[a-z0-9]([-\\.a-z0-9]*[a-z0-9])?$" }],
    ["spec.policy", { required: ["type"] }],
    ["spec.policy.buffer", { nullable: true, required: ["maxReplicas"] }],
    ["spec.policy.buffer.maxReplicas", { ...int32, minimum: 1 }],
    ["spec.policy.buffer.minReplicas", count],
    ["spec.policy.buffer.bufferSize", { type: undefined, "x-kubernetes-int-or-string": true }],
    ["spec.policy.counter", { nullable: true, required: ["key", "maxCapacity", "bufferSize"] }],
    ["spec.policy.counter.maxCapacity", { ...amount, minimum: 1 }],
    ["spec.policy.list.minCapacity", amount],
    ["spec.policy.webhook.service", { required: ["namespace", "name"] }],
    ["spec.policy.webhook.caBundle", { ...text, format: "byte" }],
    ["spec.policy.schedule", { nullable: true, required: ["policy"] }],
    ["spec.policy.chain", { type: "array", nullable: true }],
    ["spec.policy.chain[]", { nullable: true, required: ["type"] }],
    ["spec.policy.wasm.function", { ...text, default: "scale" }],
    ["spec.policy.wasm.from", { required: ["url"] }],
    ["spec.policy.wasm.hash", { ...text, pattern: "^[a-fA-F0-9]{64}$" }],
    ["spec.sync", { required: ["type"] }],
    ["spec.sync.type", { ...text, enum: ["FixedInterval"] }],
    ["spec.sync.fixedInterval", { nullable: true, required: ["seconds"] }],
    ["spec.sync.fixedInterval.seconds", { ...int32, minimum: 0, exclusiveMinimum: true }],
    ["status.lastScaleTime", time],
    ["status.lastAppliedPolicy", { ...text, default: "" }],
    ["status.conditions[].reason", { minLength: 1, maxLength: 1024 }],
  ]),
  ...rows("GameServerAllocationPolicy", [
    ["", { required: undefined }],
    ["spec", { required: ["priority", "weight"] }],
    ["spec.priority", count],
    ["spec.weight", amount],
    ["spec.connectionInfo", { required: ["namespace"] }],
    ["spec.connectionInfo.allocationEndpoints", { type: "array", minItems: 1 }],
    ["spec.connectionInfo.serverCa", { ...text, format: "byte" }],
  ]),
];

export const schemas: readonly SchemaCase[] = [...gameServer, ...podTemplates, ...replicated, ...others];

interface DefinitionCase extends ContractCase {
  readonly name: string;
  readonly group: string;
  readonly kind: StoredKind;
  readonly singular?: string;
  readonly shortNames: readonly string[];
  readonly subresources?: object;
}

const scaled = {
  status: {},
  scale: {
    specReplicasPath: ".spec.replicas",
    statusReplicasPath: ".status.replicas",
    labelSelectorPath: ".status.labelSelector",
  },
};
const constant = { specReplicasPath: ".spec.immutableReplicas", statusReplicasPath: ".status.immutableReplicas" };
const agones = { group: "agones.dev" };

/** The Agones CRDs, named by their plurals. */
export const definitions: readonly DefinitionCase[] = [
  {
    ...agones,
    name: "gameservers",
    kind: "GameServer",
    singular: "gameserver",
    shortNames: ["gs"],
    subresources: { scale: constant },
  },
  {
    ...agones,
    name: "gameserversets",
    kind: "GameServerSet",
    singular: "gameserverset",
    shortNames: ["gss", "gsset"],
    subresources: scaled,
  },
  { ...agones, name: "fleets", kind: "Fleet", singular: "fleet", shortNames: ["flt"], subresources: scaled },
  {
    name: "fleetautoscalers",
    group: "autoscaling.agones.dev",
    kind: "FleetAutoscaler",
    singular: "fleetautoscaler",
    shortNames: ["fas"],
    subresources: { status: {} },
  },
  {
    name: "gameserverallocationpolicies",
    group: "multicluster.agones.dev",
    kind: "GameServerAllocationPolicy",
    shortNames: ["gsap"],
  },
];

interface ColumnsCase extends ContractCase {
  readonly kind: StoredKind;
  /** Name, type and path of each. */
  readonly columns: readonly string[];
}

const replicatedColumns = [
  "Scheduling string .spec.scheduling",
  "Desired integer .spec.replicas",
  "Current integer .status.replicas",
  "Allocated integer .status.allocatedReplicas",
  "Ready integer .status.readyReplicas",
  "Age date .metadata.creationTimestamp",
];
const columnsOf = (kind: StoredKind, columns: readonly string[]): ColumnsCase => ({
  name: `${kind} has the expected printer columns`,
  kind,
  columns,
});

export const columns: readonly ColumnsCase[] = [
  columnsOf("GameServer", [
    "State string .status.state",
    "Address string .status.address",
    "Port string .status.ports[0].port",
    "Node string .status.nodeName",
    "Age date .metadata.creationTimestamp",
  ]),
  columnsOf("GameServerSet", replicatedColumns),
  columnsOf("Fleet", [...replicatedColumns, "Rollout string .status.rollout.phase"]),
  columnsOf("FleetAutoscaler", []),
  columnsOf("GameServerAllocationPolicy", [
    "Age date .metadata.creationTimestamp",
    "Cluster string .spec.connectionInfo.clusterName",
    "Priority integer .spec.priority",
    "Weight integer .spec.weight",
    "Endpoint string .spec.connectionInfo.allocationEndpoints[0]",
  ]),
];
