/** Adds the runner to a Pod: as the entry point of the game's container, from a volume that an init container fills, or as a forwarder. */
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import {
  type Container,
  DEFAULT_GRACE_SECONDS,
  type PodSpec,
  type ResourceList,
  type ResourceRequirements,
} from "#api/core/pod.ts";
import { FORWARDER_NAME, NODE_SDK_PORTS } from "./node-sdk.ts";

/** Of the volume and of the init container. */
export const RUNNER_NAME = "stadion-runner";
export const RUNNER_FOLDER = "/stadion-runner";

const MOUNT = { name: RUNNER_NAME, mountPath: RUNNER_FOLDER };

/** `installer` has the runner's image, and the settings that the sidecar would have. */
export function withRunner(
  pod: PodSpec,
  { container: game, launch }: GameServerSpec,
  installer: Omit<Container, "name">,
): PodSpec {
  const grace = String(pod.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS);
  const wrapped = (container: Container): Container => ({
    ...container,
    command: [`${RUNNER_FOLDER}/runner`, launch ? "launch" : "run", grace, ...(container.command ?? [])],
    volumeMounts: [...(container.volumeMounts ?? []), MOUNT],
  });
  const { resources } = pod.containers.find(({ name }) => name === game) ?? {};
  const install = {
    ...installer,
    name: RUNNER_NAME,
    args: ["install", RUNNER_FOLDER],
    volumeMounts: [MOUNT],
    ...(resources && { resources: cpuAndMemory(resources) }),
  };
  return {
    ...pod,
    // It comes last, so that it runs while the sidecar starts.
    initContainers: [...(pod.initContainers ?? []), install],
    containers: pod.containers.map((each) => (each.name === game ? wrapped(each) : each)),
    volumes: [...(pod.volumes ?? []), { name: RUNNER_NAME, emptyDir: {} }],
  };
}

/** A sidecar container, so that it starts before the game and outlasts it. It works whatever the game's entry point is. */
export function withForwarder(
  pod: PodSpec,
  game: string | undefined,
  host: string,
  base: Omit<Container, "name">,
): PodSpec {
  const { limits } = pod.containers.find(({ name }) => name === game)?.resources ?? {};
  // Limits only where the game has them, and equal to the requests, so that the Pod's quality of service class does not fall.
  const own = { ...(limits?.cpu && { cpu: "100m" }), ...(limits?.memory && { memory: "16Mi" }) };
  const forwarder: Container = {
    ...base,
    name: FORWARDER_NAME,
    args: ["forward", host, ...Object.values(NODE_SDK_PORTS).map(String)],
    restartPolicy: "Always",
    resources: { requests: { cpu: "1m", memory: "8Mi", ...own }, limits: own },
  };
  return { ...pod, initContainers: [forwarder, ...(pod.initContainers ?? [])] };
}

/** With the game's values, the init container changes neither the Pod's requests nor its quality of service class. */
function cpuAndMemory({ requests, limits }: ResourceRequirements): ResourceRequirements {
  const kept = (list: ResourceList): ResourceList =>
    Object.fromEntries(Object.entries(list).filter(([name]) => name === "cpu" || name === "memory"));
  return { ...(requests && { requests: kept(requests) }), ...(limits && { limits: kept(limits) }) };
}
