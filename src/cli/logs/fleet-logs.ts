/** `logs fleet/NAME`. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { StatusError, unlessNotFound } from "#api/meta/status.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { StadionError } from "#operations/errors.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { silentLogger } from "#runtime/logger.ts";
import type { Session } from "../session.ts";
import { copyLog, type LogContext } from "./copy-log.ts";

/** Each followed log is a connection to the API server and a node. */
export const MAX_FOLLOWED = 100;
/** How often to ask for the log of a server whose container has not started. */
const START_POLL_MS = 1_000;

/** Prints the fleet's latest failure, if its log was kept, and then the logs of the fleet's servers. */
export async function printFleetLogs(context: LogContext, fleet: string): Promise<void> {
  const { connection, session, options } = context;
  const { namespace } = options;
  const exists = await unlessNotFound(connection.client.get(FLEETS, namespace, fleet));
  const failed = await lastFailed(session, namespace, fleet);
  if (!exists && !failed)
    throw new StadionError(
      "Refused",
      `fleet ${fleet} not found in namespace ${namespace}: run "${session.commandPrefix} get fleets -n ${namespace}" to list fleets`,
    );
  const labelSelector = `${FLEET_LABEL}=${fleet}`;
  const { items } = await connection.client.list(GAMESERVERS, { namespace, labelSelector });
  const names = items.map(({ metadata }) => metadata.name ?? "").filter((name) => name !== failed);
  if (failed) session.terminal.err(`The last server of fleet ${fleet} that failed is ${failed}.`);
  const hasFailedLog = failed !== undefined && (await printAvailable(context, failed));
  if (options.follow && exists) return followServers(context, labelSelector, failed);
  if (names.length === 0) session.terminal.err(`Fleet ${fleet} has no game servers.`);
  let hasLog = false;
  for (const name of names) if (await printAvailable(context, name)) hasLog = true;
  if (!hasLog && !hasFailedLog && !options.previous && items.some(isActive))
    throw new StadionError("Refused", `no log of fleet ${fleet} could be printed`);
}

/** Only the local cluster keeps logs. An agent that is restarting or outdated offers none. */
export async function lastFailed(session: Session, namespace: string, fleet: string): Promise<string | undefined> {
  if (session.kubernetes) return undefined;
  const ended = await session.agent.endedPods().catch(() => []);
  return ended.find(
    (pod) =>
      pod.namespace === namespace && pod.fleet === fleet && (pod.kind === "failed" || pod.kind === "failedMatch"),
  )?.name;
}

/** The server has not started yet, or is gone. */
const lacksLog = (error: unknown): boolean =>
  error instanceof StatusError ? error.status.code === 400 : error instanceof StadionError && error.code === "Refused";

/** Resolves with whether the server had a log. A fleet's servers come and go, so one without it does not fail the command. */
async function printAvailable(context: LogContext, name: string): Promise<boolean> {
  try {
    await copyLog(context, name, `[${name}] `);
    return true;
  } catch (error) {
    if (!lacksLog(error)) throw error;
    context.session.terminal.err(`Skipping ${name}: ${messageOf(error)}`);
    return false;
  }
}

/** Follows the current servers and those that start later, until Ctrl-C or an error. */
async function followServers(context: LogContext, labelSelector: string, printed: string | undefined): Promise<void> {
  const { connection, session, options } = context;
  const { namespace } = options;
  const failure = new AbortController();
  const signal = AbortSignal.any([context.signal, failure.signal]);
  const informer = createInformer(connection.client, GAMESERVERS, {
    namespace,
    labelSelector,
    clock,
    log: silentLogger,
  });
  const waiting = new Set<string>();
  const following = new Set<Promise<void>>();
  let hasWarned = false;

  const follow = async (name: string): Promise<void> => {
    for (let isTold = false; !signal.aborted; await clock.sleep(START_POLL_MS, signal)) {
      const isLastTry = !informer.lister.get(`${namespace}/${name}`);
      try {
        return await copyLog({ ...context, signal }, name, `[${name}] `);
      } catch (error) {
        if (!lacksLog(error)) throw error;
        if (isLastTry) return;
        if (!isTold && error instanceof StatusError) session.terminal.err(`Waiting for ${name}: ${messageOf(error)}`);
        isTold ||= error instanceof StatusError;
      }
    }
  };
  const startWaiting = (): void => {
    for (const name of waiting) {
      if (following.size >= MAX_FOLLOWED) break;
      waiting.delete(name);
      const done: Promise<void> = follow(name)
        .catch((error: unknown) => failure.abort(error))
        .then(() => {
          following.delete(done);
          if (!signal.aborted) startWaiting();
        });
      following.add(done);
    }
    if (waiting.size === 0 || hasWarned) return;
    hasWarned = true;
    session.terminal.err(`Following ${MAX_FOLLOWED} servers, which is the limit. Others are added as these end.`);
  };
  const nameOf = ({ metadata }: GameServer): string => metadata.name ?? "";
  informer.addHandler({
    add: (server) => {
      if (nameOf(server) !== printed) waiting.add(nameOf(server));
      startWaiting();
    },
    delete: (server) => void waiting.delete(nameOf(server)),
  });
  await informer.run(signal);
  await Promise.all(following);
  if (!context.signal.aborted) throw failure.signal.reason;
}
