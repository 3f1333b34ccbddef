/** Reads the traces that game servers leave. One that cannot be read leaves the others intact. */

import { text } from "node:stream/consumers";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type Ending, GAMESERVERRECORDS } from "#api/endings/record.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import { plainMessageOf } from "#kube/api-failure.ts";
import type { Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import type { Transport } from "#kube/transport/transport.ts";
import type { AgentEndedPod, AgentPort } from "#local/agent.ts";
import { openLog } from "#operations/logs.ts";
import { gamePorts } from "./host/game-ports.ts";

export const MAX_OUTPUT_LINES = 20;
export const MAX_OUTPUT_LENGTH = 4096;
export const LOG_TIMEOUT_MS = 5000;

/** The command that asks. */
interface Caller {
  /** Set unless the cluster is a local one. */
  readonly kubernetes: object | undefined;
  readonly dataDir: string;
  readonly commandPrefix: string;
  readonly agent: AgentPort;
  readonly signal: AbortSignal;
  readonly warn: (message: string) => void;
}

export interface Source {
  readonly client: Reader;
  readonly transport: Transport;
  readonly signal: AbortSignal;
  /** Only a local cluster has one. */
  readonly agent: AgentPort | undefined;
  /** Only the local cluster keeps the logs of ended servers. */
  readonly isLocal: boolean;
  readonly dataDir: string;
  /** How a suggested command starts. */
  readonly commandPrefix: string;
  /** Reports evidence that could not be read, once. */
  readonly warn: (message: string) => void;
  /** Newest first, of all namespaces. */
  readonly keptLogs: () => Promise<readonly AgentEndedPod[]>;
  /** Where a server's game listens, such as `TCP/7000`. Only the local cluster can tell. */
  readonly openPorts: (server: GameServer) => Promise<readonly string[]>;
  /** The last lines of the newest Pod with this name. Undefined if it has no log. */
  readonly log: (
    namespace: string,
    name: string,
    container: string | undefined,
    lines: number,
  ) => Promise<string | undefined>;
  /** As much of that as an explanation shows. */
  readonly tail: (namespace: string, name: string, container?: string) => Promise<string | undefined>;
}

export function sourceOf(session: Caller, { client, transport }: Pick<Source, "client" | "transport">): Source {
  const isLocal = !session.kubernetes;
  const warnings = new Set<string>();
  const warn = (message: string): void => {
    if (!warnings.has(message)) session.warn(message);
    warnings.add(message);
  };
  let logs: Promise<readonly AgentEndedPod[]> | undefined = isLocal ? undefined : Promise.resolve([]);
  const log: Source["log"] = (namespace, name, container, tail) => {
    const signal = AbortSignal.any([session.signal, AbortSignal.timeout(LOG_TIMEOUT_MS)]);
    return openLog(transport, { namespace, name, container, tail, includeEnded: isLocal, signal })
      .then(text)
      .catch(() => undefined);
  };
  return {
    client,
    transport,
    signal: session.signal,
    agent: isLocal ? session.agent : undefined,
    isLocal,
    dataDir: session.dataDir,
    commandPrefix: session.commandPrefix,
    warn,
    keptLogs: () => {
      logs ??= session.agent.endedPods().catch(() => {
        warn("cannot read the kept logs: the node agent is not responding");
        return [];
      });
      return logs;
    },
    openPorts: async (server) => (isLocal ? gamePorts(server, await session.agent.containers().catch(() => [])) : []),
    log,
    tail: async (namespace, name, container) =>
      (await log(namespace, name, container, MAX_OUTPUT_LINES))?.slice(-MAX_OUTPUT_LENGTH).toWellFormed(),
  };
}

/** For a message that nothing was found. */
export const whatIsKept = ({ isLocal }: Source): string =>
  [
    "A failure is recorded for up to 7 days.",
    isLocal
      ? "The log of an ended server is kept for up to 7 days, for at most 500 matches that ended normally."
      : 'A server that ended normally leaves Events for about an hour, and a "GameServer ended" line with its labels in the controller\'s log.',
    'To find a match, use "why --match-id ID" or "logs --match-id ID".',
  ].join("\n");

export interface RecordedEnding {
  readonly namespace: string;
  /** The name of the record. */
  readonly name: string;
  readonly ending: Ending;
}

/** Newest first. Without a namespace, those of all. */
export async function recordedEndings(
  source: Source,
  namespace: string | undefined,
  labelSelector?: string,
): Promise<RecordedEnding[]> {
  const list = listAll(source.client, GAMESERVERRECORDS, { namespace, labelSelector });
  return (await optional(source, "GameServerRecords", list))
    .map(({ metadata: { namespace = "", name = "" }, spec }) => ({ namespace, name, ending: spec }))
    .sort((a, b) => Date.parse(b.ending.endedAt) - Date.parse(a.ending.endedAt));
}

export const NOT_INSTALLED = "the CRD is not installed";

export function whyUnreadable(error: unknown): string {
  if (isForbidden(error)) return "permission denied";
  return isNotFound(error) ? NOT_INSTALLED : plainMessageOf(error);
}

/** Warns of a missing CRD or permission, and gives no items. */
export async function optional<T>(
  { warn }: Source,
  what: string,
  list: Promise<{ items: readonly T[] }>,
): Promise<readonly T[]> {
  try {
    return (await list).items;
  } catch (error) {
    if (!isForbidden(error) && !isNotFound(error)) throw error;
    warn(`cannot read ${what}: ${whyUnreadable(error)}`);
    return [];
  }
}
