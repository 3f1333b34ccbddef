/** What a container's exit means: whether the kubelet restarts it, and whether it stopped as it was asked to. */
import type { Container, Pod, RestartRule } from "./pod.ts";

/** The Pod condition while one container's rule restarts all of them. */
export const ALL_RESTARTING = "AllContainersRestarting";

/** A container's rules come first, then its policy, then the Pod's. */
export function restartsAfter({ spec, status }: Pod, name: string, exitCode: number): boolean {
  if (status?.conditions?.some((each) => each.type === ALL_RESTARTING && each.status === "True")) return true;
  const init = spec.initContainers?.find((each) => each.name === name);
  const container = init ?? spec.containers.find((each) => each.name === name);
  if (container?.restartPolicy && container.restartPolicyRules?.some((rule) => matches(rule, exitCode))) return true;
  if (container?.restartPolicy === "Always") return true;
  const policy = container?.restartPolicy ?? spec.restartPolicy ?? "Always";
  // An init container that has succeeded is not run again.
  return policy !== "Never" && (exitCode !== 0 || (policy === "Always" && !init));
}

const matches = ({ exitCodes }: RestartRule, exitCode: number): boolean =>
  exitCodes !== undefined && (exitCodes.values ?? []).includes(exitCode) === (exitCodes.operator === "In");

/** What `restartsAfter` needs of a Pod's containers, for a cache. It is empty for most Pods. */
export const restartSettings = (containers: readonly Container[]): Container[] =>
  containers.flatMap(({ name, restartPolicy, restartPolicyRules }) =>
    restartPolicy ? [{ name, restartPolicy, restartPolicyRules }] : [],
  );

/** `Killed` means SIGKILL, from the end of a grace period or from anything else. */
export type StopFailure = "Crashed" | "Killed";

const KILLED = 137;

/**
 * The wrapper, the runner and the keeper exit with this in place of 143 if SIGTERM kills a start script after its game has exited,
 * as with `kill 0`. No signal, shell or system error gives this code.
 * Once the match has ended, it also replaces the 0 of a script whose game's own code was not seen.
 */
export const EXIT_CODE_LOST = 198;

/** The code of a run whose start script was ended, because it would have taken the stop for a crash. */
export const RECOVERY_SKIPPED = 199;

/**
 * Success, and death by a signal that asks a program to stop: HUP, INT, QUIT, USR1, USR2 or TERM. An image's `STOPSIGNAL` and
 * the wrapper's `--stop-signal` can replace SIGTERM.
 */
const CLEAN_EXITS: ReadonlySet<number> = new Set([0, 129, 130, 131, 138, 140, 143, EXIT_CODE_LOST]);

/** The kubelet reports these with an invented exit code. */
export const isUnknownExit = ({ reason }: { readonly reason?: string }): boolean =>
  reason === "ContainerStatusUnknown" || reason === "Unknown";

/** Undefined if the container stopped cleanly, or if nobody knows. */
export function failedStop(exit: { readonly exitCode: number; readonly reason?: string }): StopFailure | undefined {
  if (CLEAN_EXITS.has(exit.exitCode) || isUnknownExit(exit)) return undefined;
  return exit.exitCode === KILLED && exit.reason !== "OOMKilled" ? "Killed" : "Crashed";
}
