/** Removes a value from a map of sets, and the set once it is empty. */
export function deleteFrom<K, T>(map: Map<K, Set<T>>, key: K, value: T): void {
  const values = map.get(key);
  if (values?.delete(value) && values.size === 0) map.delete(key);
}
