/**
 * Runs a start script on the fake machine, and treats signals as bash does. It knows `;`, `&`, `|`, `( )`, `while`, `NAME=$(…)`,
 * simple redirections and the built-in commands below.
 */
import { basename } from "node:path";
import { exitCodeOf } from "#runtime/processes.ts";
import type { FakeProcess, Program } from "./fake-machine.ts";

/** Scripts and programs by name. */
export type Files = Readonly<Record<string, string | Program>>;

type Command = { words: string[] } | { condition: Job[]; body: Job[] } | { subshell: Job[] };

interface Job {
  readonly pipeline: Command[];
  readonly isBackground: boolean;
}

const TOKEN = /'[^']*'|\w+=\$\([^)]*\)|[\n;&|()]|[^\s;&|()]+/g;
const REDIRECTION = /^(\d?)([<>])(.+)/;
/** With a trap on EXIT, bash catches these. */
const FATAL = ["SIGHUP", "SIGTERM", "SIGVTALRM"] as const;
const COMMAND_SECONDS = 0.01;

const parse = (text: string): Job[] => parseJobs([...(text.replace(/^#.*/gm, "").match(TOKEN) ?? [])]);

/** Consumes the tokens up to and including `end`. */
function parseJobs(tokens: string[], end?: string): Job[] {
  const jobs: Job[] = [];
  while (tokens.length > 0 && tokens[0] !== end) {
    if (/^[\n;&]$/.test(tokens[0] ?? "")) {
      tokens.shift();
      continue;
    }
    const pipeline = [parseCommand(tokens)];
    while (tokens[0] === "|" && tokens.shift()) pipeline.push(parseCommand(tokens));
    jobs.push({ pipeline, isBackground: tokens[0] === "&" });
  }
  tokens.shift();
  return jobs;
}

function parseCommand(tokens: string[]): Command {
  const words = [tokens.shift() ?? ""];
  if (words[0] === "(") return { subshell: parseJobs(tokens, ")") };
  if (words[0] === "while") return { condition: parseJobs(tokens, "do"), body: parseJobs(tokens, "done") };
  while (tokens.length > 0 && !/^[\n;&|)]$/.test(tokens[0] ?? "")) words.push(tokens.shift() ?? "");
  return { words };
}

/** Replaces the program of a process, as execve(2) does. */
export function exec(self: FakeProcess, words: readonly string[], files: Files): Promise<number> {
  self.name = basename(words[0] ?? "");
  const file = files[self.name];
  if (file === undefined) throw new Error(`the fake machine has no ${self.name}`);
  for (const [signal, handler] of self.handlers) if (handler !== "ignore") self.handlers.delete(signal);
  self.files.delete(255);
  self.argv = typeof file === "string" ? ["/bin/bash", ...words] : words;
  if (typeof file !== "string") return file(self);
  self.files.set(255, { link: `/game/${self.name}`, text: file });
  return new Shell(self, files).runToEnd(parse(file));
}

class Shell {
  readonly #self: FakeProcess;
  readonly #files: Files;
  readonly #variables: Map<string, string>;
  /** The actions of the traps whose signal has arrived. */
  readonly #trapped: string[] = [];
  #onExit: string | undefined;
  #isExiting = false;
  #isInForeground = false;

  constructor(self: FakeProcess, files: Files, variables = new Map<string, string>()) {
    this.#self = self;
    this.#files = files;
    this.#variables = variables;
    // It leaves the decision to a command in the foreground.
    if (!self.handlers.has("SIGINT")) self.handlers.set("SIGINT", () => this.#isInForeground || this.#exit(130));
  }

  async runToEnd(jobs: readonly Job[]): Promise<number> {
    return this.#exit(await this.#run(jobs));
  }

  async #exit(code: number): Promise<number> {
    if (this.#isExiting) await this.#self.until();
    this.#isExiting = true;
    if (this.#onExit) await new Shell(this.#self, this.#files, this.#variables).#run(parse(this.#onExit));
    this.#self.exit(code);
    return code;
  }

  async #run(jobs: readonly Job[]): Promise<number> {
    let status = 0;
    for (const job of jobs) {
      await this.#self.until(() => !this.#isExiting);
      status = await this.#runJob(job);
      for (const action of this.#trapped.splice(0)) await this.#run(parse(action));
    }
    return status;
  }

  async #runJob({ pipeline, isBackground }: Job): Promise<number> {
    const [only] = pipeline.length === 1 && !isBackground ? pipeline : [];
    if (only && "condition" in only) {
      while ((await this.#run(only.condition)) === 0) await this.#run(only.body);
      return 0;
    }
    const status = only && "words" in only ? await this.#builtIn(this.#expand(only.words)) : undefined;
    if (status !== undefined) return status;
    const children = pipeline.map(() => this.#self.fork(this.#self.argv));
    if (isBackground) children[0]?.files.set(0, { link: "/dev/null" });
    for (const [at, child] of children.entries()) {
      if (isBackground) child.handlers.set("SIGINT", "ignore").set("SIGQUIT", "ignore");
      children[at - 1]?.pipeTo(child);
    }
    for (const [at, child] of children.entries()) child.start(() => this.#runChild(child, pipeline[at] as Command));
    if (!isBackground) return this.#waitInForeground(children);
    this.#variables.set("!", `${children.at(-1)?.pid}`);
    await this.#self.sleep(COMMAND_SECONDS);
    return 0;
  }

  async #waitInForeground(children: readonly FakeProcess[]): Promise<number> {
    this.#isInForeground = true;
    for (const child of children) await this.#self.wait(child);
    this.#isInForeground = false;
    await this.#self.sleep(COMMAND_SECONDS);
    return children.at(-1)?.exitCode ?? 0;
  }

  #runChild(child: FakeProcess, command: Command): Promise<number> {
    if (!("words" in command)) {
      child.name = "subshell";
      const jobs = "subshell" in command ? command.subshell : [{ pipeline: [command], isBackground: false }];
      return new Shell(child, this.#files, new Map(this.#variables)).runToEnd(jobs);
    }
    const words = this.#expand(command.words);
    for (const [, descriptor, way, link = ""] of words.map((word) => REDIRECTION.exec(word) ?? []))
      if (way) child.files.set(Number(descriptor || way === ">"), { link, isWritten: way === ">" });
    return exec(
      child,
      words.filter((word) => !REDIRECTION.test(word)),
      this.#files,
    );
  }

  #expand(words: readonly string[]): string[] {
    return words.map((word) =>
      word.startsWith("'")
        ? word.slice(1, -1)
        : word.replace(/\$(!|\w+)/g, (_, name) => this.#variables.get(name) ?? ""),
    );
  }

  /** Resolves with undefined for any other command. */
  async #builtIn([name = "", ...args]: readonly string[]): Promise<number | undefined> {
    const self = this.#self;
    const [, variable, value = ""] = /^(\w+)=(.*)/.exec(name) ?? [];
    if (value.startsWith("$(")) {
      const child = self.fork(self.argv);
      child.pipeTo(self, 1, 3);
      return this.#waitInForeground([child.start(() => exec(child, value.slice(2, -1).split(" "), this.#files))]);
    }
    if (name === "exit") return this.#exit(Number(args[0] ?? 0));
    if (name === "exec") return this.#exit(await exec(self, args, this.#files));
    if (name === ".") return this.#run(parse(this.#files[basename(args[0] ?? "")] as string));
    if (name === "kill" || name === "pkill") return this.#kill(args);
    if (name === "wait") return this.#wait(args);
    if (variable) this.#variables.set(variable, value);
    else if (name === "trap") this.#trap(args);
    else if (name === "read") this.#variables.set(args[0] ?? "", await self.readLine());
    else if (name === "echo" && args[1]?.startsWith(">")) self.machine.write(args[1].slice(1), `${args[0]}\n`);
    else if (name === "echo") self.machine.note(args.join(" "));
    else if (name !== ":" && name !== "rm") return undefined;
    return 0;
  }

  #trap([action = "", ...names]: readonly string[]): void {
    const { handlers } = this.#self;
    for (const name of names.filter((each) => each !== "EXIT"))
      handlers.set(`SIG${name}` as NodeJS.Signals, action ? () => this.#trapped.push(action) : "ignore");
    if (!names.includes("EXIT")) return;
    this.#onExit = action;
    for (const signal of FATAL)
      if (!handlers.has(signal)) handlers.set(signal, () => this.#exit(exitCodeOf(null, signal)));
  }

  /** The target is a process ID or a name. */
  #kill(args: readonly string[]): number {
    const [flag, target] = args.length > 1 ? args : ["-TERM", ...args];
    const found = this.#self.machine.running().filter(({ pid, name }) => `${pid}` === target || name === target);
    if (flag !== "-0") for (const each of found) each.signal(`SIG${flag?.slice(1)}` as NodeJS.Signals);
    return found.length > 0 ? 0 : 1;
  }

  /** A trapped signal ends the wait. */
  async #wait([pid]: readonly string[]): Promise<number> {
    const awaited = this.#self.children().filter((each) => !pid || `${each.pid}` === pid);
    await this.#self.until(() => this.#trapped.length > 0 || awaited.every(({ exitCode }) => exitCode !== undefined));
    return 0;
  }
}
