/** Makes the runner the entry point of the game's container. An init container copies it into a volume. */
import {
  type Container,
  DEFAULT_GRACE_SECONDS,
  type PodSpec,
  type ResourceList,
  type ResourceRequirements,
} from "#api/core/pod.ts";

/** Of the volume and of the init container. */
export const RUNNER_NAME = "stadion-runner";
export const RUNNER_FOLDER = "/stadion-runner";

const MOUNT = { name: RUNNER_NAME, mountPath: RUNNER_FOLDER };

/** `installer` has the runner's image, and the settings that the sidecar would have. */
export function withRunner(pod: PodSpec, game: string | undefined, installer: Omit<Container, "name">): PodSpec {
  const grace = String(pod.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS);
  const wrapped = (container: Container): Container => ({
    ...container,
    command: [`${RUNNER_FOLDER}/runner`, "run", grace, ...(container.command ?? [])],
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

/** With the game's values, the init container changes neither the Pod's requests nor its quality of service class. */
function cpuAndMemory({ requests, limits }: ResourceRequirements): ResourceRequirements {
  const kept = (list: ResourceList): ResourceList =>
    Object.fromEntries(Object.entries(list).filter(([name]) => name === "cpu" || name === "memory"));
  return { ...(requests && { requests: kept(requests) }), ...(limits && { limits: kept(limits) }) };
}
