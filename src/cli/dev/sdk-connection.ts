import { portAt, tcpConnections } from "#runtime/listening-ports.ts";

/** Connections to a local TCP port, including those closed within the last minute. */
export interface Connections {
  /** At least one is established. */
  readonly isOpen: boolean;
  /** The address and port of each client. */
  readonly clients: ReadonlySet<string>;
}

/** Reports no connections on systems without /proc/net. */
export async function connectionsTo(port: number): Promise<Connections> {
  const all = [await tcpConnections("tcp"), await tcpConnections("tcp6")].flatMap((table) => table ?? []);
  const served = all.filter(({ local }) => portAt(local) === port);
  const made = all.filter(({ remote }) => portAt(remote) === port);
  const clients = new Set([...served.map(({ remote }) => remote), ...made.map(({ local }) => local)]);
  return { isOpen: served.some(({ isOpen }) => isOpen), clients };
}
