/** Listens on TCP ports and local sockets, and handles stale or deleted socket files. */

import { existsSync } from "node:fs";
import { unlink } from "node:fs/promises";
import { type AddressInfo, createServer, type ListenOptions, Server } from "node:net";
import type { Clock } from "#runtime/clock.ts";
import { noteListener } from "#runtime/unpatched-node.ts";
import { bind, firstAddress } from "./bind.ts";
import type { EarlyPort } from "./early-port.ts";
import { socketAddress, usesNamedPipes } from "./local-socket.ts";
import { isSocketListening } from "./socket-probe.ts";

/** How often to check that a socket file still exists. */
const CHECK_INTERVAL_MS = 1_000;

/**
 * Resolves when the server accepts connections. Rejects with the system's error (`EADDRINUSE`, `EACCES`, …).
 * `localhost` means 127.0.0.1, and also `::1` where that is available.
 */
export async function listen(server: Server, options: ListenOptions): Promise<void> {
  await bind(server, options.path ? { ...options, path: socketAddress(options.path) } : firstAddress(options));
  await completeListener(server, options);
}

/** Like `listen`, on a port that was opened early with the same options. The server gets the held connections first, in their order. */
export async function takeOver(server: Server, options: ListenOptions, early: EarlyPort): Promise<void> {
  await bind(server, early.server);
  for (const socket of early.held.splice(0)) {
    server.emit("connection", socket);
    socket.resume();
  }
  await completeListener(server, options);
}

async function completeListener(server: Server, { host }: ListenOptions): Promise<void> {
  noteListener(server.address());
  if (host === "localhost") await addIpv6Loopback(server);
}

async function addIpv6Loopback(server: Server): Promise<void> {
  const ipv6 = createServer({ noDelay: true }, (socket) => {
    if (server.listening) server.emit("connection", socket);
    else socket.destroy();
  });
  ipv6.maxConnections = server.maxConnections;
  ipv6.on("drop", (connection) => server.emit("drop", connection));
  server.once("close", () => ipv6.close());
  // Many containers have no IPv6.
  await listen(ipv6, { host: "::1", port: (server.address() as AddressInfo).port }).catch(() => {});
}

/** Like `listen`, but replaces a stale socket file. */
export async function listenOnSocket(server: Server, path: string): Promise<void> {
  try {
    await listen(server, { path });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE" || (await isSocketListening(path))) throw error;
    if (!usesNamedPipes()) await unlink(path);
    await listen(server, { path });
  }
}

/**
 * Recreates the server's socket file if it is deleted, for example by a cleaner of temporary folders. Clients would otherwise
 * conclude that the process has exited. Connections stay open. Call the returned function before closing the server.
 */
export function holdSocket(server: Server, path: string, clock: Clock): () => void {
  if (usesNamedPipes()) return () => {};
  const check = (): void => {
    cancel = clock.after(CHECK_INTERVAL_MS, check);
    if (existsSync(path)) return;
    // Stop only the listener: an HTTP server's `close` would also close connections.
    Server.prototype.close.call(server);
    server.listen({ path });
  };
  let cancel = clock.after(CHECK_INTERVAL_MS, check);
  return () => cancel();
}
