/**
 * The rule for a launch parameter that does not set `private`. Fleets rely on it for their passwords, so any change
 * either opens a private match or splits a room. A fleet that needs another result sets the field.
 */
import type { LaunchParameter } from "#api/agones/gameserver/launch.ts";

const SECRET_NAME =
  /pass(w|code|phrase)|secret|token|(^|_)(pass|pin|private|pwd?)($|_)|(access|invite|join|server)_?(code|key|pass)/i;

/** Whether a search treats a parameter without the field as private. One that may have a room code does so only for likely secrets. */
export function isAssumedPrivate(parameter: LaunchParameter, mayHaveRoomCode: boolean): boolean {
  if (parameter.private !== undefined) return false;
  return !mayHaveRoomCode || !parameter.default || SECRET_NAME.test(parameter.name);
}
