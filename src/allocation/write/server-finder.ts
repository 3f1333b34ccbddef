import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ErrorInfo } from "#api/allocation/error-info.ts";
import { canOpen } from "#rules/allocation/decide-world.ts";
import { MATCH_HAS_ENDED, refusalOfHost } from "#rules/allocation/join-match.ts";
import { joinRefusal, worldNotFound } from "#rules/allocation/join-world.ts";
import type { Eligibility } from "#rules/gameserver/eligibility.ts";
import { readMatch } from "#rules/match/read.ts";
import type { Admission } from "../admit/admission.ts";
import { type AllocationCache, type Entry, takesRequests } from "../select/allocation-cache.ts";
import type { CompiledSelector } from "../select/candidate-index.ts";
import { mayReach, type Selected, selectServer } from "../select/precedence.ts";
import type { Matcher } from "../select/ranking.ts";
import { select, selectInOrder } from "../select/select.ts";
import { alternativesTo } from "../select/suspect-nodes.ts";
import { fits, matchesTicket, type Ticket } from "../select/ticket.ts";
import type { TieBreaker } from "../select/tie-breaker.ts";
import type { VersionWeights } from "../select/version-weights.ts";
import type { Batch } from "./batch.ts";
import type { CommitterOptions } from "./committer.ts";
import type { PluginTurns } from "./plugin-turns.ts";

export interface FinderOptions extends Pick<CommitterOptions, "cache" | "clock"> {
  readonly admission: Admission;
  readonly ties: TieBreaker | undefined;
  readonly weights: VersionWeights;
  readonly isLiving: Matcher;
  readonly random: () => number;
}

/** One search of a request: the servers of one eligibility that match one of its selectors. */
interface Search {
  readonly ticket: Ticket;
  readonly selector: CompiledSelector;
  readonly eligibility: Eligibility;
  /** A further condition on the servers. */
  readonly allows: Matcher;
}

const ANY_SERVER: Matcher = () => true;

/** The only server that the request can get: that of its match, or of its running world. */
export const hostOf = ({ join, world }: Ticket, cache: AllocationCache): Entry | undefined =>
  join ? cache.entryOf(join.server) : world && cache.hosts.of(world.id);

/** Finds a request's server, with regard to the writes and plugins that are under way. */
export class ServerFinder {
  readonly #options: FinderOptions;
  readonly #busy: ReadonlyMap<Entry, Batch>;
  readonly #pluginTurns: PluginTurns;

  /** `busy` is a live view of the servers that are being written. */
  constructor(options: FinderOptions, busy: ReadonlyMap<Entry, Batch>, pluginTurns: PluginTurns) {
    this.#options = options;
    this.#busy = busy;
    this.#pluginTurns = pluginTurns;
  }

  /** The server that the request should get now. It changes neither the request nor the server. */
  select(ticket: Ticket): Selected | undefined {
    const { cache, weights } = this.#options;
    const host = hostOf(ticket, cache);
    if (host) return this.#join(ticket, host);
    return selectServer(ticket, cache, weights, (selector, eligibility) => {
      const search = { ticket, selector, eligibility, allows: ANY_SERVER };
      const best = this.#find(search);
      return best && (this.#offSuspectNodes(search, best.server) ?? best);
    });
  }

  #join(ticket: Ticket, host: Entry): Selected | undefined {
    const server = host.projected ?? host.server;
    if (this.#joinRefusal(ticket, host) || !fits(ticket, server)) return undefined;
    return { server, busy: !takesRequests(host) || this.#mustWait(ticket, host) };
  }

  /** A server that can take the request now, or else one that can after its write. */
  #find(search: Search): Selected | undefined {
    const available = this.#findAvailable(search);
    const server = available ?? this.#findBusy(search);
    return server && { server, busy: !available };
  }

  /** The server to take if `best` is on a suspect node. Failing servers are left out, because they would get the request refused. */
  #offSuspectNodes(search: Search, best: GameServer): Selected | undefined {
    const { suspects } = search.ticket;
    if (!suspects?.host(best)) return undefined;
    const isAlternative = alternativesTo(best, suspects, search.selector.preference);
    const found = this.#find({ ...search, allows: (server) => isAlternative(server) && !this.#isFailing(server) });
    return found?.busy && suspects.waitUntil.hasPassed ? undefined : found;
  }

  /** The best usable server that is neither avoided nor left to another replica. Without one, the best usable server. */
  #findAvailable(search: Search): GameServer | undefined {
    const { cache, random } = this.#options;
    const { selector, eligibility } = search;
    const staysInShare = this.#staysInShare(search);
    const isUsable: Matcher = (server) => this.#canTake(search, server) && (!staysInShare || this.#isInShare(server));
    const best = select(selector, cache.index, isUsable, random, eligibility);
    if (!best) return undefined;

    const contested = this.#contestedCount(selector);
    const isUncontested = (server: GameServer, place: number): boolean => place >= contested || this.#isOwn(server);
    if (!this.#isAvoided(selector, best) && isUncontested(best, 0)) return best;
    const isWanted: Matcher = (server) => isUsable(server) && !this.#isAvoided(selector, server);
    return selectInOrder(selector, cache.index, isWanted, random, eligibility).find(isUncontested) ?? best;
  }

