import type { Server as HttpsServer } from "node:https";
import type { AddressInfo } from "node:net";
import type { SecureContextOptions } from "node:tls";
import type { ApiHandler } from "#api/meta/exchange.ts";
import { createApiListener } from "#net/http/api-listener.ts";
import { listen } from "#net/http/listen.ts";
import type { ReloadingCertificate } from "#net/tls/tls-reload.ts";
import { clientTrustAnchors } from "#net/tls/trust-anchors.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import type { FrontProxy } from "./front-proxy.ts";

/** A review can contain two objects of the API server's maximum size, plus its envelope. */
export const MAX_BODY_BYTES = 7 * 1024 * 1024;

export interface ExtensionsServer extends Runnable {
  /** Resolves when it listens; rejects with the system's error (`EADDRINUSE`, …). */
  ready(): Promise<void>;
  /** The port it listens on. */
  readonly port: number;
}

/** Serves HTTPS on `host` or all addresses. New connections use the current certificate and CA. */
export function createExtensionsServer(options: {
  readonly handler: ApiHandler;
  readonly certificate: Pick<ReloadingCertificate, "current" | "onChange">;
  readonly frontProxy: Pick<FrontProxy, "guard" | "authority" | "onChange">;
  readonly port: number;
  readonly host?: string;
  /** Once aborted, each connection closes after its next response, so that clients move to another Pod. */
  readonly draining?: AbortSignal;
  readonly clock: Clock;
  readonly log: Logger;
}): ExtensionsServer {
  const { handler, certificate, frontProxy, port, host, draining, clock, log } = options;
  const secrets = (): SecureContextOptions => ({
    key: certificate.current.key,
    cert: certificate.current.certificate,
    // No client is trusted until the CA has been loaded.
    ca: clientTrustAnchors(frontProxy.authority ?? ""),
  });
  const listener = createApiListener(handler, {
    guard: frontProxy.guard,
    // Only some requests require a client certificate.
    tls: { ...secrets(), requestCert: true, rejectUnauthorized: false },
    http2: true,
    maxBodyBytes: MAX_BODY_BYTES,
    ...(draining && { draining }),
    clock,
    log,
  });
  const server = listener.server as HttpsServer;
  const renew = () => server.setSecureContext({ minVersion: "TLSv1.2", ...secrets() });
  certificate.onChange(renew);
  frontProxy.onChange(renew);
  const listening = Promise.withResolvers<void>();
  listening.promise.catch(() => {});
  return {
    name: "extensions-https",
    ready: () => listening.promise,
    get port() {
      return (server.address() as AddressInfo | null)?.port ?? 0;
    },
    run: async (signal) => {
      try {
        await listen(server, { port, ...(host !== undefined && { host }) });
      } catch (error) {
        listening.reject(error);
        throw error;
      }
      listening.resolve();
      await aborted(signal);
      await listener.close();
    },
  };
}
