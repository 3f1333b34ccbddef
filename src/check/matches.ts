/** Asks for servers, plays on them, and has the judge decide on what the players saw. */
import { lookup } from "node:dns/promises";
import { LRUCache } from "lru-cache";
import { CHECK_MATCH_ANNOTATION, CHECK_PARAMETER, type CheckReply } from "#api/stadion/check.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { type Allocate, type Allocated, AllocationError } from "./allocators.ts";
import type { Context } from "./context.ts";
import { privateRangeOf, whyUnreachable } from "./diagnose.ts";
import { type Entry, type History, judge, type Observation, type Rule, storyOf, type Violation } from "./judge.ts";
import { type Ending, endMatch, MAX_SILENCE_MS, type Player, play, SHORT_MATCH_MS } from "./player.ts";
import type { CheckName, Problem } from "./reasons.ts";
import { matchOn } from "./watch.ts";

const RETRY_MS = 1000;
const RETRY_NOTICE_MS = 10_000;
const LOAD_SECONDS = 30;
export const REQUEST_TIMEOUT_MS: number = (LOAD_SECONDS + 10) * 1000;
/** Each rule compares a match only with others on its server, so a long check keeps just each server's last entries. */
const ENTRIES_PER_SERVER = 40;

const CHECK_OF: Readonly<Partial<Record<Rule, CheckName>>> = {
  "no match is cut short": "matches",
  "players reach the game that they were given": "connection",
  "players get the settings that they asked for": "launch",
};

export interface MatchRequest {
  readonly allocate: Allocate;
  /** The check that fails if no server is given. */
  readonly check: CheckName;
  /** Selected in addition to the check's own label. */
  readonly labels: Readonly<Record<string, string>>;
  readonly launch?: boolean | undefined;
  /** How long to retry after an error. A refusal gets the whole timeout, because the allocator's cache may lag. */
  readonly patienceMs: number;
  /** By default, the match is short. */
  readonly lengthMs?: number;
}

interface Match extends Allocated {
  readonly match: string;
}

export class Matches {
  readonly #context: Context;
  readonly #histories = new LRUCache<string, Entry[]>({ max: 1000 });
  /** The latest requests of matches whose server the watch does not show yet. */
  readonly #unseen = new Set<string>();
  readonly #reached = new Set<string>();
  #unreachable: (Match & { readonly at: number })[] = [];
  #requests = 0;
  #nextStart = 0;
  #nextNotice = 0;

  constructor(context: Context) {
    this.#context = context;
    context.objects.watch.servers.addHandler({ update: (server) => this.#unseen.delete(matchOn(server) ?? "") });
  }

  /** How many of the servers that look Ready are taken, or are about to be. */
  get claimed(): number {
    return this.#unseen.size;
  }

  /** Resolves when the rate allows another match. */
  pace(): Promise<void> {
    const { clock, rate, signal } = this.#context;
    const now = clock.monotonic();
    const start = Math.max(now, this.#nextStart);
    this.#nextStart = start + 1000 / rate;
    return clock.sleep(start - now, signal);
  }

  /** Resolves with whether the request got a server. */
  async play(request: MatchRequest): Promise<boolean> {
    const { results, objects, clock } = this.#context;
    const since = clock.monotonic();
    results.matches.requested++;
    const allocated = await this.#allocate(request);
    if (!allocated) return false;
    const match = await this.#resolve(allocated);
    const hasEnded = match && (await this.#playOn(match, request, since));
    if (!hasEnded) objects.abandon(allocated.match);
    this.#unseen.delete(allocated.match);
    return true;
  }

  /** Reports the servers that never replied. The cause depends on which others did, so call it after those have been tried. */
  reportUnreachable(): void {
    const { results, allowPrivate } = this.#context;
    for (const { server, node, at, ...endpoint } of this.#unreachable) {
      const problem = { ...whyUnreachable(endpoint, this.#reached), server, node, at };
      results.fail(problem.reason === "AddressNotPublic" && !allowPrivate ? "address" : "connection", problem);
    }
    this.#unreachable = [];
  }

  /** Each attempt names a new match, because Agones' API cannot repeat a request whose response was lost. */
  async #allocate({ allocate, check, labels, launch, patienceMs }: MatchRequest): Promise<Match | undefined> {
    const { results, objects, timeoutMs, clock, signal } = this.#context;
    const limitsMs = { denied: 0, unknown: patienceMs, refused: Math.max(patienceMs, timeoutMs) };
    for (const since = clock.monotonic(); ; results.matches.retries++) {
      const match = `match-${++this.#requests}`;
      const fields = {
        metadata: { annotations: { [CHECK_MATCH_ANNOTATION]: match } },
        ...(launch && { parameters: { [CHECK_PARAMETER]: match }, loadSeconds: LOAD_SECONDS }),
      };
      this.#unseen.add(match);
      try {
        const limit = AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]);
        const allocated = await allocate({ ...labels, ...objects.labels }, fields, limit);
        if (!allocated.server.startsWith(objects.name))
          throw new AllocationError("PromiseBroken", "denied", `the selector does not match ${allocated.server}`);
        results.pass(check);
        return { ...allocated, match };
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof AllocationError)) throw error;
        if (error.outcome === "unknown") objects.abandon(match);
        const givesUp = clock.monotonic() - since >= limitsMs[error.outcome];
        if (!givesUp) await this.#pauseAfter(error);
        this.#unseen.delete(match);
        if (givesUp) return void results.fail(check, { reason: error.code, cause: error.message });
      }
    }
  }

  #pauseAfter({ message }: AllocationError): Promise<void> {
    const { clock, signal, progress } = this.#context;
    if (clock.monotonic() >= this.#nextNotice) {
      this.#nextNotice = clock.monotonic() + RETRY_NOTICE_MS;
      progress(`  Retrying a request at ${new Date(clock.now()).toISOString().replace(/\.\d+/, "")}: ${message}`);
    }
    return clock.sleep(RETRY_MS, signal);
  }

