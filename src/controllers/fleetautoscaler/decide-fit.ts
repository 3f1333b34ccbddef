/**
 * Decides how many new servers fit under `maxCapacity` while their capacities are still unknown.
 *
 * Counting each as the largest would starve a busy fleet, in which some servers are always starting. Counting each as the mean
 * would exceed the maximum with every second batch. So they count as the mean, plus a margin that grows with the spread.
 */
import type { NewServer } from "./decide-new-server.ts";

/** The margin, in standard deviations of the servers' total capacity. */
const DEVIATIONS = 3;

/** The most new servers that fit into `room` slots. They rarely exceed it by a whole server, unless the mix of capacities changes. */
export function decideFit({ capacity, recent }: NewServer, room: bigint): bigint {
  if (room < capacity) return 0n;
  const largest = recent.reduce((most: bigint, each: bigint) => (each > most ? each : most), capacity);
  const limit = room + largest - capacity;
  const totalOf = highTotal(recent.map(Number), Number(capacity));
  // The first number fits even if every server is the largest, and the second only if all are typical.
  let [fits, most] = [limit / largest, room / capacity];
  while (fits < most) {
    const middle = (fits + most + 1n) / 2n;
    if (totalOf(Number(middle)) <= limit) fits = middle;
    else most = middle - 1n;
  }
  return fits;
}

/** Returns the total capacity that a number of new servers rarely exceeds: the upper end of its prediction interval. */
function highTotal(recent: readonly number[], typical: number): (servers: number) => number {
  const meanOf = (values: readonly number[]) => values.reduce((sum, each) => sum + each, 0) / values.length;
  const mean = meanOf(recent);
  const variance = meanOf(recent.map((each) => (each - mean) ** 2));
  // The typical capacity comes from fewer starts, so it follows a change to larger maps sooner.
  const expected = Math.max(mean, typical);
  // The second term is the error of the mean itself, which all the servers share.
  return (servers) => servers * expected + DEVIATIONS * Math.sqrt(variance * (servers + servers ** 2 / recent.length));
}
