/**
 * The SDK listeners of game servers. This module imports HTTP, HTTP/2 and the protobuf messages, so the node agent
 * loads it with its first game server rather than at startup.
 */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { type PortRange, sizeOf } from "#api/stadion/port-range.ts";
import type { BoundMethods } from "#net/grpc/handlers.ts";
import { type Listener, PortInUseError } from "#net/grpc/listener.ts";
import { type Page, RestListeners } from "#net/grpc/rest.ts";
import { GrpcListeners } from "#net/grpc/service.ts";
import type { AllowedHosts } from "#net/http/allowed-hosts.ts";
import type { EarlyPort } from "#net/http/early-port.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import type { GameServerSession } from "./game-server-session.ts";
import { SDK_SERVICES, sdkMethods } from "./sdk-handlers.ts";

export interface ListenerPair {
  readonly grpcPort: number;
  readonly httpPort: number;
  close(): Promise<void>;
}

export type EarlySdkPorts = Readonly<Record<"grpc" | "http", EarlyPort | undefined>>;

export interface OpenOptions {
  readonly session: GameServerSession;
  readonly gates: FeatureGates;
  readonly maxListItems?: number | undefined;
  readonly log: Logger;
  /** If set, the HTTP port accepts only loopback and these names as `Host` and `Origin`. */
  readonly allowedHosts?: AllowedHosts;
  /** Exact ports to bind, such as those used before a restart. There is no fallback. */
  readonly ports?: { readonly grpcPort: number; readonly httpPort: number };
  /** The SDK's ports that are open already. */
  readonly early?: EarlySdkPorts | undefined;
  /** Tried before the range, unless `ports` is set. */
  readonly preferred?: { readonly grpcPort?: number; readonly httpPort?: number };
  /** Ports assigned to other games. They are skipped even if currently unbound. */
  readonly reserved?: ReadonlySet<number>;
  /** Middleware for the methods of both listeners. */
  readonly around?: (methods: BoundMethods) => BoundMethods;
  /** The same for the gRPC listener alone. */
  readonly aroundGrpc?: (methods: BoundMethods) => BoundMethods;
  /** Called for each connection refused at the connection limit. */
  readonly onConnectionLimit?: () => void;
  /** Handles HTTP requests that are not SDK calls. Returns false to pass one on. */
  readonly page?: Page;
}

type Open = (port: number) => Promise<Listener>;

/** Every port of the range is taken. */
class SdkPortsExhaustedError extends Error {
  override readonly name = "SdkPortsExhaustedError";
  readonly code = "SdkPortsExhausted";

  constructor({ first, last }: PortRange) {
    super(`no free SDK server port in ${first}-${last}: widen --sdk-ports`);
  }
}

/** Random attempts to find a free port before scanning the range sequentially. */
const JUMPS = 100;

export class SdkListeners {
  readonly #host: string;
  readonly #range: PortRange;
  readonly #random: () => number;
  /**
   * The offset at which the next search starts. Round-robin allocation reuses a port as late as possible: its previous
   * game may still call it, and a restarting agent needs its games' ports to be free. If a port is taken, for example
   * by another agent, the search jumps elsewhere.
   */
  #next: number;
  /** Opens one pair at a time. Otherwise two servers could each take one of the last two ports, and both would fail. */
  readonly #turns = new Semaphore(1);
  readonly #grpc: GrpcListeners;
  readonly #rest: RestListeners;

  /** A range of `0` to `0` leaves the choice to the system. */
  constructor(options: { host: string; portRange: PortRange; clock: Clock; random: () => number }) {
    this.#host = options.host;
    this.#range = options.portRange;
    this.#random = options.random;
    this.#next = this.#anywhere();
    this.#grpc = new GrpcListeners(SDK_SERVICES, options.clock);
    this.#rest = new RestListeners(SDK_SERVICES, options.clock);
  }

  /**
   * Opens both listeners of a game server, or neither. Rejects with `PortInUseError` if an explicit port is taken, or
   * `SdkPortsExhaustedError` if the range is full.
   */
  open(options: OpenOptions): Promise<ListenerPair> {
    return this.#turns.run(() => this.#open(options));
  }

  async #open({
    session,
    gates,
    maxListItems,
    log,
    allowedHosts,
    ports,
    early,
    preferred,
    reserved = new Set(),
    around = (methods) => methods,
    aroundGrpc,
    onConnectionLimit,
    page,
  }: OpenOptions): Promise<ListenerPair> {
    const methods = around(sdkMethods(session, gates, log, maxListItems));
    const at = { host: this.#host, onConnectionLimit };
    const grpc = await this.#at(ports?.grpcPort, preferred?.grpcPort, reserved, (port) =>
      this.#grpc.open({ ...at, port, early: early?.grpc, methods: aroundGrpc?.(methods) ?? methods }),
    );
    try {
      const rest = await this.#at(ports?.httpPort, preferred?.httpPort, reserved, (port) =>
        this.#rest.open({ ...at, port, early: early?.http, methods, page, allowedHosts }),
      );
      return {
        grpcPort: grpc.port,
        httpPort: rest.port,
        close: async () => {
          await Promise.all([grpc.close(), rest.close()]);
        },
      };
    } catch (error) {
      await grpc.close();
      throw error;
    }
  }

  /** Listens on the given port, or on the next free one if none is given. */
  async #at(
    port: number | undefined,
    preferred: number | undefined,
    reserved: ReadonlySet<number>,
    open: Open,
  ): Promise<Listener> {
    if (port !== undefined) return open(port);
    if (preferred === undefined || reserved.has(preferred)) return this.#inRange(reserved, open);
    return open(preferred).catch(() => this.#inRange(reserved, open));
  }

  async #inRange(reserved: ReadonlySet<number>, open: Open): Promise<Listener> {
    const size = sizeOf(this.#range);
    for (let attempt = 1; attempt <= JUMPS + size; attempt++) {
      const candidate = this.#range.first + this.#next;
      this.#next = (this.#next + 1) % size;
      try {
        if (!reserved.has(candidate)) return await open(candidate);
      } catch (error) {
        if (!(error instanceof PortInUseError)) throw error;
      }
      if (attempt <= JUMPS) this.#next = this.#anywhere();
    }
    throw new SdkPortsExhaustedError(this.#range);
  }

  #anywhere(): number {
    return Math.floor(this.#random() * sizeOf(this.#range));
  }
}
