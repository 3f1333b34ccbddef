/** One call of `joinMatch`. */
import { setTimeout as sleep } from "node:timers/promises";
import { type CallContext, FAIR_TIMEOUT_MS, FIRST_ATTEMPT_MS, type KnownServer } from "./call.ts";
import type { Endpoint } from "./endpoint.ts";
import { AllocatorError, OutcomeUnknownError } from "./errors.ts";
import { isGone, JoinState } from "./join-state.ts";
import { type Answer, ask, askForMatch, asksAll, isUnreachable, type Question } from "./match-call.ts";
import { type Body, StillLoading } from "./response.ts";

/** The allocator holds a request for a loading match. This paces the repeats if it does not. */
const MIN_LOAD_REPEAT_MS = 100;

/** `name` is the question without its seats. `own` is the server that this client got for the ID. */
export async function join(name: Question, seats: object, context: CallContext, own?: KnownServer): Promise<Answer> {
  const deadline = performance.now() + context.timeoutMs;
  const question = { ...name, body: { ...name.body, ...seats } };
  if (!asksAll(name, context)) return new JoinCall(question, context, deadline).run();
  // Separate clusters do not know each other's servers, and each would seat the players on its own.
  const gone = new Map<string | undefined, unknown>();
  for (;;) {
    const timeoutMs = deadline - performance.now();
    const { body, endpoint } = await askForMatch({ ...name, method: "resolve" }, { ...context, timeoutMs }, own);
    const server = body.servers?.find(
      (each) => each.state === "Running" && each.gameServerName === body.gameServerName,
    );
    // Only a join tells an ended match from an unknown one, and from one in a silent cluster behind a URL.
    if (!server) return new JoinCall(question, context, deadline).run();
    const { gameServerName, matchUid } = server;
    if (gone.has(matchUid)) throw gone.get(matchUid);
    const exact = { ...question, body: { ...question.body, gameServerName, matchUid }, isExact: true };
    try {
      return await new JoinCall(exact, { ...context, endpoints: [endpoint] }, deadline).run();
    } catch (error) {
      // The server may just have been replaced.
      if (!isGone(error)) throw error;
      gone.set(matchUid, error);
    }
  }
}

/**
 * Owns the requests and the waits of one join. It asks one endpoint at a time, and only one that its `JoinState` allows.
 * It records every lost request there, so that no two clusters hold the seats. It fails with that state's error.
 */
class JoinCall {
  readonly #question: Question;
  readonly #context: CallContext;
  readonly #deadline: number;
  readonly #state: JoinState;

  constructor(question: Question, context: CallContext, deadline: number) {
    this.#question = question;
    this.#context = context;
    this.#deadline = deadline;
    this.#state = new JoinState(question, context);
  }

  async run(): Promise<Answer> {
    const { endpoints, budget, signal } = this.#context;
    const state = this.#state;
    for (let round = 0; state.candidates().length > 0; round++) {
      if (round > 0 && !(await budget.pause(round, state.lastErrors(), this.#deadline, signal))) break;
      for (const endpoint of endpoints) endpoint.recheck();
      for (const endpoint of state.candidates()) {
        // An earlier reply in this round may have ruled it out.
        if (!state.mayAsk(endpoint)) continue;
        const outcome = await this.#attempt(endpoint, round);
        if (outcome instanceof AllocatorError) state.record(endpoint, outcome);
        else {
          budget.earn();
          return { body: outcome, endpoint };
        }
      }
    }
    throw state.failure();
  }

  get #remainingMs(): number {
    return Math.max(1, this.#deadline - performance.now());
  }

  /** Repeats the request while the match loads, and once if its connection may have been stale. */
  async #attempt(endpoint: Endpoint, round: number): Promise<Body | AllocatorError> {
    const { timeoutMs, signal } = this.#context;
    const isLastChance = round > 0 && this.#state.candidates().length === 1;
    let limitMs = isLastChance ? this.#remainingMs : Math.min(this.#remainingMs / 2, FIRST_ATTEMPT_MS * 2 ** round);
    for (let hasRepeated = false; ;) {
      const started = performance.now();
      const outcome = await ask(endpoint, this.#question, limitMs, signal);
      const elapsedMs = performance.now() - started;
      if (outcome instanceof StillLoading && this.#remainingMs >= FAIR_TIMEOUT_MS) {
        if (elapsedMs < MIN_LOAD_REPEAT_MS) await sleep(MIN_LOAD_REPEAT_MS - elapsedMs);
        limitMs = Math.min(this.#remainingMs, FIRST_ATTEMPT_MS);
      } else if (outcome instanceof OutcomeUnknownError && !hasRepeated && elapsedMs < limitMs / 2) {
        this.#state.record(endpoint, outcome);
        hasRepeated = true;
        limitMs = Math.min(this.#remainingMs, limitMs);
      } else {
        if (isUnreachable(outcome) && timeoutMs >= FAIR_TIMEOUT_MS) endpoint.markDown(started);
        return outcome;
      }
    }
  }
}
