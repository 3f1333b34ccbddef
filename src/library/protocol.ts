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

/** Sends an error in place of a response that exceeds V8's longest string, here or when `send` quotes it. */
export function respond(response: HostResponse, send: (encoded: string) => void): void {
  try {
    send(encode(response));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const message = "the result exceeds the limit of about 500 MB: use a selector, or get the objects by name";
    send(encode({ id: response.id, error: { code: "Refused", message } }));
  }
}

export function decode<T extends HostRequest | HostResponse>(text: string): T {
  return JSON.parse(text, (_key, value) => {
    const digits = (value as { $bigint?: unknown } | null)?.$bigint;
    if (typeof digits !== "string" || !/^-?\d+$/.test(digits)) return value;
    return Number.isSafeInteger(Number(digits)) ? Number(digits) : BigInt(digits);
  }) as T;
}
