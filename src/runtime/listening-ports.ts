/** Lists listening ports from the kernel's socket tables, without connecting to any. */
import { readFile } from "node:fs/promises";

const TCP_LISTEN = "0A";

/** Entries such as `UDP/7000`. `undefined` on a system without /proc/net. */
export type ListeningPorts = ReadonlySet<string> | undefined;

export async function listeningPorts(): Promise<ListeningPorts> {
  const sockets = await listeningSockets();
  return sockets && new Set(sockets.map(({ port }) => port));
}

export interface ListeningSocket {
  /** Such as `UDP/7000`. */
  readonly port: string;
  readonly inode: string;
}

/** `undefined` on a system without /proc/net. */
export async function listeningSockets(): Promise<readonly ListeningSocket[] | undefined> {
  const sockets: ListeningSocket[] = [];
  for (const table of ["tcp", "udp", "tcp6", "udp6"]) {
    const text = await readFile(`/proc/net/${table}`, "latin1").catch(() => "");
    if (!text && !table.endsWith("6")) return undefined;
    sockets.push(...socketsIn(table, text));
  }
  return sockets;
}

/** The listening sockets in lines of a table such as `tcp6`. */
export function socketsIn(table: string, text: string): ListeningSocket[] {
  const protocol = table.slice(0, 3).toUpperCase();
  return [...text.matchAll(/^ *\d+: \w+:(\w+) \S+ (\w+)(?: +\S+){5} +(\d+)/gm)].flatMap(
    ([, port = "", state, inode = ""]) =>
      protocol === "UDP" || state === TCP_LISTEN ? { port: `${protocol}/${Number.parseInt(port, 16)}`, inode } : [],
  );
}
