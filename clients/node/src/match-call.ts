/** One call of the match service. Every request is safe to repeat, so a call only has to combine what its clusters say. */
import { type CallContext, FAIR_TIMEOUT_MS, FIRST_ATTEMPT_MS, isOneOf, unsupported } from "./call.ts";
import type { Endpoint } from "./endpoint.ts";
import {
  AllocatorError,
  InvalidRequestError,
  MatchNotFoundError,
  NotAuthorizedError,
  OutcomeUnknownError,
  OverloadedError,
  ServerEndedError,
  UnavailableError,
} from "./errors.ts";
import { type Body, toError } from "./response.ts";
import { TransportError } from "./transport.ts";

export interface Question {
  readonly method: "get" | "list" | "confirm" | "end" | "resolve";
  readonly body: object;
  /** Only one cluster can have the match. */
  readonly isExact?: boolean;
  /** For a confirmation: the server with the highest generation in any cluster. */
  readonly current?: Body | undefined;
  /** False if the caller has other clusters to go on with. */
  readonly retriesUnavailable?: boolean;
}

export interface Answer {
  readonly body: Body;
  readonly endpoint: Endpoint;
}

/** A match is not called ended or unknown while a cluster that may have it has not said so. */
const PRECEDENCE = [
  OutcomeUnknownError,
  OverloadedError,
  UnavailableError,
  NotAuthorizedError,
  ServerEndedError,
  InvalidRequestError,
];
/** Without this field, a response with the status 200 is not the allocator's. */
const PROOF = { get: "state", list: "matches", confirm: "gameServerName", end: "result", resolve: "state" } as const;

const RANK = { unknown: 0, ended: 1, running: 2 };

function rankOf({ state, result }: Body): number {
  if (result === "NotFound") return RANK.unknown;
  return state === "Ended" || result === "AlreadyEnded" ? RANK.ended : RANK.running;
}

/** A replacement may run beside a lost server in another cluster, so the highest generation wins. */
const isBetter = (a: Body, b: Body): boolean =>
  (rankOf(a) - rankOf(b) ||
    (a.generation ?? 0) - (b.generation ?? 0) ||
    Date.parse(a.startedAt ?? "") - Date.parse(b.startedAt ?? "")) > 0;

const hasNoCurrent = (error: AllocatorError): boolean =>
  error instanceof ServerEndedError || error.reason === "UNSUPPORTED";

const isBrief = (outcome: Body | AllocatorError, started: number, limitMs: number): boolean =>
  outcome instanceof AllocatorError &&
  isOneOf(outcome, UnavailableError, OverloadedError) &&
  performance.now() - started < limitMs / 2;

const isElsewhere = (error: AllocatorError): boolean =>
  error instanceof MatchNotFoundError || error.reason === "UNKNOWN_REGION";

