/**
 * A port that is opened before its server exists. `takeOver` in `listen.ts` passes it to that server.
 * The sidecar runs this module before it loads anything else, so it imports little.
 */
import { createServer, type ListenOptions, type Server, type Socket } from "node:net";
import { bind, firstAddress } from "./bind.ts";

/** A port that was opened early. It is plain data, because another bundle may take the port over. */
export interface EarlyPort {
  readonly server: Server;
  /** The accepted connections, oldest first. Nothing is read from them, so the kernel limits what their clients can send. */
  readonly held: Socket[];
}

/**
 * Holds at most `maxConnections`, and closes the others. Rejects with the system's error.
 *
 * For `localhost`, `takeOver` adds `::1`. Clients try both addresses of that name, and the first IPv6 address costs Node.js several
 * milliseconds until the sidecar has set its V8 flags.
 */
export async function openEarlyPort(options: ListenOptions, maxConnections: number): Promise<EarlyPort> {
  const held: Socket[] = [];
  const server = createServer({ noDelay: true, pauseOnConnect: true }, (socket) => held.push(socket));
  server.maxConnections = maxConnections;
  await bind(server, firstAddress(options));
  return { server, held };
}
