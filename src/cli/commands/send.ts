import type { Command } from "commander";
import { StadionError } from "#operations/errors.ts";
import { type FleetName, fleetIn, forEachGame } from "../console/fleet-games.ts";
import {
  checkLine,
  gameWithInput,
  MAX_LINE_BYTES,
  WRITE_SECONDS,
  withWriteLimit,
  writeLine,
} from "../console/game-input.ts";
import { clusterOf, findServer, serverNameIn, withGameOptions } from "../console/running-game.ts";
import { type MatchOptions, namesMatch } from "../match/match-options.ts";
import type { Session } from "../session.ts";

/** `send`: writes one line to a game's input. */
export function addSend(program: Command, session: Session): void {
  const command = withGameOptions(program.command("send"), session)
    .summary("write one line to a game's input")
    .description(
      `write one line to a game's input, once. It fails unless the cluster reports success within ${WRITE_SECONDS} seconds`,
    )
    .argument("[server]", "game server name, or fleet/NAME with --all")
    .argument("[line]", `at most ${MAX_LINE_BYTES} bytes, without control characters`)
    .allowExcessArguments()
    .option("--all", "write to every running game of the fleet")
    .addHelpText(
      "after",
      `
The game needs "stdin: true" on its container, which "run --console" sets. Examples:
  npx stadion send arena-x7k2p-9qzwm 'save'
  npx stadion send --match-id match-17 -- "kick $PLAYER"
  npx stadion send --world castle 'save'
  npx stadion send fleet/arena --all 'say Restart in 5 minutes'`,
    )
    .action(() => {
      const options = command.opts<MatchOptions & { readonly all?: boolean }>();
      const [words, line] = [command.args.slice(0, -1), command.args.at(-1)];
      if (line === undefined || words.length !== (namesMatch(options) ? 0 : 1))
        throw new StadionError(
          "Usage",
          "specify a game server, --match-id or --world, and then the line as one argument",
        );
      checkLine(line);
      if (!options.all) return sendToOne(session, serverNameIn(words, options), line, options);
      return sendToAll(session, fleetIn(words, options), line);
    });
}

async function sendToOne(
  session: Session,
  name: string | undefined,
  line: string,
  options: MatchOptions,
): Promise<void> {
  await using connection = session.connect();
  const cluster = clusterOf(session, connection);
  const signal = withWriteLimit(session.interrupted);
  const game = await gameWithInput(cluster, await findServer(cluster, name, options, signal), signal);
  session.terminal.out(describeWrite(await writeLine(game, line, signal), game.name));
}

async function sendToAll(session: Session, fleet: FleetName, line: string): Promise<void> {
  const { terminal, interrupted } = session;
  await using connection = session.connect();
  const cluster = clusterOf(session, connection);
  let isConfirmed = true;
  const { succeeded, failed } = await forEachGame(connection.client, fleet, terminal, async (server) => {
    const signal = withWriteLimit(interrupted);
    if (!(await writeLine(await gameWithInput(cluster, server, signal), line, signal))) isConfirmed = false;
  });
  terminal.out(
    describeWrite(isConfirmed, `${succeeded} of ${succeeded + failed} running games of fleet ${fleet.name}`),
  );
  if (failed > 0) throw StadionError.alreadyReported("Refused");
}

const describeWrite = (isConfirmed: boolean, games: string): string =>
  isConfirmed
    ? `Wrote the line to ${games}.`
    : `Sent the line to ${games}. Kubernetes does not confirm that it arrived.`;
