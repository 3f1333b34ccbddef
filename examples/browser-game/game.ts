/**
 * The game server, for one match. A player opens a WebSocket and sends a ticket, and then the number of a column for each move.
 * After every change, both players get the board.
 */
import { resolveSrv } from "node:dns/promises";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { type WebSocket, WebSocketServer } from "ws";
// In your own project, import from "@stadion/sdk".
import { AgonesSDK } from "../../sdks/node/src/index.ts";
import { Board, type Side } from "./board.ts";

const {
  PORT = "7654",
  LISTEN_ADDRESS = "127.0.0.1",
  DNS_NAME,
  AWAY_SECONDS = "30",
  TURN_SECONDS = "120",
} = process.env;
/** Close codes after which the page does not reconnect. */
const REFUSED = 4000;
const REPLACED = 4001;

const sdk = new AgonesSDK();
const board = new Board();
/** Both are indexed by side. The first player to arrive moves first. */
const tickets: string[] = [];
const sockets: (WebSocket | undefined)[] = [undefined, undefined];
let seats: readonly string[] = [];
let awaited: Side | "connection" | undefined;
let deadline: NodeJS.Timeout | undefined;
let isOver = false;

/** Only a ticket that the matchmaker has given a seat gets a side. It stays valid for reconnecting. */
async function admit(ticket: string): Promise<Side> {
  // A player can arrive before the news of the allocation.
  for (let tries = 0; !seats.includes(ticket) && !tickets.includes(ticket); tries++) {
    if (tries === 100) throw new Error("the ticket has no seat");
    await sleep(50);
  }
  if (!tickets.includes(ticket)) {
    tickets.push(ticket);
    sdk.beta.appendListValue("players", ticket).catch(console.error); // Confirms the seat.
  }
  return tickets.indexOf(ticket) as Side;
}

async function serve(socket: WebSocket): Promise<void> {
  const [ticket] = await once(socket, "message", { signal: AbortSignal.timeout(10_000) });
  const side = await admit(String(ticket));
  if (isOver || socket.readyState !== socket.OPEN) throw new Error("the player is too late");
  sockets[side]?.close(REPLACED);
  sockets[side] = socket;

  // Pings keep the proxy from closing a quiet connection, and reveal a dead one.
  const silence = setTimeout(() => socket.terminate(), 25_000);
  const pings = setInterval(() => socket.ping(), 10_000);
  socket.on("pong", () => silence.refresh());
  socket.on("message", (column) => {
    if (sockets[side] === socket && tickets.length === 2 && board.drop(side, Number(String(column)))) update();
  });
  socket.on("close", () => {
    clearTimeout(silence);
    clearInterval(pings);
    if (sockets[side] === socket) sockets[side] = undefined;
    update();
  });
  update();
}

function update(): void {
  if (isOver) return;
  const hasBoth = sockets.every(Boolean);
  for (const [side, socket] of sockets.entries()) socket?.send(JSON.stringify({ ...board, side, hasBoth }));
  const next = hasBoth ? board.turn : "connection";
  if (next !== awaited) {
    awaited = next;
    clearTimeout(deadline);
    deadline = setTimeout(forfeit, Number(hasBoth ? TURN_SECONDS : AWAY_SECONDS) * 1000);
  }
  if (!board.result) return;
  isOver = true;
  sdk.shutdown().catch(() => process.exit(1));
}

/** A player has not moved in time, has left for good, or never came. */
function forfeit(): void {
  board.result ??= { winner: sockets[0] && awaited !== 0 ? 0 : 1, line: [] };
  update();
}

/** Asks for SRV records, because a DNS cache would remember a miss for the address and pass it on to the proxy. */
const isInDns = (name: string): Promise<boolean> =>
  resolveSrv(name).then(
    () => true,
    ({ code }) => code === "ENODATA",
  );

process.on("SIGTERM", () => process.exit());
await sdk.connect();
setInterval(() => sdk.health(console.error), 1000);
sdk.watchGameServer(({ status }) => {
  seats = new Map(status.listsMap).get("players")?.valuesList ?? [];
  if (status.state === "Allocated") update();
}, console.error);

const server = new WebSocketServer({ host: LISTEN_ADDRESS, port: Number(PORT), maxPayload: 100 });
server.on("connection", (socket) => serve(socket.on("error", () => {})).catch(() => socket.close(REFUSED)));
await once(server, "listening");

// The proxy finds this server by its name, so it must not be allocated before that resolves.
if (DNS_NAME) {
  console.log(`Waiting for ${DNS_NAME} to resolve`);
  while (!(await isInDns(DNS_NAME))) await sleep(250);
}
await sdk.ready();
console.log("Ready");
