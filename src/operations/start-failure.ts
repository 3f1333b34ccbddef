/** What the set of a fleet's current version reports about servers that fail to start. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { semanticEqual } from "#api/meta/equality.ts";

/** The set's delay starts at 1 s and doubles with each failed attempt, so this is the delay after the fourth in a row. */
const GIVE_UP_DELAY_SECONDS = 8;

export interface StartFailure {
  readonly cause: string;
  /** Between attempts. */
  readonly delaySeconds: number;
}

export function startFailureOf(fleet: Fleet, sets: readonly GameServerSet[]): StartFailure | undefined {
  const current = sets.find(
    ({ spec, metadata }) => !metadata.deletionTimestamp && semanticEqual(spec.template, fleet.spec.template),
  );
  const { status, message = "" } = conditionOf(current?.status?.conditions, "BackingOff") ?? {};
  if (status !== "True") return undefined;
  const [, cause = message, seconds = 0] = /^(.*); retrying one server every (\d+) s$/s.exec(message) ?? [];
  return { cause, delaySeconds: Number(seconds) };
}

/** `atStart` is the failure from before the wait. Its cause may have been fixed since, so one more attempt must fail. */
export const keepsFailing = (now: StartFailure, atStart: StartFailure | undefined): boolean =>
  now.delaySeconds >= GIVE_UP_DELAY_SECONDS && now.delaySeconds > (atStart?.delaySeconds ?? 0);
