import { CONTAINER_ANNOTATION, FLEET_LABEL, ROLE_GAMESERVER, ROLE_LABEL, SIDECAR_NAME } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { ALL_RESTARTING, restartSettings } from "#api/core/container-exit.ts";
import type { Node } from "#api/core/node.ts";
import type { Container, ContainerState, ContainerStatus, Pod } from "#api/core/pod.ts";
import { whyFailed } from "#api/core/pod-failure.ts";
import { cpuAndMemoryOf } from "#api/core/pod-requests.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { LAST_USAGE_CONDITION } from "#api/core/usage.ts";
import { attempt } from "#api/meta/attempt.ts";
import { controllerOf, type KubeObject, objectKey } from "#api/meta/object.ts";
import { shareEqualParts, trimNode } from "#kube/caches/cache-transforms.ts";
import type { Client } from "#kube/client.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { createInformer, type InformerOptions } from "#kube/runtime/shared-informer.ts";
import type { Surroundings } from "#rules/endings/classify.ts";
import { fleetKey } from "#rules/fleet/children.ts";

/** The caches all controllers of a process share. */
export interface ControllerInformers {
  readonly gameServers: Informer<GameServer>;
  readonly gameServerSets: Informer<GameServerSet>;
  readonly fleets: Informer<Fleet>;
  /** Only Pods with the game server role label. */
  readonly pods: Informer<Pod>;
  readonly nodes: Informer<Node>;
}

/** Options common to all informers. */
type CacheOptions = Omit<InformerOptions<KubeObject>, "transform">;

/** Indexes GameServers and GameServerSets by the UID of their controlling owner. */
export const BY_OWNER = "owner";

/** Indexes Pods and GameServers by the name of their node. */
export const BY_NODE = "node";

/** Indexes GameServers by `fleetKeyOf`. */
export const BY_FLEET = "fleet";

/** The fleet that a server's label names, as allocation selectors see it. Undefined for a server without an owner. */
export const fleetKeyOf = (server: GameServer): string | undefined =>
  server.metadata.ownerReferences?.length ? fleetKey(server) : undefined;

/** Creates the informers and the indexes that the controllers use, without starting them. `acceptList` applies to GameServers. */
export function createControllerInformers(
  client: Client,
  { acceptList, ...options }: CacheOptions,
): ControllerInformers {
  const sharePod = shareEqualParts<Pod>(({ metadata }) => metadata.namespace);
  const shareNode = shareEqualParts<Node>();
  const informers = {
    gameServers: createInformer(client, GAMESERVERS, {
      ...options,
      acceptList,
      transform: shareEqualParts<GameServer>(),
    }),
    gameServerSets: createInformer(client, GAMESERVERSETS, options),
    fleets: createInformer(client, FLEETS, options),
    pods: createInformer(client, PODS, {
      ...options,
      labelSelector: `${ROLE_LABEL}=${ROLE_GAMESERVER}`,
      transform: (pod) => sharePod(trimPod(pod)),
    }),
    nodes: createInformer(client, NODES, { ...options, transform: (node) => shareNode(trimNode(node)) }),
  };
  addIndexes(informers);
  return informers;
}

function addIndexes({ gameServers, gameServerSets, pods }: ControllerInformers): void {
  const ownerOf = (object: KubeObject): string[] => [controllerOf(object)?.uid].filter((uid) => uid !== undefined);
  // A server is deleted with its set whatever its labels, so the set must keep counting it.
  gameServers.addIndex(BY_OWNER, ownerOf);
  gameServerSets.addIndex(BY_OWNER, (set) => (set.metadata.labels?.[FLEET_LABEL] ? ownerOf(set) : []));
  gameServers.addIndex(BY_FLEET, (server) => [fleetKeyOf(server)].filter((key) => key !== undefined));
  gameServers.addIndex(BY_NODE, ({ status }) => (status?.nodeName ? [status.nodeName] : []));
  pods.addIndex(BY_NODE, ({ spec }) => (spec.nodeName ? [spec.nodeName] : []));
}

const KEPT_CONDITIONS = ["PodScheduled", "DisruptionTarget", ALL_RESTARTING, LAST_USAGE_CONDITION];

/**
 * Keeps only the Pod fields that controllers use, so that a cache of 10,000 Pods stays small. The status message is set
 * to the cause of failure, and `spec.resources` to the requests of the whole Pod.
 */
export function trimPod(pod: Pod): Pod {
  const { name, namespace, uid, resourceVersion, labels, annotations, ownerReferences } = pod.metadata;
  const { deletionTimestamp, deletionGracePeriodSeconds } = pod.metadata;
  const { nodeName, restartPolicy } = pod.spec;
  const { phase, reason, podIPs, conditions, containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  const game = annotations?.[CONTAINER_ANNOTATION];
  const containers = containerStatuses.filter(
    ({ name, state }) => name === game || isBlocked(state) || state?.terminated?.exitCode,
  );
  const initContainers = initContainerStatuses.filter(
    ({ state }) => isBlocked(state) || (phase === "Failed" && state?.terminated?.exitCode),
  );
  const kept = conditions?.filter(({ type }) => KEPT_CONDITIONS.includes(type));
  return {
    apiVersion: pod.apiVersion,
    kind: pod.kind,
    metadata: {
      name,
      namespace,
      uid,
      resourceVersion,
      labels,
      annotations,
      ownerReferences,
      deletionTimestamp,
      deletionGracePeriodSeconds,
    },
    spec: {
      containers: [...restartSettings(pod.spec.containers), ...sidecarIn(pod.spec.containers)],
      ...(pod.spec.initContainers && { initContainers: sidecarIn(pod.spec.initContainers) }),
      ...(nodeName && { nodeName }),
      ...(restartPolicy && { restartPolicy }),
      resources: { requests: attempt(() => cpuAndMemoryOf(pod)) },
    },
    status: {
      phase,
      reason,
      message: whyFailed(pod),
      podIPs,
      ...(kept?.length && { conditions: kept }),
      ...(containers.length > 0 && { containerStatuses: containers.map(trimContainer) }),
      ...(initContainers.length > 0 && { initContainerStatuses: initContainers.map(trimContainer) }),
    },
  };
}

/** The place of the SDK sidecar decides what a restart of the game means. */
const sidecarIn = (containers: readonly Container[]): Container[] =>
  containers.flatMap(({ name }) => (name === SIDECAR_NAME ? { name } : []));

/** Waiting reasons that are part of a normal start. */
const USUAL_WAITS: ReadonlySet<string> = new Set(["ContainerCreating", "PodInitializing"]);

const isBlocked = ({ waiting }: ContainerState = {}): boolean => !!waiting?.reason && !USUAL_WAITS.has(waiting.reason);

/** Keeps a container's running or terminated state, and any abnormal waiting reason. */
function trimContainer({ name, containerID, state, lastState }: ContainerStatus): ContainerStatus {
  const unread = { image: "", imageID: "", ready: false, restartCount: 0 };
  return { ...unread, name, containerID, state: trimState(state), lastState: trimState(lastState) };
}

function trimState({ running, terminated, waiting }: ContainerState = {}): ContainerState | undefined {
  if (isBlocked({ waiting })) return { waiting };
  if (!terminated) return running && { running };
  const { exitCode, signal, reason, message, finishedAt, containerID } = terminated;
  return { terminated: { exitCode, signal, reason, message, finishedAt, containerID } };
}

export const surroundingsOf = ({ pods, nodes }: ControllerInformers, server: GameServer): Surroundings => ({
  pod: pods.lister.get(objectKey(server)),
  node: nodes.lister.get(server.status?.nodeName ?? ""),
});
