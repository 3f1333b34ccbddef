/** Socket handling shared by the gRPC and REST listeners. */
import type { AddressInfo, Server, Socket } from "node:net";
import type { Clock } from "#runtime/clock.ts";
import type { EarlyPort } from "../http/early-port.ts";
import { listen, takeOver } from "../http/listen.ts";

/** A listening socket that serves bound methods. */
export interface Listener {
  /** The bound port, which the system picks if 0 was requested. */
  readonly port: number;
  /** Stops listening, gives running calls 100 ms to end, cuts the rest and resolves when every connection is closed. */
  close(): Promise<void>;
}

/** A protocol server without a port of its own. It serves any socket passed to it in a `connection` event. */
export interface Endpoint extends Pick<Listener, "close"> {
  readonly server: Server;
  /** Closes the connections that have no call in progress. */
  closeIdle(): void;
}

export interface ListenerOptions {
  /** Address to bind: a literal or a name; an empty one means all interfaces. */
  readonly host: string;
  readonly port: number;
  /** The listener's port, if it is open already. */
  readonly early?: EarlyPort | undefined;
  /** Called for each connection refused at `MAX_CONNECTIONS`. Idle connections are closed at that point. */
  readonly onConnectionLimit?: () => void;
}

/** The connections of one listener. The limit is far above normal use, but it keeps a leaking game from exhausting shared file descriptors. */
export const MAX_CONNECTIONS = 1_000;

/** The requested port is in use by another process. */
export class PortInUseError extends Error {
  override readonly name = "PortInUseError";
  readonly code = "PortInUse";
  readonly port: number;

  constructor({ host, port }: ListenerOptions, options?: ErrorOptions) {
    super(`port ${port} on ${host || "all interfaces"} is in use by another process`, options);
    this.port = port;
  }
}

/**
 * Returns the bound port. A connection over the limit is closed, and `makeRoom` is called to free capacity for the
 * next. Rejects with `PortInUseError` or a system error.
 */
export async function openServer(
  server: Server,
  { host, port, early, onConnectionLimit }: ListenerOptions,
  makeRoom = (): void => {},
): Promise<number> {
  server.maxConnections = MAX_CONNECTIONS;
  server.on("drop", () => {
    makeRoom();
    onConnectionLimit?.();
  });
  try {
    const place = { port, ...(host && { host }) };
    await (early ? takeOver(server, place, early) : listen(server, place));
  } catch (cause) {
    throw (cause as NodeJS.ErrnoException).code === "EADDRINUSE"
      ? new PortInUseError({ host, port }, { cause })
      : cause;
  }
  return (server.address() as AddressInfo).port;
}

/** How long running calls may take to end when their listener closes. */
const GRACE_MS = 100;

/** Tracks a listener's open sockets and their protocol state, so that `close` can end them all. */
export class OpenSockets<T = undefined> {
  readonly #clock: Clock;
  readonly #open = new Map<Socket, T>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(socket: Socket, protocolState: T): void {
    this.#open.set(socket, protocolState);
    socket.on("close", () => this.#open.delete(socket));
  }

  get protocolState(): Iterable<T> {
    return this.#open.values();
  }

  /** Stops accepting connections and resolves once all are closed, allowing a short grace period. */
  async close(server: Server): Promise<void> {
    const cancel = this.#clock.after(GRACE_MS, () => {
      for (const socket of this.#open.keys()) socket.destroy();
    });
    // The server itself only waits for the sockets it accepted, not for those handed to it.
    const closed = [...this.#open.keys()].map((socket) => new Promise((resolve) => socket.once("close", resolve)));
    await Promise.all([new Promise((resolve) => server.close(resolve)), ...closed]);
    cancel();
  }
}
