/** The flags that describe a game and its fleet. `run` and `init` take the same ones. */

import { basename } from "node:path";
import { type Command, InvalidArgumentError, Option } from "commander";
import { RE2JS } from "re2js";
import { DEFAULT_PATTERN, type Launch, PARAMETER_NAME } from "#api/agones/gameserver/launch.ts";
import { ENFORCE_MEMORY_ANNOTATION, numberOf } from "#api/core/usage.ts";
import { escapeDollars } from "#api/core/variables.ts";
import { quantityOf, quantityToString } from "#api/meta/quantity.ts";
import { quoted } from "#api/meta/quote.ts";
import { textProblem, valueProblem } from "#rules/gameserver/parameter-values.ts";
import { launchWarnings, playersCommandProblem } from "#rules/pod/validate-launch.ts";
import { addWrapperOptions, PLAYERS_COUNTER, type WrapperOptions, wrapperFlags } from "#wrapper/options.ts";
import { labelName, notEmpty, readableBy, wholeNumber } from "./arguments.ts";
import { addVariable, PER_SERVER, type Variable } from "./run/environment.ts";

export type ParameterValues = Readonly<Record<string, string>>;

export interface GameOptions extends WrapperOptions {
  readonly name?: string;
  readonly replicas?: number;
  readonly minReadySeconds?: number;
  readonly strategy?: "RollingUpdate" | "Recreate";
  readonly env?: readonly Variable[];
  readonly copy?: string;
  readonly inPlace?: boolean;
  readonly reuse?: boolean;
  readonly console?: boolean;
  /** A quantity. */
  readonly memory?: string;
  readonly parameter?: ParameterValues;
  /** The names of the parameters that are not private. */
  readonly public?: readonly string[];
}

/** The game's port in a container. On the local cluster, the game listens on its host port instead. */
export const CONTAINER_PORT = 7654;
export const MAX_MATCHES = 100;
const MAX_PLAYERS = 1000;
const MEMORY_REQUEST = "128Mi";
const MIN_MEMORY_BYTES = 2 ** 20;
const MAX_MEMORY_BYTES = 2 ** 50;

/** `defaults` completes the help of the flags whose default depends on the command. */
export function addGameOptions(
  command: Command,
  defaults: Readonly<Record<"replicas" | "minReadySeconds" | "strategy", string>>,
): Command {
  command
    .optionsGroup("The fleet:")
    .option("--replicas <number>", `number of servers; by default ${defaults.replicas}`, wholeNumber)
    .option("--name <name>", "name of the fleet; the program's name by default", readableBy(labelName))
    .option(
      "--min-ready-seconds <seconds>",
      `how long a new server must stay up before it replaces an old one; by default ${defaults.minReadySeconds}`,
      wholeNumber,
    )
    .addOption(
      new Option(
        "--strategy <type>",
        `Recreate stops old servers before new ones start; by default ${defaults.strategy}`,
      ).choices(["RollingUpdate", "Recreate"]),
    )
    .optionsGroup("The game:")
    .option("--copy <folder>", "keep this build for rollbacks, and start each server in a fresh copy of it", notEmpty)
    .addOption(
      new Option(
        "--in-place",
        "start the servers in this folder; the default, which run needs stated for a new fleet if the cluster has a --node-address",
      ).conflicts("copy"),
    )
    .option("--reuse", `after a match, start a new process on the same server, for up to ${MAX_MATCHES} matches`)
    .option("--memory <size>", "stop a game that uses more memory than this, such as 512Mi or 2Gi", memoryLimit)
    .option("--console", "keep the game's standard input open, for the commands console and send")
    .option(
      "--parameter <name=default>",
      "start the game when it is allocated, with the match's value as NAME and $(NAME); repeatable",
      addParameterValue,
    )
    .option(
      "--public <name>",
      "let a search join a match without knowing this parameter's value, as for a map; repeatable",
      (name: string, before: readonly string[] = []) => [...before, name],
    )
    .option(
      "-e, --env <name=value>",
      "set an environment variable, or pass on this shell's with NAME alone; repeatable",
      addVariable,
    );
  return addWrapperOptions(command).hook("preAction", () => {
    const options = command.opts<GameOptions>();
    const undeclared = options.public?.find((name) => !Object.hasOwn(options.parameter ?? {}, name));
    if (undeclared !== undefined)
      command.error(
        `error: --public needs the name of a --parameter, but got ${quoted(undeclared.replace(/=.*/s, "=…"))}`,
      );
    const game = { name: "game", command: wrapperFlags(options).map(escapeDollars), env: options.env };
    const problem = playersCommandProblem({ launch: launchWith(options.parameter) }, game);
    if (problem) command.error(`error: ${problem}`);
  });
}

