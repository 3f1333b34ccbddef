/** API server cases for FleetAutoscalers and GameServerAllocationPolicies. */
import type { JsonObject } from "#api/meta/json.ts";
import { type ApiCase, create, merge } from "./api-case.ts";

const buffer: JsonObject = { type: "Buffer", buffer: { bufferSize: 3, maxReplicas: 30 } };
const fas = (policy: JsonObject, spec: JsonObject = {}) =>
  create("FleetAutoscaler", { spec: { fleetName: "duel", policy, ...spec } });

const taken = (name: string, policy: JsonObject, shows: JsonObject = {}): ApiCase => ({
  name,
  requests: [fas(policy)],
  code: 201,
  shows,
});
const refused = (name: string, policy: JsonObject, message: string, spec?: JsonObject): ApiCase => ({
  name,
  requests: [fas(policy, spec)],
  code: 422,
  message,
});

const schedule = (inner: JsonObject, more: JsonObject = {}): JsonObject => ({
  type: "Schedule",
  schedule: { policy: inner, ...more },
});
const chain = (...chain: (JsonObject | null)[]): JsonObject => ({ type: "Chain", chain });
const off = { ScheduledAutoscaler: false };
const types = '"Buffer", "Webhook", "Counter", "List", "Wasm"';
const wasm = { WasmAutoscaler: true };
const from = { url: { url: "http://files.example.net/scaler.wasm" } };

const fields: readonly ApiCase[] = [
  taken("a minimal autoscaler gets its defaults", buffer, {
    spec: { sync: { type: "FixedInterval", fixedInterval: { seconds: 30 } } },
  }),
  {
    name: "an autoscaler without a spec is rejected with its missing fields",
    requests: [create("FleetAutoscaler", {})],
    code: 422,
    message: "spec.fleetName: Required value, spec.policy: Required value",
  },
  refused("a fleet's name must not be empty", buffer, "spec.fleetName in body should be at least 1 chars long", {
    fleetName: "",
  }),
  refused("an invalid fleet name is rejected", buffer, "spec.fleetName in body should match", { fleetName: "Duel" }),
  {
    name: "a fleet's name may hold dots",
    requests: [fas(buffer, { fleetName: "duel.eu" })],
    code: 201,
  },
  refused("a policy requires a type", { buffer: buffer.buffer ?? null }, "spec.policy.type: Required value"),
  refused(
    "an unknown policy type is rejected",
    { type: "Guess" },
    `spec.policy.type: Unsupported value: "Guess": supported values: ${types}, "Schedule", "Chain"`,
  ),
  refused(
    "a buffer requires maxReplicas",
    { type: "Buffer", buffer: {} },
    "spec.policy.buffer.maxReplicas: Required value",
  ),
  refused(
    "a maxReplicas of 0 is rejected",
    { type: "Buffer", buffer: { bufferSize: 1, maxReplicas: 0 } },
    "spec.policy.buffer.maxReplicas in body should be greater than or equal to 1",
  ),
  refused(
    "a counter policy requires a key, maxCapacity and bufferSize",
    { type: "Counter", counter: {} },
    "spec.policy.counter.key: Required value, spec.policy.counter.maxCapacity: Required value, spec.policy.counter.bufferSize: Required value",
  ),
  taken(
    "an int64 maxCapacity is stored exactly",
    { type: "List", list: { key: "roster", bufferSize: 5, minCapacity: 5, maxCapacity: 9223372036854775807n } },
    { spec: { policy: { list: { maxCapacity: 9223372036854775807n } } } },
  ),
  refused(
    "a service requires a name and a namespace",
    { type: "Webhook", webhook: { service: {} } },
    "spec.policy.webhook.service.namespace: Required value, spec.policy.webhook.service.name: Required value",
  ),
  refused(
    "a caBundle that is not base64 is rejected",
    { type: "Webhook", webhook: { url: "https://a", caBundle: "%" } },
    "spec.policy.webhook.caBundle in body must be of type byte",
  ),
  {
    name: "a Wasm module's function defaults to scale",
    gates: wasm,
    requests: [fas({ type: "Wasm", wasm: { from } })],
    code: 201,
    shows: { spec: { policy: { wasm: { function: "scale", from } } } },
  },
  refused("a Wasm module requires a source", { type: "Wasm", wasm: {} }, "spec.policy.wasm.from: Required value"),
  refused(
    "a Wasm hash that is not 64 hexadecimal digits is rejected",
    { type: "Wasm", wasm: { from, hash: "ab" } },
    "spec.policy.wasm.hash in body should match '^[a-fA-F0-9]{64}$'",
  ),
  refused("an unknown sync type is rejected", buffer, 'spec.sync.type: Unsupported value: "Cron"', {
    sync: { type: "Cron" },
  }),
  refused(
    "a negative sync interval is rejected",
    buffer,
    "spec.sync.fixedInterval.seconds in body should be greater than 0",
    {
      sync: { type: "FixedInterval", fixedInterval: { seconds: -1 } },
    },
  ),
  {
    name: "an interval of 0 takes the default",
    requests: [fas(buffer, { sync: { type: "FixedInterval", fixedInterval: { seconds: 0 } } })],
    code: 201,
    shows: { spec: { sync: { fixedInterval: { seconds: 30 } } } },
  },
  taken("a policy with an unknown field is accepted", { ...buffer, future: 1 }),
  taken("fields of other policy types may be present or null", {
    ...buffer,
    webhook: null,
    list: null,
    chain: null,
  }),
];

