/** Runs programs as a user does in a shell. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { eventually } from "./eventually.ts";

export interface CommandResult {
  /** The exit code; -1 when a signal ended it. */
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface RunOptions {
  /** Written to standard input. */
  readonly input?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
}

/** A command is killed after this time. */
const TIMEOUT_MS = 60_000;

/** Runs a program to completion. */
export async function run(file: string, args: readonly string[], options: RunOptions = {}): Promise<CommandResult> {
  const program = new Program(file, args, options);
  const timer = setTimeout(() => program.signal("SIGKILL"), TIMEOUT_MS);
  try {
    return await program.ended;
  } finally {
    clearTimeout(timer);
  }
}

/** A background program in its own process group, like a shell job. */
export class Program implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #words: string;
  out = "";
  err = "";
  /** Never rejects. */
  readonly ended: Promise<CommandResult>;

  constructor(file: string, args: readonly string[], { input, env, cwd }: RunOptions = {}) {
    this.#words = [file, ...args].join(" ");
    const child = spawn(file, args, { cwd, env: { ...process.env, ...env }, detached: process.platform !== "win32" });
    this.#child = child;
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      this.out += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.err += text;
    });
    child.on("error", (error) => {
      this.err += error.message;
    });
    child.stdin.on("error", () => {});
    child.stdin.end(input);
    this.ended = once(child, "close").then(
      ([code]) => ({ code: code ?? -1, out: this.out, err: this.err }),
      () => ({ code: -1, out: this.out, err: this.err }),
    );
  }

  get pid(): number {
    if (this.#child.pid === undefined) throw new Error(`${this.#words} did not start: ${this.err}`);
    return this.#child.pid;
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Closes the reading end of its output. */
  closeOutput(): void {
    this.#child.stdout?.destroy();
    this.#child.stderr?.destroy();
  }

  /** Signals only the process, not its group. */
  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** What a terminal does at Ctrl-C: SIGINT to the whole process group. */
  ctrlC(): void {
    process.kill(-this.pid, "SIGINT");
  }

  /** Resolves when standard output or standard error matches. Rejects if the program exits first. */
  async prints(pattern: RegExp): Promise<void> {
    const check = (): void => {
      if (pattern.test(this.out) || pattern.test(this.err)) return;
      throw new Error(`${this.#words}: nothing matches ${pattern}\n${this.out}${this.err}`);
    };
    await eventually(() => (this.isRunning ? check() : undefined), { every: 20, within: TIMEOUT_MS });
    if (this.isRunning) return;
    await this.ended;
    check();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.isRunning) this.signal("SIGKILL");
    // A child that inherited the output would keep it open, and turn the test's error into a timeout.
    this.closeOutput();
    await this.ended;
  }
}

/** A command that cannot write to read-only files, even as root. Another user might be unable to read the checkout. */
export const obeyingFileModes = (file: string, args: readonly string[]): [string, readonly string[]] =>
  process.getuid?.() === 0
    ? ["setpriv", ["--bounding-set=-dac_override", "--inh-caps=-dac_override", file, ...args]]
    : [file, args];
