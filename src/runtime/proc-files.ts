/**
 * Reads process information from `/proc`. The reads are small and served from memory. Resource errors such as EMFILE are thrown,
 * so that they are not mistaken for an exited process.
 */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { uptime } from "node:os";
import { attempt } from "#api/meta/attempt.ts";

/** Identifies a process even if its pid is reused. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Opaque. It differs between processes with the same pid. */
  readonly startTime: string;
}

interface Stat {
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly hasTerminal: boolean;
  readonly hasExited: boolean;
  /** Grows with each child that the process has waited for. */
  readonly childFaults: number;
  /** The CPU time of the process, and of the children that it has waited for. */
  readonly cpuTicks: number;
  /** Changes when the process replaces its program, because the kernel chooses it at random. */
  readonly stackAddress: number;
  /** A zombie's exit code, as a shell would report it. */
  readonly exitCode: number | undefined;
  /** The signal that has killed a zombie. */
  readonly exitSignal: number | undefined;
  /** Bit masks of signals. */
  readonly blocked: number;
  readonly ignored: number;
  readonly caught: number;
  /** Clock ticks since the machine started: no two processes with one pid share it. */
  readonly startTime: string;
}

/** The present time, in the unit of a start time. */
export const ticksSinceBoot = (): number => Math.floor(uptime() * 100);

const RESOURCE_ERRORS: ReadonlySet<string | undefined> = new Set(["EMFILE", "ENFILE", "ENOMEM"]);

/** Ignores the errors for an exited process or another user's. Rethrows resource errors. */
function unread(error: unknown): undefined {
  if (RESOURCE_ERRORS.has((error as NodeJS.ErrnoException).code)) throw error;
}

function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    return unread(error);
  }
}

const readText = (path: string, encoding: BufferEncoding = "latin1"): string | undefined =>
  ifReadable(() => readFileSync(`/proc/${path}`, encoding));

/** Fields of `/proc/PID/stat` (proc(5)); `undefined` when there is no such process. */
export function readStat(pid: number): Stat | undefined {
  const text = readText(`${pid}/stat`) ?? "";
  // The second field is the program's name in parentheses and may hold anything, parentheses and spaces included.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const [state, startTime] = [fields[0], fields[19]];
  if (!state || !startTime) return undefined;
  const field = (number: number): number => Number(fields[number - 3]);
  const signal = field(52) & 0x7f;
  // Without permission, the kernel shows 0 in both of these fields.
  const showsExit = state === "Z" && Boolean(field(35) || field(52));
  return {
    exitCode: showsExit ? (signal ? 128 + signal : field(52) >> 8) : undefined,
    exitSignal: (showsExit && signal) || undefined,
    state,
    startTime,
    parent: field(4),
    group: field(5),
    session: field(6),
    hasTerminal: field(7) !== 0,
    // A process whose main thread has exited looks like a zombie.
    hasExited: "ZX".includes(state) && field(20) <= 1,
    childFaults: field(11),
    cpuTicks: field(14) + field(15) + field(16) + field(17),
    stackAddress: field(28),
    blocked: field(32),
    ignored: field(33),
    caught: field(34),
  };
}

/** False for a zombie and for a reused pid. True if the state cannot be read. */
export function isAlive({ pid, startTime }: ProcessIdentity): boolean {
  let stat: Stat | undefined;
  try {
    stat = readStat(pid);
  } catch {
    return true;
  }
  return stat !== undefined && stat.startTime === startTime && !stat.hasExited;
}

/** True if the process is suspended by a signal. False if the state cannot be read. */
export function isSuspended({ pid, startTime }: ProcessIdentity): boolean {
  const stat = attempt(() => readStat(pid));
  return stat?.startTime === startTime && stat.state === "T";
}

/**
 * The folder `task/ID` of a thread that runs, if the process's main thread has exited. The kernel then shows the process's memory and
 * environment only there.
 */
export function survivingThread(pid: number): string | undefined {
  const stat = readStat(pid);
  if (stat?.state !== "Z" || stat.hasExited) return undefined;
  const thread = ifReadable(() => readdirSync(`/proc/${pid}/task`))?.find((id) => id !== `${pid}`);
  return thread && `task/${thread}`;
}

export function firstChild(pid: number): number | undefined {
  const child = readText(`${pid}/task/${pid}/children`)?.split(" ")[0];
  return child ? Number(child) : undefined;
}

/** Empty for a process that has exited. */
export function commandLineOf(pid: number): readonly string[] {
  return readText(`${pid}/cmdline`, "utf8")?.split("\0") ?? [];
}

export function nameOf(pid: number): string | undefined {
  return readText(`${pid}/comm`, "utf8")?.trimEnd();
}

/** The current path of a process's standard output, even if the file was moved. */
export function stdoutPathOf(pid: number): string | undefined {
  return ifReadable(() => readlinkSync(`/proc/${pid}/fd/1`));
}

export const allPids = async (): Promise<number[]> => (await readdir("/proc")).map(Number).filter(Number.isInteger);

/** The `NAME=value` entries. Undefined for another user's process, and for one that has exited. */
export async function environmentOf(pid: number): Promise<readonly string[] | undefined> {
  const read = (file: string) => readFile(`/proc/${pid}/${file}`, "utf8").catch(unread);
  const text = await read("environ");
  const thread = text ? undefined : survivingThread(pid);
  return (thread ? await read(`${thread}/environ`) : text)?.split("\0").filter(Boolean);
}

/** How many files are read at once. Each read takes a turn of the event loop, which is long on a busy host. */
const CONCURRENT_READS = 16;

/** Every readable process whose environment sets `variable`, with the value. */
export async function processesWith(variable: string): Promise<readonly { pid: number; value: string }[]> {
  return (await variableOfAll(variable)).filter(({ value }) => value !== "");
}

/** The value is empty if the variable is not set, or cannot be read. */
export async function variableOfAll(
  variable: string,
  skips: (pid: number) => boolean = () => false,
): Promise<readonly { pid: number; value: string }[]> {
  const marker = `${variable}=`;
  const read = async (pid: number) => {
    const environment = await environmentOf(pid);
    const item = environment?.find((each) => each.startsWith(marker));
    // A process has no environment for a moment while it starts a program. A kernel thread never has one, and has no session.
    if (environment?.length === 0 && readStat(pid)?.session !== 0) return [];
    return [{ pid, value: item?.slice(marker.length) ?? "" }];
  };
  const pids = (await allPids()).filter((pid) => pid !== process.pid && !skips(pid));
  const found: { pid: number; value: string }[] = [];
  while (pids.length > 0) found.push(...(await Promise.all(pids.splice(0, CONCURRENT_READS).map(read))).flat());
  return found;
}

const O_CLOEXEC = 0o2_000_000;

/** This process's descriptors above 2 that a child would inherit. */
export function inheritableDescriptors(): readonly number[] {
  const isInheritable = (descriptor: number): boolean => {
    const flags = /^flags:\s*(\d+)/m.exec(readText(`self/fdinfo/${descriptor}`) ?? "")?.[1];
    return flags !== undefined && (Number.parseInt(flags, 8) & O_CLOEXEC) === 0;
  };
  return readdirSync("/proc/self/fd")
    .map(Number)
    .filter((descriptor) => descriptor > 2 && isInheritable(descriptor));
}
