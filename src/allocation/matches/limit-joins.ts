/** Bounds the joins that a process holds, so that no fleet or namespace can take all of the room. */
import { DEFAULT_MAX_API_WAITS, MAX_WAITING_REQUESTS } from "#api/allocation/limits.ts";
import { currentLimit, type Limit, SharedLimit } from "../admit/request-limits.ts";
import { overloaded, Refusal } from "../failure.ts";
import type { Handler } from "./service.ts";
import { checkRequest } from "./validate.ts";

/** Any join may have to wait for a load, so the limits are those of requests with `loadSeconds`. */
export function limitJoins(
  join: Handler<"joinMatch">,
  { maxApiWaits = DEFAULT_MAX_API_WAITS }: { readonly maxApiWaits?: Limit | undefined },
): Handler<"joinMatch"> {
  const direct = new SharedLimit(MAX_WAITING_REQUESTS);
  const inApiServer = new SharedLimit(() => Math.ceil(currentLimit(maxApiWaits) / 2));
  return async (request, call) => {
    checkRequest(request);
    const limit = call.caller.holdsApiSlot ? inApiServer : direct;
    const release = limit.take(request.namespace, `${request.namespace}/${request.fleet}`);
    if (!release) throw new Refusal(overloaded(`concurrent joins: this replica holds at most ${limit.max}`));
    return join(request, call).finally(release);
  };
}
