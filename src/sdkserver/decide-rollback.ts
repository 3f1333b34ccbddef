/** Tells from its content whether a GameServer has been rolled back. Any write after a restore hides that from the resource version. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeforeRequestReady, isBeingDeleted, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { ALLOCATION_WRITES_ANNOTATION, CLAIMED_ANNOTATION, SDK_ALLOCATION_ANNOTATION } from "#rules/match/keys.ts";
import { readMatch } from "#rules/match/read.ts";
import { allocationIdOf, lastSdkWrite } from "#rules/match/write-ids.ts";

/** What an SDK server knows about its GameServer. */
export interface Memory {
  /** The newest version. */
  readonly seen: GameServer;
  /** The prefix of the SDK server's own marks. */
  readonly writerId: string;
  /** The highest serial that they can have. */
  readonly lastSerial: number;
  /** The allocation ID that the server had when it was last seen outside a match. */
  readonly idleId: string | undefined;
  /** For each allocator replica, the highest serial among its writes to this server, in any match. */
  readonly allocators: ReadonlyMap<string, number>;
}

/** The allocators' marks, oldest first. */
export function allocatorWrites({ metadata }: GameServer): (readonly [replica: string, serial: number])[] {
  const marks = metadata.annotations?.[ALLOCATION_WRITES_ANNOTATION]?.split(",") ?? [];
  return marks
    .map((mark) => mark.split("."))
    .map(([replica = "", serial = ""]) => [replica, Number.parseInt(serial, 36)]);
}

/**
 * True if `stored`, which has a higher resource version, lacks a write that the SDK server has seen. False if the server has been
 * allocated or stopped since the restore, because that is not undone.
 */
export function isRolledBack(stored: GameServer, memory: Memory): boolean {
  const { seen } = memory;
  if (isTerminal(stored) || isBeingDeleted(stored)) return false;
  const order = sdkWriteOrder(stored, memory);
  // An SDK write is conditional on the newest version, so a later one includes everything.
  if (order > 0) return false;
  // A server keeps the ID of its last allocation when it leaves the match, even if someone sets it to Ready by hand.
  const id = allocationIdOf(stored.metadata.annotations);
  const isSameAllocation = id === allocationIdOf(seen.metadata.annotations);
  if (stored.status?.state === "Allocated" && !isSameAllocation) return isEarlierAllocation(stored, memory, order);
  // A reset by an allocator leaves the SDK server's mark as it is. Agones' CRD hides `reuse`.
  if (order < 0 || (stored.spec.reuse && runOf(stored) < runOf(seen))) return true;
  if (seen.status?.state !== "Allocated") return false;
  if (!isSameAllocation) return id === (memory.idleId ?? id) || isEarlierAllocation(stored, memory, order);
  return readMatch(stored).pendingClaim !== undefined && seen.metadata.annotations?.[CLAIMED_ANNOTATION] !== undefined;
}

/** Negative if the SDK server's last write in `stored` is earlier than the one that it has seen, and positive if it is later. */
function sdkWriteOrder(stored: GameServer, { seen, writerId, lastSerial }: Memory): number {
  const [found, known] = [lastSdkWrite(stored), lastSdkWrite(seen)];
  if (!known || (known.writer === writerId && known.serial > lastSerial)) return found ? 1 : 0;
  // Another client may have removed the mark. But only an SDK write takes a server past Scheduled.
  if (!found) return isBeforeRequestReady(stored) ? -1 : 0;
  if (found.writer === known.writer) return found.serial - known.serial;
  if (found.writer === writerId) return 1;
  return known.writer === writerId ? -1 : 0;
}

/** In doubt, an allocation counts as new. */
function isEarlierAllocation(stored: GameServer, { seen, allocators }: Memory, sdkOrder: number): boolean {
  const { annotations } = stored.metadata;
  if (annotations?.[SDK_ALLOCATION_ANNOTATION] === allocationIdOf(annotations)) return true;
  const [last, lastSeen] = [allocatorWrites(stored).at(-1), allocatorWrites(seen).at(-1)];
  if (!last) return false;
  const [replica, serial] = last;
  // Agones' allocator leaves the marks as they are.
  if (replica === lastSeen?.[0] && serial === lastSeen[1]) return sdkOrder < 0;
  return serial <= (allocators.get(replica) ?? -1);
}
