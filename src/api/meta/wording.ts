/** Counts, lists and flags as messages write them. */

export const counted = (count: number, one: string, many = `${one}s`): string => `${count} ${count === 1 ? one : many}`;

/** Names the first `max` items, and counts the rest. */
export const listed = (items: readonly string[], max = 3): string =>
  items.slice(0, max).join(", ") + (items.length > max ? ` and ${items.length - max} more` : "");

/** For the end of a suggested command. Empty for the default namespace. */
export const namespaceFlag = (namespace = "default"): string => (namespace === "default" ? "" : ` -n ${namespace}`);
