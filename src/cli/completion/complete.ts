/** Finds the candidates for the last word of a partial command, from the command tree. */

import type { Command, Option } from "commander";
import { GAME_SERVER_KINDS } from "../arguments.ts";
import { oneLine } from "../output.ts";
import { FILES, type Shell } from "./scripts.ts";

export interface NameQuery {
  /** Absent to ask for the resource types. */
  readonly kind?: string;
  /** Adds the game servers that have ended and left a record or a log. */
  readonly withEnded?: boolean;
  /** The option values that were typed, by attribute name, such as `dataDir`. */
  readonly options: Readonly<Record<string, string>>;
}

/** Never rejects. */
export type NameSource = (query: NameQuery) => Promise<readonly string[]>;

/** A word and its description. */
type Candidate = readonly [word: string, description?: string];

/** Commands whose arguments are `KIND NAME…` or `KIND/NAME…`, and the kinds to offer if not all. */
const OBJECT_COMMANDS: Readonly<Record<string, readonly string[] | undefined>> = {
  get: undefined,
  watch: undefined,
  describe: undefined,
  delete: undefined,
  scale: ["fleet", "gameserverset"],
};

/** Commands whose `name` argument is a game server, and whether ended servers and `fleet/NAME` are accepted too. */
const SERVER_COMMANDS: Readonly<Record<string, boolean>> = {
  logs: true,
  why: true,
  "pause-health": false,
  console: false,
  send: false,
  exec: false,
};

/** The kinds that arguments and options of these names refer to. */
const KINDS: Readonly<Record<string, string>> = {
  fleet: "fleets",
  node: "nodes",
  namespace: "namespaces",
  token: "allocatortokens",
};

const PATH_VALUE = /file|folder|path|archive|command|program/;

/** Names come from a cluster and are inserted into a command line, so those that would need quoting are left out. */
const PLAIN_WORD = /^[\w./=@+-]+$/;

interface Position {
  readonly command: Command;
  readonly operands: readonly string[];
  readonly options: Readonly<Record<string, string>>;
  /** The option whose value comes next. */
  readonly pending: Option | undefined;
  /** After `--`, which starts a game's own command. */
  readonly isLiteral: boolean;
}

/** Returns the lines for the shell's script. `words` excludes the program name, and ends with the word at the cursor. */
export async function complete(
  program: Command,
  shell: Shell,
  words: readonly string[],
  names: NameSource,
): Promise<string[]> {
  const typed = shell === "bash" ? joinAtEquals(words) : words;
  const last = typed.at(-1) ?? "";
  const [, flag, value = last] = /^(--[^=]+)=(.*)$/.exec(last) ?? [];
  const position = parse(program, [...typed.slice(0, -1), ...(flag ? [flag] : [])]);
  const candidates = flag && !position.pending && !position.isLiteral ? [] : await candidatesAt(position, value, names);
  if (candidates === FILES) return [FILES];
  // Bash replaces only the text after "=".
  const prefix = flag && shell !== "bash" ? `${flag}=` : "";
  return candidates
    .filter(([word]) => word.startsWith(value) && PLAIN_WORD.test(word))
    .map(([word, description]) => prefix + word + (description && shell !== "bash" ? `\t${oneLine(description)}` : ""));
}

/** Bash splits `--flag=value` and `key=value` into three words. */
function joinAtEquals(words: readonly string[]): string[] {
  const joined: string[] = [];
  for (const [at, word] of words.entries()) {
    if (at > 0 && (word === "=" || words[at - 1] === "=")) joined.push(joined.pop() + word);
    else joined.push(word);
  }
  return joined;
}

const optionsOf = (command: Command): Option[] =>
  [...command.createHelp().visibleOptions(command), ...(command.parent ? optionsOf(command.parent) : [])].filter(
    (option, at, all) => all.findIndex(({ flags }) => flags === option.flags) === at,
  );

function parse(program: Command, words: readonly string[]): Position {
  const operands: string[] = [];
  const options: Record<string, string> = {};
  let command = program;
  let pending: Option | undefined;
  for (const word of words) {
    if (pending) {
      options[pending.attributeName()] = word;
      pending = undefined;
    } else if (word === "--") return { command, operands, options, pending, isLiteral: true };
    else if (word.startsWith("-") && word !== "-") {
      const [, flag = word, value] = /^(--[^=]+)=(.*)$/.exec(word) ?? /^(-[^-])(.+)$/.exec(word) ?? [];
      const option = optionsOf(command).find(({ long, short }) => flag === long || flag === short);
      if (option?.required && value === undefined) pending = option;
      else if (option?.required) options[option.attributeName()] = value ?? "";
    } else if (word !== "help" || command.commands.length === 0) {
      const subcommand = command.commands.find((each) => each.name() === word);
      if (subcommand) command = subcommand;
      else operands.push(word);
    }
  }
  return { command, operands, options, pending, isLiteral: false };
}

async function candidatesAt(
  position: Position,
  word: string,
  names: NameSource,
): Promise<readonly Candidate[] | typeof FILES> {
  const { command, operands, options, pending, isLiteral } = position;
  const plain = (words: readonly string[]): Candidate[] => words.map((each) => [each]);
  const name = command.parent?.parent ? "" : command.name();
  const named = async (kind: string, prefix = ""): Promise<Candidate[]> => {
    const withEnded = SERVER_COMMANDS[name] === true && GAME_SERVER_KINDS.includes(kind);
    const found = await names({ kind, withEnded, options });
    return plain(found.map((each) => prefix + each).filter((each) => !operands.includes(each)));
  };
  const valuesOf = (name: string, placeholder: string, choices?: readonly string[]) => {
    if (choices) return plain(choices.filter((choice) => !choice.includes("=")));
    if (Object.hasOwn(KINDS, name)) return named(KINDS[name] ?? "");
    return PATH_VALUE.test(placeholder) ? FILES : [];
  };

  if (isLiteral) return FILES;
  if (pending) return valuesOf(pending.name(), pending.flags.replace(/^[^<]*/, ""), pending.argChoices);
  if (word.startsWith("-")) return optionsOf(command).map(({ long = "", description }) => [long, description]);
  if (command.commands.length > 0) {
    const visible = operands.length > 0 ? [] : command.createHelp().visibleCommands(command);
    return visible.map((each) => [each.name(), each.summary() || each.description()]);
  }
  const parameters = command.registeredArguments;
  const parameter = parameters[operands.length] ?? parameters.find(({ variadic }) => variadic);
  if (!parameter) return [];
  const [kind] = word.includes("/") ? word.split("/") : [];
  const takesObjects = Object.hasOwn(OBJECT_COMMANDS, name);
  const takesServer = Object.hasOwn(SERVER_COMMANDS, name);
  if (kind && (takesObjects || takesServer || parameter.name() === "fleet")) return named(kind, `${kind}/`);
  if (takesServer) return [...(await named("gameservers")), ...plain(SERVER_COMMANDS[name] ? ["fleet/"] : [])];
  if (!takesObjects) return valuesOf(parameter.name(), parameter.name(), parameter.argChoices);
  const [first] = operands;
  if (first !== undefined && !first.includes("/")) return named(first);
  const kinds = OBJECT_COMMANDS[name] ?? (await names({ options }));
  return plain(first === undefined ? kinds : kinds.map((each) => `${each}/`));
}
