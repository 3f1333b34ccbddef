/** What a rollback cannot restore on the local cluster, which keeps a build only if it is copied. */
import { relative, resolve } from "node:path";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { stopCommandProblem } from "#api/core/stop-command.ts";
import { expandVariables } from "#api/core/variables.ts";
import { deepEqual, semanticEqual } from "#api/meta/equality.ts";
import {
  type Build,
  type ImageCommand,
  type ImageMap,
  recordedBuild,
  type Snapshot,
  sourceFolder,
  wrapperArguments,
} from "#api/stadion/image-map.ts";
import { RESTARTED_AT_ANNOTATION } from "#rules/fleet/restarts.ts";
import type { Revision } from "#rules/fleet/rollout.ts";
import { wrapperFlagValues } from "#rules/pod/wrapper.ts";
import { changedFiles, newerFile, readBuild, statOf } from "./builds.ts";
import { fleetMapping, gameOf, imagesOf } from "./images.ts";
import { judgeRelease, type Release } from "./snapshots/check-release.ts";
import { isSameFolder } from "./snapshots/paths.ts";
import { readSnapshot, snapshotsFolder } from "./snapshots/store.ts";

/** For each revision, the files that have changed since `stadion run` released it. */
export async function overwrittenFiles(map: ImageMap, revisions: readonly Revision[]): Promise<string[][]> {
  // Revisions mostly name the same files, which are read once.
  const read = new Map<string, Promise<Build>>();
  const changesOf = async (image: string): Promise<string[]> => {
    const { build = {} } = map[image] ?? {};
    const files = Object.keys(build);
    return changedFiles(build, await read.getOrInsertComputed(files.join("\0"), () => readBuild(files)));
  };
  return Promise.all(revisions.map(async (spec) => (await Promise.all(imagesOf({ spec }).map(changesOf))).flat()));
}

export interface UndoProblem {
  readonly message: string;
  /** An undo is refused without force. */
  readonly needsForce: boolean;
  /** What to do instead of forcing it. */
  readonly remedy?: string;
}

/** Why new servers of `target` may not run the build that it was released with, or may not save. */
export async function lostBuild(
  map: ImageMap,
  fleet: Fleet,
  revisions: readonly Revision[],
  target: Revision,
  dataDir: string | undefined,
): Promise<UndoProblem[]> {
  const { command = [], args = [] } = gameOf(target.template);
  const [mapped, running] = [fleetMapping(map, fleet, target.template), fleetMapping(map, fleet)];
  const badStop = stopCommandProblem(
    command.length > 0 ? [] : wrapperFlagValues(mapped?.command ?? [], "--stop-command"),
  );
  const stops = badStop ? [{ message: `in revision ${target.number}, ${badStop}`, needsForce: false }] : [];
  if (!mapped?.snapshot) return [...(await folderProblems(map, fleet, revisions, target, dataDir)), ...stops];
  if (dataDir === undefined) return stops;
  const { snapshot, folder } = mapped;
  const isForeign = folder !== undefined && !isSameFolder(folder, snapshot.source);
  const release = { fleet, running, isForeign, isReturn: true, command: [...mapped.command, ...command, ...args] };
  return [...(await snapshotProblems(target, snapshot, { ...release, dataDir })), ...stops];
}

/** The problems of a revision whose servers run whatever is in a folder. */
async function folderProblems(
  map: ImageMap,
  fleet: Fleet,
  revisions: readonly Revision[],
  target: Revision,
  dataDir: string | undefined,
): Promise<UndoProblem[]> {
  const { number, template, time } = target;
  const [mapped, running] = [fleetMapping(map, fleet, template), fleetMapping(map, fleet)];
  const build = recordedBuild(mapped);
  const files = changedFiles(build, await readBuild(Object.keys(build)));
  if (files.length > 0) {
    const message = `the build of revision ${number} is gone: new servers run whatever is now at ${files.join(", ")}`;
    return [{ message, needsForce: true, remedy: "Put that build back and try again" }];
  }
  const start = startOf(map, fleet, target);
  if (!start || semanticEqual(template, fleet.spec.template)) return [];
  const hasSameStart = (each: Pick<Revision, "template">): boolean => deepEqual(startOf(map, fleet, each), start);
  const lost = `Stadion cannot restore the files of revision ${number}`;
  // Times of revisions are rounded down to the second.
  const newer = await newerFile(start.folder, Date.parse(time) + 1000, [...Object.keys(build), dataDir]);
  if (newer) {
    // A game's own logs and saves are newer too, so only an undo that would restore nothing else is refused.
    const isPutBack = changedFiles(recordedBuild(running), build).length > 0;
    const isSame =
      deepEqual(wrapperFlagsOf(mapped), wrapperFlagsOf(running)) && hasSameSettings(template, fleet.spec.template);
    const restoresNothing = !isPutBack && hasSameStart(fleet.spec) && isSame;
    const message = `${lost}: new servers run whatever is now in ${start.folder}, where ${relative(start.folder, newer)} has changed since`;
    return [{ message, needsForce: restoresNothing, remedy: "Fix the files there and release them" }];
  }
  const later = [...revisions.filter((each) => each.number > number), fleet.spec];
  const message = `${lost}: a later revision has the same folder and command, so new servers run whatever is now in ${start.folder}`;
  return later.some(hasSameStart) ? [{ message, needsForce: false }] : [];
}

