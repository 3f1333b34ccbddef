import { addAbortSignal, type Readable } from "node:stream";
import { type Command, Option } from "commander";
import type { RemoteCommand } from "#kube/remote-command.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { EXIT_CODES, ProgramEnded, StadionError } from "#operations/errors.ts";
import { colourFilter, written } from "../console/game-text.ts";
import { findServer, RunningGame, serverNameIn, withGameOptions } from "../console/running-game.ts";
import type { MatchOptions } from "../match/match-options.ts";
import type { Session } from "../session.ts";

interface ExecOptions extends MatchOptions {
  readonly stdin?: boolean;
  readonly tty?: boolean;
}

/** `exec`: runs a command in a game's container. */
export function addExec(program: Command, session: Session): void {
  const definition = withGameOptions(program.command("exec"), session)
    .usage("[options] [server] -- <command...>")
    .description("run a command beside a game, and exit with its code")
    .argument("[server]", "game server name")
    .argument("[command...]", "program and arguments, after --; no shell reads them")
    .option("-i, --stdin", "pass standard input to the command")
    .addOption(new Option("-t, --tty").hideHelp())
    .addHelpText(
      "after",
      `
Examples:
  npx stadion exec arena-x7k2p-9qzwm -- ls -l
  npx stadion exec --match-id match-17 -- tar -cf - world > world.tar
  npx stadion exec -i arena-x7k2p-9qzwm -- sh`,
    )
    .action(() => {
      const options = definition.opts<ExecOptions>();
      if (options.tty)
        throw new StadionError("Usage", 'exec has no terminal: use -i alone, or "kubectl exec -it" on Kubernetes');
      // Commander removes the separator from the operands.
      const { rawArgs: words } = program as Command & { readonly rawArgs: readonly string[] };
      const command = words.includes("--") ? words.slice(words.indexOf("--") + 1) : [];
      if (!command[0]) throw new StadionError("Usage", "specify the command after --");
      return exec(session, serverNameIn(definition.args.slice(0, -command.length), options), command, options);
    });
}

async function exec(
  session: Session,
  name: string | undefined,
  command: string[],
  options: ExecOptions,
): Promise<void> {
  await using connection = session.connect();
  const { transport } = connection;
  const stop = new AbortController();
  const fail = (reason: unknown): void => stop.abort(reason);
  const signal = AbortSignal.any([session.interrupted, stop.signal]);
  const game = await RunningGame.of(transport, await findServer(transport, name, options, signal), signal);
  if (options.matchId && (await game.isOver(signal))) throw new StadionError("Refused", game.ending);
  const outputs = { stdout: outputTo(session, "stdout"), stderr: outputTo(session, "stderr") };
  using remote = await game.open({
    command,
    stdin: options.stdin === true,
    output: (stream, bytes) => outputs[stream](bytes),
    signal,
  });
  if (options.stdin) copyInput(addAbortSignal(signal, session.stdio.stdin), remote).catch(fail);
  if (options.matchId)
    game.ended(signal).then(() => fail(new StadionError("Refused", `${game.ending}. The command may go on`)), fail);
  try {
    const code = await remote.exitCode();
    await Promise.all([outputs.stdout(), outputs.stderr()]);
    if (options.matchId && (await game.wasReused(signal)))
      throw new StadionError("Refused", `${game.ending}, so the command may have run beside the next game`);
    if (code !== 0) throw new ProgramEnded(code);
  } catch (error) {
    if (!(error instanceof TransportError)) throw error;
    throw new StadionError("AnswerLost", `${error.message} before the command's result. The command may go on`);
  } finally {
    stop.abort();
  }
}

async function copyInput(input: Readable, remote: RemoteCommand): Promise<void> {
  for await (const chunk of input) await remote.write(chunk);
  remote.endInput();
}

/** Only a terminal's output is filtered. Call the result without bytes at the end. */
function outputTo({ stdio, terminal }: Session, name: "stdout" | "stderr"): (bytes?: Buffer) => Promise<void> {
  const filter = stdio[name].isTTY ? colourFilter() : undefined;
  return async (bytes) => {
    const data = filter ? filter(bytes) : bytes;
    if (!data) return;
    await written(stdio[name], data).catch((error: NodeJS.ErrnoException) => {
      // Other commands succeed when their output closes. Here, that would pass off part of a file as a copy.
      if (error.code !== "EPIPE") terminal.err(`error: cannot write the command's output: ${error.message}`);
      throw new ProgramEnded(EXIT_CODES.Refused);
    });
  };
}
