/**
 * Builds a GameServer's Pod from its template, adding ports, the SDK server, probes and metadata in the same order as
 * Agones.
 */

import type { CloudProduct } from "#api/agones/cloud-product/cloud-product.ts";
import { generic } from "#api/agones/cloud-product/generic.ts";
import {
  CONTAINER_ANNOTATION,
  FLEET_LABEL,
  GAMESERVER_LABEL,
  GRPC_HOST_ENV,
  GRPC_PORT_ENV,
  HTTP_PORT_ENV,
  PASSTHROUGH_ANNOTATION,
  POD_FLEET_LABEL,
  ROLE_GAMESERVER,
  ROLE_LABEL,
  SDK_VERSION_ANNOTATION,
  SIDECAR_NAME,
} from "#api/agones/constants.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { findContainer, PodBuildError, podSpecOf, portContainers } from "#api/agones/gameserver/containers.ts";
import type { GameServer, GameServerPort } from "#api/agones/gameserver/gameserver.ts";
import { mappedPort } from "#api/agones/gameserver/port-policy.ts";
import { avoidNodes } from "#api/core/node-affinity.ts";
import type { Container, ContainerPort, Pod, PodSpec, Protocol } from "#api/core/pod.ts";
import {
  AWAITS_LAUNCH_ANNOTATION,
  DEFAULT_PREFIX,
  placeholderOf,
  SUPERVISED_ANNOTATION,
} from "#api/core/supervision.ts";
import { controllerReference, type ObjectMeta } from "#api/meta/object.ts";
import {
  isTestServer,
  launchesOnAllocation,
  MATCH_VARIABLE,
  needsRunner,
  TEST_RUN_VARIABLE,
} from "../gameserver/launch.ts";
import { avoidedNodesOf } from "./avoided-nodes.ts";
import { NODE_SDK_PORTS, SDK_SERVER_KEY, usesForwarder, usesNodeSdk } from "./node-sdk.ts";
import { withForwarder, withRunner } from "./runner.ts";
import {
  buildSidecar,
  nonZero,
  runnerContainer,
  SIDECAR_HEALTH_PORT,
  SIDECAR_STATE_VOLUME,
  type SidecarOptions,
} from "./sidecar.ts";

export interface PodOptions {
  readonly gates: FeatureGates;
  /** Stadion's version. */
  readonly version: string;
  readonly sidecar: SidecarOptions;
  /** Absent on a local cluster, whose node agent plays the runner's part. */
  readonly runnerImage?: string;
  /** The current address of the node SDK server's Service. Without it, every Pod gets a sidecar. */
  readonly nodeSdkHost?: () => string;
  /** The node that is being vacated now, if any. New Pods prefer the others. */
  readonly vacatedNode?: () => string | undefined;
  /**
   * Used if the template names no account, in which case the token is hidden from the game container. Default
   * `agones-sdk`.
   */
  readonly serviceAccount?: string;
  /** Whether the kubelet copies a failed game's last output into the Pod's status. Default true. */
  readonly recordOutput?: boolean;
  /** Default `generic`. */
  readonly product?: CloudProduct;
}

/**
 * Builds the Pod of a defaulted GameServer whose ports are allocated (and Static TCPUDP ports expanded).
 * Throws `PodBuildError`.
 */
export function buildPod(gameServer: GameServer, options: PodOptions): Pod {
  const { spec, status } = gameServer;
  const { product = generic, runnerImage } = options;
  const runner = runnerImage && runnerContainer(gameServer, runnerImage, options.sidecar);
  const installer = needsRunner(spec) && runner;
  const withPorts = addPorts(podSpecOf(spec), spec.ports ?? []);
  const nodeSdkHost = usesNodeSdk(gameServer) ? options.nodeSdkHost?.() : undefined;
  const forwarder = usesForwarder(gameServer) && runner;
  const vacated = options.vacatedNode?.();
  const avoided = avoidedNodesOf(gameServer);
  const steps: readonly Step[] = [
    ...(nodeSdkHost ? nodeSdkSteps(forwarder ? "127.0.0.1" : nodeSdkHost, options) : sidecarSteps(gameServer, options)),
    (pod) =>
      nodeSdkHost && forwarder
        ? withForwarder(pod, spec.container, nodeSdkHost, forwarder, nonZero(options.sidecar.resources))
        : pod,
    (pod) => addParameters(pod, gameServer),
    (pod) => (installer ? withRunner(pod, spec, installer) : pod),
    (pod) => (options.recordOutput === false ? pod : reportLastOutput(pod, spec.container)),
    (pod) => (options.gates.SidecarContainers ? { ...pod, restartPolicy: pod.restartPolicy || "Never" } : pod),
    (pod) => (spec.scheduling === "Packed" ? attractToGameServers(pod) : pod),
    (pod) => (vacated ? avoidNodes(pod, [vacated]) : pod),
    // The vacated node meets neither preference, so it remains the last choice.
    (pod) => (avoided.length > 0 ? avoidNodes(pod, avoided.concat(vacated ?? [])) : pod),
  ];
  const metadata = podMetadata(gameServer, withPorts.passthrough, options.version);
  // The label decides who serves the Pod, so a template must not set it.
  const { [SDK_SERVER_KEY]: _, ...labels } = metadata.labels ?? {};
  const { [SUPERVISED_ANNOTATION]: __, [AWAITS_LAUNCH_ANNOTATION]: ___, ...annotations } = metadata.annotations ?? {};
  const supervised = needsRunner(spec) &&
    !installer && {
      [SUPERVISED_ANNOTATION]: spec.container ?? "",
      ...(spec.launch && { [AWAITS_LAUNCH_ANNOTATION]: "true" }),
    };
  const built: Pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      ...metadata,
      labels: { ...labels, ...(nodeSdkHost && { [SDK_SERVER_KEY]: "node" }) },
      annotations: { ...annotations, ...supervised },
    },
    spec: steps.reduce<PodSpec>((pod, step) => step(pod), {
      ...withPorts.pod,
      hostname: withPorts.pod.hostname || (gameServer.metadata.name ?? "").replaceAll(".", "-"),
    }),
  };
  const pod = product.mutatePod(built, gameServer);
  return { ...pod, metadata: product.markEviction(pod.metadata, status?.eviction, options.gates) };
}

