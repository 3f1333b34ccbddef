/** Decides whether players who are sent to an address reach the sockets on its port. */
import { isIP, SocketAddress } from "node:net";
import { networkInterfaces } from "node:os";
import { attempt } from "#api/meta/attempt.ts";
import { isLoopbackName } from "#net/http/allowed-hosts.ts";

/** A game that listens here declares that a proxy on this machine forwards its players. */
export const PROXIED_ADDRESS = "127.0.0.2";

/** The usual text of an IP address. One that maps IPv4 to IPv6 becomes the IPv4 address. */
const canonicalAddress = (address: string): string =>
  address.includes(":")
    ? new SocketAddress({ address, family: "ipv6" }).address.replace(/^::ffff:(?=\d+\.)/, "")
    : address;

/** The address of a socket table's line, which is in 32-bit words of the machine's byte order. */
export function tableAddress(hex: string): string {
  const bytes = Buffer.from(Uint32Array.from(hex.match(/.{8}/g) ?? [], (word) => Number.parseInt(word, 16)).buffer);
  return bytes.length === 4 ? bytes.join(".") : canonicalAddress(bytes.toString("hex").replace(/.{4}(?!$)/g, "$&:"));
}

/** Empty if the system does not tell, as in some sandboxes. */
export function machineAddresses(): readonly string[] {
  return Object.values(attempt(networkInterfaces) ?? {}).flatMap((each = []) => each.map(({ address }) => address));
}

const isLoopback = (address: string): boolean => address.startsWith("127.") || address === "::1";

/** True in case of doubt. `listening` is canonical, and `own` lists this machine's addresses. */
export function reaches(
  advertised: string,
  listening: string,
  own: () => readonly string[],
  refusesIPv4: () => boolean,
): boolean {
  if (listening === PROXIED_ADDRESS) return true;
  if (listening === "::") return !(isIP(advertised) === 4 && refusesIPv4());
  if (!isIP(advertised)) return isLoopbackName(advertised) || !isLoopback(listening);
  const address = canonicalAddress(advertised);
  if (address.includes(":") !== listening.includes(":")) return false;
  if (listening === "0.0.0.0" || listening === address) return true;
  // NAT can forward an address that this machine lacks to any of its interfaces.
  return !isLoopback(listening) && !isLoopback(address) && !own().includes(address);
}
