/** Messages between `start()` in the caller's process and the host process that runs the cluster. */
import type { AllocationFailure, StadionErrorCode } from "#operations/errors.ts";

export interface HostRequest {
  readonly id: number;
  readonly method:
    | "start"
    | "apply"
    | "waitForFleet"
    | "allocate"
    | "callMatches"
    | "joinMatch"
    | "createToken"
    | "get"
    | "logs"
    | "delete";
  /** As the caller passed them. The host validates them. */
  readonly params: Readonly<Record<string, unknown>>;
}

export interface HostResponse {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: { readonly code: StadionErrorCode; readonly message: string } & AllocationFailure;
}

/** JSON with tagged bigints. V8's serialization is not an option, since the two sides may run different Node.js versions. */
export function encode(message: HostRequest | HostResponse): string {
  return JSON.stringify(message, (_key, value) => (typeof value === "bigint" ? { $bigint: String(value) } : value));
}

export function decode<T extends HostRequest | HostResponse>(text: string): T {
  return JSON.parse(text, (_key, value) => {
    const digits = (value as { $bigint?: unknown } | null)?.$bigint;
    if (typeof digits !== "string" || !/^-?\d+$/.test(digits)) return value;
    return Number.isSafeInteger(Number(digits)) ? Number(digits) : BigInt(digits);
  }) as T;
}
