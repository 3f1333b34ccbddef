/** Cases for building the Pod of a GameServer named `duel.1`. */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServerPort, GameServerSpec, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { duel } from "#api/agones/testing/gameserver-fixture.ts";
import type { Container, PodSpec, PodTemplateSpec } from "#api/core/pod.ts";
import type { ContractCase, Members } from "#api/meta/testing/contract-case.ts";
import type { SidecarOptions } from "../sidecar.ts";

export interface PodCase extends ContractCase {
  readonly spec?: Partial<GameServerSpec>;
  readonly gates?: Partial<FeatureGates>;
  readonly sidecar?: Partial<SidecarOptions>;
  /** Expected fields of the Pod. */
  readonly expectedFields: Members;
}

const pod = (more: Partial<PodSpec> = {}, metadata?: PodTemplateSpec["metadata"]): Partial<GameServerSpec> => ({
  template: { ...(metadata && { metadata }), spec: { containers: [duel], ...more } },
});
const game = (more: Partial<Container>): Partial<GameServerSpec> => pod({ containers: [{ ...duel, ...more }] });
const withMetadata = (labels: Record<string, string>, annotations: Record<string, string>) =>
  pod({}, { labels, annotations });

const SAFE_LABEL = "agones.dev/safe-to-evict";
const DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt";
const SAFE_ANNOTATION = "cluster-autoscaler.kubernetes.io/safe-to-evict";
const role = { "agones.dev/role": "gameserver", "agones.dev/gameserver": "duel.1" };
const baseAnnotations = { "agones.dev/container": "duel", "agones.dev/sdk-version": "1.2.3" };
const never = { [SAFE_LABEL]: "false" };
const defaultAnnotations = { ...baseAnnotations, [SAFE_ANNOTATION]: "false", [DO_NOT_DISRUPT]: "true" };
const owner = {
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  name: "duel.1",
  uid: "u-1",
  controller: true,
  blockOwnerDeletion: true,
};
const other = { apiVersion: "v1", kind: "Other", name: "o", uid: "o" };

const metadata: readonly PodCase[] = [
  { name: "derives the hostname by replacing dots with hyphens", expectedFields: { "spec.hostname": "duel-1" } },
  { name: "keeps the template's hostname", spec: pod({ hostname: "own" }), expectedFields: { "spec.hostname": "own" } },
  {
    name: "uses the server's name and namespace and drops the template's identity",
    spec: pod({}, { name: "x", generateName: "x-", uid: "x", resourceVersion: "1", namespace: "x" }),
    expectedFields: {
      "metadata.name": "duel.1",
      "metadata.namespace": "games",
      "metadata.generateName": undefined,
      "metadata.uid": undefined,
      "metadata.resourceVersion": undefined,
    },
  },
  {
    name: "keeps the template's other metadata",
    spec: pod({}, { finalizers: ["a/b"] }),
    expectedFields: { "metadata.finalizers": ["a/b"] },
  },
  {
    name: "merges its labels over the template's",
    spec: withMetadata({ app: "duel", "agones.dev/role": "mine" }, {}),
    expectedFields: { "metadata.labels": { app: "duel", ...role, ...never } },
  },
  {
    name: "merges its annotations over the template's",
    spec: withMetadata({}, { team: "duel", "agones.dev/sdk-version": "0" }),
    expectedFields: { "metadata.annotations": { team: "duel", ...defaultAnnotations } },
  },
  { name: "is owned by the GameServer", expectedFields: { "metadata.ownerReferences": [owner] } },
  {
    name: "keeps the template's owner references",
    spec: pod({}, { ownerReferences: [other] }),
    expectedFields: { "metadata.ownerReferences": [other, owner] },
  },
];

const three = {
  spec: {
    containers: [{ ...duel, ports: [{ name: "own", containerPort: 1 }] }, { name: "tail" }],
    initContainers: [{ name: "query", restartPolicy: "Always" as const }],
  },
};
const withPorts = (...ports: readonly GameServerPort[]): Partial<GameServerSpec> => ({
  container: "duel",
  template: three,
  ports,
});
const passthrough = (hostPort: number, container?: string): GameServerPort => ({
  portPolicy: "Passthrough",
  containerPort: hostPort,
  hostPort,
  container,
});
const ASSIGNMENT = "agones.dev/container-passthrough-port-assignment";

