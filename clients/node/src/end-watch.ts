/** The loop of `endedMatches`. Checks run in the background, so that one silent region delays no other's ends. */
import { setMaxListeners } from "node:events";
import type { CallContext } from "./call.ts";
import { AllocatorError, InvalidRequestError, NotAuthorizedError } from "./errors.ts";
import { MatchCheck } from "./match-check.ts";
import { toMatch } from "./matches.ts";
import { type Group, groupOf, type Report, toGroups } from "./open-matches.ts";
import type { Body } from "./response.ts";
import { RetryBudget } from "./retry-budget.ts";
import type { EndedMatch, EndedMatchesOptions, MatchName, OpenMatches } from "./types.ts";

const ROUND_MS = 500;
/** A problem that lasts is reported again after this time. */
const REPORT_MS = 60_000;
/** One refusal may come from an allocator that is stopping, or from credentials that are being rotated. */
const REFUSED_MS = 1000;
/** Long enough for an upgrade that began with the backend. */
const UNSUPPORTED_MS = 300_000;

type News =
  | { readonly key: string; readonly matchUid: string; readonly end: Body }
  | { readonly error: Error; readonly about: MatchName }
  | { readonly fatal: unknown };

const isRefusal = (error: AllocatorError): boolean => error instanceof NotAuthorizedError;

/** Without a reason, it is from a gateway that does not route the call. */
const lacksCall = (error: AllocatorError): boolean =>
  error instanceof InvalidRequestError && (error.reason ?? "UNSUPPORTED") === "UNSUPPORTED";

const warn = (error: Error, about: MatchName): void =>
  process.emitWarning(`endedMatches cannot check ${JSON.stringify(about)}: ${error.message}`, {
    code: "STADION_MATCHES_UNCHECKED",
  });

export class EndWatch {
  readonly #open: OpenMatches;
  readonly #namespace: string;
  readonly #context: CallContext;
  readonly #signal: AbortSignal | undefined;
  readonly #onError: NonNullable<EndedMatchesOptions["onError"]>;
  readonly #stopped = new AbortController();
  /** The results of this round. */
  #groups = new Map<string, Group>();
  /** The ends of those results, by group and `matchUid`. An end that repeats is not asked for again, so it never changes. */
  #ends = new Map<string, Map<string, Body>>();
  /** The groups that have a check in progress, and those that have lookups. */
  readonly #checking = new Set<string>();
  readonly #lookingUp = new Set<string>();
  /** The namespaces for which every endpoint refuses the call. `error` is set once that has lasted too long. */
  readonly #refused = new Map<string, { readonly since: number; readonly error: AllocatorError | undefined }>();
  readonly #reported = new Set<string>();
  #reportedSince = performance.now();
  /** What the checks have found, and the loop has not passed on yet. */
  #news: News[] = [];
  #wake = (): void => {};

  constructor(open: OpenMatches, namespace: string, context: CallContext, onError: EndedMatchesOptions["onError"]) {
    this.#open = open;
    this.#namespace = namespace;
    // Its retries must not use up those of confirmations.
    this.#context = { ...context, budget: new RetryBudget(), signal: this.#stopped.signal };
    this.#signal = context.signal;
    this.#onError = onError ?? warn;
    setMaxListeners(0, this.#stopped.signal);
  }

  async *run(): AsyncGenerator<EndedMatch, void, undefined> {
    const stop = (): void => this.stop();
    this.#signal?.addEventListener("abort", stop);
    try {
      while (this.#goesOn()) {
        const roundEnd = performance.now() + ROUND_MS;
        await this.#startRound();
        do {
          for (const end of this.#takeNews()) if (this.#goesOn()) yield end;
          // A caller that blocks the event loop for a whole round must not starve the checks.
          await this.#waitUntil(Math.max(roundEnd, performance.now() + ROUND_MS / 10), () => this.#news.length > 0);
        } while (this.#goesOn() && performance.now() < roundEnd);
      }
    } finally {
      this.#signal?.removeEventListener("abort", stop);
      this.stop();
    }
  }

  stop(): void {
    this.#stopped.abort();
    this.#wake();
  }

  #goesOn(): boolean {
    this.#signal?.throwIfAborted();
    return !this.#stopped.signal.aborted;
  }

  async #waitUntil(deadline: number, isDone: () => boolean): Promise<void> {
    while (!isDone() && !this.#stopped.signal.aborted && performance.now() < deadline)
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, Math.ceil(deadline - performance.now()));
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
  }

  #tell(news: News): void {
    this.#news.push(news);
    this.#wake();
  }

  readonly #report: Report = (cause, about) => {
    if (performance.now() - this.#reportedSince >= REPORT_MS) {
      this.#reported.clear();
      this.#reportedSince = performance.now();
    }
    const error = cause instanceof Error ? cause : new Error(String(cause), { cause });
    const kind =
      error instanceof AllocatorError ? [error.name, error.reason, error.endpoint, error.cluster] : error.name;
    const key = JSON.stringify([kind, about]);
    if (this.#reported.has(key)) return;
    this.#reported.add(key);
    this.#tell({ error, about });
  };

