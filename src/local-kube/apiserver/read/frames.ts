/** Watch events as frames: an object is encoded once, for the disk and for all who watch it. */
import type { WatchFrame } from "#api/meta/exchange.ts";
import { type JsonObject, stringifyJson } from "#api/meta/json.ts";
import type { WatchEvent, WatchEventType } from "#api/meta/object.ts";
import type { Change, StoredObject } from "../../store/objects.ts";
import { withMeta } from "../resources/object-fields.ts";
import type { Selection } from "./selection.ts";

const LINE_END = new TextEncoder().encode("}\n");

/** A frame for one watcher alone. */
export function ownFrame(event: WatchEvent): WatchFrame {
  return { event, parts: () => [Buffer.from(`${stringifyJson(event)}\n`)] };
}

/** A frame for a stored version, built from its cached JSON. */
export function storedFrame(type: WatchEventType, stored: StoredObject): WatchFrame {
  return {
    event: { type, object: stored.object },
    parts: () => [Buffer.from(`{"type":"${type}","object":`), stored.encoded(), LINE_END],
  };
}

/**
 * Maps a change to an event for a watcher with selectors. An object that starts matching is ADDED. One that stops
 * matching is DELETED, with its last matching state and the change's version. Returns `undefined` for no event.
 */
export function selectedEvent(
  change: Change,
  matches: NonNullable<Selection["matches"]>,
  read: (stored: JsonObject) => JsonObject,
): WatchEvent | undefined {
  const object = read(change.stored.object);
  if (change.type !== "MODIFIED") return matches(object) ? { type: change.type, object } : undefined;
  const before = change.previous && read(change.previous.object);
  const matched = before !== undefined && matches(before);
  if (matches(object)) return { type: matched ? "MODIFIED" : "ADDED", object };
  if (!matched) return undefined;
  return { type: "DELETED", object: withMeta(before, { resourceVersion: String(change.stored.revision) }) };
}