  async #resolve(match: Match): Promise<Match | undefined> {
    const { address, server, node } = match;
    try {
      return { ...match, address: (await lookup(address, { order: "ipv4first" })).address };
    } catch (error) {
      const cause = `this machine cannot resolve the server's address: ${messageOf(error)}`;
      return void this.#context.results.fail("address", { reason: "AddressNotPublic", cause, server, node });
    }
  }

  /** Resolves with whether the game has agreed to shut down. */
  async #playOn(target: Match, { launch, lengthMs = SHORT_MATCH_MS }: MatchRequest, since: number): Promise<boolean> {
    const { results, key, timeoutMs, clock, signal } = this.#context;
    const { match, server, node } = target;
    const history = this.#histories.get(server) ?? [];
    this.#histories.set(server, history);
    history.splice(0, history.length - ENTRIES_PER_SERVER);
    const see = (observation: Observation): void => void history.push({ ...observation, at: clock.monotonic() });
    see({ type: "requested", match, kind: "private", ...(launch && { settings: { [CHECK_PARAMETER]: match } }) });
    const onJoined = ({ process: game, began, parameter = "" }: CheckReply, reachedAt: number): void => {
      results.firstReplyMs.push(reachedAt - since);
      this.#noteReached(target);
      if (began) see({ type: "began", match, server, game, state: began.state, allocation: began.allocation });
      see({ type: "joined", match, server, game, settings: { [CHECK_PARAMETER]: parameter } });
    };
    const player: Player = { key, match, lengthMs, timeoutMs, clock, signal, onJoined };
    const ending = await play(target, player);
    const wasPlayed = ending === "finished" || ending === "cut";
    see(wasPlayed ? { type: ending, match, server } : { type: "stranded", match, server, since });
    for (const violation of judge(history))
      if (violation.entry.match === match) this.#report(violation, history, target, ending);
    if (ending !== "finished") return false;

    results.matches.finished++;
    results.nodes.add(node);
    results.pass("matches", "processes");
    if (launch) results.pass("launch");
    if (new Set(history.flatMap((entry) => (entry.type === "joined" ? entry.game : []))).size > 1)
      results.pass("reuse");
    return endMatch(target, player);
  }

  #noteReached({ address, server, node }: Match): void {
    const { results, allowPrivate } = this.#context;
    if (this.#reached.has(address)) return;
    this.#reached.add(address);
    results.pass("connection", "address");
    if (allowPrivate || !privateRangeOf(address)) return;
    const cause = `this machine reaches ${address}, but players on the internet cannot, because it is a private address`;
    results.cannotCheck("address", { reason: "AddressNotPublic", cause, server, node });
  }

  #report(violation: Violation, history: History, target: Match, ending: Ending): void {
    const { rule } = violation;
    const { results, objects, clock } = this.#context;
    const { match, server, node } = target;
    const check = CHECK_OF[rule] ?? "processes";
    const fail = (problem: Problem): void => results.fail(check, { ...problem, server, node });
    const at = clock.now() - (ending === "unaware" ? 0 : MAX_SILENCE_MS);
    const cause = objects.watch.endingOf(match);
    if (check === "processes" || check === "launch")
      fail({
        reason: "PromiseBroken",
        cause: `${match} broke the rule "${rule}"`,
        history: storyOf(violation, history),
      });
    else if (cause) fail({ reason: "ServerLost", cause, at });
    else if (ending === "unreachable") this.#unreachable.push({ ...target, at });
    else if (ending === "cut")
      fail({ reason: "GameSilent", cause: "the game stopped replying, although its server is still Allocated", at });
    else fail({ reason: "MatchNotDelivered", cause: "the game replies, but the SDK has not shown it its match" });
  }
}
