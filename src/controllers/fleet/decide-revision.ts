/** Decides which revision a fleet is rolling out, and which one it can fall back on. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { RevisionOutcome, RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { anyOf, byAge, byName } from "#api/meta/object-order.ts";
import { hasReplacedFiles } from "#rules/fleet/restarts.ts";
import { hasTemplateOf, matchesOf, outcomeOf, templateHash } from "#rules/fleet/rollout.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import { failsAfterReady, failsToStart, failureOf, hasPassedProbation, isServing } from "./decide-health.ts";
import { earlierRevisionOf, earlierRevisionWith, withOutcome, withRestartsUndone } from "./decide-outcomes.ts";
import { replicaCounts } from "./decide-shrink.ts";

/** What the fleet's template means for its current revision. */
export type Change =
  | "None"
  /** The template has changed, but the fleet is paused. */
  | "Held"
  /** A new revision begins. */
  | "Release"
  /** A new revision begins, with the template of a stable one. */
  | "Undo";

/** A fleet's sets by role. Sets that are being deleted have none. */
export interface Revisions {
  readonly change: Change;
  /** The set of the current revision; undefined until it is created. */
  readonly current: GameServerSet | undefined;
  /** All other sets, oldest first. */
  readonly old: readonly GameServerSet[];
  /** The old set of the last working revision, until the current one has taken over. */
  readonly fallback: GameServerSet | undefined;
  /** The fleet's stored rollout status, after the change. */
  readonly rollout: RolloutStatus;
}

/**
 * When several sets have the fleet's template, the oldest is current and the others are drained like old revisions. `now`
 * is in milliseconds since the epoch.
 *
 * @param hasOneSave see `decide-alone.ts`
 */
export function decideRevision(
  fleet: Fleet,
  sets: readonly GameServerSet[],
  now: number,
  hasOneSave: boolean = false,
): Revisions {
  const living = sets.filter(({ metadata }) => !metadata.deletionTimestamp).toSorted(anyOf(byAge, byName));
  const stored = fleet.status?.rollout ?? {};
  const matching = living.find((set) => hasTemplateOf(fleet, set));
  const previous = stored.revision
    ? (named(living, stored.gameServerSet) ??
      living.find(({ spec }) => templateHash(spec.template) === stored.templateHash))
    : (matching ?? living.at(-1));
  const hash = templateHash(fleet.spec.template);
  const isSame = hash === stored.templateHash || (matching !== undefined && matching === previous);
  const restored = isSame ? undefined : restoredRevision(fleet, stored, matching);
  const change = isSame ? "None" : fleet.spec.paused ? "Held" : restored === undefined ? "Release" : "Undo";
  const current = change === "Held" ? previous : matching;
  const old = living.filter((set) => set !== current);

  let rollout: RolloutStatus = { ...stored, probationPassed: hasPassedProbation(fleet, previous, now) };
  if (!stored.revision) rollout = change === "Held" && !current ? { revision: 0 } : adopted(current, old);
  else if (change === "Release" || change === "Undo") rollout = superseded(fleet, rollout, living, previous, restored);
  if (change === "Release" && fleet.spec.strategy?.canary) rollout = { ...rollout, canary: { step: 0 } };
  if (change !== "Held") rollout = { ...rollout, templateHash: hash };

  // A revision whose files were overwritten would start the new ones, and keep the new one from being tried again.
  const fallsBack = safeguardsOf(fleet).fallsBack && !(hasOneSave && hasReplacedFiles(fleet, rollout));
  const keepsFallback = fallsBack || rollout.abort !== undefined;
  const fallback = keepsFallback ? named(old, rollout.stableGameServerSet) : undefined;
  return { change, current, old, fallback, rollout: withRoles(rollout, current, old, fallback) };
}

const named = (sets: readonly GameServerSet[], name: string | undefined): GameServerSet | undefined =>
  sets.find(({ metadata }) => metadata.name === name);

/** The stable revision that has the fleet's template, if any. `matching` is the set with that template. */
function restoredRevision(
  fleet: Fleet,
  stored: RolloutStatus,
  matching: GameServerSet | undefined,
): number | undefined {
  if (matching && matching.metadata.name === stored.stableGameServerSet) return stored.stableRevision;
  const earlier = earlierRevisionWith(stored, fleet.spec.template);
  return earlier?.outcome === "Stable" ? earlier.revision : undefined;
}

/**
 * The first status of a fleet, which may already have sets. An old set that only finishes its matches is not brought
 * back, unless nothing else serves.
 */
function adopted(current: GameServerSet | undefined, old: readonly GameServerSet[]): RolloutStatus {
  const serving = old.filter(isServing);
  const stable =
    serving.find(({ spec }) => spec.replicas > 0) ??
    (isServing(current) || replicaCounts(current).spec === 0 ? undefined : serving.at(-1));
  return stable ? { revision: 2, stableRevision: 1, stableGameServerSet: stable.metadata.name } : { revision: 1 };
}

/**
 * The status with which the next revision begins. `restored` is set for an undo. An unfinished revision
 * takes the fallback's place only if it has passed its probation and its canary.
 */
