import { resolve } from "node:path";
import { type Command, Option } from "commander";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { supervisorSocket } from "#local/connection.ts";
import { orphanedGames } from "#local/orphaned-games.ts";
import { connectToSupervisor } from "#local/stop-requests.ts";
import { isSocketListening } from "#net/http/socket-probe.ts";
import { StadionError } from "#operations/errors.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { isRunning } from "#runtime/processes.ts";
import { confirm, describeInUse } from "../matches.ts";
import type { Session } from "../session.ts";
import { followStop } from "../start/follow-stop.ts";

interface StopOptions {
  readonly keepServers?: boolean;
  readonly endServers?: boolean;
  readonly now?: boolean;
  readonly yes?: boolean;
}

/** Limits how long an unresponsive control plane can delay the stop. */
const COUNT_TIMEOUT_MS = 5000;
const POLL_MS = 100;

/** `stop`: does what Ctrl-C does in the terminal of `start`. */
export function addStop(program: Command, session: Session): void {
  program
    .command("stop")
    .description("stop the cluster on this machine, as Ctrl-C does")
    .option("--keep-servers", "leave game servers running; the default if the cluster was started with this option")
    .addOption(
      new Option("--end-servers", "stop game servers too, even those left by --keep-servers").conflicts("keepServers"),
    )
    .addOption(
      new Option("--now", "kill game servers without waiting for them to save, even if a stop is under way")
        .conflicts("keepServers")
        .implies({ endServers: true }),
    )
    .option("-y, --yes", "do not ask before ending matches")
    .addHelpText(
      "after",
      `
Examples:
  npx stadion stop
  npx stadion stop --keep-servers
  npx stadion drain && npx stadion stop    (lets matches finish; run "drain --undo" after the next start)

Each game gets its terminationGracePeriodSeconds to exit, 30 by default.
A stop that ends matches prints a warning, and on a terminal asks first.`,
    )
    .action((options: StopOptions) => stop(session, options));
}

async function stop(session: Session, options: StopOptions): Promise<void> {
  const { terminal, dataDir, interrupted } = session;
  const running = await session.agent.identity().catch(() => undefined);
  if (running?.stopping) return awaitAgent(session, options, running.pid);
  using supervisor = await connectToSupervisor(dataDir, interrupted, clock);
  if (!supervisor) return stopWithoutSupervisor(session, options);
  const keepServers = options.keepServers ?? (supervisor.keepsServersByDefault && !options.endServers);
  const warning = keepServers ? undefined : await matchWarning(session);
  if (warning) {
    const alternative = `To spare them, add --keep-servers, or run "${session.commandPrefix} drain" first.`;
    await confirmStop(session, options, warning, alternative);
  }
  const stopping = supervisor.stop(keepServers);
  const outcome = await (keepServers ? stopping : follow(session, options, stopping));
  if (!outcome)
    throw new StadionError(
      "AnswerLost",
      `the cluster exited before it confirmed the stop: check for remaining game servers with "${session.commandPrefix} status"`,
    );
  terminal.out(outcome === "kept" ? `Stopped. ${keptServersHint(session)}` : "Stopped.");
}

const follow = <T>(session: Session, { now }: StopOptions, stopping: Promise<T>): Promise<T> =>
  followStop(session, stopping, {
    shortcut: () => `run "${session.commandPrefix} stop --now"`,
    kill: now ? AbortSignal.abort() : new AbortController().signal,
    clock,
  });

/** For an agent that has been asked to stop its game servers. */
async function awaitAgent(session: Session, options: StopOptions, pid: number): Promise<void> {
  await follow(session, options, exitOf(session, pid));
  session.terminal.out("Stopped.");
}

async function exitOf({ interrupted }: Session, pid: number): Promise<void> {
  while (isRunning(pid)) await clock.sleep(POLL_MS, interrupted);
}

const keptServersHint = ({ commandPrefix }: Session): string =>
  `The game servers keep running, and the next start adopts them. To stop them, run "${commandPrefix} stop --end-servers".`;

const confirmStop = (session: Session, { yes }: StopOptions, warning: string, alternative?: string): Promise<void> =>
  confirm(session, { warning, alternative, question: "Stop now?", declined: "nothing was stopped", yes });

async function matchWarning(session: Session): Promise<string | undefined> {
  try {
    await using connection = session.connect();
    const signal = AbortSignal.any([AbortSignal.timeout(COUNT_TIMEOUT_MS), session.interrupted]);
    const inUse = describeInUse((await connection.client.list(GAMESERVERS, { signal })).items);
    return inUse && `stopping the cluster ends ${inUse}.`;
  } catch {
    session.interrupted.throwIfAborted();
    return "the control plane is not responding, so stopping the cluster may end matches.";
  }
}

/** After `--keep-servers` or a crash, only the node agent and the games are left. */
async function stopWithoutSupervisor(session: Session, options: StopOptions): Promise<void> {
  const { agent, terminal } = session;
  const folder = resolve(session.dataDir);
  if (await isSocketListening(supervisorSocket(folder)))
    throw new StadionError(
      "Refused",
      `the cluster in ${folder} does not accept stop requests: it is suspended or stopping already, or belongs to start(). Stop it where it was started`,
    );
  const running = await agent.identity();
  const games = (await orphanedGames(folder)).length;
  if (!running && games === 0) throw new StadionError("NotRunning", `no cluster is running in ${folder}`);
  if (!options.endServers) return terminal.out(`The cluster is stopped already. ${keptServersHint(session)}`);
  // An agent that started while the control plane was down has not loaded its games.
  const isManaged = running && (games === 0 || (await agent.containers()).some(({ pid }) => pid !== undefined));
  const servers =
    games === 1 ? "1 game server, which may have a match" : `${games} game servers, which may have matches`;
  const unmanaged = " No node agent manages them, so each gets SIGTERM, and no hook runs.";
  if (games > 0) await confirmStop(session, options, `this stops ${servers}.${isManaged ? "" : unmanaged}`);
  if (running) await agent.stop(isManaged ? "none" : "servers");
  if (running && isManaged) return awaitAgent(session, options, running.pid);
  if (running) await exitOf(session, running.pid);
  const { stopOrphans } = await import("#local/stop-orphans.ts");
  await stopOrphans(folder, !!options.now, clock);
  terminal.out("Stopped.");
}
