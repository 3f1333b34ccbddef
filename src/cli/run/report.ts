import { joinHostPort } from "#api/agones/gameserver/address.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { printGameWarnings } from "#diagnosis/explain/warnings.ts";
import { checkAddresses, pidOf } from "#diagnosis/host/game-ports.ts";
import type { Client } from "#kube/client.ts";
import { SERVER_IN_USE } from "#rules/fleet/rollout.ts";
import { textTable } from "../output.ts";
import type { Session } from "../session.ts";
import type { RunPlan } from "./options.ts";
import type { Started } from "./wait.ts";

/** Prints the servers that `run` has started, and what to do next. */
export async function printStarted(
  session: Session,
  client: Client,
  { options, fleet }: RunPlan,
  { servers, isCurrent, latest, isVerifying }: Started,
): Promise<void> {
  const { terminal, signal } = session;
  if (isVerifying)
    terminal.err(
      `  To wait until the build has passed its health check, run: ${session.commandPrefix} rollout status ${fleet}${namespaceFlag(options.namespace)}`,
    );
  const { reason, message } = latest?.status?.rollout ?? {};
  if (reason === SERVER_IN_USE) terminal.err(`  The release is not finished: ${message}.`);
  if (servers[0] && !servers.some(isCurrent))
    terminal.err(
      `  No server runs the new build yet, because all are in use. To end a match or world now, which lets its game save, run: ${session.commandPrefix} delete gameserver ${servers[0].metadata.name}${namespaceFlag(options.namespace)}`,
    );

  const containers = await session.agent.containers();
  const rows = servers.map((server) => {
    const { metadata, status } = server;
    const addresses = (status?.ports ?? []).map(({ port }) => joinHostPort(status?.address, port));
    return [metadata.name ?? "", addresses.join(","), String(pidOf(server, containers) ?? "")];
  });
  session.terminal.out(textTable(["NAME", "ADDRESS", "PROCESS"], rows));
  for (const problem of await checkAddresses({ servers, containers, isCurrent, signal }, options))
    terminal.err(problem);
  if (latest) await printGameWarnings(terminal, client, latest);
  if (options.parameter)
    terminal.err(
      `Each game starts with its match, so nothing listens until then. To start one, run: ${session.commandPrefix} allocate ${fleet}${namespaceFlag(options.namespace)} --load 30s`,
    );
  terminal.err(
    `For the game's output, run: ${session.commandPrefix} logs -f fleet/${fleet}${namespaceFlag(options.namespace)}`,
  );
}
