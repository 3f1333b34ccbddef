import type { Command } from "commander";
import { isNotFound } from "#api/meta/status.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { EXIT_CODES, ProgramEnded, StadionError } from "#operations/errors.ts";
import { openLog } from "#operations/logs.ts";
import { Outage } from "#operations/outage.ts";
import { systemClock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { wholeNumber } from "../arguments.ts";
import { checkLine, gameWithInput, withWriteLimit, writeLine } from "../console/game-input.ts";
import { screenLines } from "../console/game-text.ts";
import { clusterOf, findServer, type RunningGame, serverNameIn, withGameOptions } from "../console/running-game.ts";
import { openScreen, type Screen } from "../console/screen.ts";
import type { MatchOptions } from "../match/match-options.ts";
import type { Session } from "../session.ts";

interface ConsoleOptions extends MatchOptions {
  readonly tail: number;
}

const REOPEN_MS = 1000;

/** `console`: follows a game's log, and writes each typed line to its input. */
export function addConsole(program: Command, session: Session): void {
  const command = withGameOptions(program.command("console"), session)
    .summary("follow a game's output, and send what you type")
    .description("follow a game's output, and send each line that you type, until its match ends")
    .argument("[server]", "game server name")
    .option("--tail <lines>", "number of recent lines to show", wholeNumber, 20)
    .addHelpText(
      "after",
      `
Ctrl-C or Ctrl-D leaves the console, and the game keeps running.
The game needs "stdin: true" on its container, which "run --console" sets. Examples:
  npx stadion console arena-x7k2p-9qzwm
  npx stadion console --match-id match-17`,
    )
    .action(() => {
      const options = command.opts<ConsoleOptions>();
      return runConsole(session, serverNameIn(command.args, options), options);
    });
}

/** A script must not take a console that ended early for one that wrote all its lines. */
const unsent = (why: string): string => `${why} before the end of the input, so later lines were not written`;

async function runConsole(session: Session, name: string | undefined, options: ConsoleOptions): Promise<void> {
  await using connection = session.connect();
  const { transport } = connection;
  const stop = new AbortController();
  const signal = AbortSignal.any([session.signal, stop.signal]);
  const cluster = clusterOf(session, connection);
  const game = await gameWithInput(cluster, await findServer(cluster, name, options, signal), signal);
  const screen = openScreen(session, signal, () => stop.abort());
  screen.note(`Connected to ${game.name}. To leave the game running and exit, press Ctrl-C or Ctrl-D.`);
  const input = { isWriting: false };
  // A write that is under way reports its own outcome.
  const reportEnd = async (): Promise<void> => {
    do await game.ended(signal);
    while (input.isWriting);
    if (!screen.isInteractive) throw new StadionError("Refused", unsent(game.ending));
    screen.note(`Disconnected: ${game.ending}.`);
  };
  try {
    await Promise.race([
      showLog(transport, game, screen, options.tail, signal),
      sendLines(game, screen, input, signal),
      reportEnd(),
    ]);
  } catch (error) {
    // Other commands succeed when their output closes.
    if (session.signal.aborted && !session.interrupted.aborted) {
      screen.note(`error: ${unsent("the output was closed")}`);
      throw new ProgramEnded(EXIT_CODES.Refused);
    }
    if (!stop.signal.aborted) throw error;
  } finally {
    stop.abort();
  }
}

/** A person can try a line again. A script stops at the first failure, because its next line may depend on that one. */
async function sendLines(
  game: RunningGame,
  screen: Screen,
  input: { isWriting: boolean },
  signal: AbortSignal,
): Promise<void> {
  for await (const line of screen.lines) {
    input.isWriting = true;
    try {
      checkLine(line);
      await writeLine(game, line, withWriteLimit(signal));
    } catch (error) {
      if (!screen.isInteractive || signal.aborted) throw error;
      screen.note(`error: ${messageOf(error)}`);
    }
    input.isWriting = false;
  }
}

/** The log is a file on the node, so a slow reader never holds up the game. It ends with each run of the container. */
async function showLog(
  transport: Transport,
  game: RunningGame,
  screen: Screen,
  lastLines: number,
  signal: AbortSignal,
): Promise<void> {
  const outage = new Outage({ terminal: { out: screen.note, err: screen.note }, clock: systemClock, signal });
  const request = {
    namespace: game.namespace,
    name: game.name,
    container: game.container.name,
    follow: true,
    includeEnded: false,
    signal,
  };
  for (let wasOpen = false; ; await systemClock.sleep(REOPEN_MS, signal)) {
    try {
      let hasGap = wasOpen;
      const chunks = await openLog(transport, { ...request, tail: wasOpen ? 0 : lastLines });
      wasOpen = true;
      outage.over();
      for await (const lines of screenLines(chunks, systemClock)) {
        if (hasGap) screen.note("Resumed the log; lines written while disconnected are not shown.");
        hasGap = false;
        await screen.show(lines);
      }
    } catch (error) {
      // The Pod has gone, so the console is about to end.
      if (!(wasOpen && isNotFound(error))) await outage.waitToRetry(error);
    }
  }
}
