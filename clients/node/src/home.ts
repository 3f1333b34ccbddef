/** Among separate clusters, finds the one that runs the match which a request names, and keeps the call there. */
import type { Endpoint } from "./endpoint.ts";
import type { Plan } from "./request.ts";
import type { Body } from "./response.ts";
import { TransportError } from "./transport.ts";

/** Enough for a new TLS connection with a round-trip time of 350 ms. */
const LOOKUP_MS = 1500;
const MIN_LOOKUP_MS = 500;
/** A lookup takes more than a quarter of the timeout only if this much is left for the allocation. */
const RESERVE_MS = 2500;
const QUICK_MS = 250;
const MAX_PAUSE_MS = 10_000;
/** A longer outage may have taken the game with it, so the players then get another. */
const BRIEF_OUTAGE_MS = 2000;
const NOT_RUNNING = -1;
/** Each replacement adds this to a server's generation. */
export const REPLACEMENT = 2;

const generationOf = (body: Body | undefined): number =>
  body?.state === "Running" ? (body.generation ?? 0) : NOT_RUNNING;

const startOf = (body: Body | undefined): number => Date.parse(body?.startedAt ?? "") || 0;

export class Home {
  /** Gets the first attempt. */
  endpoint: Endpoint | undefined;
  /** Until then, a failure there does not send the call to another cluster. */
  staysUntil = 0;
  /** These clusters would offer a server that no longer counts. */
  superseded: readonly Endpoint[] = [];

  /** `last` gave this process the match's server. */
  async find(
    endpoints: readonly Endpoint[],
    last: Endpoint | undefined,
    { lookup, replaces }: Plan,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const limitMs = Math.min(LOOKUP_MS, Math.max(timeoutMs / 4, timeoutMs - RESERVE_MS));
    // A call with less time needs it all for the allocation.
    if (!lookup || endpoints.length < 2 || limitMs < MIN_LOOKUP_MS) return;
    signal?.throwIfAborted();
    const outageEnd = performance.now() + Math.min(BRIEF_OUTAGE_MS, timeoutMs / 3);
    const body = JSON.stringify({ ...lookup, forwarded: { cacheOnly: true } });
    const found = await Promise.all(endpoints.map((each) => lookUp(each, body, limitMs, signal)));
    const [best] = [...found].sort((a, b) => generationOf(b) - generationOf(a) || startOf(b) - startOf(a));
    const highest = generationOf(best);
    if (last && !found[endpoints.indexOf(last)] && highest < REPLACEMENT) {
      this.endpoint = last;
      this.staysUntil = outageEnd;
    } else if (replaces.includes(best?.gameServerName ?? "")) {
      // Concurrent replacements agree only within a cluster.
      this.endpoint = endpoints[found.indexOf(best)];
    } else if (highest !== NOT_RUNNING) {
      this.endpoint = endpoints[found.indexOf(best)];
      // A replacement does not wait for a server that may only have leaked.
      const followsLost = best?.servers?.some(({ gameServerName = "" }) => replaces.includes(gameServerName));
      if (replaces.length === 0 || highest > 0 || followsLost) this.staysUntil = Number.POSITIVE_INFINITY;
      this.superseded = endpoints.filter((_, at) => ![NOT_RUNNING, highest].includes(generationOf(found[at])));
    }
  }
}

/** Undefined if the cluster does not say. */
async function lookUp(
  endpoint: Endpoint,
  body: string,
  limitMs: number,
  signal: AbortSignal | undefined,
): Promise<Body | undefined> {
  const started = performance.now();
  if (endpoint.lookupPause && (started < endpoint.lookupPause.until || endpoint.isDown)) return undefined;
  const elapsedMs = (): number => performance.now() - started;
  // A missed match would get a second server, so a failure is tried once more.
  for (let tries = 0; tries < 2 && elapsedMs() < limitMs - QUICK_MS; tries++) {
    const outcome = await endpoint.send({ path: "/matches/resolve", body, limitMs: limitMs - elapsedMs(), signal });
    signal?.throwIfAborted();
    if (!(outcome instanceof TransportError) && outcome.status < 500 && outcome.status !== 429) {
      endpoint.lookupPause = undefined;
      return outcome.body ?? {};
    }
  }
  if (elapsedMs() < QUICK_MS) return undefined;
  // The pause grows with the silence, so that one lost request causes none.
  const since = endpoint.lookupPause?.since ?? started;
  endpoint.lookupPause = { since, until: started + Math.min(MAX_PAUSE_MS, 4 * (started - since)) };
  // After a second timeout, checks in the background take over, so that no more players wait.
  if (Math.min(started - since, elapsedMs()) > LOOKUP_MS - QUICK_MS) endpoint.markDown(started);
  return undefined;
}
