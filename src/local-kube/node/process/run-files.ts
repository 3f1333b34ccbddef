/** The files that a run leaves in the state folder. */
import { appendFileSync, closeSync, fstatSync, openSync, readFileSync, readSync, writeFileSync } from "node:fs";
import { readdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ProcessIdentity } from "#runtime/proc-files.ts";
import type { SeenGame } from "#supervision/decide-guessed-stop.ts";
import { isGameCodeUnseen, type StopRequest, type StopVerdict } from "#supervision/stop-request.ts";
import type { Sighting } from "#supervision/watch-game.ts";
import { exitFileOf, gameFileOf, keeperFileOf, logFileOf, notesFileOf, type ProcessEnd } from "./process-host.ts";

/** The content of `RUN.keeper`, which only the portable host uses. */
export interface KeeperRecord {
  /** The run file's path as it was at the start. It differs from the present one in a folder that was moved or copied. */
  readonly runFile: string;
  /** Accepts connections for as long as the keeper runs. The name is random, so it is never reused. */
  readonly socket: string;
  readonly keeperPid: number;
  readonly mainPid: number;
}

/** One line of `RUN.notes`, through which an agent, its successor and the keeper work together. */
export interface RunNote {
  /** The process that copies the run's output to its log. */
  readonly reader?: ProcessIdentity;
  readonly watch?: Sighting & { readonly port: number; readonly graceMs: number };
  readonly stop?: StopRequest;
  /** The first holder of the game's port, and the one at the start of the stop. */
  readonly seen?: SeenGame;
  readonly verdict?: StopVerdict;
  /** A process that has had its request to stop. */
  readonly asked?: string;
  /** The exit code of a command that has exited during a stop. */
  readonly exitCode?: number;
  /** The ports, such as `UDP/7000`, that another program had when the run started. */
  readonly takenPorts?: readonly string[];
  /** Set for a run with a memory limit. See `RunningProcess`. */
  readonly countsThreads?: true;
  /** Processes that end with the run, although they may lack its variable and its session. */
  readonly claimed?: readonly ProcessIdentity[];
}

export const addNote = (runFile: string, note: RunNote): void => append(notesFileOf(runFile), JSON.stringify(note));

/** Tells the keeper which process is the game below a script. */
export function noteGame(runFile: string, [game]: readonly ProcessIdentity[]): void {
  try {
    if (game) writeFileSync(gameFileOf(runFile), `${game.pid}\n`, { mode: 0o600 });
  } catch {
    // The keeper then reports the script's own exit code.
  }
}

export const logToRun = (runFile: string, message: string): void => append(logFileOf(runFile), `stadion: ${message}`);

/** Adds the steps of a stop to the log of a run that has ended, starting on a new line. */
export function logStopSteps(runFile: string, steps: readonly string[]): void {
  if (steps.length === 0) return;
  try {
    if (!endsWithLineBreak(logFileOf(runFile))) append(logFileOf(runFile), "");
    for (const step of steps) logToRun(runFile, step);
  } catch {
    // The log has been removed.
  }
}

/** True if the file ends with a line break, or is empty. */
function endsWithLineBreak(file: string): boolean {
  const [descriptor, last] = [openSync(file, "r"), Buffer.from("\n")];
  try {
    readSync(descriptor, last, 0, 1, Math.max(0, fstatSync(descriptor).size - 1));
    return last.toString() === "\n";
  } finally {
    closeSync(descriptor);
  }
}

function append(file: string, line: string): void {
  try {
    appendFileSync(file, `${line}\n`, { mode: 0o600 });
  } catch {
    // A full disk must not keep a game from stopping.
  }
}

/** Empty if the file is missing or corrupt. */
export function readNotes(runFile: string): RunNote[] {
  try {
    const lines = readFileSync(notesFileOf(runFile), "utf8").split("\n");
    return lines.slice(0, -1).map((line) => ({ ...JSON.parse(line) }));
  } catch {
    return [];
  }
}

export const verdictIn = (notes: readonly RunNote[]): StopVerdict =>
  Object.assign({}, ...notes.map(({ verdict }) => verdict));

/** Whether a script has hidden the game's exit code, in an ended run without a stop target. */
export function hidesGameCode(runFile: string): boolean {
  const notes = readNotes(runFile);
  return isGameCodeUnseen(verdictIn(notes), ...notes.flatMap(({ seen, watch }) => [seen, watch]));
}

/** Takes the space for the exit code now, so that the keeper can write it on a full disk. The run can start without it. */
export const reserveExitFile = (runFile: string): Promise<void> =>
  writeFile(exitFileOf(runFile), "\n", { mode: 0o600 }).catch(() => {});

/** `undefined` if the exit file is missing, blank or corrupt. */
export async function readEnd(runFile: string): Promise<ProcessEnd | undefined> {
  try {
    const file = exitFileOf(runFile);
    const text = (await readFile(file, "utf8")).trim();
    // Exit codes have 32 bits on Windows.
    if (!(process.platform === "win32" ? /^-?\d{1,10}$/ : /^\d{1,3}$/).test(text)) return undefined;
    return { exitCode: Number(text), finishedAt: Math.floor((await stat(file)).mtimeMs) };
  } catch {
    return undefined;
  }
}

export function hasLog(runFile: string): Promise<boolean> {
  return stat(logFileOf(runFile)).then(
    () => true,
    () => false,
  );
}

/** The keeper records of a state folder, by run file. Corrupt records are skipped. */
export async function readKeeperRecords(stateFolder: string): Promise<ReadonlyMap<string, KeeperRecord>> {
  const records = new Map<string, KeeperRecord>();
  const pods = join(stateFolder, "pods");
  const suffix = keeperFileOf("");
  for (const name of await readdir(pods)) {
    const record = name.endsWith(suffix) ? await readRecord(join(pods, name)) : undefined;
    if (record) records.set(join(pods, name.slice(0, -suffix.length)), record);
  }
  return records;
}

async function readRecord(file: string): Promise<KeeperRecord | undefined> {
  try {
    const record: KeeperRecord | null = JSON.parse(await readFile(file, "utf8"));
    return typeof record?.socket === "string" && record.keeperPid > 1 && record.mainPid > 1 ? record : undefined;
  } catch (error) {
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
