/** Questions about a history that several rules ask. */
import { between, type Entry, type EntryOf, type History, select } from "./history.ts";

/** A request can hang for 30 s after a fault, and a cluster that has failed is then avoided for up to 30 s. */
const AFTERMATH_MS = 60_000;

/** Indexes a history, so that a rule reads only the entries of one match or server. */
export class Facts {
  readonly history: History;
  readonly #byMatch: Map<string | undefined, Entry[]>;
  readonly #byServer: Map<string | undefined, Entry[]>;
  readonly #faults: readonly EntryOf<"fault">[];

  constructor(history: History) {
    this.history = history;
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

  /** The faults of whole clusters that may have had an effect in this period. */
  faults(from: number, to: number): EntryOf<"fault">[] {
    return this.#faults.filter(({ at, until = at }) => at <= to && until + AFTERMATH_MS >= from);
  }

  isDisturbed(from: number, to: number): boolean {
    return this.faults(from, to).length > 0;
  }

  hasLostData(from: number, to: number): boolean {
    return this.faults(from, to).some(({ losesData }) => losesData);
  }

  /** Whether the server's game crashed, froze or was otherwise lost. A process that started by `from` has a clean record. */
  hasFailed(server: string, from: number, to: number): boolean {
    const startedAt = select(this.ofServer(server, from), "started").at(-1)?.at ?? Number.NEGATIVE_INFINITY;
    return select(this.ofServer(server, to), "fault").some(({ at, losesData }) => losesData || at >= startedAt);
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
