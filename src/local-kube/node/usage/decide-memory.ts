/** When a host is low on memory, and what a run's samples mean for its limit. */
import type { HostMemory } from "#api/core/usage.ts";

/** One sample can catch a moment, such as a fork. */
export const SAMPLES_IN_A_ROW = 2;

const LOW_SHARE = 0.1;
const MAX_LOW_BYTES = 2 * 2 ** 30;
/** Keeps a host at the threshold from being reported again and again. */
const RECOVERY_FACTOR = 1.5;

const lowBytes = ({ totalBytes }: HostMemory): number => Math.min(totalBytes * LOW_SHARE, MAX_LOW_BYTES);

export const isLow = (host: HostMemory): boolean => host.availableBytes < lowBytes(host);

/** For how many samples the host has been low. From `SAMPLES_IN_A_ROW` on, it is reported. */
export function countLow(before: number, host: HostMemory): number {
  const stays = before >= SAMPLES_IN_A_ROW && host.availableBytes < lowBytes(host) * RECOVERY_FACTOR;
  return isLow(host) || stays ? before + 1 : 0;
}

export interface MemoryLimit {
  readonly limitBytes: number;
  readonly isEnforced: boolean;
}

/** For how many exact samples in a row a run has been above its limit, and at twice its limit. */
export interface Excess {
  readonly above: number;
  readonly twice: number;
}

export const NO_EXCESS: Excess = { above: 0, twice: 0 };

export const isAbove = ({ above }: Excess): boolean => above >= SAMPLES_IN_A_ROW;

/** Nothing is done on an estimate. A game may stay above a limit that is not enforced, so it then needs no more exact figures. */
export const needsExact = (excess: Excess, { limitBytes, isEnforced }: MemoryLimit, estimate: number): boolean =>
  estimate > limitBytes && (isEnforced || !isAbove(excess));

export const countExcess = ({ above, twice }: Excess, { limitBytes }: MemoryLimit, memoryBytes: number): Excess => ({
  above: memoryBytes > limitBytes ? above + 1 : 0,
  twice: memoryBytes >= 2 * limitBytes ? twice + 1 : 0,
});

/** A run is killed only to protect the others. It gets one sample's time in which the cause is stored. */
export const mustKill = (excess: Excess, { isEnforced }: MemoryLimit, host: HostMemory, isStored: boolean): boolean =>
  isEnforced && isLow(host) && excess.twice >= SAMPLES_IN_A_ROW && (isStored || excess.above > SAMPLES_IN_A_ROW);
