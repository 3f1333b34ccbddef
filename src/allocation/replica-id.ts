/** Identifies a process in its marks and in the names of its objects. */
export const newReplicaId = (random: () => number): string =>
  [random(), random()].map((value) => Math.floor(value * 36 ** 6).toString(36)).join("");
