/** Writes the files of `stadion init`, and says what to do with them. */

import { hash } from "node:crypto";
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join, relative, sep } from "node:path";
import { FLEETS } from "#api/agones/resources.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { clusterAbove } from "#local/connection.ts";
import type { Installation } from "#local/installation.ts";
import { offlineAdmission } from "#local/offline-admission.ts";
import { StadionError } from "#operations/errors.ts";
import { programName, shellWord, stadionAt } from "#operations/hints.ts";
import { copyNotes } from "#operations/local-folder.ts";
import { sdkPortConflict } from "#rules/pod/sdk-ports.ts";
import { systemClock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { inside } from "#runtime/file-tree.ts";
import { copiedCommand } from "../copied-build.ts";
import { type GameOptions, parameterWarnings } from "../game-options.ts";
import type { Session } from "../session.ts";
import { dockerFileNames, dockerfile, existingIgnoreFiles, ignoreFile } from "./docker-files.ts";
import { planImage } from "./game-image.ts";
import { fleetOf, manifestText, needsWrapper, WRAPPER_FILE } from "./manifest.ts";

/** A public image, for which the local cluster has a built-in equivalent. */
const EXAMPLE_IMAGE = "us-docker.pkg.dev/agones-images/examples/simple-game-server:0.41";

export interface InitOptions extends GameOptions {
  readonly name: string;
  readonly namespace?: string;
  readonly filename: string;
  readonly image?: string;
}

type File = readonly [name: string, content: string];

const localPrefix = (dataDir: string): string => stadionAt(clusterAbove(dataDir) ?? dataDir);

/** For an image that exists already. */
export async function initManifest(session: Session, options: InitOptions): Promise<void> {
  const { terminal, dataDir, kubernetes } = session;
  const commandPrefix = kubernetes?.commandPrefix ?? localPrefix(dataDir);
  const { filename, image } = options;
  const text = manifestText({ ...options, image: image ?? EXAMPLE_IMAGE });
  for (const warning of saveWarnings(options)) terminal.err(`Warning: ${warning}`);
  if (filename === "-") return terminal.out(text.trimEnd());
  await createAll([[filename, text]]);
  terminal.out(`Created ${filename}. Next, with a cluster running:`);
  if (image && !kubernetes)
    terminal.out(`  ${commandPrefix} images add ${shellWord(image)} -- ./MyServer --port '$(PORT)'`);
  terminal.out(firstMatch(commandPrefix, options));
}

/** For a game in the current folder. */
export async function initGame(
  { terminal, path, dataDir, kubernetes }: Session,
  installation: Installation,
  typed: readonly string[],
  options: InitOptions,
): Promise<void> {
  const { name, filename, image = `registry.example.com/${name}:1` } = options;
  const folder = process.cwd();
  const copy = options.copy === undefined ? undefined : copiedCommand(options.copy, typed, options);
  const { command = typed, folder: build = folder, warnings = [] } = copy ?? {};
  const packaged = inside(folder, build);
  if (!packaged)
    throw new StadionError("Usage", `--copy must be inside this folder, from which the image is built: got ${build}`);
  if (image.includes("@"))
    throw new StadionError("Usage", `--image must have a tag, because a new image has no digest yet: got ${image}`);
  const isWrapped = needsWrapper(command, options);
  const planned = await planImage({ command, folder: build, path, needsWrapper: isWrapped });
  const game = { ...planned, folder: relative(dirname(filename), build).replaceAll(sep, "/") || "." };
  const wrapper = isWrapped && filename !== "-" ? await placeWrapper(installation, build) : undefined;
  const plan = { ...options, image, game, wrapperFile: wrapper?.name };
  const { spec } = offlineAdmission(installation.version, systemClock.now())(FLEETS, fleetOf(plan));
  const { readyOnPort, protocol } = options;
  const conflict = typeof readyOnPort === "number" && sdkPortConflict(spec.template, readyOnPort, protocol);
  const printNotes = (): void => {
    if (conflict) terminal.err(`Warning: --ready-on-port: ${conflict}.`);
    for (const warning of [...warnings, ...saveWarnings(options)]) terminal.err(`Warning: ${warning}`);
    for (const note of [
      ...(copy ? [...copyNotes(name, build), "On Kubernetes, also mount a persistent volume at that path."] : []),
      ...planned.notes,
      ...optionNotes(command, options),
    ])
      terminal.err(`Note: ${note}`);
  };
  if (filename === "-") {
    terminal.out(manifestText(plan).trimEnd());
    return printNotes();
  }

  if (inside(build, homedir()) || inside(build, dataDir) === "./")
    throw new StadionError(
      "Usage",
      `all of ${folder} would go into the image, with any keys in it: run init in a folder that has only the game`,
    );
  const [recipe, ignore] = dockerFileNames(folder, name);
  const copied = existingIgnoreFiles(folder).join(" and ");
  const files: File[] = [
    [filename, manifestText(plan)],
    [recipe, dockerfile(planned.base, packaged)],
    [ignore, ignoreFile(folder, [dataDir, filename, recipe, ignore])],
  ];
  if (wrapper) {
    const file = join(packaged, wrapper.name);
    if (build !== folder)
      terminal.err(`Note: every build needs ${file}. If yours empties its folder, copy the file back.`);
    if (!wrapper.exists) files.push([file, wrapper.text]);
  }
  await createAll(files);
  const remote = kubernetes?.commandPrefix ?? `${programName()} --context "$(kubectl config current-context)"`;
  terminal.out(`Created ${files.map(([file]) => file).join(", ")}.

On the local cluster:
${firstMatch(localPrefix(dataDir), options)}

On Kubernetes:
  docker build --platform linux/${planned.architecture}${recipe === "Dockerfile" ? "" : ` -f ${recipe}`} -t ${image} .
  docker push ${image}
${firstMatch(remote, options)}`);
  printNotes();
  if (copied) terminal.err(`Note: ${ignore} repeats the rules of ${copied}. Remove any that exclude the game's files.`);
  for (const file of await readdir(build))
    if (/^\.env(?:\.|$)/.test(file))
      terminal.err(`Note: ${file} stays out of the image. Put its values in the manifest's env, or in a Secret.`);
}

/** Another fleet in the folder may have a copy already. If that is of another version, the new one gets its own name. */
async function placeWrapper(
  installation: Installation,
  folder: string,
): Promise<{ name: string; text: string; exists: boolean }> {
  const text = await bundledWrapper(installation);
  const read = (name: string) => readFile(join(folder, name), "utf8").catch(() => undefined);
  const isTaken = ((await read(WRAPPER_FILE)) ?? text) !== text;
  const name = isTaken ? `stadion-wrap-${hash("sha256", text).slice(0, 8)}.mjs` : WRAPPER_FILE;
  return { name, text, exists: (await read(name)) === text };
}

/** In a clone, the CLI may run from the sources, but only the bundle works as a copy. */
function bundledWrapper({ wrapper }: Installation): Promise<string> {
  const file = wrapper.endsWith(".ts") ? join(dirname(wrapper), "../../dist/wrap.mjs") : wrapper;
  return readFile(file, "utf8").catch((cause: unknown) => {
    throw new StadionError("Refused", `cannot read ${file}: run "npm run build" in Stadion's clone`, { cause });
  });
}

/** Recreate is the strategy for a game that saves one world, but is not enough to keep its save. */
function saveWarnings({ strategy, replicas }: InitOptions): string[] {
  if (strategy !== "Recreate") return [];
  return [
    replicas === undefined &&
      `the manifest's autoscaler runs several servers at once. If the game saves one world, they overwrite each other's save: remove the autoscaler and set "replicas: 1", as --replicas 1 does.`,
    (replicas ?? 1) <= 1 &&
      "the manifest has no volume, so on Kubernetes a save is deleted with its server. To keep it, mount a PersistentVolumeClaim where the game saves.",
  ].filter((warning) => typeof warning === "string");
}

function optionNotes(command: readonly string[], options: InitOptions): string[] {
  const { image, env } = options;
  return [
    ...parameterWarnings(command, options),
    !command.some((word) => /\bPORT\b|STADION_PORT_/.test(word)) &&
      "The command has no $(PORT), so the game must read its port from the variable PORT.",
    ...(env ?? [])
      .filter(({ value }) => value.includes(process.cwd()))
      .map(
        ({ name }) =>
          `--env ${name} names a path that the image will not have. For saves, mount a volume there. For a file of the build, use a relative path.`,
      ),
    options.playersCommand &&
      "The image must have every program that --players-command runs. Install them in the Dockerfile, or no server becomes Ready.",
    env && "The manifest has the values of --env as plain text. Move any password to a Secret.",
    !image && "Without --image, the image's name is a placeholder. Replace it before you push.",
  ].filter((note) => typeof note === "string");
}

/** Until the rollout is complete, an allocation may get an older build, or time out during an image pull. */
function firstMatch(stadion: string, options: InitOptions): string {
  const { name, namespace = "default", filename, parameter } = options;
  const fleet = name + namespaceFlag(namespace);
  const commands = [
    `apply -f ${shellWord(filename)}`,
    `rollout status ${fleet}`,
    `allocate ${fleet} ${parameter ? "--wait 20s --load 30s" : "--wait 30s"}`,
  ];
  return commands.map((command) => `  ${stadion} ${command}`).join("\n");
}

const AS_OWNER =
  "Run init as a user who may write to this folder, because it needs no cluster. To print only the manifest, add --filename -";

/** Creates every file or none. The first is the manifest. */
async function createAll(files: readonly File[]): Promise<void> {
  for (const [at, [name, content]] of files.entries()) {
    await writeFile(name, content, { flag: "wx" }).catch(async (cause: NodeJS.ErrnoException) => {
      await Promise.all(files.slice(0, at).map(([created]) => rm(created)));
      const advice = at === 0 ? "choose another file with --filename" : "move it away first";
      const remedy = cause.code === "EACCES" ? `\n  ${AS_OWNER}` : "";
      const message =
        cause.code === "EEXIST"
          ? `${name} already exists: ${advice}`
          : `cannot write ${name}: ${messageOf(cause)}${remedy}`;
      throw new StadionError("Usage", message, { cause });
    });
  }
}
