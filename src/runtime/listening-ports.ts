/** Lists listening ports and connections from the kernel's socket tables, without connecting to any. */
import { readFile } from "node:fs/promises";

export const SOCKET_TABLES: readonly string[] = ["tcp", "udp", "tcp6", "udp6"];
const TCP_ESTABLISHED = "01";
const TCP_LISTEN = "0A";
/** 127.0.0.0/8, also mapped to IPv6, and ::1, in little-endian words. */
const LOOPBACK = /^(?:(?:0{16}FFFF0000)?\w{6}7F|0{24}01000000)$/;

/** Entries such as `UDP/7000`. `undefined` on a system without /proc/net. */
export type ListeningPorts = ReadonlySet<string> | undefined;

export const portsOf = (sockets: readonly ListeningSocket[] | undefined): ListeningPorts =>
  sockets && new Set(sockets.map(({ port }) => port));

export interface ListeningSocket {
  /** Such as `UDP/7000`. */
  readonly port: string;
  /** In the table's hexadecimal form. */
  readonly address: string;
  readonly inode: string;
  readonly isLoopback: boolean;
}

const readTable = (table: string): Promise<string> => readFile(`/proc/net/${table}`, "latin1").catch(() => "");

/** `undefined` on a system without /proc/net. */
export async function listeningSockets(): Promise<readonly ListeningSocket[] | undefined> {
  const sockets: ListeningSocket[] = [];
  for (const table of SOCKET_TABLES) {
    const text = await readTable(table);
    if (!text && !table.endsWith("6")) return undefined;
    sockets.push(...socketsIn(table, text));
  }
  return sockets;
}

/** The listening sockets in lines of a table such as `tcp6`. */
export function socketsIn(table: string, text: string): ListeningSocket[] {
  const protocol = table.slice(0, 3).toUpperCase();
  return [...text.matchAll(/^ *\d+: (\w+):(\w+) \S+ (\w+)(?: +\S+){5} +(\d+)/gm)].flatMap(
    ([, address = "", port = "", state, inode = ""]) =>
      protocol === "UDP" || state === TCP_LISTEN
        ? { port: `${protocol}/${Number.parseInt(port, 16)}`, address, inode, isLoopback: LOOPBACK.test(address) }
        : [],
  );
}

/** The ports on which every one of the sockets has a loopback address. */
export function onlyOnLoopback(sockets: readonly ListeningSocket[]): string[] {
  const reachable = new Set(sockets.flatMap(({ port, isLoopback }) => (isLoopback ? [] : port)));
  return [...new Set(sockets.map(({ port }) => port))].filter((port) => !reachable.has(port));
}

/** `local` and `remote` are in the table's hexadecimal form, such as `0100007F:1B58`. */
export type TcpConnection = Readonly<{ local: string; remote: string; isOpen: boolean }>;

export const portAt = (end: string): number => Number.parseInt(end.slice(-4), 16);

/** A closed connection stays listed for a minute, on the side that closed it. `undefined` on a system without /proc/net. */
export async function tcpConnections(table: "tcp" | "tcp6"): Promise<readonly TcpConnection[] | undefined> {
  const text = await readTable(table);
  if (!text) return undefined;
  return [...text.matchAll(/^ *\d+: (\S+) (\S+) (\w+)/gm)].flatMap(([, local = "", remote = "", state]) =>
    state === TCP_LISTEN ? [] : { local, remote, isOpen: state === TCP_ESTABLISHED },
  );
}
