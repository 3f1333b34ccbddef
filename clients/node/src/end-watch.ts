/** The loop of `endedMatches`. */
import { setMaxListeners } from "node:events";
import { type End, KnownEnds } from "./known-ends.ts";
import { type Allocators, type CheckContext, MatchCheck } from "./match-check.ts";
import { type Group, groupOf, type Report, toGroups } from "./open-matches.ts";
import { Refusals } from "./refusals.ts";
import { ReportThrottle } from "./report-throttle.ts";
import type { Body } from "./response.ts";
import type { EndedMatchesOptions, MatchName, OpenMatches } from "./types.ts";

const ROUND_MS = 500;

/** What the loop has yet to pass on. With one thread, a finished check or lookup needs no event. */
type WatchEvent =
  | { readonly kind: "End"; readonly key: string; readonly matchUid: string; readonly end: Body }
  | { readonly kind: "Problem"; readonly error: Error; readonly about: MatchName }
  | { readonly kind: "Fatal"; readonly error: unknown };

type WatchOptions = EndedMatchesOptions & { readonly timeoutMs: number };

const warn = (error: Error, about: MatchName): void =>
  process.emitWarning(`endedMatches cannot check ${JSON.stringify(about)}: ${error.message}`, {
    code: "STADION_MATCHES_UNCHECKED",
  });

/**
 * Owns the rounds of one loop, and its checks and lookups. These run in the background, so that one silent region delays
 * no other's ends. A group has at most one check and one set of lookups at a time.
 * A failure keeps its results open, and goes to `onError`. Only `Refusals` or an unexpected error makes the loop throw.
 */
export class EndWatch {
  readonly #open: OpenMatches;
  readonly #namespace: string;
  readonly #context: CheckContext;
  readonly #timeoutMs: number;
  readonly #signal: AbortSignal | undefined;
  readonly #onError: NonNullable<EndedMatchesOptions["onError"]>;
  readonly #stopped = new AbortController();
  readonly #ends = new KnownEnds();
  readonly #refusals: Refusals;
  readonly #throttle = new ReportThrottle(performance.now());
  /** The groups that have a check in progress, and those that have lookups. */
  readonly #checking = new Set<string>();
  readonly #lookingUp = new Set<string>();
  readonly #events: WatchEvent[] = [];
  #wake = (): void => {};

  constructor(open: OpenMatches, namespace: string, allocators: Allocators, options: WatchOptions) {
    this.#open = open;
    this.#namespace = namespace;
    this.#refusals = new Refusals(namespace);
    this.#context = { ...allocators, signal: this.#stopped.signal };
    this.#timeoutMs = options.timeoutMs;
    this.#signal = options.signal;
    this.#onError = options.onError ?? warn;
    setMaxListeners(0, this.#stopped.signal);
  }

  async *run(): AsyncGenerator<End, void, undefined> {
    const stop = (): void => this.stop();
    this.#signal?.addEventListener("abort", stop);
    try {
      while (this.#goesOn()) {
        const roundEnd = performance.now() + ROUND_MS;
        const groups = await this.#readGroups();
        if (!this.#goesOn()) return;
        this.#startRound(groups);
        for (const end of this.#ends.all()) if (this.#goesOn()) yield end;
        do {
          for (const end of this.#takeEvents()) if (this.#goesOn()) yield end;
          // A caller that blocks the event loop for a whole round must not starve the checks.
          await this.#waitUntil(Math.max(roundEnd, performance.now() + ROUND_MS / 10), () => this.#events.length > 0);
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

  #tell(event: WatchEvent): void {
    this.#events.push(event);
    this.#wake();
  }

  readonly #report: Report = (cause, about) => {
    const error = cause instanceof Error ? cause : new Error(String(cause), { cause });
    if (this.#throttle.admits(error, about, performance.now())) this.#tell({ kind: "Problem", error, about });
  };

  /** A call of `open` that fails or hangs names no match. */
  async #readGroups(): Promise<Map<string, Group>> {
    const [{ endpoints }, timeoutMs] = [this.#context, this.#timeoutMs];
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

  #startRound(groups: ReadonlyMap<string, Group>): void {
    this.#ends.prune(groups);
    this.#refusals.prune(new Set([...groups.values()].map(({ place }) => place.namespace)));
    for (const group of groups.values()) {
      const unknown = this.#ends.unknownIn(group);
      if (unknown.length > 0) this.#startCheck(group, unknown);
    }
    const failure = this.#refusals.failure();
    if (failure) throw failure;
    if (this.#refusals.needsOwnCheck())
      this.#startCheck(groupOf({ endpoint: "", namespace: this.#namespace, region: "", source: "" }, []), []);
  }

  #startCheck(group: Group, matchUids: readonly string[]): void {
    const { key, place } = group;
    const onEnd = (matchUid: string, end: Body): void => this.#tell({ kind: "End", key, matchUid, end });
    const check = new MatchCheck(group, this.#context, onEnd, this.#report);
    this.#start(this.#checking, key, async () => {
      const { missing, failures } = await check.run(matchUids);
      if (missing.length > 0) this.#start(this.#lookingUp, key, () => check.lookUp(missing));
      this.#refusals.record(place.namespace, failures, performance.now());
    });
  }

  /** Runs the work in the background, unless that of an earlier round still runs. */
  #start(running: Set<string>, key: string, work: () => Promise<void>): void {
    if (running.has(key)) return;
    running.add(key);
    work()
      .catch((error: unknown) => this.#tell({ kind: "Fatal", error }))
      .finally(() => running.delete(key));
  }

  /** Calls `onError`, and gives the ends that are new. */
  *#takeEvents(): Generator<End> {
    for (const event of this.#events.splice(0)) {
      if (!this.#goesOn()) return;
      if (event.kind === "Fatal") throw event.error;
      if (event.kind === "Problem") this.#onError(event.error, event.about);
      else yield* this.#ends.add(event.key, event.matchUid, event.end);
    }
  }
}
