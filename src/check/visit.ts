/** A party's stay on a game server, over UDP. `stadion check`, `helm test` and the game day benchmark share it. */
import { createSocket } from "node:dgram";
import type { Clock } from "#runtime/clock.ts";

const PING_MS = 250;

export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

export interface Visit<T> {
  /** The datagrams of one ping. */
  say(): Iterable<string>;
  /** Returns whether the datagram shows that the game is there. */
  hear(text: string, leave: (result: T) => void): boolean;
  readonly maxSilenceMs: number;
  readonly clock: Clock;
  readonly signal?: AbortSignal;
}

/** Pings until `hear` leaves. Resolves with undefined if the game is silent for too long, and rejects only when aborted. */
export async function visit<T>({ address, port }: Endpoint, options: Visit<T>): Promise<T | undefined> {
  const { say, hear, maxSilenceMs, clock, signal } = options;
  const left = new AbortController();
  let result: T | undefined;
  const leave = (value: T): void => {
    result = value;
    left.abort();
  };
  // Counts pings, not time, so that a pause of this process does not look like a silent game.
  let silentPings = 0;
  await using socket = createSocket(address.includes(":") ? "udp6" : "udp4")
    // To a player, a datagram that cannot be sent is one more that gets no reply.
    .on("error", () => {})
    .on("message", (datagram) => {
      if (!left.signal.aborted && hear(datagram.toString(), leave)) silentPings = 0;
    });
  while (!left.signal.aborted && silentPings++ * PING_MS < maxSilenceMs) {
    signal?.throwIfAborted();
    for (const text of say()) socket.send(text, port, address);
    await clock.sleep(PING_MS, left.signal).catch(() => {});
  }
  return result;
}
