import type { Command } from "commander";

type Parse = (value: string, previous: unknown) => unknown;

/** Makes a command and its subcommands accept each choice of their options and arguments in any letter case. */
export function acceptAnyCase(command: Command): Command {
  for (const each of [...command.options, ...command.registeredArguments]) {
    const [choices, parse] = [each.argChoices, each.parseArg as Parse | undefined];
    if (!choices || !parse) continue;
    const spelled = (text: string): string =>
      choices.find((choice) => choice.toLowerCase() === text.toLowerCase()) ?? text;
    each.argParser((text: string, previous: unknown) => parse(spelled(text), previous));
  }
  for (const subcommand of command.commands) acceptAnyCase(subcommand);
  return command;
}
