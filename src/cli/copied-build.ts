/** `--copy`, for `run` and `init`. */
import { homedir } from "node:os";
import { isAbsolute, resolve } from "node:path";
import { resolveCommand } from "#local/resolve-command.ts";
import { refuseOldAgent } from "#local/upgrade/old-agent.ts";
import { statOf } from "#operations/builds.ts";
import { StadionError } from "#operations/errors.ts";
import { shellWord } from "#operations/hints.ts";
import { inBuild, pathProblem, valueIn, variableWarnings } from "#operations/snapshots/paths.ts";
import { interpreterName, isProgramPath, programFile } from "#runtime/program-path.ts";
import type { GameOptions } from "./game-options.ts";
import type { Session } from "./session.ts";

export interface CopiedCommand {
  /** Absolute. */
  readonly folder: string;
  /** A program or script of the build is relative to the folder. */
  readonly command: readonly string[];
  readonly warnings: readonly string[];
}

/** Rewrites a command to run in a copy of the folder. Throws `StadionError` if one of its paths would change its meaning there. */
export function copiedCommand(
  copy: string,
  typed: readonly string[],
  { env = [], parameter = {} }: GameOptions,
): CopiedCommand {
  const folder = resolve(copy);
  if (!statOf(folder)?.isDirectory())
    throw new StadionError("Usage", `--copy must name a folder, but ${folder} is not one`);
  if (inBuild(folder, homedir()))
    throw new StadionError(
      "Usage",
      `--copy must name a folder that has only the game, but ${folder} has your home folder`,
    );
  const [program = ""] = typed;
  const script = interpreterName(program) ? typed.findIndex((word, at) => at > 0 && !word.startsWith("-")) : -1;
  const command = typed.map((word, at) => {
    if (at === 0) return isProgramPath(word) ? placeFile(folder, word, programFile(word)) : word;
    return at === script ? placeFile(folder, word) : word;
  });
  const variables = [...env, ...Object.entries(parameter).map(([name, value]) => ({ name, value }))];
  const problem = pathProblem(folder, command, variables);
  if (problem) throw new StadionError("Usage", problem);
  const values = [...command.slice(1).map(valueIn), ...variables.map(({ value }) => value)];
  const misplaced = values.filter((path) => statOf(path) && !statOf(resolve(folder, path)));
  const warnings = [
    ...misplaced.map(
      (path) =>
        `${shellWord(path)} is not in ${folder}, and a relative path starts in the server's copy of that folder. For saves, use an absolute path`,
    ),
    ...variableWarnings(folder, variables),
  ];
  return { folder, command, warnings };
}

/** The program and its script may also be written as the shell completes them, from the current folder. */
function placeFile(folder: string, word: string, file = word): string {
  if (!isAbsolute(word) && statOf(resolve(folder, file))) return word;
  return (statOf(file)?.isFile() && inBuild(folder, resolve(word))) || word;
}

/** Checks the program, and makes it absolute unless the build has it. `path` is the user's PATH. */
export function resolveInCopy(
  { folder, command: [program = "", ...args] }: CopiedCommand,
  path: string,
): readonly string[] {
  const [found = ""] = resolveCommand([isProgramPath(program) ? resolve(folder, program) : program], path);
  return [inBuild(folder, found) ?? found, ...args];
}

/** Throws `StadionError` if the running node agent is too old to be given a fleet's folder or snapshot. */
export async function requireCopyingAgent({ agent }: Session): Promise<void> {
  refuseOldAgent(await agent.identity().catch(() => undefined));
}
