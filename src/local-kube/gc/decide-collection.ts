/** Decides whether to collect an object from the state of its owners, following the Kubernetes garbage collector. */

/** `waiting`: being deleted, and waiting for its dependents. */
export type OwnerState = "present" | "absent" | "waiting";

export interface CollectionSubject {
  readonly owners: readonly { readonly uid: string; readonly state: OwnerState }[];
  readonly finalizers: readonly string[];
  readonly hasDependents: boolean;
}

export type CollectionDecision =
  | { readonly action: "keep" }
  /** Drop the references to these owners: another owner keeps the object. */
  | { readonly action: "release"; readonly owners: readonly string[] }
  | { readonly action: "delete"; readonly propagation: "Background" | "Foreground" | "Orphan" };

/** An object is kept while any owner exists. It is deleted if it has owner references and no owner remains. */
export function decideCollection({ owners, finalizers, hasDependents }: CollectionSubject): CollectionDecision {
  const lost = owners.filter(({ state }) => state !== "present").map(({ uid }) => uid);
  if (lost.length === 0) return { action: "keep" };
  if (lost.length < owners.length) return { action: "release", owners: lost };
  if (hasDependents && owners.some(({ state }) => state === "waiting"))
    return { action: "delete", propagation: "Foreground" };
  if (finalizers.includes("orphan")) return { action: "delete", propagation: "Orphan" };
  return { action: "delete", propagation: finalizers.includes("foregroundDeletion") ? "Foreground" : "Background" };
}
