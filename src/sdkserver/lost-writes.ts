/** Brings a GameServer up to date after etcd was restored from a snapshot. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { diffJson } from "#api/meta/patch/json-diff.ts";
import { Backoff } from "#kube/backoff.ts";
import type { Writer } from "#kube/client.ts";
import { transition } from "#rules/match/transition.ts";
import { allocationIdOf } from "#rules/match/write-ids.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { allocatorWrites, isRolledBack } from "./decide-rollback.ts";
import { NewestGameServer } from "./newest-game-server.ts";

export interface RecoveryOptions {
  readonly writer: Pick<Writer, "patch">;
  /** The prefix of this SDK server's marks. */
  readonly writerId: string;
  readonly lastSerial: () => number;
  readonly clock: Clock;
  readonly log: Logger;
  readonly random: () => number;
  readonly signal: AbortSignal;
}

/**
 * Rejects a version that a restore has rolled back, and writes the newest one over it. Sessions and their games never see the
 * rollback. Their writes are conditional on the newest version, so they fail until it has been written back, and are then repeated.
 */
export class RecoveringGameServer extends NewestGameServer {
  readonly #options: RecoveryOptions;
  readonly #allocators = new Map<string, number>();
  /** The stored version, while it is rolled back. */
  #rolledBack: GameServer | undefined;
  #idleId: string | undefined;
  #isWriting = false;

  constructor(options: RecoveryOptions) {
    super();
    this.#options = options;
  }

  override offer(offered: GameServer | undefined, isListed = false): void {
    const seen = this.current;
    if (offered && seen && offered.metadata.uid === seen.metadata.uid) {
      const isOlder = isNewerVersion(seen, offered);
      // A watch can lag behind the response to a write, but a list cannot.
      if (isOlder && !isListed) return;
      const { writerId, lastSerial } = this.#options;
      const memory = { seen, writerId, lastSerial: lastSerial(), idleId: this.#idleId, allocators: this.#allocators };
      if (isOlder || (isNewerVersion(offered, seen) && isRolledBack(offered, memory))) {
        this.#rolledBack = offered;
        if (!this.#isWriting) void this.#writeBack();
        return;
      }
    }
    this.#rolledBack = undefined;
    if (offered) this.#remember(offered);
    super.offer(offered);
  }

  #remember(server: GameServer): void {
    if (server.status?.state !== "Allocated") this.#idleId = allocationIdOf(server.metadata.annotations);
    for (const [replica, serial] of allocatorWrites(server))
      this.#allocators.set(replica, Math.max(serial, this.#allocators.get(replica) ?? 0));
  }

  /** The patch is conditional on the rolled-back version, so it cannot undo a write that came after it. */
  async #writeBack(): Promise<void> {
    const { writer, clock, log, random, signal } = this.#options;
    const backoff = new Backoff({ firstMs: 100, maxMs: 2000, clock, random });
    this.#isWriting = true;
    while (this.#rolledBack && this.current && !this.gone && !signal.aborted) {
      const [stored, seen] = [this.#rolledBack, this.current];
      const { namespace = "", name = "", resourceVersion = "" } = stored.metadata;
      const guard = { op: "test", path: "/metadata/resourceVersion", value: resourceVersion } as const;
      const changes = diffJson(
        stored as unknown as JsonValue,
        transition(stored, { type: "Recover", seen }) as unknown as JsonValue,
      );
      try {
        const written = await writer.patch(GAMESERVERS, namespace, name, {
          type: "json",
          operations: [guard, ...changes],
        });
        log.warn(
          { stored: stored.status?.state, seen: seen.status?.state },
          "GameServer was rolled back; wrote it again",
        );
        if (this.#rolledBack === stored) this.#rolledBack = undefined;
        super.offer(written);
      } catch (error) {
        log.warn({ error }, "GameServer update failed, retrying");
        await backoff.wait(signal);
      }
    }
    this.#isWriting = false;
  }
}
