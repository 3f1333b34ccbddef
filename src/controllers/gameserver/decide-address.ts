/** Compares a server's address with those that its node lists now. */
import { addressOf, isIpAddress } from "#api/agones/gameserver/address.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Node, NodeAddress } from "#api/core/node.ts";

/** `Replaced`: the node has a new address of the same type and IP family instead. A `Missing` one may still return. */
export type AddressState = "Listed" | "Missing" | "Replaced";

/** A cloud controller corrects the addresses in its next pass, which begins five minutes after the last one has ended. */
export const ADDRESS_GAP_MS = 305_000;

export const listsAddress = (addresses: readonly NodeAddress[], wanted: string | undefined): boolean =>
  addresses.some(({ address }) => address === wanted);

/** `former` is the node's last list that had the server's address. Without it, the server's own copy of the list is used. */
export function addressState({ status }: GameServer, node: Node, former: readonly NodeAddress[] = []): AddressState {
  const { address: own = "", addresses: copied } = status ?? {};
  const { all } = addressOf(node);
  if (listsAddress(all, own)) return "Listed";
  const before = listsAddress(former, own) ? former : (copied ?? []);
  const added = all.filter(({ address }) => !listsAddress(before, address) && familyOf(address) === familyOf(own));
  const ownTypes = before.flatMap(({ type, address }) => (address === own ? type : []));
  return added.some(({ type }) => ownTypes.length === 0 || ownTypes.includes(type)) ? "Replaced" : "Missing";
}

function familyOf(address: string): "IPv4" | "IPv6" | "DNS" {
  if (!isIpAddress(address)) return "DNS";
  return address.includes(":") ? "IPv6" : "IPv4";
}

/**
 * True if the node now has an external address that is better than any it had when the server got its own: its first, or its
 * first one for IPv4, which more players can reach.
 */
export function hasGainedExternalAddress({ status }: GameServer, node: Node): boolean {
  const before = status?.addresses ?? [];
  const { primary = "", all } = addressOf(node);
  if (!listsAddress(before, status?.address) || !listsAddress(all.filter(isExternal), primary)) return false;
  return before.filter(isExternal).every(({ address }) => familyOf(address) === "IPv6" && familyOf(primary) === "IPv4");
}

/** The external address that players got from the list `before`, if the node now has no external one of that family. */
export function missingExternalAddress(before: readonly NodeAddress[] = [], node: Node): string | undefined {
  const { primary } = addressOf(withAddresses(node, before));
  if (!primary || !listsAddress(before.filter(isExternal), primary)) return undefined;
  const now = addressOf(node).all.filter(isExternal);
  return now.some(({ address }) => familyOf(address) === familyOf(primary)) ? undefined : primary;
}

/** True if the server has an external address that the node does not list now. */
export const hasLostAddress = ({ status }: GameServer, node: Node): boolean =>
  listsAddress(status?.addresses?.filter(isExternal) ?? [], status?.address) &&
  !listsAddress(addressOf(node).all, status?.address);

export const withAddresses = (node: Node, addresses: readonly NodeAddress[]): Node => ({
  ...node,
  status: { ...node.status, addresses },
});

const isExternal = ({ type }: NodeAddress): boolean => type === "ExternalDNS" || type === "ExternalIP";
