/** The timelines that `why` shows. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Event } from "#api/core/event.ts";
import { type MatchStep, matchTimeline } from "#api/endings/match-timeline.ts";
import type { Ending } from "#api/endings/record.ts";
import { parseTime } from "#api/meta/time.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { endOfUnseen, lastMatchOf } from "#rules/match/decide-match.ts";
import { isInMatch, readMatch } from "#rules/match/read.ts";
import { timesOf } from "#rules/match/times.ts";
import { type MatchEnd, timeText } from "../ends/decide-match-end.ts";

export interface TimelineEntry {
  readonly time: string;
  readonly message: string;
  /** Set for a step of a match. */
  readonly step?: MatchStep["step"];
}

type Timed = Pick<MatchEnd, "times" | "startedAt" | "endedAt" | "endedAtExact" | "stoppedAt">;

export function timelineOfMatch(match: Timed): TimelineEntry[] {
  const [startedAt, endedAt, stoppedAt] = [match.startedAt, match.endedAt, match.stoppedAt].map(parseTime);
  const steps = matchTimeline({ times: match.times, endedAtExact: match.endedAtExact, startedAt, endedAt, stoppedAt });
  return steps.map(({ time, ...step }) => ({ time: new Date(time).toISOString(), ...step }));
}

/** The match that a server hosts, or in which it has ended. */
export function matchOn(server: GameServer | undefined): Timed | undefined {
  if (!server) return undefined;
  if (isInMatch(server)) return { startedAt: timeText(readMatch(server).startedAt), times: timesOf(server) };
  if (!hasEnded(server) || !lastMatchOf(server)) return undefined;
  const { startedAt, times, endedAt } = endOfUnseen(server);
  return { startedAt: timeText(startedAt), times, endedAt: timeText(endedAt), endedAtExact: true };
}

const ENDING_EVENT = /^(Unhealthy|Error|Shutdown):/;

/** A server's events, with the steps of its running or last match. */
export function timelineOfServer(
  server: GameServer | undefined,
  ending: Ending | undefined,
  events: readonly Event[],
  match: Timed | undefined,
): TimelineEntry[] {
  const fromEvents = events.flatMap(({ lastTimestamp, reason, message }) =>
    entry(lastTimestamp, `${reason}: ${message}`),
  );
  const steps = timelineOfMatch({ startedAt: ending?.matchStartedAt, ...matchOn(server), ...match });
  const isBefore = ({ step }: TimelineEntry): boolean => step === "Requested";
  const isAfter = ({ step }: TimelineEntry): boolean => step === "Stopped";
  // A step never comes before an earlier one, even if its clock is behind.
  const secondOf = (each: TimelineEntry): number =>
    Math.floor(
      Math.max(...[each, ...steps.slice(0, steps.indexOf(each) + 1)].map(({ time }) => Date.parse(time))) / 1000,
    );
  return [
    ...steps.filter(isBefore),
    ...entry(server?.metadata.creationTimestamp ?? ending?.createdAt, "Created"),
    // Events have whole seconds, so the order of the lifecycle decides within one.
    ...fromEvents.filter(({ message }) => !ENDING_EVENT.test(message)),
    ...steps.filter((each) => !isBefore(each) && !isAfter(each)),
    ...fromEvents.filter(({ message }) => ENDING_EVENT.test(message)),
    ...entry(ending?.endedAt, `Ended: ${ending?.reason}`),
    ...steps.filter(isAfter),
  ].sort((a, b) => secondOf(a) - secondOf(b));
}

const entry = (time: string | null | undefined, message: string): TimelineEntry[] => (time ? [{ time, message }] : []);