const nesting: readonly ApiCase[] = [
  taken("a schedule may contain a Buffer policy", schedule(buffer)),
  taken("a chain may contain a schedule and a Buffer policy", chain({ id: "a", ...schedule(buffer) }, buffer)),
  refused(
    "a schedule cannot contain a schedule",
    schedule(schedule(buffer)),
    `spec.policy.schedule.policy.type: Unsupported value: "Schedule": supported values: ${types}`,
  ),
  refused(
    "a schedule cannot contain a chain",
    schedule(chain()),
    'spec.policy.schedule.policy.type: Unsupported value: "Chain"',
  ),
  refused(
    "a chain cannot contain a chain",
    chain({ id: "a", ...chain() }),
    `spec.policy.chain[0].type: Unsupported value: "Chain": supported values: ${types}, "Schedule"`,
  ),
  refused(
    "a schedule requires a policy",
    { type: "Schedule", schedule: {} },
    "spec.policy.schedule.policy: Required value",
  ),
  refused("a chain entry requires a type", chain({ id: "a" }), "spec.policy.chain[0].type: Required value"),
  refused(
    "a null chain entry is rejected",
    chain(null),
    "spec.policy.chain[0]: Required value: valid policy is missing",
  ),
  {
    name: "a Schedule policy is rejected without its gate",
    gates: off,
    requests: [fas(schedule(buffer))],
    code: 422,
    message: `spec.policy.type: Unsupported value: "Schedule": supported values: ${types}`,
  },
  {
    name: "schedule and chain fields are dropped without their gate",
    gates: off,
    requests: [fas({ ...buffer, schedule: { policy: buffer }, chain: [] })],
    code: 201,
    shows: { spec: { policy: buffer } },
    without: ["spec.policy.schedule", "spec.policy.chain"],
  },
];

