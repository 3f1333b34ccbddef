/** Among separate clusters, finds the one that runs the match which a request names. */
import type { Endpoint } from "./endpoint.ts";
import { TransportError } from "./transport.ts";

const LOOKUP_MS = 500;
const PAUSE_MS = 10_000;
/** A call with less time needs it all for the allocation. */
export const MIN_TIME_FOR_LOOKUP_MS = 4 * LOOKUP_MS;

export async function findHome(
  endpoints: readonly Endpoint[],
  match: object,
  signal: AbortSignal | undefined,
): Promise<Endpoint | undefined> {
  const generationAt = async (endpoint: Endpoint): Promise<number> => {
    if (endpoint.isDown || (endpoint.hasKeys && !endpoint.hasGenerations)) return -1;
    const started = performance.now();
    if (started < endpoint.lookupsResumeAt) return -1;
    const send = (limitMs: number) =>
      endpoint.send({ path: "/matches/resolve", body: JSON.stringify(match), limitMs, signal });
    let outcome = await send(LOOKUP_MS);
    // A missed match would get a second server, so a quick failure is tried once more.
    const hasFailed = outcome instanceof TransportError || outcome.status >= 500;
    if (hasFailed && !signal?.aborted && performance.now() - started < LOOKUP_MS / 2)
      outcome = await send(LOOKUP_MS / 2);
    if (!(outcome instanceof TransportError))
      return outcome.body?.state === "Running" ? (outcome.body.generation ?? 0) : -1;
    if (!signal?.aborted) endpoint.lookupsResumeAt = started + PAUSE_MS;
    return -1;
  };
  const others = await Promise.all(endpoints.slice(1).map(generationAt));
  // The first gets the request anyway.
  if (others.every((each) => each < 0)) return undefined;
  const all = [await generationAt(endpoints[0] as Endpoint), ...others];
  return endpoints[all.indexOf(Math.max(...all))];
}
