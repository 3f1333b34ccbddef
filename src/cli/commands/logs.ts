import type { Command } from "commander";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { describeLaunch } from "#diagnosis/explain/launch.ts";
import { StadionError } from "#operations/errors.ts";
import { Outage } from "#operations/outage.ts";
import { systemClock } from "#runtime/clock.ts";
import { FLEET_KINDS, GAME_SERVER_KINDS, wholeNumber, withoutKind } from "../arguments.ts";
import { copyLog, type LogContext, type LogOptions } from "../logs/copy-log.ts";
import { printFleetLogs } from "../logs/fleet-logs.ts";
import { printSelectedLogs } from "../logs/selected-logs.ts";
import { printMatchLog } from "../match/match-log.ts";
import { type MatchOptions, namesMatch, withMatchOptions } from "../match/match-options.ts";
import type { Session } from "../session.ts";

/** `logs`: prints a game server's output. */
export function addLogs(program: Command, session: Session): void {
  withMatchOptions(program.command("logs"))
    .summary("print the logs of a match, game server or fleet")
    .description(
      "print the logs of a match, game server or fleet. The local cluster also keeps the logs of recently ended matches and servers. A log is rotated within seconds of exceeding 10 MB; one rotated file is kept and included in the output",
    )
    .argument("[name]", "game server or Pod name, or fleet/NAME")
    .argument("[name-after-kind]", "the name, if the first argument is a kind, as in: fleet arena")
    .option("-l, --selector <labels>", "label selector for running and ended servers, such as mode=duel")
    .addOption(session.namespaceOption())
    .option("-c, --container <name>", "container name; the game container by default")
    .option(
      "-f, --follow",
      "stream the logs until the match or server ends, or you press Ctrl-C; for a fleet, include servers that start later",
    )
    .option("-p, --previous", "print the logs of the container's previous run")
    .option("--tail <lines>", "number of recent lines to print", wholeNumber)
    .addHelpText(
      "after",
      `
Examples:
  npx stadion logs arena-x7k2p-9qzwm --follow --tail 20
  npx stadion logs fleet/arena -f
  npx stadion logs --match-id match-17`,
    )
    .action((first: string | undefined, second: string | undefined, options: LogOptions) =>
      logs(session, second === undefined ? first : withKind(first ?? "", second), options),
    );
}

const SERVER_KINDS = [...GAME_SERVER_KINDS, "pod", "pods", "po"];

function withKind(kind: string, name: string): string {
  if ([...FLEET_KINDS, ...SERVER_KINDS].includes(kind)) return `${kind}/${name}`;
  throw new StadionError("Usage", "specify one game server name, fleet/NAME or --selector");
}

async function logs(session: Session, word: string | undefined, options: LogOptions & MatchOptions): Promise<void> {
  const { selector, matchId, world } = options;
  if ([word, selector, matchId, world].filter((each) => each !== undefined).length !== 1)
    throw new StadionError(
      "Usage",
      "specify a game server name, fleet/NAME or --selector, or else --match-id or --world",
    );
  if (namesMatch(options) && (options.container || options.previous))
    throw new StadionError(
      "Usage",
      `${world ? "--world" : "--match-id"} selects the container and its run, so leave out --container and --previous`,
    );
  await using connection = session.connect();
  if (namesMatch(options)) return await printMatchLog(session, connection, options);
  const { terminal, signal } = session;
  const context = {
    connection,
    session,
    options,
    signal,
    outage: new Outage({ terminal, clock: systemClock, signal }),
  };
  if (word !== undefined) {
    const fleet = withoutKind(word, FLEET_KINDS);
    if (fleet !== word) await printFleetLogs(context, fleet);
    else await printServerLog(context, withoutKind(word, SERVER_KINDS));
    return;
  }
  await printSelectedLogs(context, selector ?? "");
}

/** The log of a server without a match is empty, or that of a test run or an earlier match. */
async function printServerLog(context: LogContext, name: string): Promise<void> {
  const { connection, session, options } = context;
  // Permission to read logs does not imply permission to read game servers.
  const server = await connection.client.get(GAMESERVERS, options.namespace, name).catch(() => undefined);
  const launch = server && server.status?.state !== "Allocated" && describeLaunch(server);
  if (launch) session.terminal.err(`Game server ${name} has no match: ${launch}.`);
  await copyLog(context, name);
}
