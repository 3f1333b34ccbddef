/** Runs other programs in the repository's root, without a shell. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";

export const ROOT: string = join(import.meta.dirname, "..", "..");

type Command = readonly [file: string, ...args: string[]];

/** Discards the program's output. A missing program counts as a failure. */
export const succeeds = ([file, ...args]: Command): boolean =>
  spawnSync(file, args, { cwd: ROOT, stdio: "ignore" }).status === 0;

/** Shows all of the program's output on standard error. Throws if it fails. */
export function run([file, ...args]: Command, variables: Readonly<Record<string, string>> = {}): void {
  const env = { ...process.env, ...variables };
  const { status, signal, error } = spawnSync(file, args, { cwd: ROOT, env, stdio: ["ignore", 2, 2] });
  if (status !== 0) throw new Error(`${file} ${args[0]} failed with ${error?.message ?? signal ?? `status ${status}`}`);
}
