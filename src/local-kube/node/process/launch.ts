/** Applies a `Launch` order to a prepared command, and keeps the order for the next agent. */
import { readFile, writeFile } from "node:fs/promises";
import { DEFAULT_PREFIX, type Launch, placeholderOf } from "#api/core/supervision.ts";
import { CommandError } from "#runtime/find-executable.ts";
import type { LaunchSettings } from "../container-runtime.ts";
import { launchFileOf, type SpawnRequest } from "./process-host.ts";

const CMD_OR_BATCH_FILE = /(?:^|[\\/])cmd(?:\.exe)?$|\.(?:bat|cmd)$/i;

/** cmd.exe reads its arguments, and the variables that a batch file uses, as code. Throws `CommandError`. */
export function checkParameters({ command, environment }: SpawnRequest, platform: string = process.platform): void {
  const parameter = Object.keys(environment).find((name) => environment[name] === placeholderOf(name));
  const shell = platform === "win32" && command.find((word) => CMD_OR_BATCH_FILE.test(word));
  if (parameter && shell)
    throw new CommandError(
      `"${shell}" could run the value of the launch parameter ${parameter} as a command: start the game's program directly`,
    );
}

/** A value stays within its word, and is not searched again. The program has already been found, so no value can choose it. */
export function launched(spawn: SpawnRequest, { replacements, stopCommand, port }: Launch): SpawnRequest {
  const placeholders = new RegExp(Object.keys(replacements).map(RegExp.escape).join("|"), "g");
  const defaults = defaultsOf(spawn);
  const fill = (text: string): string =>
    defaults
      .reduce((expanded, [name, value]) => expanded.replaceAll(`$(${name})`, () => value), text)
      .replace(placeholders, (found) => replacements[found] ?? found);
  const variables = [...Object.entries(spawn.environment), ...defaults];
  const [program = "", ...args] = spawn.command;
  return {
    ...spawn,
    command: [program, ...args.map(fill)],
    environment: Object.fromEntries(variables.map(([name, value]) => [name, fill(value)])),
    // The end of its input makes a game's console quit.
    stdin: spawn.stdin || port !== undefined || Boolean(stopCommand?.length),
  };
}

/** The default values of the variables that the container lacks. The runner applies them in the same way. */
const defaultsOf = ({ environment }: SpawnRequest): (readonly [string, string])[] =>
  Object.entries(environment)
    .filter(([name]) => name.startsWith(DEFAULT_PREFIX))
    .map(([name, value]) => [name.slice(DEFAULT_PREFIX.length), value] as const)
    .filter(([name]) => !Object.hasOwn(environment, name));

/** Call before the process starts. */
export async function saveLaunch(runFile: string, { replacements: _, ...settings }: Launch): Promise<LaunchSettings> {
  await writeFile(launchFileOf(runFile), JSON.stringify(settings), { mode: 0o600 });
  return settings;
}

/** Undefined if the run started without an order, or a power failure has emptied the file. */
export async function readLaunch(runFile: string): Promise<LaunchSettings | undefined> {
  try {
    return JSON.parse(await readFile(launchFileOf(runFile), "utf8"));
  } catch (error) {
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
