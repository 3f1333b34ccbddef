/** The processes, signals and pipes of a Linux machine, in virtual time. `fake-proc.ts` shows them to the product. */
import { basename } from "node:path";
import { exitCodeOf } from "#runtime/processes.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";

export interface OpenFile {
  /** The target of its link in `/proc/PID/fd`. */
  readonly link: string;
  readonly isWritten?: boolean;
  /** Of a regular file. */
  readonly text?: string;
  /** Of a listening socket, such as `UDP/7000`. */
  readonly port?: string;
}

/** Resolves with its exit code. */
export type Program = (self: FakeProcess) => Promise<number>;

/** What happened in each second. */
export type Timeline = Record<number, string>;

/** Above Linux's highest process ID, so that a signal can never reach a real process. */
const FIRST_PID = 5_000_000;
const BOOTED_MS = 100_000;

export const INPUT = "pipe:[input]";
export const OUTPUT = "pipe:[output]";

export const isPipe = (link: string): boolean => /^pipe:|fifo$/.test(link);

export class FakeMachine {
  readonly clock: FakeClock = new FakeClock();
  readonly processes: FakeProcess[] = [];
  /** The unread text of each pipe. */
  readonly pipes: Map<string, string> = new Map();
  /** The test's own process, which runs the product. */
  readonly supervisor: FakeProcess;
  /** The code with which every read of `/proc` fails. */
  readError: string | undefined;
  nextId: number = FIRST_PID;
  #events: { at: number; text: string }[] = [];
  #beganAt = 0;
  readonly #waiting = new Set<() => boolean>();

  constructor() {
    this.supervisor = new FakeProcess(this, process.pid, ["node"], undefined);
    this.supervisor.files.set(0, { link: INPUT });
    for (const descriptor of [1, 2]) this.supervisor.files.set(descriptor, { link: OUTPUT, isWritten: true });
  }

  uptimeMs(): number {
    return BOOTED_MS + this.clock.monotonic();
  }

  running(): FakeProcess[] {
    return this.processes.filter(({ exitCode }) => exitCode === undefined);
  }

  /** The newest running process of that name. */
  find(name: string): FakeProcess {
    const found = this.running().findLast((each) => each.name === name);
    if (!found) throw new Error(`${name} is not running`);
    return found;
  }

  isOpen(link: string, isWritten: boolean): boolean {
    const matches = (file: OpenFile): boolean => file.link === link && Boolean(file.isWritten) === isWritten;
    return this.running().some(({ files }) => files.values().some(matches));
  }

  write(link: string, text: string): void {
    this.pipes.set(link, (this.pipes.get(link) ?? "") + text);
    this.wake();
  }

