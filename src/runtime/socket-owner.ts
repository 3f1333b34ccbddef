/** Finds out from /proc whether a socket belongs to the game. */
import { readdir, readlink } from "node:fs/promises";
import { allPids, environmentOf, readStat } from "./proc-files.ts";

/** The game and everything that it started. */
export interface ProcessFamily {
  readonly pid: number;
  /** The start of a `NAME=value` entry of the game's environment, which ends in a zero byte. It identifies descendants whose parent has exited. */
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
  const isMarker = (entry: string): boolean => `${entry}\0`.startsWith(variable);
  const members = new Set(game ? [game] : []);
  const children = new Map<number, number[]>();
  for (const pid of await allPids()) {
    const stat = readStat(pid);
    if (!stat || stat.hasExited) continue;
    children.set(stat.parent, [...(children.get(stat.parent) ?? []), pid]);
    if (stat.parent === adopter || (await environmentOf(pid))?.some(isMarker)) members.add(pid);
  }
  // Iteration also visits the members that it adds.
  for (const pid of members) for (const child of children.get(pid) ?? []) members.add(child);
  return members;
}
