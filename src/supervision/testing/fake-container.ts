/** Starts a script and the programs of a typical image on a fake machine, which the product then sees in place of the real one. */
import type { ProcessTree } from "../process-tree.ts";
import { stopGame } from "../stop-game.ts";
import type { StopOptions, StopRequest } from "../stop-request.ts";
import { FakeMachine, type FakeProcess, INPUT, type Program, type Timeline } from "./fake-machine.ts";
import { useFakeProc } from "./fake-proc.ts";
import { exec, type Files } from "./fake-shell.ts";

export const PORT = 7000;

const STOP_SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP"] as const;
/** How long the supervisor takes to learn of its command's exit. */
const EXIT_DELAY_MS = 20;

const has = ({ argv }: FakeProcess, flag: string): boolean => argv.includes(`--${flag}`);
const numberOf = ({ argv }: FakeProcess, flag: string, fallback: number): number =>
  Number(argv.find((word) => word.startsWith(`--${flag}=`))?.split("=")[1] ?? fallback);

/**
 * Listens on `--port`, unless that is 0. After a stop signal or the line `quit`, it saves for `--save` seconds, and prints as it does.
 * Like many games, it takes a second signal as an order to quit unsaved.
 */
const game: Program = async (self) => {
  const note = (text: string): void => self.machine.note(self.name === "game" ? text : `${self.name} ${text}`);
  if (numberOf(self, "port", PORT)) self.listen(`UDP/${numberOf(self, "port", PORT)}`);
  let isSaving = false;
  const quit = (): void => {
    if (isSaving) {
      note("unsaved");
      self.exit(1);
    }
    isSaving = true;
    self.machine.wake();
  };
  if (!has(self, "no-handler")) for (const signal of STOP_SIGNALS) self.handlers.set(signal, quit);
  void (async () => {
    while (has(self, "console") && !isSaving) if ((await self.readLine()) === "quit") quit();
  })();
  await self.until(() => isSaving);
  await self.sleep(numberOf(self, "save", 2));
  for (const descriptor of [1, 2]) self.print("Saved", descriptor);
  note(self.exitCode === undefined ? "saved" : "lost its output");
  return 0;
};

const idles: Program = (self) => self.until().then(() => 0);

const copiesInput: Program = async (self) => {
  await self.until(() => !self.machine.isOpen(self.files.get(0)?.link ?? "", true));
  return 0;
};

const works: Program = async (self) => {
  const [, count, unit = ""] = /^([\d.]+)(.?)/.exec(self.argv[1] ?? "") ?? [];
  await self.sleep(Number(count) * ({ m: 60, h: 3600 }[unit] ?? 1));
  if (self.name !== "sleep") self.machine.note(`${self.name} finished`);
  return 0;
};

/** Like a database. It takes `--save` seconds to stop. */
const helper: Program = async (self) => {
  self.handlers.set("SIGTERM", () => self.sleep(numberOf(self, "save", 0)).then(() => self.exit(0)));
  return idles(self);
};

/** Runs the words after `--` as a child. */
function spawn(self: FakeProcess, files: Files, prepare?: (child: FakeProcess) => void): FakeProcess {
  const child = self.fork(self.argv);
  prepare?.(child);
  return child.start(() => exec(child, self.argv.slice(self.argv.indexOf("--") + 1), files));
}

/** Passes signals on to its child, or to the child's whole group. */
function init(self: FakeProcess, files: Files): Promise<number> {
  const child = spawn(self, files, (each) => Object.assign(each, { group: each.pid }));
  const isGroup = self.name === "dumb-init" || self.argv.includes("-g");
  const send = (signal: NodeJS.Signals): void => {
    for (const each of self.machine.running())
      if (isGroup ? each.group === child.pid : each === child) each.signal(signal);
  };
  for (const signal of STOP_SIGNALS) self.handlers.set(signal, () => send(signal));
  return self.wait(child).finally(() => self.name === "dumb-init" && send("SIGTERM"));
}

