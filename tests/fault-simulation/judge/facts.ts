/** Questions about a history that several rules ask. */
import { between, type Entry, type EntryOf, type History, type Part, select } from "./history.ts";
import { type HostedMatch, hostedMatches, writesOf } from "./hosted-match.ts";

/** Longer than a watch lags in a healthy cluster. */
export const LAG_MS = 3000;

/** The capacity of the list `players`. */
export const SEATS = 6;

/** How long each part may take to recover after a fault. */
const RECOVERY_MS: Readonly<Record<Part, number>> = {
  backend: 1000,
  network: 5000,
  allocator: 5000,
  controller: 10_000,
  sidecar: 10_000,
};

export const isEnding = (state: string): boolean => ["Shutdown", "Unhealthy", "Error", "Deleted"].includes(state);

/** A region, or a server and its region. With neither, any region. */
interface Place {
  readonly region?: string | undefined;
  readonly server?: string | undefined;
}

/** Indexes a history, so that a rule reads only the entries of one match or server. */
export class Facts {
  readonly history: History;
  readonly maxAllocatedMs: number;
  readonly guests: readonly EntryOf<"requested">[];
  readonly #requests: readonly EntryOf<"requested">[];
  readonly #parties = new Map<HostedMatch, readonly string[]>();
  readonly #hosted = new Map<string | undefined, HostedMatch[]>();
  readonly #byMatch: Map<string | undefined, Entry[]>;
  readonly #byServer: Map<string | undefined, Entry[]>;
  readonly #faults: readonly EntryOf<"fault">[];

  constructor(history: History) {
    this.history = history;
    this.maxAllocatedMs = select(history, "operated").find((each) => each.maxAllocatedMs)?.maxAllocatedMs ?? Infinity;
    this.#requests = select(history, "requested");
    this.guests = select(this.#requests, "requested", { kind: "guests" });
    this.#byMatch = Map.groupBy(history, ({ match }) => match);
    this.#byServer = Map.groupBy(history, ({ server }) => server);
    this.#faults = select(history, "fault", { server: undefined });
  }

  get servers(): string[] {
    return [...this.#byServer.keys()].filter((server) => server !== undefined);
  }

  ofMatch(match: string | undefined): History {
    return (match && this.#byMatch.get(match)) || [];
  }

  ofServer(server: string | undefined, until = Number.POSITIVE_INFINITY): History {
    return between((server && this.#byServer.get(server)) || [], Number.NEGATIVE_INFINITY, until);
  }

  request(match: string | undefined): EntryOf<"requested"> | undefined {
    return select(this.ofMatch(match), "requested")[0];
  }

  /** The server's last change of state up to that time. */
  stateAt(server: string | undefined, at: number): EntryOf<"became"> | undefined {
    return select(this.ofServer(server, at), "became").at(-1);
  }

  /** The server's stored versions up to that time. */
  versions(server: string | undefined, until?: number): EntryOf<"stored">[] {
    return select(this.ofServer(server, until), "stored");
  }

  /** The server's matches, in their order. */
  hosted(server: string | undefined): readonly HostedMatch[] {
    return this.#hosted.getOrInsertComputed(server, () =>
      hostedMatches(this.versions(server), (at) => this.hasLostData(server, at, at)),
    );
  }

  /** The parties that allocations have put in the match, in their order. Guests are not among them. */
  partiesOf(match: HostedMatch): readonly string[] {
    return this.#parties.getOrInsertComputed(match, () => [
      ...new Set(writesOf(match).flatMap(({ old, next }) => this.#partiesIn(old, next))),
    ]);
  }

  #partiesIn(old: EntryOf<"stored"> | undefined, next: EntryOf<"stored">): string[] {
    const isNew = next.request !== old?.request || (next.by === "allocator" && old?.state !== "Allocated");
    // A merged write names only its last request, but has the seats of all.
    const added = next.seats.filter((seat) => !old?.seats.includes(seat));
    const seated = this.#requests.filter(
      ({ kind, seats }) => kind !== "guests" && seats?.every((seat) => added.includes(seat)),
    );
    return [...seated.map(({ match }) => match), ...(isNew && next.request ? [next.request] : [])];
  }

  regionOf(server: string | undefined): string | undefined {
    return select(this.ofServer(server), "became")[0]?.region;
  }

  /** The faults that may have impaired one of these parts, in that place and period. */
  faults(parts: readonly Part[], place: Place, from: number, to: number): EntryOf<"fault">[] {
    const { server, region = this.regionOf(server) } = place;
    return this.#faults.filter(
      ({ at, until = at, impairs = [], sidecarOf = server, region: where }) =>
        at <= to &&
        (!where || where === (region ?? where)) &&
        sidecarOf === (server ?? sidecarOf) &&
        impairs.some((part) => parts.includes(part) && until + RECOVERY_MS[part] >= from),
    );
  }

  isImpaired(parts: readonly Part[], place: Place, from: number, to: number): boolean {
    return this.faults(parts, place, from, to).length > 0;
  }

  /** Whether the server's region was recovering from a restore in this period. */
  hasLostData(server: string | undefined, from: number, to: number): boolean {
    return this.faults(["allocator", "sidecar"], { server }, from, to).some(({ losesData }) => losesData);
  }

  /** Whether the server's game crashed, froze or was otherwise lost. A process that started by `from` has a clean record. */
  hasFailed(server: string, from: number, to: number): boolean {
    const startedAt = select(this.ofServer(server, from), "started").at(-1)?.at ?? Number.NEGATIVE_INFINITY;
    return select(this.ofServer(server, to), "fault").some(({ at, losesData }) => losesData || at >= startedAt);
  }

  /** Whether the server had the state throughout this period, and long enough before for every cache to show it. */
  wasAvailable(server: string, from: number, to: number, wanted = "Ready"): boolean {
    const last = this.stateAt(server, to);
    if (last?.state !== wanted || last.at >= from - LAG_MS || this.hasFailed(server, to, to)) return false;
    // A repeated Ready() passes through RequestReady.
    const recent = this.versions(server, to).slice(Math.max(0, this.versions(server, from - LAG_MS).length - 1));
    return recent.every(({ state }) => state === wanted);
  }

  /** Where the match's players were throughout this period, if its server stayed Allocated. */
  playing(match: string, from: number, to: number): EntryOf<"joined"> | undefined {
    const last = this.ofMatch(match).findLast(
      ({ type, at }) => at < to && ["joined", "finished", "cut"].includes(type),
    );
    if (last?.type !== "joined" || last.at > from) return undefined;
    const state = this.stateAt(last.server, to);
    return !state || (state.state === "Allocated" && state.at <= last.at) ? last : undefined;
  }
}
