/** Cases for the defaults of a new GameServer and a new Fleet. */
import type { ContractCase, Members } from "../../meta/testing/contract-case.ts";
import type { FeatureGates } from "../feature-gates.ts";
import type { FleetSpec } from "../fleet/fleet.ts";
import type { GameServer, GameServerPort, Health } from "../gameserver/gameserver.ts";
import { duel, manifest } from "./gameserver-fixture.ts";

interface DefaultsCase extends ContractCase {
  readonly given: GameServer;
  readonly gates?: Partial<FeatureGates>;
  /** Expected fields after defaulting. */
  readonly expectedFields: Members;
}

const two = { spec: { containers: [duel, { name: "log-tail" }] } };
const withPorts = (...ports: readonly GameServerPort[]) => manifest({ ports, template: two, container: "duel" });
const health = (given: Health, expectedFields: Health): Pick<DefaultsCase, "given" | "expectedFields"> => ({
  given: manifest({ health: given }),
  expectedFields: { "spec.health": expectedFields },
});
const port = { portPolicy: "Dynamic", range: "default", protocol: "UDP", container: "duel" } as const;
const annotated = (value: string) => ({
  metadata: { annotations: { "cluster-autoscaler.kubernetes.io/safe-to-evict": value } },
  spec: { containers: [duel] },
});
const counters = { rooms: { count: 1n, capacity: 2n } };
const lists = { players: { capacity: 3n, values: ["a"] } };
const sdk = { grpcPort: 9357, httpPort: 9358, logLevel: "Info" };

const metadataCases: readonly DefaultsCase[] = [
  {
    name: "adds the SDK version annotation",
    given: manifest(),
    expectedFields: { "metadata.annotations": { "agones.dev/sdk-version": "1.2.3" } },
  },
  {
    name: "replaces the SDK version annotation and keeps other annotations",
    given: manifest({}, { annotations: { owner: "x", "agones.dev/sdk-version": "0" } }),
    expectedFields: { "metadata.annotations": { owner: "x", "agones.dev/sdk-version": "1.2.3" } },
  },
  {
    name: "appends the finalizer",
    given: manifest({}, { finalizers: ["a/b"] }),
    expectedFields: { "metadata.finalizers": ["a/b", "agones.dev/controller"] },
  },
  {
    name: "does not duplicate the finalizer",
    given: manifest({}, { finalizers: ["agones.dev/controller", "a/b"] }),
    expectedFields: { "metadata.finalizers": ["agones.dev/controller", "a/b"] },
  },
];

const specs: readonly DefaultsCase[] = [
  {
    name: "sets spec.container to the only container, even if it names another",
    given: manifest({ container: "other" }),
    expectedFields: { "spec.container": "duel" },
  },
  {
    name: "keeps spec.container when there are several containers",
    given: manifest({ container: "log-tail", template: two }),
    expectedFields: { "spec.container": "log-tail" },
  },
  {
    name: "leaves spec.container unset when there are several containers",
    given: manifest({ template: two }),
    expectedFields: { "spec.container": undefined },
  },
  {
    name: "ignores init containers when defaulting spec.container",
    given: manifest({ template: { spec: { containers: [duel], initContainers: [{ name: "init" }] } } }),
    expectedFields: { "spec.container": "duel" },
  },
  {
    name: "defaults a port's policy, range, protocol and container",
    given: withPorts({ containerPort: 7000 }),
    expectedFields: { "spec.ports": [{ ...port, containerPort: 7000 }] },
  },
  {
    name: "defaults a port's empty container name to the game container",
    given: withPorts({ container: "" }),
    expectedFields: { "spec.ports": [port] },
  },
  {
    name: "keeps a fully specified port",
    given: withPorts({ portPolicy: "Static", range: "wide", protocol: "TCP", container: "log-tail", hostPort: 7001 }),
    expectedFields: {
      "spec.ports": [{ portPolicy: "Static", range: "wide", protocol: "TCP", container: "log-tail", hostPort: 7001 }],
    },
  },
  {
    name: "keeps null ports",
    given: manifest({ ports: null }),
    expectedFields: { "spec.ports": null },
  },
  {
    name: "defaults empty health settings",
    ...health({}, { periodSeconds: 5, failureThreshold: 3, initialDelaySeconds: 5 }),
  },
  {
    name: "replaces zero and negative health settings with the defaults",
    ...health(
      { periodSeconds: 0, failureThreshold: -1 },
      { periodSeconds: 5, failureThreshold: 3, initialDelaySeconds: 5 },
    ),
  },
  {
    name: "keeps explicit health settings",
    ...health(
      { periodSeconds: 4, failureThreshold: 2, initialDelaySeconds: 12 },
      { periodSeconds: 4, failureThreshold: 2, initialDelaySeconds: 12 },
    ),
  },
  {
    name: "adds no health defaults when health checking is disabled",
    ...health({ disabled: true }, { disabled: true }),
  },
  {
    name: "defaults eviction.safe to Never",
    given: manifest(),
    expectedFields: { "spec.eviction": { safe: "Never" } },
  },
  {
    name: "keeps an explicit eviction.safe",
    given: manifest({ eviction: { safe: "OnUpgrade" } }),
    expectedFields: { "spec.eviction": { safe: "OnUpgrade" } },
  },
  { name: "defaults scheduling to Packed", given: manifest(), expectedFields: { "spec.scheduling": "Packed" } },
  {
    name: "keeps explicit scheduling",
    given: manifest({ scheduling: "Distributed" }),
    expectedFields: { "spec.scheduling": "Distributed" },
  },
  {
    name: "defaults the SDK server's ports and log level",
    given: manifest(),
    expectedFields: { "spec.sdkServer": sdk },
  },
  {
    name: "replaces an SDK server port of 0 with the default",
    given: manifest({ sdkServer: { logLevel: "Trace", grpcPort: 0 } }),
    expectedFields: { "spec.sdkServer": { ...sdk, logLevel: "Trace" } },
  },
];

