/** Shows which game servers a stopping cluster waits for, and which did not stop cleanly. `start` and `stop` share it. */

import { counted, listed } from "#api/meta/wording.ts";
import type { AgentContainer } from "#local/agent.ts";
import { failedStops, orphanedGames } from "#local/orphaned-games.ts";
import { signalOf } from "#rules/endings/game-exit.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Session } from "../session.ts";

const POLL_MS = 200;
/** Most games exit sooner, and then nothing is printed. */
const QUIET_MS = 1_000;
const MIN_REPEAT_MS = 5_000;
const MAX_REPEAT_MS = 30_000;
const MAX_NAMES = 5;

export interface FollowOptions {
  /** How to end the wait, such as "press Ctrl-C again". */
  readonly shortcut: () => string;
  /** When it aborts, the games that still run are killed. */
  readonly kill: AbortSignal;
  readonly clock: Clock;
}

type Server = Pick<AgentContainer, "namespace" | "pod">;
type Follower = Pick<Session, "agent" | "terminal" | "dataDir" | "commandPrefix">;

/** Settles as `stopping` does. */
export async function followStop<T>(session: Follower, stopping: Promise<T>, options: FollowOptions): Promise<T> {
  const done = new AbortController();
  const killed = new Set<string>();
  void showProgress(session, options, killed, done.signal).catch(() => {});
  const result = await stopping.finally(() => done.abort());
  await showFailures(session, killed);
  return result;
}

/** Rejects when `done` aborts. */
async function showProgress(
  { agent, terminal }: Follower,
  { shortcut, kill, clock }: FollowOptions,
  killed: Set<string>,
  done: AbortSignal,
): Promise<void> {
  const started = clock.monotonic();
  let shown: { readonly names: string; readonly at: number } | undefined;
  for (;;) {
    const isStopping = (await agent.identity().catch(() => undefined))?.stopping;
    const containers = isStopping ? await agent.containers().catch(() => []) : [];
    done.throwIfAborted();
    const waiting = containers.filter(({ killAt }) => killAt !== undefined);
    const names = describeServers(waiting);
    const now = clock.monotonic();
    const repeatMs = names === shown?.names ? MAX_REPEAT_MS : MIN_REPEAT_MS;
    if (waiting.length > 0 && kill.aborted) {
      for (const server of waiting) killed.add(nameOf(server));
      terminal.err(`Killing ${names}.`);
      return agent.stop("none", { now: true });
    }
    if (waiting.length > 0 && now >= (shown ? shown.at + repeatMs : started + QUIET_MS)) {
      const lastKill = waiting.reduce((last, { killAt = 0 }) => Math.max(last, killAt), 0);
      const seconds = Math.max(1, Math.ceil((lastKill - clock.now()) / 1000));
      terminal.err(`Waiting up to ${seconds} s for ${names}.`);
      if (!shown) terminal.err(`  To kill what is still running, ${shortcut()}.`);
      shown = { names, at: now };
    }
    await clock.sleep(POLL_MS, done);
  }
}

async function showFailures(session: Follower, announced: ReadonlySet<string>): Promise<void> {
  const { terminal, dataDir, commandPrefix } = session;
  const failed = await failedStops(dataDir);
  if (!failed && (await orphanedGames(dataDir)).length > 0)
    terminal.err("Warning: the node agent did not stop its game servers. The next start adopts them.");
  const byProblem = Map.groupBy(
    failed?.filter((stop) => stop.failure !== "Killed" || !announced.has(nameOf(stop))) ?? [],
    ({ failure, exitCode }) => {
      if (failure === "Killed") return "killed while still stopping";
      const signal = signalOf({ exitCode });
      return `crashed while stopping (exit code ${exitCode}${signal ? `, ${signal}` : ""})`;
    },
  );
  for (const [problem, servers] of byProblem) terminal.err(`Warning: ${describeServers(servers)}: ${problem}.`);
  if (byProblem.size > 0) terminal.err(`  After the next start, "${commandPrefix} why NAME" has the details.`);
}

const nameOf = ({ namespace, pod }: Server): string => (namespace === "default" ? pod : `${namespace}/${pod}`);

/** For example, "2 game servers (a, b)". */
function describeServers(servers: readonly Server[]): string {
  const names = [...new Set(servers.map(nameOf))].sort();
  return `${counted(names.length, "game server")} (${listed(names, MAX_NAMES)})`;
}
