/** The objects that tests and benchmarks put on a real API server, with the size that they have in production. */
import { hash } from "node:crypto";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { defaultGameServer } from "#api/agones/defaults.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer, GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import type { Container, Pod } from "#api/core/pod.ts";
import type { JsonObject } from "#api/meta/json.ts";

export const FLEET_NAME = "arena";
export const FLEET_SELECTOR: Readonly<Record<string, string>> = { [FLEET_LABEL]: FLEET_NAME };
export const SERVERS_PER_NODE = 50;

export const GAME: GameServerSpec = {
  ports: [{ name: "game", containerPort: 7654 }],
  template: {
    metadata: { labels: { app: "arena", team: "gameplay" }, annotations: { "prometheus.io/port": "9100" } },
    spec: {
      tolerations: [{ key: "pool", operator: "Equal", value: "games", effect: "NoSchedule" }],
      containers: [
        {
          name: "game",
          image: "registry.example.com/games/arena-server:2.14.3",
          args: ["--map=harbour", "--mode=ranked", "--tick-rate=60"],
          env: ["REGION", "BUILD", "BACKEND_URL", "TELEMETRY_URL", "LOG_FORMAT", "MAX_PLAYERS"].map((name) => ({
            name,
            value: `the-value-of-${name.toLowerCase()}`,
          })),
          resources: { requests: { cpu: "500m", memory: "512Mi" }, limits: { cpu: "1", memory: "1Gi" } },
        },
      ],
    },
  },
};

export const nodeName = (index: number): string => `node-${index}`;
export const nodeAddress = (index: number): string => `10.0.${index >> 8}.${index & 255}`;

/** A Ready server as the controllers would leave it, for clusters that run without them. */
export function readyServer(index: number): GameServer {
  const node = Math.floor(index / SERVERS_PER_NODE);
  const port = 7000 + (index % SERVERS_PER_NODE);
  const address = nodeAddress(node);
  const server: GameServer = {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name: `${FLEET_NAME}-${index}`, namespace: "default", labels: FLEET_SELECTOR },
    spec: { ...GAME, ports: GAME.ports?.map((each) => ({ ...each, hostPort: port })) },
    status: {
      state: "Ready",
      nodeName: nodeName(node),
      address,
      addresses: [{ type: "InternalIP", address }],
      ports: [{ name: "game", port }],
    },
  };
  return defaultGameServer(server, { gates: featureGates(), version: "0.1.0" });
}

/** A service account that may allocate, with its Role and RoleBinding. */
export function matchmakerAccount(name: string, labels: JsonObject = {}): readonly JsonObject[] {
  const metadata = { name, namespace: "default", labels };
  const apiGroup = "rbac.authorization.k8s.io";
  const rules = [{ apiGroups: ["allocation.agones.dev"], resources: ["gameserverallocations"], verbs: ["create"] }];
  return [
    { apiVersion: "v1", kind: "ServiceAccount", metadata },
    { apiVersion: `${apiGroup}/v1`, kind: "Role", metadata, rules },
    {
      apiVersion: `${apiGroup}/v1`,
      kind: "RoleBinding",
      metadata,
      roleRef: { apiGroup, kind: "Role", name },
      subjects: [{ kind: "ServiceAccount", name, namespace: metadata.namespace }],
    },
  ];
}

const SINCE = "2026-01-01T00:00:00Z";
const digest = (text: string): string => hash("sha256", text);

/** A cloud node as its kubelet reports it, with the usual maximum of 50 images. */
export function cloudNode(index: number): Node {
  const name = nodeName(index);
  const resources = { cpu: "64", memory: "256Gi", pods: "110", "ephemeral-storage": "100Gi" };
  const labels = Array.from({ length: 20 }, (_, at) => [`cloud.example.com/label-${at}`, `value-${at}`]);
  const images = Array.from({ length: 50 }, (_, at) => ({
    names: [`registry.example.com/image-${at}@sha256:${digest(`${at}`)}`, `registry.example.com/image-${at}:1.0.0`],
    sizeBytes: 100_000_000,
  }));
  const status = {
    capacity: resources,
    allocatable: resources,
    addresses: [
      { type: "InternalIP", address: nodeAddress(index) },
      { type: "Hostname", address: name },
    ] as const,
    conditions: [{ type: "Ready", status: "True", reason: "KubeletReady", lastHeartbeatTime: SINCE }] as const,
    images,
  };
  return {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name, labels: { "kubernetes.io/hostname": name, ...Object.fromEntries(labels) } },
    spec: {},
    status,
  };
}

/** The status that a kubelet reports once all of a Pod's containers run. */
export function runningStatus({ metadata, spec }: Pod, node: number, slot: number, since = SINCE): JsonObject {
  const podIP = `10.${128 + (node >> 8)}.${node & 255}.${slot + 2}`;
  const hostIP = nodeAddress(node);
  const running = ({ name, image = "", resources = {}, volumeMounts = [] }: Container) => ({
    name,
    image,
    imageID: `${image}@sha256:${digest(image)}`,
    containerID: `containerd://${digest(`${metadata.name}/${name}`)}`,
    ready: true,
    started: true,
    restartCount: 0,
    state: { running: { startedAt: since } },
    resources: resources as JsonObject,
    volumeMounts: volumeMounts.map(({ name, mountPath }) => ({ name, mountPath })),
  });
  const conditions = ["PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled"];
  return {
    phase: "Running",
    conditions: conditions.map((type) => ({ type, status: "True", lastTransitionTime: since })),
    hostIP,
    hostIPs: [{ ip: hostIP }],
    podIP,
    podIPs: [{ ip: podIP }],
    startTime: since,
    initContainerStatuses: (spec.initContainers ?? []).map(running),
    containerStatuses: spec.containers.map(running),
  };
}
