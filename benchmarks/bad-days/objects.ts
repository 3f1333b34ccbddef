/** The objects of a day, with only Agones' fields. Each day has its own nodes, so days can share a cluster. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Node } from "#api/core/node.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { type Build, type Day, REQUEST_SECONDS, type Step } from "./days.ts";

/** Marks everything that the benchmark creates. As a taint, it keeps other Pods off the simulated nodes. */
export const DAY_LABEL = "bad-days.example.com/day";
/** Both charts allow game servers here by default. */
export const NAMESPACE = "default";
/** So large that sidecars and DaemonSets do not change how many games fit on a node. */
const GAME_CPUS = 10;
export const SYNC_SECONDS = 5;
export const NODE_READY = { type: "Ready", status: "True", reason: "KubeletReady" } as const;

export const fleetName = (day: Day): string => `bad-days-${day.name}`;
export const nodeName = (day: Day, index: number): string => `${fleetName(day)}-${index}`;
const labelsOf = (day: Day) => ({ [DAY_LABEL]: day.name });

export function nodeOf(day: Day, index: number, pods: number): Node {
  const name = nodeName(day, index);
  const resources = { cpu: `${GAME_CPUS * (pods + 0.5)}`, memory: "256Gi", pods: "110", "ephemeral-storage": "100Gi" };
  return {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name, labels: { ...labelsOf(day), "kubernetes.io/hostname": name } },
    spec: { taints: [{ key: DAY_LABEL, effect: "NoSchedule" }] },
    status: {
      capacity: resources,
      allocatable: resources,
      addresses: [{ type: "InternalIP", address: `192.0.2.${index + 1}` }],
      conditions: [NODE_READY],
    },
  };
}

export function templateOf(day: Day, build: Build): JsonObject {
  const metadata = { labels: { ...labelsOf(day), build } };
  const spec = {
    nodeSelector: labelsOf(day),
    tolerations: [{ key: DAY_LABEL, operator: "Exists" }],
    terminationGracePeriodSeconds: day.stopSeconds + 30,
    containers: [
      { name: "game", image: `registry.example.com/game:${build}`, resources: { requests: { cpu: `${GAME_CPUS}` } } },
    ],
  };
  const hasLobbies = day.requests.some(({ type }) => type === "join");
  const capacity = hasLobbies ? { lists: { players: { capacity: 4 } } } : rooms(day, { capacity: 1 }, { capacity: 1 });
  const ports = [{ name: "game", containerPort: 7654 }];
  return { metadata, spec: { ports, ...capacity, template: { metadata, spec } } };
}

/** The fields for the counter or list that the day's policy reads, if any. */
const rooms = ({ policy }: Day, counter: JsonObject, list: JsonObject): JsonObject => ({
  ...(policy === "Counter" && { counters: { rooms: counter } }),
  ...(policy === "List" && { lists: { rooms: list } }),
});

function policyOf({ policy, buffer, maxReplicas, matchSeconds }: Day): JsonObject {
  if (policy === "Counter" || policy === "List")
    return { type: policy, [policy.toLowerCase()]: { key: "rooms", bufferSize: buffer, maxCapacity: maxReplicas } };
  if (policy === "Buffer") return { type: "Buffer", buffer: { bufferSize: buffer, maxReplicas } };
  const percent = Math.round((100 * buffer) / (buffer + matchSeconds / REQUEST_SECONDS));
  return { type: "Buffer", buffer: { bufferSize: `${percent}%`, minReplicas: buffer, maxReplicas } };
}

export const fleetOf = (day: Day): JsonObject => ({
  apiVersion: "agones.dev/v1",
  kind: "Fleet",
  metadata: {
    name: fleetName(day),
    labels: labelsOf(day),
    ...(day.withoutSafeguards && { annotations: { "stadion.dev/safeguards": "false" } }),
  },
  spec: { replicas: day.buffer, ...day.fleet, template: templateOf(day, "old") },
});

export const autoscalerOf = (day: Day): JsonObject => ({
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name: fleetName(day), labels: labelsOf(day) },
  spec: {
    fleetName: fleetName(day),
    policy: policyOf(day),
    sync: { type: "FixedInterval", fixedInterval: { seconds: SYNC_SECONDS } },
  },
});

export function allocationOf(day: Day, step: Extract<Step, { type: "match" | "join" | "rejoin" }>): JsonObject {
  const matchLabels = { [FLEET_LABEL]: fleetName(day), ...("build" in step && { build: step.build }) };
  const allocation = { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation", metadata: {} };
  const room = rooms(day, { action: "Increment", amount: 1n }, { addValues: ["match"] });
  if (step.type === "match") return { ...allocation, spec: { selectors: [{ matchLabels }], ...room } };
  const players = step.type === "join" ? { minAvailable: 1 } : { containsValue: step.player };
  const selectors = [{ matchLabels, gameServerState: "Allocated", lists: { players } }, { matchLabels }];
  return { ...allocation, spec: { selectors, lists: { players: { addValues: [step.player] } } } };
}
