import { type ClientHttp2Session, type ClientHttp2Stream, connect, type OutgoingHttpHeaders } from "node:http2";
import { isIP } from "node:net";
import { connect as connectTls, type SecureContext, type TLSSocket } from "node:tls";
import { Code, ConnectError, type Transport } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import type { Clock } from "#runtime/clock.ts";

/** Shorter than the idle timeouts of load balancers. Probes keep a connection from being idle. */
const IDLE_MS = 50_000;
const CONNECT_TIMEOUT_MS = 5000;
export const MAX_RESPONSE_BYTES = 4 * 1024 * 1024;

export const NOT_SENT = "the connection closed before the request was sent";

export type Connection = Pick<RemoteConnection, "transport" | "ready" | "isUsable" | "retire">;

/**
 * One HTTP/2 connection. Connect's session manager would hide whether a request was sent: it reconnects within a call, and
 * sends before the server has accepted the client's certificate.
 */
export class RemoteConnection {
  readonly transport: Transport;
  /** Resolves when the server has sent its HTTP/2 settings. */
  readonly ready: Promise<void>;
  readonly #socket: TLSSocket;
  readonly #session: ClientHttp2Session;
  #calls = 0;
  #isRetired = false;

  constructor(url: URL, secureContext: SecureContext, clock: Clock, token?: string) {
    const credentials = token && { authorization: `Bearer ${token}` };
    const host = url.hostname.replace(/^\[|\]$/g, "");
    const target = { host, port: Number(url.port || 443), ...(!isIP(host) && { servername: host }) };
    this.#socket = connectTls({ ...target, secureContext, ALPNProtocols: ["h2"] });
    this.#session = connect(url, { createConnection: () => this.#socket });
    this.#session.setTimeout(IDLE_MS, () => this.retire());
    this.ready = new Promise((resolve, reject) => {
      const fail = (error: Error): void => {
        reject(error);
        this.#destroy();
      };
      const cancel = clock.after(CONNECT_TIMEOUT_MS, () => fail(new Error("timed out")));
      this.#session.once("remoteSettings", () => {
        cancel();
        resolve();
      });
      this.#session.on("error", fail).once("close", () => {
        cancel();
        fail(new Error("the server closed the connection, and may not trust the client certificate"));
      });
    });
    this.ready.catch(() => {});
    this.transport = createGrpcTransport({
      baseUrl: url.origin,
      readMaxBytes: MAX_RESPONSE_BYTES,
      sessionManager: {
        authority: url.origin,
        request: async (method, path, headers) =>
          this.#request({ ...headers, ...credentials, ":method": method, ":path": path }),
        notifyResponseByteRead: () => {},
      },
    });
  }

  /** False once it takes no new calls. */
  get isUsable(): boolean {
    return !this.#isRetired && !this.#session.closed && !this.#session.destroyed;
  }

  /** Closes the connection when its calls have ended. */
  retire(): void {
    this.#isRetired = true;
    if (this.#calls === 0) this.#destroy();
  }

  #request(headers: OutgoingHttpHeaders): ClientHttp2Stream {
    if (!this.isUsable) throw new ConnectError(NOT_SENT, Code.Unavailable);
    const stream = this.#session.request(headers);
    this.#calls++;
    return stream.once("close", () => {
      if (--this.#calls === 0 && this.#isRetired) this.#destroy();
    });
  }

  #destroy(): void {
    this.#session.destroy();
    // The session would wait for a silent server.
    this.#socket.destroy();
  }
}
