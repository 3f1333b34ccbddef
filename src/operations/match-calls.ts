/** Calls the match service through the Kubernetes API. */
import { RESPONSE_TIMEOUT_MS } from "#api/allocation/limits.ts";
import { type MatchCallName, matchCallPath } from "#api/allocation/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isNotFound } from "#api/meta/status.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { errorInfoIn } from "./allocation-failure.ts";
import { StadionError } from "./errors.ts";

/** `request` and the response have the fields of the REST API, except that counters are integers. */
export async function callMatches(
  transport: Transport,
  call: MatchCallName,
  { namespace = "default", ...request }: { readonly namespace?: string },
  signal: AbortSignal,
): Promise<JsonObject> {
  const response = (await transport
    .exchange({
      method: "POST",
      path: matchCallPath(namespace, call),
      body: request as JsonObject,
      // A join can wait for a load.
      ...(call === "joinMatch" && { timeoutMs: RESPONSE_TIMEOUT_MS }),
      signal,
    })
    .catch((cause: unknown) => {
      if (!isNotFound(cause) || errorInfoIn(cause)) throw cause;
      const what = call === "joinMatch" ? "join" : "look for";
      throw new StadionError("Refused", `the cluster cannot ${what} matches: upgrade Stadion there`, { cause });
    })) as JsonObject;
  if (call === "getMatch" || call === "joinMatch") return withIntegers(response);
  return call === "listMatches"
    ? { ...response, matches: (response.matches as JsonObject[]).map(withIntegers) }
    : response;
}

function withIntegers(match: JsonObject): JsonObject {
  const counters = Object.entries(match.counters as Record<string, Record<"count" | "capacity", string>>).map(
    ([name, { count, capacity }]) => [name, { count: BigInt(count), capacity: BigInt(capacity) }],
  );
  return { ...match, counters: Object.fromEntries(counters) };
}
