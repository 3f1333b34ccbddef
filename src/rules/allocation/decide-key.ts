/** What the record of an idempotency key or a world means, given the server that it names. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { AllocationKeySpec } from "#api/allocation/coordination.ts";
import type { KeyPurpose } from "#api/allocation/key-names.ts";
import { type JsonObject, parseJson } from "#api/meta/json.ts";
import { ATTEMPTS_ANNOTATION } from "../match/keys.ts";
import { isBetweenMatches, readMatch } from "../match/read.ts";
import { writeIdsIn } from "../match/write-ids.ts";

export type KeyState =
  /** The key has no server, and cannot get one until its record changes. */
  | { readonly type: "free" }
  /**
   * `pending`: the recorded write may still happen. `stale`: a world's server left the match with the world's keys, which would count
   * again if its game called `Allocate()`. The transition `Fence` makes both free.
   */
  | { readonly type: "pending" | "stale"; readonly server: GameServer }
  /** The recorded write has happened. `result` is the server itself, unless the attempt has what its plugin wrote. */
  | { readonly type: "held"; readonly result: GameServer; readonly server: GameServer }
  /** The record has the server as it was allocated. The record of a world never does. */
  | { readonly type: "done"; readonly result: GameServer; readonly server: GameServer | undefined };

const parseResult = (text: string): GameServer => GAMESERVERS.decode(parseJson(text) as JsonObject);

/** `server` is the one that the record's attempt names, read after the record. */
export function decideKey(
  purpose: KeyPurpose,
  record: AllocationKeySpec | undefined,
  server: GameServer | undefined,
): KeyState {
  if (record?.result) return { type: "done", result: parseResult(record.result), server };
  if (!record || !server) return { type: "free" };
  const { key, attempt } = record;
  const isWorld = purpose === "world";
  if (isWorld ? readMatch(server).world === key : writeIdsIn(server, ATTEMPTS_ANNOTATION).includes(attempt?.id ?? ""))
    return { type: "held", result: attempt?.result ? parseResult(attempt.result) : server, server };
  if (server.metadata.resourceVersion === attempt?.resourceVersion) return { type: "pending", server };
  return isWorld && isBetweenMatches(server) && readMatch(server).hasWorldKeys
    ? { type: "stale", server }
    : { type: "free" };
}
