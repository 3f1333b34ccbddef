import type { Group } from "./open-matches.ts";
import type { Body } from "./response.ts";
import type { MatchName } from "./types.ts";

/** The end of one result. */
export interface End {
  readonly place: Group["place"];
  readonly result: MatchName;
  readonly name: string;
  readonly matchUid: string;
  /** As the allocator gave it. */
  readonly body: Body;
}

/**
 * Owns the ends of the matches that the backend names. A match's first end wins, so an outcome never changes.
 * An end is forgotten with the first round that does not name its match.
 */
export class KnownEnds {
  #groups: ReadonlyMap<string, Group> = new Map();
  /** By group and `matchUid`. */
  readonly #ends = new Map<string, Map<string, Body>>();

  /** Starts a round with these results. */
  prune(groups: ReadonlyMap<string, Group>): void {
    this.#groups = groups;
    for (const [key, ends] of this.#ends) {
      for (const matchUid of ends.keys()) if (!groups.get(key)?.matches.has(matchUid)) ends.delete(matchUid);
      if (ends.size === 0) this.#ends.delete(key);
    }
  }

  /** The matches that still need a check. */
  unknownIn({ key, matches }: Group): string[] {
    const ends = this.#ends.get(key);
    return [...matches.keys()].filter((each) => !ends?.has(each));
  }

  /** Returns the end of each of the match's results. Returns none if the match has an end, or is not named. */
  add(key: string, matchUid: string, end: Body): End[] {
    const group = this.#groups.get(key);
    const ends = this.#ends.get(key) ?? new Map<string, Body>();
    if (!group?.matches.has(matchUid) || ends.has(matchUid)) return [];
    this.#ends.set(key, ends.set(matchUid, end));
    return toEnds(group, matchUid, end);
  }

  *all(): Generator<End> {
    for (const group of this.#groups.values())
      for (const [matchUid, end] of this.#ends.get(group.key) ?? []) yield* toEnds(group, matchUid, end);
  }
}

function toEnds({ place, matches }: Group, matchUid: string, body: Body): End[] {
  const { name = "", results = [] } = matches.get(matchUid) ?? {};
  return results.map((result) => ({ place, result, name, matchUid, body }));
}
