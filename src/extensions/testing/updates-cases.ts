/**
 * Which fields may change after creation, and cases in which the contract's documentation, schema and behaviour
 * disagree.
 */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { ContractCase } from "#api/meta/testing/contract-case.ts";
import { type ApiCase, create, game, merge } from "./api-case.ts";

const server = (more: JsonObject = {}) => create("GameServer", { spec: game(more) });
const set = (more: JsonObject = {}) =>
  create("GameServerSet", { spec: { replicas: 1, template: { spec: game() }, ...more } });
const fleet = (more: JsonObject = {}, spec: JsonObject = {}) =>
  create("Fleet", { spec: { template: { spec: game(spec) }, ...more } });
const rolling = (maxSurge: number | string) => ({ strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge } } });
const buffer = (bufferSize: number | string, minReplicas: number) =>
  create("FleetAutoscaler", {
    spec: { fleetName: "duel", policy: { type: "Buffer", buffer: { bufferSize, minReplicas, maxReplicas: 30 } } },
  });
const priority = { type: "Counter", key: "rooms" };

const updates: readonly ApiCase[] = [
  {
    name: "a GameServer's spec may change without validation",
    requests: [server(), merge("GameServer", { spec: { container: "nobody", health: { periodSeconds: 7 } } })],
    code: 200,
    shows: { spec: { container: "nobody", health: { periodSeconds: 7 } } },
  },
  {
    name: "a GameServer's state can be written together with its labels",
    requests: [server(), merge("GameServer", { status: { state: "Ready" }, metadata: { labels: { a: "b" } } })],
    code: 200,
    shows: { status: { state: "Ready" }, metadata: { labels: { a: "b" }, generation: 2 } },
  },
  {
    name: "a set's size, scheduling and priorities may change",
    requests: [
      set(),
      merge("GameServerSet", { spec: { replicas: 7, scheduling: "Distributed", priorities: [priority] } }),
    ],
    code: 200,
    shows: { spec: { replicas: 7, scheduling: "Distributed", priorities: [priority] } },
  },
  {
    name: "a set's template may not change",
    requests: [set(), merge("GameServerSet", { spec: { template: { spec: { container: "other" } } } })],
    code: 422,
    message: "GameServerSet template cannot be updated",
  },
  {
    name: "a Fleet's template may change",
    requests: [fleet(), merge("Fleet", { spec: { template: { spec: { health: { periodSeconds: 7 } } } } })],
    code: 200,
    shows: { spec: { template: { spec: { health: { periodSeconds: 7 } } } } },
  },
  {
    name: "a Fleet update gets the defaults",
    requests: [fleet(), merge("Fleet", { spec: { strategy: null } })],
    code: 200,
    shows: { spec: rolling("25%") },
  },
  {
    name: "a Fleet with a status gets its defaults again when it takes a manifest's spec",
    requests: [
      fleet(),
      merge("Fleet", { status: { replicas: 1 } }, "status"),
      merge("Fleet", { spec: { strategy: null, scheduling: null } }),
    ],
    code: 200,
    shows: { spec: { strategy: { type: "RollingUpdate" }, scheduling: "Packed" } },
  },
  {
    name: "a JSON patch cannot remove the strategy of a Fleet that has a status",
    requests: [
      fleet(),
      merge("Fleet", { status: { replicas: 1 } }, "status"),
      {
        method: "PATCH",
        path: "/apis/agones.dev/v1/namespaces/default/fleets/a",
        body: [
          { op: "remove", path: "/spec/strategy" },
          { op: "replace", path: "/spec/replicas", value: 3 },
        ],
      },
    ],
    code: 422,
    shows: { details: { causes: [{ reason: "FieldValueNotSupported", field: "spec.strategy.type" }] } },
  },
  {
    name: "a JSON patch that tests a stale resourceVersion returns 422 Invalid",
    requests: [
      server(),
      {
        method: "PATCH",
        path: "/apis/agones.dev/v1/namespaces/default/gameservers/a",
        body: [
          { op: "test", path: "/metadata/resourceVersion", value: "1" },
          { op: "replace", path: "/status/state", value: "Ready" },
        ],
      },
    ],
    code: 422,
    shows: { reason: "Invalid" },
  },
];

