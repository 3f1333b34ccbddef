/** Plans an image that has the game's folder as its working directory, so that one command works inside and outside it. */
import { lstatSync, readlinkSync, realpathSync } from "node:fs";
import { basename, delimiter, dirname, isAbsolute, resolve, sep } from "node:path";
import { resolveCommand } from "#local/resolve-command.ts";
import { statOf } from "#operations/builds.ts";
import { StadionError } from "#operations/errors.ts";
import { shellWord } from "#operations/hints.ts";
import { inside } from "#runtime/file-tree.ts";
import { interpreterName, isProgramPath, programFile } from "#runtime/program-path.ts";
import { hasWindowsLines, type ProgramKind, programKind } from "./program-kind.ts";

export interface GameImage {
  /** The game's command, with paths that are relative to the folder. */
  readonly command: readonly string[];
  readonly base: string;
  readonly architecture: string;
  /** What the user has to check or change. */
  readonly notes: readonly string[];
}

export interface GameSource {
  readonly command: readonly string[];
  readonly folder: string;
  /** The user's PATH. */
  readonly path: string;
  readonly needsWrapper: boolean;
}

const DEBIAN = "docker.io/library/debian:13-slim";
const NODE = "docker.io/library/node:26-slim";
const BASES: ReadonlyMap<string, string> = new Map([
  ["node", NODE],
  ["python", "docker.io/library/python:3-slim"],
  ["ruby", "docker.io/library/ruby:3-slim"],
  ["java", "docker.io/library/eclipse-temurin:25-jre"],
  ["dotnet", "mcr.microsoft.com/dotnet/aspnet:10.0"],
]);
/** The shells that every base image has. */
const SHELLS = ["sh", "bash", "dash"];

/** Throws `StadionError` if the program does not exist, or cannot be copied. */
export async function planImage(source: GameSource): Promise<GameImage> {
  const { command, folder, needsWrapper } = source;
  const notes: string[] = [];
  const { program, interpreter, architecture } = await placeProgram(source, notes);
  const args = command.slice(1).map((arg) => placeArgument(folder, arg, notes));
  const isShell = SHELLS.includes(interpreter ?? "");
  const script = isProgramPath(program) ? interpreter && program : isShell && args.find((arg) => !arg.startsWith("-"));
  if (script && statOf(resolve(folder, script))?.isFile() && (await hasWindowsLines(resolve(folder, script))))
    notes.push(`${script} has Windows line endings (CRLF), so it cannot run. Save it with LF.`);
  const base = needsWrapper ? NODE : (BASES.get(interpreter ?? "") ?? DEBIAN);
  if (isShell) notes.push("The game starts through a shell. The image must have every program that the script calls.");
  else if (interpreter)
    notes.push(
      BASES.get(interpreter) === base
        ? `The game needs ${interpreter}, so the image is based on ${base}. Check that version, and install the game's dependencies in the Dockerfile.`
        : `The game needs ${interpreter}. Install it in the Dockerfile.`,
    );
  if (!architecture)
    notes.push("The image is for amd64 nodes. For Arm, change the build's --platform and the manifest's nodeSelector.");
  else if (architecture !== "amd64") notes.push(`${program} runs only on ${architecture} nodes.`);
  return { command: [program, ...args], base, architecture: architecture ?? "amd64", notes };
}

async function placeProgram(
  { command: [typed = ""], folder, path }: GameSource,
  notes: string[],
): Promise<ProgramKind & { readonly program: string }> {
  // On Windows, a Linux build has no extension.
  const named = isProgramPath(typed) ? [typed, programFile(typed)].map((name) => resolve(folder, name)) : [];
  const found = named.find((each) => statOf(each)?.isFile());
  // Node.js' image has its package manager, but not where this machine does.
  const interpreter = ["npm", "npx"].includes(typed) ? "node" : interpreterName(typed);
  // A runtime that comes with the game is copied, but a link to this machine's is of no use.
  if (interpreter && !(found && inside(folder, realpathSync(found)))) {
    const program = basename(typed, ".exe");
    if (found && !SHELLS.includes(interpreter) && !path.split(delimiter).includes(dirname(found)))
      notes.push(pathNote(program, dirname(found)));
    else if (interpreter === "python") notes.push(...pythonNotes(program, path));
    return { program, interpreter };
  }
  const file = found ?? resolveCommand([named[0] ?? typed], path)[0] ?? "";
  const own = inside(folder, file) ?? inside(folder, realpathSync(file));
  if (!own && found && !isAbsolute(typed))
    throw new StadionError(
      "Usage",
      `${typed} is outside this folder, which becomes the image: run init in a folder that contains the game`,
    );
  const program = own ?? file;
  const kind = await programKind(file);
  if (own && kind.interpreter === "python") notes.push(...pythonNotes("python3", path));
  if (kind.problem) notes.push(`${program} ${kind.problem}.`);
  if (!own)
    notes.push(
      `${program} is outside this folder, so it is not copied. Install it in the Dockerfile, or use a base image that has it.`,
    );
  else if (!inside(folder, realpathSync(file)) || isAbsoluteLink(resolve(folder, own)))
    notes.push(`${program} is behind a link that will not work in the image. Replace the link with a copy.`);
  if (process.platform !== "win32" && !((statOf(file)?.mode ?? 0) & 0o111))
    notes.push(`${program} is not executable. For the local cluster, run: chmod +x ${shellWord(program)}`);
  return { ...kind, program };
}

const pathNote = (program: string, folder: string): string =>
  `The manifest runs ${program} from PATH. Start the local cluster with ${shellWord(folder)} first in its PATH.`;

/** The notes for an active virtual or conda environment, whose packages the cluster's own Python would lack. */
function pythonNotes(program: string, path: string): string[] {
  const folder = path.split(delimiter).find((each) => statOf(resolve(each, programFile(program))));
  const marks = ["../pyvenv.cfg", "../conda-meta", "conda-meta"];
  return folder && marks.some((mark) => statOf(resolve(folder, mark))) ? [pathNote(program, folder)] : [];
}

const isAbsoluteLink = (file: string): boolean => lstatSync(file).isSymbolicLink() && isAbsolute(readlinkSync(file));

/** Handles `PATH` and `--flag=PATH`. Text such as `/Game/Maps/Harbor` names no file, and is left alone. */
function placeArgument(folder: string, arg: string, notes: string[]): string {
  const [, flag = "", value = ""] = /^([\w.+-]+=)?(.*)$/s.exec(arg) ?? [];
  const exists = statOf(resolve(folder, value)) !== undefined;
  const own = inside(folder, value) ?? (exists ? inside(folder, realpathSync(resolve(folder, value))) : undefined);
  const isLocalPath = isAbsolute(value) || (sep === "\\" && exists && value.includes(sep));
  const placed = own && isLocalPath ? flag + own + (value.endsWith("/") && own !== "./" ? "/" : "") : arg;
  if (placed.includes(folder + sep) || (exists && !own && !/^\/(dev\/.*|tmp\/?)?$/.test(value)))
    notes.push(
      `${shellWord(arg)} names a path that the image will not have. For saves, mount a volume there. For a file of the build, use a relative path.`,
    );
  if (/\b(127\.0\.0\.1|localhost)\b/.test(arg))
    notes.push(
      `${shellWord(arg)} names a loopback address. On Kubernetes, the game must listen on 0.0.0.0, or on :: for IPv6.`,
    );
  return placed;
}