function superseded(
  fleet: Fleet,
  stored: RolloutStatus,
  sets: readonly GameServerSet[],
  previous: GameServerSet | undefined,
  restored: number | undefined,
): RolloutStatus {
  const { revision = 0, stableRevision, stableGameServerSet, earlierRevisions, matches } = stored;
  const fallback = named(sets, stableGameServerSet);
  const outcome = finalOutcome(fleet, stored, previous, fallback, restored !== undefined);
  const takesOver = fallback ? outcome === "Stable" : isServing(previous);
  let next: RolloutStatus = {
    revision: revision + 1,
    restoredRevision: restored,
    fromZero: stored.fromZero,
    // A build keeps its record when it is released again.
    matches: earlierRevisionWith(stored, fleet.spec.template)?.matches,
    earlierRevisions,
    ...(previous && takesOver
      ? { stableRevision: revision, stableGameServerSet: previous.metadata.name }
      : { stableRevision, stableGameServerSet }),
  };
  const wasStable = outcome === "Undone" && outcomeOf(stored, revision) === "Stable";
  next = withOutcome(next, previous, { revision, outcome, matches, ...(wasStable && { wasStable }) });
  if (previous && restored !== undefined) next = withRestartsUndone(next, previous, fleet.spec.template, sets);
  // An undone build that carries the next release is stable again.
  const stable = named(sets, next.stableGameServerSet);
  const isCarrier = stable && restored === undefined && safeguardsOf(fleet).fallsBack;
  if (!isCarrier || outcomeOf(next, next.stableRevision) === "Blocked") return next;
  return withOutcome(next, stable, { revision: next.stableRevision ?? 0, outcome: "Stable" });
}

function finalOutcome(
  fleet: Fleet,
  stored: RolloutStatus,
  set: GameServerSet | undefined,
  fallback: GameServerSet | undefined,
  isUndo: boolean,
): RevisionOutcome | undefined {
  const outcome = outcomeOf(stored, stored.revision);
  if (outcome === "Aborted" || outcome === "Blocked") return outcome;
  if (stored.matches?.failing) return "Blocked";
  // A pause can hide the phase Blocked.
  if (outcome === undefined ? failureOf(set) : isDisproved(fleet, stored, set, fallback)) return "Blocked";
  return isUndo ? "Undone" : outcome;
}

/** True if a revision that has counted as stable does not work after all. */
function isDisproved(
  fleet: Fleet,
  { revision, stableRevision, restoredRevision, phase, earlierRevisions }: RolloutStatus,
  set: GameServerSet | undefined,
  fallback: GameServerSet | undefined,
): boolean {
  if (restoredRevision !== undefined && phase !== "Complete" && failsToStart(set)) return true;
  const isComplete = revision === stableRevision;
  const { fallsBack } = safeguardsOf(fleet);
  const isFirst = !earlierRevisions?.some(({ outcome }) => outcome === "Stable" || outcome === "Undone");
  // Neither had a probation. Once a rollout is complete, servers that cannot start point to an outage or a quota.
  if (isComplete) return (!fallsBack || isFirst) && failsAfterReady(set);
  if (!fallsBack) return !!failureOf(set);
  if (phase !== "Blocked" && !failureOf(set)) return false;
  // One server is enough to pass the probation, so a build that then stalls must have taken over most of the fleet.
  const { replicas, busy } = replicaCounts(fallback);
  return replicas - busy > replicaCounts(set).ready;
}

/** Names the sets in the status, and drops what cannot apply without a fallback. */
function withRoles(
  rollout: RolloutStatus,
  current: GameServerSet | undefined,
  old: readonly GameServerSet[],
  fallback: GameServerSet | undefined,
): RolloutStatus {
  const gameServerSet = current?.metadata.name;
  const { stableRevision: revision = 0, stableGameServerSet, abort: _, canary, probationPassed: __, ...rest } = rollout;
  // An adopted set, or one from before outcomes were stored, has no record yet.
  if (fallback) {
    const outcome = fallbackOutcome(rollout, fallback, old);
    return withOutcome({ ...rollout, gameServerSet }, fallback, { revision, outcome });
  }
  // Without a revision to return to, an abort or canary would leave the fleet empty.
  const isStable = current !== undefined && gameServerSet === stableGameServerSet;
  return { ...rest, gameServerSet, ...(isStable && { stableRevision: rollout.revision, stableGameServerSet, canary }) };
}

/** A restored build can become the fallback before it has a server. While the undone build remains, it is judged by its starts. */
function fallbackOutcome(
  rollout: RolloutStatus,
  fallback: GameServerSet,
  old: readonly GameServerSet[],
): RevisionOutcome | undefined {
  const outcome = outcomeOf(rollout, rollout.stableRevision);
  const hasUndone = old.some((set) => set.spec.replicas > 0 && earlierRevisionOf(rollout, set)?.wasStable);
  if (!hasUndone || matchesOf(rollout, rollout.stableRevision)?.failing) return outcome;
  if (outcome === "Stable" && failsToStart(fallback)) return "Blocked";
  return outcome === "Blocked" && isServing(fallback) ? "Stable" : outcome;
}
