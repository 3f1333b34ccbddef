import { accessSync, constants, statSync } from "node:fs";
import { delimiter, resolve } from "node:path";
import { StadionError } from "#operations/errors.ts";
import { isProgramPath, programFile, windowsScriptProblem } from "#runtime/program-path.ts";

/**
 * Resolves a command's program to an absolute path, searching `path` for a bare name. Throws `StadionError` if it is
 * not executable.
 */
export function resolveCommand(command: readonly string[], path: string): readonly string[] {
  const [program = "", ...args] = command;
  const isPath = isProgramPath(program);
  const found = isPath ? resolve(programFile(program)) : findProgram(program, path);
  const problem = found === undefined ? `was not found in PATH: ${path}` : whyNotExecutable(found);
  if (problem) throw new StadionError("Usage", `${found ?? program} ${problem}`);
  return [found ?? program, ...args];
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
