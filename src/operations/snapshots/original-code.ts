/**
 * Finds a copied build's files that load code from its original folder, whose path a build tool has written into them. A rebuild
 * then changes every revision. This only ever causes a warning.
 */
import { type FileHandle, open } from "node:fs/promises";
import { basename, dirname, isAbsolute, join, sep } from "node:path";
import type { TreeEntry } from "#runtime/file-tree.ts";
import { interpreterName } from "#runtime/program-path.ts";
import { statOf } from "../builds.ts";
import { readLibraryPaths } from "./elf.ts";
import { inBuild, namesFolder } from "./paths.ts";
import type { BuildFiles } from "./store.ts";

const MAX_SCRIPT_BYTES = 64 * 1024;
const MAX_SCRIPTS = 100;

const LIBRARY = /\.(so(\.\d+)*|node)$/;
/** Python reads these when it starts. `pip install -e` writes them. */
const IMPORT_PATHS = /(^|[\\/])site-packages[\\/]([^\\/]+\.pth|__editable__[^\\/]+\.py)$/;
const SHELL_SHEBANG = /^#!.*\b(ba|da|k|z|a)?sh\b/;
/** Of a file without a shebang that a shell may read. */
const SHELL_NAME = /^[^.]+$|\.(sh|bash|env|bat|cmd|ps1)$/;

/** A script may name the folder for its saves instead, which a relative path would put in the copy. */
const SCRIPT_REMEDY =
  "Use relative paths for code, but never for saves, because each copy is deleted. If it names that folder for saves, move them out of it";

/** One warning for each remedy. `source` is the original folder, and `command` is the game's. Never rejects. */
export async function originalCodeWarnings(
  source: string,
  build: BuildFiles,
  command: readonly string[],
): Promise<string[]> {
  const found = await startedScripts(source, build, command);
  for (const entry of build.entries) {
    const remedy = entry.kind === "file" && (await loadedFileRemedy(source, build.root, entry));
    if (remedy) found.push([entry.path, remedy]);
  }
  return [...Map.groupBy(found, ([, remedy]) => remedy)].map(([remedy, files]) => {
    const others = files.length > 1 ? ` (and ${files.length - 1} more)` : "";
    const loads = remedy === SCRIPT_REMEDY ? "may load" : "loads";
    return `${files[0]?.[0]}${others} ${loads} code from ${source} itself, and not from the server's copy. So a rebuild changes every revision, and an undo does not restore that code. ${remedy}`;
  });
}

type Finding = readonly [path: string, remedy: string];

/** For the files that are loaded without being named in a command. */
async function loadedFileRemedy(source: string, root: string, { path, mode }: TreeEntry): Promise<string | undefined> {
  if (IMPORT_PATHS.test(path)) {
    const text = await readWith(join(root, path), readText);
    return hasPath(source, codeLines(text ?? "")) ? "Install that package without -e (--editable)" : undefined;
  }
  if (!(mode & 0o111 || LIBRARY.test(path))) return undefined;
  const { folders = [], needed = [] } = (await readWith(join(root, path), readLibraryPaths)) ?? {};
  const own = (each: string): string | undefined => (isAbsolute(each) ? inBuild(source, each) : undefined);
  if (needed.some(own)) return "Give its libraries a soname, and link it with a RUNPATH that starts with $ORIGIN";
  const inCopy = folders.map((each) =>
    inBuild(
      source,
      each.replace(/^\$(ORIGIN\b|\{ORIGIN\})/, () => join(source, dirname(path))),
    ),
  );
  // A folder does no harm if the copy's own comes before it.
  return folders.some((each, at) => own(each) && inCopy.indexOf(own(each)) === at)
    ? "Link it with a RUNPATH that starts with $ORIGIN. With CMake, add -DCMAKE_BUILD_RPATH_USE_ORIGIN=ON"
    : undefined;
}

/** Only the scripts that the command leads to count, because every virtualenv has others that name its folder. */
async function startedScripts(
  source: string,
  { root, entries }: BuildFiles,
  command: readonly string[],
): Promise<Finding[]> {
  const byName = Map.groupBy(entries, ({ path }) => basename(path));
  const started = (words: readonly string[]): string[] => {
    // Python ignores the shebang of a script or module that it is given.
    const python = words.findIndex((word) => word === "-m" || interpreterName(word) === "python");
    return words.slice(0, python < 0 ? undefined : python + 1).flatMap((word) => filesNamed(word, byName));
  };
  const paths = new Set(started(command.flatMap((word) => [word, ...wordsOf(word)])));
  const found: Finding[] = [];
  // The loop also visits the paths that it adds.
  for (const path of paths.values().take(MAX_SCRIPTS)) {
    const text = (await readWith(join(root, path), readText)) ?? "";
    const shebang = /^#!(.*)/.exec(text)?.[1];
    const isShell = shebang === undefined ? SHELL_NAME.test(basename(path)) : SHELL_SHEBANG.test(text);
    const lines = [shebang ?? "", ...(isShell ? codeLines(text) : [])];
    if (hasPath(source, lines)) found.push([path, scriptRemedy(root, path)]);
    else
      for (const each of lines.flatMap((line) => line.split(/[;&|]/)))
        for (const next of started(wordsOf(each))) paths.add(next);
  }
  return found;
}

/** A script's working directory and variables are unknown, so a path matches by its end. A bare name can be a program in PATH. */
function filesNamed(word: string, byName: ReadonlyMap<string, readonly TreeEntry[]>): string[] {
  const parts = word.split(/[\\/]/);
  const end = parts.slice(parts.findLastIndex((part) => /^\.{0,2}$|[$%]/.test(part)) + 1).join(sep);
  return (byName.get(basename(end)) ?? [])
    .filter(({ path, mode }) => path === end || (path.endsWith(sep + end) && (parts.length > 1 || mode & 0o111)))
    .map(({ path }) => path);
}

function scriptRemedy(root: string, path: string): string {
  if (!statOf(join(root, dirname(path), "../pyvenv.cfg"))) return SCRIPT_REMEDY;
  const python = join(dirname(path), "python");
  return basename(path).startsWith("activate")
    ? `Do not activate the virtualenv, but start the game with ${python}`
    : `Start it as ${python} ${path}`;
}

const wordsOf = (text: string): string[] => text.split(/[\s"'`;&|()<>=]+/);

const codeLines = (text: string): string[] => text.split(/\r?\n/).filter((line) => !/^\s*#/.test(line));

/** Quoted text is tried on its own, because the path may contain spaces. */
const hasPath = (source: string, lines: readonly string[]): boolean =>
  lines.some((line) => [line, ...line.split('"'), ...line.split("'")].some((text) => namesFolder(source, text)));

/** Empty for a binary file. */
async function readText(file: FileHandle): Promise<string> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(MAX_SCRIPT_BYTES));
  const start = buffer.subarray(0, bytesRead);
  return start.includes(0) ? "" : start.toString();
}

/** Undefined unless it is a regular file that can be read. */
async function readWith<T>(path: string, read: (file: FileHandle) => Promise<T>): Promise<T | undefined> {
  try {
    if (!statOf(path)?.isFile()) return undefined;
    await using file = await open(path);
    return await read(file);
  } catch {
    return undefined;
  }
}
