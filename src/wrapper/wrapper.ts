/** Runs an unmodified game server and makes its SDK calls. */
import { DRAIN_DEADLINE_ANNOTATION, DRAIN_REASON_ANNOTATION } from "#api/agones/constants.ts";
import { EXIT_CODE_LOST } from "#api/core/container-exit.ts";
import { stopCommandProblem } from "#api/core/stop-command.ts";
import { findWrongFamily } from "#runtime/ip-families.ts";
import { listeningSockets } from "#runtime/listening-ports.ts";
import { restoreLoaderVariables } from "#runtime/loader-variables.ts";
import { waitForPort } from "#runtime/wait-for-port.ts";
import { type GameExit, GameProcess } from "./game-process.ts";
import type { WrapperOptions } from "./options.ts";
import { type Annotations, isInMatch, SdkReporter } from "./sdk-reporter.ts";
import { waitForLine } from "./wait-for-line.ts";

/** The sidecar's ports for its health checks, gRPC and HTTP. */
const SIDECAR_PORTS = [8080, 9357, 9358];

const CANNOT_EXECUTE = 126;
const NOT_FOUND = 127;

const log = (message: string): void => console.error(`stadion wrap: ${message}`);

const failedStarts = () => import("./failed-start.ts");

/** Resolves with the game's exit code, using a shell's codes for signals and for programs that cannot start. */
export async function runWrapped(command: readonly string[], options: WrapperOptions): Promise<number> {
  // A stored fleet may have such a command, and must still start.
  const badStop = stopCommandProblem(options.stopCommand);
  if (badStop) log(`warning: ${badStop}`);
  restoreLoaderVariables(process.env);
  // Node.js removes signal handlers before a natural exit. The stop that Shutdown() causes would then replace the exit code.
  process.once("beforeExit", () => process.exit());
  const sdk = new SdkReporter(log);
  const { readyOnLog, readyOnPort, protocol, drainSignal, playersCommand } = options;
  const port = readyOnPort === true ? Number(process.env.PORT) : readyOnPort;
  // Otherwise these would count for a game whose sockets cannot be inspected.
  const foreign = port && SIDECAR_PORTS.includes(port) ? await listeningSockets() : [];
  // Each server has a wrapper, so code that few of them need is loaded on demand.
  const queries = playersCommand ? await import("./players-command.ts") : undefined;
  const refusal = await queries?.checkPlayersCommand(options, sdk, log);
  if (refusal !== undefined) return refusal;
  const [program = ""] = command;
  // Node.js makes a pipe non-blocking at its first use, and a game that shares it would fail on a burst of output.
  // Starting the game undoes that, so the first use must come before.
  void [process.stdout, process.stderr];
  let game: GameProcess;
  try {
    game = await GameProcess.start(command, options, sdk, log);
  } catch (error) {
    const failure = error as NodeJS.ErrnoException;
    log(`cannot start ${program}: ${await (await failedStarts()).whyNotSpawned(program, failure)}`);
    return failure.code === "ENOENT" ? NOT_FOUND : CANNOT_EXECUTE;
  }

  const running = new AbortController();
  const { signal } = running;
  const players = queries?.watchPlayers(options, sdk, log, game.stopping);
  const report = (error: Error): unknown => signal.aborted || error === game.stopping.reason || log(error.message);
  let wasReady = false;
  let hasSdkServer = false;
  const followGame = async (): Promise<void> => {
    if (readyOnLog) await waitForLine(game.output, readyOnLog);
    if (port) await waitForPort({ port, protocol, family: game.family, foreign, log, signal });
    if (port) findWrongFamily(port, signal).then((flag) => flag && sdk.warn(flag), report);
    const watched = port || Number(process.env.PORT);
    if (watched) await game.watch(watched, signal);
    await players?.untilAnswer();
    // A game may finish loading before it acts on a request to stop. It must not be offered to players.
    if (game.isStopping) return;
    wasReady = true;
    game.noteReady();
    await sdk.ready(signal);
    hasSdkServer = true;
    log("the server is Ready");
    players?.follow().catch(report);
    // A game that is still starting may not have installed its signal handler.
    if (drainSignal) await forwardWarnings(sdk.watchAnnotations(signal), game, drainSignal);
  };
  for (const task of [sdk.keepHealthy(signal, () => players?.isHealthy ?? true), followGame()]) task.catch(report);

  const exit = await game.exited;
  running.abort();
  // Shutdown would hide a crash or a failed start from events, canaries and the Fleet's back-off.
  // It would also complete a match that a liveness probe or an eviction has cut short.
  const isCutShort = exit.cause === "Stopped" && !exit.hadExited;
  // A failed container could be seen before the Shutdown, and would count as a crash.
  const isNormal = exit.cause === "Drained" || (exit.cause === "Completed" && (wasReady || game.isStopping));
  let isCodeLost = false;
  let mustShow: boolean | undefined;
  const reportUnseenCode = async (): Promise<boolean> => {
    if (!isNormal || !game.isCodeUnseen || mustShow) return true;
    mustShow = await sdk.reportUnseenCode();
    // After a request to stop, the code 0 would count as a clean stop. So a silent SDK server does not leave it in place.
    isCodeLost = mustShow ?? (game.isStopping && hasSdkServer);
    return mustShow !== undefined;
  };
  if (wasReady && exit.cause !== "Crashed") await sdk.shutdown(isCutShort ? isInMatch : undefined, reportUnseenCode);
  await game.flush();
  // With `#!/usr/bin/env`, the script starts, and `env` fails.
  const problem = !wasReady && exit.code === NOT_FOUND && (await (await failedStarts()).interpreterProblem(program));
  if (problem) log(`cannot start ${program}: ${problem}`);
  log(`${describeExit(exit, game.gameCode, options)}${wasReady ? "" : " before it was ready"}`);
  if (!isCodeLost) return isNormal ? 0 : exit.code;
  log(`exiting with code ${EXIT_CODE_LOST}, because a script has hidden the game's own: start the game with exec`);
  return EXIT_CODE_LOST;
}

function describeExit(exit: GameExit, gameCode: number | undefined, { stopTarget }: WrapperOptions): string {
  if (exit.isCorrected)
    return `the game ${gameCode === undefined ? "has stopped" : `exited with code ${gameCode}`}, and the run ends with code ${exit.code}`;
  // With this target, a start script gets the signal only after its game has exited.
  if (stopTarget === "Game" && exit.cause === "Stopped" && exit.signal) return "the game has stopped";
  return `the game command ${exit.signal ? `was killed by ${exit.signal}` : `exited with code ${exit.code}`}`;
}

/** A warning lasts until its annotation is removed. A new reason or an earlier deadline is still the same warning. */
async function forwardWarnings(updates: AsyncIterable<Annotations>, game: GameProcess, signal: string): Promise<void> {
  let isWarned = false;
  for await (const { [DRAIN_REASON_ANNOTATION]: reason, [DRAIN_DEADLINE_ANNOTATION]: deadline } of updates) {
    if (reason !== undefined && !isWarned && game.warn())
      log(`sent ${signal} for the drain warning ${JSON.stringify({ reason, deadline })}`);
    isWarned = reason !== undefined;
  }
}
