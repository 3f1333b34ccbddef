import { X509Certificate } from "node:crypto";
import { Gauge, type Registry } from "@prometheus-io/client";
import type { ExpiringCredential } from "#api/allocation/coordination.ts";
import type { AllocatorToken } from "#api/allocation/token.ts";
import { timeText } from "#api/meta/time.ts";
import { commonNameOf, type ServerTls } from "#net/tls/tls-server.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { newReplicaId } from "../replica-id.ts";
import { writeDemand } from "./demand-publisher.ts";
import { FALLBACK, type ReporterOptions } from "./request-reporter.ts";

const NOTICE_MS = 14 * 86_400_000;
/** cert-manager renews a certificate when a third of its life is left, which can be less than the notice. */
const NOTICE_SHARE = 1 / 4;
const CHECK_MS = 5000;
/** The report is renewed while it has entries, so that the report of a dead process expires. */
const RENEW_MS = 60_000;
const LIFETIME_MS = 150_000;
const MAX_CREDENTIALS = 50;

export interface Credentials {
  /** What the process serves, for the name of its certificate. */
  readonly server: string;
  readonly tls?: ServerTls | undefined;
  readonly tokens?: { list(): readonly AllocatorToken[] } | undefined;
  readonly callers?: { readonly certificatesInUse: readonly X509Certificate[] };
}

export const expiryMetric = (registry: Registry): Gauge<"kind" | "name"> =>
  new Gauge({
    name: "stadion_credential_expiry_timestamp_seconds",
    help: "When a token or certificate expires. It has a series only once that is soon",
    labelNames: ["kind", "name"],
    registers: [registry],
  });

/** Publishes the credentials that expire soon, as a metric and an AllocationDemand. It makes no request while there are none. */
export class ExpiryReporter implements Runnable {
  readonly name = "expiry reports";
  readonly #credentials: Credentials;
  readonly #options: ReporterOptions;
  readonly #metric: Gauge<"kind" | "name"> | undefined;

  constructor(credentials: Credentials, options: ReporterOptions & { readonly registry?: Registry | undefined }) {
    this.#credentials = credentials;
    this.#options = options;
    this.#metric = options.registry && expiryMetric(options.registry);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { client, clock, log, random = Math.random } = this.#options;
    const name = `${newReplicaId(random)}-expiring`;
    let [written, renewAt] = ["[]", Number.POSITIVE_INFINITY];
    while (!signal.aborted) {
      const expiring = this.#expiring(clock.now());
      this.#metric?.reset();
      // Of two with the same name, the earlier is set last.
      for (const { expiresAt, ...labels } of expiring.toReversed())
        this.#metric?.set(labels, Date.parse(expiresAt) / 1000);
      const text = JSON.stringify(expiring);
      if (text !== written || renewAt <= clock.monotonic()) {
        written = text;
        renewAt = expiring.length > 0 ? clock.monotonic() + RENEW_MS : Number.POSITIVE_INFINITY;
        const target = { namespace: FALLBACK, name, expiresAt: clock.now() + LIFETIME_MS, mayExist: true };
        // A slow API server must not delay the shutdown.
        void writeDemand(client, target, { requests: [], expiring }).catch((error: unknown) =>
          log.warn({ error, expiring }, "failed to report credentials that expire soon"),
        );
      }
      await clock.sleep(CHECK_MS, signal).catch(() => {});
    }
  }

  /** The earliest first. Only the process's own certificate stays once it has expired, because the others show as rejections. */
  #expiring(now: number): ExpiringCredential[] {
    const { server, tls, tokens, callers } = this.#credentials;
    const certificate = (name: string, { validFromDate, validToDate }: X509Certificate) => {
      const at = validToDate.getTime();
      const noticeMs = Math.min(NOTICE_MS, NOTICE_SHARE * (at - validFromDate.getTime()));
      return { kind: "Certificate", name, at, noticeMs } as const;
    };
    const clients = [...(tls?.clientAuthorities?.current.certificates ?? []), ...(callers?.certificatesInUse ?? [])];
    const others = [
      ...clients.map((each) => certificate(`client ${commonNameOf(each)}`, each)),
      ...(tokens?.list() ?? []).map(({ metadata: { name = "" }, spec: { expiresAt = "" } }) => {
        return { kind: "Token", name, at: Date.parse(expiresAt), noticeMs: NOTICE_MS } as const;
      }),
    ];
    const own = tls ? [certificate(server, new X509Certificate(tls.certificate.current.certificate))] : [];
    return [...own, ...others.filter(({ at }) => at > now)]
      .filter(({ at, noticeMs }) => at - now <= noticeMs)
      .sort((a, b) => a.at - b.at || a.name.localeCompare(b.name))
      .slice(0, MAX_CREDENTIALS)
      .map(({ kind, name, at }) => ({ kind, name, expiresAt: timeText(at) }));
  }
}
