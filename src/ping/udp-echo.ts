/** Echoes UDP datagrams so that game clients can measure their latency to a cluster. */
import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";
import { PortInUseError } from "#net/grpc/listener.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import { RateLimit } from "./rate-limit.ts";

export interface UdpEchoOptions {
  /** An address to bind; all interfaces when absent. */
  readonly host?: string;
  /** 0 lets the system choose. */
  readonly port: number;
  /** Replies per second to one address and port. */
  readonly perSecond: number;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Maximum bytes read per datagram. A reply is never longer than its request. */
export const MAX_BYTES = 1024;
const SWEEP_MS = 60_000;
/** Rate-limited datagrams are logged once per interval. */
const LOG_INTERVAL_MS = 10_000;

/** Its `run` rejects with `PortInUseError`, or with the system's error, when the port cannot be bound. */
export class UdpEcho implements Runnable {
  readonly name = "udp-server";
  readonly #options: UdpEchoOptions;
  readonly #limit: RateLimit;
  readonly #ready = Promise.withResolvers<void>();
  #socket: Socket | undefined;
  #silent = 0;

  constructor(options: UdpEchoOptions) {
    this.#options = options;
    this.#limit = new RateLimit(options);
    this.#ready.promise.catch(() => {});
  }

  ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** The bound port. Available once ready. */
  get port(): number {
    return this.#socket?.address().port ?? 0;
  }

  /** Throws if the server is not running. */
  check(): void {
    if (!this.#socket) throw new Error("UDP Server is unhealthy");
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    const socket = await bind(this.#options).catch((error: unknown) => {
      this.#ready.reject(error);
      throw error;
    });
    socket.on("message", (datagram, sender) => this.receive(datagram, sender));
    socket.on("error", (error) => log.warn({ error }, "Error reading udp packet"));
    this.#socket = socket;
    this.#ready.resolve();
    const ends = [
      every(clock, SWEEP_MS, () => this.#limit.sweep()),
      every(clock, LOG_INTERVAL_MS, () => this.#logRateLimited()),
    ];
    await aborted(signal);
    for (const end of ends) end();
    this.#logRateLimited();
    this.#socket = undefined;
    const closed = once(socket, "close");
    socket.close();
    await closed;
  }

  /** Handles an incoming datagram. */
  receive(datagram: Buffer, { address, port }: RemoteInfo): void {
    // Source port 0 is spoofed and cannot receive a reply.
    if (port === 0) return;
    if (!this.#limit.allows(`${address} ${port}`)) {
      this.#silent++;
      return;
    }
    // Ignore send errors, such as those for a broadcast address.
    this.#socket?.send(withoutPadding(datagram.subarray(0, MAX_BYTES)), port, address, () => {});
  }

  #logRateLimited(): void {
    if (this.#silent > 0) this.#options.log.warn({ datagrams: this.#silent }, "Rate limited. No response sent");
    this.#silent = 0;
  }
}

/** Binds a dual-stack socket if the system supports it. */
async function bind({ host, port }: UdpEchoOptions): Promise<Socket> {
  const open = async (type: "udp4" | "udp6"): Promise<Socket> => {
    const socket = createSocket(type);
    try {
      const listening = once(socket, "listening");
      socket.bind(port, host);
      await listening;
      return socket;
    } catch (error) {
      socket.close();
      throw error;
    }
  };
  try {
    if (host !== undefined) return await open(isIPv6(host) ? "udp6" : "udp4");
    return await open("udp6").catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "EAFNOSUPPORT" && error.code !== "EADDRNOTAVAIL") throw error;
      return open("udp4");
    });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    throw new PortInUseError({ host: host ?? "", port }, { cause: error });
  }
}

/** Strips trailing zero bytes. */
function withoutPadding(datagram: Buffer): Buffer {
  let end = datagram.length;
  while (end > 0 && datagram[end - 1] === 0) end--;
  return datagram.subarray(0, end);
}

/** Calls back periodically until the returned function is called. */
function every(clock: Clock, ms: number, callback: () => void): () => void {
  let cancel = (): void => {};
  const next = (): void => {
    cancel = clock.after(ms, () => {
      callback();
      next();
    });
  };
  next();
  return () => cancel();
}
