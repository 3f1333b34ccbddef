/** Runs the Node.js client's loop of `endedMatches` in the caller's process, on the connection to the host process. */
import { StadionError } from "#operations/errors.ts";
import { EndWatch } from "../../clients/node/src/end-watch.ts";
import { AllocatorError, InvalidRequestError, UnavailableError } from "../../clients/node/src/errors.ts";
import type { Allocators } from "../../clients/node/src/match-check.ts";
import { type Body, BY_REASON } from "../../clients/node/src/response.ts";
import type { MatchName } from "../../clients/node/src/types.ts";
import type { EndedMatch, EndedMatchesOptions, Match, OpenMatch, OpenMatches } from "./match-types.ts";

/** `open` has no time limit of its own here. */
const OPEN_TIMEOUT_MS = 86_400_000;

interface Host {
  /** Aborts when the cluster stops. */
  readonly stopped: AbortSignal;
  call<T>(method: "callMatches", params: { call: string; options: object }): Promise<T>;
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
  if (host.stopped.aborted) return;
  const watch = new EndWatch(async () => Array.from(await open(), namesOf), "default", allocatorsOf(host), {
    signal,
    timeoutMs: OPEN_TIMEOUT_MS,
    onError: (error, { name, ...about }) =>
      onError?.(toLibraryError(error), { ...about, ...(name && { gameServerName: name }) }),
  });
  const stop = (): void => watch.stop();
  host.stopped.addEventListener("abort", stop);
  try {
    for await (const { place, result, name: gameServerName, matchUid, body } of watch.run()) {
      const names = { namespace: place.namespace, gameServerName, matchUid, matchId: result.matchId };
      const end = { ...FORGOTTEN, ...(body as Partial<Match>) };
      yield { ...end, ...names, region: place.region || end.region } as EndedMatch;
    }
  } finally {
    host.stopped.removeEventListener("abort", stop);
  }
}

const allocatorsOf = (host: Host): Allocators => ({
  endpoints: [{ url: "", isDown: false }],
  sameCluster: true,
  ask(method, body) {
    // The host refuses an empty name.
    const options = Object.fromEntries(Object.entries(body).filter(([, value]) => value));
    return host
      .call<Body>("callMatches", { call: method === "check" ? "checkMatches" : "getMatch", options })
      .catch(({ message, reason }: StadionError) => {
        throw new (BY_REASON.get(reason) ?? UnavailableError)(message, { reason });
      });
  },
});

/** An error of `open` is the caller's own, and stays as it is. */
function toLibraryError(error: Error): Error {
  if (!(error instanceof AllocatorError)) return error;
  const isMisuse = error instanceof InvalidRequestError && !error.reason;
  return isMisuse
    ? new StadionError("Usage", "the result has no valid server or matchUid: allocate with a matchId")
    : new StadionError("Refused", error.message, { reason: error.reason });
}

function namesOf(result: OpenMatch | undefined): MatchName {
  const annotations = result?.metadata?.annotations;
  const text = (value: unknown): string => (typeof value === "string" ? value : "");
  return {
    namespace: text(result?.namespace) || "default",
    region: text(result?.region),
    source: text(result?.source),
    name: text(result?.gameServerName),
    matchUid: text(result?.matchUid ?? annotations?.["stadion.dev/match-id"]),
    matchId: text(result?.matchId ?? annotations?.match),
  };
}
