/** A fleet's rollout on its page: its state, its revisions and their differences, and the actions that steer it. */
import { structuredPatch } from "diff";
import { stringify } from "yaml";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { byAge } from "#api/meta/object-order.ts";
import { badRequest, statusError } from "#api/meta/status.ts";
import type { ImageMap } from "#api/stadion/image-map.ts";
import { runsInPlace } from "#operations/images.ts";
import type { UndoProblem } from "#operations/lost-builds.ts";
import {
  discardsChange,
  listRevisions,
  requestRollout,
  rolesOf,
  setPaused,
  undoRollout,
  undoWarning,
} from "#operations/rollout.ts";
import { undoProblems } from "#operations/undo-problems.ts";
import {
  fallbackRevision,
  hasTemplateOf,
  previousRevision,
  type Revision,
  SERVER_IN_USE,
  templateHash,
  whyNotApplicable,
} from "#rules/fleet/rollout.ts";
import { servingRevision } from "#rules/fleet/serving.ts";
import type { Backend } from "./options.ts";
import { MAX_DIFF_LINES, PAGE_SIZE, type RevisionRow, type RolloutSummary, type TemplateDiff } from "./protocol.ts";
import { imageOf, shorten } from "./summaries.ts";
import { requireName, targetOf } from "./view-query.ts";

const MAX_DIFF_MS = 200;

/** `undefined` if the controller reports no rollouts, as Agones' does not. */
export function summarizeRollout(fleet: Fleet, sets: readonly GameServerSet[]): RolloutSummary | undefined {
  const { spec, status: { rollout } = {} } = fleet;
  if (!rollout?.phase) return undefined;
  const { phase, reason, message = "", revision, stableRevision, canary } = rollout;
  const { steps = [], maxFailurePercent } = spec.strategy?.canary ?? {};
  const isFinished = canary?.promoted && phase === "Complete";
  return {
    phase,
    message,
    waits: reason === SERVER_IN_USE,
    revision,
    stableRevision,
    fallback: fallbackRevision(fleet),
    serving: servingRevision(fleet, sets),
    paused: spec.paused === true,
    position: positionOf(fleet),
    template: templateHash(spec.template),
    canPromote: whyNotApplicable(fleet, "promote") === undefined,
    canAbort: whyNotApplicable(fleet, "abort") === undefined,
    canary: canary && !isFinished ? { ...canary, steps, maxFailurePercent } : undefined,
  };
}

/** If a pause holds back a change of the fleet's template: the set whose template is still the current one. */
export function heldSet(fleet: Fleet, sets: readonly GameServerSet[]): GameServerSet | undefined {
  const current = sets.find(({ metadata }) => metadata.name === fleet.status?.rollout?.gameServerSet);
  return fleet.spec.paused && current && !hasTemplateOf(fleet, current) ? current : undefined;
}

/** If a release waits for an old server in use: the newest set that has one. */
export function awaitedSet({ status }: Fleet, sets: readonly GameServerSet[]): GameServerSet | undefined {
  if (status?.rollout?.reason !== SERVER_IN_USE) return undefined;
  const old = sets.filter(({ metadata }) => metadata.name !== status.rollout?.gameServerSet).toSorted(byAge);
  return old.findLast((set) => set.status?.replicas) ?? old.at(-1);
}

function positionOf({ status }: Fleet): string {
  const { revision, canary, abort } = status?.rollout ?? {};
  return [revision, canary?.step, abort?.reason].join("/");
}

/** Newest first. */
export function revisionRows(
  fleet: Fleet,
  revisions: readonly Revision[],
  images: ImageMap,
  isHeld: boolean,
): RevisionRow[] {
  const names = new Map(revisions.flatMap((each) => [each.number, ...each.formerNumbers].map((n) => [n, each.name])));
  const previous = previousRevision(fleet, revisions, runsInPlace(images, fleet));
  return revisions
    .slice(-PAGE_SIZE)
    .reverse()
    .map((revision) => ({
      name: revision.name,
      number: revision.number,
      time: Date.parse(revision.time) || undefined,
      changeCause: revision.changeCause && shorten(revision.changeCause),
      image: revision.template.spec?.template ? imageOf(revision.template.spec) : "",
      previous: revision === previous,
      outcome: revision.outcome,
      warning: undoWarning(fleet, revision),
      replaced: names.get(revision.number - 1),
      ...rolesOf(fleet, revision),
      ...(isHeld && { current: revision.number === fleet.status?.rollout?.revision }),
    }));
}

