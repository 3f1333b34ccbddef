/** Prints the log of one game server, running or ended. */

import { GAMESERVER_LABEL } from "#api/agones/constants.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { isNotFound, isUnavailable, type StatusError } from "#api/meta/status.ts";
import { explainServer } from "#diagnosis/explain/explain.ts";
import { logLinkLines } from "#diagnosis/explain/log-link.ts";
import { sourceOf } from "#diagnosis/source.ts";
import type { Connection } from "#local/connection.ts";
import { StadionError } from "#operations/errors.ts";
import { programName } from "#operations/hints.ts";
import { gameContainer, openLog } from "#operations/logs.ts";
import type { Outage } from "#operations/outage.ts";
import type { Session } from "../session.ts";
import { printLines } from "./print-lines.ts";

export interface LogOptions {
  readonly namespace: string;
  readonly selector?: string;
  readonly container?: string;
  readonly follow?: boolean;
  readonly previous?: boolean;
  readonly tail?: number;
}

export interface LogContext {
  readonly connection: Connection;
  readonly session: Session;
  readonly options: LogOptions;
  readonly signal: AbortSignal;
  readonly outage: Outage;
}

/**
 * Starts each line with `prefix`. Waits for a node agent that is not responding yet. A followed log reconnects after a
 * connection loss, and skips the lines written in between.
 */
export async function copyLog(context: LogContext, name: string, prefix = ""): Promise<void> {
  const { connection, session, options, signal, outage } = context;
  const { terminal, kubernetes } = session;
  const container = options.container ?? (await gameContainer(connection.client, options.namespace, name));
  let { tail } = options;
  for (let opened = false; ;) {
    try {
      const chunks = await openLog(connection.transport, {
        ...options,
        name,
        container,
        tail,
        includeEnded: !kubernetes,
        signal,
      });
      if (opened) terminal.err(`Resumed the log of ${name}; lines written while disconnected are not shown.`);
      opened = true;
      outage.over();
      await printLines(chunks, terminal, prefix);
      return;
    } catch (error) {
      if (isNotFound(error)) throw await withoutProcess(context, name, error);
      const broke = opened && options.follow;
      if (!broke && !isUnavailable(error)) throw error;
      await outage.waitToRetry(error);
      if (signal.aborted) return;
      if (opened) tail = 0;
    }
  }
}

/** Explains why no log is available. */
async function withoutProcess(
  { connection, session, options: { namespace } }: LogContext,
  name: string,
  cause: StatusError,
): Promise<unknown> {
  const { client } = connection;
  try {
    const server = await client.get(GAMESERVERS, namespace, name);
    if (isDevelopment(server))
      return new StadionError(
        "Refused",
        `game server ${name} was started manually, for example with "${programName()} dev": its output is in the terminal where it runs`,
        { cause },
      );
    const { status } = server;
    return new StadionError(
      "Refused",
      `game server ${name} has no process (state ${status?.state ?? "none yet"}): run "${session.commandPrefix} get events -n ${namespace}" for details`,
      { cause },
    );
  } catch (error) {
    if (!isNotFound(error)) return error;
    // Permission to read logs does not imply permission to read fleets.
    if (await client.get(FLEETS, namespace, name).catch(() => undefined))
      return new StadionError(
        "Refused",
        `${name} is a fleet, not a game server: run "${session.commandPrefix} logs fleet/${name} -n ${namespace}"`,
        { cause },
      );
    const why = session.kubernetes ? "Kubernetes deletes a log with its Pod" : "no log is kept under that name";
    const labelSelector = `${GAMESERVER_LABEL}=${name}`;
    const records = await client.list(GAMESERVERRECORDS, { namespace, labelSelector }).catch(() => undefined);
    const next = records?.items.length
      ? `why ${name} -n ${namespace}" to see its record`
      : `get gameservers -n ${namespace}" to list game servers`;
    const source = { ...sourceOf(session, connection), warn: () => {} };
    const ended = await explainServer(source, namespace, name).catch(() => undefined);
    const problem = `game server ${name} not found in namespace ${namespace} (${why}): run "${session.commandPrefix} ${next}`;
    return new StadionError("Refused", [problem, ...logLinkLines(ended?.logLink)].join("\n"), { cause });
  }
}
