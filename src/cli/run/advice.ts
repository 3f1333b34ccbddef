/** Explains why the game that `run` started is not Ready. */
import { text } from "node:stream/consumers";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isDeletable } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { printable } from "#api/meta/printable.ts";
import { gamePorts, portAdvice } from "#diagnosis/host/game-ports.ts";
import type { Client } from "#kube/client.ts";
import { pathOf } from "#kube/resource.ts";
import type { Transport } from "#kube/transport/transport.ts";
import type { AgentPort } from "#local/agent.ts";
import type { SilenceAdvice } from "#operations/silent-game.ts";
import { undoObstacle } from "#operations/undo-problems.ts";
import { canUndo } from "#rules/fleet/rollout.ts";
import type { WrapperOptions } from "#wrapper/options.ts";
import { lastQueryProblem, noAnswerLine, SEARCHED_LINES } from "#wrapper/player-log.ts";

const LAST_LINES = 10;
const MAX_LINE_LENGTH = 300;
const LOG_TIMEOUT_MS = 2_000;

/** Undefined if the log cannot be read. */
function readLog(transport: Transport, namespace: string, name: string, lines: number): Promise<string | undefined> {
  const path = pathOf(PODS, namespace, name, "log");
  const query = { tailLines: String(lines), includeEnded: "true" };
  return transport
    .text({ method: "GET", path, query, signal: AbortSignal.timeout(LOG_TIMEOUT_MS) })
    .then(text)
    .catch(() => undefined);
}

/** Indented lines under a heading. Empty if the game printed nothing. */
function lastOutput(name: string, log: string | undefined): string | undefined {
  if (!log?.trim()) return log?.trim();
  const lines = log.trimEnd().split("\n").slice(-LAST_LINES);
  const shown = lines.map((line) => `    ${printable(line.slice(0, MAX_LINE_LENGTH)).trimEnd()}`);
  return [`  Last output of ${name}:`, ...shown].join("\n");
}

/** The advice for a wrapped game that runs, but has not met its condition. */
export async function unmetCondition(
  transport: Transport,
  agent: AgentPort,
  server: GameServer,
  { readyOnLog, readyOnPort, protocol, playersCommand }: WrapperOptions,
): Promise<SilenceAdvice> {
  const { namespace = "", name = "" } = server.metadata;
  const port = readyOnPort === true ? server.spec.ports?.[0]?.hostPort : readyOnPort;
  const log = await readLog(transport, namespace, name, playersCommand ? SEARCHED_LINES : LAST_LINES);
  const output = lastOutput(name, log);
  // The wrapper asks only once the other conditions hold.
  const problem = playersCommand && lastQueryProblem(log);
  if (problem) return { cause: `  The game is running, but ${noAnswerLine(printable(problem))}`, output };
  const containers = await agent.containers().catch(() => []);
  const advice = port && portAdvice(await gamePorts(server, containers), port, { protocol, readyOnPort });
  const conditions = [
    readyOnLog && `print a line that matches --ready-on-log /${readyOnLog.source}/`,
    readyOnPort && `listen on ${protocol} port ${port} (--ready-on-port)`,
    playersCommand && "answer --players-command",
  ];
  const buffering = readyOnLog
    ? ' If it buffers its output, put "stdbuf -oL" before the program, or set PYTHONUNBUFFERED=1 for Python.'
    : "";
  const unmet = `  The game is running, and has yet to ${conditions.filter(Boolean).join(" and ")}.`;
  return {
    cause: advice ? `${unmet}\n  ${advice}` : unmet,
    output: output === "" ? `  It has printed nothing.${buffering}` : output,
  };
}

/** What to do if a new version fails. `undo` is the command that rolls back. */
export async function failedReleaseAdvice(
  client: Client,
  dataDir: string,
  namespace: string,
  fleet: string,
  isCurrent: (server: GameServer) => boolean,
  undo: string,
): Promise<string | undefined> {
  const { items } = await client.list(GAMESERVERS, { namespace, labelSelector: `${FLEET_LABEL}=${fleet}` });
  // A server of an earlier build that never became Ready is nothing to roll back to.
  const old = items.filter((server) => !isCurrent(server) && isActive(server));
  const stored = await client.get(FLEETS, namespace, fleet);
  const obstacle = await undoObstacle({ client, isLocal: true, dataDir }, stored);
  const rollback = obstacle ? `An undo cannot help, because ${obstacle}.` : `To roll back, run: ${undo}`;
  if (old.length === 0)
    return !items.some(isActive) && canUndo(stored, stored.status?.rollout?.gameServerSet)
      ? `  ${rollback}`
      : undefined;
  const runsAlone = stored.spec.strategy?.type === "Recreate" || stored.status?.rollout?.alone;
  const inUse = old.filter((server) => !isDeletable(server)).length;
  const running =
    old.length === 1 ? "1 server of the previous version is" : `${old.length} servers of earlier versions are`;
  return [
    `  ${running} still running. ${rollback}`,
    !runsAlone &&
      "  If only one copy of the game can run, as when it locks its world, add --strategy Recreate. That stops the idle old servers, even if the new build is broken.",
    inUse > 0 && "  A server that is in use is never replaced. Wait for its match to end.",
  ]
    .filter(Boolean)
    .join("\n");
}
