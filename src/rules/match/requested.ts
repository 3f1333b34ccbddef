/**
 * Records what a match's requests have set, so that the SDK server can order a game's calls against them.
 * Ordinary increments and additions need no entry, because they show in the counter or list itself.
 */
import { SDK_PREFIX } from "#api/agones/constants.ts";
import { counterLimit } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { Changes } from "./edit.ts";
import { KEYS, REQUESTED_ANNOTATION } from "./keys.ts";

/**
 * What an entry records:
 * - `label`, `annotation`: a key that was set.
 * - `counter`, `list`: a capacity that was set.
 * - `excess`: the part of an increment that did not fit, or of a decrement, as a negative number.
 * - `kept`: an added value that was in the list already.
 * - `deleted`: a deleted list value.
 */
export type RequestedType = "label" | "annotation" | "counter" | "list" | "excess" | "kept" | "deleted";

/** One entry of the record. `version` is the resource version that the allocation replaced. */
export type Requested = readonly [version: string, type: RequestedType, key: string, ...values: string[]];

/** The longest record. Beyond it, the oldest entries are dropped. It fits in the space that a game's own annotations must leave free. */
const MAX_LENGTH = 3000;

/** The entries that were added after the server had this version. */
export function requestedSince({ metadata }: GameServer, version = "0"): Requested[] {
  const text = metadata.annotations?.[REQUESTED_ANNOTATION];
  if (!text) return [];
  try {
    return JSON.parse(text).filter((entry: Requested) => Array.isArray(entry) && BigInt(entry[0]) >= BigInt(version));
  } catch {
    return [];
  }
}

/** The record after the request. Undefined if it adds nothing. */
export function requestedRecord(server: GameServer, request: GameServerAllocationSpec): Changes | undefined {
  if (!request.metadata && !request.counters && !request.lists) return undefined;
  const added = [
    ...counterEntries(server, request),
    ...listEntries(server, request),
    ...metadataEntries(server, request),
  ];
  if (added.length === 0) return undefined;
  const isReplaced = ([, type, key, value]: Requested): boolean =>
    value === undefined && added.some((entry) => entry[1] === type && entry[2] === key);
  const kept: string[] = [];
  let length = 0;
  for (const entry of [...requestedSince(server).filter((each) => !isReplaced(each)), ...added].reverse()) {
    const text = JSON.stringify(entry);
    if (length + text.length >= MAX_LENGTH) continue;
    length += text.length + 1;
    kept.unshift(text);
  }
  return { [REQUESTED_ANNOTATION]: `[${kept.join()}]` };
}

function metadataEntries(server: GameServer, { metadata }: GameServerAllocationSpec): Requested[] {
  const { resourceVersion: version = "0" } = server.metadata;
  const entries: Requested[] = [];
  for (const key in metadata?.annotations)
    if (key.startsWith(SDK_PREFIX) && !KEYS.annotations.has(key)) entries.push([version, "annotation", key]);
  for (const key in metadata?.labels) if (key.startsWith(SDK_PREFIX)) entries.push([version, "label", key]);
  return entries;
}

function counterEntries({ metadata, status }: GameServer, { counters }: GameServerAllocationSpec): Requested[] {
  const { resourceVersion: version = "0" } = metadata;
  const entries: Requested[] = [];
  for (const [key, { action, amount, capacity }] of Object.entries(counters ?? {})) {
    const counter = status?.counters?.[key];
    if (!counter) continue;
    if (capacity != null) entries.push([version, "counter", key]);
    const sign = action === "Increment" ? 1n : action === "Decrement" ? -1n : 0n;
    const wanted = (counter.count ?? 0n) + sign * (amount ?? 0n);
    const over = wanted - (capacity ?? counterLimit(counter));
    if (wanted < 0n || over > 0n) entries.push([version, "excess", key, String(wanted < 0n ? wanted : over)]);
  }
  return entries;
}

function listEntries({ metadata, status }: GameServer, { lists }: GameServerAllocationSpec): Requested[] {
  const { resourceVersion: version = "0" } = metadata;
  const entries: Requested[] = [];
  for (const [key, { addValues, deleteValues, capacity, holdSeconds }] of Object.entries(lists ?? {})) {
    const list = status?.lists?.[key];
    if (list && capacity != null) entries.push([version, "list", key]);
    // A hold has its own record.
    if (!list || holdSeconds) continue;
    const kept = addValues?.filter((value) => list.values?.includes(value));
    if (kept?.length) entries.push([version, "kept", key, ...kept]);
    if (deleteValues?.length) entries.push([version, "deleted", key, ...deleteValues]);
  }
  return entries;
}
