/** API failures that an operator can fix while the program keeps running. */
import { StatusError } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { Logger } from "#runtime/logger.ts";
import { Backoff } from "./backoff.ts";
import { TransportError } from "./transport/transport.ts";

const STATUS_CAUSES: Readonly<Record<number, string>> = {
  401: "API server rejected the credentials as invalid or expired",
  403: "Missing RBAC permission",
  429: "API server is throttling requests",
};

/** Names the cause for a log message. Returns `undefined` for other errors. */
export function describeApiFailure(error: unknown): string | undefined {
  if (error instanceof StatusError)
    return error.status.code >= 500 ? "API server is unavailable" : STATUS_CAUSES[error.status.code];
  if (!(error instanceof TransportError)) return undefined;
  const code = String((error.cause as NodeJS.ErrnoException | undefined)?.code);
  if (code === "CERT_HAS_EXPIRED") return "API server certificate has expired";
  return /CERT|UNABLE_TO_/.test(code) ? "TLS certificate verification failed" : "API server is unreachable";
}

/** For users. The system's error for a stopped local cluster would only name a missing socket file. */
export const plainMessageOf = (error: unknown): string =>
  (error instanceof TransportError && describeApiFailure(error)) || messageOf(error);

/** Repeats a call that start-up depends on for as long as it fails with such a cause. Other errors are thrown. */
export async function retryApiCall<T>(
  call: () => Promise<T>,
  { clock, log, signal }: { readonly clock: Clock; readonly log: Logger; readonly signal: AbortSignal },
): Promise<T> {
  const backoff = new Backoff({ firstMs: 500, maxMs: 5000, clock });
  for (;;) {
    try {
      return await call();
    } catch (error) {
      const cause = describeApiFailure(error);
      if (cause === undefined) throw error;
      log.warn({ error }, `${cause}; retrying`);
      await backoff.wait(signal);
      if (signal.aborted) throw error;
    }
  }
}