/** Separate clusters do not know each other's servers. Without the highest generation, each confirms its own. */
export async function confirmCurrent(question: Question, context: CallContext): Promise<Answer> {
  const deadline = performance.now() + context.timeoutMs;
  const brief = { ...context, timeoutMs: Math.min(context.timeoutMs / 3, FIRST_ATTEMPT_MS) };
  const found = await askClusters({ ...question, method: "resolve", retriesUnavailable: false }, brief).catch(
    () => undefined,
  );
  return askClusters({ ...question, current: found?.body }, { ...context, timeoutMs: deadline - performance.now() });
}

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split this function when you rewrite it
export async function askClusters(question: Question, context: CallContext): Promise<Answer> {
  const { isExact, retriesUnavailable = true } = question;
  const { endpoints, sameCluster, budget, timeoutMs, signal } = context;
  const deadline = performance.now() + timeoutMs;
  const open = new Set(endpoints);
  const errors = new Map<Endpoint, AllocatorError>();
  let best: Answer | undefined;
  const isFound = () => best !== undefined && rankOf(best.body) === RANK.running;
  const needsAll = question.method === "confirm" || question.method === "end";
  // One failure must not let another cluster's leaked server pass for the current one, or leave a cluster out of a list.
  const asksTwice = !retriesUnavailable || (!needsAll && !isExact && !sameCluster && endpoints.length > 1);
  const isDone = () => isFound() && !needsAll;
  for (let round = 0; open.size > 0 && !isDone(); round++) {
    const lastErrors = [...open].map((each) => errors.get(each));
    if (round > 0 && !(await budget.pause(round, lastErrors, deadline, signal))) break;
    for (const endpoint of endpoints) endpoint.recheck();
    const queue = [...open].sort((a, b) => Number(a.isDown) - Number(b.isDown));
    for (const endpoint of queue) {
      if (isDone() && endpoint.isDown) continue;
      const started = performance.now();
      const remainingMs = Math.max(1, deadline - started);
      const isLastChance = endpoint === queue.at(-1) && round > 0;
      const limitMs = isLastChance ? remainingMs : Math.min(remainingMs / 2, FIRST_ATTEMPT_MS * 2 ** round);
      let outcome = await ask(endpoint, question, limitMs, signal);
      if (asksTwice && !endpoint.isDown && isBrief(outcome, started, limitMs))
        outcome = await ask(endpoint, question, limitMs / 2, signal);
      if (!(outcome instanceof AllocatorError)) {
        budget.earn();
        if (sameCluster || (isExact && rankOf(outcome) > RANK.unknown)) return { body: outcome, endpoint };
        if (!best || isBetter(outcome, best.body)) best = { body: outcome, endpoint };
        errors.delete(endpoint);
        open.delete(endpoint);
        continue;
      }
      if (
        outcome instanceof ServerEndedError
          ? sameCluster || isExact
          : sameCluster && outcome instanceof MatchNotFoundError
      )
        throw outcome;
      const hasFailed = isOneOf(outcome, UnavailableError, OutcomeUnknownError);
      // With a reason, the allocator has responded, and the failure is behind it.
      if (hasFailed && !outcome.reason && timeoutMs >= FAIR_TIMEOUT_MS) endpoint.markDown(started);
      if (hasFailed ? !retriesUnavailable : !(outcome instanceof OverloadedError)) open.delete(endpoint);
      if (!open.has(endpoint) || !(errors.get(endpoint) instanceof OutcomeUnknownError)) errors.set(endpoint, outcome);
    }
  }
  const all = [...errors.values()].filter((each) => !(isFound() && hasNoCurrent(each)));
  const [doubt] = PRECEDENCE.flatMap((kind) => all.filter((each) => each instanceof kind && !isElsewhere(each)));
  if (best && (isDone() || !doubt)) return best;
  throw doubt ?? all.find((each) => each instanceof MatchNotFoundError) ?? all[0];
}

async function ask(
  endpoint: Endpoint,
  { method, body, current: { generation, nonce } = {} }: Question,
  limitMs: number,
  signal: AbortSignal | undefined,
): Promise<Body | AllocatorError> {
  const end = performance.now() + limitMs;
  const lacksService = () => !endpoint.features.includes("matches");
  const refusal = () => unsupported(endpoint, "matches", "cannot find matches");
  signal?.throwIfAborted();
  if (endpoint.isDown || lacksService()) {
    const error = await endpoint.probe(limitMs, signal);
    signal?.throwIfAborted();
    if (error || lacksService()) return error ?? refusal();
  }
  const fields = generation && endpoint.hasGenerations ? { ...body, generation, nonce } : body;
  const exchange = { path: `/matches/${method}`, body: JSON.stringify(fields), signal };
  const send = () => endpoint.send({ ...exchange, limitMs: Math.max(1, end - performance.now()) });
  let outcome = await send();
  const wasSent = !(outcome instanceof TransportError) || outcome.wasConnected;
  // The connection may have been stale.
  if (outcome instanceof TransportError && outcome.isCut && !signal?.aborted) outcome = await send();
  const failure = wasSent && (method === "confirm" || method === "end") ? OutcomeUnknownError : UnavailableError;
  const details = { endpoint: endpoint.url };
  if (outcome instanceof TransportError) {
    signal?.throwIfAborted();
    return new failure(outcome.message, details);
  }
  if (outcome.status === 200)
    return outcome.body?.[PROOF[method]] ? outcome.body : new failure("unexpected response: HTTP 200", details);
  if (lacksService()) return refusal();
  const error = toError(outcome, endpoint.url);
  return error instanceof OutcomeUnknownError && failure === UnavailableError
    ? new UnavailableError(`unexpected response: HTTP ${outcome.status}`, details)
    : error;
}
