/** Send-only WebSockets for the REST gateway. Inbound messages are ignored. */
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import type { WebSocket } from "ws";
import type { Clock } from "#runtime/clock.ts";
import { canceled } from "./rpc-error.ts";

/** Inbound messages are buffered before they are discarded. A larger one closes the connection with code 1009. */
export const MAX_INBOUND_BYTES = 512 * 1024;
const CLOSE_TIMEOUT_MS = 1000;
const NORMAL_CLOSURE = 1000;

export interface WebSocketSender {
  /** Aborts when the connection closes. */
  readonly signal: AbortSignal;
  /** Resolves when the text is written or the connection is closed. */
  send(text: string): Promise<void>;
  close(): void;
}

/** Requests to upgrade to another protocol, such as `h2c`, are served as ordinary requests. */
export const wantsWebSocket = ({ method, headers }: IncomingMessage): boolean =>
  method === "GET" && headers.upgrade?.toLowerCase() === "websocket";

/** Completes the handshake. Resolves to `undefined` if it was rejected or the client disconnected. */
export async function acceptWebSocket(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  clock: Clock,
): Promise<WebSocketSender | undefined> {
  const { promise, resolve } = Promise.withResolvers<WebSocketSender | undefined>();
  socket.on("error", () => socket.destroy());
  socket.once("close", () => resolve(undefined));
  // Loaded at the first upgrade: most sidecars never see one.
  const { WebSocketServer } = await import("ws");
  const server = new WebSocketServer({
    noServer: true,
    maxPayload: MAX_INBOUND_BYTES,
    autoPong: false,
    skipUTF8Validation: true,
  });
  server.on("wsClientError", () => rejectHandshake(request, socket));
  server.handleUpgrade(request, socket, head, (connection) => resolve(createSender(connection, socket, clock)));
  return promise;
}

function rejectHandshake({ headers }: IncomingMessage, socket: Duplex): void {
  const status = headers["sec-websocket-version"] === "13" ? "400 Bad Request" : "426 Upgrade Required";
  const response = `HTTP/1.1 ${status}\r\nSec-WebSocket-Version: 13\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`;
  socket.end(response, () => socket.destroy());
}

function createSender(connection: WebSocket, socket: Duplex, clock: Clock): WebSocketSender {
  const closed = new AbortController();
  const abort = (): void => closed.abort(canceled());
  connection.on("close", abort).on("error", abort);
  socket.once("finish", abort);
  // ws echoes a close frame without a code, which clients report as 1005 rather than as a normal closure.
  const close = connection.close.bind(connection);
  connection.close = (code = NORMAL_CLOSURE, reason = undefined) => close(code, reason);
  // Pongs must not pile up for a client that does not read.
  connection.on("ping", (data) => {
    if (!socket.writableNeedDrain) connection.pong(data);
  });
  return {
    signal: closed.signal,
    send: (text) =>
      new Promise((resolve) =>
        connection.send(text, (error) => {
          if (error) abort();
          resolve();
        }),
      ),
    close: () => {
      if (socket.destroyed) return;
      connection.close();
      const cancel = clock.after(CLOSE_TIMEOUT_MS, () => connection.terminate());
      socket.once("close", cancel);
    },
  };
}
