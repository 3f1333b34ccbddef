import { type Command, Option } from "commander";
import { stopCommandProblem } from "#api/core/stop-command.ts";
import { isDns1123Label } from "#api/meta/names.ts";
import type { Installation } from "#local/installation.ts";
import { StadionError } from "#operations/errors.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { wrapperFlags } from "#wrapper/options.ts";
import { imageName, labelName, notEmpty, readableBy } from "../arguments.ts";
import { addGameOptions, memoryWarnings, programName } from "../game-options.ts";
import type { InitOptions } from "../init/init.ts";
import type { Session } from "../session.ts";

type Flags = Omit<InitOptions, "name"> & { readonly name?: string };

/** `init`: writes a first manifest, and the Dockerfile for a game. Needs no cluster. */
export function addInit(program: Command, session: Session, installation: Installation): void {
  const definition = program
    .command("init")
    .description("write a fleet's manifest, and a Dockerfile for the game in this folder")
    .argument("[name]", "the fleet's name; by default the program's name, or my-game")
    .argument("[command...]", "program and arguments, as for run; without them, only the manifest is written")
    .option(
      "-f, --filename <file>",
      "the manifest to create, which must not exist; - prints it, and writes no file",
      notEmpty,
      "fleet.yaml",
    )
    .option("--image <name>", "the game's image; without a command, an example game by default", readableBy(imageName))
    .option("-n, --namespace <name>", "the namespace to put in the manifest", readableBy(labelName))
    // These only say how `run` waits. They are accepted, so that its command line can be copied.
    .addOption(new Option("--timeout <duration>").hideHelp())
    .addOption(new Option("--no-fail-fast").hideHelp());
  addGameOptions(definition, { replicas: "an autoscaler decides", minReadySeconds: "0", strategy: "RollingUpdate" })
    .addHelpText(
      "after",
      `
Run it in your game's folder, with the arguments that you gave to run. It overwrites nothing.
Unlike run, it adds an autoscaler. For a game that saves or locks one world, give --replicas 1 --strategy Recreate. Examples:
  npx stadion init arena --image registry.example.com/arena:1 --ready-on-port -- ./MyServer --port '$(PORT)'
  npx stadion init arena --image registry.example.com/arena:1.0 -f arena.yaml
  npx stadion init`,
    )
    .action(async () => {
      const flags = definition.opts<Flags>();
      const problem = stopCommandProblem(flags.stopCommand);
      if (problem) throw new StadionError("Usage", problem);
      for (const warning of memoryWarnings(flags)) session.warn(warning);
      const describesGame =
        Boolean(flags.copy ?? flags.reuse ?? flags.parameter ?? flags.stopTarget) || wrapperFlags(flags).length > 0;
      const { args } = definition;
      // Commander removes the separator from the operands.
      const { rawArgs: words } = program as Command & { readonly rawArgs: readonly string[] };
      const isNamed = startsWithName(args, words, describesGame || flags.name !== undefined);
      const command = args.slice(isNamed ? 1 : 0);
      const name = isNamed ? checkedName(args[0] ?? "", flags) : (flags.name ?? programName(command[0] ?? "my-game"));
      const { initGame, initManifest } = await import("../init/init.ts");
      if (command.length > 0) return initGame(session, installation, command, { ...flags, name });
      if (describesGame)
        throw new StadionError(
          "Usage",
          "--copy, --reuse, --parameter and --ready-on-* need the game's command: add it after --",
        );
      return initManifest(session, { ...flags, name });
    });
}

/** The operands after `--` are the command, except in `init -- NAME`. */
function startsWithName(operands: readonly string[], words: readonly string[], expectsCommand: boolean): boolean {
  const [first] = operands;
  if (first === undefined) return false;
  const separator = words.indexOf("--");
  if (separator < 0 || operands.length > words.length - separator - 1) return true;
  return operands.length === 1 && !expectsCommand && isDns1123Label(first).length === 0;
}

function checkedName(name: string, flags: Flags): string {
  if (flags.name !== undefined && flags.name !== name)
    throw new StadionError("Usage", `the fleet has two names, ${name} and ${flags.name}: put -- before the command`);
  try {
    return labelName(name);
  } catch (cause) {
    throw new StadionError("Usage", `invalid name '${name}'. ${messageOf(cause)}`, { cause });
  }
}
