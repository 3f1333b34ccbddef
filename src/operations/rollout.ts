/** Reads and steers a fleet's rollout. A request that does not apply rejects with `StadionError`. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { CONTROLLER_REVISIONS } from "#api/core/resources.ts";
import { semanticEqual } from "#api/meta/equality.ts";
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import type { JsonPatchOperation } from "#api/meta/patch/json-patch.ts";
import type { Client, Reader } from "#kube/client.ts";
import { RESTARTED_AT_ANNOTATION, restarted, restartPatch } from "#rules/fleet/restarts.ts";
import {
  CHANGE_CAUSE_ANNOTATION,
  causeAnnotations,
  describeMatches,
  hasHeldChange,
  hasOnlyFailed,
  previousRevision,
  type Revision,
  type RolloutRequest,
  requestPatch,
  revisionSelector,
  revisionsOf,
  rolloutState,
  whyNotApplicable,
} from "#rules/fleet/rollout.ts";
import { stopCommandWarnings } from "#rules/pod/stop-command.ts";
import type { Clock } from "#runtime/clock.ts";
import { StadionError } from "./errors.ts";

/** How long a request waits for the controller to catch up with earlier changes. */
const CATCH_UP_MS = 5_000;
const POLL_MS = 200;
const UNDO_PREFIX = /^Undo to revision \d+(: |$)/;

/** Oldest first. */
export async function listRevisions(client: Reader, fleet: Fleet): Promise<readonly Revision[]> {
  const scope = { namespace: fleet.metadata.namespace, labelSelector: revisionSelector(fleet) };
  return revisionsOf(fleet, (await client.list(CONTROLLER_REVISIONS, scope)).items);
}

/** The revision with this number, or for 0 the one that an undo returns to by default. See `previousRevision` for `runsInPlace`. */
export function findRevision(
  fleet: Fleet,
  revisions: readonly Revision[],
  number: number,
  runsInPlace = false,
): Revision {
  const found =
    number === 0 ? previousRevision(fleet, revisions, runsInPlace) : revisions.find((each) => each.number === number);
  if (found) return found;
  const kept = revisions.map((each) => each.number).join(", ") || "none";
  if (number === 0 && previousRevision(fleet, revisions, true))
    throw refused(
      fleet,
      `has no earlier build that worked, only restarts of this one (revisions kept: ${kept}). To return to one anyway, add --to-revision`,
    );
  const wanted = number > 0 ? `revision ${number}` : `earlier revision${revisions.length > 1 ? " that worked" : ""}`;
  const hint = number === 0 && revisions.length > 1 ? ". To return to one anyway, add --to-revision" : "";
  throw refused(fleet, `has no ${wanted} (revisions kept: ${kept})${hint}`);
}

export interface RevisionRoles {
  /** The revision has the fleet's template. */
  readonly current: boolean;
  /** The revision is the one that the fleet falls back on, and its matches do not fail. */
  readonly stable: boolean;
  readonly aborted: boolean;
}

export const rolesOf = ({ spec, status }: Fleet, { number, template, outcome }: Revision): RevisionRoles => ({
  current: semanticEqual(template, spec.template),
  stable: number === status?.rollout?.stableRevision && outcome !== "Failed",
  aborted: outcome === "Aborted",
});

/** Only a return to a stable revision skips a fleet's canary. */
export const startsCanary = ({ spec, status }: Fleet, { number, outcome }: Revision): boolean =>
  !!spec.strategy?.canary && outcome !== "Stable" && number !== status?.rollout?.stableRevision;

const RISKS = {
  Blocked: "was blocked: its servers failed to start or to stay up",
  Aborted: "was aborted",
  Undone: "was undone",
} as const;

/** What to tell someone who returns to this revision; undefined if nothing speaks against it. */
export function rollbackWarning({ number, outcome, matches }: Revision): string | undefined {
  if (outcome === "Stable" && !hasOnlyFailed({ matches })) return undefined;
  if (outcome === "Stable" || outcome === "Failed") return matches && `revision ${number} ${describeMatches(matches)}`;
  return `revision ${number} ${outcome ? RISKS[outcome] : "is not known to have worked"}`;
}

/** `rollbackWarning`, the launch parameters that callers could no longer send, and a stop command that cannot work. */
export function undoWarning({ spec }: Fleet, revision: Revision): string | undefined {
  const kept = new Set(revision.template.spec.launch?.parameters?.map(({ name }) => name));
  const lost = (spec.template.spec.launch?.parameters ?? []).map(({ name }) => name).filter((name) => !kept.has(name));
  const refusal = `revision ${revision.number} refuses requests that set the launch parameter ${lost.join(" or ")}`;
  const stops = stopCommandWarnings(revision.template.spec, "spec.template.spec");
  return [rollbackWarning(revision), lost.length > 0 && refusal, ...stops].filter(Boolean).join("; ") || undefined;
}

/** True if a return to `revision` only discards the change that a pause holds back. */
export const discardsChange = (fleet: Fleet, { number }: Revision): boolean =>
  hasHeldChange(fleet) && number === fleet.status?.rollout?.revision;

