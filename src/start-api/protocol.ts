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
    | "findMatch"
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

/** A little less than V8's longest string. */
const MAX_LIST_LENGTH = 500_000_000;

/** Replaces a list that is too long to send with an error. It measures first, because V8 can abort on a longer string. */
export function withinLimit(response: HostResponse, limit = MAX_LIST_LENGTH): HostResponse {
  const { id, result } = response;
  let length = 0;
  for (const item of Array.isArray(result) ? result : []) {
    // `process.send` quotes the text once more.
    length += JSON.stringify(encode(item)).length;
    if (length <= limit) continue;
    const message = `the list exceeds the limit of ${limit / 1e6} MB: use a selector, or get the objects by name`;
    return { id, error: { code: "Refused", message } };
  }
  return response;
}

export function decode<T extends HostRequest | HostResponse>(text: string): T {
  return JSON.parse(text, (_key, value) => {
    const digits = (value as { $bigint?: unknown } | null)?.$bigint;
    if (typeof digits !== "string" || !/^-?\d+$/.test(digits)) return value;
    return Number.isSafeInteger(Number(digits)) ? Number(digits) : BigInt(digits);
  }) as T;
}
