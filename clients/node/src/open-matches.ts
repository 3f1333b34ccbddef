/** Sorts the results that a backend believes open by where they are checked. */
import { InvalidRequestError } from "./errors.ts";
import { baseOf } from "./transport.ts";
import type { MatchName } from "./types.ts";

/** Longer than any name that an allocator gives. A much longer one could make it refuse the whole request. */
const MAX_NAME_LENGTH = 255;

/** What the loop needs to know of an endpoint. */
export interface Target {
  readonly url: string;
  readonly isDown: boolean;
}

export type Report = (error: unknown, about: MatchName) => void;

/** The results that share an endpoint, a namespace, a region and a source. */
export interface Group {
  readonly key: string;
  readonly place: Readonly<Record<"endpoint" | "namespace" | "region" | "source", string>>;
  /** The endpoint that returned them, if they say so. */
  readonly home: Target | undefined;
  /** By `matchUid`. Rooms on a shared server have the same one. */
  readonly matches: Map<string, { readonly name: string; readonly results: MatchName[] }>;
}

const isName = (value: unknown): value is string =>
  typeof value === "string" && value !== "" && value.length <= MAX_NAME_LENGTH;

/** Only what identifies a result, because the rest has its players' tickets. */
export function namesOf(result: MatchName): MatchName {
  const { endpoint, namespace, region, source, fleet, matchId, world, name, matchUid } = result ?? {};
  const names = Object.entries({ endpoint, namespace, region, source, fleet, matchId, world, name, matchUid });
  return Object.fromEntries(names.filter(([, value]) => value && typeof value === "string"));
}

const keyOf = ({ endpoint, namespace, region, source }: Group["place"]): string =>
  `${endpoint}\n${namespace}\n${region}\n${source}`;

export function groupOf(place: Group["place"], endpoints: readonly Target[]): Group {
  const home = endpoints.find(({ url }) => baseOf(url) === baseOf(place.endpoint));
  return { key: keyOf(place), place, home, matches: new Map() };
}

/** Reports the results that cannot be checked, and leaves them out. */
export function toGroups(
  results: Iterable<MatchName>,
  defaultNamespace: string,
  endpoints: readonly Target[],
  report: Report,
): Map<string, Group> {
  const groups = new Map<string, Group>();
  for (const result of results) {
    const { name, matchUid, matchId } = result ?? {};
    if (!isName(name) || !isName(matchUid)) {
      const message = "the result has no valid name or matchUid: a client in another language may have stored it";
      report(new InvalidRequestError(message), namesOf(result));
      continue;
    }
    const place = {
      endpoint: String(result.endpoint ?? ""),
      namespace: String(result.namespace || defaultNamespace),
      region: String(result.region ?? ""),
      source: String(result.source ?? ""),
    };
    const key = keyOf(place);
    const group = groups.get(key) ?? groupOf(place, endpoints);
    const match = group.matches.get(matchUid) ?? { name, results: [] };
    groups.set(key, group);
    group.matches.set(matchUid, match);
    if (match.name !== name)
      report(new InvalidRequestError(`another result has this matchUid, and the name ${match.name}`), namesOf(result));
    else if (!match.results.some((each) => each.matchId === matchId)) match.results.push(result);
  }
  for (const { key, place, home } of groups.values()) {
    if (home || !place.endpoint) continue;
    // Any other cluster would say that it does not have these matches, although they may be running.
    const message = "the results' endpoint is not a URL of this client: add it, or change it in the results";
    report(new InvalidRequestError(message, { reason: "UNKNOWN_ENDPOINT", endpoint: place.endpoint }), namesOf(place));
    groups.delete(key);
  }
  return groups;
}
