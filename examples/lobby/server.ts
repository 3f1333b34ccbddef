/**
 * A matchmaker for the lobby game. `POST /join?size=3` seats a party in a public lobby, and responds with the server and a ticket
 * for each player. These parameters change the request:
 *
 *     world=NAME    opens or joins a named world
 *     code=NAME     only joins it
 *     region=NAME   chooses the region
 *     ticket=VALUE  replaces `size` for players who have tickets, once for each
 *     from=SERVER   with match=UID, names the lobby or world that they return to
 *     lost=SERVER   avoids a server that no longer responds
 */
import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import {
  type AllocateRequest,
  AllocatorClient,
  AllocatorError,
  InvalidRequestError,
  type Match,
  MatchNotFoundError,
  NoServerError,
  type Seats,
  ServerEndedError,
  UnavailableError,
} from "../../clients/node/src/index.ts";

type Query = Partial<Record<"world" | "code" | "region" | "from" | "match" | "lost", string>>;

const { ALLOCATOR_URL = "http://127.0.0.1:8743", ALLOCATOR_TOKEN, ALLOCATOR_CA_FILE } = process.env;
const { PORT = "8002", HOLD_SECONDS = "60", MULTI_CLUSTER } = process.env;
const stadion = new AllocatorClient({
  url: ALLOCATOR_URL.split(","),
  token: ALLOCATOR_TOKEN,
  caFile: ALLOCATOR_CA_FILE,
});

function destination({ world, code }: Query): AllocateRequest {
  if (code !== undefined) return { world: code, selectors: [{ gameServerState: "Allocated" }], waitSeconds: 0 };
  if (world !== undefined) return { world };
  // A lobby that is running, or a new one. Named worlds do not match.
  return { selectors: [{ gameServerState: "Allocated" }, { gameServerState: "Ready" }] };
}

/** Undefined if the players need another lobby. The match UID keeps them out of whatever the server hosts next. */
async function rejoin({ from, match, lost, world, code }: Query, seats: Seats): Promise<Match | undefined> {
  if (!from || from === lost) return undefined;
  const name = { fleet: "lobby", name: from, matchUid: match || undefined, world: code ?? world };
  return stadion.joinMatch(name, seats).catch((error: unknown) => {
    const refusals = [NoServerError, ServerEndedError, MatchNotFoundError, UnavailableError];
    const isOlderCluster = error instanceof InvalidRequestError && error.reason === "BAD_POLICY";
    if (isOlderCluster || refusals.some((kind) => error instanceof kind)) return undefined;
    throw error;
  });
}

async function join(tickets: readonly string[], query: Query): Promise<object> {
  const seats = { players: tickets, holdSeconds: Number(HOLD_SECONDS) };
  const where = { fleet: "lobby", region: query.region };
  const request = { ...where, seats, multiCluster: MULTI_CLUSTER === "true", replaces: query.lost, waitSeconds: 5 };
  // Only an allocation can avoid a lost server.
  const { name, matchUid, region, address, port } =
    query.code === undefined || query.lost !== undefined
      ? ((await rejoin(query, seats)) ?? (await stadion.allocate({ ...request, ...destination(query) })))
      : await stadion.joinMatch({ ...where, world: query.code }, seats);
  // The rest of the result has the other players' tickets.
  return { name, match: matchUid, region, address, port, tickets };
}

const server = createServer(async (request, response) => {
  const respond = (status: number, body: object): void =>
    void response.writeHead(status, { "Content-Type": "application/json" }).end(`${JSON.stringify(body)}\n`);
  const url = URL.parse(request.url ?? "", "http://localhost");
  if (request.method !== "POST" || url?.pathname !== "/join")
    return respond(404, { error: "use POST /join?size=N&world=NAME" });
  const size = url.searchParams.get("size") ?? "1";
  if (!/^[1-4]$/.test(size)) return respond(400, { error: "size must be from 1 to 4" });
  const returning = url.searchParams.getAll("ticket");
  const tickets = returning.length > 0 ? returning : Array.from({ length: Number(size) }, () => randomUUID());
  try {
    respond(200, await join(tickets, Object.fromEntries(url.searchParams)));
  } catch (error) {
    if (!(error instanceof AllocatorError)) throw error;
    respond(error instanceof InvalidRequestError ? 400 : 503, { error: error.message, reason: error.reason });
  }
});

server.listen(Number(PORT), "127.0.0.1", () => {
  console.log(`listening on http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});