/** What changes from the revision named `from` to the one named `to`. The fleet's template takes the place of a missing one. */
export async function templateDiff(backend: Backend, body: JsonObject): Promise<TemplateDiff> {
  const fleet = await readFleet(backend, body);
  const revisions = await listRevisions(backend.client, fleet);
  const to = body.to === undefined ? undefined : revisionNamed(revisions, "to", body);
  const fromName = body.from ?? revisions.find(({ number }) => number === body.fromNumber)?.name;
  if (body.fromNumber !== undefined && !fromName) throw statusError("NotFound", "That revision is no longer kept.");
  const from = fromName === undefined ? fleet.spec : revisionNamed(revisions, "from", { from: fromName });
  const yaml = ({ template }: Pick<Revision, "template">): string =>
    stringify(template, { version: "1.1", lineWidth: 0, sortMapEntries: true, aliasDuplicateObjects: false });
  const patch = structuredPatch("", "", yaml(from), yaml(to ?? fleet.spec), "", "", {
    context: 3,
    timeout: MAX_DIFF_MS,
  });
  const lines = (patch?.hunks ?? []).flatMap((hunk, position) => (position > 0 ? [" …", ...hunk.lines] : hunk.lines));
  const problems =
    to && body.from === undefined && !discardsChange(fleet, to)
      ? await undoProblems(backend, fleet, revisions, to)
      : [];
  return {
    lines: lines.slice(0, MAX_DIFF_LINES).map(shorten),
    truncated: !patch || lines.length > MAX_DIFF_LINES,
    notRestorable: describe(problems, true),
    filesWarning: describe(problems, false),
  };
}

export async function rollBack(backend: Backend, body: JsonObject): Promise<void> {
  const fleet = await readFleet(backend, body);
  const revisions = await listRevisions(backend.client, fleet);
  const revision = revisionNamed(revisions, "to", body);
  const isChecked = body.force !== true && !discardsChange(fleet, revision);
  const problem = isChecked && describe(await undoProblems(backend, fleet, revisions, revision), true);
  if (problem) throw statusError("Conflict", `Rolling back needs confirmation, because ${problem}.`);
  await undoRollout(backend.client, fleet, revision);
}

export async function pause(backend: Backend, body: JsonObject): Promise<void> {
  if (typeof body.paused !== "boolean") throw badRequest(`paused must be true or false, found "${body.paused ?? ""}"`);
  await setPaused(backend.client, await readFleet(backend, body), body.paused);
}

export const promote = (backend: Backend, body: JsonObject): Promise<void> => decide(backend, body, "promote");
export const abort = (backend: Backend, body: JsonObject): Promise<void> => decide(backend, body, "abort");

/** Acts only on the step that the user saw. */
async function decide(backend: Backend, body: JsonObject, request: "promote" | "abort"): Promise<void> {
  const fleet = await readFleet(backend, body);
  if (body.position !== positionOf(fleet))
    throw statusError("Conflict", "The rollout has moved on. Close this dialog and review its new state.");
  await requestRollout(backend.client, fleet, request === "promote" && body.full === true ? "promote-full" : request);
}

async function readFleet({ client }: Backend, body: JsonObject): Promise<Fleet> {
  const { namespace, name, uid } = targetOf(body);
  const fleet = await client.get(FLEETS, namespace, name);
  requireSameFleet(fleet, uid);
  // The dialog has shown what this template would become, or replace.
  if (body.template !== undefined && body.template !== templateHash(fleet.spec.template))
    throw statusError("Conflict", "The fleet's template has changed. Close this dialog and review the new state.");
  return fleet;
}

export function requireSameFleet({ metadata }: Fleet, uid: string): void {
  if (metadata.uid !== uid) throw statusError("Conflict", `Fleet ${metadata.name} was deleted and created again.`);
}

/** Finds a revision by name, because a template's number changes when it is released again. */
function revisionNamed(revisions: readonly Revision[], field: string, body: JsonObject): Revision {
  const name = requireName(field, body[field]);
  const found = revisions.find((revision) => revision.name === name);
  if (!found) throw statusError("NotFound", `Revision ${name} is no longer kept.`);
  return found;
}

/** The messages of the problems that need force, or of the others. */
const describe = (problems: readonly UndoProblem[], needsForce: boolean): string | undefined =>
  problems.flatMap((each) => (each.needsForce === needsForce ? each.message : [])).join(". Also, ") || undefined;