const disagreements: readonly ApiCase[] = [
  {
    name: "a Static port needs no host port",
    requests: [server({ ports: [{ portPolicy: "Static", containerPort: 7000 }] })],
    code: 201,
    without: ["spec.ports.0.hostPort"],
  },
  {
    name: "a chain entry's id has no default, so two entries without one collide",
    requests: [
      create("FleetAutoscaler", {
        spec: {
          fleetName: "duel",
          policy: {
            type: "Chain",
            chain: [1, 2].map((bufferSize) => ({ type: "Buffer", buffer: { bufferSize, maxReplicas: 30 } })),
          },
        },
      }),
    ],
    code: 422,
    message: 'spec.policy.chain: Invalid value: "": id of chain entry must be unique',
  },
  {
    name: "a maxSurge of the string 30 is accepted without a percent sign",
    requests: [fleet(rolling("30"))],
    code: 201,
    shows: { spec: { strategy: { rollingUpdate: { maxSurge: "30", maxUnavailable: "25%" } } } },
  },
  {
    name: "a buffer percentage needs its percent sign",
    requests: [buffer("30", 1)],
    code: 422,
    message: 'spec.policy.buffer.bufferSize: Invalid value: "30": bufferSize should be between 1% and 99%',
  },
  {
    name: "a minReplicas of 0 is rejected when bufferSize is a percentage",
    requests: [buffer("30%", 0)],
    code: 422,
    message: "spec.policy.buffer.minReplicas: Invalid value: 0: must be at least 1 when bufferSize is a percentage",
  },
  {
    name: "a set's priorities get no default order",
    requests: [set({ priorities: [priority] })],
    code: 201,
    shows: { spec: { priorities: [priority] } },
    without: ["spec.priorities.0.order"],
  },
  {
    name: "a Fleet's priorities get a default order",
    requests: [fleet({ priorities: [priority] })],
    code: 201,
    shows: { spec: { priorities: [{ ...priority, order: "Ascending" }] } },
  },
  {
    name: "a GameServer's players are refused without their gate",
    requests: [server({ players: { initialCapacity: 4 } })],
    code: 422,
    message: "spec.players: Forbidden: Value cannot be set unless feature flag PlayerTracking is enabled",
  },
  {
    name: "a Wasm policy is refused without its gate",
    requests: [
      create("FleetAutoscaler", {
        spec: { fleetName: "duel", policy: { type: "Wasm", wasm: { from: { url: { url: "http://a" } } } } },
      }),
    ],
    code: 422,
    message: "spec.policy.wasm: Forbidden: feature WasmAutoscaler must be enabled",
  },
  {
    name: "allocation overflow needs no gate",
    requests: [fleet({ allocationOverflow: { labels: { drain: "yes" } } })],
    code: 201,
    shows: { spec: { allocationOverflow: { labels: { drain: "yes" } } } },
  },
  {
    name: "sdkServer.logLevel is stored, and sdkServer.logging is dropped",
    requests: [server({ sdkServer: { logging: "Debug", logLevel: "Trace" } })],
    code: 201,
    shows: { spec: { sdkServer: { logLevel: "Trace" } } },
    without: ["spec.sdkServer.logging"],
  },
];

export const cases: readonly ApiCase[] = [...updates, ...disagreements];

interface GatesCase extends ContractCase {
  readonly text: string;
  readonly error: string;
}

export const gateTexts: readonly GatesCase[] = [
  {
    name: "an unknown gate is an error",
    text: "NoSuchGate=true",
    error: 'Feature Gate "NoSuchGate" is not a valid Feature Gate',
  },
];

interface SelectorCase extends ContractCase {
  readonly gates: Partial<FeatureGates>;
  /** The error paths for a selector that requires at least 5 and at most 1 free player slots. */
  readonly faults: readonly string[];
}

export const selectors: readonly SelectorCase[] = [
  { name: "a selector's players are not validated without their gate", gates: {}, faults: [] },
  {
    name: "a selector's players are validated with their gate",
    gates: { PlayerAllocationFilter: true },
    faults: ["spec.selectors[0].players.minAvailable"],
  },
];
