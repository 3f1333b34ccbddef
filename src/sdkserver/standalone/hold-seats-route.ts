/** `POST /seats?list=NAME&value=V&holdSeconds=N`: stands in for an allocation that holds seats, which no SDK call can make. */
import { appendListValues } from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { MAX_HOLD_SECONDS } from "#api/allocation/limits.ts";
import type { Page } from "#net/grpc/rest.ts";
import { seatClauses, withRequestedHolds } from "#rules/allocation/hold-seats.ts";
import { transition } from "#rules/match/transition.ts";
import type { Clock } from "#runtime/clock.ts";
import type { LocalGameServer } from "./local-game-server.ts";

export const holdSeatsRoute =
  (world: LocalGameServer, clock: Clock): Page =>
  (request, response) => {
    const url = URL.parse(request.url ?? "", "http://localhost");
    if (request.method !== "POST" || url?.pathname !== "/seats") return false;
    const outcome = decideHold(world.current, url.searchParams, clock.now());
    const isRefused = "message" in outcome;
    if (!isRefused) world.replace(outcome);
    response
      .writeHead(isRefused ? outcome.code : 200, { "content-type": "application/json" })
      .end(JSON.stringify(isRefused ? { message: outcome.message } : {}));
    return true;
  };

function decideHold(
  server: GameServer,
  query: URLSearchParams,
  now: number,
): GameServer | { readonly code: number; readonly message: string } {
  const [name, addValues, seconds] = [query.get("list"), query.getAll("value"), query.get("holdSeconds")];
  const holdSeconds = Number(seconds);
  if (!name || addValues.length === 0) return { code: 400, message: "list and at least one value are required" };
  if (!Number.isInteger(holdSeconds) || holdSeconds < 1 || holdSeconds > MAX_HOLD_SECONDS)
    return { code: 400, message: `holdSeconds must be a whole number from 1 to ${MAX_HOLD_SECONDS}, got ${seconds}` };
  const spec = { lists: { [name]: { addValues, holdSeconds } } };
  const failed = seatClauses(spec).find(({ matches }) => !matches(server));
  if (failed) return { code: 409, message: `the server does not meet this condition: ${failed.clause}` };
  const held = withRequestedHolds(server, appendListValues(server, name, addValues).gameServer, spec);
  return transition(held, { type: "Allocate", request: spec, now });
}
