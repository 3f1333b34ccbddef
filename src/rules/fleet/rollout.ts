/** The contract between the fleet controller and its clients: revisions, requests, and the state of a rollout. */

import { createHash } from "node:crypto";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet, FleetSpec, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { RevisionMatches, RevisionOutcome, RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import type { ControllerRevision } from "#api/core/resources.ts";
import { semanticEqual } from "#api/meta/equality.ts";
import { isJsonObject, type JsonObject, stringifyJson, valueAt } from "#api/meta/json.ts";
import { isControlledBy } from "#api/meta/object.ts";
import { buildDigestOf, digestOf, recordedBuildOf } from "./restarts.ts";
import { safeguardsOf } from "./safeguards.ts";

/** On a Fleet, and copied to its current revision: why the template changed. */
export const CHANGE_CAUSE_ANNOTATION = "kubernetes.io/change-cause";
/** On a Fleet: `DIGEST CAUSE`, for a cause that a command has written together with the template of that digest. */
export const CAUSE_TEMPLATE_ANNOTATION = "stadion.dev/change-cause-for";
/** On a revision: when it last became the current one. */
export const RELEASED_AT_ANNOTATION = "stadion.dev/released-at";
/** On a ControllerRevision that was released again: its earlier numbers, separated by commas. */
export const FORMER_NUMBERS_ANNOTATION = "stadion.dev/former-revisions";
/** On a Fleet: the latest request to promote or abort. The controller never removes it. */
export const REQUEST_ANNOTATION = "stadion.dev/rollout-request";

/** The reason of a rollout that is `Complete`, but starts no server until an old one is no longer in use. */
export const SERVER_IN_USE = "ServerInUse";

/** The default of `firstStartMs`. It is long, because a world can load slowly. */
export const FIRST_START_MS = 600_000;

/** How long a revision that has no old server beside it may take to start, before the stable one returns. */
export function firstStartMs({ spec }: Fleet): number {
  const seconds = spec.template.spec.lifetime?.maxStartingSeconds;
  return seconds === undefined ? FIRST_START_MS : seconds * 1000;
}

/** The Fleet's annotations that give `template` a cause. */
export const causeAnnotations = (cause: string, template: FleetSpec["template"]): Record<string, string> => ({
  [CHANGE_CAUSE_ANNOTATION]: cause,
  [CAUSE_TEMPLATE_ANNOTATION]: `${digestOf(template)} ${cause}`,
});

/** Why the fleet has its template. A command's cause stays on the Fleet when another tool changes the template, but no longer applies. */
export function changeCauseOf({ metadata: { annotations = {} }, spec }: Fleet): string | undefined {
  const cause = annotations[CHANGE_CAUSE_ANNOTATION];
  const [, digest, written] = /^(\S+) (.*)$/s.exec(annotations[CAUSE_TEMPLATE_ANNOTATION] ?? "") ?? [];
  return written === cause && digest !== digestOf(spec.template) ? undefined : cause;
}

/** True if a pause holds back a change of the template. */
export const hasHeldChange = ({ spec, status }: Fleet): boolean =>
  !!spec.paused && !!status?.rollout?.templateHash && status.rollout.templateHash !== templateHash(spec.template);

/** One template in a fleet's history. */
export interface Revision {
  /** Counts up from 1. A template that is released again moves to the next number. */
  readonly number: number;
  /** The numbers that it had before, as far as the revisions that followed them are kept. */
  readonly formerNumbers: readonly number[];
  /** The name of its ControllerRevision. */
  readonly name: string;
  /** RFC 3339. */
  readonly time: string;
  readonly changeCause: string | undefined;
  readonly template: FleetSpec["template"];
  /** `Failed`: most of its matches failed. */
  readonly outcome: RevisionOutcome | "Failed" | undefined;
  readonly matches: RevisionMatches | undefined;
}

export const isInCanary = ({ canary }: RolloutStatus): boolean => canary !== undefined && !canary.promoted;

/** How a revision's rollout ended, or for the current one how it stands. Undefined if it has neither worked nor failed. */
export function outcomeOf(rollout: RolloutStatus, number: number | undefined): RevisionOutcome | undefined {
  const { revision, stableRevision, earlierRevisions, abort, probationPassed, phase, restoredRevision } = rollout;
  const earlier = earlierRevisions?.find((each) => each.revision === number);
  if (earlier) return earlier.outcome;
  if (number === stableRevision) return "Stable";
  if (number !== revision) return undefined;
  if (abort) return "Aborted";
  if (probationPassed && !isInCanary(rollout)) return "Stable";
  if (phase === "Blocked") return "Blocked";
  return restoredRevision === undefined ? undefined : "Stable";
}

export const matchesOf = (rollout: RolloutStatus, number: number | undefined): RevisionMatches | undefined =>
  number === rollout.revision
    ? rollout.matches
    : rollout.earlierRevisions?.find(({ revision }) => revision === number)?.matches;

export const describeMatches = ({ completed, failed }: RevisionMatches): string =>
  `failed in ${failed} of ${completed + failed} matches`;

/** The outcome in a fleet's history. The current revision shows how it is doing now, even if it may still become the fallback. */
function shownOutcome(rollout: RolloutStatus, number: number): Revision["outcome"] {
  const { phase, revision, stableRevision, restoredRevision, started } = rollout;
  const outcome = outcomeOf(rollout, number);
  if (outcome === "Aborted") return outcome;
  if (matchesOf(rollout, number)?.failing) return "Failed";
  const isUndo = restoredRevision !== undefined;
  const isUnfinished = number === revision && (isUndo ? phase !== "Complete" : number !== stableRevision);
  if (!isUnfinished) return outcome;
  if (phase === "Blocked") return "Blocked";
  // A build that worked before may no longer start.
  return isUndo && !started ? undefined : outcome;
}

/** The revision that gets the new matches instead of the current one, after that was blocked or aborted. */
export function fallbackRevision({ status }: Fleet): number | undefined {
  const rollout = status?.rollout ?? {};
  const outcome = outcomeOf(rollout, rollout.revision);
  return outcome === "Aborted" || outcome === "Blocked" ? rollout.stableRevision : undefined;
}

/** The revisions that take new matches although most of their matches fail. */
export function failingRevisions(fleet: Fleet): readonly (RevisionMatches & { readonly revision: number })[] {
  const rollout = fleet.status?.rollout ?? {};
  const fallback = fallbackRevision(fleet);
  const isShared = isInCanary(rollout) || !rollout.started;
  const serving =
    fallback === undefined ? [rollout.revision, isShared ? rollout.stableRevision : undefined] : [fallback];
  return [...new Set(serving)].flatMap((revision) => {
    const matches = matchesOf(rollout, revision);
    return revision !== undefined && matches?.failing ? [{ ...matches, revision }] : [];
  });
}

/** The least number of failed stops that counts against a revision. Fewer failed stops, or fewer matches to compare them with, may be chance. */
const MIN_STOPS = 3;
/** By how much of its matches a revision's failed stops must exceed those of the last stable one. */
const MIN_EXCESS_STOPS = 0.3;

/**
 * Describes the current revision's failed stops, if it has far more than the last stable one. Many games always exit with an
 * error, so only a change suggests that a script's Shutdown is hiding crashes.
 */
export function describeFailedStops({ revision, matches, earlierRevisions }: RolloutStatus = {}): string | undefined {
  const stable = earlierRevisions?.findLast(({ outcome }) => outcome === "Stable");
  const { failedStops = 0, completed = 0 } = matches ?? {};
  const usual = stable?.matches;
  if (failedStops < MIN_STOPS || usual?.failedStops === undefined || usual.completed < MIN_STOPS) return undefined;
  if (failedStops / completed < usual.failedStops / usual.completed + MIN_EXCESS_STOPS) return undefined;
  return `revision ${revision} exited with an error after Shutdown in ${failedStops} of ${completed} matches, and revision ${stable?.revision} in ${usual.failedStops} of ${usual.completed}`;
}

/** The label selector that lists a fleet's ControllerRevisions in its namespace. */
export const revisionSelector = ({ metadata }: Fleet): string => `${FLEET_LABEL}=${metadata.name}`;

/** The fleet's history, oldest first. Skips objects that it does not own or that hold no template. */
export function revisionsOf(fleet: Fleet, objects: readonly ControllerRevision[]): readonly Revision[] {
  const revisions = objects
    .flatMap((object): Revision[] => {
      const { data, revision, metadata } = object;
      const template = valueAt(data, "spec", "template");
      if (!isControlledBy(object, fleet) || !isJsonObject(template)) return [];
      return [
        {
          number: revision,
          formerNumbers: metadata.annotations?.[FORMER_NUMBERS_ANNOTATION]?.match(/\d+/g)?.map(Number) ?? [],
          name: metadata.name ?? "",
          time: metadata.annotations?.[RELEASED_AT_ANNOTATION] ?? metadata.creationTimestamp ?? "",
          changeCause: metadata.annotations?.[CHANGE_CAUSE_ANNOTATION],
          template: template as unknown as FleetSpec["template"],
          outcome: shownOutcome(fleet.status?.rollout ?? {}, revision),
          matches: matchesOf(fleet.status?.rollout ?? {}, revision),
        },
      ];
    })
    .toSorted((a, b) => a.number - b.number);
  return revisions.some(({ outcome }) => outcome === "Undone") ? withUndoneBuilds(revisions) : revisions;
}

/** A status of 0.12.0 does not name the builds of its revisions, so an undo may have left some of their restarts stable. */
function withUndoneBuilds(revisions: readonly Revision[]): readonly Revision[] {
  const builds = revisions.map(({ template }) => buildDigestOf(template));
  const latest = new Map(revisions.map(({ outcome }, index) => [builds[index], outcome]));
  return revisions.map((each, index) =>
    each.outcome === "Stable" && latest.get(builds[index]) === "Undone" ? { ...each, outcome: "Undone" } : each,
  );
}

/** The revision with the template of a Fleet or GameServerSet. */
export const revisionWith = (revisions: readonly Revision[], template: FleetSpec["template"]): Revision | undefined =>
  revisions.findLast((revision) => semanticEqual(revision.template, template));

/** True if a revision has lost matches, and completed none. They may be too few to make it `Failed`. */
export const hasOnlyFailed = ({ matches }: { readonly matches?: RevisionMatches | undefined }): boolean =>
  matches?.completed === 0 && matches.failed > 0;

/** A release that waits for its server is `Complete`, but has not started. */
const isFinished = ({ status }: Fleet): boolean =>
  status?.rollout?.phase === "Complete" && status.rollout.reason !== SERVER_IN_USE;

/** False for an undo. */
function isUnfinishedRelease(fleet: Fleet): boolean {
  const { spec, status } = fleet;
  const { restoredRevision, templateHash: seen, earlierRevisions } = status?.rollout ?? {};
  if (seen === templateHash(spec.template)) return !isFinished(fleet) && restoredRevision === undefined;
  const digest = digestOf(spec.template);
  return !earlierRevisions?.some(({ templateDigest }) => templateDigest === digest);
}

/**
 * Where an undo goes by default: to the newest stable revision with another template. One whose matches have only failed
 * comes after the other stable ones. If there is none, it goes to the one that is most likely to work, but never to one
 * that was blocked, was aborted or failed. It skips the revisions that differ from the fleet's only by a restart.
 * If a pause holds back a change, it goes to the revision before that change.
 *
 * @param runsInPlace a restart may have released other files, so nothing is skipped. The same goes for an unfinished restart.
 */
export function previousRevision(
  fleet: Fleet,
  revisions: readonly Revision[],
  runsInPlace: boolean = false,
): Revision | undefined {
  if (hasHeldChange(fleet)) return revisions.find(({ number }) => number === fleet.status?.rollout?.revision);
  const build = buildDigestOf(fleet.spec.template);
  const isOtherBuild = ({ template }: Revision): boolean => buildDigestOf(template) !== build;
  const earlier = revisions.filter(({ template }) => !semanticEqual(template, fleet.spec.template));
  const last = earlier.at(-1);
  const isRestarting = last !== undefined && !isOtherBuild(last) && isUnfinishedRelease(fleet);
  const others = runsInPlace || isRestarting ? earlier : earlier.filter(isOtherBuild);
  const sound = others.filter((each) => !hasOnlyFailed(each));
  const newest = (wanted?: RevisionOutcome, among = sound) => among.findLast(({ outcome }) => outcome === wanted);
  const wasStable = ({ number }: Revision) =>
    fleet.status?.rollout?.earlierRevisions?.find(({ revision }) => revision === number)?.wasStable;
  return (
    newest("Stable") ?? newest("Stable", others) ?? sound.findLast(wasStable) ?? newest(undefined) ?? newest("Undone")
  );
}

/**
 * True if an undo would replace this set with a stable revision. With Recreate, an undo to any other could empty the fleet.
 *
 * @param forMatches the set's servers do start, so a revision that has lost all of its matches is no better.
 */
export function canUndo(fleet: Fleet, set: string | undefined, forMatches = false): boolean {
  const { gameServerSet, revision = 0, earlierRevisions, restoredRevision } = fleet.status?.rollout ?? {};
  if (set === undefined || set !== gameServerSet) return false;
  // Stadion 0.2 stored no outcomes.
  if (!earlierRevisions) return revision > 1;
  // After an undo, the current template is among the earlier revisions too.
  const others = earlierRevisions.filter((each) => each.revision !== restoredRevision && each.gameServerSet !== set);
  const skipped = isFinished(fleet) ? buildDigestOf(fleet.spec.template) : "";
  return others.some(
    (each) => each.outcome === "Stable" && recordedBuildOf(each) !== skipped && !(forMatches && hasOnlyFailed(each)),
  );
}

/** True if the current revision has failed in a fleet that keeps one save, and is not tried again beside the stable one. */
export function hasGivenUp(fleet: Fleet): boolean {
  return !!fleet.status?.rollout?.alone && rolloutState(fleet).phase === "Blocked" && !!fallbackRevision(fleet);
}

/** `promote` ends the current canary step, and `promote-full` all of them. Both override an abort. */
export type RolloutRequest = "promote" | "promote-full" | "abort";

/** Why the request would have no effect now; undefined if it would have one. */
export function whyNotApplicable(fleet: Fleet, request: RolloutRequest): string | undefined {
  const { status } = fleet;
  const { revision, stableRevision, abort } = status?.rollout ?? {};
  if (request !== "abort") return abort || isInCanary(status?.rollout ?? {}) ? undefined : "no canary is in progress";
  if (abort) return "the rollout is already aborted";
  if (stableRevision === undefined && !safeguardsOf(fleet).rejectsBuilds)
    return "a fleet without safeguards keeps no revision to fall back on; undo the rollout instead";
  if (stableRevision === undefined) return "there is no working revision to return to";
  return stableRevision === revision ? "no rollout is in progress" : undefined;
}

/**
 * A request names the state that its sender saw, so a repeated or late one has no effect: `abort 3@HASH`,
 * `promote 3@HASH/0` for step 0 of revision 3, or `promote 3@HASH/0/aborted`. The template's hash is needed because a
 * copied or recreated Fleet keeps the annotation and counts its revisions from 1 again.
 */
function requestText({ status }: Fleet, request: RolloutRequest): string {
  const { revision, templateHash, abort, canary } = status?.rollout ?? {};
  if (request === "abort") return `abort ${revision}@${templateHash}`;
  return `${request} ${revision}@${templateHash}/${canary?.step ?? 0}${abort ? "/aborted" : ""}`;
}

/** A merge patch that makes the request. Check `whyNotApplicable` first. */
export const requestPatch = (fleet: Fleet, request: RolloutRequest): JsonObject => ({
  metadata: { annotations: { [REQUEST_ANNOTATION]: requestText(fleet, request) } },
});

/** The request that the controller has yet to act on, if any. */
export function pendingRequest(fleet: Fleet): RolloutRequest | undefined {
  const text = fleet.metadata.annotations?.[REQUEST_ANNOTATION];
  return (["promote", "promote-full", "abort"] as const).find(
    (request) => text === requestText(fleet, request) && whyNotApplicable(fleet, request) === undefined,
  );
}

export type RolloutPhase = NonNullable<RolloutStatus["phase"]>;

export interface RolloutState {
  readonly phase: RolloutPhase;
  readonly reason: string;
  readonly message: string;
}

/**
 * The state of a fleet's rollout. It is `Progressing` until the controller has seen the latest spec and request.
 * `Complete` means that every new match gets the current template; old servers may still be finishing theirs.
 */
export function rolloutState(fleet: Fleet): RolloutState {
  const { observedGeneration = 0, phase, reason = "", message = "" } = fleet.status?.rollout ?? {};
  if (!phase || observedGeneration < (fleet.metadata.generation ?? 0) || pendingRequest(fleet))
    return { phase: "Progressing", reason: "Pending", message: "waiting for the controller to observe the change" };
  return { phase, reason, message };
}

/**
 * Identifies a template in a fleet's status and in the names of its revisions. Templates that are only semantically
 * equal, such as `1000m` and `1`, have different hashes.
 */
export const templateHash = (template: FleetSpec["template"], salt = ""): string =>
  createHash("sha256").update(salt).update(stringifyJson(template)).digest("hex").slice(0, 10);

/**
 * Compares templates semantically: `1000m` equals `1`, and absent equals empty. The set that the status names for this
 * very template counts too. Up to 0.11.0, it could differ by an empty selector, and an upgrade must not replace it.
 */
export function hasTemplateOf({ spec, status }: Fleet, set: GameServerSet): boolean {
  if (semanticEqual(spec.template, set.spec.template)) return true;
  const { gameServerSet, templateHash: hash } = status?.rollout ?? {};
  return gameServerSet !== undefined && gameServerSet === set.metadata.name && hash === templateHash(spec.template);
}
