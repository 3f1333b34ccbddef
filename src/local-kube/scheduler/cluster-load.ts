import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { isProcessNode } from "#api/core/pod-requests.ts";
import { deepEqual } from "#api/meta/equality.ts";
import type { Candidate } from "./decide-node.ts";
import { NodeLoad } from "./node-load.ts";

/**
 * Tracks the pods on each node, from watch events and in-flight bindings. A pod counts from its assignment until its
 * deletion is observed, so that its resources are never assigned twice.
 */
export class ClusterLoad {
  readonly #nodes = new Map<string, Node>();
  /** Includes deleted nodes, because their pods may outlive them. */
  readonly #loads = new Map<string, NodeLoad>();
  readonly #placed = new Map<string, { readonly pod: Pod; readonly node: string; readonly assumed: boolean }>();
  #candidates: readonly Candidate[] | undefined;

  /** All known nodes, in no particular order. */
  candidates(): readonly Candidate[] {
    this.#candidates ??= [...this.#nodes].map(([name, node]) => ({ node, load: this.#loadOf(name) }));
    return this.#candidates;
  }

  setNode(node: Node): void {
    const name = node.metadata.name ?? "";
    const before = this.#loads.get(name);
    this.#nodes.set(name, node);
    if (before && before.process !== isProcessNode(node))
      this.#loads.set(name, new NodeLoad(isProcessNode(node), before.all));
    this.#candidates = undefined;
  }

  removeNode(name: string): void {
    this.#nodes.delete(name);
    this.#candidates = undefined;
  }

  /** Records a pod from a watch event. Returns true if that frees resources. */
  observe(pod: Pod): boolean {
    const uid = pod.metadata.uid ?? "";
    const { nodeName } = pod.spec;
    const placed = this.#placed.get(uid);
    if (isOver(pod)) return this.forget(uid);
    // An event older than our binding must not undo it.
    if (!nodeName) return false;
    if (placed?.node === nodeName && countsAlike(placed.pod, pod)) {
      this.#placed.set(uid, { ...placed, assumed: false });
      return false;
    }
    this.#place(pod, nodeName, false);
    return placed !== undefined && placed.node !== nodeName;
  }

  /** The pod is being bound to `node`. */
  assume(pod: Pod, node: string): void {
    this.#place(pod, node, true);
  }

  /** Reverts a binding that definitely failed, unless an event has confirmed it. */
  unassume(uid: string): boolean {
    return this.#placed.get(uid)?.assumed === true && this.forget(uid);
  }

  /** The target node of the pod's in-flight binding. */
  assumedNode(uid: string): string | undefined {
    const placed = this.#placed.get(uid);
    return placed?.assumed ? placed.node : undefined;
  }

  /** Removes a deleted or terminated pod. Returns true if it held resources. */
  forget(uid: string): boolean {
    const placed = this.#placed.get(uid);
    if (!placed) return false;
    this.#placed.delete(uid);
    this.#loads.get(placed.node)?.remove(placed.pod);
    return true;
  }

  #place(pod: Pod, node: string, assumed: boolean): void {
    const uid = pod.metadata.uid ?? "";
    this.forget(uid);
    this.#placed.set(uid, { pod, node, assumed });
    this.#loadOf(node).add(pod);
  }

  #loadOf(name: string): NodeLoad {
    return this.#loads.getOrInsertComputed(name, () => new NodeLoad(isProcessNode(this.#nodes.get(name))));
  }
}

/** Resources and ports of a pod never change. */
function countsAlike({ metadata: a }: Pod, { metadata: b }: Pod): boolean {
  return a.deletionTimestamp === b.deletionTimestamp && deepEqual(a.labels, b.labels);
}

/** A pod in a terminal phase holds no resources. */
function isOver({ status }: Pod): boolean {
  return status?.phase === "Succeeded" || status?.phase === "Failed";
}
