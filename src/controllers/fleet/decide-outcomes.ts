/** Keeps the outcomes of a fleet's earlier revisions, and decides which old sets are kept from new players. */
import type { FleetSpec, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { EarlierRevision, RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { buildDigestOf, digestOf, recordedBuildOf, surplusRevisions } from "#rules/fleet/restarts.ts";
import { allocationWeight } from "#rules/gameserver/eligibility.ts";

export function earlierRevisionWith(
  { earlierRevisions }: RolloutStatus,
  template: FleetSpec["template"],
): EarlierRevision | undefined {
  const digest = digestOf(template);
  return earlierRevisions?.find(({ templateDigest }) => templateDigest === digest);
}

/** Records an earlier revision. Like the history, the list has each template once and always keeps the stable one. */
export function withOutcome(
  rollout: RolloutStatus,
  set: GameServerSet | undefined,
  record: Pick<EarlierRevision, "revision" | "outcome" | "wasStable" | "matches">,
): RolloutStatus {
  const { revision, outcome } = record;
  const { earlierRevisions = [], stableRevision } = rollout;
  const known = earlierRevisions.find((each) => each.revision === revision);
  if (known && known.outcome === outcome) return rollout;
  const matches = record.matches ?? known?.matches;
  const templateDigest = set && digestOf(set.spec.template);
  const others = earlierRevisions.filter(
    (each) => each.revision !== revision && (!set || each.templateDigest !== templateDigest),
  );
  const buildDigest = set && buildDigestOf(set.spec.template);
  const digests = { templateDigest, ...(buildDigest !== templateDigest && { buildDigest }) };
  const all: EarlierRevision[] = [...others, { ...record, matches, gameServerSet: set?.metadata.name, ...digests }];
  all.sort((a, b) => a.revision - b.revision);
  const dropped = surplusRevisions(all, (each) => ({
    build: recordedBuildOf(each),
    isStable: each.outcome === "Stable",
    isNeeded: each.revision === stableRevision,
  }));
  return { ...rollout, earlierRevisions: all.filter((each) => !dropped.includes(each)) };
}

/** An undo from `set` to another build also undoes the stable revisions that differ from that set's only by a restart. */
export function withRestartsUndone(
  rollout: RolloutStatus,
  set: GameServerSet,
  restored: FleetSpec["template"],
  sets: readonly GameServerSet[],
): RolloutStatus {
  const build = buildDigestOf(set.spec.template);
  if (build === buildDigestOf(restored)) return rollout;
  // Records of 0.12.0 lack the build.
  const names = sets.filter(({ spec }) => buildDigestOf(spec.template) === build).map(({ metadata }) => metadata.name);
  const earlierRevisions = rollout.earlierRevisions?.map((each) =>
    each.outcome === "Stable" && (recordedBuildOf(each) === build || names.includes(each.gameServerSet))
      ? { ...each, outcome: "Undone" as const, wasStable: true }
      : each,
  );
  return { ...rollout, earlierRevisions };
}

export const earlierRevisionOf = (
  { earlierRevisions }: RolloutStatus,
  set: GameServerSet,
): EarlierRevision | undefined =>
  earlierRevisions?.findLast(({ gameServerSet }) => gameServerSet === set.metadata.name);

/**
 * True if an old set's build was blocked, aborted or undone. Without an outcome, a set that has a weight stays limited:
 * it is a canary that was never promoted, or it has outlived the record of its revision. Restarts can push out that
 * record, so the set is also rejected once no revision of its build is stable, and one was undone.
 */
export function isRejected(rollout: RolloutStatus, set: GameServerSet): boolean {
  const outcome = earlierRevisionOf(rollout, set)?.outcome;
  if (outcome) return outcome !== "Stable";
  const build = buildDigestOf(set.spec.template);
  const outcomes = rollout.earlierRevisions?.flatMap((each) => (recordedBuildOf(each) === build ? each.outcome : []));
  return allocationWeight(set) !== undefined || (!!outcomes?.includes("Undone") && !outcomes.includes("Stable"));
}
