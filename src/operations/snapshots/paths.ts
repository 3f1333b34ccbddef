/** Checks the paths in the command of a copied build, whose working directory is the server's copy. */
import { realpathSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { inside } from "#runtime/file-tree.ts";
import { shellWord } from "../hints.ts";

/** An absolute path can begin a word, or follow a short flag or a separator, as in `-d/srv`, `--save=/srv` or a shell's command line. */
const PATH_START = /(?<=^|^-\w+|[\s=:,;"'<>@])(?:\/|[A-Za-z]:[\\/])/g;
/** A relative path that begins with `..`, in the same places. */
const UPWARD_PATH = /(?<=^|^-\w+|[\s=:,;"'<>@])\.\.[\\/][^\s:,;"']*/g;
const MAX_PATH_LENGTH = 4096;

interface Variable {
  readonly name: string;
  readonly value?: string;
}

/** Resolves the links in an absolute path whose last parts may not exist. */
export function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return dirname(path) === path ? path : join(realPath(dirname(path)), basename(path));
  }
}

export const isSameFolder = (a = "", b = ""): boolean => a === b || realPath(a) === realPath(b);

/** An absolute path as `./NAME`, if it is in the folder or a link leads there. */
export const inBuild = (folder: string, path: string): string | undefined =>
  inside(folder, path) ?? inside(realPath(folder), path) ?? inside(realPath(folder), realPath(resolve(path)));

/** True if the text contains an absolute path into the folder. */
export function namesFolder(folder: string, text: string): boolean {
  return text.matchAll(PATH_START).some(({ index }) => {
    const rest = text.slice(index, index + MAX_PATH_LENGTH);
    return [rest, rest.replace(/(?<=..)[\s:,;"'].*/s, "")].some((path) => isAbsolute(path) && inBuild(folder, path));
  });
}

/** The `VALUE` of `--flag=VALUE`, or else the whole word. */
export const valueIn = (word: string): string => word.replace(/^[\w.+-]+=/, "");

/** Why a word or variable cannot be used with a copy of the folder. `workingDir` is the container's. */
export function pathProblem(
  folder: string,
  words: readonly string[],
  env: readonly Variable[] = [],
  workingDir = ".",
): string | undefined {
  const absolute = [...words, workingDir].find((word) => namesFolder(folder, word));
  if (absolute)
    return `${shellWord(absolute)} has an absolute path inside ${folder}, which is copied. For a file of the build, use a path relative to that folder. Keep saves outside it`;
  const start = isAbsolute(workingDir) ? folder : resolve(folder, workingDir);
  const leaves = (path: string): boolean => !isAbsolute(path) && !inside(folder, resolve(start, path));
  const leadsOut = (text: string): boolean => [valueIn(text), ...(text.match(UPWARD_PATH) ?? [])].some(leaves);
  const word = leaves(".") ? workingDir : words.find(leadsOut);
  const variable = env.find(({ value = "" }) => leadsOut(value));
  const outside = word ? shellWord(word) : variable && `the variable ${variable.name}`;
  return outside && `${outside} leads out of the server's copy of ${folder}. Use an absolute path`;
}

/** For variables that name the original folder. That loses no save, but a rebuild then reaches running servers. */
export const variableWarnings = (folder: string, env: readonly Variable[] = []): string[] =>
  env
    .filter(({ value = "" }) => namesFolder(folder, value))
    .map(
      ({ name }) =>
        `the variable ${name} leads to ${folder} itself, and not to the server's copy. For a file of the build, use a relative path`,
    );
