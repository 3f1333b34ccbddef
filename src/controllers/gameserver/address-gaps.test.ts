import { expect, test } from "vitest";
import type { Node, NodeAddress } from "#api/core/node.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { AddressGaps } from "./address-gaps.ts";

const nodeWith = (...addresses: NodeAddress[]): Node => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: { name: "host" },
  status: { addresses: [...addresses, { type: "InternalIP", address: "127.0.0.1" }] },
});

test.each([
  ["is unchanged", "203.0.113.7", ["host"]],
  ["was removed", "", []],
  ["is now a name", "play.example.com", []],
])("a local node drops its address, and --node-address %s", (_, addressSetting, expected) => {
  let handler: InformerHandler<Node> | undefined;
  const nodes = { addHandler: (added: InformerHandler<Node>) => (handler = added) };
  const informers = { nodes, gameServers: { addHandler: () => {} } } as never;
  const gaps = new AddressGaps({ informers, clock: new FakeClock(), addressSetting });
  handler?.update?.(nodeWith(), nodeWith({ type: "ExternalIP", address: "203.0.113.7" }));
  expect(gaps.nodes).toEqual(expected);
});