  /** A call of `open` that fails or hangs names no match. */
  async #readGroups(): Promise<Map<string, Group>> {
    const { endpoints, timeoutMs } = this.#context;
    let isSettled = false;
    const results = (async () => this.#open())();
    const settle = (): void => {
      isSettled = true;
      this.#wake();
    };
    results.then(settle, settle);
    await this.#waitUntil(performance.now() + timeoutMs, () => isSettled);
    try {
      if (!isSettled) throw new Error(`the open matches were not returned within ${timeoutMs} ms`);
      return toGroups(await results, this.#namespace, endpoints, this.#report);
    } catch (error) {
      this.#report(error, {});
      return new Map();
    }
  }

  async #startRound(): Promise<void> {
    this.#groups = await this.#readGroups();
    if (!this.#goesOn()) return;
    const known = this.#ends;
    this.#ends = new Map();
    const repeats: News[] = [];
    for (const group of this.#groups.values()) {
      const { key, matches } = group;
      const ends = known.get(key);
      for (const [matchUid, end] of ends ?? []) repeats.push({ key, matchUid, end });
      const unknown = [...matches.keys()].filter((each) => !ends?.has(each));
      if (unknown.length > 0) this.#start(this.#checking, key, () => this.#check(group, unknown));
    }
    // A match's first end in a round wins, and a late response may have brought another.
    this.#news = [...repeats, ...this.#news];
    this.#throwIfRefused();
  }

  /** A refusal for one namespace may only mean that a result is wrong, so the client's own must be refused too. */
  #throwIfRefused(): void {
    const named = new Set([...this.#groups.values()].map(({ place }) => place.namespace));
    for (const each of this.#refused.keys())
      if (!named.has(each) && each !== this.#namespace) this.#refused.delete(each);
    if (named.size === 0 || ![...named].every((each) => this.#refused.has(each))) return;
    const errors = [...named, this.#namespace].map((each) => this.#refused.get(each)?.error);
    if (errors.every(Boolean)) throw errors[0];
    if (named.has(this.#namespace)) return;
    const own = groupOf({ endpoint: "", namespace: this.#namespace, region: "", source: "" }, []);
    this.#start(this.#checking, own.key, () => this.#check(own, []));
  }

  /** Runs the work in the background, unless that of an earlier round still runs. */
  #start(running: Set<string>, key: string, work: () => Promise<void>): void {
    if (running.has(key)) return;
    running.add(key);
    work()
      .catch((fatal: unknown) => this.#tell({ fatal }))
      .finally(() => running.delete(key));
  }

  async #check(group: Group, matchUids: readonly string[]): Promise<void> {
    const { key, place } = group;
    const onEnd = (matchUid: string, end: Body): void => this.#tell({ key, matchUid, end });
    const check = new MatchCheck(group, this.#context, onEnd, this.#report);
    const { missing, failures } = await check.run(matchUids);
    if (missing.length > 0) this.#start(this.#lookingUp, key, () => check.lookUp(missing));
    if (failures.length > 0 && failures.every((each) => isRefusal(each) || lacksCall(each))) {
      const since = this.#refused.get(place.namespace)?.since ?? performance.now();
      const isFinal = performance.now() - since >= (failures.every(isRefusal) ? REFUSED_MS : UNSUPPORTED_MS);
      this.#refused.set(place.namespace, { since, error: isFinal ? failures[0] : undefined });
    } else this.#refused.delete(place.namespace);
  }

  /** Calls `onError`, and gives each end of this round's results once. */
  *#takeNews(): Generator<EndedMatch> {
    for (const news of this.#news.splice(0)) {
      if (!this.#goesOn()) return;
      if ("fatal" in news) throw news.fatal;
      if ("error" in news) this.#onError(news.error, news.about);
      else yield* this.#endsOf(news.key, news.matchUid, news.end);
    }
  }

  #endsOf(key: string, matchUid: string, end: Body): EndedMatch[] {
    const group = this.#groups.get(key);
    const match = group?.matches.get(matchUid);
    const ends = this.#ends.get(key) ?? new Map<string, Body>();
    if (!group || !match || ends.has(matchUid)) return [];
    this.#ends.set(key, ends.set(matchUid, end));
    const { namespace, endpoint, region } = group.place;
    const ended = toMatch(end, namespace, endpoint);
    return match.results.map(({ matchId, fleet, world }) => ({
      ...ended,
      state: "Ended",
      outcome: ended.outcome || "Unknown",
      endCause: ended.endCause ?? "",
      name: match.name,
      matchUid,
      matchId: matchId ?? "",
      fleet: fleet || ended.fleet,
      world: world || ended.world,
      region: region || ended.region,
    }));
  }
}
