import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import type { Informer, InformerHandler } from "#kube/runtime/informer.ts";
import {
  DEFAULT_NODE_TAINTS,
  isInMaintenance,
  type NodeAvailability,
  type NodeTaints,
  nodeAvailability,
  withoutMaintenance,
} from "#rules/gameserver/leaving-node.ts";

/** Ready and Allocated servers of one node, over all namespaces. */
export interface NodeCount {
  readonly ready: number;
  readonly allocated: number;
  /** The node is leaving or NotReady. */
  readonly avoided?: boolean;
}

/** How many Ready and Allocated servers, and how many in any state. */
interface Counter {
  ready: number;
  allocated: number;
  servers: number;
  avoided?: boolean;
}

/**
 * Counts Ready and Allocated servers per node, which determines where packing places a match and which node scale-down
 * empties first. Each server's last version is tracked by UID, so duplicate or late events count once. A node is
 * tracked from its first server until the Node is deleted, and again if another server is placed on it. Also
 * tracks which nodes are out of service.
 */
export class NodeCounts implements InformerHandler<GameServer> {
  readonly #all = new Map<string, Counter>();
  /** The tracked nodes: a subset of `#all` that shares its objects. */
  readonly #known = new Map<string, Counter>();
  readonly #tracked = new Map<string, GameServer>();
  readonly #listeners: ((node: string) => void)[] = [];
  readonly #taints: NodeTaints;
  /** The nodes that are not `Available`. A deleted node is kept until its last server is gone. */
  readonly #availability = new Map<string, NodeAvailability>();
  /** For each node in maintenance, the availability that it would otherwise have. */
  readonly #despiteMaintenance = new Map<string, NodeAvailability>();
  readonly #deleted = new Set<string>();
  readonly #availabilityListeners: ((node: string) => void)[] = [];
  #nodes: Informer<Node> | undefined;

  constructor(taints: NodeTaints = DEFAULT_NODE_TAINTS) {
    this.#taints = taints;
  }

  /** Undefined once the nodes are known. Until then, every node appears to be available. */
  get syncing(): Promise<void> | undefined {
    return this.#nodes?.synced === false ? this.#nodes.ready() : undefined;
  }

  availabilityOf(node: string): NodeAvailability {
    return this.#availability.get(node) ?? "Available";
  }

  /** The same, as if no node had the maintenance taint. */
  availabilityDespiteMaintenance(node: string): NodeAvailability {
    return this.#despiteMaintenance.get(node) ?? this.availabilityOf(node);
  }

  /** By node name; a live view, read-only. */
  get counts(): ReadonlyMap<string, NodeCount> {
    return this.#known;
  }

  /** Keeps the counts in sync with these informers. Call once. */
  follow({ gameServers, nodes }: { readonly gameServers: Informer<GameServer>; readonly nodes: Informer<Node> }): void {
    gameServers.addHandler(this);
    this.#nodes = nodes;
    const observe = (node: Node): void => {
      const { name = "" } = node.metadata;
      this.#deleted.delete(name);
      if (!isInMaintenance(node)) this.#despiteMaintenance.delete(name);
      else this.#despiteMaintenance.set(name, nodeAvailability(withoutMaintenance(node), this.#taints));
      this.#setAvailability(name, nodeAvailability(node, this.#taints));
    };
    nodes.addHandler({
      add: observe,
      update: observe,
      delete: ({ metadata }) => this.nodeDeleted(metadata.name ?? ""),
    });
  }

  /** Calls `listener` after the availability of a node has changed. */
  subscribeToAvailability(listener: (node: string) => void): void {
    this.#availabilityListeners.push(listener);
  }

  /** Calls `listener` when the counts of a node change. It must not read them until the change has returned. */
  subscribe(listener: (node: string) => void): void {
    this.#listeners.push(listener);
  }

  add(gameServer: GameServer): void {
    this.update(gameServer);
  }

  update(gameServer: GameServer): void {
    const uid = uidOf(gameServer);
    const before = this.#tracked.get(uid);
    if (before && isNewerVersion(before, gameServer)) return;
    this.#tracked.set(uid, gameServer);
    const node = nodeOf(gameServer);
    if (before && nodeOf(before) === node && stateOf(before) === stateOf(gameServer)) return;
    if (before) this.#charge(before, -1);
    this.#charge(gameServer, 1);
    const counter = this.#all.get(node);
    if (counter && (!before || nodeOf(before) !== node)) this.#known.set(node, counter);
  }

  /** Applies a server's expected state before its event arrives. Does nothing if the server was deleted. */
  anticipate(gameServer: GameServer): void {
    if (this.#tracked.has(uidOf(gameServer))) this.update(gameServer);
  }

  delete(gameServer: GameServer): void {
    const uid = uidOf(gameServer);
    const before = this.#tracked.get(uid);
    if (!before) return;
    this.#tracked.delete(uid);
    this.#charge(before, -1);
    const node = nodeOf(before);
    if (!this.#all.get(node)?.servers && this.#deleted.delete(node)) this.#setAvailability(node, "Available");
  }

  /** Forgets a node that left the cluster; servers still on it no longer count, and are unavailable. */
  nodeDeleted(name: string): void {
    this.#known.delete(name);
    this.#despiteMaintenance.delete(name);
    for (const listener of this.#listeners) listener(name);
    if (this.#all.get(name)?.servers === 0) this.#all.delete(name);
    if (this.#all.has(name)) this.#deleted.add(name);
    this.#setAvailability(name, this.#all.has(name) ? "Unavailable" : "Available");
  }

  #setAvailability(node: string, availability: NodeAvailability): void {
    if (availability === this.availabilityOf(node)) return;
    if (availability === "Available") this.#availability.delete(node);
    else this.#availability.set(node, availability);
    const counter = this.#all.get(node);
    if (counter) counter.avoided = availability !== "Available";
    for (const listener of this.#availabilityListeners) listener(node);
  }

  #charge(gameServer: GameServer, by: 1 | -1): void {
    const node = nodeOf(gameServer);
    if (node === "") return;
    const counter = this.#all.get(node) ?? {
      ready: 0,
      allocated: 0,
      servers: 0,
      avoided: this.#availability.has(node),
    };
    counter.servers += by;
    if (stateOf(gameServer) === "Ready") counter.ready += by;
    if (stateOf(gameServer) === "Allocated") counter.allocated += by;
    if (counter.servers === 0 && !this.#known.has(node)) this.#all.delete(node);
    else this.#all.set(node, counter);
    for (const listener of this.#listeners) listener(node);
  }
}

const uidOf = ({ metadata }: GameServer): string => metadata.uid ?? "";
const nodeOf = ({ status }: GameServer): string => status?.nodeName ?? "";
const stateOf = ({ status }: GameServer): string | undefined => status?.state;
