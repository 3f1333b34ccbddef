/** Watches: initial state, changes, bookmarks, and their end. */
import type { WatchFrame } from "#api/meta/exchange.ts";
import { forbidden, invalid } from "#api/meta/field.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { WatchEvent } from "#api/meta/object.ts";
import { invalidObject, type StatusError } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import { type Change, type Objects, RevisionExpired, type StoredObject } from "../../store/objects.ts";
import { booleanParameter, integerParameter } from "../request/options.ts";
import { keyOf, type ServedResource } from "../resources/served-resource.ts";
import { ownFrame, selectedEvent, storedFrame } from "./frames.ts";
import { selectStored } from "./list.ts";
import { type Selection, selectionOf } from "./selection.ts";
import { expired, tooLarge, wantedVersion } from "./versions.ts";
import { WatchInbox, type WatchInboxOptions } from "./watch-inbox.ts";

const BOOKMARK_EVERY_MS = 60_000;
/** A watch without a timeout ends after a random 30 to 60 minutes, to spread out reconnections. */
const DEFAULT_SECONDS = 30 * 60;
/** Initial objects per batch. The event loop runs between batches. */
const INITIAL_BATCH = 250;

export interface Watching {
  readonly objects: Objects;
  readonly clock: Clock;
  readonly random: () => number;
}

/** Renders events for a watcher: `event` for a change, `bookmark` for a version only. */
export interface EventForm {
  /** Objects are sent as stored, so their encoding can be shared. */
  readonly plain: boolean;
  readonly read: (stored: JsonObject) => JsonObject;
  readonly event: (event: WatchEvent) => WatchEvent;
  readonly bookmark: (revision: number, endsInitial: boolean) => JsonObject;
}

/** Opens a watch: from now on nothing is missed. Throws BadRequest or Invalid; a version that is too old or too large is an ERROR event. */
export function openWatch(
  watching: Watching,
  resource: ServedResource,
  namespace: string | undefined,
  query: URLSearchParams,
  form: EventForm,
  signal: AbortSignal,
): AsyncIterable<readonly WatchFrame[]> {
  const { objects, clock, random } = watching;
  const selection = selectionOf(resource, query);
  const bookmarks = booleanParameter(query, "allowWatchBookmarks");
  const initial = wantsInitial(query, bookmarks);
  const wanted = wantedVersion(query);
  const seconds = integerParameter(query, "timeoutSeconds") || DEFAULT_SECONDS * (1 + random());
  const revision = objects.revision(resource.collection);
  // No replica can be ahead of this store, so the version is that of a store that has been replaced.
  if (wanted && wanted.revision > revision) return refusal(tooLarge(wanted.revision, revision));
  const fromState = initial ?? !wanted?.revision;
  const place = resource.definition.namespaced ? (namespace ?? selection.namespace) : undefined;
  const pinned = selection.name !== undefined && (place !== undefined || !resource.definition.namespaced);

  let source: AsyncIterator<readonly Change[]>;
  try {
    const changes = objects.watch(resource.collection, {
      since: fromState ? revision : (wanted?.revision ?? revision),
      namespace: pinned ? undefined : place,
      key: pinned ? keyOf(place, selection.name as string) : undefined,
      signal,
    });
    source = changes[Symbol.asyncIterator]();
  } catch (error) {
    if (!(error instanceof RevisionExpired)) throw error;
    return refusal(expired(`too old resource version: ${wanted?.revision ?? 0} (${revision})`));
  }
  return framesOf({
    state: fromState ? selectStored(objects, resource, namespace, selection) : [],
    endBookmark: initial === true ? form.bookmark(revision, true) : undefined,
    revision: fromState ? revision : (wanted?.revision ?? revision),
    toFrame: frameMaker(selection, form),
    form,
    inbox: {
      source,
      current: () => objects.revision(resource.collection),
      clock,
      timeoutMs: seconds * 1000,
      bookmarkEveryMs: bookmarks ? BOOKMARK_EVERY_MS : undefined,
    },
  });
}

/** Returns `undefined` if the client did not specify it. */
function wantsInitial(query: URLSearchParams, bookmarks: boolean): boolean | undefined {
  if (!query.has("sendInitialEvents")) return undefined;
  const initial = booleanParameter(query, "sendInitialEvents");
  const refuse = (field: string, why: string) =>
    invalidObject("meta.k8s.io", "ListOptions", "", [forbidden(field, why)]);
  if (query.get("resourceVersionMatch") !== "NotOlderThan")
    throw refuse("resourceVersionMatch", "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan");
  if (initial && !bookmarks)
    throw invalidObject("meta.k8s.io", "ListOptions", "", [
      invalid("sendInitialEvents", true, "sendInitialEvents requires setting allowWatchBookmarks to true"),
    ]);
  return initial;
}

function frameMaker({ matches }: Selection, form: EventForm) {
  const { plain, read, event } = form;
  return {
    ofState: (stored: StoredObject): WatchFrame =>
      plain ? storedFrame("ADDED", stored) : ownFrame(event({ type: "ADDED", object: read(stored.object) })),
    ofChange: (change: Change): WatchFrame | undefined => {
      if (plain && !matches) return storedFrame(change.type, change.stored);
      const seen = selectedEvent(change, matches ?? (() => true), read);
      if (!seen) return undefined;
      return plain && seen.object === change.stored.object
        ? storedFrame(seen.type, change.stored)
        : ownFrame(event(seen));
    },
  };
}

interface Stream {
  readonly state: readonly StoredObject[];
  readonly endBookmark: JsonObject | undefined;
  /** Everything up to here is known to the client once `state` is sent. */
  readonly revision: number;
  readonly toFrame: ReturnType<typeof frameMaker>;
  readonly form: EventForm;
  readonly inbox: WatchInboxOptions;
}

async function* framesOf(stream: Stream): AsyncGenerator<readonly WatchFrame[]> {
  const { state, endBookmark, toFrame, form } = stream;
  const bookmark = (object: JsonObject) => [ownFrame({ type: "BOOKMARK", object })];
  const inbox = new WatchInbox(stream.inbox);
  let seen = stream.revision;
  try {
    for (let at = 0; at < state.length; at += INITIAL_BATCH)
      yield state.slice(at, at + INITIAL_BATCH).map(toFrame.ofState);
    if (endBookmark) yield bookmark(endBookmark);
    for (let item = await inbox.next(); item; item = await inbox.next()) {
      if (item.type === "bookmark") {
        seen = Math.max(seen, item.passed);
        yield bookmark(form.bookmark(seen, false));
        continue;
      }
      seen = item.changes.at(-1)?.stored.revision ?? seen;
      const frames = item.changes.map(toFrame.ofChange).filter((frame) => frame !== undefined);
      if (frames.length > 0) yield frames;
    }
  } catch (error) {
    if (!(error instanceof RevisionExpired)) throw error;
    yield [errorFrame(expired(error.message))];
  } finally {
    inbox.close();
  }
}

async function* refusal(error: StatusError): AsyncGenerator<readonly WatchFrame[]> {
  yield [errorFrame(error)];
}

function errorFrame({ status }: StatusError): WatchFrame {
  return ownFrame({ type: "ERROR", object: status as unknown as JsonObject });
}
