/** A restart is a revision whose template differs from an earlier one only in an annotation, so both have the same build. */
import { createHash } from "node:crypto";
import type { Fleet, FleetSpec } from "#api/agones/fleet/fleet.ts";
import type { EarlierRevision, RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { isJsonObject, type JsonObject, stringifyJson } from "#api/meta/json.ts";
import { timeText } from "#api/meta/time.ts";

type Template = FleetSpec["template"];

/** On a Fleet's template, as `kubectl rollout restart` sets it on a Deployment's. */
export const RESTARTED_AT_ANNOTATION = "kubectl.kubernetes.io/restartedAt";
/** On a Fleet: the digest of a template that `run` released after the files of the running build had been overwritten. */
export const REPLACED_FILES_ANNOTATION = "stadion.dev/restart-alone";

/** How many revisions a fleet's history keeps. */
export const MAX_REVISIONS = 10;

function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys);
  if (!isJsonObject(value)) return value;
  const keys = Object.keys(value).toSorted();
  return Object.fromEntries(keys.map((key) => [key, withSortedKeys(value[key])]));
}

/** Unlike `templateHash`, it is the same for a template that another tool has written. */
export const digestOf = (template: Template): string =>
  createHash("sha256")
    .update(stringifyJson(withSortedKeys(template)))
    .digest("hex")
    .slice(0, 10);

/** The same for a template and all its restarts. */
export function buildDigestOf({ metadata, ...template }: Template): string {
  const { annotations: { [RESTARTED_AT_ANNOTATION]: _, ...annotations } = {}, ...rest } = metadata ?? {};
  const kept = { ...rest, ...(Object.keys(annotations).length > 0 && { annotations }) };
  return digestOf({ ...template, ...(Object.keys(kept).length > 0 && { metadata: kept }) });
}

export const recordedBuildOf = ({ buildDigest, templateDigest }: EarlierRevision): string | undefined =>
  buildDigest ?? templateDigest;

/** A merge patch that replaces every server by starting a rollout. `now` is in milliseconds since the epoch. */
export const restartPatch = (now: number): JsonObject => ({
  spec: { template: { metadata: { annotations: { [RESTARTED_AT_ANNOTATION]: timeText(now) } } } },
});

/** The template that `restartPatch(now)` gives. */
export function restarted({ metadata, ...template }: Template, now: number): Template {
  const annotations = { ...metadata?.annotations, [RESTARTED_AT_ANNOTATION]: timeText(now) };
  return { ...template, metadata: { ...metadata, annotations } };
}

/** True if the current revision has overwritten the files of the one before it. An undo to it is an ordinary one. */
export function hasReplacedFiles({ metadata, spec }: Fleet, { restoredRevision }: RolloutStatus): boolean {
  const digest = metadata.annotations?.[REPLACED_FILES_ANNOTATION];
  return digest !== undefined && restoredRevision === undefined && digest === digestOf(spec.template);
}

export interface Kept {
  /** Undefined if it is unknown, and so differs from every other. */
  readonly build: string | undefined;
  readonly isStable: boolean;
  /** A rollout uses it. */
  readonly isNeeded: boolean;
}

/**
 * The revisions that no longer fit in the history; `all` is oldest first. Each of the last `MAX_REVISIONS` builds keeps its
 * newest stable revision, or else its newest one. Its other revisions only fill the room that is left.
 */
export function surplusRevisions<T>(all: readonly T[], describe: (revision: T) => Kept): readonly T[] {
  if (all.length <= MAX_REVISIONS) return [];
  const entries = all.map((revision) => ({ revision, ...describe(revision) }));
  const builds = [...Map.groupBy(entries, (each) => each.build ?? each).values()];
  const lastOf = (build: typeof entries) => entries.findLastIndex((each) => build.includes(each));
  const unneeded = builds
    .filter((build) => !build.some(({ isNeeded }) => isNeeded))
    .sort((a, b) => lastOf(a) - lastOf(b));
  const outdated = unneeded.slice(0, Math.max(0, builds.length - MAX_REVISIONS)).flat();
  const best = new Set(builds.map((build) => build.findLast(({ isStable }) => isStable) ?? build.at(-1)));
  const repeats = entries.filter((each) => !each.isNeeded && !best.has(each) && !outdated.includes(each));
  const excess = Math.max(0, entries.length - outdated.length - MAX_REVISIONS);
  return [...outdated, ...repeats.slice(0, excess)].map(({ revision }) => revision);
}
