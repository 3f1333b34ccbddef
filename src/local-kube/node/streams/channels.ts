/** The server's side of Kubernetes' WebSocket protocol for exec and attach. */
import type { ServerResponse } from "node:http";
import { PassThrough, type Readable } from "node:stream";
import type { ServerOptions, WebSocket } from "ws";
import { CHANNELS, PROTOCOL } from "#api/core/stream-protocol.ts";
import { badRequest } from "#api/meta/status.ts";
import { takeSocket } from "#net/http/upgrades.ts";
import { messageOf } from "#runtime/describe-error.ts";

const MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
/** How long a client may take to read the end of the output, as through a pager. */
const CLOSE_TIMEOUT_MS = 3_600_000;

export interface Channels {
  /** Ends with the client's close signal, or with the connection. */
  readonly input: Readable;
  /** Aborts when the connection closes. */
  readonly closed: AbortSignal;
  /** Resolves once the bytes are on their way. Rejects if the connection is closed. */
  send(channel: "stdout" | "stderr", bytes: Uint8Array): Promise<void>;
}

/** Resolves with the exit code. The client gets a rejection as a failure. */
export type Session = (channels: Channels) => Promise<number>;

/** Completes the handshake, and serves the session. Throws BadRequest if the client wants another protocol. */
export async function serveSession(response: ServerResponse, session: Session): Promise<void> {
  const { req: request } = response;
  const offered = request.headers["sec-websocket-protocol"]?.split(/\s*,\s*/) ?? [];
  if (!offered.includes(PROTOCOL))
    throw badRequest(
      `the local cluster serves exec and attach only over WebSocket, with the protocol ${PROTOCOL}. Use kubectl 1.30 or later, \`stadion exec\` or \`stadion console\`.`,
    );
  const { WebSocketServer } = await import("ws");
  const options: ServerOptions & { readonly closeTimeout: number } = {
    noServer: true,
    maxPayload: MAX_MESSAGE_BYTES,
    closeTimeout: CLOSE_TIMEOUT_MS,
    handleProtocols: () => PROTOCOL,
  };
  const server = new WebSocketServer(options);
  server.on("wsClientError", (error) => {
    throw badRequest(error.message);
  });
  server.handleUpgrade(request, takeSocket(response), Buffer.alloc(0), (socket) => void converse(socket, session));
}

async function converse(socket: WebSocket, session: Session): Promise<void> {
  const closed = new AbortController();
  const input = new PassThrough().on("drain", () => socket.resume());
  const receive = (message: Buffer): void => {
    if (input.writableEnded) return;
    if (message[0] === CHANNELS.close && message[1] === CHANNELS.stdin) {
      input.end();
      // An ended stream emits no "drain".
      socket.resume();
    } else if (message[0] === CHANNELS.stdin && !input.write(message.subarray(1))) socket.pause();
  };
  socket.on("message", receive).on("error", () => {});
  socket.once("close", () => {
    closed.abort();
    input.end();
  });
  const send = (channel: keyof typeof CHANNELS, bytes: Uint8Array): Promise<void> =>
    new Promise((resolve, reject) =>
      socket.send(Buffer.concat([Buffer.of(CHANNELS[channel]), bytes]), (error) => (error ? reject(error) : resolve())),
    );
  const status = await session({ input, closed: closed.signal, send }).then(statusOfExit, (error: unknown) => ({
    status: "Failure",
    reason: "InternalError",
    message: messageOf(error),
    code: 500,
  }));
  socket.off("message", receive).resume();
  await send("status", Buffer.from(JSON.stringify({ metadata: {}, ...status }))).catch(() => {});
  socket.close(1000);
}

function statusOfExit(exitCode: number): object {
  if (exitCode === 0) return { status: "Success" };
  return {
    status: "Failure",
    reason: "NonZeroExitCode",
    message: `command terminated with non-zero exit code: ${exitCode}`,
    details: { causes: [{ reason: "ExitCode", message: String(exitCode) }] },
  };
}
