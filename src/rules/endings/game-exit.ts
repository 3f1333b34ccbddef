/** How a game's process exited, read from its Pod. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ContainerState, Pod } from "#api/core/pod.ts";

export type GameExit = NonNullable<ContainerState["terminated"]>;

/** The exit of the game's container, or of an init container that kept it from starting. Undefined while it runs. */
export function gameExit({ spec }: GameServer, pod: Pod | undefined): GameExit | undefined {
  const { phase, containerStatuses, initContainerStatuses } = pod?.status ?? {};
  const exit = containerStatuses?.find(({ name }) => name === spec.container)?.state?.terminated;
  if (exit || phase !== "Failed") return exit;
  // Sidecars, which come first, are stopped after the failure.
  return initContainerStatuses?.findLast(({ state }) => state?.terminated?.exitCode)?.state?.terminated;
}

/** The exit before the kubelet restarted the game's container. */
export const previousExit = ({ spec }: GameServer, pod: Pod | undefined): GameExit | undefined =>
  pod?.status?.containerStatuses?.find(({ name }) => name === spec.container)?.lastState?.terminated;

/** Linux's signals 1 to 15. */
const SIGNALS = "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM".split(" ");

/** The name of the signal that ended the process. Container runtimes report signal N as exit code 128 + N. */
export function signalOf({ exitCode, signal }: GameExit): string | undefined {
  const name = SIGNALS[(signal || exitCode - 128) - 1];
  return name && `SIG${name}`;
}

/** True if the exit is what asking a game to stop produces: success, SIGTERM, or SIGKILL after the grace period. */
export const isStop = (exit: GameExit): boolean =>
  exit.reason !== "OOMKilled" && (exit.exitCode === 0 || signalOf(exit) === "SIGTERM" || signalOf(exit) === "SIGKILL");
