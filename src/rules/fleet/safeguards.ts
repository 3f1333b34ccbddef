/** Which of Stadion's protective defaults a fleet has. `docs/reference/safeguards.md` says what each gains and costs. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { key } from "#api/meta/field.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { quoted } from "#api/meta/quote.ts";

/** On a Fleet, or on a GameServerSet without one. It is not part of the template, so changing it starts no rollout. */
export const SAFEGUARDS_ANNOTATION = "stadion.dev/safeguards";

/** The defaults of a fleet's safeguards. Where a safeguard has an annotation of its own, that decides. */
export interface Safeguards {
  /** A rollout keeps the stable revision until the new one has passed its probation, and delays the overflow marks until then. */
  readonly fallsBack: boolean;
  /** The servers of a failed or undone build are a last resort. */
  readonly rejectsBuilds: boolean;
  /** During a drain, a rolling update stops no server before its successor is Ready. */
  readonly keepsServersInDrains: boolean;
  /** Recreate waits for old games to exit, even if nothing shows that they save. */
  readonly awaitsExits: boolean;
  /** A Ready server is not stopped at once while the wrapper counts players on it. */
  readonly awaitsPlayers: boolean;
  /** Failed starts slow down the creation of servers. */
  readonly backsOff: boolean;
  /** New Pods prefer nodes on which no start has just failed. */
  readonly avoidsBadNodes: boolean;
  readonly movesIdleServers: boolean;
  /** A match on a cordoned node becomes a last resort after a grace period. */
  readonly limitsCordonGrace: boolean;
  /** No request starts a match on a terminating node. */
  readonly refusesTerminatingNodes: boolean;
}

/** `owner` is a Fleet, or a set without one. An unknown owner has every safeguard. */
export function safeguardsOf(owner: KubeObject | undefined): Safeguards {
  const isOn = owner?.metadata.annotations?.[SAFEGUARDS_ANNOTATION] !== "false";
  const { type, canary } = (owner as Partial<Fleet> | undefined)?.spec?.strategy ?? {};
  // A canary compares two revisions and returns to the stable one, so it needs the safeguards of a rollout.
  const guardsRollouts = isOn || !!canary;
  return {
    fallsBack: guardsRollouts && type !== "Recreate",
    rejectsBuilds: guardsRollouts,
    keepsServersInDrains: guardsRollouts,
    awaitsExits: isOn,
    awaitsPlayers: isOn,
    backsOff: isOn,
    avoidsBadNodes: isOn,
    movesIdleServers: isOn,
    limitsCordonGrace: isOn,
    refusesTerminatingNodes: isOn,
  };
}

/** Admission warnings for a Fleet. */
export function safeguardWarnings({ metadata }: Fleet): string[] {
  const value = metadata.annotations?.[SAFEGUARDS_ANNOTATION];
  if (value === undefined || value === "true" || value === "false") return [];
  const path = key("metadata.annotations", SAFEGUARDS_ANNOTATION);
  return [`${path}: must be "true" or "false", but is ${quoted(value)}, so the safeguards stay on`];
}
