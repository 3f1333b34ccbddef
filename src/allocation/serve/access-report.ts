/** Logs and counts who calls the allocator and who is rejected. No caller can flood the log or the metric labels. */
import type { X509Certificate } from "node:crypto";
import { Counter, type Registry } from "@prometheus-io/client";
import { LRUCache } from "lru-cache";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";
import type { RejectedCaller } from "../report/observe.ts";

const REASONS = [
  "NoCredentials",
  "BadCertificate",
  "UnknownToken",
  "ExpiredToken",
  "Plaintext",
  "TokensNotLoaded",
  "Namespace",
  "Permission",
] as const;
export type RejectionReason = (typeof REASONS)[number];

export interface Sender {
  readonly address: string;
  /** Keeps a lookup, or a request of `stadion check`, out of `status`. Anyone can claim this, so the log and the metric ignore it. */
  readonly isUncounted?: boolean;
}

export interface Rejection {
  readonly reason: RejectionReason;
  /** For the log and the caller. It never contains a token. */
  readonly message: string;
  /** Absent if the caller is not known. */
  readonly caller?: string;
  /** One in which the caller's token may allocate. */
  readonly namespace?: string | undefined;
  /** The hash of its token or certificate. */
  readonly fingerprint?: string | undefined;
}

interface Accepted {
  readonly name: string;
  readonly token?: { readonly sha256: string; readonly namespaces: readonly string[] };
  readonly certificate?: X509Certificate | undefined;
}

interface AccessReportOptions {
  readonly registry?: Registry;
  readonly onRejected?: ((caller: RejectedCaller) => void) | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** For each reason, so that a scanner does not hide an expired token. */
const LOG_RATE = { burst: 5, refillMs: 10_000 };
/** A trusted CA can issue any number of names. */
export const MAX_CERTIFICATE_LABELS = 100;
const MAX_REMEMBERED = 1000;
/** A client certificate that was not used for this long has probably been replaced. */
const IN_USE_MS = 3_600_000;

export class AccessReport {
  readonly #log: Logger;
  readonly #limits: Map<RejectionReason, { readonly bucket: TokenBucket; suppressed: number }> = new Map();
  readonly #clock: Clock;
  readonly #certificates = new Set<string>();
  /** By fingerprint, so that a revoked caller can be told from a scanner. `at` is a monotonic time. */
  readonly #accepted = new LRUCache<string, { readonly caller: Accepted; readonly at: number }>({
    max: MAX_REMEMBERED,
  });
  readonly #onRejected: AccessReportOptions["onRejected"];
  readonly #requests: Counter<"caller" | "result">;
  readonly #matchCalls: Counter<"call" | "result">;
  readonly #rejections: Counter<"reason">;

  constructor({ registry, onRejected, clock, log }: AccessReportOptions) {
    const registers = registry ? [registry] : [];
    this.#onRejected = onRejected;
    this.#log = log;
    this.#clock = clock;
    this.#requests = new Counter({
      name: "stadion_allocator_requests_total",
      help: "Allocation requests to the allocator service, by token or client certificate",
      labelNames: ["caller", "result"],
      registers,
    });
    this.#matchCalls = new Counter({
      name: "stadion_allocator_match_calls_total",
      help: "Calls that find, list, confirm or end matches, by OK or the reason for their error",
      labelNames: ["call", "result"],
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

  accepted(caller: Accepted): void {
    const fingerprint = caller.token?.sha256 ?? caller.certificate?.fingerprint256;
    if (fingerprint) this.#accepted.set(fingerprint, { caller, at: this.#clock.monotonic() });
  }

  get certificatesInUse(): X509Certificate[] {
    const since = this.#clock.monotonic() - IN_USE_MS;
    return [...this.#accepted.values()].flatMap(({ caller, at }) => (at > since && caller.certificate) || []);
  }

  requested(caller: string, result: string): void {
    const isCertificate = caller.startsWith("certificate:");
    if (isCertificate && this.#certificates.size < MAX_CERTIFICATE_LABELS) this.#certificates.add(caller);
    this.#requests.inc({ caller: isCertificate && !this.#certificates.has(caller) ? "other" : caller, result });
  }

  matchCalled(call: string, result: string): void {
    this.#matchCalls.inc({ call, result });
  }

  rejected({ address: peer, isUncounted }: Sender, rejection: Rejection): void {
    const earlier = this.#accepted.get(rejection.fingerprint ?? "")?.caller;
    const { reason, message, caller = earlier?.name, namespace = earlier?.token?.namespaces[0] } = rejection;
    this.#rejections.inc({ reason });
    // The first is told to try again, and the second did not ask for a server.
    if (reason !== "TokensNotLoaded" && reason !== "Permission" && !isUncounted)
      this.#onRejected?.({ message: caller ? `${caller}: ${message}` : message, isKnown: !!caller, namespace });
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
