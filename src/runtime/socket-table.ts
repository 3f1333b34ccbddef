/** Shares reads of the kernel's socket tables among the servers that start together. It binds and connects to nothing. */
import { closeSync, openSync, readSync } from "node:fs";
import type { Clock } from "./clock.ts";
import { type ListeningSocket, SOCKET_TABLES, socketsIn } from "./listening-ports.ts";

/** A read is shared for `factor` times its duration, within these limits. */
const SHARED = { factor: 50, minMs: 250, maxMs: 1000 };
/** A line of a TCP table in another state than LISTEN. */
const CONNECTION = /^ *\d+: \S+ \S+ (?!0A)\w\w /m;

/** By port, such as `UDP/7000`. Empty on a system without /proc/net. */
export type Listeners = ReadonlyMap<string, readonly ListeningSocket[]>;

export class SocketTable {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #folder: string;
  #listeners: Listeners = new Map();
  #expiresAt = -Infinity;

  constructor(clock: Pick<Clock, "monotonic">, folder = "/proc/net") {
    this.#clock = clock;
    this.#folder = folder;
  }

  /** The listeners of a moment ago. */
  recent(): Listeners {
    return this.#clock.monotonic() < this.#expiresAt ? this.#listeners : this.current();
  }

  current(): Listeners {
    const started = this.#clock.monotonic();
    const sockets = SOCKET_TABLES.flatMap((table) => socketsIn(table, this.#read(table)));
    const now = this.#clock.monotonic();
    this.#listeners = Map.groupBy(sockets, ({ port }) => port);
    this.#expiresAt = now + Math.min(SHARED.maxMs, Math.max(SHARED.minMs, SHARED.factor * (now - started)));
    return this.#listeners;
  }

  /** Linux lists TCP listeners first, so the players' connections, of which there can be many, are not read. */
  #read(table: string): string {
    const buffer = Buffer.allocUnsafe(16_384);
    let [text, descriptor] = ["", -1];
    try {
      descriptor = openSync(`${this.#folder}/${table}`, "r");
      for (let size = readSync(descriptor, buffer); size > 0; size = readSync(descriptor, buffer)) {
        const chunk = buffer.toString("latin1", 0, size);
        text += chunk;
        if (table.startsWith("tcp") && CONNECTION.test(chunk)) break;
      }
    } catch {
      // The checks only advise, so a table that cannot be read must not prevent a start.
    }
    if (descriptor >= 0) closeSync(descriptor);
    return text;
  }
}
