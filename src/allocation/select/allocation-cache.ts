import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { deleteFrom } from "#api/meta/set-map.ts";
import type { Peers } from "#rules/allocation/named-match.ts";
import { ELIGIBILITY, type Eligibility, isTerminatingMatch, REACHABLE } from "#rules/gameserver/eligibility.ts";
import type { CandidateIndex } from "./candidate-index.ts";
import { ListedValues } from "./listed-values.ts";
import { WorldHosts } from "./world-hosts.ts";

/** With the value `true`, several allocations of a server may be committed in one write. */
export const MERGE_ANNOTATION = "stadion.dev/merge-allocations";

export interface Entry {
  /** The newest known version. */
  server: GameServer;
  /** While the server is being written: its state once all requests assigned to it are committed. */
  projected: GameServer | undefined;
  /** The version that is in the index. */
  indexed: GameServer | undefined;
  /** Consecutive writes that failed. */
  failures: number;
  /** Until this monotonic time, other matching servers are preferred. */
  avoidUntil: number;
  /** Attempt marks that the next write removes, because their results are recorded. */
  recorded: Set<string> | undefined;
}

/**
 * The newest version of each server, from the watch or from the engine's own requests, and the only writer of the index.
 * A server that is being written is out of the index, unless it allows merged writes: then its projected state is indexed.
 */
export class AllocationCache {
  readonly index: CandidateIndex;
  readonly eligibilityOf: (server: GameServer) => Eligibility;
  /** Includes servers that are ending, and those whose write for a new world is in flight. */
  readonly hosts = new WorldHosts<Entry>();
  readonly #entries = new Map<string | undefined, Entry>();
  readonly #byNode = new Map<string, Set<Entry>>();
  /** The matches on terminating nodes, also while they are being written. */
  readonly #terminating = new Set<Entry>();
  /** The Ready servers of closed sets, which are in no index. */
  readonly #closed = new Set<Entry>();
  /** Built for the first request that holds seats. */
  #listed: ListedValues | undefined;

  constructor(index: CandidateIndex, eligibilityOf: (server: GameServer) => Eligibility) {
    this.index = index;
    this.eligibilityOf = eligibilityOf;
  }

  /** Call when the availability of a node has changed. */
  nodeChanged(node: string): void {
    for (const entry of this.#byNode.get(node) ?? []) this.#reindex(entry);
  }

  /** Call when a set has been rejected or closed, or no longer is. */
  setChanged({ metadata: { namespace, name = "" } }: GameServerSet): void {
    const indexed = this.index.withLabel(namespace, GAMESERVERSET_LABEL, name).map((server) => this.entryOf(server));
    const closed = this.#closed.values().filter(({ server }) => server.metadata.labels?.[GAMESERVERSET_LABEL] === name);
    for (const entry of [...indexed, ...closed]) this.#reindex(entry as Entry);
  }

  entryOf({ metadata }: GameServer): Entry | undefined {
    return this.#entries.get(metadata.uid);
  }

  peersIn(namespace: string): Peers {
    const { index } = this;
    return {
      withLabel: (key, value) =>
        index.withLabel(namespace, key, value).filter((server) => index.eligibilityOf(server).rank !== "Never"),
      idle: () => index.oneReadyOfEachFleet(namespace),
      terminating: () =>
        this.#terminating
          .values()
          .map(({ projected, server }) => projected ?? server)
          .filter(({ metadata }) => metadata.namespace === namespace),
    };
  }

  serversIn(namespace: string): GameServer[] {
    return [...this.#entries.values()]
      .map(({ projected, server }) => projected ?? server)
      .filter(({ metadata }) => metadata.namespace === namespace);
  }

  /** The servers that have this value in a list, or will once their write has ended. */
  serversWith(value: string): IteratorObject<GameServer> {
    if (!this.#listed) {
      this.#listed = new ListedValues();
      for (const [uid, { projected, server }] of this.#entries) this.#listed.update(uid, projected ?? server);
    }
    return this.#listed.serversWith(value);
  }

  /** Stores a version from the watch. Returns false if it is not newer than the known one. */
  observe(server: GameServer): boolean {
    let entry = this.entryOf(server);
    if (entry && !isNewerVersion(server, entry.server)) return false;
    if (entry && nodeOf(entry.server) !== nodeOf(server)) deleteFrom(this.#byNode, nodeOf(entry.server), entry);
    entry ??= {
      server,
      projected: undefined,
      indexed: undefined,
      failures: 0,
      avoidUntil: 0,
      recorded: undefined,
    };
    this.#byNode.getOrInsertComputed(nodeOf(server), () => new Set()).add(entry);
    entry.server = server;
    this.#entries.set(server.metadata.uid, entry);
    this.#reindex(entry);
    return true;
  }

  delete(server: GameServer): void {
    const entry = this.entryOf(server);
    this.#entries.delete(server.metadata.uid);
    if (!entry) return;
    deleteFrom(this.#byNode, nodeOf(entry.server), entry);
    this.#reindex(entry);
  }

  /** Sets or clears the projected state. */
  project(entry: Entry, projected: GameServer | undefined): void {
    entry.projected = projected;
    this.#reindex(entry);
  }

  #reindex(entry: Entry): void {
    const { server, projected, indexed } = entry;
    const eligibility = this.eligibilityOf(server);
    const exists = this.entryOf(server) === entry;
    const isCandidate = takesRequests(entry) && REACHABLE.includes(eligibility) && exists;
    if (exists && isTerminatingMatch(server, eligibility)) this.#terminating.add(entry);
    else this.#terminating.delete(entry);
    if (exists && eligibility === ELIGIBILITY.closed) this.#closed.add(entry);
    else this.#closed.delete(entry);
    this.hosts.update(entry, exists ? (projected ?? server) : undefined);
    this.#listed?.update(server.metadata.uid, exists ? (projected ?? server) : undefined);
    entry.indexed = isCandidate ? (projected ?? server) : undefined;
    if (indexed && entry.indexed === indexed && this.index.eligibilityOf(indexed) === eligibility) return;
    if (indexed) this.index.remove(indexed);
    if (entry.indexed) this.index.add(entry.indexed, eligibility);
  }
}

/** False while the server is being written, unless it allows merged writes. */
export const takesRequests = ({ projected }: Entry): boolean =>
  !projected || projected.metadata.annotations?.[MERGE_ANNOTATION] === "true";

const nodeOf = ({ status }: GameServer): string => status?.nodeName ?? "";
