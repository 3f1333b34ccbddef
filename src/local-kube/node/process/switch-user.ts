/**
 * Runs a command as another user through setpriv(1) from util-linux. The `uid` option of `spawn` would also switch the keeper,
 * which must be able to write the exit file and must stay visible to an agent that lacks CAP_SYS_PTRACE.
 */
import { spawnSync } from "node:child_process";
import { lazy } from "#api/meta/lazy.ts";
import type { ProcessUser } from "./process-host.ts";

const NOBODY: ProcessUser = { uid: 65_534, gid: 65_534, groups: [] };

export function commandAs(user: ProcessUser | undefined, command: readonly string[]): readonly string[] {
  if (!user) return command;
  const groups = user.groups.length > 0 ? `--groups=${user.groups.join(",")}` : "--clear-groups";
  return ["/usr/bin/setpriv", `--reuid=${user.uid}`, `--regid=${user.gid}`, groups, "--", ...command];
}

/** Tried once, because being root is not enough in a user namespace or a container without CAP_SETUID. */
export const canSwitchUsers: () => boolean = lazy(() => {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return false;
  const [file = "", ...args] = commandAs(NOBODY, ["/bin/sh", "-c", ":"]);
  return spawnSync(file, args, { stdio: "ignore", cwd: "/" }).status === 0;
});
