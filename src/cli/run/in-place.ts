/** What `run` does for a build that is not copied, and so consists of whatever is in its folder. */
import { relative } from "node:path";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { NODES } from "#api/core/resources.ts";
import { printable } from "#api/meta/printable.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import type { Client } from "#kube/client.ts";
import { isLoopbackName } from "#net/http/allowed-hosts.ts";
import { shortCause } from "#operations/apply.ts";
import { scanFolder } from "#operations/builds.ts";
import { StadionError } from "#operations/errors.ts";
import { listRevisions, restartRollout } from "#operations/rollout.ts";
import { digestOf, REPLACED_FILES_ANNOTATION } from "#rules/fleet/restarts.ts";
import { causeAnnotations, pendingRequest, revisionWith } from "#rules/fleet/rollout.ts";
import type { GameOptions } from "../game-options.ts";
import type { Session } from "../session.ts";

type Template = Fleet["spec"]["template"];

/** On a Fleet: `DIGEST@TIME@LISTING`, for the template that `run` last released. The time of a revision has only whole seconds. */
export const RUN_TIME_ANNOTATION = "stadion.dev/run-time";

const annotationOf = (template: Template, now: number, listing: string): Record<string, string> => ({
  [RUN_TIME_ANNOTATION]: `${digestOf(template)}@${new Date(now).toISOString()}@${listing}`,
});

/** Records the current folder for a release. */
export async function runTimeAnnotation({ dataDir }: Session, template: Template): Promise<Record<string, string>> {
  const now = Date.now();
  return annotationOf(template, now, (await scanFolder(process.cwd(), [dataDir])).listing);
}

/** Tells the controller that the revision before `template` is nothing to fall back on. */
export const replacedFilesAnnotation = (template: Template): Record<string, string> => ({
  [REPLACED_FILES_ANNOTATION]: digestOf(template),
});

/** What to say before a release of overwritten files. `fleet` is the fleet after that release. */
export const noFallbackWarnings = ({ spec }: Fleet): string[] =>
  spec.replicas === 1 && !spec.strategy?.canary && !spec.paused
    ? [
        "Warning: in a fleet of one, the old game stops before the new one starts. A build that runs in place cannot return, so a broken build leaves the fleet empty. For a fallback, use --copy.",
      ]
    : [];

/** For a new fleet. Throws `StadionError` if the cluster serves other machines, and the user has not said how the build runs. */
export async function requireChoice(client: Client, { copy, inPlace }: GameOptions): Promise<void> {
  if (copy !== undefined || inPlace) return;
  const { items } = await client.list(NODES);
  const external = items
    .flatMap(({ status }) => status?.addresses ?? [])
    .find(({ type, address }) => type.startsWith("External") && !isLoopbackName(address));
  if (!external) return;
  const lines = [
    `this cluster serves players at ${external.address}, so a new fleet needs --copy or --in-place:`,
    "  --copy FOLDER keeps each build, so a broken one can be undone. The game must save outside that folder.",
    "  --in-place runs this folder, where the game can save. A broken rebuild leaves the fleet without servers.",
  ];
  throw new StadionError("Usage", lines.join("\n"));
}

/** When the fleet's template was released, in milliseconds since the epoch, and with which files. Either may not be recorded. */
async function lastRelease(client: Client, fleet: Fleet): Promise<{ since?: number; listing?: string }> {
  const [digest, time = "", listing] = fleet.metadata.annotations?.[RUN_TIME_ANNOTATION]?.split("@") ?? [];
  if (digest === digestOf(fleet.spec.template) && Date.parse(time)) return { since: Date.parse(time), listing };
  const revision = revisionWith(await listRevisions(client, fleet), fleet.spec.template);
  return { since: revision && Date.parse(revision.time) + 1000 };
}

export interface FolderRelease {
  /** The fleet, if it was restarted. */
  readonly restarted?: Fleet;
  readonly notes: readonly string[];
}

/**
 * Restarts a fleet whose template `run` has not changed, if anything in the current folder has. A game's own logs and saves
 * look the same as a new build, so the notes name the file. Throws `StadionError` if a pause keeps the change from being released.
 * `compared` are the files whose contents are known to be the same, and `command` is for the fleet's history.
 */
export async function releaseFolder(
  { dataDir, commandPrefix, terminal }: Session,
  client: Client,
  fleet: Fleet,
  { command, compared }: { readonly command: string; readonly compared: readonly string[] },
): Promise<FolderRelease> {
  const { name, namespace = "" } = fleet.metadata;
  const rollout = (verb: string): string => `${commandPrefix} rollout ${verb} ${name}${namespaceFlag(namespace)}`;
  const [now, last] = [Date.now(), await lastRelease(client, fleet)];
  const { newer, listing } = await scanFolder(process.cwd(), [dataDir], { since: last.since, compared });
  if (!newer && (last.listing ?? listing) === listing)
    return { notes: [`If hidden files, or files outside this folder, changed, run: ${rollout("restart")}`] };

  const file = newer ? printable(relative(process.cwd(), newer)) : "the list of files";
  const { phase } = fleet.status?.rollout ?? {};
  const held = `${file} has changed, but is not released`;
  if (fleet.spec.paused)
    throw new StadionError(
      "RolloutStopped",
      `fleet ${name} is paused: ${held}\n  Before you repeat this command, run: ${rollout("resume")}`,
    );
  if (phase === "Aborted" || phase === "Paused" || pendingRequest(fleet) === "abort")
    return { notes: [`${held}, because the rollout has stopped. To release it anyway, run: ${rollout("restart")}`] };

  for (const warning of noFallbackWarnings(fleet)) terminal.err(warning);
  const restarted = await restartRollout(client, fleet, now, (template) => ({
    ...annotationOf(template, now, listing),
    ...replacedFilesAnnotation(template),
    ...causeAnnotations(shortCause(`${command} (change to ${file})`), template),
  }));
  const notes = [
    `${file} has changed since the last release. Keep the game's logs and saves out of this folder, or each run restarts the fleet.`,
  ];
  return { restarted, notes };
}
