import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isTerminal } from "#api/agones/gameserver/predicates.ts";
import type { Node, NodeAddress } from "#api/core/node.ts";
import type { Clock } from "#runtime/clock.ts";
import { BY_NODE, type ControllerInformers } from "../informers.ts";
import { ADDRESS_GAP_MS, missingExternalAddress } from "./decide-address.ts";

export interface AddressGap {
  /** The external address that the node omits. */
  readonly missing: string;
  /** The node's last list that had it. */
  readonly addresses: readonly NodeAddress[];
  /** The monotonic time at which the node's new list is accepted. */
  readonly until: number;
}

interface Options {
  readonly informers: Pick<ControllerInformers, "nodes" | "gameServers">;
  readonly clock: Clock;
  /** On the local cluster, its `--node-address`, or "" without one. Any other address was removed on purpose. */
  readonly addressSetting?: string | undefined;
}

/**
 * The nodes that have stopped listing their external address, and may list it again. New servers there get the former list.
 * A new controller therefore finds a gap again in the node's servers, and only restarts its time.
 */
export class AddressGaps {
  readonly #options: Options;
  /** By node name. */
  readonly #gaps = new Map<string, AddressGap>();

  constructor(options: Options) {
    this.#options = options;
    const { nodes, gameServers } = options.informers;
    const recover = (server: GameServer): void => {
      const { nodeName = "", addresses } = server.status ?? {};
      const node = nodes.lister.get(nodeName);
      if (!node || isTerminal(server) || this.of(nodeName)) return;
      const ofNode = addresses?.filter(({ type }) => type !== "PodIP") ?? [];
      this.#compare(node, ofNode);
    };
    gameServers.addHandler({ add: recover });
    nodes.addHandler({
      add: ({ metadata }) => {
        for (const server of gameServers.lister.byIndex(BY_NODE, metadata.name ?? "")) recover(server);
      },
      update: (node, old) => {
        const gap = this.of(node.metadata.name);
        this.#compare(node, gap?.addresses ?? old.status?.addresses ?? [], gap?.until);
      },
      delete: ({ metadata }) => this.#gaps.delete(metadata.name ?? ""),
    });
  }

  of(nodeName = ""): AddressGap | undefined {
    const gap = this.#gaps.get(nodeName);
    return gap && gap.until > this.#options.clock.monotonic() ? gap : undefined;
  }

  /** The names of the nodes that have a gap. */
  get nodes(): string[] {
    return [...this.#gaps.keys()].filter((name) => this.of(name));
  }

  #compare(
    node: Node,
    addresses: readonly NodeAddress[],
    until = this.#options.clock.monotonic() + ADDRESS_GAP_MS,
  ): void {
    const name = node.metadata.name ?? "";
    const missing = missingExternalAddress(addresses, node);
    if (missing && missing === (this.#options.addressSetting ?? missing))
      this.#gaps.set(name, { missing, addresses, until });
    else this.#gaps.delete(name);
  }
}
