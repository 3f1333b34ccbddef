/** Which GameServerRecords are kept. Failures during a match have their own limits, so other failures cannot displace them. */

export const MAX_RECORD_AGE_MS = 7 * 24 * 3_600_000;

export const RECORD_LIMITS = {
  inMatch: { perFleet: 50, total: 500 },
  other: { perFleet: 10, total: 200 },
} as const;

export interface RecordRef {
  readonly namespace: string;
  readonly name: string;
  /** `namespace/name`. The servers of a namespace that have no Fleet count as one fleet. */
  readonly fleet: string;
  readonly inMatch: boolean;
  readonly reason: string;
  /** Milliseconds since the epoch. */
  readonly endedAt: number;
}

/**
 * The records that are within the limits, oldest first. When there are too many, the fleet with the most records loses
 * the oldest one of its most frequent reason, so that rare failures outlast a flood.
 */
export function decideRetention<T extends RecordRef>(records: readonly T[], now: number): T[] {
  const fresh = records
    .filter(({ endedAt }) => now - endedAt < MAX_RECORD_AGE_MS)
    .sort((a, b) => a.endedAt - b.endedAt);
  const dropped = new Set<T | undefined>();
  for (const [inMatch, group] of Map.groupBy(fresh, (record) => record.inMatch)) {
    const { perFleet, total } = inMatch ? RECORD_LIMITS.inMatch : RECORD_LIMITS.other;
    const fleets = [...Map.groupBy(group, ({ fleet }) => fleet).values()];
    for (let count = group.length; ; count--) {
      const fleet = largest(fleets);
      if (fleet.length <= perFleet && count <= total) break;
      const [oldest] = largest([...Map.groupBy(fleet, ({ reason }) => reason).values()]);
      fleet.splice(fleet.indexOf(oldest as T), 1);
      dropped.add(oldest);
    }
  }
  return fresh.filter((record) => !dropped.has(record));
}

/** The first of the longest lists. */
const largest = <T>(lists: readonly T[][]): T[] => lists.reduce((a, b) => (b.length > a.length ? b : a));
