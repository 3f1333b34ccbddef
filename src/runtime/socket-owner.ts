/** Finds out from /proc whether a socket belongs to the game. */
import { readdir, readFile, readlink } from "node:fs/promises";

/** The game and everything that it started. */
export interface ProcessFamily {
  readonly pid: number;
  /** The start of a `NAME=value` entry of the game's environment. It identifies descendants whose parent has exited. */
  readonly variable: string;
  /** A process whose children all belong to the game. As a container's first process, the wrapper adopts the game's orphans. */
  readonly adopter?: number;
}

/** It has no `pid` until the game has started. */
export type PartialFamily = Partial<ProcessFamily> & Pick<ProcessFamily, "variable">;

/** `Unknown` if a process of the game may not be inspected, as after it has changed its user. */
export type SocketOwner = "Game" | "Other" | "Unknown";

/** `Game` if the game holds any of the sockets. */
export async function socketOwner(inodes: readonly string[], family: PartialFamily): Promise<SocketOwner> {
  // The usual case needs no scan of all processes.
  if (family.pid && (await holdsAny(family.pid, inodes))) return "Game";
  let owner: SocketOwner = "Other";
  for (const pid of await membersOf(family)) {
    const holds = await holdsAny(pid, inodes);
    if (holds) return "Game";
    if (holds === undefined) owner = "Unknown";
  }
  return owner;
}

/** `undefined` if access is denied. */
export async function holdsAny(pid: number, inodes: readonly string[]): Promise<boolean | undefined> {
  const links = new Set(inodes.map((inode) => `socket:[${inode}]`));
  let isDenied = false;
  const skip = ({ code }: NodeJS.ErrnoException): undefined => {
    isDenied ||= code === "EACCES" || code === "EPERM";
  };
  for (const descriptor of (await readdir(`/proc/${pid}/fd`).catch(skip)) ?? [])
    if (links.has((await readlink(`/proc/${pid}/fd/${descriptor}`).catch(skip)) ?? "")) return true;
  return isDenied ? undefined : false;
}

export async function membersOf({ pid: game, variable, adopter }: PartialFamily): Promise<ReadonlySet<number>> {
  const read = (pid: number, file: string): Promise<string> =>
    readFile(`/proc/${pid}/${file}`, "latin1").catch(() => "");
  const members = new Set(game ? [game] : []);
  const children = new Map<number, number[]>();
  for (const pid of (await readdir("/proc")).map(Number).filter(Number.isInteger)) {
    const stat = await read(pid, "stat");
    // The state and the parent follow the program's name, which may contain spaces and parentheses.
    const [state, parent] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    if (!parent || state === "Z") continue;
    children.set(Number(parent), [...(children.get(Number(parent)) ?? []), pid]);
    if (Number(parent) === adopter || (await read(pid, "environ")).includes(variable)) members.add(pid);
  }
  // Iteration also visits the members that it adds.
  for (const pid of members) for (const child of children.get(pid) ?? []) members.add(child);
  return members;
}
