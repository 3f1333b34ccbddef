/** The rig's child processes. Their output goes to a file, and they are stopped by PID. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { systemClock as clock } from "#runtime/clock.ts";
import { isBundled, root } from "../../../tools/bundled.mjs";

const STOP_WITHIN_MS = 10_000;

/** One of Stadion's programs. An up-to-date bundle is preferred, because it starts much faster than the sources. */
export const programFile = (name: string): string =>
  join(root, isBundled() ? `dist/${name}.mjs` : `src/bin/${name}.ts`);

export class Child {
  readonly name: string;
  readonly #process: ChildProcess;
  readonly #log: string;

  /** Runs in `folder`, and writes its output to `NAME.log` there. */
  constructor(name: string, file: string, flags: readonly string[], folder: string, env = process.env) {
    this.name = name;
    this.#log = join(folder, `${name}.log`);
    const log = openSync(this.#log, "w");
    this.#process = spawn(file, flags, { cwd: folder, env, stdio: ["ignore", log, log] });
    this.#process.on("error", () => {});
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  get output(): string {
    return readFileSync(this.#log, "utf8");
  }

  get hasEnded(): boolean {
    const { pid, exitCode, signalCode } = this.#process;
    return pid === undefined || exitCode !== null || signalCode !== null;
  }

  /** Undefined while it runs, and when a signal ended it. */
  get exitCode(): number | undefined {
    return this.#process.exitCode ?? undefined;
  }

  signal(signal: "SIGSTOP" | "SIGCONT"): void {
    this.#process.kill(signal);
  }

  /** Kills it immediately. */
  async kill(): Promise<void> {
    if (this.hasEnded) return;
    const exited = once(this.#process, "exit");
    this.#process.kill("SIGKILL");
    await exited;
  }

  /** Asks it to stop, and kills it after a grace period. */
  async stop(): Promise<void> {
    if (this.hasEnded) return;
    const exited = once(this.#process, "exit");
    this.#process.kill("SIGTERM");
    const cancel = clock.after(STOP_WITHIN_MS, () => this.#process.kill("SIGKILL"));
    await exited;
    cancel();
  }
}

/** Polls until there is a result. Throws with the child's last output if it exits first or the wait times out. */
export async function waitFor<T>(
  check: () => T | undefined | Promise<T | undefined>,
  { children, within }: { readonly children: readonly Child[]; readonly within: number },
): Promise<T> {
  const deadline = clock.monotonic() + within;
  for (;;) {
    const found = await check();
    if (found !== undefined) return found;
    const ended = children.find(({ hasEnded }) => hasEnded);
    if (ended || clock.monotonic() > deadline) {
      const child = ended ?? children.at(-1);
      const last = child?.output.trimEnd().split("\n").slice(-15).join("\n");
      throw new Error(`${child?.name} ${ended ? "ended" : `was not ready within ${within / 1000} s`}: ${last}`);
    }
    await clock.sleep(200);
  }
}
