/** Finds the warnings about a game. They come from Events, because a game could forge a line of its log. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { Event } from "#api/core/event.ts";
import { EVENTS } from "#api/core/resources.ts";
import {
  GAME_EXITED,
  LATE_INITIAL_VALUE,
  PORT_NOT_REACHABLE,
  PORT_TAKEN,
  REPEATED_READY,
  STOP_WARNINGS,
} from "#api/core/supervision.ts";
import { generatedName } from "#api/meta/names.ts";
import { oneLine } from "#api/meta/printable.ts";
import { ignoring, isForbidden } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import type { OutageOptions } from "#operations/outage.ts";
import { matchSuffix, UPDATE_LIST_WITH_SEATS } from "#rules/match/seats.ts";
import type { FoundMatch } from "../ends/find-match.ts";

/** Each warning begins with its server's name. A list is absent if it would be empty. */
export interface Warnings {
  /** About recent stops that may have lost a save. */
  readonly stopWarnings?: readonly string[] | undefined;
  /** The warnings about recent SDK calls, exits and ports that can spoil a match. */
  readonly gameWarnings?: readonly string[] | undefined;
}

const READ_TIMEOUT_MS = 2000;

const GAME_WARNINGS: readonly ((event: Event) => boolean)[] = [
  ({ reason }) => reason === LATE_INITIAL_VALUE,
  ({ message }) => message === REPEATED_READY,
  ({ reason }) => reason === GAME_EXITED,
  ({ reason }) => reason === PORT_TAKEN,
  ({ reason }) => reason === PORT_NOT_REACHABLE,
  ({ reason }) => reason === UPDATE_LIST_WITH_SEATS,
];

export const isGameWarning = (event: Event): boolean => GAME_WARNINGS.some((isWanted) => isWanted(event));

const timeOf = ({ lastTimestamp }: Event): number => Date.parse(lastTimestamp ?? "") || 0;

/** The latest warning of each kind. */
export function warningsIn(events: readonly Event[]): Warnings {
  const sorted = events.toSorted((a, b) => timeOf(a) - timeOf(b));
  const latest = (isWanted: (event: Event) => boolean, text?: string): string[] => {
    const event = sorted.findLast(isWanted);
    return event ? [`${event.involvedObject.name}: ${text ?? event.message}`] : [];
  };
  const stops = Object.entries(STOP_WARNINGS).flatMap(([name, text]) => latest(({ reason }) => reason === name, text));
  const games = GAME_WARNINGS.flatMap((isWanted) => latest(isWanted));
  return { ...(stops.length > 0 && { stopWarnings: stops }), ...(games.length > 0 && { gameWarnings: games }) };
}

/** Leaves out the exits and lost seats of the server's other matches. The other warnings hold for every match of a build. */
export async function warningsOfMatch(client: Reader, match: FoundMatch): Promise<Warnings> {
  const { namespace, gameServerName, startedAt = "", endedAt = "" } = match;
  const events = await serverEvents(client, namespace, `type=Warning,involvedObject.name=${gameServerName}`);
  // Events have whole seconds. One from the match's first second is the last match's, because it follows an exit by several.
  const isOutside = (event: Event): boolean =>
    timeOf(event) <= Date.parse(startedAt) || timeOf(event) > Date.parse(endedAt);
  const suffix = matchSuffix(match.ending?.matchUid ?? match.matchUid);
  const isOfOtherMatch = (event: Event): boolean =>
    (event.reason === GAME_EXITED && isOutside(event)) ||
    (event.reason === UPDATE_LIST_WITH_SEATS && !event.message?.endsWith(suffix));
  return warningsIn(events.filter((event) => !isOfOtherMatch(event)));
}

/** Only the current revision counts, so that a corrected fleet has no warning. */
export async function warningsOfFleet(
  client: Reader,
  { metadata, status }: Fleet,
  signal?: AbortSignal,
): Promise<Warnings> {
  const prefix = generatedName(`${status?.rollout?.gameServerSet}-`, "");
  const events = await serverEvents(client, metadata.namespace, "type=Warning", signal);
  return warningsIn(events.filter(({ involvedObject }) => involvedObject.name?.startsWith(prefix)));
}

/** Prints the `gameWarnings` of a fleet that is being released. A failed or slow read must not hold up the release. */
export async function printGameWarnings(
  terminal: OutageOptions["terminal"],
  client: Reader,
  fleet: Fleet,
): Promise<void> {
  const found = await warningsOfFleet(client, fleet, AbortSignal.timeout(READ_TIMEOUT_MS)).catch(() => undefined);
  for (const warning of found?.gameWarnings ?? []) terminal.err(`Warning: ${oneLine(warning)}`);
}

/** The Events of game servers that have these fields. Empty for a user who may not list Events. */
export async function serverEvents(
  client: Reader,
  namespace: string | undefined,
  fields: string,
  signal?: AbortSignal,
): Promise<readonly Event[]> {
  const fieldSelector = `involvedObject.kind=GameServer,${fields}`;
  return (await client.list(EVENTS, { namespace, fieldSelector, signal }).catch(ignoring(isForbidden)))?.items ?? [];
}
