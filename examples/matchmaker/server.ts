/**
 * A matchmaker that pairs players in arrival order. docs/guides/matchmaking.md walks through it.
 * Run any number of replicas. They share nothing, because Stadion finds a match by its ID.
 *
 *   POST /join?player=NAME              responds when the match has a game server
 *   POST /confirm?match=ID&server=NAME  a player has reached that server
 *   POST /rejoin?match=ID               responds with the server of a running match
 *   POST /replace?match=ID&server=NAME  responds with another server; name every one that has crashed
 *   POST /end?match=ID                  ends the match, on every server that it has had
 *   GET  /matches                       a server browser
 */
import { randomUUID } from "node:crypto";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
// In your own project, import from "@stadion/client".
import {
  AllocatorClient,
  MatchNotFoundError,
  NoServerError,
  ServerEndedError,
  UnavailableError,
} from "../../clients/node/src/index.ts";

const { ALLOCATOR_URL = "http://127.0.0.1:8743", TOKEN_FILE, CA_FILE, FLEET = "duel", PORT = "8001" } = process.env;
const PLAYERS_PER_MATCH = 2;

type Reply = readonly [status: number, body: object];

const stadion = new AllocatorClient({ url: ALLOCATOR_URL.split(","), tokenFile: TOKEN_FILE, caFile: CA_FILE });
let lobby = new Map<ServerResponse, string>();

async function findServer(matchId: string, replaces: string[], players?: string[]): Promise<Reply> {
  const server = await stadion.allocate({
    fleet: FLEET,
    matchId,
    replaces,
    // If the fleet is empty, the autoscaler starts a server for this request.
    waitSeconds: 20,
    // If no player arrives, nobody confirms the match and the server is replaced.
    claimTimeoutSeconds: 60,
  });
  const { name, address, port } = server;
  return [200, { match: matchId, players, server: name, address, port }];
}

/** The client has already retried whatever was worth it. */
function explain(error: unknown): Reply {
  if (error instanceof NoServerError) return [503, { error: "all game servers are busy" }];
  if (error instanceof ServerEndedError) return [410, { error: "the game server has ended" }];
  if (error instanceof MatchNotFoundError) return [404, { error: "no match has that ID" }];
  console.error(error);
  return [502, { error: "matchmaking is unavailable" }];
}

async function respond(response: ServerResponse, reply: Reply | Promise<Reply>): Promise<void> {
  const [status, body] = await Promise.resolve(reply).catch(explain);
  response.writeHead(status, { "Content-Type": "application/json" }).end(`${JSON.stringify(body)}\n`);
}

function join(response: ServerResponse, player: string): void {
  lobby.set(response, player);
  response.once("close", () => lobby.delete(response));
  if (lobby.size < PLAYERS_PER_MATCH) return;
  const reply = findServer(randomUUID(), [], [...lobby.values()]).catch(explain);
  for (const member of lobby.keys()) void respond(member, reply);
  lobby = new Map();
}

/** A match's ID lets its holder end it, so the browser does not show it. */
async function browse(): Promise<Reply> {
  const matches = [];
  for await (const { name, region, startedAt } of stadion.listMatches({ fleet: FLEET }))
    matches.push({ server: name, region, startedAt });
  return [200, { matches }];
}

async function replace(matchId: string, servers: string[]): Promise<Reply> {
  // The server may have been lost with its whole region. The ID cannot be checked then, and the players still need a game.
  const found = await stadion
    .getMatch({ fleet: FLEET, matchId }, { timeoutMs: 2000 })
    .catch((error: unknown) => (error instanceof UnavailableError ? undefined : Promise.reject(error)));
  return found?.endReason === "MatchEnded" ? [410, { error: "the match was ended" }] : findServer(matchId, servers);
}

async function serveMatch(route: string, matchId: string, servers: string[]): Promise<Reply> {
  const match = { fleet: FLEET, matchId };
  // A confirmation that names its server stops at the first cluster that has it.
  if (route === "POST /confirm") return stadion.confirm({ ...match, name: servers[0] }).then(() => [200, {}]);
  if (route === "POST /end") return [200, { result: await stadion.endMatch(match) }];
  if (route === "POST /replace") return replace(matchId, servers);
  const { state, name, address, port, endReason } = await stadion.getMatch(match);
  if (state === "Ended") return [410, { error: `the match has ended: ${endReason}` }];
  return [200, { match: matchId, server: name, address, port }];
}

const listener = createServer((request, response) => {
  const url = URL.parse(request.url ?? "", "http://localhost");
  const route = `${request.method} ${url?.pathname}`;
  if (route === "POST /join") {
    const player = url?.searchParams.get("player") ?? "";
    if (/^[\w-]{1,32}$/.test(player)) return join(response, player);
    return respond(response, [400, { error: "player must be 1 to 32 letters, digits, _ or -" }]);
  }
  if (route === "GET /matches") return respond(response, browse());
  if (!/^POST \/(confirm|rejoin|replace|end)$/.test(route))
    return respond(response, [404, { error: "use POST /join, /confirm, /rejoin, /replace or /end, or GET /matches" }]);
  const [matchId, servers = []] = [url?.searchParams.get("match"), url?.searchParams.getAll("server")];
  if (!matchId) return respond(response, [400, { error: "match is required" }]);
  return respond(response, serveMatch(route, matchId, servers));
});

listener.listen(Number(PORT), "127.0.0.1", () => {
  console.log(`listening on http://127.0.0.1:${(listener.address() as AddressInfo).port}`);
});
