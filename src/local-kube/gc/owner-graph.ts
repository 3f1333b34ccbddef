import type { OwnerReference } from "#api/meta/object.ts";
import { deleteFrom } from "#api/meta/set-map.ts";
import { type ApiType, groupOf } from "./api-types.ts";

/** An object in the owner graph. */
export interface GraphNode {
  readonly type: ApiType;
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly owners: readonly OwnerReference[];
  readonly deleting: boolean;
  readonly finalizers: readonly string[];
}

export const FOREGROUND = "foregroundDeletion";
export const ORPHAN = "orphan";

/** True if the object is being deleted and is waiting for its dependents. */
export const waitsForDependents = ({ deleting, finalizers }: Pick<GraphNode, "deleting" | "finalizers">): boolean =>
  deleting && finalizers.includes(FOREGROUND);

/** True if the reference matches both the object's UID and its coordinates. */
export function refersTo(
  reference: OwnerReference,
  dependent: Pick<GraphNode, "namespace">,
  owner: GraphNode,
): boolean {
  return (
    reference.uid === owner.uid &&
    reference.name === owner.name &&
    reference.kind === owner.type.kind &&
    groupOf(reference.apiVersion) === owner.type.group &&
    (!owner.type.namespaced || owner.namespace === dependent.namespace)
  );
}

/** All objects by UID, and their owner references. */
export class OwnerGraph {
  readonly #nodes = new Map<string, GraphNode>();
  /** May include owners that are not in the graph. */
  readonly #dependents = new Map<string, Set<string>>();

  get size(): number {
    return this.#nodes.size;
  }

  get(uid: string): GraphNode | undefined {
    return this.#nodes.get(uid);
  }

  /** The objects that list `uid` as an owner. */
  dependents(uid: string): readonly GraphNode[] {
    return [...(this.#dependents.get(uid) ?? [])].flatMap((each) => this.#nodes.get(each) ?? []);
  }

  set(node: GraphNode): void {
    this.remove(node.uid);
    this.#nodes.set(node.uid, node);
    for (const { uid } of node.owners)
      this.#dependents.set(uid, (this.#dependents.get(uid) ?? new Set()).add(node.uid));
  }

  remove(uid: string): void {
    const node = this.#nodes.get(uid);
    if (!node) return;
    this.#nodes.delete(uid);
    for (const owner of node.owners) deleteFrom(this.#dependents, owner.uid, uid);
  }
}
