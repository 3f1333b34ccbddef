/** Computes a pod's resource requests and host ports. */

import { parseQuantity, quantityToString } from "../meta/quantity.ts";
import type { Node } from "./node.ts";
import type { Container, Pod, ResourceList } from "./pod.ts";

/** Amounts by resource name, in units of 10^−9. */
export type Amounts = ReadonlyMap<string, bigint>;

/** A process node runs this container inside the agent, so it needs no resources there. */
const HANDLER_CONTAINER = "agones-gameserver-sidecar";

/** True for a node whose pods are processes of the node agent. */
export function isProcessNode(node: Node | undefined): boolean {
  return node?.status?.nodeInfo?.containerRuntimeVersion?.startsWith("process://") ?? false;
}

/**
 * The sum over the containers and the sidecars, or what an init container needs beside the sidecars started before it, where that is more.
 * A limit without a request counts as the request. `onProcessNode`: the SDK server's container and `ephemeral-storage` count as zero.
 */
export function requestsOf(pod: Pod, onProcessNode: boolean): Amounts {
  const requestOf = (container: Container): Amounts =>
    onProcessNode && container.name === HANDLER_CONTAINER ? new Map() : amounts(container, onProcessNode);
  let sidecars: Amounts = new Map();
  let starting: Amounts = new Map();
  for (const container of pod.spec.initContainers ?? []) {
    const own = sum(sidecars, requestOf(container));
    starting = most(starting, own);
    if (container.restartPolicy === "Always") sidecars = own;
  }
  return most(starting, pod.spec.containers.map(requestOf).reduce(sum, sidecars));
}

/** What Kubernetes reserves for the pod. A request of the whole pod replaces those of its containers. */
export function cpuAndMemoryOf(pod: Pod): ResourceList {
  const [containers, { resources, overhead }] = [requestsOf(pod, false), pod.spec];
  const totalOf = (name: string): string => {
    const own = resources?.requests?.[name];
    const nano = own === undefined ? (containers.get(name) ?? 0n) : parseQuantity(own).nano;
    return quantityToString({ nano: nano + parseQuantity(overhead?.[name] ?? 0).nano, format: "DecimalSI" });
  };
  return { cpu: totalOf("cpu"), memory: totalOf("memory") };
}

function amounts({ resources }: Container, onProcessNode: boolean): Amounts {
  const wanted = { ...resources?.limits, ...resources?.requests };
  if (onProcessNode) delete wanted["ephemeral-storage"];
  return new Map(Object.entries(wanted).map(([name, quantity]) => [name, parseQuantity(quantity).nano]));
}

function sum(a: Amounts, b: Amounts): Amounts {
  const result = new Map(a);
  for (const [name, amount] of b) result.set(name, (result.get(name) ?? 0n) + amount);
  return result;
}

function most(a: Amounts, b: Amounts): Amounts {
  const result = new Map(a);
  for (const [name, amount] of b)
    result.set(name, amount > (result.get(name) ?? 0n) ? amount : (result.get(name) ?? 0n));
  return result;
}

/** The pod's host ports, including sidecars', in the form `UDP/7000`. `hostIP` is ignored, so ports are node-wide. */
export function hostPortsOf({ spec }: Pod): readonly string[] {
  const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === "Always");
  return [...sidecars, ...spec.containers].flatMap(({ ports = [] }) =>
    ports.filter(({ hostPort }) => hostPort).map(({ protocol = "TCP", hostPort }) => `${protocol}/${hostPort}`),
  );
}
