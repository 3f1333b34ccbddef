/** Finds the relevant containers in a game server's pod template, and defines the error for a template that is unusable. */
import type { Container, PodSpec } from "../../core/pod.ts";
import type { GameServerSpec } from "./gameserver.ts";

/** The template's Pod spec. The schema allows omitting it, in which case there are no containers. */
export function podSpecOf(spec: GameServerSpec): PodSpec {
  const pod: Partial<PodSpec> | undefined = spec.template?.spec;
  return { ...pod, containers: pod?.containers ?? [] };
}

export const findContainer = (containers: readonly Container[], name: string): Container | undefined =>
  containers.find((container) => container.name === name);

/** The game's container, in a spec with or without its defaults. */
export function gameContainer(spec: GameServerSpec): Container | undefined {
  const { containers } = podSpecOf(spec);
  return containers.find(({ name }) => name === spec.container) ?? containers[0];
}

/** An init container that keeps running beside the others. */
const isSidecar = (container: Container): boolean => container.restartPolicy === "Always";

/** The names of the containers that can have game ports. */
export const portContainerNames = (pod: PodSpec): ReadonlySet<string> =>
  new Set(portContainers(pod).map(({ name }) => name));

/** The containers that can have game ports, in lookup order: regular containers, then sidecars. */
export const portContainers = ({ containers, initContainers }: PodSpec): readonly Container[] => [
  ...containers,
  ...(initContainers ?? []).filter(isSidecar),
];

export type PodBuildErrorCode = "UnknownContainer" | "NoEviction" | "UnknownEviction" | "NoGameContainer";

/** A Pod cannot be built from the GameServer. Retrying does not help. */
export class PodBuildError extends Error {
  override readonly name = "PodBuildError";
  readonly code: PodBuildErrorCode;

  constructor(code: PodBuildErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
