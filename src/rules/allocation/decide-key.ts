/** What the record of an idempotency key or a world means, given the server that it names. */
import { hash } from "node:crypto";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { AllocationKeySpec, KeyPurpose } from "#api/allocation/coordination.ts";
import { type JsonObject, parseJson } from "#api/meta/json.ts";
import { hasMatchMarks, isBetweenMatches, withoutMatchMarks, worldOf } from "./match-marks.ts";

/** `EXPIRY.ID,…`: attempts for idempotency keys whose result may not be recorded yet. */
export const ATTEMPTS_ANNOTATION = "stadion.dev/allocation-attempts";
/** Changed only to give a server a new resource version. */
const FENCE_ANNOTATION = "stadion.dev/allocation-fence";

/** Ends an attempt's ID, so that every replica can tell from its cache which key got a server. */
export const keyTag = (namespace: string, key = ""): string => hash("sha256", `${namespace}/${key}`).slice(0, 8);

export type KeyState =
  /** The key has no server, and cannot get one until its record changes. */
  | { readonly type: "free" }
  /**
   * `pending`: the recorded write may still happen. `stale`: a world's server left the match with its marks, which would count
   * again if its game called `Allocate()`. Writing the `fenced` server makes both free. `held`: the recorded write has happened.
   */
  | { readonly type: "pending" | "stale" | "held"; readonly server: GameServer }
  /** The record has the server as it was allocated. The record of a world never does. */
  | { readonly type: "done"; readonly result: GameServer; readonly server: GameServer | undefined };

/** `server` is the one that the record's attempt names, read after the record. */
export function decideKey(
  purpose: KeyPurpose,
  record: AllocationKeySpec | undefined,
  server: GameServer | undefined,
): KeyState {
  if (record?.result)
    return { type: "done", result: GAMESERVERS.decode(parseJson(record.result) as JsonObject), server };
  if (!record || !server) return { type: "free" };
  const { key, attempt } = record;
  const isWorld = purpose === "world";
  if (isWorld ? worldOf(server) === key : marksOf(server, ATTEMPTS_ANNOTATION).includes(attempt?.id ?? ""))
    return { type: "held", server };
  if (server.metadata.resourceVersion === attempt?.resourceVersion) return { type: "pending", server };
  return isWorld && isBetweenMatches(server) && hasMatchMarks(server) ? { type: "stale", server } : { type: "free" };
}

/** Writing this cancels every write that is conditional on the server's version. */
export function fenced(server: GameServer): GameServer {
  const { metadata } = isBetweenMatches(server) ? withoutMatchMarks(server) : server;
  const annotations = { ...metadata.annotations, [FENCE_ANNOTATION]: metadata.resourceVersion ?? "" };
  return { ...server, metadata: { ...metadata, annotations } };
}

/** Marks from an earlier match do not count once the server has left the Allocated state. */
export function marksOf({ metadata, status }: GameServer, annotation: string): string[] {
  const value = status?.state === "Allocated" && metadata.annotations?.[annotation];
  return value ? value.split(",") : [];
}
