/** Compares a server's address with those that its node lists now. */
import { addressOf, isIpAddress } from "#api/agones/gameserver/address.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Node, NodeAddress } from "#api/core/node.ts";

/** `Replaced`: the node has a new address of the same type and IP family instead. A `Missing` one may still return. */
export type AddressState = "Listed" | "Missing" | "Replaced";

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

/** True if the node had only internal addresses when the server got its own, and now has an external one. */
export function hasGainedExternalAddress({ status }: GameServer, node: Node): boolean {
  const before = status?.addresses ?? [];
  if (!listsAddress(before, status?.address) || before.some(isExternal)) return false;
  const { primary, all } = addressOf(node);
  return listsAddress(all.filter(isExternal), primary);
}

const isExternal = ({ type }: NodeAddress): boolean => type === "ExternalDNS" || type === "ExternalIP";