type Step = (pod: PodSpec) => PodSpec;

export const DEFAULT_SERVICE_ACCOUNT = "agones-sdk";

function sidecarSteps(gameServer: GameServer, { gates, sidecar, serviceAccount }: PodOptions): readonly Step[] {
  return [
    (pod) => addSidecar(pod, buildSidecar(gameServer, gates, sidecar), gates),
    (pod) => maskServiceAccount(pod, gameServer, serviceAccount ?? DEFAULT_SERVICE_ACCOUNT),
    (pod) => (sidecar.stateVolume ? { ...pod, volumes: [...(pod.volumes ?? []), SIDECAR_STATE_VOLUME] } : pod),
    (pod) => addLivenessProbe(pod, gameServer),
    (pod) => addSdkAddress(pod, gameServer.spec.sdkServer ?? {}),
  ];
}

/** Adds no liveness probe: the kubelet would kill every game on the node while its SDK server restarts. */
function nodeSdkSteps(host: string, { serviceAccount }: PodOptions): readonly Step[] {
  // The account stays the same as with a sidecar, since it may carry image pull secrets.
  const account = {
    serviceAccountName: serviceAccount ?? DEFAULT_SERVICE_ACCOUNT,
    automountServiceAccountToken: false,
  };
  return [
    (pod) => (pod.serviceAccountName ? pod : { ...pod, ...account }),
    (pod) => addSdkAddress(pod, { host, ...NODE_SDK_PORTS }),
  ];
}

/** Container names with the positions of their Passthrough ports. */
type Passthrough = ReadonlyMap<string, readonly number[]>;

function podMetadata(gameServer: GameServer, passthrough: Passthrough, version: string): ObjectMeta {
  const { generateName: _, resourceVersion: __, uid: ___, ...template } = gameServer.spec.template.metadata ?? {};
  const { name = "", namespace, labels } = gameServer.metadata;
  const fleet = labels?.[FLEET_LABEL];
  return {
    ...template,
    name,
    namespace,
    labels: {
      ...(fleet && { [POD_FLEET_LABEL]: fleet }),
      ...template.labels,
      [ROLE_LABEL]: ROLE_GAMESERVER,
      [GAMESERVER_LABEL]: name,
    },
    annotations: {
      ...template.annotations,
      [CONTAINER_ANNOTATION]: gameServer.spec.container ?? "",
      [SDK_VERSION_ANNOTATION]: version,
      ...(passthrough.size > 0 && { [PASSTHROUGH_ANNOTATION]: JSON.stringify(sorted(passthrough)) }),
    },
    ownerReferences: [...(template.ownerReferences ?? []), controllerReference(gameServer)],
  };
}

const sorted = (passthrough: Passthrough): Record<string, readonly number[]> =>
  Object.fromEntries([...passthrough].sort(([a], [b]) => (a < b ? -1 : 1)));

/**
 * Appends the game's ports, unnamed, to their containers. A name resolves to the first regular container, or else the
 * first sidecar.
 */
function addPorts(pod: PodSpec, ports: readonly GameServerPort[]) {
  const homes = new Map(
    portContainers(pod)
      .toReversed()
      .map((container) => [container.name, container]),
  );
  const added = new Map<Container, ContainerPort[]>();
  const passthrough = new Map<string, number[]>();
  for (const port of ports) {
    const name = port.container ?? "";
    const home = homes.get(name);
    if (!home) throw new PodBuildError("UnknownContainer", `failed to find container named ${name} in pod spec`);
    const own = added.getOrInsert(home, [...(home.ports ?? [])]);
    if (port.portPolicy === "Passthrough") passthrough.getOrInsert(name, []).push(own.length);
    own.push({
      containerPort: port.containerPort ?? 0,
      ...(mappedPort(port) && { hostPort: mappedPort(port) }),
      ...(port.protocol && { protocol: port.protocol as Protocol }),
    });
  }
  const place = (container: Container): Container => {
    const own = added.get(container);
    return own ? { ...container, ports: own } : container;
  };
  const changed: PodSpec = {
    ...pod,
    containers: pod.containers.map(place),
    ...(pod.initContainers && { initContainers: pod.initContainers.map(place) }),
  };
  return { pod: changed, passthrough };
}