const statuses: readonly ApiCase[] = [
  {
    name: "the status has a last applied policy, which is initially empty",
    requests: [
      fas(buffer),
      merge("FleetAutoscaler", { status: { currentReplicas: 3, lastScaleTime: null } }, "status"),
    ],
    code: 200,
    shows: { status: { currentReplicas: 3, lastAppliedPolicy: "" } },
  },
  {
    name: "the status is written only through its subresource",
    requests: [fas(buffer), merge("FleetAutoscaler", { status: { ableToScale: true } })],
    code: 200,
    without: ["status"],
  },
  {
    name: "a status write does not increment the generation",
    requests: [fas(buffer), merge("FleetAutoscaler", { status: { ableToScale: true } }, "status")],
    code: 200,
    shows: { metadata: { generation: 1 }, status: { ableToScale: true } },
  },
  {
    name: "a spec change increments the generation",
    requests: [fas(buffer), merge("FleetAutoscaler", { spec: { fleetName: "other" } })],
    code: 200,
    shows: { metadata: { generation: 2 } },
  },
  {
    name: "an update gets the same defaults as a create",
    requests: [fas(buffer), merge("FleetAutoscaler", { spec: { sync: null } })],
    code: 200,
    shows: { spec: { sync: { type: "FixedInterval", fixedInterval: { seconds: 30 } } } },
  },
  {
    name: "an update is validated like a create",
    requests: [fas(buffer), merge("FleetAutoscaler", { spec: { policy: { buffer: { bufferSize: 31 } } } })],
    code: 422,
    message:
      'FleetAutoscaler.autoscaling.agones.dev "a" is invalid: spec.policy.buffer.maxReplicas: Invalid value: 30: maxReplicas should be bigger than or equal to bufferSize',
  },
];

const times: readonly ApiCase[] = [
  taken(
    "times of a schedule are stored in UTC",
    schedule(buffer, { between: { start: "2030-05-01T02:00:00+02:00", end: null } }),
    { spec: { policy: { schedule: { between: { start: "2030-05-01T00:00:00Z" } } } } },
  ),
  {
    name: "an empty end time is rejected",
    requests: [fas(schedule(buffer, { between: { end: "" } }))],
    code: 500,
    message:
      'error unmarshalling FleetAutoscaler json after schema validation: spec.policy.schedule.between.end: "" is not an RFC 3339 timestamp',
  },
];

const policy = (spec: JsonObject) => create("GameServerAllocationPolicy", { spec });
const minimalPolicy = { priority: 1, weight: 100 };

const allocationPolicies: readonly ApiCase[] = [
  {
    name: "an allocation policy with only priority and weight is accepted",
    requests: [policy(minimalPolicy)],
    code: 201,
    shows: { spec: minimalPolicy },
  },
  {
    name: "priority and weight are required",
    requests: [policy({})],
    code: 422,
    message: "[spec.priority: Required value, spec.weight: Required value]",
  },
  {
    name: "priority and weight must not be negative",
    requests: [policy({ priority: -1, weight: -1 })],
    code: 422,
    message: "spec.weight in body should be greater than or equal to 0",
  },
  {
    name: "an int64 weight is stored exactly",
    requests: [policy({ priority: 0, weight: 9223372036854775807n })],
    code: 201,
    shows: { spec: { weight: 9223372036854775807n } },
  },
  {
    name: "a connection requires a namespace",
    requests: [policy({ ...minimalPolicy, connectionInfo: {} })],
    code: 422,
    message: "spec.connectionInfo.namespace: Required value",
  },
  {
    name: "endpoints must not be empty",
    requests: [policy({ ...minimalPolicy, connectionInfo: { namespace: "games", allocationEndpoints: [] } })],
    code: 422,
    message: "spec.connectionInfo.allocationEndpoints in body should have at least 1 items",
  },
  {
    name: "a serverCa that is not base64 is rejected",
    requests: [policy({ ...minimalPolicy, connectionInfo: { namespace: "games", serverCa: "%" } })],
    code: 422,
    message: "spec.connectionInfo.serverCa in body must be of type byte",
  },
  {
    name: "an allocation policy has no status or defaults",
    requests: [create("GameServerAllocationPolicy", { spec: minimalPolicy, status: { ready: true } })],
    code: 201,
    shows: { spec: minimalPolicy },
    without: ["status", "spec.connectionInfo"],
  },
  {
    name: "an allocation policy's priority and connectionInfo can be updated",
    requests: [
      policy(minimalPolicy),
      merge("GameServerAllocationPolicy", { spec: { priority: 7, connectionInfo: { namespace: "b" } } }),
    ],
    code: 200,
    shows: { spec: { priority: 7, weight: 100, connectionInfo: { namespace: "b" } } },
  },
];

export const cases: readonly ApiCase[] = [...fields, ...nesting, ...statuses, ...times, ...allocationPolicies];
