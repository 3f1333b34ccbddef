/** One page of the matches of all clusters. */
import type { CallContext } from "./call.ts";
import { AllocatorError } from "./errors.ts";
import { type Answer, askClusters } from "./match-call.ts";
import { toMatch } from "./matches.ts";
import type { Match, MatchPage } from "./types.ts";

const DEFAULT_PAGE_SIZE = 100;

/** Every cluster lists its matches in this order, and takes any position as a page token. */
const positionOf = ({ name, matchUid }: Match): string => `${name}/${matchUid.split("/", 1)[0]}`;

/** Asks all clusters for the page, and merges their responses. Rejects only if none responds. */
export async function askForPage(
  body: { readonly namespace: string; readonly pageSize?: number | undefined; readonly pageToken?: string | undefined },
  clusters: readonly CallContext[],
): Promise<MatchPage> {
  const question = { method: "list", body, retriesUnavailable: clusters.length === 1 } as const;
  const failures: AllocatorError[] = [];
  const askOne = (context: CallContext): Promise<Answer[]> =>
    askClusters(question, context).catch((error: unknown) => {
      if (!(error instanceof AllocatorError)) throw error;
      failures.push(error);
      return [];
    });
  const pages = (await Promise.all(clusters.map(askOne))).flat();
  if (pages.length === 0) throw failures[0];
  // Beyond the lowest token, a cluster has matches that it has not listed yet.
  const [end = ""] = pages.flatMap((page) => page.body.nextPageToken || []).sort();
  // Clusters with policies also list each other's matches.
  const byPosition = new Map<string, Match>();
  for (const page of pages)
    for (const each of page.body.matches ?? []) {
      const match = toMatch(each, body.namespace, page.endpoint.url);
      const position = positionOf(match);
      if ((!end || position <= end) && !byPosition.has(position)) byPosition.set(position, match);
    }
  const positions = [...byPosition.keys()].sort().slice(0, body.pageSize || DEFAULT_PAGE_SIZE);
  const unreachable = [
    ...pages.flatMap((page) => page.body.unreachable ?? []),
    ...failures.map(({ endpoint = "" }) => endpoint),
  ];
  return {
    matches: positions.flatMap((position) => byPosition.get(position) ?? []),
    nextPageToken: positions.length < byPosition.size ? (positions.at(-1) ?? "") : end,
    unreachable: [...new Set(unreachable)],
  };
}
