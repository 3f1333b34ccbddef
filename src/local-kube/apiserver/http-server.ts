/** The API server's listeners. TCP ports and Windows named pipes require a token; Unix sockets do not. */
import type { AddressInfo, BoundSocket } from "node:net";
import type { ApiHandler, UserInfo } from "#api/meta/exchange.ts";
import { type ApiListener, createApiListener } from "#net/http/api-listener.ts";
import { holdSocket, listen, listenOnSocket } from "#net/http/listen.ts";
import { usesNamedPipes } from "#net/http/local-socket.ts";
import type { KeyAndCertificate } from "#net/tls/self-signed.ts";
import { type Clock, systemClock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { withBatches } from "./http/batches.ts";
import { type HeaderGuard, hostNames, socketGuard, tokenGuard } from "./http/guard.ts";

export interface HttpServerOptions {
  /** The bearer token required on TCP ports. No port opens until it resolves. */
  readonly token: string | Promise<string>;
  readonly log: Logger;
  /** The identity of all requests. Default: the administrator. */
  readonly user?: UserInfo;
  /** Host names and addresses accepted on the TCP port, in addition to loopback. */
  readonly hosts?: readonly string[];
  readonly clock?: Clock;
}

export interface HttpServer {
  /**
   * With `tls`, serves only HTTPS. Resolves with the bound port, or rejects with a system error such as `EADDRINUSE`.
   */
  listenTcp(address: {
    readonly host: string;
    /** A port number (0 for any free port) or an already bound socket. */
    readonly port: number | BoundSocket;
    readonly tls?: KeyAndCertificate;
  }): Promise<number>;
  /** Replaces a stale socket file, and recreates the file if it is deleted. The folder's permissions control access. */
  listenSocket(path: string): Promise<void>;
  /** Stops accepting connections, ends watches and log streams cleanly, waits for other requests, then closes. */
  close(): Promise<void>;
}

const STREAM_PATH = /^[^?]*\/pods\/[^/?]+\/(exec|attach)(\?|$)/;
const ADMINISTRATOR: UserInfo = { username: "admin", groups: ["system:masters", "system:authenticated"] };

export function createHttpServer(handler: ApiHandler, options: HttpServerOptions): HttpServer {
  const listeners: ApiListener[] = [];
  let letGo = (): void => {};
  const { user = ADMINISTRATOR, clock = systemClock, log } = options;
  const open = (served: ApiHandler, guard: HeaderGuard, tls?: KeyAndCertificate): ApiListener["server"] => {
    const listener = createApiListener(served, {
      guard: ({ headers }) => guard(headers) ?? user,
      mayUpgrade: ({ method, url = "" }) => method === "GET" && STREAM_PATH.test(url),
      ...(tls && { tls: { key: tls.key, cert: tls.certificate } }),
      clock,
      log,
    });
    listeners.push(listener);
    return listener.server;
  };
  return {
    listenTcp: async ({ host, port, tls }) => {
      const hosts = hostNames(host, ...(options.hosts ?? []));
      const server = open(handler, tokenGuard({ token: await options.token, hosts }), tls);
      await listen(server, typeof port === "number" ? { host, port } : { handle: port });
      return (server.address() as AddressInfo).port;
    },
    listenSocket: async (path) => {
      const guard = usesNamedPipes() ? tokenGuard({ token: await options.token, hosts: hostNames() }) : socketGuard;
      const server = open(withBatches(handler), guard);
      await listenOnSocket(server, path);
      letGo = holdSocket(server, path, clock);
    },
    close: async () => {
      letGo();
      await Promise.all(listeners.map((listener) => listener.close()));
    },
  };
}
