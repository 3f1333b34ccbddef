/** A backend that stores the results that it gets, and closes each when `endedMatches` reports its end. */
import type { Allocation, EndedMatch, Match, MatchName } from "../../../clients/node/src/index.ts";
import type { Dice } from "../timeline.ts";
import { type Backend, backendOf } from "./backend.ts";
import type { Context } from "./context.ts";
import { callerRegion, urlOf } from "./http.ts";

/** Longer than a client avoids an endpoint that was down. */
const LAST_ENDS_MS = 60_000;
const LONGEST_RESTART_MS = 20_000;
/** A watch's lag is exponentially distributed. It exceeds this multiple of its mean once in 3,000 events. */
const LONGEST_LAG = 8;

interface Row {
  readonly match: string;
  readonly result: MatchName;
}

const keyOf = ({ matchUid, matchId = "" }: MatchName): string => `${matchUid} ${matchId}`;

export class Follower {
  readonly #context: Context;
  readonly #regions: Backend["regions"];
  readonly #dice: Dice;
  /** Its database, which outlasts its process. */
  readonly #open = new Map<string, Row>();
  #process = new AbortController();

  constructor(context: Context, regions: Backend["regions"]) {
    this.#context = context;
    this.#regions = regions;
    this.#dice = context.dice("follower");
    this.#start();
    if (context.has("backend-restarts")) context.during("backend restarts", 25_000, () => this.#restart());
  }

  follow(match: string, result: Allocation | Match): void {
    const { has, record, clusters, home, oneWayMs } = this.#context;
    if (this.#open.has(keyOf(result))) return;
    this.#open.set(keyOf(result), { match, result: JSON.parse(JSON.stringify(result)) });
    const via = clusters.keys().find((region) => urlOf(region) === result.endpoint) ?? "";
    const isForwarded = ![via, ""].includes(result.region);
    const hops = Number(via !== this.#regions[0]) + Number(isForwarded);
    record({
      type: "followed",
      match,
      server: result.name,
      uid: result.matchUid ?? "",
      via,
      // A check that is under way misses the end, and a new connection takes three round trips.
      transitMs: Math.round(LONGEST_LAG * home.settings.watchLagMs + 10 * hops * oneWayMs),
      isUnreadable: isForwarded && has("default-permissions"),
    });
  }

  /** Waits for the ends that are still to come. */
  async stop(): Promise<void> {
    await this.#context.waitUntil(LAST_ENDS_MS, () => this.#open.size === 0);
    this.#process.abort();
  }

  #start(): void {
    this.#process = new AbortController();
    const { signal } = this.#process;
    const { client } = backendOf("follower", this.#regions);
    const open = (): MatchName[] => [...this.#open.values()].map(({ result }) => result);
    const loop = async (): Promise<void> => {
      try {
        for await (const end of client.endedMatches(open, { signal, onError: () => {} })) this.#close(end, signal);
      } catch (error) {
        if (!signal.aborted) throw error;
      }
    };
    this.#context.home.supervise("the follower", callerRegion.run(this.#regions[0], loop));
  }

  #restart(): void {
    const { timeline, record } = this.#context;
    if (this.#process.signal.aborted) return;
    const downMs = this.#dice.between(0, LONGEST_RESTART_MS);
    record({ type: "fault", fault: "backend-restarts", impairs: ["backend"], until: timeline.now + downMs });
    this.#process.abort();
    timeline.after(downMs, () => this.#start());
  }

  /** The database's write sometimes takes several rounds, and is lost if the process stops first. */
  #close(end: EndedMatch, stopped: AbortSignal): void {
    const { timeline, record } = this.#context;
    const { name: server, matchUid: uid, outcome, endCause: reason } = end;
    const row = this.#open.get(keyOf(end));
    record({ type: "told", match: row?.match, server, uid, outcome, reason });
    timeline.after(this.#dice.chance(0.1) ? 1200 : 5, () => {
      if (!stopped.aborted && this.#open.get(keyOf(end)) === row) this.#open.delete(keyOf(end));
    });
  }
}
