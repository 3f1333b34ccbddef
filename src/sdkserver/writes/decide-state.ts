/**
 * Decides what becomes of the state that a game has requested.
 *
 * A `Ready()` or `Reserve()` is postponed while the stored object has holds. It takes effect in a write of its own, after the
 * last hold has ended. Only that write can free the server, so the game can admit players until it is due.
 */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { attempt } from "#api/meta/attempt.ts";
import { formatDuration } from "#api/meta/duration.ts";
import { launchesOnAllocation } from "#rules/gameserver/launch.ts";
import { POSTPONED_STATE_ANNOTATION } from "#rules/match/keys.ts";
import { readMatch } from "#rules/match/read.ts";
import { allocationBeforeJoins, hasUnseenAllocation } from "#rules/match/write-ids.ts";
import { lastAddition, type Ordered } from "../counts/decide-list.ts";
import type { Change, StateChange, WriteEvent } from "./decide-types.ts";

interface StateDecision {
  readonly state?: StateChange;
  /** The write ends the server's match, and may start another. */
  readonly endsMatch?: boolean;
  /** The value for `POSTPONED_STATE_ANNOTATION`. */
  readonly postponed?: string;
  readonly event?: WriteEvent;
}

const isState = (change: Change): change is StateChange => change.type === "state";
export const freesServer = ({ state }: StateChange): boolean => state === "RequestReady" || state === "Reserved";

/**
 * Decides whether a write of `changes` sets the requested state, or without a request, the one that an earlier write postponed.
 * `later` are the other pending changes.
 */
export function decideState(
  gameServer: GameServer,
  changes: readonly Ordered<Change>[],
  later: readonly Ordered<Change>[],
  endless = false,
): StateDecision {
  const requested = changes.find(isState);
  const postponed = postponedCall(gameServer)?.call;
  const asked = requested ?? postponed;
  const stored = gameServer.status?.state;
  if (!asked || (asked.onlyFrom ?? stored) !== stored) return {};
  const frees = freesServer(asked);
  const call = asked.state === "Reserved" ? "Reserve()" : "Ready()";
  const objection = objectionTo(asked, gameServer, [...changes, ...later]);
  if (frees && objection)
    return { event: { type: "Warning", reason: "SDKChangeDropped", message: `${call} was ignored: ${objection}` } };
  if (!endless && (isBeingDeleted(gameServer) || stored === "Unhealthy")) return {};
  const waits =
    (stored === "Allocated" && readMatch(gameServer).holds.length > 0) || (!requested && later.some(isState));
  if (!frees || !waits) {
    const endsMatch = (frees || asked.startsMatch === true) && !objection && !waits;
    return { state: asked, endsMatch, event: eventOf(asked) };
  }
  const message = `${call} takes effect when the held seats expire, unless a player arrives`;
  return {
    postponed: [
      asked.state,
      asked.reservedForMs,
      allocationBeforeJoins(gameServer),
      JSON.stringify(seatLists(gameServer)),
    ].join(),
    ...(requested && { event: { type: "Normal", reason: "SDKChangePostponed", message } }),
  };
}

/** True if a postponed call has no hold left to wait for, so the next write decides it. */
export const isPostponedCallDue = (gameServer: GameServer): boolean =>
  postponedCall(gameServer) !== undefined && readMatch(gameServer).holds.length === 0;

/** True if it is too late for a player to cancel a postponed call, because its write may be on its way. */
export function isClosedToPlayers(gameServer: GameServer, pending: readonly Ordered<Change>[], list: string): boolean {
  const postponed = postponedCall(gameServer);
  if (!postponed?.lists.includes(list) || !isPostponedCallDue(gameServer)) return false;
  const calls = [postponed.call, ...pending.filter(isState).filter(freesServer)];
  return calls.some((call) => !objectionTo(call, gameServer, pending));
}

/** What the game could not know when it asked to leave its match, if anything. */
function objectionTo(
  { seenAllocation, seenBeforeJoins, serial: askedAt = 0 }: Ordered<StateChange>,
  gameServer: GameServer,
  pending: readonly Ordered<Change>[],
): string | undefined {
  // The seats of a join postpone the call, so that the server is freed if its players never come.
  if (hasUnseenAllocation(gameServer, seenAllocation) && allocationBeforeJoins(gameServer) !== seenBeforeJoins)
    return "the server was allocated, and the SDK server had not seen that at the time of the call";
  if (launchesOnAllocation(gameServer.spec) && gameServer.status?.state === "Allocated")
    return "a game that an allocation has started cannot host another match";
  const lists = seatLists(gameServer);
  const hasArrival = pending.some(
    (change) => change.type === "list" && lastAddition(change) > askedAt && lists.includes(change.key),
  );
  return hasArrival ? "seats were held, and a player has arrived since the call" : undefined;
}

/** The lists in which an addition is a player's arrival. */
function seatLists(gameServer: GameServer): string[] {
  if (gameServer.status?.state !== "Allocated") return [];
  return [
    ...new Set([...(postponedCall(gameServer)?.lists ?? []), ...readMatch(gameServer).holds.map(({ list }) => list)]),
  ];
}

function postponedCall({ metadata, status }: GameServer): { call: StateChange; lists: readonly string[] } | undefined {
  const [state, ms, seenAllocation, ...rest] = metadata.annotations?.[POSTPONED_STATE_ANNOTATION]?.split(",") ?? [];
  if (status?.state !== "Allocated" || (state !== "RequestReady" && state !== "Reserved")) return undefined;
  const reservation = /^\d{1,13}$/.test(ms ?? "") && { reservedForMs: Number(ms) };
  return {
    call: {
      type: "state",
      state,
      at: 0,
      ...reservation,
      ...(seenAllocation && { seenAllocation, seenBeforeJoins: seenAllocation }),
    },
    lists: parseNames(rest.join()),
  };
}

/** A record can have no lists. */
function parseNames(text: string): readonly string[] {
  const names: unknown = attempt(() => JSON.parse(text));
  return Array.isArray(names) ? names : [];
}

function eventOf({ state, reservedForMs }: StateChange): WriteEvent {
  if (state === "Unhealthy") return { type: "Warning", reason: state, message: "Health check failure" };
  const duration = reservedForMs === undefined ? "" : `, for ${formatDuration(reservedForMs)}`;
  return { type: "Normal", reason: state, message: `SDK state change${duration}` };
}
