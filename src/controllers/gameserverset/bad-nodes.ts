import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { avoidedNodesOf } from "#rules/pod/avoided-nodes.ts";

/** How long a node is avoided, in addition to the time that a retry needs to fail. */
const AVOID_MS = 90_000;
/** The pause between retries. `stadion status` needs their failures to tell a bad node from an outage that has ended. */
const RETRY_PAUSE_MS = 10_000;
const MAX_NODES = 16;

interface Failure {
  readonly at: number;
  /** How long the server took to fail. */
  readonly lifeMs: number;
  readonly calledReady: boolean;
}

/**
 * The nodes on which one set's starts have just failed. Failures keep such a node the emptiest, so the scheduler would give it
 * every replacement. New servers avoid these nodes, except that one at a time tries the node with the oldest failure again.
 *
 * The state is in memory only. Times are milliseconds since the epoch.
 */
export class BadNodes {
  /** The latest failure on each node, oldest first. */
  readonly #failures = new Map<string, Failure>();
  #nextRetryAt = 0;

  onFailed(server: GameServer, failure: Failure): void {
    const node = server.status?.nodeName;
    if (!node) return;
    // The scheduler found no other node, so the list may hide the working ones, as after an outage.
    const avoided = avoidedNodesOf(server);
    if (avoided.includes(node))
      for (const [name, { at }] of this.#failures)
        if (avoided.includes(name) && at <= failure.at - failure.lifeMs) this.#failures.delete(name);
    this.#failures.delete(node);
    this.#failures.set(node, failure);
    const [oldest = ""] = this.#failures.keys();
    if (this.#failures.size > MAX_NODES) this.#failures.delete(oldest);
  }

  /** A game has called Ready. That clears its node, unless the failed one got as far. */
  onReady({ status }: GameServer): void {
    const node = status?.nodeName ?? "";
    if (!this.#failures.get(node)?.calledReady) this.#failures.delete(node);
  }

  /** The nodes that the next server should avoid. Call it once for each server. */
  next(now: number): readonly string[] {
    for (const [node, { at, lifeMs }] of this.#failures) if (now >= at + lifeMs + AVOID_MS) this.#failures.delete(node);
    const nodes = [...this.#failures.keys()];
    const [oldest] = this.#failures.values();
    if (!oldest || now < Math.max(this.#nextRetryAt, oldest.at + RETRY_PAUSE_MS)) return nodes;
    this.#nextRetryAt = now + oldest.lifeMs + RETRY_PAUSE_MS;
    return nodes.slice(1);
  }
}
