/** Asks the allocators which matches of one group have ended. */
import { AllocatorError, InvalidRequestError, MatchNotFoundError, UnavailableError } from "./errors.ts";
import { type Group, namesOf, type Report, type Target } from "./open-matches.ts";
import { type Body, BY_REASON } from "./response.ts";

const MAX_MATCHES_PER_REQUEST = 500;
const CONCURRENT_REQUESTS = 8;
/** For each round. A lookup can cost a request to the API server. */
const MAX_LOOKUPS = 10;

const chunks = <T>(items: readonly T[], size: number): T[][] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));

/** The response to a check or a lookup. */
interface Reply extends Omit<Body, "ended"> {
  readonly ended?: readonly Body[];
  readonly missing?: readonly string[];
  /** Each is about one entry, or else one cluster. */
  readonly errors?: readonly Partial<Record<"matchUid" | "cluster" | "reason" | "message", string>>[];
}

/** How the loop reaches the allocators. Stadion's `start()` runs the same loop on its own connection. */
export interface Allocators {
  readonly endpoints: readonly Target[];
  /** Every endpoint leads to the same cluster. */
  readonly sameCluster: boolean;
  /** Asks some of `endpoints`, and rejects with an `AllocatorError`. An outage is not retried, because the next round asks again. */
  ask(method: "check" | "get", body: object, endpoints: readonly Target[], signal: AbortSignal): Promise<Body>;
}

export interface CheckContext extends Allocators {
  readonly signal: AbortSignal;
}

export interface CheckResult {
  /** The matches that no cache has. They have not necessarily ended. */
  readonly missing: readonly string[];
  /** The error of each endpoint, if none has responded. */
  readonly failures: readonly AllocatorError[];
}

export class MatchCheck {
  readonly #group: Group;
  readonly #context: CheckContext;
  readonly #onEnd: (matchUid: string, end: Body) => void;
  readonly #report: Report;

  constructor(group: Group, context: CheckContext, onEnd: (matchUid: string, end: Body) => void, report: Report) {
    this.#group = group;
    this.#context = context;
    this.#onEnd = onEnd;
    this.#report = report;
  }

  /** Without matches, it still finds out whether the endpoints accept the call. */
  async run(matchUids: readonly string[]): Promise<CheckResult> {
    const batches = matchUids.length > 0 ? chunks(matchUids, MAX_MATCHES_PER_REQUEST) : [[]];
    const all: CheckResult[] = [];
    for (const wave of chunks(batches, CONCURRENT_REQUESTS))
      all.push(...(await Promise.all(wave.map((batch) => this.#checkBatch(batch)))));
    const hasFailed = all.every(({ failures }) => failures.length > 0);
    return { missing: all.flatMap(({ missing }) => missing), failures: (hasFailed && all[0]?.failures) || [] };
  }

  /** Asks about some missing matches one by one, because only that call may conclude from absence. A random choice starves none. */
  async lookUp(missing: readonly string[]): Promise<void> {
    const left = [...missing];
    const take = (): string[] => left.splice(Math.floor(Math.random() * left.length), 1);
    await Promise.all(Array.from({ length: MAX_LOOKUPS }, take).flatMap((one) => one.map((each) => this.#get(each))));
  }

  /** The endpoints whose clusters may have the matches. Only they can say that one is missing. */
  get #homes(): readonly Target[] {
    const { home } = this.#group;
    return home && !this.#context.sameCluster ? [home] : this.#context.endpoints;
  }

  /** While the home fails, another URL may still lead to the matches, and an end is true whoever reports it. */
  async #checkBatch(matchUids: readonly string[]): Promise<CheckResult> {
    const { endpoints, sameCluster } = this.#context;
    const { home, place } = this.#group;
    const homes = this.#homes;
    const rank = (each: Target): number => 2 * Number(each.isDown) + Number(each !== home);
    const failures: AllocatorError[] = [];
    const problems: AllocatorError[] = [];
    let missing: readonly string[] | undefined;
    for (const endpoint of [...endpoints].sort((a, b) => rank(a) - rank(b))) {
      const outcome = await this.#ask(endpoint, matchUids);
      if (outcome instanceof AllocatorError) failures.push(outcome);
      if (!homes.includes(endpoint)) continue;
      if (outcome instanceof AllocatorError) {
        problems.push(outcome);
        continue;
      }
      const here = new Set(outcome.missing);
      missing = (missing ?? matchUids).filter((each) => here.has(each));
      if (sameCluster || home) break;
    }
    // A replica stands in for the others, and a region need not be known at every URL.
    const doubts = problems.filter(({ reason }) => !missing || !(sameCluster || reason === "UNKNOWN_REGION"));
    for (const error of doubts) this.#report(error, namesOf(place));
    return {
      missing: (doubts.length === 0 && missing) || [],
      failures: failures.length === endpoints.length ? failures : [],
    };
  }

  /** Passes on the ends and the problems that the response names. */
  async #ask(endpoint: Target, matchUids: readonly string[]): Promise<Reply | AllocatorError> {
    const { place, matches } = this.#group;
    // An ordinary object would get a new hidden class for each key, which is slower than the rest of a round.
    const names: Record<string, string | undefined> = Object.create(null);
    for (const each of matchUids) names[each] = matches.get(each)?.name;
    const request = { namespace: place.namespace, region: place.region, source: place.source, matches: names };
    const outcome = await this.#call("check", request, [endpoint]);
    if (outcome instanceof AllocatorError) return outcome;
    for (const end of outcome.ended ?? []) this.#onEnd(end.matchUid ?? "", end);
    if (!this.#homes.includes(endpoint)) return outcome;
    for (const { matchUid, cluster, reason, message = "" } of outcome.errors ?? []) {
      const kind = BY_REASON.get(reason) ?? UnavailableError;
      const error = new kind(message, { reason, endpoint: endpoint.url, cluster: cluster || undefined });
      if (reason === "UNKNOWN_REGION") return error;
      if (matchUid) this.#reportMatch(error, matchUid);
      else this.#report(error, namesOf(place));
    }
    return outcome;
  }

  /** The request has no match ID, because that would follow a replacement. */
  async #get(matchUid: string): Promise<void> {
    const { place, matches } = this.#group;
    const gameServerName = matches.get(matchUid)?.name;
    const request = { namespace: place.namespace, region: place.region, gameServerName, matchUid };
    const outcome = await this.#call("get", request, this.#homes);
    if (outcome instanceof MatchNotFoundError)
      this.#onEnd(matchUid, { outcome: "Unknown", endReason: "Unknown", stopResult: "Unknown" });
    else if (outcome instanceof InvalidRequestError) this.#reportMatch(outcome, matchUid);
    else if (outcome instanceof AllocatorError) this.#report(outcome, namesOf(place));
    // Without an outcome, the end is not final yet.
    else if (outcome.state === "Ended" && outcome.outcome) this.#onEnd(matchUid, outcome as Body);
  }

  #reportMatch(error: AllocatorError, matchUid: string): void {
    for (const result of this.#group.matches.get(matchUid)?.results ?? []) this.#report(error, namesOf(result));
  }

  async #call(method: "check" | "get", body: object, endpoints: readonly Target[]): Promise<Reply | AllocatorError> {
    try {
      return (await this.#context.ask(method, body, endpoints, this.#context.signal)) as Reply;
    } catch (error) {
      if (error instanceof AllocatorError) return error;
      throw error;
    }
  }
}
