/** The state changes of each server, which the API forgets. */
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { parseTime } from "#api/meta/time.ts";
import { namesOf, shortNames } from "./match-names.ts";
import type { Transition } from "./protocol.ts";
import { phaseOf, stateOf } from "./summaries.ts";

export const MAX_TRANSITIONS = 50;

export const lastAllocated = ({ metadata }: GameServer): string | undefined =>
  metadata.annotations?.[LAST_ALLOCATED_ANNOTATION];

/** `time` is absent for the servers of the first list. */
export function addTransition(timeline: Transition[], server: GameServer, time: number | undefined): void {
  const state = stateOf(server);
  if (timeline.at(-1)?.state === state) return;
  if (state === "Allocated") time ??= parseTime(lastAllocated(server));
  const matchId = state === "Allocated" ? shortNames(namesOf(server)).matchId : undefined;
  if (timeline.push({ state, phase: phaseOf(server), matchId, time }) > MAX_TRANSITIONS) timeline.shift();
}
