/** Totals over a cache that follow its events, so that reading them costs the same for any number of objects. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import type { KubeObject } from "#api/meta/object.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { BY_NODE } from "./informers.ts";

/** 1 for a version that enters the cache, and -1 for one that leaves it. */
export type Sign = 1 | -1;

/** Exact sums by key. A key whose sum is zero takes no memory. */
export class Sums<Key = string> {
  readonly #sums = new Map<Key, bigint>();

  add(key: Key, amount: number | bigint): void {
    const sum = (this.#sums.get(key) ?? 0n) + BigInt(amount);
    if (sum === 0n) this.#sums.delete(key);
    else this.#sums.set(key, sum);
  }

  of(key: Key): number {
    return Number(this.#sums.get(key) ?? 0n);
  }

  /** The keys whose sum is not zero. */
  keys(): IteratorObject<Key> {
    return this.#sums.keys();
  }

  get size(): number {
    return this.#sums.size;
  }
}

/** Calls `count` for each version that leaves or enters the cache, in that order. What it adds must depend only on the object. */
export function countObjects<T extends KubeObject>(
  informer: Pick<Informer<T>, "addHandler">,
  count: (object: T, sign: Sign) => void,
): void {
  informer.addHandler({
    add: (object) => count(object, 1),
    update: (object, old) => {
      count(old, -1);
      count(object, 1);
    },
    delete: (old) => count(old, -1),
  });
}

/**
 * Like `countObjects`, for totals that also depend on the state of each server's node. When that changes, the node's servers
 * are counted again. A node that is not cached has no state.
 */
export function countServersOnNodes<State extends string | boolean>(
  { gameServers, nodes }: { readonly gameServers: Informer<GameServer>; readonly nodes: Informer<Node> },
  stateOf: (node: Node) => State | undefined,
  count: (server: GameServer, sign: Sign, node: State | undefined) => void,
): void {
  const states = new Map<string | undefined, State>();
  countObjects(gameServers, (server, sign) => count(server, sign, states.get(server.status?.nodeName)));
  const change = ({ metadata: { name = "" } }: Node, state: State | undefined): void => {
    const before = states.get(name);
    if (state === before) return;
    if (state === undefined) states.delete(name);
    else states.set(name, state);
    for (const server of gameServers.lister.byIndex(BY_NODE, name)) {
      count(server, -1, before);
      count(server, 1, state);
    }
  };
  const observe = (node: Node): void => change(node, stateOf(node));
  nodes.addHandler({ add: observe, update: observe, delete: (node) => change(node, undefined) });
}
