/** `player.ts ADDRESS:PORT MESSAGE` sends one UDP datagram to a game server, and prints the reply. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";

const TIMEOUT_MS = 5000;

const [server = "", message] = process.argv.slice(2);
const [, address, port] = /^\[?(.+?)\]?:(\d+)$/.exec(server) ?? [];
if (!address || !message) {
  console.error("Usage: player.ts ADDRESS:PORT MESSAGE");
  process.exit(2);
}

const socket = createSocket(isIPv6(address) ? "udp6" : "udp4");
socket.send(message, Number(port), address);
try {
  const [reply] = await once(socket, "message", { signal: AbortSignal.timeout(TIMEOUT_MS) });
  console.log(String(reply).trim());
} catch {
  console.error(`No reply from ${server}`);
  process.exitCode = 1;
} finally {
  socket.close();
}
