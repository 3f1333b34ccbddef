/** The memory and CPU that containers use: `metrics.k8s.io`, and what the local node agent reports. */
import type { KubeObject, ResourceType } from "../meta/object.ts";
import { quantityOf } from "../meta/quantity.ts";
import type { Container, Pod } from "./pod.ts";
import { builtIn } from "./resources.ts";

export interface PodMetrics extends KubeObject {
  readonly timestamp: string;
  readonly window: string;
  readonly containers: readonly {
    readonly name: string;
    readonly usage: { readonly cpu?: string; readonly memory?: string };
  }[];
}

export const POD_METRICS: ResourceType<PodMetrics> = {
  ...builtIn<PodMetrics>("metrics.k8s.io", "PodMetrics", "pods", true),
  version: "v1beta1",
};

/** On a Pod, with the value `true`: the local cluster stops its game above `resources.limits.memory`. */
export const ENFORCE_MEMORY_ANNOTATION = "stadion.dev/enforce-memory-limit";

export interface ContainerUsage {
  readonly namespace: string;
  readonly pod: string;
  readonly podUid: string;
  readonly container: string;
  readonly cpuCores: number;
  readonly memoryBytes: number;
  /** Set while the container has been above its memory limit for two samples or more. */
  readonly exceeds?: { readonly limitBytes: number; readonly isEnforced: boolean };
}

export interface HostMemory {
  readonly totalBytes: number;
  readonly availableBytes: number;
}

/** The node agent's last sample. */
export interface NodeUsage {
  /** Milliseconds since the epoch. */
  readonly sampledAt: number;
  readonly windowMs: number;
  readonly host: HostMemory & { readonly isLow: boolean };
  readonly containers: readonly ContainerUsage[];
}

/** What the processes of one run have used, up to their last sample. */
export interface RunUsage {
  /** As the SDK server counts runs. */
  readonly run: number;
  readonly cpuMs: number;
  /** Absent if the run began under an earlier node agent. */
  readonly peakBytes?: number | undefined;
}

/** The Pod condition with a `RunUsage` for each container's last run that has ended. It rides on the status that shows that end. */
export const LAST_USAGE_CONDITION = "stadion.dev/LastUsage";

export const usageEntry = (container: string, { run, cpuMs, peakBytes }: RunUsage): string =>
  [container, run, cpuMs, peakBytes].join();

export function lastUsageOf({ status }: Pod, container: string | undefined): RunUsage | undefined {
  const entries = status?.conditions?.find(({ type }) => type === LAST_USAGE_CONDITION)?.message?.split(" ");
  const entry = entries?.find((each) => each.startsWith(`${container},`));
  const [, run, cpuMs, peakBytes] = /,(\d+),(\d+),(\d*)$/.exec(entry ?? "") ?? [];
  return run ? { run: Number(run), cpuMs: Number(cpuMs), peakBytes: Number(peakBytes) || undefined } : undefined;
}

/** In the quantity's base unit, such as bytes or cores. Undefined for anything but a quantity. */
export function numberOf(value: unknown): number | undefined {
  const quantity = quantityOf(value);
  return quantity && Number(quantity.nano) / 1e9;
}

/** In bytes. A limit of zero is none. */
export const memoryLimitOf = (container: Container | undefined): number | undefined =>
  numberOf(container?.resources?.limits?.memory) || undefined;

export const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)}Mi`;

export const millicores = (cores: number): string => `${Math.round(cores * 1000)}m`;