const ports: readonly PodCase[] = [
  {
    name: "appends a port to its container's ports, without its name",
    spec: withPorts({ name: "play", portPolicy: "Dynamic", containerPort: 7654, hostPort: 7001 }),
    expectedFields: {
      "spec.containers.0.ports": [
        { name: "own", containerPort: 1 },
        { containerPort: 7654, hostPort: 7001, protocol: "UDP" },
      ],
      "spec.containers.1.ports": undefined,
    },
  },
  {
    name: "adds ports to another container and to a sidecar",
    spec: withPorts(
      { portPolicy: "Static", containerPort: 7900, hostPort: 7900, protocol: "TCP", container: "tail" },
      { portPolicy: "Dynamic", containerPort: 9000, hostPort: 7002, container: "query" },
    ),
    expectedFields: {
      "spec.containers.1.ports": [{ containerPort: 7900, hostPort: 7900, protocol: "TCP" }],
      "spec.initContainers.1.ports": [{ containerPort: 9000, hostPort: 7002, protocol: "UDP" }],
    },
  },
  {
    name: "gives a None port no host port",
    spec: withPorts({ portPolicy: "None", containerPort: 7800, hostPort: 9, container: "tail" }),
    expectedFields: { "spec.containers.1.ports": [{ containerPort: 7800, protocol: "UDP" }] },
  },
  {
    name: "leaves a Static port's missing host port unset",
    spec: withPorts({ portPolicy: "Static", containerPort: 7900, container: "tail" }),
    expectedFields: { "spec.containers.1.ports": [{ containerPort: 7900, protocol: "UDP" }] },
  },
  {
    name: "annotates the indexes of Passthrough ports, counting the template's ports",
    spec: withPorts(
      { portPolicy: "Dynamic", containerPort: 7654, hostPort: 7001 },
      passthrough(7002),
      passthrough(7003, "query"),
    ),
    expectedFields: { "metadata.annotations": { ...defaultAnnotations, [ASSIGNMENT]: '{"duel":[2],"query":[0]}' } },
  },
  {
    name: "omits the Passthrough annotation without Passthrough ports",
    spec: withPorts({ portPolicy: "Dynamic", containerPort: 7654, hostPort: 7001 }),
    expectedFields: { "metadata.annotations": defaultAnnotations },
  },
];

const preferred = {
  weight: 100,
  podAffinityTerm: {
    topologyKey: "kubernetes.io/hostname",
    labelSelector: { matchLabels: { "agones.dev/role": "gameserver" } },
  },
};
const own = { weight: 1, podAffinityTerm: { topologyKey: "zone" } };
const PREFERRED = "spec.affinity.podAffinity.preferredDuringSchedulingIgnoredDuringExecution";
const off = { SidecarContainers: false };

const placing: readonly PodCase[] = [
  {
    name: "the SDK server is the first init container, and the Pod is not restarted",
    spec: pod({ initContainers: [{ name: "init" }] }),
    expectedFields: {
      "spec.initContainers.0.name": "agones-gameserver-sidecar",
      "spec.initContainers.0.restartPolicy": "Always",
      "spec.initContainers.1.name": "init",
      "spec.restartPolicy": "Never",
      "spec.containers.length": 1,
    },
  },
  {
    name: "keeps the template's restart policy",
    spec: pod({ restartPolicy: "OnFailure" }),
    expectedFields: { "spec.restartPolicy": "OnFailure" },
  },
  {
    name: "without SidecarContainers, the SDK server is the first container and restartPolicy is unset",
    gates: off,
    expectedFields: {
      "spec.containers.0.name": "agones-gameserver-sidecar",
      "spec.containers.0.restartPolicy": undefined,
      "spec.containers.1.name": "duel",
      "spec.initContainers": undefined,
      "spec.restartPolicy": undefined,
    },
  },
  { name: "Packed adds a preferred affinity to game server Pods", expectedFields: { [PREFERRED]: [preferred] } },
  {
    name: "Packed appends to the template's affinity",
    spec: pod({
      affinity: { nodeAffinity: { a: 1 }, podAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [own] } },
    }),
    expectedFields: { [PREFERRED]: [own, preferred], "spec.affinity.nodeAffinity": { a: 1 } },
  },
  {
    name: "Distributed adds no affinity",
    spec: { scheduling: "Distributed" },
    expectedFields: { "spec.affinity": undefined },
  },
  {
    name: "adds no cloud-specific settings without a cloud product",
    expectedFields: { "spec.securityContext": undefined, "metadata.annotations": defaultAnnotations },
  },
];

const eviction = (safe: "Always" | "OnUpgrade" | "Never", annotation: string, label: string, others = {}): PodCase => ({
  name: `eviction.safe ${safe} sets the safe-to-evict annotation to ${annotation} and the label to ${label}`,
  spec: { eviction: { safe } },
  expectedFields: {
    "metadata.annotations": { ...baseAnnotations, [SAFE_ANNOTATION]: annotation, ...others },
    "metadata.labels": { ...role, [SAFE_LABEL]: label },
  },
});

const tokenMask = [{ name: "empty", mountPath: "/var/run/secrets/kubernetes.io/serviceaccount", readOnly: true }];
const health = { httpGet: { path: "/gshealthz", port: 8080 } };
const sdkPortEnv = (grpc: string, http: string) => [
  { name: "AGONES_SDK_GRPC_PORT", value: grpc },
  { name: "AGONES_SDK_HTTP_PORT", value: http },
];