const statuses: readonly DefaultsCase[] = [
  ...(
    [
      ["Dynamic", "PortAllocation"],
      ["Passthrough", "PortAllocation"],
      ["Static", "Creating"],
      ["None", "Creating"],
    ] as const
  ).map(([portPolicy, state]) => ({
    name: `starts in ${state} with a ${portPolicy} port`,
    given: withPorts({ portPolicy }),
    expectedFields: { "status.state": state },
  })),
  { name: "starts in Creating without ports", given: manifest(), expectedFields: { "status.state": "Creating" } },
  {
    name: "keeps an explicit state",
    given: { ...withPorts({}), status: { state: "Ready" } },
    expectedFields: { "status.state": "Ready" },
  },
  {
    name: "initializes status.players when the spec has no players",
    given: manifest(),
    gates: { PlayerTracking: true },
    expectedFields: { "status.players": { count: 0n, capacity: 0n } },
  },
  {
    name: "copies the initial player capacity to the status",
    given: manifest({ players: { initialCapacity: 8n } }),
    gates: { PlayerTracking: true },
    expectedFields: { "status.players": { count: 0n, capacity: 8n } },
  },
  {
    name: "leaves status.players unset when PlayerTracking is off",
    given: manifest({ players: { initialCapacity: 8n } }),
    expectedFields: { "status.players": undefined },
  },
  {
    name: "overwrites status.eviction with spec.eviction",
    given: { ...manifest({ eviction: { safe: "OnUpgrade" } }), status: { eviction: { safe: "Always" } } },
    expectedFields: { "status.eviction": { safe: "OnUpgrade" } },
  },
  {
    name: "sets only status.eviction to Always when the template is annotated safe-to-evict",
    given: manifest({ eviction: { safe: "OnUpgrade" }, template: annotated("true") }),
    expectedFields: { "spec.eviction": { safe: "OnUpgrade" }, "status.eviction": { safe: "Always" } },
  },
  ...["false", "True", ""].map((value) => ({
    name: `ignores a safe-to-evict annotation of ${JSON.stringify(value)}`,
    given: manifest({ template: annotated(value) }),
    expectedFields: { "status.eviction": { safe: "Never" } },
  })),
  {
    name: "overwrites status counters and lists with those of the spec",
    given: { ...manifest({ counters, lists }), status: { counters: { other: {} }, lists: { other: {} } } },
    expectedFields: { "status.counters": counters, "status.lists": lists },
  },
  {
    name: "keeps status counters when the spec has none",
    given: { ...manifest(), status: { counters } },
    expectedFields: { "status.counters": counters, "status.lists": undefined },
  },
  {
    name: "does not copy counters and lists when CountsAndLists is off",
    given: { ...manifest({ counters, lists }), status: { counters: { other: {} } } },
    gates: { CountsAndLists: false },
    expectedFields: { "status.counters": { other: {} }, "status.lists": undefined },
  },
];

export const gameServers: readonly DefaultsCase[] = [...metadataCases, ...specs, ...statuses];

interface FleetCase extends ContractCase {
  readonly given: Partial<FleetSpec>;
  readonly becomes: Partial<FleetSpec>;
}

const rolling = { type: "RollingUpdate", rollingUpdate: { maxSurge: "25%", maxUnavailable: "25%" } } as const;

export const fleets: readonly FleetCase[] = [
  { name: "defaults to RollingUpdate and Packed", given: {}, becomes: { strategy: rolling, scheduling: "Packed" } },
  {
    name: "adds no rollingUpdate to the Recreate strategy",
    given: { strategy: { type: "Recreate" }, scheduling: "Distributed" },
    becomes: { strategy: { type: "Recreate" }, scheduling: "Distributed" },
  },
  {
    name: "keeps an explicit rollingUpdate with the Recreate strategy",
    given: { strategy: { type: "Recreate", rollingUpdate: { maxSurge: 1 } } },
    becomes: { strategy: { type: "Recreate", rollingUpdate: { maxSurge: 1 } } },
  },
  {
    name: "defaults a null rollingUpdate",
    given: { strategy: { type: "RollingUpdate", rollingUpdate: null } },
    becomes: { strategy: rolling },
  },
  {
    name: "defaults maxUnavailable and keeps a maxSurge of 0",
    given: { strategy: { rollingUpdate: { maxSurge: 0 } } },
    becomes: { strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: 0, maxUnavailable: "25%" } } },
  },
];
