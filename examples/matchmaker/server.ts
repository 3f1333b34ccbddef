/**
 * A matchmaker that pairs players in arrival order. docs/guides/matchmaking.md walks through it.
 * It prints each match that it closes, and whether the players get a refund. Replicas share the SQLite file in DATABASE.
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
  type Allocation,
  AllocatorClient,
  type Match,
  MatchNotFoundError,
  NoServerError,
  ServerEndedError,
} from "../../clients/node/src/index.ts";
import { Store, type Stored } from "./store.ts";

const { ALLOCATOR_URL = "http://127.0.0.1:8743", TOKEN_FILE, CA_FILE, FLEET = "duel", PORT = "8001" } = process.env;
/** After a match has lost its server, its players have GRACE_SECONDS to ask for another. */
const { DATABASE = ":memory:", GRACE_SECONDS = "15" } = process.env;
const PLAYERS_PER_MATCH = 2;
/** Longer than an allocation can take. */
const REPLACEMENT_MS = 45_000;

type Reply = readonly [status: number, body: object];

const stadion = new AllocatorClient({ url: ALLOCATOR_URL.split(","), tokenFile: TOKEN_FILE, caFile: CA_FILE });
const store = new Store(DATABASE);
let lobby = new Map<ServerResponse, string>();

const UNKNOWN: Reply = [404, { error: "no match has that ID" }];

const directTo = ({ matchId, name, address, port }: Stored | Match, players?: string[]): Reply => [
  200,
  { match: matchId, players, server: name, address, port },
];

function findServer(matchId: string, replaces: string[]): Promise<Allocation> {
  return stadion.allocate({
    fleet: FLEET,
    matchId,
    replaces,
    // If the fleet is empty, the autoscaler starts a server for this request.
    waitSeconds: 20,
    // If no player arrives, nobody confirms the match and the server is replaced.
    claimTimeoutSeconds: 60,
  });
}

async function start(players: string[]): Promise<Reply> {
  const server = await findServer(randomUUID(), []);
  store.add(server);
  return directTo(server, players);
}

/** The client has already retried whatever was worth it. */
function explain(error: unknown): Reply {
  if (error instanceof NoServerError) return [503, { error: "all game servers are busy" }];
  if (error instanceof ServerEndedError) return [410, { error: "the game server has ended" }];
  if (error instanceof MatchNotFoundError) return UNKNOWN;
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
  const reply = start([...lobby.values()]).catch(explain);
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

/** Players only ever get the stored server, and only until the match is over. A report is final, so accept it only from a source that you trust. */
async function replace(lost: Stored, matchId: string, servers: string[]): Promise<Reply> {
  if (servers.includes(lost.name) && store.keep(lost, REPLACEMENT_MS))
    store.swap(lost, await findServer(matchId, servers));
  const current = store.get(matchId);
  return current && !current.isOver ? directTo(current.result) : [410, { error: "the match is over" }];
}

async function serveMatch(route: string, matchId: string, servers: string[]): Promise<Reply> {
  const match = { fleet: FLEET, matchId };
  const stored = store.get(matchId)?.result;
  if (route === "POST /replace") return stored ? replace(stored, matchId, servers) : UNKNOWN;
  // A confirmation that names its server stops at the first cluster that has it.
  if (route === "POST /confirm") return stadion.confirm({ ...match, name: servers[0] }).then(() => [200, {}]);
  if (route === "POST /end") {
    // The outcome comes from the loop below, so a match that had crashed keeps its refund.
    store.stop(matchId);
    // A stored result needs only its own region.
    const result = await stadion.endMatch(stored ?? match);
    // The ID also reaches the servers that were replaced, and one that is being allocated.
    if (stored) stadion.endMatch(match).catch((error: Error) => console.error(error.message));
    return [200, { result }];
  }
  // A stored result is safer than an ID, which can have a second server after a failover.
  const found = await stadion.getMatch(stored ?? match);
  return found.state === "Ended"
    ? [410, { error: `the match has ended: ${found.endReason}` }]
    : directTo(stored ?? found);
}

/** An end repeats until its match is closed, so a restart loses none. */
async function closeEndedMatches(): Promise<void> {
  for await (const end of stadion.endedMatches(() => store.openMatches())) {
    const graceMs = end.outcome === "Completed" ? 0 : Number(GRACE_SECONDS) * 1000;
    // An unknown outcome is usually a normal end.
    const refund = end.outcome !== "Completed" && end.outcome !== "Unknown";
    if (store.close(end, graceMs)) console.log(`match ${end.matchId}: ${end.outcome}${refund ? ", refunded" : ""}`);
  }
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
// It fails if the token lacks the permission `read`. Players can still be matched then.
closeEndedMatches().catch(console.error);