  /** An Allocated server that will match the selector once its write has ended. */
  #findBusy({ ticket, selector, eligibility, allows }: Search): GameServer | undefined {
    if (selector.state !== "Allocated") return undefined;
    const turns = this.#pluginTurns.before(ticket);
    for (const { server, projected } of turns.size > 0 ? [...this.#busy.keys(), ...turns] : this.#busy.keys()) {
      if (projected?.metadata.namespace !== ticket.namespace || !selector.matches(projected)) continue;
      if (!canOpen(ticket.spec, projected)) continue;
      if (this.#options.cache.eligibilityOf(server) === eligibility && fits(ticket, projected) && allows(projected))
        return projected;
    }
    return undefined;
  }

  /** True if a server that matches the selector can take the request now. */
  #canTake({ ticket, allows }: Search, server: GameServer): boolean {
    const { cache, isLiving } = this.#options;
    const entry = cache.entryOf(server);
    if (!entry || !isLiving(server) || this.#mustWait(ticket, entry)) return false;
    return fits(ticket, server) && canOpen(ticket.spec, server) && allows(server);
  }

  /** True if the request can join neither the server's next write nor its plugin's turn. */
  #mustWait(ticket: Ticket, entry: Entry): boolean {
    return this.#busy.get(entry)?.accepts(ticket) === false || this.#pluginTurns.blocks(ticket, entry);
  }

  /** True if a recent write to the server has failed or hangs. */
  #isFailing(server: GameServer): boolean {
    const { cache, clock } = this.#options;
    const avoidUntil = cache.entryOf(server)?.avoidUntil ?? 0;
    return avoidUntil !== 0 && avoidUntil > clock.monotonic();
  }

  /** True for a failing server, and for a Ready one on which a plugin runs. That plugin would never finish if other requests always took its server. */
  #isAvoided({ state }: CompiledSelector, server: GameServer): boolean {
    const entry = this.#options.cache.entryOf(server) as Entry;
    return this.#isFailing(server) || (state === "Ready" && this.#pluginTurns.has(entry));
  }

  /** True if the server is in this replica's share. A single replica owns all servers. */
  #isOwn(server: GameServer): boolean {
    return this.#options.ties?.isOwn(server) ?? true;
  }

  /** True if this replica owns the server, or is already writing to it. */
  #isInShare(server: GameServer): boolean {
    return this.#busy.has(this.#options.cache.entryOf(server) as Entry) || this.#isOwn(server);
  }

  /** True if replicas compete, and a busy server of this one will match. Waiting for its write is cheaper than a conflict with another replica. */
  #staysInShare(search: Search): boolean {
    const { clock, ties } = this.#options;
    if (!ties?.hasCompetition(clock.monotonic())) return false;
    const allows: Matcher = (server) => ties.isOwn(server) && search.allows(server);
    return this.#findBusy({ ...search, allows }) !== undefined;
  }

  /**
   * How many of the best Ready servers are left to the replicas that own them, because those may have taken them already.
   * With 2, the order "other, other, other, own" gives the third. A request with priorities leaves none, because it has asked for the best.
   */
  #contestedCount({ state, preference }: CompiledSelector): number {
    const { admission, clock, ties } = this.#options;
    if (!ties || state !== "Ready" || preference.priorities.length > 0) return 0;
    return ties.contested(clock.monotonic(), admission.updates.running);
  }

  /** True if a server matches whose write may still fail. Refusing the request now could be wrong. */
  mayBeReleased(ticket: Ticket): boolean {
    const host = ticket.world && this.#options.cache.hosts.of(ticket.world.id);
    // The write that opens the world may fail too.
    if (host && this.#busy.has(host) && readMatch(host.server).world === undefined) return true;
    return this.#mayGetAny(ticket, this.#busy.keys());
  }

  /** True if a server matches on which another request with the same plugin has its turn. */
  awaitsPluginTurn(ticket: Ticket): boolean {
    return this.#mayGetAny(ticket, this.#pluginTurns.before(ticket).values());
  }

  #mayGetAny(ticket: Ticket, taken: IteratorObject<{ readonly server: GameServer }>): boolean {
    const { cache, clock } = this.#options;
    return taken.some(
      ({ server }) =>
        matchesTicket(ticket, server, clock.now()) && fits(ticket, server) && mayReach(ticket, server, cache),
    );
  }

  /** Why the host of a match or a world refuses the request. Undefined for other requests. */
  whyNoServer(ticket: Ticket): ErrorInfo | undefined {
    const { world, join } = ticket;
    const host = hostOf(ticket, this.#options.cache);
    if (!host) return join ? MATCH_HAS_ENDED : world && worldNotFound(ticket.spec, world.key);
    const refusal = this.#joinRefusal(ticket, host);
    if (refusal?.reason !== "MATCH_FULL") return refusal;
    // A pending write may fail, so its seats must not hide that the match is loading or has ended.
    return this.#joinRefusal(ticket, { ...host, projected: undefined }) ?? refusal;
  }

  /** Judges the server as it will be once its pending write is committed. */
  #joinRefusal(ticket: Ticket, { server: stored, projected }: Entry): ErrorInfo | undefined {
    const { spec, world, join } = ticket;
    const { isLiving, clock } = this.#options;
    const server = projected ?? stored;
    const host = { server, eligibility: ticket.eligibilityOf(stored), isLiving: isLiving(server) };
    return join ? refusalOfHost(join, host, clock.now()) : world && joinRefusal(spec, world, host);
  }
}
