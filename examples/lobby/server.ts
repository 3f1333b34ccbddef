/**
 * A matchmaker for the lobby game. `POST /join?size=3` seats a party in a public lobby, and responds with the server and a ticket
 * for each player. These parameters change the request:
 *
 *     world=NAME    opens or joins a named world
 *     code=NAME     only joins it
 *     region=NAME   chooses the region
 *     ticket=VALUE  replaces `size` for players who return, once for each
 *     from=SERVER   names the lobby that they return to
 *     lost=SERVER   avoids a server that no longer responds
 */
import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import {
  type AllocateRequest,
  type Allocation,
  AllocatorClient,
  AllocatorError,
  InvalidRequestError,
  NoServerError,
  type Selector,
  UnavailableError,
} from "../../clients/node/src/index.ts";

type Query = Partial<Record<"world" | "code" | "region" | "ticket" | "from" | "lost", string>>;

const { ALLOCATOR_URL = "http://127.0.0.1:8743", ALLOCATOR_TOKEN, ALLOCATOR_CA_FILE } = process.env;
const { PORT = "8002", HOLD_SECONDS = "60", MULTI_CLUSTER } = process.env;
const stadion = new AllocatorClient({
  url: ALLOCATOR_URL.split(","),
  token: ALLOCATOR_TOKEN,
  caFile: ALLOCATOR_CA_FILE,
});

const RUNNING: Selector = { gameServerState: "Allocated" };
const NEW: Selector = { gameServerState: "Ready" };

function destination({ world, code }: Query): AllocateRequest {
  if (code !== undefined) return { world: code, selectors: [RUNNING] };
  if (world !== undefined) return { world, waitSeconds: 5 };
  // A lobby that is running, or a new one. Named worlds do not match.
  return { selectors: [RUNNING, NEW], waitSeconds: 5 };
}

/** This is a call of its own, because with a fallback the first region to be asked could seat the player. */
async function rejoin(request: AllocateRequest, { world, code, ticket, from }: Query): Promise<Allocation | undefined> {
  if (!ticket || (world ?? code) !== undefined) return undefined;
  // After a failover or a freeze, a second server can list the ticket.
  const matchLabels = from ? { "agones.dev/sdk-name": from } : undefined;
  const selectors: Selector[] = [{ ...RUNNING, matchLabels, lists: { players: { containsValue: ticket } } }];
  // The game deletes the ticket once it has seen the disconnect.
  if (from) selectors.push({ ...RUNNING, matchLabels });
  return stadion.allocate({ ...request, selectors }).catch((error: unknown) => {
    if (error instanceof NoServerError || error instanceof UnavailableError) return undefined;
    throw error;
  });
}

async function join(tickets: readonly string[], query: Query): Promise<object> {
  const request = {
    fleet: "lobby",
    multiCluster: MULTI_CLUSTER === "true",
    region: query.region,
    replaces: query.lost,
    seats: { players: tickets, holdSeconds: Number(HOLD_SECONDS) },
  };
  const { name, region, address, port } =
    (await rejoin(request, query)) ?? (await stadion.allocate({ ...request, ...destination(query) }));
  // The rest of the result has the other players' tickets.
  return { name, region, address, port, tickets };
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
