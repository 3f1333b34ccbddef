/** A client of `pods/exec` and `pods/attach`, over Kubernetes' WebSocket protocol. */
import type { ClientRequest, RequestOptions } from "node:http";
import { connect } from "node:net";
import { addAbortSignal, type Duplex } from "node:stream";
import type { WebSocket } from "ws";
import { PODS } from "#api/core/resources.ts";
import { CHANNELS, OLDER_PROTOCOL, PROTOCOL } from "#api/core/stream-protocol.ts";
import { type Status, StatusError, statusError } from "#api/meta/status.ts";
import { pathOf } from "./resource.ts";
import { type Transport, TransportError } from "./transport/transport.ts";

/** Load balancers close idle connections. */
const PING_MS = 15_000;

export interface RemoteRequest {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  /** Without a command, the call attaches to the container's own process. */
  readonly command?: readonly string[];
  readonly stdin: boolean;
  readonly tty?: boolean | undefined;
  /** Gets the output, which waits for it. Without this, no output is requested. */
  readonly output?: (stream: "stdout" | "stderr", bytes: Buffer) => Promise<void>;
  readonly isLocal: boolean;
  /** Closes the connection. */
  readonly signal: AbortSignal;
}

export interface RemoteCommand extends Disposable {
  /** False if the API server also reports success when it loses its connection to the node. */
  readonly confirmsSuccess: boolean;
  /** Resolves when more may be written. A failure shows in `exitCode`. */
  write(bytes: Uint8Array): Promise<void>;
  endInput(): void;
  /** Reads the output to its end. Rejects with the server's `StatusError`, or with `TransportError` if it sent no result. */
  exitCode(): Promise<number>;
}

/**
 * Only the handshake is ever repeated, and only if the server has refused it or was not reached.
 *
 * Kubernetes translates version 5 of the protocol, and makes up a success if the node's side closes without a result. It passes
 * version 4 on unchanged, but that version cannot end an input.
 */
export async function openRemoteCommand(transport: Transport, request: RemoteRequest): Promise<RemoteCommand> {
  if (request.isLocal || request.stdin) return connectWith(PROTOCOL, transport, request);
  return connectWith(OLDER_PROTOCOL, transport, request).catch((error: unknown) => {
    // A kubeconfig can name a local cluster too, whose refusal says which protocol it serves.
    if (!(error instanceof StatusError && error.message.includes(PROTOCOL))) throw error;
    return connectWith(PROTOCOL, transport, { ...request, isLocal: true });
  });
}

async function connectWith(protocol: string, transport: Transport, request: RemoteRequest): Promise<RemoteCommand> {
  const { namespace, pod, container, command, stdin, tty, output, isLocal, signal } = request;
  const ws = await import("ws");
  const streams = Object.entries({ stdin, stdout: output, stderr: output, tty }).filter(([, isWanted]) => isWanted);
  const query = new URLSearchParams({ container, ...Object.fromEntries(streams.map(([name]) => [name, "true"])) });
  for (const word of command ?? []) query.append("command", word);
  let socket!: WebSocket;
  let messages!: Duplex;
  await transport.text({
    method: "GET",
    path: `${pathOf(PODS, namespace, pod, command ? "exec" : "attach")}?${query}`,
    // The kubelet gets this header with version 4, and refuses a request that accepts only JSON.
    accept: "*/*",
    signal,
    upgrade: (options) => {
      let call!: ClientRequest;
      socket = new ws.WebSocket(urlOf(options), protocol, {
        ...(options as object),
        ...(options.socketPath && { agent: undefined, createConnection: () => connect(options.socketPath as string) }),
        perMessageDeflate: false,
        finishRequest: (created) => {
          call = created;
        },
      });
      // The transport reports a failed handshake.
      socket.on("unexpected-response", () => {});
      messages = ws.createWebSocketStream(socket, { readableObjectMode: true }).on("error", () => {});
      return call.setTimeout(options.timeout ?? 0);
    },
  });
  if (socket.readyState === socket.CONNECTING || socket.protocol !== protocol) {
    messages.destroy();
    throw statusError(
      "BadRequest",
      `the API server, or a proxy before it, does not support WebSocket with ${protocol}`,
    );
  }
  addAbortSignal(signal, messages);
  const pings = pingWhileIdle(socket);
  return {
    confirmsSuccess: isLocal || protocol === OLDER_PROTOCOL,
    write: (bytes) =>
      new Promise((done) => socket.send(Buffer.concat([Buffer.of(CHANNELS.stdin), bytes]), () => done())),
    endInput: () => socket.send(Buffer.of(CHANNELS.close, CHANNELS.stdin)),
    exitCode: async () => {
      for await (const message of received(messages, signal)) {
        const [channel, bytes] = [message[0], message.subarray(1)];
        if (bytes.length === 0) continue;
        if (channel === CHANNELS.status) return exitCodeIn(JSON.parse(bytes.toString()));
        if (channel === CHANNELS.stdout) await output?.("stdout", bytes);
        if (channel === CHANNELS.stderr) await output?.("stderr", bytes);
      }
      throw new TransportError("the connection closed");
    },
    [Symbol.dispose]: () => {
      clearInterval(pings);
      messages.destroy();
    },
  };
}

/** The server closes its socket right after the result. A ping would then reset the connection, and discard the unread output. */
function pingWhileIdle(socket: WebSocket): NodeJS.Timeout {
  let isIdle = true;
  socket.on("message", () => {
    isIdle = false;
  });
  return setInterval(() => {
    if (isIdle && !socket.isPaused) socket.ping();
    isIdle = !socket.isPaused;
  }, PING_MS).unref();
}

function urlOf({ protocol = "http:", hostname, port, path }: RequestOptions): string {
  const host = hostname?.includes(":") ? `[${hostname}]` : (hostname ?? "localhost");
  return `${protocol}//${host}${port ? `:${port}` : ""}${path}`;
}

async function* received(messages: Duplex, signal: AbortSignal): AsyncGenerator<Buffer> {
  try {
    yield* messages;
  } catch (cause) {
    throw signal.aborted ? signal.reason : new TransportError("the connection broke", { cause });
  }
}

function exitCodeIn({ status, message = "the call failed", details }: Status): number {
  if (status === "Success") return 0;
  const code = Number(details?.causes?.find(({ reason }) => reason === "ExitCode")?.message);
  if (code) return code;
  throw statusError("InternalError", message);
}
