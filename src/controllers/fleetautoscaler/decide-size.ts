import type { BufferPolicy } from "#api/autoscaling/policy.ts";

/** A fleet's desired size, and the policy limit that clamped it, if any. */
export interface Size {
  readonly replicas: number;
  readonly limit?: Limit;
  /** The buffer that was applied. Reported only with an adaptive buffer. */
  readonly buffer?: number;
}

/** What `spec.behavior` adds to a policy's `bufferSize`. */
export interface BufferBounds {
  /** The bounds of a percentage buffer. */
  readonly min?: number | undefined;
  readonly max?: number | undefined;
  /** The buffer that demand calls for. */
  readonly adaptive?: number | undefined;
}

export type Limit = "minimum" | "maximum";

/** A policy could not calculate a size. The message is shown to users. */
export class PolicyError extends Error {
  override readonly name = "PolicyError";
  readonly code = "PolicyFailed";
}

/** The largest valid `replicas`. */
const INT32_MAX = 2n ** 31n - 1n;

/** Converts a size to a replica count. Throws `PolicyError` if it is too large. */
export function replicasOf(size: bigint): number {
  if (size > INT32_MAX) throw new PolicyError(`${size} replicas exceed the maximum fleet size`);
  return size < 0n ? 0 : Number(size);
}

/**
 * Parses a percentage from 1% to 99%. Throws `PolicyError`, because a policy inside a schedule is not validated at
 * admission.
 */
export function percentOf(text: string): bigint {
  const digits = /^\+?(\d+)%$/.exec(text)?.[1] ?? "";
  const number = Number(digits);
  if (number >= 1 && number <= 99) return BigInt(number);
  throw new PolicyError(`bufferSize should be between 1% and 99%, got ${JSON.stringify(text)}`);
}

/** The quotient rounded up; `by` is above zero. */
export const ceilDiv = (value: bigint, by: bigint): bigint => value / by + (value % by > 0n ? 1n : 0n);

/** The buffer to keep beside what is in use. A percentage is a share of both together. */
export function bufferOf(bufferSize: number | string, inUse: bigint, { min, max, adaptive }: BufferBounds): bigint {
  let buffer: bigint;
  if (typeof bufferSize === "string") {
    buffer = ceilDiv(inUse * 100n, 100n - percentOf(bufferSize)) - inUse;
    if (min !== undefined && buffer < min) buffer = BigInt(min);
    if (max !== undefined && buffer > max) buffer = BigInt(max);
  } else buffer = BigInt(bufferSize);
  return adaptive !== undefined && adaptive > buffer ? BigInt(adaptive) : buffer;
}

export const withBuffer = (size: Size, buffer: bigint, { adaptive }: BufferBounds): Size =>
  adaptive === undefined ? size : { ...size, buffer: Number(buffer < INT32_MAX ? buffer : INT32_MAX) };

/**
 * The Allocated servers plus the buffer, which is a count or a share of the total. Reserved servers do not count as in
 * use. The result is clamped to the policy's limits; if they conflict, the maximum wins.
 *
 * @param stranded idle servers that are no buffer. At most one buffer is added for them, in case new servers end up like them.
 */
export function decideBuffer(
  policy: BufferPolicy,
  allocatedReplicas: number,
  bounds: BufferBounds = {},
  stranded = 0,
): Size {
  const allocated = BigInt(allocatedReplicas);
  const buffer = bufferOf(policy.bufferSize ?? 0, allocated, bounds);
  const extra = stranded < buffer ? BigInt(stranded) : buffer;
  return withBuffer(clamped(allocated + buffer + extra, policy), buffer, bounds);
}

function clamped(wanted: bigint, { minReplicas = 0, maxReplicas }: BufferPolicy): Size {
  if (wanted > maxReplicas || minReplicas > maxReplicas) return { replicas: maxReplicas, limit: "maximum" };
  if (wanted < minReplicas) return { replicas: minReplicas, limit: "minimum" };
  return { replicas: replicasOf(wanted) };
}