const contents: readonly PodCase[] = [
  eviction("Always", "true", "true"),
  eviction("OnUpgrade", "false", "true"),
  eviction("Never", "false", "false", { [DO_NOT_DISRUPT]: "true" }),
  {
    name: "keeps the template's annotation for Karpenter",
    spec: withMetadata({}, { [DO_NOT_DISRUPT]: "4h" }),
    expectedFields: { "metadata.annotations": { ...defaultAnnotations, [DO_NOT_DISRUPT]: "4h" } },
  },
  {
    name: "tells Karpenter about a Pod that the template's own label puts under the budget",
    spec: { ...withMetadata({ [SAFE_LABEL]: "false" }, {}), eviction: { safe: "OnUpgrade" } },
    expectedFields: { "metadata.annotations": defaultAnnotations },
  },
  {
    name: "keeps the template's safe-to-evict label and annotation",
    spec: withMetadata({ [SAFE_LABEL]: "mine" }, { [SAFE_ANNOTATION]: "maybe" }),
    expectedFields: {
      "metadata.annotations": { ...baseAnnotations, [SAFE_ANNOTATION]: "maybe" },
      "metadata.labels": { ...role, [SAFE_LABEL]: "mine" },
    },
  },
  {
    name: "uses the SDK service account and hides its token from the game container only",
    spec: { container: "duel", template: { spec: { containers: [duel, { name: "tail" }] } } },
    expectedFields: {
      "spec.serviceAccountName": "agones-sdk",
      "spec.volumes": [{ name: "empty", emptyDir: {} }],
      "spec.containers.0.volumeMounts": tokenMask,
      "spec.containers.1.volumeMounts": undefined,
    },
  },
  {
    name: "keeps the template's service account and its token",
    spec: pod({ serviceAccountName: "own" }),
    expectedFields: {
      "spec.serviceAccountName": "own",
      "spec.volumes": undefined,
      "spec.containers.0.volumeMounts": undefined,
    },
  },
  {
    name: "derives the game container's liveness probe from spec.health",
    spec: { health: { initialDelaySeconds: 12, periodSeconds: 4, failureThreshold: 2 } },
    expectedFields: {
      "spec.containers.0.livenessProbe": { ...health, initialDelaySeconds: 12, periodSeconds: 4, failureThreshold: 2 },
    },
  },
  {
    name: "adds no liveness probe when health checking is disabled",
    spec: { health: { disabled: true } },
    expectedFields: { "spec.containers.0.livenessProbe": undefined },
  },
  {
    name: "keeps the template's liveness probe",
    spec: game({ livenessProbe: { exec: { command: ["true"] } } }),
    expectedFields: { "spec.containers.0.livenessProbe": { exec: { command: ["true"] } } },
  },
  {
    name: "overrides the template's SDK port variables",
    spec: {
      ...game({
        env: [
          { name: "AGONES_SDK_GRPC_PORT", value: "1" },
          { name: "MODE", value: "ranked" },
        ],
      }),
      sdkServer: { grpcPort: 9457, httpPort: 9458 },
    },
    expectedFields: { "spec.containers.0.env": [{ name: "MODE", value: "ranked" }, ...sdkPortEnv("9457", "9458")] },
  },
  {
    name: "sets the SDK port variables on init containers, but not on the SDK server",
    spec: pod({ initContainers: [{ name: "init" }] }),
    expectedFields: { "spec.initContainers.1.env": sdkPortEnv("9357", "9358"), "spec.initContainers.0.env.length": 5 },
  },
  {
    name: "sets the default SDK port variables on the game container",
    expectedFields: { "spec.containers.0.env": sdkPortEnv("9357", "9358") },
  },
  {
    name: "keeps the template's other spec fields",
    spec: pod({ terminationGracePeriodSeconds: 90, tolerations: [{ key: "pool" }], nodeSelector: { a: "b" } }),
    expectedFields: {
      "spec.terminationGracePeriodSeconds": 90,
      "spec.tolerations": [{ key: "pool" }],
      "spec.nodeSelector": { a: "b" },
    },
  },
];

export const pods: readonly PodCase[] = [...metadata, ...ports, ...placing, ...contents];

interface NoPodCase extends ContractCase {
  readonly spec?: Partial<GameServerSpec>;
  readonly status?: GameServerStatus;
  readonly code: string;
}

/** Each name is the expected error message. */
export const failures: readonly NoPodCase[] = [
  {
    name: "failed to find container named nope in pod spec",
    spec: { ports: [{ container: "nope" }] },
    code: "UnknownContainer",
  },
  {
    name: "No eviction value set. Should be the default value",
    status: { eviction: undefined },
    code: "NoEviction",
  },
  {
    name: 'unknown eviction.safe value "Maybe"',
    status: { eviction: { safe: "Maybe" as "Never" } },
    code: "UnknownEviction",
  },
  {
    name: "Could not find a container named other",
    spec: { template: { spec: { containers: [duel, { name: "tail" }] } }, container: "other" },
    code: "NoGameContainer",
  },
];
