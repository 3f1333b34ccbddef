import type { Socket } from "node:net";
import type { Pod } from "#api/core/pod.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { type RpcCode, RpcError } from "#net/grpc/rpc-error.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";
import type { Endpoints, EndpointsFactory, Protocol } from "./endpoints.ts";
import { identifyCaller } from "./identify-caller.ts";
import type { NodeGames } from "./node-games.ts";
import type { NodeMetrics } from "./node-metrics.ts";
import { addressKeys, releasedAddresses, UNPUBLISHED } from "./node-pods.ts";

export interface RouterOptions {
  readonly pods: Informer<Pod>;
  readonly games: Pick<NodeGames, "of">;
  readonly createEndpoints: EndpointsFactory;
  /** Per source address. */
  readonly maxConnections: number;
  readonly metrics?: NodeMetrics | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Connection {
  readonly socket: Socket;
  readonly protocol: Protocol;
  readonly address: string;
  readonly openedAt: number;
  /** Set once the connection is identified. It never changes. */
  podUid?: string;
  cancelTimer?: () => void;
}

/** Connections that wait to be identified, from all addresses together. */
const MAX_WAITING = 1024;
/** Time for a refused caller to send a request and read the error. */
const REFUSAL_MS = 1000;

/** Hands each connection to the game whose Pod has its source address. Nothing is read from a socket before that is decided. */
export class ConnectionRouter {
  readonly #options: RouterOptions;
  readonly #byAddress = new Map<string, Set<Connection>>();
  readonly #waiting = new Set<Connection>();
  readonly #refusals: Readonly<Record<"unknown" | "unconfirmed", Endpoints>>;
  readonly #warnings: TokenBucket;

  constructor(options: RouterOptions) {
    this.#options = options;
    this.#warnings = new TokenBucket({ burst: 10, refillMs: 5000 }, options.clock);
    this.#refusals = {
      unknown: this.#refusing(
        "PermissionDenied",
        "the caller's IP address is not that of a game Pod served by this node",
      ),
      unconfirmed: this.#refusing(
        "Unavailable",
        "Kubernetes has not yet confirmed which Pod has the caller's IP address",
      ),
    };
    options.pods.addHandler({
      add: (pod) => this.#podChanged(pod, pod),
      update: (pod, old) => this.#podChanged(pod, old),
      delete: (old) => this.#podChanged(undefined, old),
    });
  }

  /** Takes a paused socket. */
  accept(protocol: Protocol, socket: Socket): void {
    const { clock, maxConnections } = this.#options;
    socket.on("error", () => {});
    const address = (socket.remoteAddress ?? "").replace(/^::ffff:(?=\d+\.)/, "");
    const connection: Connection = { socket, protocol, address, openedAt: clock.monotonic() };
    const siblings = this.#byAddress.get(address) ?? new Set();
    if (siblings.size >= maxConnections) {
      this.#drop(connection, `more than ${maxConnections} connections from one address`);
      return;
    }
    this.#byAddress.set(address, siblings.add(connection));
    socket.once("close", () => {
      connection.cancelTimer?.();
      this.#waiting.delete(connection);
      siblings.delete(connection);
      if (siblings.size === 0) this.#byAddress.delete(address);
    });
    this.#route(connection);
  }

  /** Closes the connections that belong to no game. */
  async close(): Promise<void> {
    for (const { socket } of this.#waiting) socket.destroy();
    await Promise.all(Object.values(this.#refusals).map((endpoints) => endpoints.close()));
  }

  #route(connection: Connection): void {
    const { pods, games, clock } = this.#options;
    const { socket, protocol, address, openedAt } = connection;
    connection.cancelTimer?.();
    this.#waiting.delete(connection);
    if (socket.destroyed) return;
    const waitedMs = clock.monotonic() - openedAt;
    const caller = identifyCaller(pods.lister, address, waitedMs);
    if (caller.type === "game") {
      connection.podUid = caller.pod.metadata.uid;
      void games.of(caller.pod).then((game) => game.serve(protocol, socket));
    } else if (caller.type !== "wait") {
      this.#warn(address, `${caller.type} caller`);
      this.#options.metrics?.refused(`${caller.type}_caller`);
      this.#refusals[caller.type].serve(protocol, socket);
      connection.cancelTimer = clock.after(REFUSAL_MS, () => socket.destroy());
    } else if (this.#waiting.size < MAX_WAITING) {
      this.#waiting.add(connection);
      connection.cancelTimer = clock.after(caller.untilMs - waitedMs, () => this.#route(connection));
    } else this.#drop(connection, `more than ${MAX_WAITING} unidentified connections`);
  }

  #podChanged(pod: Pod | undefined, old: Pod): void {
    // A waiting connection may also come from the Pod that lost the address, and must not be passed to its successor.
    // An identified one stays while the Pod runs on without an address, because the kubelet may only have failed to read it.
    const runsOn = pod !== undefined && addressKeys(pod).includes(UNPUBLISHED);
    for (const address of releasedAddresses(pod, old))
      for (const { socket, podUid } of this.#byAddress.get(address) ?? [])
        if (podUid === undefined || (podUid === old.metadata.uid && !runsOn)) socket.destroy();
    for (const connection of [...this.#waiting]) this.#route(connection);
  }

  #refusing(code: RpcCode, message: string): Endpoints {
    const get = (): never => {
      throw new RpcError(code, message);
    };
    return this.#options.createEndpoints({ grpc: { get }, http: { get } });
  }

  #drop({ socket, address }: Connection, reason: string): void {
    this.#warn(address, reason);
    this.#options.metrics?.refused("connection_limit");
    socket.destroy();
  }

  #warn(address: string, reason: string): void {
    if (this.#warnings.take()) this.#options.log.warn({ address, reason }, "Refusing SDK connection");
  }
}