  until(isDone: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.add(() => {
        if (!isDone()) return false;
        resolve();
        return true;
      });
      this.wake();
    });
  }

  /** Call after each change that a process may be waiting for. */
  wake(): void {
    for (const isDone of this.#waiting) if (isDone()) this.#waiting.delete(isDone);
  }

  note(text: string): void {
    this.#events.push({ at: this.clock.monotonic() - this.#beganAt, text });
  }

  /** Runs until the action settles, which is noted as `done`, or for `seconds`. */
  async record(action: () => Promise<unknown>, seconds = 30): Promise<Timeline> {
    [this.#events, this.#beganAt] = [[], this.clock.monotonic()];
    let isDone = false;
    void action()
      .then(
        () => this.note("done"),
        (error: Error) => this.note(`failed: ${error.message}`),
      )
      .then(() => {
        isDone = true;
      });
    for (let second = 0; second < seconds && !isDone; second++) await this.clock.advance(1000);
    const bySecond = Map.groupBy(this.#events, ({ at }) => Math.floor(at / 1000));
    return Object.fromEntries([...bySecond].map(([second, all]) => [second, all.map(({ text }) => text).join(", ")]));
  }
}

export class FakeProcess {
  readonly machine: FakeMachine;
  readonly pid: number;
  readonly startTime: number;
  readonly parent: FakeProcess | undefined;
  readonly files: Map<number, OpenFile>;
  readonly handlers: Map<NodeJS.Signals, (() => void) | "ignore">;
  env: Record<string, string>;
  argv: readonly string[];
  /** What a timeline calls it. */
  name: string;
  group: number;
  terminalOwner: number | undefined;
  /** Where it sleeps in the kernel. */
  wchan = "do_wait";
  /** The supervisor can neither signal it nor see its files. */
  isForeign = false;
  isPaused = false;
  exitCode: number | undefined;
  killedBy: NodeJS.Signals | undefined;
  readonly #pending = new Set<NodeJS.Signals>();

  constructor(machine: FakeMachine, pid: number, argv: readonly string[], parent: FakeProcess | undefined) {
    this.machine = machine;
    this.pid = pid;
    this.argv = argv;
    this.name = basename(argv[0] ?? "");
    this.parent = parent;
    this.startTime = Math.floor(machine.uptimeMs() / 10);
    this.group = parent?.group ?? pid;
    this.terminalOwner = parent?.terminalOwner;
    this.env = { ...parent?.env };
    this.files = new Map([...(parent?.files ?? [])].filter(([descriptor]) => descriptor <= 2));
    this.handlers = new Map([...(parent?.handlers ?? [])].filter(([, handler]) => handler === "ignore"));
    machine.processes.push(this);
  }

  /** The child runs nothing until `start`, so that its files can be changed first. */
  fork(argv: readonly string[]): FakeProcess {
    return new FakeProcess(this.machine, this.machine.nextId++, argv, this);
  }

  start(program: Program): this {
    void program(this).then((code) => this.exit(code));
    return this;
  }

  /** Connects a descriptor of this process to one of the reader. */
  pipeTo(reader: FakeProcess, from = 1, to = 0): void {
    const link = `pipe:[${this.machine.nextId++}]`;
    this.files.set(from, { link, isWritten: true });
    reader.files.set(to, { link });
  }

  listen(port: string, descriptor = 3): void {
    this.files.set(descriptor, { link: `socket:[${this.machine.nextId++}]`, port });
  }

  children(): FakeProcess[] {
    return this.machine.running().filter(({ parent }) => parent === this);
  }

  /** Does not resolve while the process is paused, or once it has exited. */
  until(isDone: () => boolean = () => false): Promise<void> {
    return this.machine.until(() => this.exitCode === undefined && !this.isPaused && isDone());
  }

  async sleep(seconds: number): Promise<void> {
    await this.machine.clock.sleep(1000 * seconds);
    await this.until(() => true);
  }

  async wait(child: FakeProcess): Promise<number> {
    await this.until(() => child.exitCode !== undefined);
    return child.exitCode ?? 0;
  }

  async readLine(): Promise<string> {
    const [{ pipes }, link] = [this.machine, this.files.get(0)?.link ?? ""];
    await this.until(() => Boolean(pipes.get(link)?.includes("\n")));
    const [line = "", ...rest] = (pipes.get(link) ?? "").split("\n");
    pipes.set(link, rest.join("\n"));
    return line;
  }

  /** Ends the process if nothing can read the pipe any more. */
  print(text: string, descriptor = 1): void {
    const link = this.files.get(descriptor)?.link ?? OUTPUT;
    if (link === OUTPUT || !isPipe(link)) return;
    if (this.machine.isOpen(link, false)) this.machine.write(link, `${text}\n`);
    else this.#die("SIGPIPE");
  }

  /** Most signals take effect a moment later, and not before a paused process is resumed. */
  signal(signal: NodeJS.Signals): void {
    if (signal === "SIGSTOP" || signal === "SIGCONT") this.isPaused = signal === "SIGSTOP";
    else if (signal === "SIGKILL") this.#die(signal);
    else this.#pending.add(signal);
    this.machine.clock.after(1, () => {
      if (this.isPaused || this.exitCode !== undefined) return;
      for (const each of this.#pending) {
        const handler = this.handlers.get(each);
        if (!handler) this.#die(each);
        else if (handler !== "ignore") handler();
      }
      this.#pending.clear();
      this.machine.wake();
    });
  }

  #die(signal: NodeJS.Signals): void {
    if (this.exitCode === undefined) this.killedBy = signal;
    this.exit(exitCodeOf(null, signal));
  }

  exit(code: number): void {
    if (this.exitCode !== undefined) return;
    this.exitCode = code;
    // A program that ends normally has read its pipes to the end.
    for (const { link, isWritten } of code === 0 ? this.files.values() : [])
      if (!isWritten && /\d/.test(link)) this.machine.pipes.delete(link);
    this.machine.wake();
  }
}