/**
 * Returns the limit in the form that the API stores, so that repeating a command changes nothing. A Kubernetes quantity keeps its meaning. Other
 * units are binary, as in Docker and Java. That includes 512m, which as a quantity is half a byte.
 */
function memoryLimit(text: string): string {
  const binary = text.replace(/ ?([kmgtp])i?b?$/i, (_, unit: string) => `${unit.toUpperCase()}i`);
  const isInRange = (bytes = 0): boolean => bytes >= MIN_MEMORY_BYTES && bytes <= MAX_MEMORY_BYTES;
  const quantity = quantityOf([text, binary].find((each) => isInRange(numberOf(each))) ?? "");
  if (!quantity)
    throw new InvalidArgumentError("It must be a size from 1Mi to 1Pi with its unit, such as 512Mi or 2Gi.");
  return quantityToString(quantity);
}

/** The parts of a Pod template for `--memory`. Without a request of its own, each server would reserve its whole limit. */
export function memorySettings({ memory }: Pick<GameOptions, "memory">) {
  if (memory === undefined) return undefined;
  const request = (numberOf(memory) ?? 0) < (numberOf(MEMORY_REQUEST) ?? 0) ? memory : MEMORY_REQUEST;
  const metadata = { annotations: { [ENFORCE_MEMORY_ANNOTATION]: "true" } };
  return { metadata, resources: { requests: { memory: request }, limits: { memory } } };
}

export function memoryWarnings({ memory }: Pick<GameOptions, "memory">, platform: string = process.platform): string[] {
  if (memory === undefined) return [];
  if (platform !== "linux")
    return ["--memory has no effect on this machine, because the local cluster limits memory only on Linux"];
  const limit = `${Math.floor((numberOf(memory) ?? 0) / 2 ** 20)} MiB`;
  return [
    `a local game cannot see its memory limit of ${limit}, so give it a lower heap limit of its own, if it has a heap`,
  ];
}

/** The counter that `--players-command` sets. */
export const countersFor = ({ playersCommand }: Pick<GameOptions, "playersCommand">) =>
  playersCommand ? { [PLAYERS_COUNTER]: { count: 0, capacity: MAX_PLAYERS } } : undefined;

/** Parses `NAME=VALUE`. */
export function addParameterValue(text: string, before: ParameterValues = {}): ParameterValues {
  const [, name = "", value = ""] = /^(.*?)=(.*)$/s.exec(text) ?? [];
  if (!new RegExp(PARAMETER_NAME).test(name))
    throw new InvalidArgumentError(
      "It must be NAME=VALUE. A name has letters, digits and '_', and does not start with a digit.",
    );
  if (PER_SERVER.test(name)) throw new InvalidArgumentError(`${name} is set for each server, and cannot be changed.`);
  const problem = textProblem(value);
  if (problem) throw new InvalidArgumentError(`The value ${problem}.`);
  return { ...before, [name]: value };
}

/** Sorted, so that reordering the flags replaces no servers. A default that is not one word is added to the usual pattern. */
export function launchWith(
  defaults: ParameterValues | undefined,
  publicNames: readonly string[] = [],
): Launch | undefined {
  if (!defaults) return undefined;
  const parameters = Object.entries(defaults)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => ({
      name,
      ...(value && { default: value }),
      ...(value && valueProblem({ name }, value) && { pattern: `${DEFAULT_PATTERN}|${RE2JS.quote(value)}` }),
      ...(publicNames.includes(name) && { private: false }),
    }));
  return { when: "Allocated", parameters };
}

/** The `launch` for `--parameter` and `--stop-target`. A wrapper applies the target itself, so it must get the signal. */
export function launchFor(options: GameOptions, isWrapped: boolean): Launch | undefined {
  const { stopTarget } = options;
  const launch = launchWith(options.parameter, options.public);
  return stopTarget ? { ...launch, stopTarget: isWrapped ? "Command" : stopTarget } : launch;
}

/** About a misspelled parameter, or one that a shell would read as code. */
export function parameterWarnings(command: readonly string[], { parameter, env }: GameOptions): string[] {
  const container = { name: "game", command: command.map(escapeDollars), env };
  return launchWarnings(
    { launch: launchWith(parameter), template: { spec: { containers: [container] } } },
    { container, path: "command" },
  );
}

/** Converts a program's file name to a valid Kubernetes name. */
export function programName(program: string): string {
  const name = basename(program)
    .toLowerCase()
    .replace(/\.[a-z0-9]+$/, "")
    .replace(/[^a-z0-9]+/g, "-")
    .replace(/^-+|-+$/g, "")
    .slice(0, 40);
  return name || "game-server";
}
