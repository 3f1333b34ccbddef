/** The loop of `endedMatches`. It runs in the caller's process. */
import { setTimeout as sleep } from "node:timers/promises";
import { StadionError } from "#operations/errors.ts";
import type { EndedMatch, EndedMatchesOptions, Match, MatchOptions, OpenMatch, OpenMatches } from "./match-types.ts";

const ROUND_MS = 500;
const MAX_CHECKED = 500;
/** For each round and group. A lookup can cost a request to the API server. */
const MAX_LOOKUPS = 10;

interface Host {
  readonly isRunning: boolean;
  call<T>(method: "callMatches", params: { call: string; options: object }): Promise<T>;
}

type Names = Required<Omit<OpenMatch, "metadata">>;
type Report = (error: unknown, about: MatchOptions) => void;

interface CheckResponse {
  readonly ended: readonly Match[];
  readonly missing: readonly string[];
  readonly errors: readonly Record<"matchUid" | "reason" | "message", string>[];
}

/** An ended match that no allocator remembers. */
export const FORGOTTEN: Match = {
  ...{ state: "Ended", outcome: "Unknown", endReason: "Unknown", endCause: "Unknown", endedBy: "" },
  ...{
    matchId: "",
    matchIdLabels: [],
    world: "",
    fleet: "",
    gameServerName: "",
    matchUid: "",
    region: "",
    nodeName: "",
  },
  ...{ address: "", addresses: [], ports: [], labels: {}, annotations: {}, counters: {}, lists: {} },
  ...{ shared: false, draining: false, startedAt: "", lastAllocatedAt: "", endedAt: "", endedAtExact: false },
  ...{ stopResult: "Unknown", stopFailure: "", stopExitCode: 0, stopSecondsLeft: 0 },
};

export async function* endedMatches(
  host: Host,
  open: OpenMatches,
  options: EndedMatchesOptions = {},
): AsyncGenerator<EndedMatch> {
  const { signal, onError, ...unknown } = options;
  if (typeof open !== "function")
    throw new StadionError("Usage", "endedMatches() needs a function that returns the open matches");
  const [name] = Object.keys(unknown);
  if (name) throw new StadionError("Usage", `options.${name} is not an option; the options are signal, onError`);
  const report: Report = (error, about) => {
    if (host.isRunning) onError?.(error instanceof Error ? error : new Error(String(error)), about);
  };
  while (host.isRunning) {
    signal?.throwIfAborted();
    const roundEnd = performance.now() + ROUND_MS;
    const groups = await readGroups(open, report);
    for (const ends of await Promise.all(groups.map((group) => endsOf(host, group, report))))
      for (const end of ends) {
        signal?.throwIfAborted();
        yield end;
      }
    // The next round throws the signal's own reason.
    await sleep(Math.max(0, roundEnd - performance.now()), undefined, { signal }).catch(() => {});
  }
}

/** The open matches that can be checked, by namespace, region and source. */
async function readGroups(open: OpenMatches, report: Report): Promise<Names[][]> {
  let results: OpenMatch[] = [];
  try {
    results = [...(await open())];
  } catch (error) {
    report(error, {});
  }
  const groups = new Map<string, Names[]>();
  for (const names of results.map(namesOf)) {
    const key = `${names.namespace}/${names.region}/${names.source}`;
    if (!names.gameServerName || !names.matchUid)
      report(new StadionError("Usage", "the result has no server or matchUid: allocate with a matchId"), names);
    else if (groups.has(key)) groups.get(key)?.push(names);
    else groups.set(key, [names]);
  }
  return [...groups.values()];
}

function namesOf(result: OpenMatch | undefined): Names {
  const annotations = result?.metadata?.annotations;
  const text = (value: unknown): string => (typeof value === "string" ? value : "");
  return {
    namespace: text(result?.namespace) || "default",
    region: text(result?.region),
    source: text(result?.source),
    gameServerName: text(result?.gameServerName),
    matchUid: text(result?.matchUid ?? annotations?.["stadion.dev/match-id"]),
    matchId: text(result?.matchId ?? annotations?.match),
  };
}

/** One end for each result whose match has ended. Rooms on a shared server have the same UID. */
async function endsOf(host: Host, group: readonly Names[], report: Report): Promise<EndedMatch[]> {
  const { namespace, region, source } = group[0] as Names;
  const scope = { namespace, ...(region && { region }) };
  const call = <T>(name: string, options: object): Promise<T> =>
    host.call("callMatches", { call: name, options: { ...scope, ...options } });
  const servers = new Map(group.map(({ matchUid, gameServerName }) => [matchUid, gameServerName]));
  const [unchecked, missing, ends] = [[...servers], [] as string[], new Map<string, Match>()];
  while (unchecked.length > 0) {
    const matches = Object.fromEntries(unchecked.splice(0, MAX_CHECKED));
    const response = await call<CheckResponse>("checkMatches", { matches, source }).catch((error) =>
      report(error, scope),
    );
    if (!response) continue;
    for (const end of response.ended) ends.set(end.matchUid, end);
    missing.push(...response.missing);
    for (const { matchUid, reason, message } of response.errors)
      report(
        new StadionError("Refused", message, { reason }),
        group.find((each) => each.matchUid === matchUid) ?? scope,
      );
  }
  // Only getMatch may conclude from absence. A random choice starves no match.
  for (let count = 0; count < MAX_LOOKUPS && missing.length > 0; count++) {
    const [matchUid = ""] = missing.splice(Math.floor(Math.random() * missing.length), 1);
    const names = { gameServerName: servers.get(matchUid), matchUid };
    const match = await call<Match>("getMatch", names).catch((error: StadionError) =>
      error.reason === "MATCH_NOT_FOUND" ? FORGOTTEN : report(error, { ...scope, ...names }),
    );
    if (match?.outcome) ends.set(matchUid, match);
  }
  return group.flatMap(({ source: _, ...names }) => {
    const end = ends.get(names.matchUid);
    return end ? [{ ...end, ...names, region: names.region || end.region } as EndedMatch] : [];
  });
}
