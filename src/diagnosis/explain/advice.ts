/** What to try after a game server has failed. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { EXIT_CODE_LOST, type StopFailure } from "#api/core/container-exit.ts";
import { STOP_TARGET_ADVICE } from "#api/core/supervision.ts";
import type { EndReason } from "#api/endings/end-reason.ts";
import { loadAdviceFor, parameterAdvice } from "../allocations/decide-match-cause.ts";
import { type Cause, lostItsReader, mayHideCrash, skippedRecovery } from "../ends/describe-end.ts";

const READ_OUTPUT = `Read the game's output. If its last lines are missing, the game buffers them: put "stdbuf -oL" before the program, or set PYTHONUNBUFFERED=1 for Python.`;

const NORMAL_EXIT_CODES =
  "You can instead list the exit code in launch.normalExitCodes or the wrapper's --normal-exit-codes, but a match that crashes or is killed with that code then counts as Completed.";

const PASS_ON_EXIT_CODE =
  'Remove "kill 0" from the start script. Start each background program with "./helper & helper=$!". After the game, run "code=$?; kill $helper || true; exit $code". Replace the stop target Command with Game unless the script passes TERM on, or the game cannot save.';

const BY_REASON: Partial<Record<EndReason, string>> = {
  Crashed: `${READ_OUTPUT} A game that ends on purpose must call Shutdown() or exit with 0. ${NORMAL_EXIT_CODES}`,
  ExitCodeLost: PASS_ON_EXIT_CODE,
  OutOfMemory:
    "Raise resources.limits.memory of the game's container (--memory of run), or look for a leak. A local game cannot see that limit, so give it a lower heap limit: -Xmx for Java, --max-old-space-size for Node.js, or DOTNET_GCHeapHardLimit for .NET.",
  HealthTimeout: "Look for a hang, and check that the game calls Health() within health.periodSeconds.",
  NeverReady: "The game must call Ready() and keep running. If it loads slowly, raise health.initialDelaySeconds.",
  LaunchFailed: `Check that the game accepts the allocation's parameters, and keeps running. ${READ_OUTPUT}`,
  CreateFailed: "Correct the template, or the quota or policy that rejected the Pod.",
  Evicted: "Set resource requests that cover what the game uses, and check the node's memory and disk.",
  PodFailed: "Check the Pod's activeDeadlineSeconds and the node's events.",
  MaxStartingSeconds: "Find out what delays the start, or raise lifetime.maxStartingSeconds.",
  MaxAllocatedSeconds: "Check that the game calls Shutdown() after a match, or raise lifetime.maxAllocatedSeconds.",
  MaxLoadSeconds: "Find out what delays the load, or raise launch.maxLoadSeconds.",
  ClaimTimeout: "Check that players can reach the server, and that the matchmaker or the game confirms each match.",
  SlowRestart:
    "Check that the game stops promptly, and can start again in the same Pod. A lock file or a port without SO_REUSEADDR can prevent that.",
  NodeLost: "Check the node's events and your provider's log for a reboot, an outage or a reclaimed instance.",
  ClusterStopped: "To let matches finish, drain the host before you stop the cluster, or stop it with --keep-servers.",
  Drained: "To let matches finish, give the drain a later deadline. On Kubernetes, also set eviction.safe to Never.",
  Preempted: "Give the game's Pods a higher priorityClassName.",
  PodDeleted: "Something other than Stadion deleted the Pod. The cluster's audit log names it.",
};

const CRASHED_IDLE = `The game had no match, so check its build, arguments and files. ${READ_OUTPUT}`;

const DEBUG = `${READ_OUTPUT} If there is no stack trace, enable core dumps or a crash reporter, and use a build with symbols. On Kubernetes, write dumps to a volume or upload them, because a server's own files are deleted with it.`;
const MEMORY_FAULT = `The game's native code accessed invalid memory. ${DEBUG}`;

/** The advice for each signal. A game that dies of a signal did not choose its exit code. */
const BY_SIGNAL: ReadonlyMap<string | undefined, string> = new Map([
  ["SIGSEGV", MEMORY_FAULT],
  ["SIGBUS", MEMORY_FAULT],
  ["SIGABRT", `The game aborted, as after a failed assertion or an unhandled exception. ${DEBUG}`],
  ["SIGFPE", `The game's native code made an arithmetic error, such as a division by zero. ${DEBUG}`],
  ["SIGTRAP", `The game reached a breakpoint or a failed check. ${DEBUG}`],
  ["SIGILL", `The game ran an invalid instruction. Check that the build suits the node's processor. ${DEBUG}`],
  ["SIGPIPE", "The game wrote to a closed socket or pipe. Make it ignore SIGPIPE."],
  ["SIGKILL", "Something killed the game. Look for the out-of-memory killer in the node's kernel log."],
  ["SIGTERM", "Something outside the cluster told the game to stop. Check the node's other services and scripts."],
]);

