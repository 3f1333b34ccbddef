/** Among separate clusters, finds the one that runs the match which a request names, and keeps the call there. */
import type { Endpoint } from "./endpoint.ts";
import type { Plan } from "./request.ts";
import { TransportError } from "./transport.ts";

const LOOKUP_MS = 500;
const PAUSE_MS = 10_000;
/** A longer outage may have taken the game with it, so the players then get another. */
const BRIEF_OUTAGE_MS = 2000;
const NOT_RUNNING = -1;
/** Each replacement adds this to a server's generation. */
export const REPLACEMENT = 2;

export class Home {
  /** Gets the first attempt. */
  endpoint: Endpoint | undefined;
  /** Until then, a failure there does not send the call to another cluster. */
  staysUntil = 0;
  /** A server in these clusters may have players, so a failover must not make it count as leaked. */
  readonly doubts = new Set<Endpoint>();

  /** `last` gave this process the match's server. */
  async find(
    endpoints: readonly Endpoint[],
    last: Endpoint | undefined,
    { lookup, replaces }: Plan,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    // A call with less time needs it all for the allocation.
    if (!lookup || endpoints.length < 2 || timeoutMs < 4 * LOOKUP_MS) return;
    signal?.throwIfAborted();
    const outageEnd = performance.now() + Math.min(BRIEF_OUTAGE_MS, timeoutMs / 3);
    const body = JSON.stringify({ ...lookup, forwarded: { cacheOnly: true } });
    const found = await Promise.all(endpoints.map((each) => this.#generationAt(each, body, signal)));
    const highest = Math.max(...found.map((each) => each ?? NOT_RUNNING));
    if (last && found[endpoints.indexOf(last)] === undefined && highest < REPLACEMENT) {
      this.endpoint = last;
      this.staysUntil = outageEnd;
      this.doubts.add(last);
    } else if (highest !== NOT_RUNNING) {
      this.endpoint = endpoints[found.indexOf(highest)];
      // A lower generation is a server that the request replaces.
      if (highest >= REPLACEMENT * replaces.length) this.staysUntil = Number.POSITIVE_INFINITY;
    }
  }

  /** Undefined if the cluster does not say. */
  async #generationAt(endpoint: Endpoint, body: string, signal: AbortSignal | undefined): Promise<number | undefined> {
    if (endpoint.hasKeys && !endpoint.hasGenerations) return NOT_RUNNING;
    const started = performance.now();
    let isCut = false;
    // A missed match would get a second server, so a quick failure is tried once more.
    for (const limitMs of [LOOKUP_MS, LOOKUP_MS / 2]) {
      if (started < endpoint.lookupsResumeAt || (endpoint.lookupsResumeAt > 0 && endpoint.isDown)) break;
      const outcome = await endpoint.send({ path: "/matches/resolve", body, limitMs, signal });
      signal?.throwIfAborted();
      if (!(outcome instanceof TransportError) && outcome.status < 500 && outcome.status !== 429) {
        endpoint.lookupsResumeAt = 0;
        return outcome.body?.state === "Running" ? (outcome.body.generation ?? 0) : NOT_RUNNING;
      }
      isCut = outcome instanceof TransportError && outcome.isCut;
      if (performance.now() - started >= LOOKUP_MS / 2) endpoint.lookupsResumeAt = started + PAUSE_MS;
    }
    // A cluster that takes requests and loses its responses is the one that leaks servers.
    if (!isCut) this.doubts.add(endpoint);
    return undefined;
  }
}
