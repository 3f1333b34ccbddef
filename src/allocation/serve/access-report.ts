/** Logs and counts who calls the allocator and who is rejected. No caller can flood the log or the metric labels. */
import { Counter, type Registry } from "prom-client";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";

const REASONS = [
  "NoCredentials",
  "BadCertificate",
  "UnknownToken",
  "ExpiredToken",
  "Plaintext",
  "TokensNotLoaded",
  "Namespace",
] as const;
export type RejectionReason = (typeof REASONS)[number];

export interface Rejection {
  readonly reason: RejectionReason;
  /** For the log and the caller. It never contains a token. */
  readonly message: string;
  /** Absent if the caller is not known. */
  readonly caller?: string;
}

/** For each reason, so that a scanner does not hide an expired token. */
const LOG_RATE = { burst: 5, refillMs: 10_000 };
/** A trusted CA can issue any number of names. */
export const MAX_CERTIFICATE_LABELS = 100;

export class AccessReport {
  readonly #log: Logger;
  readonly #limits: Map<RejectionReason, { readonly bucket: TokenBucket; suppressed: number }> = new Map();
  readonly #clock: Clock;
  readonly #certificates = new Set<string>();
  readonly #requests: Counter<"caller" | "result">;
  readonly #rejections: Counter<"reason">;

  constructor({ registry, clock, log }: { readonly registry?: Registry; readonly clock: Clock; readonly log: Logger }) {
    const registers = registry ? [registry] : [];
    this.#log = log;
    this.#clock = clock;
    this.#requests = new Counter({
      name: "stadion_allocator_requests_total",
      help: "Allocation requests to the allocator service, by token or client certificate",
      labelNames: ["caller", "result"],
      registers,
    });
    this.#rejections = new Counter({
      name: "stadion_allocator_rejections_total",
      help: "Connections and requests that the allocator service rejected because of their credentials",
      labelNames: ["reason"],
      registers,
    });
    for (const reason of REASONS) this.#rejections.inc({ reason }, 0);
  }

  requested(caller: string, result: string): void {
    const isCertificate = caller.startsWith("certificate:");
    if (isCertificate && this.#certificates.size < MAX_CERTIFICATE_LABELS) this.#certificates.add(caller);
    this.#requests.inc({ caller: isCertificate && !this.#certificates.has(caller) ? "other" : caller, result });
  }

  rejected(peer: string, { reason, message, caller }: Rejection): void {
    this.#rejections.inc({ reason });
    const limit = this.#limits.getOrInsertComputed(reason, () => ({
      bucket: new TokenBucket(LOG_RATE, this.#clock),
      suppressed: 0,
    }));
    if (limit.bucket.take()) {
      this.#log.warn(
        { peer, reason, caller, suppressed: limit.suppressed || undefined },
        `rejected a caller: ${message}`,
      );
      limit.suppressed = 0;
    } else limit.suppressed++;
  }
}
