/** Keeps the outcomes of a fleet's earlier revisions, and decides which old sets are kept from new players. */
import type { FleetSpec, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { EarlierRevision, RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { digestOf, MAX_REVISIONS } from "#rules/fleet/rollout.ts";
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
  const all = [...others, { ...record, matches, gameServerSet: set?.metadata.name, templateDigest }].toSorted(
    (a, b) => a.revision - b.revision,
  );
  const dropped = all.length > MAX_REVISIONS && all.find((each) => each.revision !== stableRevision);
  return { ...rollout, earlierRevisions: all.filter((each) => each !== dropped) };
}

export const earlierRevisionOf = (
  { earlierRevisions }: RolloutStatus,
  set: GameServerSet,
): EarlierRevision | undefined =>
  earlierRevisions?.findLast(({ gameServerSet }) => gameServerSet === set.metadata.name);

/**
 * True if an old set's build was blocked, aborted or undone. Without an outcome, a set that has a weight stays limited:
 * it is a canary that was never promoted, or it has outlived the record of its revision.
 */
export function isRejected(rollout: RolloutStatus, set: GameServerSet): boolean {
  const outcome = earlierRevisionOf(rollout, set)?.outcome;
  return outcome ? outcome !== "Stable" : allocationWeight(set) !== undefined;
}
