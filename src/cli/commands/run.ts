import { type Command, Option } from "commander";
import type { Installation } from "#local/installation.ts";
import { resolveCommand } from "#local/resolve-command.ts";
import { wrapperFlags } from "#wrapper/options.ts";
import { durationMs } from "../arguments.ts";
import { copiedCommand, resolveInCopy } from "../copied-build.ts";
import { addGameOptions, launchFor, memoryWarnings, parameterWarnings, programName } from "../game-options.ts";
import type { RunOptions } from "../run/options.ts";
import { releaseGame } from "../run/release.ts";
import { printStarted } from "../run/report.ts";
import { awaitRelease } from "../run/wait.ts";
import type { Session } from "../session.ts";

/** `run`: creates or updates a fleet that runs a local program. */
export function addRun(program: Command, session: Session, installation: Installation): void {
  const definition = program
    .command("run")
    .description("run your own game server as a fleet")
    .argument("<command...>", "program and arguments; $(PORT) is replaced with the server's port");
  addGameOptions(definition, {
    replicas: "1, or the existing fleet's size",
    minReadySeconds: "0, or the existing fleet's",
    strategy: "RollingUpdate, or the existing fleet's",
  })
    .optionsGroup("Options:")
    .addOption(session.namespaceOption())
    .addOption(
      new Option("--timeout <duration>", "how long to wait for all servers to be Ready, such as 90 or 5m")
        .argParser(durationMs)
        .default(120_000, "2m"),
    )
    .option("--no-fail-fast", "keep waiting after the game has failed four starts in a row")
    .addHelpText(
      "after",
      `
Put -- before the command, and quote $(PORT) so that the shell does not expand it:
  npx stadion run -- ./MyServer --port '$(PORT)'
  npx stadion run --replicas 3 --name arena -- node server.js
  npx stadion run --reuse --parameter MAP=harbor -- ./MyServer --port '$(PORT)' --map '$(MAP)'
  npx stadion run --copy build -- ./MyServer --port '$(PORT)' --saves /srv/saves
  npx stadion run --env REGION=eu --env API_TOKEN -- ./MyServer
  npx stadion run --ready-on-log 'Server started' -- ./MyServer --port '$(PORT)'

The game must call the SDK's Ready when it accepts players, and Health every few seconds.
For a game without an SDK, give --ready-on-log or --ready-on-port. Apart from --stop-target, the --stop, --drain, --normal, --players and --max flags need one of them.

Running it again with another command, --env or --parameter, or after any file in this folder or the --copy folder has changed,
starts a rolling update. Allocated servers finish their matches. For a game that saves or locks one world, add --replicas 1 --strategy Recreate.
A program without a path is looked up in your current PATH. The game starts in this folder, or in its copy of the --copy folder, with:
  PORT, STADION_PORT_DEFAULT                  its port (TCPUDP: STADION_PORT_DEFAULT_TCP and STADION_PORT_DEFAULT_UDP)
  AGONES_SDK_GRPC_PORT, AGONES_SDK_HTTP_PORT  the ports of its SDK server
  PATH, HOME, USER, LANG, TZ, TMPDIR          from the shell that started the cluster`,
    )
    .action((command: string[], options: RunOptions) => {
      const statesProtocol = definition.getOptionValueSource("protocol") !== "default";
      return run(session, command, { ...options, statesProtocol }, installation);
    });
}

async function run(
  session: Session,
  command: readonly string[],
  options: RunOptions,
  installation: Installation,
): Promise<void> {
  const copied = options.copy === undefined ? undefined : copiedCommand(options.copy, command, options);
  const gameCommand = copied ? resolveInCopy(copied, session.path) : resolveCommand(command, session.path);
  const fleet = options.name ?? programName(gameCommand[0] ?? "");
  const flags = wrapperFlags(options);
  const isWrapped = flags.length > 0;
  const launch = launchFor(options, isWrapped);
  const resolved = isWrapped ? [process.execPath, installation.wrapper, ...flags, "--", ...gameCommand] : gameCommand;
  for (const warning of [
    ...parameterWarnings(command, options),
    ...memoryWarnings(options),
    ...(copied?.warnings ?? []),
  ])
    session.terminal.err(`Warning: ${warning}`);
  await using connection = session.connect();
  const plan = { options, fleet, command, gameCommand, resolved, isWrapped, copied, launch };
  const placed = await releaseGame(session, connection, plan);
  await printStarted(session, connection.client, plan, await awaitRelease(session, connection, plan, placed));
}