const TOO_SLOW = `Check that the game exits on SIGTERM. If it needs longer to save, raise terminationGracePeriodSeconds in the Fleet's Pod template. ${STOP_TARGET_ADVICE}`;

const KILLED_EARLY =
  "Check the game's save. Something sent it SIGKILL: a person, a script, a forced deletion or the out-of-memory killer, which the node's kernel log shows.";

const BY_STOP_FAILURE: Record<StopFailure, string> = {
  Crashed: `Read the game's output, and check its save. If the game always exits with an error on SIGTERM, stop it in its own way, with --stop-command or --stop-signal (launch.stopCommand or launch.stopSignal without the wrapper). ${NORMAL_EXIT_CODES}`,
  Killed: `Either its grace period ended, or something else sent it SIGKILL. ${TOO_SLOW}`,
};

const HIDDEN_CRASH = `${BY_STOP_FAILURE.Crashed} Shutdown() gives the match the outcome Completed, so after a crash, the game and its start script must exit with an error without calling it.`;

const STOPPED_BY_SIGNAL =
  "Check the game's save. A Java game exits like this after it has saved, but a game without a signal handler has not. The code can also be that of a start script that the stop has ended. Make the game save and exit with 0, or stop it in its own way, with --stop-command, --stop-signal or a preStop hook.";

const HIDDEN_CODE =
  "Start the game with exec. If a step must follow it, pass the stop signal and the game's exit code on, and choose the stop target Command.";

const SKIPPED_RECOVERY =
  "The game exited with the stop signal's code, as a Java game does after it has saved, and its script would have taken that for a crash. Make the script accept that code, as in: ./server || [ $? = 143 ] || ./recover";

const KILLED_READER =
  "Something killed the reader that copies the game's output to its log: the shell stadion-log and its cat. Check the host's scripts, and look for the out-of-memory killer in its kernel log.";

const EXITED_EARLY =
  'The command exited with code 0 before the game was Ready, so read its output for the cause. A start script can hide a failure, as a pipe does without "set -o pipefail". It must also wait for the game.';
/** After this long, a game may instead have been stopped for its missing health pings. */
const SLOW_START_SECONDS = 10;

/** The ways in which a value that the game cannot load ends its server, and what else to try. */
const BESIDES_PARAMETERS: Partial<Record<EndReason, string>> = {
  Crashed: READ_OUTPUT,
  LaunchFailed: READ_OUTPUT,
  LoadTimeout: "If it only loads slowly, raise loadSeconds.",
  MaxLoadSeconds: "If it only loads slowly, raise launch.maxLoadSeconds.",
};

export function adviceFor(failure: Cause, fleet?: Fleet): string | undefined {
  const { reason, inMatch, signal, stopFailure, parameters, exitCode, stateSeconds } = failure;
  if (lostItsReader(failure)) return KILLED_READER;
  if (mayHideCrash(failure)) return HIDDEN_CRASH;
  if (skippedRecovery(failure)) return SKIPPED_RECOVERY;
  if (failure.stopExitCode === EXIT_CODE_LOST) return HIDDEN_CODE;
  if (reason === "OutOfMemory") return `${BY_REASON[reason]}${stopFailure ? " Check the game's save." : ""}`;
  if (stopFailure === "Killed" && failure.gracePeriodEnded !== undefined)
    return failure.gracePeriodEnded ? TOO_SLOW : KILLED_EARLY;
  if (stopFailure) return BY_STOP_FAILURE[stopFailure];
  if (reason === "NeverReady" && exitCode === 0)
    return (stateSeconds?.starting ?? 0) < SLOW_START_SECONDS
      ? EXITED_EARLY
      : `${EXITED_EARLY} ${BY_REASON.NeverReady}`;
  if (parameters && BESIDES_PARAMETERS[reason]) return `${parameterAdvice(parameters)}. ${BESIDES_PARAMETERS[reason]}`;
  if (reason === "LoadTimeout") return `${loadAdviceFor(fleet)}.`;
  if (reason !== "Crashed") return BY_REASON[reason] ?? (failure.stopExitCode ? STOPPED_BY_SIGNAL : undefined);
  if (exitCode === EXIT_CODE_LOST) return `${READ_OUTPUT} Its script has lost the exit code. ${PASS_ON_EXIT_CODE}`;
  return BY_SIGNAL.get(signal) ?? (inMatch === false ? CRASHED_IDLE : BY_REASON.Crashed);
}
