/** Serves the page, and pairs players. `POST /join` responds with a server's URL and a ticket, or with 204 if nobody else has come. */
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
// In your own project, import from "@stadion/client".
import { AllocatorClient } from "../../clients/node/src/index.ts";

const { ALLOCATOR_URL = "http://127.0.0.1:8743", TOKEN_FILE, CA_FILE } = process.env;
/** Behind a proxy, GAME_URL is a path such as `/play/{name}`. */
const { PORT = "8003", LISTEN_ADDRESS = "127.0.0.1", GAME_URL = "ws://{hostPort}" } = process.env;
/** How long a poll stays open. With the wait for a server, that is less than the 60 seconds after which proxies give up. */
const POLL_MS = 20_000;

const page = readFileSync(new URL("index.html", import.meta.url));
const stadion = new AllocatorClient({ url: ALLOCATOR_URL, tokenFile: TOKEN_FILE, caFile: CA_FILE });
let waiting: ServerResponse | undefined;

async function startMatch(players: readonly ServerResponse[], signal: AbortSignal): Promise<void> {
  const tickets = players.map(() => randomUUID());
  const { name, port, hostPort } = await stadion.allocate({
    fleet: "four",
    matchId: randomUUID(),
    seats: { players: tickets, holdSeconds: 25 },
    waitSeconds: 20,
    signal,
  });
  const url = GAME_URL.replace("{name}", name).replace("{port}", String(port)).replace("{hostPort}", hostPort);
  for (const [index, player] of players.entries())
    player.setHeader("Content-Type", "application/json").end(JSON.stringify({ name, url, ticket: tickets[index] }));
}

function join(player: ServerResponse): void {
  if (waiting) {
    const players = [waiting, player];
    waiting = undefined;
    // If one leaves during the wait for a server, the other needs a new opponent.
    const left = new AbortController();
    for (const each of players) each.once("close", () => left.abort());
    startMatch(players, left.signal).catch((error) => {
      if (!left.signal.aborted) console.error(error);
      for (const each of players) each.writeHead(left.signal.aborted ? 204 : 503).end();
    });
    return;
  }
  waiting = player;
  const leave = (): void => {
    if (waiting !== player) return;
    waiting = undefined;
    player.writeHead(204).end();
  };
  player.once("close", leave);
  setTimeout(leave, POLL_MS);
}

const server = createServer(({ method, url = "" }, response) => {
  const route = `${method} ${url.split("?")[0]}`;
  if (route === "GET /") response.setHeader("Content-Type", "text/html; charset=utf-8").end(page);
  else if (route === "POST /join") join(response);
  else response.writeHead(404).end();
});

process.on("SIGTERM", () => process.exit());
server.listen(Number(PORT), LISTEN_ADDRESS, () => {
  console.log(`Open http://${LISTEN_ADDRESS || "localhost"}:${(server.address() as AddressInfo).port} in two tabs`);
});
