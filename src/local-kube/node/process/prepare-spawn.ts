/** Turns a container and its image mapping into a command line, an environment, a working directory and a user. */
import { existsSync } from "node:fs";
import { chown, stat } from "node:fs/promises";
import { delimiter, isAbsolute, resolve } from "node:path";
import type { Container, Pod } from "#api/core/pod.ts";
import { isSupervised } from "#api/core/supervision.ts";
import { expandVariables } from "#api/core/variables.ts";
import type { Reader } from "#kube/client.ts";
import { CommandError, findExecutable } from "#runtime/find-executable.ts";
import { interpreterName, isProgramPath, programFile } from "#runtime/program-path.ts";
import { MountPointError } from "#runtime/remove-tree.ts";
import type { StartRequest } from "../container-runtime.ts";
import { containerEnvironment, type Environment, portEnvironment } from "../environment/container-environment.ts";
import type { NodeFacts } from "../environment/downward-api.ts";
import { provideVolumes } from "../environment/volumes.ts";
import type { ImageCommand } from "../image-resolver.ts";
import type { PodEvents } from "../pod/pod-events.ts";
import type { StateFolder } from "../state/state-folder.ts";
import type { BuildCopies } from "./build-copies.ts";
import { type ContainerUser, containerUser } from "./container-user.ts";
import type { ProcessHost, SpawnRequest } from "./process-host.ts";

export interface PrepareOptions {
  readonly host: ProcessHost;
  readonly folder: StateFolder;
  readonly reader: Pick<Reader, "get">;
  readonly node: NodeFacts;
  readonly events: Pick<PodEvents, "skippedVariables" | "missingPath">;
  /** Names of the containers that run inside the agent. */
  readonly handlers: Pick<ReadonlySet<string>, "has">;
  /** Variables such as PATH and HOME. The image mapping and the Pod override them. */
  readonly baseEnvironment: Environment;
  /** Further variables for a container, such as `STADION_PORT_<NAME>` for ports that only the game server names. */
  readonly environmentFor?: (pod: Pod, container: Container) => Promise<Environment> | Environment;
}

type Warn = (message: string) => void;

/** Also creates the container's folders. Rejects with `CommandError` or `ContainerConfigError`. */
export async function prepareSpawn(
  request: StartRequest,
  image: ImageCommand,
  options: PrepareOptions,
  copies: BuildCopies,
): Promise<SpawnRequest> {
  const { pod, container, run } = request;
  const { host, folder, reader, node, events } = options;
  const { uid = "", name = "" } = pod.metadata;
  const requested = containerUser(pod, container, options.handlers);
  const { user, podGroup }: ContainerUser = requested.podGroup !== undefined && host.canSwitchUsers() ? requested : {};
  const makeScratch = async (): Promise<string> => {
    const scratch = await folder.makeScratchFolder(uid, container.name, podGroup);
    if (user) await chown(scratch, user.uid, user.gid);
    return scratch;
  };
  const warn: Warn = (message) => events.missingPath(pod, `Container ${container.name}: ${message}`);
  const files = image.snapshotFolder
    ? await copies.provide(image.snapshotFolder, await makeScratch(), { owner: user, signal: request.signal })
    : (image.cwd ?? (await makeScratch()));
  const workingDirectory = await workingDirectoryOf(container, files, warn);
  const temporary =
    isSupervised(pod, container.name) &&
    (await folder.makeTemporaryFolder(uid, container.name, workingDirectory, podGroup).catch(endIfMounted));
  const overrides = request.environment;
  const folderOf = (volume: string): string => folder.volumeFolder(uid, volume, podGroup);
  const defaults = {
    ...(user ? forOtherUser(options.baseEnvironment, await makeScratch()) : options.baseEnvironment),
    HOSTNAME: pod.spec.hostname || name,
    ...image.env,
    ...(temporary && { TMPDIR: temporary, TEMP: temporary, TMP: temporary }),
    ...portEnvironment(container),
    ...(await options.environmentFor?.(pod, container)),
    ...(await provideVolumes({ pod, container, reader, folderOf, isShared: podGroup !== undefined })),
  };
  const skipped: Warn = (message) => events.skippedVariables(pod, message);
  const environment = await containerEnvironment({ pod, container, node, defaults, overrides, reader, skipped });
  const command = await commandOf(container, image, { environment, workingDirectory }, (path) => {
    // With the runner, Kubernetes needs the image's own path there.
    if (!(isSupervised(pod, container.name) && isAbsolute(path)))
      warn(
        `command "${path}" does not exist on this machine, so the image's mapped command runs instead. Correct the path, or remove the field.`,
      );
  });
  const runFile = folder.runFile(uid, container.name, run);
  // Servers would otherwise share one tmux server, which ends with the run that has started it.
  const tmux = needsTmuxFolder(environment) && (await folder.makeTmuxFolder(uid, podGroup));
  const stdin = container.stdin || container.tty;
  return {
    runFile,
    command,
    environment: { ...environment, ...(tmux && { TMUX_TMPDIR: tmux }) },
    workingDirectory,
    user,
    stdin,
  };
}