function wrapperFlagsOf(mapped: ImageCommand | undefined): readonly string[] | undefined {
  const words = mapped && wrapperArguments(mapped);
  return words?.slice(0, words.indexOf("--"));
}

/** True if the templates differ at most in the game's image, and in the time of a restart. */
function hasSameSettings(a: Revision["template"], b: Revision["template"]): boolean {
  const settings = (template: Revision["template"]): unknown => {
    const { metadata, spec } = structuredClone(template);
    const { [RESTARTED_AT_ANNOTATION]: _, ...annotations } = metadata?.annotations ?? {};
    Object.assign(gameOf({ spec }), { image: "" });
    return { metadata: { ...metadata, annotations }, spec };
  };
  return semanticEqual(settings(a), settings(b));
}

async function snapshotProblems({ number }: Revision, snapshot: Snapshot, release: Release): Promise<UndoProblem[]> {
  const { dataDir, running } = release;
  const files = await readSnapshot(dataDir, snapshot);
  if (!files) {
    const message = `the snapshot of revision ${number} is missing from ${snapshotsFolder(dataDir)}, so its servers cannot start`;
    return [{ message, needsForce: true, remedy: "Put that build back and try again" }];
  }
  const { links, saves, codeWarnings } = await judgeRelease(files, release);
  const foreign = {
    message: `revision ${number} is a snapshot of ${snapshot.source}, in which ${links.text}. The fleet may not keep its own saves`,
    needsForce: true,
    remedy: "Copy that build into the fleet's own folder and release it with a new tag",
  };
  const { lost, deadEnd, mayBeLog } = saves;
  const copying = `revision ${number} runs in copies of its build, so the next server does not get what the game saves in its folder`;
  const problem = deadEnd
    ? `leads to ${deadEnd}, where the game would find no saves`
    : "is not a link out of the build, so whatever the game saves there is lost";
  const warnings = [
    ...(running?.snapshot ? saves.warnings : [copying]),
    ...codeWarnings.map((text) => `in revision ${number}, ${text}`),
  ];
  const restore = mayBeLog ? "If it is a save, put it there. If it is a log, create the file" : "Put the saves there";
  const remedy = deadEnd ? restore : "Release that build again with the link";
  const loss = { message: `in revision ${number}, ${lost} ${problem}`, needsForce: saves.verdict === "refuse", remedy };
  return [
    ...(links.verdict === "refuse" ? [foreign] : []),
    ...(lost ? [loss] : []),
    ...warnings.map((message) => ({ message, needsForce: false })),
  ];
}

/** Where and how a template's game starts. Undefined if its image is not mapped to a folder. */
function startOf(
  map: ImageMap,
  fleet: Fleet,
  { template }: Pick<Revision, "template">,
): { folder: string; words: string[] } | undefined {
  const { command = [], args = [], env = [], workingDir = "." } = gameOf(template);
  const mapped = fleetMapping(map, fleet, template);
  const source = mapped && sourceFolder(mapped);
  if (!mapped || !source) return undefined;
  const wrapped = wrapperArguments(mapped);
  const words = [...(wrapped?.slice(wrapped.indexOf("--") + 1) ?? mapped.command), ...command, ...args];
  const variables = Object.fromEntries(env.map(({ name, value = "" }) => [name, value]));
  const own = resolve(source, workingDir);
  // The node ignores a working directory that only the image has.
  const folder = statOf(own) ? own : source;
  // A copied build names its files by relative paths.
  return { folder, words: words.map((word) => resolve(folder, expandVariables(word, variables))) };
}
