import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { avoidedNodesOf } from "#rules/pod/avoided-nodes.ts";
import { FailureStreaks } from "./failure-streaks.ts";

/** How long a node is avoided, in addition to the time that a retry needs to fail. */
const AVOID_MS = 90_000;
/** The pause between retries. `stadion status` needs their failures to tell a bad node from an outage that has ended. */
const RETRY_PAUSE_MS = 10_000;
/** Each failure on a node keeps this many servers of a batch away, so that a few crashes cannot skew a large scale-up. */
const SERVERS_PER_FAILURE = 2;
const MAX_NODES = 16;
/**
 * A Packed set leaves a node only after this many failures in a row, because stray crashes must not open another node. If a
 * tenth of all starts fail, chance gives such a streak about once in a million starts.
 */
const PACKED_STREAK = 6;

interface Failure {
  readonly at: number;
  /** How long the server took to fail. */
  readonly lifeMs: number;
  readonly calledReady: boolean;
}

/** A node's latest failure. */
interface Entry extends Failure {
  /** The failures that are held against the node. */
  count: number;
  /** A server may try the node again. */
  mayRetry: boolean;
}

/**
 * The nodes on which one set's starts have just failed. The scheduler would give such a node every replacement: failures keep
 * it the emptiest, and packing chooses it for the matches that it still has. New servers avoid these nodes, except that one at a
 * time tries the node with the oldest failure again.
 *
 * The state is in memory only. Times are milliseconds since the epoch.
 */
export class BadNodes {
  /** Whether the set's scheduling is Packed. */
  isPacked = false;
  readonly #streaks = new FailureStreaks();
  /** By node, with the oldest failure first. */
  readonly #entries = new Map<string, Entry>();
  #nextRetryAt = 0;
  /** Set if servers found no room while nodes lacked their address. */
  #hasNoChoice = false;

  /** Call it once for each run. */
  onScheduled(server: GameServer, now: number): void {
    if (this.isPacked) this.#streaks.onScheduled(server, now);
  }

  onScaleDown(servers: readonly GameServer[], now: number): void {
    for (const server of servers) this.#streaks.onRemoved(server, now);
  }

  onFailed(server: GameServer, failure: Failure): void {
    const node = server.status?.nodeName;
    if (!node) return;
    this.#expire(failure.at);
    const count = this.isPacked
      ? this.#streaks.onFailed(server, failure.at)
      : (this.#entries.get(node)?.count ?? 0) + 1;
    if (this.isPacked && count < PACKED_STREAK) return;
    // The scheduler found no other node, so the list may hide the working ones.
    const avoided = avoidedNodesOf(server);
    if (avoided.includes(node))
      for (const [name, entry] of this.#entries)
        if (avoided.includes(name) && entry.at <= failure.at - failure.lifeMs) entry.count = 0;
    this.#entries.delete(node);
    // After a streak, the back-off can be longer than the pause, which would make every attempt a retry.
    this.#entries.set(node, { ...failure, count, mayRetry: !this.isPacked });
    const [oldest = ""] = this.#entries.keys();
    if (this.#entries.size > MAX_NODES) this.#entries.delete(oldest);
  }

  /** A game has called Ready. If one had failed there before that point, the cause may have been an outage, so the others count less too. */
  onReady({ status }: GameServer): void {
    const node = status?.nodeName ?? "";
    if (this.#entries.get(node)?.calledReady !== false) return;
    this.#entries.delete(node);
    for (const entry of this.#entries.values()) entry.count = Math.min(entry.count, 1);
  }

  /** For each of `size` new servers, the nodes that it should avoid. All of them avoid the nodes that lack their external address. */
  forBatch(size: number, now: number, withoutAddress: readonly string[] = []): readonly (readonly string[])[] {
    this.#hasNoChoice &&= withoutAddress.length > 0;
    const always = this.#hasNoChoice ? [] : withoutAddress.slice(0, MAX_NODES);
    this.#expire(now);
    const bad = [...this.#entries].filter(([, { count }]) => count > 0);
    const lists = Array.from({ length: size }, (_, position) =>
      bad.filter(([, { count }]) => position < SERVERS_PER_FAILURE * count).map(([node]) => node),
    );
    const oldest = bad[0]?.[1];
    if (oldest?.mayRetry && now >= Math.max(this.#nextRetryAt, oldest.at + RETRY_PAUSE_MS)) {
      this.#nextRetryAt = now + oldest.lifeMs + RETRY_PAUSE_MS;
      lists[0]?.shift();
    }
    for (const [, entry] of bad) entry.mayRetry = true;
    return lists.map((list) => [...new Set([...list, ...always])]);
  }

  /**
   * Of the servers that fit on no node, returns those to create again without a preference, because Karpenter before 1.5 adds no node
   * for them. It then forgets all nodes, since a full cluster offers no choice.
   */
  withdraw(unschedulable: readonly GameServer[]): readonly GameServer[] {
    const steered = unschedulable.filter((server) => avoidedNodesOf(server).length > 0);
    if (steered.length === 0) return steered;
    this.#entries.clear();
    this.#hasNoChoice = true;
    return steered;
  }

  #expire(now: number): void {
    for (const [node, { at, lifeMs }] of this.#entries) if (now >= at + lifeMs + AVOID_MS) this.#entries.delete(node);
  }
}
