/** Serves requests for another protocol, such as WebSocket, with a server's ordinary handler. */
import { type IncomingMessage, type Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { finished } from "node:stream/promises";
import type { UpgradeResponse } from "#api/meta/exchange.ts";
import { allowPausedReader } from "./peer-limits.ts";

/** The handler either responds as usual, which closes the connection, or calls `takeSocket`. */
export function serveUpgrades(server: Server): void {
  server.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.on("error", () => {}).unshift(head);
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(socket);
    response.once("finish", () => socket.destroySoon());
    server.emit("request", request, response);
  });
}

/** No timeout applies to the connection from now on. */
export function takeSocket(response: ServerResponse): Socket {
  allowPausedReader(response);
  return response.req.socket;
}

/** Copies bytes between the client and the response's stream until both have ended, or one fails. */
export async function respondUpgrade(response: ServerResponse, { headers, stream }: UpgradeResponse): Promise<void> {
  const socket = takeSocket(response);
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join("")}\r\n`);
  // One pipeline with the socket at both ends would add so many listeners that Node.js warns of a leak.
  socket.pipe(stream).pipe(socket);
  await Promise.all([finished(socket), finished(stream)]).catch(() => {
    socket.destroy();
    stream.destroy();
  });
}
