import type { RpcFailure } from "../protocol/rpc-failure.ts";

/**
 * Remembers the last encoding for each reason. Under overload or in a shortage, nearly all responses are the same refusal, and
 * encoding its details would cost more than the rest of it.
 */
export function encodeOnce<T>(encode: (failure: RpcFailure) => T): (failure: RpcFailure) => T {
  const latest = new Map<string, { readonly failure: RpcFailure; readonly encoded: T }>();
  return (failure) => {
    const { errorInfo, retryAfterSeconds, code, message } = failure;
    if (!retryAfterSeconds || errorInfo.metadata || failure.clusters || failure.explanation) return encode(failure);
    const known = latest.get(errorInfo.reason);
    const same = known?.failure;
    if (known && same?.code === code && same.message === message && same.retryAfterSeconds === retryAfterSeconds)
      return known.encoded;
    const encoded = encode(failure);
    latest.set(errorInfo.reason, { failure, encoded });
    return encoded;
  };
}