/**
 * Restores a revision's template. In a paused fleet, that can only take the place of a change that is waiting.
 * Returns `fleet` itself if it already has that template.
 */
export async function undoRollout(client: Client, fleet: Fleet, revision: Revision): Promise<Fleet> {
  if (semanticEqual(fleet.spec.template, revision.template)) return fleet;
  if (!hasHeldChange(fleet)) requireUnpaused(fleet, "roll back");
  const { namespace = "", name = "", uid = "", annotations } = fleet.metadata;
  const { number, changeCause, template } = revision;
  const undone = [`Undo to revision ${number}`, changeCause?.replace(UNDO_PREFIX, "")].filter(Boolean).join(": ");
  const cause = discardsChange(fleet, revision) ? changeCause : undone;
  const pathOf = (key: string): string => `/metadata/annotations/${key.replace("/", "~1")}`;
  // A merge patch would keep the fields that only the newer template has.
  const operations: JsonPatchOperation[] = [
    { op: "test", path: "/metadata/uid", value: uid },
    { op: "replace", path: "/spec/template", value: template as unknown as JsonValue },
    ...(annotations ? [] : [{ op: "add", path: "/metadata/annotations", value: {} } as const]),
  ];
  if (cause !== undefined)
    for (const [key, value] of Object.entries(causeAnnotations(cause, template)))
      operations.push({ op: "add", path: pathOf(key), value });
  else if (annotations?.[CHANGE_CAUSE_ANNOTATION] !== undefined)
    operations.push({ op: "remove", path: pathOf(CHANGE_CAUSE_ANNOTATION) });
  return client.patch(FLEETS, namespace, name, { type: "json", operations });
}

/** Returns `fleet` itself if it is already in that state. */
export async function setPaused(client: Client, fleet: Fleet, paused: boolean): Promise<Fleet> {
  if ((fleet.spec.paused ?? false) === paused) return fleet;
  const changed = await patchFleet(client, fleet, { spec: { paused: paused || null } });
  // Agones' CRD drops the field without an error.
  if (paused && !changed.spec.paused)
    throw refused(fleet, "cannot be paused: this cluster's Fleet CRD has no spec.paused; upgrade Stadion");
  return changed;
}

/**
 * Starts a rollout of the same template. `now` is in milliseconds since the epoch.
 *
 * @param annotationsFor the Fleet's annotations to write with the restarted template
 */
export async function restartRollout(
  client: Client,
  fleet: Fleet,
  now: number,
  annotationsFor?: (template: Revision["template"]) => Readonly<Record<string, string>>,
): Promise<Fleet> {
  requireUnpaused(fleet, "restart");
  const { template } = fleet.spec;
  // The time has whole seconds, and must differ from that of the last restart.
  const sinceLast = now - Date.parse(template.metadata?.annotations?.[RESTARTED_AT_ANNOTATION] ?? "");
  const time = Math.abs(sinceLast) < 2000 ? Math.max(now, now - sinceLast + 1000) : now;
  const next = restarted(template, time);
  const annotations = { ...causeAnnotations("stadion rollout restart", next), ...annotationsFor?.(next) };
  return patchFleet(client, fleet, { ...restartPatch(time), metadata: { annotations } });
}

/** Promotes or aborts the rollout as `fleet` shows it. If it has moved on since, the controller ignores the request. */
export async function requestRollout(client: Client, fleet: Fleet, request: RolloutRequest): Promise<Fleet> {
  const why = whyNotApplicable(fleet, request);
  if (why) throw refused(fleet, `cannot be ${request === "abort" ? "aborted" : "promoted"}: ${why}`);
  return patchFleet(client, fleet, requestPatch(fleet, request));
}

/** Reads the fleet until its status reflects its spec and any request, or for at most 5 seconds. */
export async function observedFleet(client: Reader, fleet: Fleet, clock: Clock, signal: AbortSignal): Promise<Fleet> {
  const { namespace = "", name = "" } = fleet.metadata;
  const deadline = clock.monotonic() + CATCH_UP_MS;
  let latest = fleet;
  while (rolloutState(latest).reason === "Pending" && clock.monotonic() < deadline) {
    await clock.sleep(POLL_MS, signal);
    latest = await client.get(FLEETS, namespace, name);
  }
  return latest;
}

/** The UID keeps the patch from changing a new fleet of the same name. */
function patchFleet(client: Client, { metadata }: Fleet, change: JsonObject): Promise<Fleet> {
  const { namespace = "", name = "", uid } = metadata;
  const patch = { ...change, metadata: { ...(change.metadata as JsonObject | undefined), uid } };
  return client.patch(FLEETS, namespace, name, { type: "merge", patch });
}

function requireUnpaused(fleet: Fleet, action: string): void {
  if (fleet.spec.paused) throw refused(fleet, `is paused: resume it before you ${action}`);
}

const refused = ({ metadata }: Fleet, problem: string): StadionError =>
  new StadionError("Refused", `fleet ${metadata.name} ${problem}`);
