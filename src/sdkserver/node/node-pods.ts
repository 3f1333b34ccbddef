/** What the node SDK server needs to know about the Pods on its node. */
import { CONTAINER_ANNOTATION } from "#api/agones/constants.ts";
import { isGameServerPod } from "#api/agones/gameserver/predicates.ts";
import { ALL_RESTARTING, restartSettings, restartsAfter } from "#api/core/container-exit.ts";
import type { ContainerStatus, Pod } from "#api/core/pod.ts";
import { controllerOf } from "#api/meta/object.ts";
import { FORWARDER_NAME, SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";

/** Index of Pods by `addressKeys`. */
export const BY_ADDRESS = "address";
/** The index key of Pods that may already have an address, but have not published it. */
export const UNPUBLISHED = "unpublished";

/** The addresses that a Pod holds. A finished Pod still shows its address, which may belong to another Pod by now. */
export function addressKeys(pod: Pod): readonly string[] {
  const { spec, status = {} } = pod;
  const { phase, podIPs = [], containerStatuses = [] } = status;
  const exited =
    containerStatuses.length > 0 &&
    containerStatuses.every(
      ({ name, state }) => state?.terminated && !restartsAfter(pod, name, state.terminated.exitCode),
    );
  if (spec.hostNetwork || exited || phase === "Succeeded" || phase === "Failed") return [];
  return podIPs.length > 0 ? podIPs.map(({ ip }) => ip) : [UNPUBLISHED];
}

/** The addresses that a Pod gave up in an update or deletion, including one that is first published when the Pod has already finished. */
export function releasedAddresses(pod: Pod | undefined, old: Pod): readonly string[] {
  if (addressKeys(old).length === 0) return [];
  const held = pod ? addressKeys(pod) : [];
  return [old, pod]
    .flatMap((each) => each?.status?.podIPs ?? [])
    .map(({ ip }) => ip)
    .filter((ip) => !held.includes(ip));
}

/** The UID of the GameServer that a Pod may act for. Anyone can copy labels and owners, but only one Pod can have the GameServer's name. */
export function servedUid(pod: Pod): string | undefined {
  const owner = controllerOf(pod);
  const { name, labels } = pod.metadata;
  const served = labels?.[SDK_SERVER_KEY] === "node" && isGameServerPod(pod) && owner?.name === name;
  // The UID becomes a folder name.
  return served && /^[\w-]{1,64}$/.test(owner?.uid ?? "") ? owner?.uid : undefined;
}

export const gameContainer = ({ metadata, status }: Pod): ContainerStatus | undefined =>
  status?.containerStatuses?.find(({ name }) => name === metadata.annotations?.[CONTAINER_ANNOTATION]);

/** Identifies the forwarder's process. Undefined while it is down, or if the Pod has none. */
export function runningForwarder({ status }: Pod): number | undefined {
  const forwarder = status?.initContainerStatuses?.find(({ name }) => name === FORWARDER_NAME);
  return forwarder?.state?.running && forwarder.restartCount;
}

/** Drops everything else before caching, including other workloads' environment variables. */
export function trimNodePod({ apiVersion, kind, metadata, spec, status }: Pod): Pod {
  return {
    apiVersion,
    kind,
    metadata: {
      ...metadata,
      annotations: { [CONTAINER_ANNOTATION]: metadata.annotations?.[CONTAINER_ANNOTATION] ?? "" },
    },
    spec: {
      containers: restartSettings(spec.containers),
      hostNetwork: spec.hostNetwork,
      restartPolicy: spec.restartPolicy,
    },
    status: {
      phase: status?.phase,
      conditions: status?.conditions?.filter(({ type }) => type === ALL_RESTARTING),
      podIPs: status?.podIPs,
      initContainerStatuses: status?.initContainerStatuses?.filter(({ name }) => name === FORWARDER_NAME),
      containerStatuses: status?.containerStatuses,
    },
  };
}
