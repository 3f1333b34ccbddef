import type { Priority } from "#api/agones/common.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { byName, type Compare, order } from "#api/meta/object-order.ts";
import type { NodeServerCounts } from "#rules/fleet/deletion-order.ts";
import { comparePriorities } from "#rules/gameserver/priorities.ts";
import { SortedList } from "../sorted-list.ts";

export type Matcher = (server: GameServer) => boolean;

/** The order in which a request prefers servers. */
export interface Preference {
  /** Nodes with more Allocated servers come first, then nodes with more Ready servers. */
  readonly packed: boolean;
  /** Then servers with less free player capacity. */
  readonly byPlayers: boolean;
  readonly priorities: readonly Priority[];
}

export interface RankingContext {
  readonly nodes: ReadonlyMap<string, NodeServerCounts>;
  /** Orders servers that are otherwise equal, lowest first. Without it, their names decide. */
  readonly tieRank?: ((server: GameServer) => number) | undefined;
}

/** The servers of one node, or all servers if nodes do not matter. */
interface Group {
  readonly node: string;
  readonly servers: SortedList<Ranked>;
  /** The first server and the node's counts when the group was last sorted. */
  head: Candidate | undefined;
}

interface Ranked {
  readonly server: GameServer;
  readonly tie: number;
}

export interface Candidate extends Ranked, NodeServerCounts {
  readonly group: Group;
}

/** A server that may be the next in order, and what follows it. */
interface Cursor {
  readonly candidate: Candidate;
  /** The later servers of its group. */
  readonly servers: Iterator<Ranked, undefined>;
  /** The later groups of its ranking. Only a group's first server has them. */
  readonly heads?: Iterator<Candidate, undefined>;
}

/** Sorts after every known node. */
const UNKNOWN_NODE: NodeServerCounts = { allocated: -1, ready: -1 };

/** Servers kept in the order of one preference. A change to a server or to a node's counts takes logarithmic time. */
export class Ranking {
  readonly #preference: Preference;
  readonly #context: RankingContext;
  readonly #filter: Matcher | undefined;
  readonly #ranked = new Map<GameServer, Ranked>();
  readonly #groups = new Map<string, Group>();
  readonly #heads = new SortedList<Candidate>((a, b) => this.compare(a, b));
  /** Groups to sort again before the next search. */
  readonly #changed = new Set<Group>();

  /** Servers that fail `filter` are left out. */
  constructor(preference: Preference, context: RankingContext, filter?: Matcher) {
    this.#preference = preference;
    this.#context = context;
    this.#filter = filter;
  }

  get servers(): Iterable<GameServer> {
    return this.#ranked.keys();
  }

  add(server: GameServer): void {
    if (this.#filter?.(server) === false) return;
    const node = this.#nodeOf(server);
    let group = this.#groups.get(node);
    if (!group) {
      const compare: Compare<Ranked> = (a, b) => this.#byCapacity(a, b) || byTie(a, b);
      group = { node, servers: new SortedList(compare), head: undefined };
      this.#groups.set(node, group);
    }
    const ranked = { server, tie: this.#context.tieRank?.(server) ?? 0 };
    this.#ranked.set(server, ranked);
    group.servers.add(ranked);
    this.#changed.add(group);
  }

  remove(server: GameServer): void {
    const ranked = this.#ranked.get(server);
    const group = this.#groups.get(this.#nodeOf(server));
    if (!ranked || !group) return;
    this.#ranked.delete(server);
    group.servers.delete(ranked);
    if (group.servers.size > 0) this.#changed.add(group);
    else this.#sort(group);
  }

  nodeChanged(node: string): void {
    const group = this.#groups.get(node);
    if (group) this.#changed.add(group);
  }

  /** The best matching server, or `rival` (from another ranking with the same preference) if that is better. */
  best(matches: Matcher, rival: Candidate | undefined): Candidate | undefined {
    for (const group of this.#changed) this.#sort(group);
    let best = rival;
    this.#heads.find((head) => {
      if (best && this.compare(best, head) < 0) return true;
      const ranked = head.group.servers.find(({ server }) => matches(server));
      const candidate = ranked && { ...head, server: ranked.server, tie: ranked.tie };
      if (candidate && (!best || this.compare(candidate, best) < 0)) best = candidate;
      return false;
    });
    return best;
  }

  /** Yields the servers of rankings with the same preference, best first. The rankings must not change meanwhile. */
  static *inOrder(rankings: readonly Ranking[]): Generator<GameServer, undefined> {
    const [first] = rankings;
    if (!first) return;
    const cursors = new SortedList<Cursor>((a, b) => first.compare(a.candidate, b.candidate));
    const openNextGroup = (heads: Iterator<Candidate, undefined>): void => {
      const head = heads.next().value;
      if (head) cursors.add({ candidate: head, servers: head.group.servers.values().drop(1), heads });
    };
    for (const ranking of rankings) {
      for (const group of ranking.#changed) ranking.#sort(group);
      openNextGroup(ranking.#heads.values());
    }
    for (let cursor = cursors.first; cursor; cursor = cursors.first) {
      const { candidate, servers, heads } = cursor;
      yield candidate.server;
      cursors.delete(cursor);
      const next = servers.next().value;
      if (next) cursors.add({ candidate: { ...candidate, server: next.server, tie: next.tie }, servers });
      if (heads) openNextGroup(heads);
    }
  }

  compare(a: Candidate, b: Candidate): number {
    return (
      b.allocated - a.allocated ||
      b.ready - a.ready ||
      this.#byCapacity(a, b) ||
      // Replicas break ties differently, but must agree on the node that they fill.
      (this.#context.tieRank ? order(a.group.node, b.group.node) : 0) ||
      byTie(a, b)
    );
  }

  #sort(group: Group): void {
    this.#changed.delete(group);
    if (group.head) this.#heads.delete(group.head);
    const { first } = group.servers;
    const { allocated, ready } = this.#context.nodes.get(group.node) ?? UNKNOWN_NODE;
    group.head = first && { server: first.server, tie: first.tie, allocated, ready, group };
    if (group.head) this.#heads.add(group.head);
    else this.#groups.delete(group.node);
  }

  #byCapacity(a: Ranked, b: Ranked): number {
    const { byPlayers, priorities } = this.#preference;
    return (byPlayers ? byFreePlayers(a.server, b.server) : 0) || comparePriorities(priorities, a.server, b.server);
  }

  #nodeOf({ status }: GameServer): string {
    return (this.#preference.packed && status?.nodeName) || "";
  }
}

const byTie: Compare<Ranked> = (a, b) => a.tie - b.tie || byName(a.server, b.server);

/** Less free capacity first. A server that does not track players is last. */
const byFreePlayers: Compare<GameServer> = (a, b) => {
  const [first, second] = [freePlayers(a), freePlayers(b)];
  if (first === second) return 0;
  if (first === undefined) return 1;
  return second === undefined || first < second ? -1 : 1;
};

function freePlayers({ status }: GameServer): bigint | undefined {
  const players = status?.players;
  return players ? (players.capacity ?? 0n) - (players.count ?? 0n) : undefined;
}
