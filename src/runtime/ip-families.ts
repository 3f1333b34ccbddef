/** Notices a game that listens in none of its Pod's IP families. `runner/families.go` does the same. */
import { BoundSocket } from "node:net";
import { networkInterfaces } from "node:os";
import { attempt } from "#api/meta/attempt.ts";
import { systemClock } from "./clock.ts";
import { type ListeningSocket, listeningSockets } from "./listening-ports.ts";

export type WrongFamily = "ipv4Only" | "ipv6Only";

/** How long a game has to open its port in the other family. */
const GRACE_MS = 2000;
/** A loopback address that games do not use. */
const PROBED_ADDRESS = "127.0.0.3";
/** An IPv4 address in a socket table, also mapped to IPv6. */
const IPV4 = /^(?:0{16}FFFF0000)?\w{8}$/;

/**
 * Whether the listeners on a port such as `UDP/7000` refuse IPv4, which the socket tables do not show for `::`. The test binds
 * the port for an instant, so first give the game time to open all of its sockets. False in case of doubt.
 */
export function refusesIPv4(listened: string): boolean {
  const [protocol, number] = listened.split("/");
  const port = Number(number);
  if (protocol === "TCP")
    return attempt(() => new BoundSocket({ host: PROBED_ADDRESS, port }).close() ?? true) ?? false;
  const socket = process.getBuiltinModule("node:dgram").createSocket("udp4");
  const isFree = attempt(() => socket.bindSync({ address: PROBED_ADDRESS, port })) !== undefined;
  socket.close();
  return isFree;
}

/** The Pod's IP families. Link-local addresses do not count, because a Pod can have one in a family that its cluster lacks. */
const podFamilies = (): readonly string[] =>
  Object.values(attempt(networkInterfaces) ?? {}).flatMap((each = []) =>
    each.flatMap(({ address, family, internal }) => (internal || /^(fe80:|169\.254\.)/.test(address) ? [] : family)),
  );

/** The flag to report for the sockets on a game's port, if any. It leaves out loopback, which has its own warning. */
export function wrongFamily(sockets: readonly ListeningSocket[], own = podFamilies()): WrongFamily | undefined {
  const open = sockets.filter(({ isLoopback }) => !isLoopback);
  if (open.length === 0 || new Set(own).size !== 1) return undefined;
  if (own[0] === "IPv6") return open.every(({ address }) => IPV4.test(address)) ? "ipv4Only" : undefined;
  const refuses = ({ address, port }: ListeningSocket) =>
    !IPV4.test(address) && (/[^0]/.test(address) || refusesIPv4(port));
  return open.every(refuses) ? "ipv6Only" : undefined;
}

/** Call it when the game has opened the port. Rejects when the signal aborts. */
export async function findWrongFamily(port: number, signal: AbortSignal): Promise<WrongFamily | undefined> {
  await systemClock.sleep(GRACE_MS, signal);
  return wrongFamily((await listeningSockets())?.filter((each) => each.port.endsWith(`/${port}`)) ?? []);
}
