/** The list snapshots behind continue tokens. */
import { LRUCache } from "lru-cache";
import { badRequest } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import type { StoredObject } from "../../store/objects.ts";
import { expired } from "./versions.ts";

/** A continue token expires after this time, as in Kubernetes. */
const LIFETIME_MS = 5 * 60_000;
/** The size of the LRU cache of snapshots. Each is an array of shared objects. */
const MAX_SNAPSHOTS = 128;

/** The rest of a list as it was at its first page. */
export interface Snapshot {
  readonly items: readonly StoredObject[];
  readonly revision: number;
  /** Identifies the query. Later pages must use the same one. */
  readonly scope: string;
}

interface Kept extends Snapshot {
  readonly deadline: number;
}

export class Snapshots {
  readonly #clock: Clock;
  readonly #newId: () => string;
  readonly #kept = new LRUCache<string, Kept>({ max: MAX_SNAPSHOTS });

  constructor(clock: Clock, newId: () => string) {
    this.#clock = clock;
    this.#newId = newId;
  }

  /** Stores a snapshot and returns the token for the page at `position`. `token` is the previous page's. */
  keep(snapshot: Snapshot, position: number, token?: string): string {
    const id = token ? idOf(token) : this.#newId();
    this.#kept.set(id, { ...snapshot, deadline: this.#clock.monotonic() + LIFETIME_MS });
    for (const [each, { deadline }] of [...this.#kept.entries()])
      if (deadline <= this.#clock.monotonic()) this.#kept.delete(each);
    return Buffer.from(JSON.stringify([id, position])).toString("base64url");
  }

  /**
   * Resolves a token to its snapshot and position. Throws Expired if the snapshot is gone, or BadRequest if the token
   * is not for this list.
   */
  resume(token: string, scope: string): { readonly snapshot: Snapshot; readonly position: number } {
    const [id, position] = parseToken(token);
    const kept = this.#kept.peek(id);
    if (!kept || kept.deadline <= this.#clock.monotonic())
      throw expired(
        "The provided continue parameter is too old to display a consistent list result. Start a new list without the continue parameter.",
      );
    if (kept.scope !== scope || position > kept.items.length)
      throw badRequest("invalid continue token: it belongs to another list");
    return { snapshot: kept, position };
  }
}

const idOf = (token: string): string => parseToken(token)[0];

function parseToken(token: string): readonly [id: string, position: number] {
  try {
    const value: unknown = JSON.parse(Buffer.from(token, "base64url").toString("utf8"));
    if (Array.isArray(value) && typeof value[0] === "string" && Number.isSafeInteger(value[1]) && value[1] >= 0)
      return [value[0], value[1]];
  } catch {
    // Fall through to the error below.
  }
  throw badRequest("invalid continue token: continue key is not valid");
}
