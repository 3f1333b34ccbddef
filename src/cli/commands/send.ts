import type { Command } from "commander";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isStarting } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { listAll } from "#kube/list-all.ts";
import { StadionError } from "#operations/errors.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { FLEET_KINDS, withoutKind } from "../arguments.ts";
import {
  checkLine,
  gameWithInput,
  MAX_LINE_BYTES,
  WRITE_SECONDS,
  withWriteLimit,
  writeLine,
} from "../console/game-input.ts";
import { findServer, serverNameIn, whyNoGame, withGameOptions } from "../console/running-game.ts";
import type { MatchOptions } from "../match/match-options.ts";
import type { Session } from "../session.ts";

const CONCURRENT_WRITES = 50;

/** `send`: writes one line to a game's input. */
export function addSend(program: Command, session: Session): void {
  const command = withGameOptions(program.command("send"), session)
    .summary("write one line to a game's input")
    .description(
      `write one line to a game's input, once. It fails unless the write is confirmed within ${WRITE_SECONDS} seconds`,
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
  npx stadion send fleet/arena --all 'say Restart in 5 minutes'`,
    )
    .action(() => {
      const options = command.opts<MatchOptions & { readonly all?: boolean }>();
      const [words, line] = [command.args.slice(0, -1), command.args.at(-1)];
      if (line === undefined || words.length !== (options.matchId ? 0 : 1))
        throw new StadionError("Usage", "specify a game server or --match-id, and then the line as one argument");
      checkLine(line);
      if (!options.all) return sendToOne(session, serverNameIn(words, options), line, options);
      const [word = ""] = words;
      const fleet = withoutKind(word, FLEET_KINDS);
      if (fleet === word || !fleet) throw new StadionError("Usage", "--all needs fleet/NAME");
      return sendToAll(session, fleet, line, options.namespace);
    });
}

async function sendToOne(
  session: Session,
  name: string | undefined,
  line: string,
  options: MatchOptions,
): Promise<void> {
  await using connection = session.connect();
  const { transport } = connection;
  const signal = withWriteLimit(session.interrupted);
  const game = await gameWithInput(transport, await findServer(transport, name, options, signal), signal);
  await writeLine(game, line, signal);
  session.terminal.out(`Wrote the line to ${game.name}.`);
}

/** A server without a running game is only listed, because a healthy fleet usually has some. */
async function sendToAll(session: Session, fleet: string, line: string, namespace: string): Promise<void> {
  const { terminal, interrupted } = session;
  await using connection = session.connect();
  const { client, transport } = connection;
  await client.get(FLEETS, namespace, fleet);
  const { items } = await listAll(client, GAMESERVERS, { namespace, labelSelector: `${FLEET_LABEL}=${fleet}` });
  let [reached, failed] = [0, 0];
  const send = async (server: GameServer): Promise<void> => {
    const { name } = server.metadata;
    const why = whyNoGame(server) ?? (isStarting(server) && "it is starting");
    if (why) return terminal.err(`Skipped ${name}: ${why}.`);
    try {
      const signal = withWriteLimit(interrupted);
      await writeLine(await gameWithInput(transport, server, signal), line, signal);
      reached++;
    } catch (error) {
      failed++;
      terminal.err(`error: ${name}: ${messageOf(error)}`);
    }
  };
  const slots = new Semaphore(CONCURRENT_WRITES);
  await Promise.all(items.map((server) => slots.run(() => send(server))));
  terminal.out(`Wrote the line to ${reached} of ${reached + failed} running games of fleet ${fleet}.`);
  if (failed > 0) throw StadionError.alreadyReported("Refused");
}
