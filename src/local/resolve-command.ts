import { accessSync, constants, existsSync, readFileSync, statSync } from "node:fs";
import { delimiter, dirname, resolve } from "node:path";
import { StadionError } from "#operations/errors.ts";
import { isProgramPath, programFile, windowsScriptProblem } from "#runtime/program-path.ts";

/**
 * Resolves a command's program to an absolute path, searching `path` for a bare name. Throws `StadionError` if it is
 * not executable.
 */
export function resolveCommand(command: readonly string[], path: string): readonly string[] {
  const [program = "", ...args] = command;
  const isPath = isProgramPath(program);
  const found = isPath ? fileAt(program) : findProgram(program, path);
  const problem = found === undefined ? `was not found in PATH: ${path}` : whyNotExecutable(found);
  if (problem) throw new StadionError("Usage", `${found ?? program} ${problem}`);
  return [found ?? program, ...args];
}

/** On Windows, npm puts a script into `node_modules/.bin` in place of a link. This follows one that only starts an executable. */
function fileAt(program: string): string {
  const [file, script] = [resolve(programFile(program)), `${program}.cmd`];
  if (existsSync(file) || !existsSync(script)) return file;
  const [, target] = /^@?"%(?:~dp0|dp0%)\\?([^"]+\.exe)" +%\*$/m.exec(readFileSync(script, "utf8")) ?? [];
  return target ? resolve(dirname(script), ...target.split("\\")) : file;
}

const findProgram = (name: string, path: string): string | undefined =>
  path
    .split(delimiter)
    .map((folder) => resolve(folder, programFile(name)))
    .find((file) => whyNotExecutable(file) === undefined);

/** Returns the reason why a file cannot be executed, if any. */
function whyNotExecutable(path: string): string | undefined {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (!stat) return "does not exist";
  if (!stat.isFile()) return `is ${stat.isDirectory() ? "a folder" : "a special file"}, not a program`;
  try {
    accessSync(path, constants.X_OK);
    return windowsScriptProblem(path);
  } catch {
    return "is not executable: try chmod +x";
  }
}
