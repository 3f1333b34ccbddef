import type { CallContext } from "./call.ts";
import type { Endpoint } from "./endpoint.ts";
import {
  type AllocatorError,
  MatchNotFoundError,
  NoServerError,
  OutcomeUnknownError,
  ServerEndedError,
} from "./errors.ts";
import { asksAll, doubtAmong, isOutage, type Question } from "./match-call.ts";

export const isGone = (error: unknown): boolean =>
  error instanceof ServerEndedError || error instanceof MatchNotFoundError;

/**
 * Owns what one join knows of its endpoints, and decides which it may ask. It sends nothing.
 * An endpoint that has lost a request is in doubt: it may hold the seats, until it says that the match is gone.
 * Meanwhile the join tries no other cluster's server, and fails with that loss instead of any refusal but full or gone.
 */
export class JoinState {
  readonly #question: Question;
  readonly #context: CallContext;
  /** The endpoints that are worth another attempt. */
  readonly #open: Set<Endpoint>;
  readonly #errors = new Map<Endpoint, AllocatorError>();
  readonly #inDoubt = new Map<Endpoint, OutcomeUnknownError>();
  /** An error that no other endpoint can change. */
  #final: AllocatorError | undefined;

  constructor(question: Question, context: CallContext) {
    this.#question = question;
    this.#context = context;
    this.#open = new Set(context.endpoints);
  }

  /** The endpoints of the next round. Those that are down come last. */
  candidates(): Endpoint[] {
    return [...this.#open].filter((each) => this.mayAsk(each)).sort((a, b) => Number(a.isDown) - Number(b.isDown));
  }

  mayAsk(endpoint: Endpoint): boolean {
    // Another cluster could have a second server for the ID.
    const stays = this.#inDoubt.size > 0 && asksAll(this.#question, this.#context);
    return !this.#final && this.#open.has(endpoint) && (!stays || this.#inDoubt.has(endpoint));
  }

  lastErrors(): (AllocatorError | undefined)[] {
    return this.candidates().map((each) => this.#errors.get(each));
  }

  record(endpoint: Endpoint, error: AllocatorError): void {
    this.#errors.set(endpoint, error);
    if (!isOutage(error)) this.#open.delete(endpoint);
    if (error instanceof OutcomeUnknownError) this.#inDoubt.set(endpoint, error);
    if (isGone(error)) this.#inDoubt.delete(endpoint);
    const isGoneEverywhere = this.#context.sameCluster
      ? isGone(error)
      : this.#question.isExact && error instanceof ServerEndedError;
    // Players who hold seats are never refused as too many.
    if (error.reason === "MATCH_FULL" || isGoneEverywhere) this.#final = error;
    else if (error instanceof NoServerError || error.reason === "INVALID_REQUEST") this.#final = this.#loss ?? error;
  }

  /** The join's error, once it has no candidates or no time left. */
  failure(): AllocatorError | undefined {
    const errors = [...this.#errors.values()];
    return this.#final ?? this.#loss ?? doubtAmong(errors) ?? errors.find(isGone) ?? errors[0];
  }

  /** It takes the place of a refusal, which would tell the caller that nothing is held. */
  get #loss(): OutcomeUnknownError | undefined {
    return this.#inDoubt.values().next().value;
  }
}
