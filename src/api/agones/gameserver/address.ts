/** Where players reach a game server: the node's address and the ports of the Pod on it. */
import { isIPv4, isIPv6 } from "node:net";
import type { Node, NodeAddress, NodeAddressType } from "../../core/node.ts";
import type { Pod } from "../../core/pod.ts";
import type { CloudProduct } from "../cloud-product/cloud-product.ts";
import { generic } from "../cloud-product/generic.ts";
import { DEV_ADDRESS_ANNOTATION } from "../constants.ts";
import type { GameServer } from "./gameserver.ts";
import { statusPorts, withStaticPortsExpanded } from "./port-policy.ts";

/** A node has no address that players can use. The caller should retry later. */
export class AddressError extends Error {
  override readonly name = "AddressError";
  readonly code = "NoNodeAddress";
}

/**
 * True for an IPv4 or IPv6 literal without a zone. The IPv6 check needs a colon, because Node takes 20 ms to compile
 * it.
 */
export const isIpAddress = (text: string): boolean =>
  text.includes(":") ? isIPv6(text) && !text.includes("%") : isIPv4(text);

/** An IPv6 address gets brackets. */
export const joinHostPort = (host: string | undefined, port: number): string =>
  `${host?.includes(":") ? `[${host}]` : host}:${port}`;

/** External before internal, and DNS names before IP addresses. A node's `Hostname` is never used. */
const preference: readonly NodeAddressType[] = ["ExternalDNS", "ExternalIP", "InternalDNS", "InternalIP"];

/** A node's addresses, and the one for players: the first usable address of the most preferred type, if any. */
export function addressOf({ status }: Node): {
  readonly primary: string | undefined;
  readonly all: readonly NodeAddress[];
} {
  const all = status?.addresses ?? [];
  const usable = all.filter(({ type, address }) => type.endsWith("DNS") || isIpAddress(address));
  const best = preference.find((wanted) => usable.some(({ type }) => type === wanted));
  return { primary: usable.find(({ type }) => type === best)?.address, all };
}

/**
 * Sets the address, addresses (ending with any Pod IPs), node and ports in `status`. Host ports assigned by a cloud
 * product are copied to the spec first. TCPUDP ports are split here too, because a game may call Ready before the
 * update that follows Pod creation has split them. Throws `AddressError` or the product's errors.
 */
export function applyAddressAndPorts(
  gameServer: GameServer,
  pod: Pod,
  node: Node,
  product: CloudProduct = generic,
): GameServer {
  const { primary, all } = addressOf(node);
  if (primary === undefined) throw new AddressError(`Could not find an address for Node: ${node.metadata.name}`);
  const placed = product.portsFromPod(withStaticPortsExpanded(gameServer), pod);
  return {
    ...placed,
    status: {
      ...gameServer.status,
      address: primary,
      addresses: [...all, ...podAddresses(pod)],
      nodeName: pod.spec.nodeName,
      ports: statusPorts(placed.spec.ports ?? []),
    },
  };
}

const podAddresses = ({ status }: Pod): readonly NodeAddress[] =>
  (status?.podIPs ?? []).map(({ ip }) => ({ type: "PodIP", address: ip }));

const isPodAddress = ({ type }: NodeAddress): boolean => type === "PodIP";

/** True if the server and its Pod both have Pod IPs, and none in common. */
export function hasOtherPodAddresses({ status }: GameServer, pod: Pod): boolean {
  const known = status?.addresses?.filter(isPodAddress) ?? [];
  const ips = pod.status?.podIPs ?? [];
  return known.length > 0 && ips.length > 0 && !known.some(({ address }) => ips.some(({ ip }) => ip === address));
}

/**
 * Sets the Pod's IPs, which may be assigned after the node's address, and change if the Pod is started again. An Allocated
 * server keeps those that its players were given. Returns the same server if nothing changes.
 */
export function withPodAddresses(gameServer: GameServer, pod: Pod): GameServer {
  const { status } = gameServer;
  const own = podAddresses(pod);
  const known = status?.addresses ?? [];
  const isOutdated = status?.state !== "Allocated" && hasOtherPodAddresses(gameServer, pod);
  if (own.length === 0 || (known.some(isPodAddress) && !isOutdated)) return gameServer;
  return { ...gameServer, status: { ...status, addresses: [...known.filter((each) => !isPodAddress(each)), ...own] } };
}

/** Makes a development server Ready, with the annotation's value as its address and the spec's ports. */
export function developmentReady(gameServer: GameServer): GameServer {
  const address = gameServer.metadata.annotations?.[DEV_ADDRESS_ANNOTATION] ?? "";
  return {
    ...gameServer,
    status: {
      ...gameServer.status,
      state: "Ready",
      address,
      addresses: [{ type: "InternalIP", address }],
      nodeName: address,
      ports: statusPorts(gameServer.spec.ports ?? []),
    },
  };
}
