import type {
  Agent,
  AgentOptions,
  ClientRequest,
  IncomingHttpHeaders,
  IncomingMessage,
  RequestOptions,
} from "node:http";
import type { Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { warningsOf } from "#net/http/warning-headers.ts";

export type TlsOptions = Pick<
  ConnectionOptions,
  "ca" | "cert" | "key" | "servername" | "rejectUnauthorized" | "checkServerIdentity"
>;

/** Creates the agent that opens a pool's connections. */
export type NewAgent = (options: AgentOptions) => Agent;

/** Time allowed for the TCP and TLS handshakes. */
const CONNECT_TIMEOUT_MS = 8_000;
/** Idle time before TCP keep-alive probes start. They detect a dead peer about 10 s later. */
const KEEP_ALIVE_DELAY_MS = 15_000;

/** Where a server listens: a unix socket, or an origin such as `https://127.0.0.1:6443`. */
export type ServerAddress =
  | { readonly socketPath: string }
  | {
      readonly origin: string;
      /** A function is called before each request, so that certificates can be renewed. */
      readonly tls?: TlsOptions | (() => Promise<TlsOptions>);
      /** By default, connections are direct. */
      readonly newAgent?: NewAgent;
    };

export interface PoolRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
  readonly signal: AbortSignal | undefined;
  /** Called when the request gets a connection, before anything is written to it. */
  readonly beforeSend?: (() => void) | undefined;
  /** Creates the request, and takes over its connection if the server upgrades it. */
  readonly upgrade?: ((options: RequestOptions) => ClientRequest) | undefined;
  /** Idle timeout while waiting for the response. */
  readonly responseTimeoutMs: number;
  /** Idle timeout while reading the body, or 0 for none. Time spent waiting for the consumer does not count. */
  readonly bodyTimeoutMs: number;
}

export interface PoolResponse {
  readonly code: number;
  readonly headers: IncomingHttpHeaders;
  readonly warnings: readonly string[];
  /** Streams the body. Ending the iteration early closes the connection. Throws on a connection error, abort or timeout. */
  readonly body: AsyncIterable<Uint8Array>;
  /** Reads the whole body. Use either this or `body`. */
  text(): Promise<string>;
}

/** Connections to one server, over HTTP/1.1. */
export interface ConnectionPool {
  /** Rejects with the system's error, with `SilenceError`, and when aborted. */
  request(request: PoolRequest): Promise<PoolResponse>;
  /** Closes idle connections now, and the others when their responses complete. */
  close(): Promise<void>;
  /** Closes all connections immediately, failing in-flight requests. */
  destroy(): void;
}

/** The server sent no data within the idle timeout. */
export class SilenceError extends Error {
  override readonly name = "SilenceError";
  readonly code = "Silence";
}

/** Opens a pool of up to `connections` keep-alive connections. If undefined, each request gets its own connection. */
export async function openPool(address: ServerAddress, connections: number | undefined): Promise<ConnectionPool> {
  const secure = "origin" in address && address.origin.startsWith("https:");
  const { Agent, request } = secure ? process.getBuiltinModule("node:https") : process.getBuiltinModule("node:http");
  const options = { keepAlive: connections !== undefined, maxSockets: connections ?? Number.POSITIVE_INFINITY };
  const agent = ("origin" in address && address.newAgent?.(options)) || new Agent(options);
  // Like kubectl, trust any certificate in a configured bundle, not only self-signed roots.
  const trust = secure && { allowPartialTrustChain: true };
  const underWay = new Set<ClientRequest>();
  const tls = "tls" in address ? address.tls : undefined;
  let destroyed = false;
  return {
    request: async (message) => {
      const tlsOptions = typeof tls === "function" ? await tls() : tls;
      if (destroyed) throw new Error("the connection pool is closed");
      return new Promise((resolve, reject) => {
        const create = message.upgrade ?? request;
        const call = create({ ...target(address), ...trust, ...tlsOptions, agent, ...optionsOf(message) });
        if ("origin" in address) call.once("socket", (socket) => detectDeadPeer(socket, secure, address.origin));
        if (message.beforeSend) call.once("socket", message.beforeSend);
        underWay.add(call);
        call.once("close", () => underWay.delete(call));
        call.once("error", reject);
        let silent = (): unknown => call.destroy(silence(message.responseTimeoutMs));
        call.on("timeout", () => silent());
        call.once("response", (response) => {
          silent = () => {
            // The server is not idle if unread data is buffered.
            if (response.readableLength > 0) call.setTimeout(message.bodyTimeoutMs);
            else response.destroy(silence(message.bodyTimeoutMs));
          };
          call.setTimeout(message.bodyTimeoutMs);
          // The reader sees the error. This prevents an uncaught exception before reading starts.
          response.on("error", () => {});
          resolve(responseOf(response));
        });
        if (message.upgrade) call.once("upgrade", (response) => resolve(responseOf(response)));
        call.end(message.body);
      });
    },
    close: async () => {
      await Promise.all(Array.from(underWay, (call) => new Promise((done) => call.once("close", done))));
      agent.destroy();
    },
    destroy: () => {
      destroyed = true;
      destroy(agent, underWay);
    },
  };
}

function detectDeadPeer(socket: Socket, secure: boolean, origin: string): void {
  if (!socket.connecting) return;
  const timer = setTimeout(
    () => socket.destroy(new Error(`could not connect to ${origin} within ${CONNECT_TIMEOUT_MS / 1000} s`)),
    CONNECT_TIMEOUT_MS,
  ).unref();
  socket.once("close", () => clearTimeout(timer));
  socket.once(secure ? "secureConnect" : "connect", () => {
    clearTimeout(timer);
    socket.setKeepAlive(true, KEEP_ALIVE_DELAY_MS);
  });
}

/** Plain HTTP needs no server name, but Node would derive one with a regular expression that takes 20 ms to compile. */
function target(address: ServerAddress): RequestOptions & { readonly servername?: string } {
  if ("socketPath" in address) return { socketPath: address.socketPath, servername: "" };
  const { hostname, port, protocol } = new URL(address.origin);
  return {
    hostname: hostname.replace(/^\[|\]$/g, ""),
    port,
    protocol,
    ...(protocol === "http:" && { servername: "" }),
  };
}

const optionsOf = ({ method, path, headers, body, signal, responseTimeoutMs }: PoolRequest): RequestOptions => ({
  method,
  path,
  headers: { ...headers, ...(body !== undefined && { "content-length": String(Buffer.byteLength(body)) }) },
  ...(signal && { signal }),
  timeout: responseTimeoutMs,
});

const responseOf = (response: IncomingMessage): PoolResponse => ({
  code: response.statusCode ?? 0,
  headers: response.headers,
  warnings: warningsOf(response.headers.warning),
  body: response,
  text: () => textOf(response),
});

const silence = (milliseconds: number): SilenceError =>
  new SilenceError(`the server sent no data for ${milliseconds / 1000} s`);

function textOf(response: IncomingMessage): Promise<string> {
  return new Promise((resolve, reject) => {
    if (response.errored) reject(response.errored);
    let text = "";
    response.setEncoding("utf8");
    response.on("data", (chunk: string) => {
      text += chunk;
    });
    response.once("end", () => resolve(text));
    response.once("error", reject);
  });
}

function destroy(agent: Agent, underWay: ReadonlySet<ClientRequest>): void {
  for (const call of underWay) call.destroy();
  agent.destroy();
}
