/** One call of `joinMatch`. It asks one endpoint at a time, so that no two clusters hold the seats. */
import { setTimeout as sleep } from "node:timers/promises";
import { type CallContext, FAIR_TIMEOUT_MS, FIRST_ATTEMPT_MS, type KnownServer } from "./call.ts";
import type { Endpoint } from "./endpoint.ts";
import { AllocatorError, MatchNotFoundError, NoServerError, OutcomeUnknownError, ServerEndedError } from "./errors.ts";
import {
  type Answer,
  ask,
  askForMatch,
  asksAll,
  doubtAmong,
  isOutage,
  isUnreachable,
  type Question,
} from "./match-call.ts";
import { type Body, StillLoading } from "./response.ts";

/** The allocator holds a request for a loading match. This paces the repeats if it does not. */
const MIN_LOAD_REPEAT_MS = 100;

const isGone = (error: unknown): boolean => error instanceof ServerEndedError || error instanceof MatchNotFoundError;

/** `name` is the question without its seats. `own` is the server that this client got for the ID. */
export async function join(name: Question, seats: object, context: CallContext, own?: KnownServer): Promise<Answer> {
  const deadline = performance.now() + context.timeoutMs;
  const question = { ...name, body: { ...name.body, ...seats } };
  if (!asksAll(name, context)) return new JoinCall(question, context, deadline).run();
  // Separate clusters do not know each other's servers, and each would seat the players on its own.
  const refusals = new Map<string | undefined, unknown>();
  for (;;) {
    const timeoutMs = deadline - performance.now();
    const { body, endpoint } = await askForMatch({ ...name, method: "resolve" }, { ...context, timeoutMs }, own);
    const server = body.servers?.find(
      (each) => each.state === "Running" && each.gameServerName === body.gameServerName,
    );
    // Only a join tells an ended match from an unknown one, and from one in a silent cluster behind a URL.
    if (!server) return new JoinCall(question, context, deadline).run();
    const { gameServerName, matchUid } = server;
    if (refusals.has(matchUid)) throw refusals.get(matchUid);
    const exact = { ...question, body: { ...question.body, gameServerName, matchUid }, isExact: true };
    try {
      return await new JoinCall(exact, { ...context, endpoints: [endpoint] }, deadline).run();
    } catch (error) {
      // The server may just have been replaced.
      if (!isGone(error)) throw error;
      refusals.set(matchUid, error);
    }
  }
}

class JoinCall {
  readonly #question: Question;
  readonly #context: CallContext;
  readonly #deadline: number;
  /** The endpoints that are worth another attempt. */
  readonly #open: Set<Endpoint>;
  readonly #errors = new Map<Endpoint, AllocatorError>();
  /** Where the seats may be held. */
  readonly #unknown = new Map<Endpoint, OutcomeUnknownError>();

  constructor(question: Question, context: CallContext, deadline: number) {
    this.#question = question;
    this.#context = context;
    this.#deadline = deadline;
    this.#open = new Set(context.endpoints);
  }

  async run(): Promise<Answer> {
    const { endpoints, budget, signal } = this.#context;
    for (let round = 0; this.#queue().length > 0; round++) {
      const lastErrors = this.#queue().map((each) => this.#errors.get(each));
      if (round > 0 && !(await budget.pause(round, lastErrors, this.#deadline, signal))) break;
      for (const endpoint of endpoints) endpoint.recheck();
      for (const endpoint of this.#queue()) {
        if (!this.#queue().includes(endpoint)) continue;
        const outcome = await this.#attempt(endpoint, round);
        if (outcome instanceof AllocatorError) this.#note(endpoint, outcome);
        else {
          budget.earn();
          return { body: outcome, endpoint };
        }
      }
    }
    const errors = [...this.#errors.values()];
    throw this.#unlessUnknown(doubtAmong(errors) ?? errors.find(isGone) ?? errors[0]);
  }

  get #remainingMs(): number {
    return Math.max(1, this.#deadline - performance.now());
  }

  /** Once a cluster may hold the seats, the call stays there if another could have a second server for the ID. */
  #queue(): Endpoint[] {
    const stays = this.#unknown.size > 0 && asksAll(this.#question, this.#context);
    return [...this.#open]
      .filter((each) => !stays || this.#unknown.has(each))
      .sort((a, b) => Number(a.isDown) - Number(b.isDown));
  }

  /** Repeats the request while the match loads, and once if its connection may have been stale. */
  async #attempt(endpoint: Endpoint, round: number): Promise<Body | AllocatorError> {
    const { timeoutMs, signal } = this.#context;
    const isLastChance = round > 0 && this.#queue().length === 1;
    let limitMs = isLastChance ? this.#remainingMs : Math.min(this.#remainingMs / 2, FIRST_ATTEMPT_MS * 2 ** round);
    for (let hasRepeated = false; ; ) {
      const started = performance.now();
      const outcome = await ask(endpoint, this.#question, limitMs, signal);
      const elapsedMs = performance.now() - started;
      if (outcome instanceof OutcomeUnknownError) this.#unknown.set(endpoint, outcome);
      if (outcome instanceof StillLoading && this.#remainingMs >= FAIR_TIMEOUT_MS) {
        if (elapsedMs < MIN_LOAD_REPEAT_MS) await sleep(MIN_LOAD_REPEAT_MS - elapsedMs);
        limitMs = Math.min(this.#remainingMs, FIRST_ATTEMPT_MS);
      } else if (outcome instanceof OutcomeUnknownError && !hasRepeated && elapsedMs < limitMs / 2) {
        hasRepeated = true;
        limitMs = Math.min(this.#remainingMs, limitMs);
      } else {
        if (isUnreachable(outcome) && timeoutMs >= FAIR_TIMEOUT_MS) endpoint.markDown(started);
        return outcome;
      }
    }
  }

  /** Throws an error that no other endpoint can change. */
  #note(endpoint: Endpoint, error: AllocatorError): void {
    const { sameCluster } = this.#context;
    // Players who hold seats are never refused as too many.
    if (error.reason === "MATCH_FULL") throw error;
    if (error instanceof NoServerError || error.reason === "INVALID_REQUEST") throw this.#unlessUnknown(error);
    if (isGone(error) && (sameCluster || (this.#question.isExact && error instanceof ServerEndedError))) throw error;
    if (isGone(error)) this.#unknown.delete(endpoint);
    if (!isOutage(error)) this.#open.delete(endpoint);
    this.#errors.set(endpoint, error);
  }

  /** A refusal would tell the caller that nothing is held. */
  #unlessUnknown(refusal: AllocatorError | undefined): AllocatorError | undefined {
    const [unknown] = this.#unknown.values();
    return unknown ?? refusal;
  }
}
