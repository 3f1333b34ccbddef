/** What a request's headers say about its call: when that began, and its trace. A caller can say anything, so no decision reads it. */
import type { MatchTimes } from "#api/allocation/match-times.ts";
import { traceIdOf } from "#rules/match/times.ts";
import type { Clock } from "#runtime/clock.ts";

export interface CallContext {
  /** When the call began, as a monotonic time of this process. */
  readonly beganAt?: number | undefined;
  /** False if the caller did not say so, and the call may have had earlier requests. */
  readonly isBeginningExact?: boolean | undefined;
  readonly traceparent?: string | undefined;
  /** The trace's state is passed on, and never stored. */
  readonly tracestate?: string | undefined;
}

type Headers = Readonly<Record<string, string | string[] | undefined>>;

/** A parameter of `Stadion-Call`. Another cluster sends `min-age` for a caller that sent no `age`. */
const AGE = /; *(min-)?age=(\d{1,8})(?:;|$)/;
/** The longest that the W3C asks to pass on. */
const MAX_TRACESTATE_LENGTH = 512;

/** A header that cannot be read is ignored, so that it never costs a player a match. */
export function callContextOf(headers: Headers, arrived: number): CallContext {
  const [, isMinimum, ageMs] = AGE.exec(String(headers["stadion-call"])) ?? [];
  const [traceparent, tracestate] = [String(headers.traceparent), String(headers.tracestate ?? "")];
  const keepsState = tracestate.length <= MAX_TRACESTATE_LENGTH && /^[ -~]+$/.test(tracestate);
  return {
    ...(ageMs && { beganAt: arrived - Number(ageMs), isBeginningExact: !isMinimum }),
    ...(traceIdOf(traceparent) && { traceparent, ...(keepsState && { tracestate }) }),
  };
}

export type Wait = Required<Pick<MatchTimes, "waitMs">> & Pick<MatchTimes, "waitInexact">;

interface Called {
  readonly caller: CallContext;
  readonly firstArrived: number;
}

/** How long a call has taken so far. The time on the network is not known, and is left out. */
export function waitOf({ caller, firstArrived }: Called, clock: Clock): Wait {
  const waitMs = Math.round(clock.monotonic() - (caller.beganAt ?? firstArrived));
  return caller.isBeginningExact ? { waitMs } : { waitMs, waitInexact: true };
}

export const traceHeaders = ({ traceparent, tracestate }: CallContext): Record<string, string> => ({
  ...(traceparent && { traceparent, ...(tracestate && { tracestate }) }),
});

/** The headers that pass a call's context on to another cluster. Without an ID, `Stadion-Call` says nothing else. */
export function contextHeaders(call: Called, clock: Clock): Record<string, string> {
  const { waitMs, waitInexact } = waitOf(call, clock);
  return { "stadion-call": `;${waitInexact ? "min-" : ""}age=${waitMs}`, ...traceHeaders(call.caller) };
}
