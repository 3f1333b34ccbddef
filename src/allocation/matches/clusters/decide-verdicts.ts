/**
 * The error rules of `confirmMatch` and `endMatch` across clusters. Each call first decides which errors leave a doubt.
 * `decideBlocker` settles those, and the verdict follows.
 */
import { isExact, type Query } from "#rules/match/decide-match.ts";
import { isById, type Known, type PlaceError } from "./decide-replies.ts";

/** What the places have said. `MATCH_NOT_FOUND` is not among the errors. */
export interface Answers<Reply, E extends PlaceError> {
  readonly request: Query;
  /** In order of arrival. */
  readonly replies: readonly Reply[];
  readonly errors: readonly E[];
}

/** `unreachable` is absent if the other places do not matter. Without an `error`, no place has the match. */
export type Verdict<Reply, E> =
  | { readonly type: "reply"; readonly reply: Reply; readonly unreachable?: readonly E[] }
  | { readonly type: "fail"; readonly error: E | undefined };

export const isOutage = ({ reason }: PlaceError): boolean => reason === "UNAVAILABLE" || reason === "OVERLOADED";
const hasEnded = ({ reason }: PlaceError): boolean => reason === "SERVER_ENDED";
const isShared = ({ reason }: PlaceError): boolean => reason === "SERVER_SHARED";

/** `atHome` has the errors of the places that have a current server of the match, and have not confirmed it. */
export function decideConfirmDoubts<E extends PlaceError>(answers: Answers<unknown, E>, atHome: readonly E[]): E[] {
  const { request, replies, errors } = answers;
  if (!isById(request) && (replies.length > 0 || (isExact(request) && errors.some(hasEnded)))) return [];
  const isExcused = (each: E): boolean => replies.length > 0 && isOutage(each) && !atHome.includes(each);
  return errors.filter((each) => !hasEnded(each) && !isExcused(each));
}

export function decideConfirm<Reply, E extends PlaceError>(
  { request, replies: [reply], errors }: Answers<Reply, E>,
  blocker: E | undefined,
): Verdict<Reply, E> {
  if (!reply || blocker) return { type: "fail", error: blocker ?? errors.find(hasEnded) ?? errors[0] };
  return { type: "reply", reply, ...(isById(request) && { unreachable: errors.filter(isOutage) }) };
}

interface EndReply {
  readonly result: string;
  readonly endReason: string;
  readonly generation: number;
}

/** Whether the match is over everywhere. After any other end, such as a crash, it may go on in another cluster. */
const isOver = ({ result, endReason }: EndReply): boolean =>
  result === "Ended" || ["MatchEnded", "Completed"].includes(endReason);

/** Whether the other places need little more time after this reply. A call by ID fails without theirs. */
export const isFinalEnd = (reply: EndReply, request: Query): boolean => !isById(request) && reply.result === "Ended";

/** The reply that says that the match has ended. Of several, the one from its latest server. */
export function endIn<Reply extends EndReply>(replies: readonly Reply[]): Reply | undefined {
  const latest = replies.toSorted((a, b) => b.generation - a.generation);
  return latest.find(({ result }) => result === "Ended") ?? latest.find(({ result }) => result === "AlreadyEnded");
}

/** A call by ID excuses no outage, because the server that it has ended may be a second one, without the players. */
export function decideEndDoubts<E extends PlaceError>({
  request,
  replies,
  errors,
}: Answers<EndReply, E>): { readonly doubts: readonly E[]; readonly known: Known } {
  const end = endIn(replies);
  if (end && !isById(request)) return { doubts: [], known: { type: "nothing" } };
  if (errors.some(isShared))
    return { doubts: isById(request) ? errors.filter(isOutage) : [], known: { type: "nothing" } };
  return { doubts: errors, known: { type: end && isOver(end) ? "over" : "nothing" } };
}

export function decideEnd<Reply extends EndReply, E extends PlaceError>(
  { request, replies, errors }: Answers<Reply, E>,
  blocker: E | undefined,
): Verdict<Reply, E> {
  const end = endIn(replies);
  if (end && !isById(request)) return { type: "reply", reply: end };
  const error = blocker ?? errors.find(isShared) ?? (end ? undefined : errors[0]);
  const reply = end ?? replies[0];
  return reply && !error ? { type: "reply", reply } : { type: "fail", error };
}
