import { once } from "node:events";
import type { Command } from "commander";
import { startSupportDashboard } from "#dashboard/support/server.ts";
import { StadionError } from "#operations/errors.ts";
import { systemClock } from "#runtime/clock.ts";
import { collected, hostAddress, labelName, notEmpty, port, readableBy } from "../arguments.ts";
import { dashboardMatchLog } from "../match/match-log.ts";
import type { Session } from "../session.ts";

interface SupportFlags {
  readonly tokenFile: string;
  readonly host: readonly string[];
  readonly gameNamespace: readonly [string, ...string[]];
  readonly listenAddress?: string;
  readonly port: number;
}

/** A flag that may be given several times. */
const each =
  (read: (text: string) => string) =>
  (text: string, before?: readonly string[]): readonly string[] =>
    collected(readableBy(read)(text), before);

/** `support-dashboard`: the program of the chart's Deployment. Users configure it through the chart, so the help does not list it. */
export function addSupportDashboard(program: Command, session: Session): void {
  program
    .command("support-dashboard", { hidden: true })
    .description("serve a read-only dashboard to visitors with a token, behind a TLS proxy")
    .requiredOption("--token-file <file>", "the file with the token", notEmpty)
    .requiredOption("--host <name>", "a host name to answer to; repeatable", each(hostAddress))
    .requiredOption("--game-namespace <name>", "a namespace to show; repeatable", each(labelName))
    .option("--listen-address <address>", "the address to listen on; all by default", notEmpty)
    .option("--port <port>", "the port to listen on", port, 8080)
    .action((flags: SupportFlags) => serve(session, flags));
}

async function serve(session: Session, flags: SupportFlags): Promise<void> {
  const { kubernetes, terminal, interrupted } = session;
  if (!kubernetes)
    throw new StadionError("Usage", "support-dashboard works only with Kubernetes: add --in-cluster or --context");
  await using connection = session.connect();
  await using dashboard = await startSupportDashboard({
    transport: connection.transport,
    clock: systemClock,
    address: flags.listenAddress,
    port: flags.port,
    tokenFile: flags.tokenFile,
    hosts: flags.host.map((name) => name.toLowerCase()),
    namespaces: flags.gameNamespace,
    cluster: kubernetes.name,
    matchLog: (confined) => dashboardMatchLog(session, { ...connection, ...confined }),
    report: (message) => terminal.out(message),
  });
  terminal.out(`The dashboard listens on port ${dashboard.port}, for ${flags.host.join(", ")}.`);
  if (!interrupted.aborted) await once(interrupted, "abort");
}
