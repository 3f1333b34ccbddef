import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { runOf } from "#rules/gameserver/reuse.ts";

/** More than a node holds by default. */
const MAX_STARTS = 128;
const MAX_NODES = 128;

interface Start {
  readonly name: string | undefined;
  readonly scheduledAt: number;
  hasFailed?: boolean;
  /** Its age when the set removed it. */
  removedAfterMs?: number;
}

/**
 * Counts one set's failed starts in a row on each node. It orders them by when they began, and not by when they ended: a crash
 * is known sooner than a success, so the few crashes of a large batch would otherwise look like a streak.
 *
 * Only a Pod's first run counts. Times are milliseconds since the epoch.
 */
export class FailureStreaks {
  /** The latest starts of each node, oldest first. The node with the latest start is last. */
  readonly #starts = new Map<string | undefined, Start[]>();

  /** Call it once for each run. */
  onScheduled(server: GameServer, now: number): void {
    if (runOf(server) > 1) return;
    const { metadata, status } = server;
    const starts = this.#starts.get(status?.nodeName) ?? [];
    if (starts.push({ name: metadata.name, scheduledAt: now }) > MAX_STARTS) starts.shift();
    this.#starts.delete(status?.nodeName);
    this.#starts.set(status?.nodeName, starts);
    if (this.#starts.size > MAX_NODES) this.#starts.delete(this.#starts.keys().next().value);
  }

  onRemoved(server: GameServer, now: number): void {
    const start = this.#startOf(server);
    if (start) start.removedAfterMs ??= now - start.scheduledAt;
  }

  /** Returns the length of the streak that this failure is part of. */
  onFailed(server: GameServer, now: number): number {
    const start = this.#startOf(server);
    if (!start) return 0;
    start.hasFailed = true;
    // A server that was removed before it could fail shows nothing, and an autoscaler removes many.
    const starts = (this.#starts.get(server.status?.nodeName) ?? []).filter(
      ({ hasFailed, removedAfterMs = Infinity }) => hasFailed || removedAfterMs >= now - start.scheduledAt,
    );
    let [first, last] = [starts.indexOf(start), starts.indexOf(start)];
    while (starts[first - 1]?.hasFailed) first--;
    while (starts[last + 1]?.hasFailed) last++;
    return last - first + 1;
  }

  #startOf(server: GameServer): Start | undefined {
    if (runOf(server) > 1) return undefined;
    return this.#starts.get(server.status?.nodeName)?.findLast(({ name }) => name === server.metadata.name);
  }
}
