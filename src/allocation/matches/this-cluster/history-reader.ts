import { MATCHHISTORIES, type StoredEnd } from "#api/endings/history.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import type { EndedMatch, Query } from "#rules/match/decide-match.ts";
import { endInHistory, entriesOf } from "#rules/match/history.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";

/** How long a list is kept, for the ends that it has. */
const KEEP_MS = 60_000;
/** A list that lacks an end is repeated after this time, or after ten times as long as it took. */
const MIN_REPEAT_MS = 1000;
const TIMEOUT_MS = 8000;

interface Listing {
  /** By the server's name. */
  readonly entries: Promise<ReadonlyMap<string, readonly StoredEnd[]>>;
  /** A monotonic time. */
  repeatAt: number;
}

/** Finds ends that this replica has not seen, which is mostly after its start. It has no watch, and keeps nothing while nobody asks. */
export class HistoryReader {
  readonly #client: Pick<Reader, "list">;
  readonly #clock: Clock;
  readonly #listings = new Map<string, Listing>();

  constructor(client: Pick<Reader, "list">, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  /** Rejects if the history cannot be read now, so that the caller does not close its match as `Unknown`. */
  async find(query: Query): Promise<EndedMatch | undefined> {
    const { namespace, gameServerName } = query;
    const findIn = async ({ entries }: Listing) => endInHistory((await entries).get(gameServerName) ?? [], query);
    const known = this.#listings.get(namespace);
    const found = known && (await findIn(known).catch(() => undefined));
    if (found) return found;
    const latest = this.#listings.get(namespace);
    return findIn(latest && this.#clock.monotonic() < latest.repeatAt ? latest : this.#list(namespace));
  }

  #list(namespace: string): Listing {
    const [clock, started] = [this.#clock, this.#clock.monotonic()];
    const entries = Deadline.after(clock, TIMEOUT_MS)
      .run(undefined, (signal) => listAll(this.#client, MATCHHISTORIES, { namespace, limit: 200, signal }))
      .catch((error: unknown) => {
        // Agones' roles may not read the history, and its CRD may be missing.
        if (!isForbidden(error) && !isNotFound(error)) throw error;
        return { items: [] };
      })
      .then(({ items }) => Map.groupBy(entriesOf(items), ({ server }) => server));
    const listing = { entries, repeatAt: Number.POSITIVE_INFINITY };
    const keep = (repeatMs: number): void => {
      listing.repeatAt = clock.monotonic() + Math.max(MIN_REPEAT_MS, repeatMs);
      clock.after(KEEP_MS, () => this.#listings.get(namespace) === listing && this.#listings.delete(namespace));
    };
    entries.then(
      () => keep(10 * (clock.monotonic() - started)),
      () => keep(0),
    );
    this.#listings.set(namespace, listing);
    return listing;
  }
}