/** Kills its command a second after a signal. */
function su(self: FakeProcess, files: Files): Promise<number> {
  const child = spawn(self, files);
  self.handlers.set("SIGTERM", () => self.sleep(1).then(() => child.signal("SIGKILL")));
  return self.wait(child);
}

/**
 * A launcher that is no shell. It may pass SIGTERM on (`--forwards`) and then exit at once (`--exits=CODE`), read its child's output
 * (`--reads`), have a file open (`--logs`), work after its child (`--works=SECONDS`), and start it again (`--loops`).
 */
async function python(self: FakeProcess, files: Files): Promise<number> {
  if (has(self, "logs")) self.files.set(4, { link: "/game/launcher.log", isWritten: true });
  do {
    const child = spawn(self, files, (each) => has(self, "reads") && each.pipeTo(self, 1, 3));
    if (has(self, "forwards"))
      self.handlers.set("SIGTERM", () => {
        child.signal("SIGTERM");
        if (numberOf(self, "exits", -1) >= 0) self.exit(numberOf(self, "exits", 0));
      });
    await self.wait(child);
    await self.sleep(numberOf(self, "works", 0.01));
    if (numberOf(self, "works", 0)) self.machine.note("python finished");
  } while (has(self, "loops"));
  return 0;
}

export interface Container {
  readonly machine: FakeMachine;
  readonly command: FakeProcess;
  readonly tree: ProcessTree;
  /** They put warnings and input on the timeline. */
  readonly options: StopOptions & Required<Pick<StopOptions, "write">>;
  /** The lines that `onStep` has had, without process IDs. */
  readonly steps: readonly string[];
  stop(request?: StopRequest, options?: Partial<StopOptions>): Promise<Timeline>;
}

/** Resolves half a second after the start of `./start`, so that no `sleep` ends at the turn of a timeline's second. */
export async function startContainer(script: string, extra: Files = {}): Promise<Container> {
  const machine = new FakeMachine();
  useFakeProc(machine);
  const files: Files = {
    ...{ game, shard: game, helper, tail: idles, tee: copiesInput, sleep: works, upload: works },
    ...Object.fromEntries(["tini", "dumb-init"].map((name) => [name, (self) => init(self, files)])),
    su: (self) => su(self, files),
    python: (self) => python(self, files),
    inner: "./game\nexit",
    start: script,
    ...extra,
  };
  const command = machine.supervisor.fork([]);
  command.env.STADION_RUN = "this";
  command.start(() => exec(command, ["./start"], files));
  let exitCode: number | undefined;
  void machine
    .until(() => command.exitCode !== undefined)
    .then(() => machine.clock.sleep(EXIT_DELAY_MS))
    .then(() => {
      exitCode = command.exitCode;
    });
  const tree: ProcessTree = {
    first: () => (exitCode === undefined ? command.pid : undefined),
    exitCode: () => exitCode,
    others: async () => machine.running().flatMap(({ pid, env }) => (env.STADION_RUN === "this" ? pid : [])),
  };
  const steps: string[] = [];
  const options: Container["options"] = {
    tree,
    clock: machine.clock,
    log: (message) => machine.note(`log: ${message.split(":")[0]}`),
    onStep: (line) => steps.push(line.replace(/ \(pid \d+\)/, "")),
    onWarning: (warning) => (warning === "bothSignalled" ? machine.note("warning") : undefined),
    write: (text) => {
      machine.note(text === "\n" ? "Enter" : `input: ${text.trimEnd().replaceAll("\n", " + ")}`);
      machine.write(INPUT, text);
    },
  };
  await machine.clock.advance(500);
  const stop: Container["stop"] = (request, own) =>
    machine.record(() => stopGame({ port: PORT, ...request }, { ...options, ...own }));
  return { machine, command, tree, options, steps, stop };
}
