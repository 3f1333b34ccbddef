/** The settings of the node agent that appear in its Node's status. */
import { isIP } from "node:net";
import { hostname } from "node:os";
import type { NodeAddress } from "#api/core/node.ts";
import { type Quantity, quantityToString } from "#api/meta/quantity.ts";
import { machineCapacity, type NodeDescription } from "#local-kube/node/node-registration.ts";

export interface NodeSettings {
  readonly nodeAddress?: string;
  readonly nodeCpu?: Quantity;
  readonly nodeMemory?: Quantity;
}

export function describeNode({
  nodeAddress,
  nodeCpu,
  nodeMemory,
}: NodeSettings): Pick<NodeDescription, "addresses" | "capacity"> {
  return {
    addresses: [
      ...(nodeAddress ? [publicAddress(nodeAddress)] : []),
      { type: "InternalIP", address: "127.0.0.1" },
      { type: "Hostname", address: hostname() },
    ],
    capacity: {
      ...machineCapacity(),
      ...(nodeCpu && { cpu: quantityToString(nodeCpu) }),
      ...(nodeMemory && { memory: quantityToString(nodeMemory) }),
    },
  };
}

/** Accepts a host name or an IP address. */
const publicAddress = (address: string): NodeAddress => ({
  type: isIP(address) ? "ExternalIP" : "ExternalDNS",
  address,
});