/** As with the runner, the container ends, so that its server gets a new Pod. Other errors are retried. */
function endIfMounted(cause: unknown): never {
  throw cause instanceof MountPointError ? new CommandError(`cannot empty TMPDIR: ${cause.message}`, { cause }) : cause;
}

const needsTmuxFolder = ({ TMUX_TMPDIR, PATH = "" }: Environment): boolean =>
  TMUX_TMPDIR === undefined && PATH.split(delimiter).some((folder) => existsSync(resolve(folder, "tmux")));

function forOtherUser({ USER: _user, TMPDIR: _temporary, ...rest }: Environment, home: string): Environment {
  return { ...rest, HOME: home };
}

/** A `workingDir` that exists only inside the image gives way to the default. */
async function workingDirectoryOf({ workingDir }: Container, fallback: string, warn: Warn): Promise<string> {
  let folder = resolve(fallback, workingDir ?? ".");
  if (workingDir && !existsSync(folder)) {
    warn(`workingDir "${workingDir}" does not exist on this machine and is ignored. Create it, or remove the field.`);
    folder = resolve(fallback);
  }
  const found = await stat(folder).catch((cause: unknown) => {
    throw new CommandError(`working directory "${folder}" cannot be used`, { cause });
  });
  if (!found.isDirectory()) throw new CommandError(`working directory "${folder}" is not a folder`);
  return folder;
}

/** `command` replaces the mapped command, unless its program or script is a path that exists only inside the image. `args` follow either. */
async function commandOf(
  { command = [], args = [] }: Container,
  image: ImageCommand,
  { environment, workingDirectory }: Pick<SpawnRequest, "environment" | "workingDirectory">,
  replaced: (path: string) => void,
): Promise<readonly string[]> {
  const expand = (words: readonly string[]): string[] => words.map((word) => expandVariables(word, environment));
  const own = expand(command);
  const missing = wordsOnlyInImage(own, image, workingDirectory);
  if (missing > 0) replaced(own[missing - 1] ?? "");
  const [program = "", ...rest] =
    own.length === 0 || missing > 0 ? [...expand(image.command), ...own.slice(missing)] : own;
  return [await findExecutable(program, workingDirectory, environment.PATH ?? ""), ...rest, ...expand(args)];
}

/** How many words at the start of a command name a program that this machine lacks, as in `/game/server` or `node /app/game.js`. */
function wordsOnlyInImage([program = "", ...args]: readonly string[], image: ImageCommand, folder: string): number {
  if (isProgramPath(program) && !existsSync(resolve(folder, programFile(program)))) return 1;
  // A mapping to a bare interpreter has no script to offer.
  if (image.command.length === 1 && interpreterName(image.command[0] ?? "")) return 0;
  const at = args[0] === "-jar" ? 1 : 0;
  const script = args[at] ?? "";
  // Node.js adds the extension itself.
  const exists = existsSync(script) || existsSync(`${script}.js`);
  return interpreterName(program) && isAbsolute(script) && !exists ? at + 2 : 0;
}
