/** The commands of `stadion` with arguments and options, as the program itself describes them. */
import type { Command, Option } from "commander";
import { createProgram } from "#cli/program.ts";
import { code, table, withDefault } from "./markdown.ts";

export function stadionProgram(): Promise<Command> {
  const absent = () => Promise.reject(new Error("the reference generator does not run commands"));
  const over = AbortSignal.abort();
  return createProgram({
    terminal: { out: () => {}, err: () => {} },
    stdio: process,
    interrupted: over,
    hurried: over,
    unread: over,
    divertSignals: () => () => {},
    installation: {
      version: "",
      controlPlane: "",
      nodeAgent: "",
      agentBuild: "",
      wrapper: "",
      sdkServer: "",
      quickStart: "",
      simpleGameServer: "",
    },
    defaultDataDir: ".stadion",
    agentAt: () => ({
      identity: absent,
      containers: absent,
      endedPods: absent,
      matches: absent,
      usage: absent,
      stop: absent,
    }),
    path: "",
  });
}

/** Every leaf command that the help lists, with its full name, such as `images add`. */
function leaves(command: Command, prefix = ""): readonly (readonly [name: string, command: Command])[] {
  const listed = command.createHelp().visibleCommands(command);
  return command.commands.flatMap((each) => {
    if (!listed.includes(each)) return [];
    const name = `${prefix}${each.name()}`;
    return each.commands.length > 0 ? leaves(each, `${name} `) : [[name, each] as const];
  });
}

/** An argument or an option. */
interface Parameter {
  readonly name: string;
  readonly usage: string;
  readonly meaning: string;
}

interface Leaf {
  readonly name: string;
  readonly about: string;
  readonly parameters: readonly Parameter[];
}

/** A parameter of this many commands is described once, at the top. */
const MIN_SHARING_COMMANDS = 8;
/** Fewer parameters than this are repeated, which is easier to read than a link to another command. */
const MIN_LINKED_PARAMETERS = 3;

const has = (all: readonly Parameter[], { usage, meaning }: Parameter): boolean =>
  all.some((each) => each.usage === usage && each.meaning === meaning);
const names = (parameters: readonly Parameter[]): string => parameters.map(({ name }) => code(name)).join(", ");
const parameterTable = (parameters: readonly Parameter[]): string =>
  table(
    ["Option", "Meaning"],
    parameters.map(({ usage, meaning }) => [code(usage), meaning]),
  );

/** The global and shared options, then one section per command. */
export function commandReference(program: Command): string {
  const commands = leaves(program).map(([name, each]) => ({
    name,
    about: each.description(),
    parameters: parametersOf(each),
  }));
  const shared: Parameter[] = [];
  for (const each of commands.flatMap(({ parameters }) => parameters)) {
    const users = commands.filter(({ parameters }) => has(parameters, each));
    if (users.length >= MIN_SHARING_COMMANDS && !has(shared, each)) shared.push(each);
  }
  return [
    "### Shared options",
    "Every command takes these:",
    parameterTable(parametersOf(program)),
    "A command takes these if its section says so:",
    parameterTable(shared),
    ...commands.flatMap((command, at) => section(command, shared, commands.slice(0, at))),
  ].join("\n\n");
}

function section({ name, about, parameters }: Leaf, shared: readonly Parameter[], earlier: readonly Leaf[]): string[] {
  const text = [sentence(about)];
  const common = parameters.filter((each) => has(shared, each));
  if (common.length > 0) text.push(`Takes ${names(common)}.`);
  let own = parameters.filter((each) => !has(shared, each));
  for (const other of earlier) {
    const same = own.filter((each) => has(other.parameters, each));
    if (same.length < MIN_LINKED_PARAMETERS) continue;
    text.push(`These work as in [${code(other.name)}](#stadion-${other.name.replaceAll(" ", "-")}): ${names(same)}.`);
    own = own.filter((each) => !has(same, each));
  }
  return [`### \`stadion ${name}\``, text.join(" "), ...(own.length > 0 ? [parameterTable(own)] : [])];
}

function parametersOf({ registeredArguments, options }: Command): Parameter[] {
  const positional = registeredArguments.map((each) => {
    const shown = each.variadic ? `${each.name()}...` : each.name();
    const usage = each.required ? `<${shown}>` : `[${shown}]`;
    return { name: usage, usage, meaning: each.description };
  });
  return [...positional, ...options.filter(({ hidden }) => !hidden).map(fromOption)];
}

function fromOption(option: Option): Parameter {
  const { flags, long, defaultValue, defaultValueDescription, description, argChoices, mandatory, negate } = option;
  const meaning = argChoices ? `${description}: ${argChoices.map(code).join(", ")}` : description;
  const shown = defaultValue === undefined || negate ? "" : code(defaultValueDescription ?? String(defaultValue));
  return {
    name: long ?? flags,
    usage: flags,
    meaning: mandatory ? `${meaning} (required)` : withDefault(meaning, shown),
  };
}

const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