function addSidecar(pod: PodSpec, sidecar: Container, { SidecarContainers }: FeatureGates): PodSpec {
  if (!SidecarContainers) return { ...pod, containers: [sidecar, ...pod.containers] };
  return { ...pod, initContainers: [sidecar, ...(pod.initContainers ?? [])] };
}

/** Set on the Pod and not as a default of the template, which would change the template's hash. */
const reportLastOutput = (pod: PodSpec, game: string | undefined): PodSpec => ({
  ...pod,
  containers: pod.containers.map((each) =>
    each.name === game && !each.terminationMessagePolicy
      ? { ...each, terminationMessagePolicy: "FallbackToLogsOnError" }
      : each,
  ),
});

/** Packed: prefers nodes that already run game servers. */
function attractToGameServers(pod: PodSpec): PodSpec {
  const podAffinity = pod.affinity?.podAffinity;
  const preferred = podAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  const term = {
    weight: 100,
    podAffinityTerm: {
      topologyKey: "kubernetes.io/hostname",
      labelSelector: { matchLabels: { [ROLE_LABEL]: ROLE_GAMESERVER } },
    },
  };
  return {
    ...pod,
    affinity: {
      ...pod.affinity,
      podAffinity: { ...podAffinity, preferredDuringSchedulingIgnoredDuringExecution: [...preferred, term] },
    },
  };
}

/**
 * Only the SDK server needs the token, so an empty volume hides it from the game, unless the template sets its own
 * account.
 */
function maskServiceAccount(pod: PodSpec, gameServer: GameServer, serviceAccountName: string): PodSpec {
  if (pod.serviceAccountName) return pod;
  const mount = { name: "empty", mountPath: "/var/run/secrets/kubernetes.io/serviceaccount", readOnly: true };
  const masked = changeGameContainer(pod, gameServer, (container) => ({
    ...container,
    volumeMounts: [...(container.volumeMounts ?? []), mount],
  }));
  return { ...masked, serviceAccountName, volumes: [...(pod.volumes ?? []), { name: "empty", emptyDir: {} }] };
}

function addLivenessProbe(pod: PodSpec, gameServer: GameServer): PodSpec {
  const { disabled, initialDelaySeconds, periodSeconds, failureThreshold } = gameServer.spec.health ?? {};
  if (disabled) return pod;
  const httpGet = { path: "/gshealthz", port: SIDECAR_HEALTH_PORT };
  const livenessProbe = { httpGet, initialDelaySeconds, periodSeconds, failureThreshold };
  return changeGameContainer(pod, gameServer, (container) =>
    container.livenessProbe ? container : { ...container, livenessProbe },
  );
}

/** They come first, so that the template's own variables can refer to them. */
function addParameters(pod: PodSpec, gameServer: GameServer): PodSpec {
  const env = gameServer.spec.launch?.parameters?.map(({ name }) => ({ name, value: placeholderOf(name) })) ?? [];
  if (launchesOnAllocation(gameServer.spec))
    env.push({ name: DEFAULT_PREFIX + MATCH_VARIABLE, value: placeholderOf(MATCH_VARIABLE) });
  if (isTestServer(gameServer)) env.push({ name: TEST_RUN_VARIABLE, value: placeholderOf(TEST_RUN_VARIABLE) });
  if (env.length === 0) return pod;
  return changeGameContainer(pod, gameServer, (container) => ({
    ...container,
    env: [...env, ...(container.env ?? [])],
  }));
}

function changeGameContainer(pod: PodSpec, { spec }: GameServer, change: (container: Container) => Container): PodSpec {
  const name = spec.container ?? "";
  const found = findContainer(pod.containers, name);
  if (!found) throw new PodBuildError("NoGameContainer", `Could not find a container named ${name}`);
  return { ...pod, containers: pod.containers.map((each) => (each === found ? change(each) : each)) };
}

/** Adds the SDK server's address variables to every container, replacing any in the template. */
function addSdkAddress(
  pod: PodSpec,
  { host, grpcPort, httpPort }: { readonly host?: string; readonly grpcPort?: number; readonly httpPort?: number },
): PodSpec {
  const variables = { ...(host && { [GRPC_HOST_ENV]: host }), [GRPC_PORT_ENV]: grpcPort, [HTTP_PORT_ENV]: httpPort };
  const env = Object.entries(variables).flatMap(([name, value]) => (value ? [{ name, value: String(value) }] : []));
  if (env.length === 0) return pod;
  const add = (container: Container): Container =>
    container.name === SIDECAR_NAME
      ? container
      : {
          ...container,
          env: [...(container.env ?? []).filter(({ name }) => !Object.hasOwn(variables, name)), ...env],
        };
  return {
    ...pod,
    containers: pod.containers.map(add),
    ...(pod.initContainers && { initContainers: pod.initContainers.map(add) }),
  };
}
