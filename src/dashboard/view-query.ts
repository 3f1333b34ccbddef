/** What a page asks to see. */

import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { Event } from "#api/core/event.ts";
import type { ControllerRevision } from "#api/core/resources.ts";
import { OUTCOMES } from "#api/endings/end-reason.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isDns1123Subdomain } from "#api/meta/names.ts";
import { badRequest } from "#api/meta/status.ts";
import type { ImageMap } from "#api/stadion/image-map.ts";
import type { Source } from "#diagnosis/watch/source.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import { HOUR_MS } from "./match-protocol.ts";
import type { Ref } from "./protocol.ts";
import { Search } from "./search.ts";

export const VIEWS = [
  "overview",
  "fleets",
  "fleet",
  "matches",
  "match",
  "servers",
  "ended",
  "server",
  "allocate",
] as const;
/** The longest search, which is enough for any world's name or match ID. */
const MAX_SEARCH_LENGTH = 1024;

/** Empty strings mean no filter. */
export interface ViewQuery {
  readonly view: (typeof VIEWS)[number];
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly fleet: string;
  readonly node: string;
  readonly phase: string;
  readonly search: Search;
  readonly outcome: string;
  /** `Failed` selects the matches whose stop failed. */
  readonly stop: string;
  /** Selects the matches that ended in this many milliseconds before now. */
  readonly sinceMs: number | undefined;
  /** Selects those that ended in the hour that starts at this time. */
  readonly hour: number | undefined;
  /** The column to sort by. For servers, `memory` or `cpu`. For matches, `wait` or `load`. */
  readonly sort: string;
  /** The UID of the running match, or of the ended server, whose parameters are shown with their values. */
  readonly reveal?: string;
  readonly page: number;
}

/** What the caches lack. A call may start a watch that lasts as long as the page is open. */
export interface Readers {
  /** The events of one object. */
  readonly eventsOf: (uid: string) => readonly Event[];
  /** The revisions with a fleet's label, or with any fleet's. */
  readonly historyOf: (fleet?: Fleet) => Source<ControllerRevision>;
  /** The local cluster's image mappings. */
  readonly images?: (() => ImageMap) | undefined;
}

export interface ViewContext extends Readers {
  readonly cache: ClusterCache;
  readonly query: ViewQuery;
  readonly now: number;
  /** Only the local cluster serves the logs of ended servers. */
  readonly isLocal: boolean;
  readonly commandPrefix: string;
}

/** Names become segments of API paths, so anything else is rejected with BadRequest. */
export function requireName(field: string, value: unknown): string {
  if (typeof value === "string" && isDns1123Subdomain(value).length === 0) return value;
  throw badRequest(
    `${field} must be a Kubernetes name (lower-case letters, digits, "-" and "."), found "${value ?? ""}"`,
  );
}

export const targetOf = ({ namespace, name, uid }: JsonObject): Ref => ({
  namespace: requireName("namespace", namespace),
  name: requireName("name", name),
  uid: requireName("uid", uid),
});

export function parseViewQuery(parameters: URLSearchParams): ViewQuery {
  const text = (name: string): string => parameters.get(name) ?? "";
  const view = VIEWS.find((each) => each === text("view"));
  if (!view) throw badRequest(`view must be one of ${VIEWS.join(", ")}, found "${text("view")}"`);
  if (text("q").length > MAX_SEARCH_LENGTH)
    throw badRequest(`the search must have at most ${MAX_SEARCH_LENGTH} characters, found ${text("q").length}`);
  const name = (field: string): string =>
    view === "fleet" || view === "match" || view === "server" || text(field) ? requireName(field, text(field)) : "";
  const choice = (field: string, values: readonly string[]): string => {
    if (!text(field) || values.includes(text(field))) return text(field);
    throw badRequest(`${field} must be one of ${values.join(", ")}, found "${text(field)}"`);
  };
  const number = (field: string, unit: number): number | undefined => {
    if (!text(field)) return undefined;
    if (/^[1-9]\d{0,13}$/.test(text(field))) return Number(text(field)) * unit;
    throw badRequest(`${field} must be a positive whole number of at most 14 digits, found "${text(field)}"`);
  };
  return {
    view,
    namespace: name("namespace"),
    name: name("name"),
    uid: text("uid"),
    fleet: text("fleet"),
    node: text("node"),
    phase: text("state"),
    search: new Search(text("q")),
    outcome: choice("outcome", OUTCOMES),
    stop: choice("stop", ["Failed"]),
    sinceMs: number("hours", HOUR_MS),
    hour: number("hour", 1),
    sort: choice("sort", ["memory", "cpu", "wait", "load"]),
    reveal: text("reveal"),
    page: Number.parseInt(text("page"), 10) || 1,
  };
}
