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
import { select } from "../select/select.ts";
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

  select(ticket: Ticket): Selected | undefined {
    const { cache, weights } = this.#options;
    const host = hostOf(ticket, this.#options.cache);
    if (ticket.world) ticket.world.opens = !host;
    if (host) return this.#join(ticket, host);
    return selectServer(ticket, cache, weights, (selector, eligibility) => {
      const best = this.#find(ticket, selector, eligibility);
      return best && (this.#offSuspectNodes(ticket, selector, eligibility, best.server) ?? best);
    });
  }

  #find(ticket: Ticket, selector: CompiledSelector, eligibility: Eligibility, also?: Matcher): Selected | undefined {
    const available = this.#available(ticket, selector, eligibility, also);
    const server = available ?? this.#busyMatch(ticket, selector, eligibility, also);
    return server && { server, busy: !available };
  }

  /** The server to take if `best` is on a suspect node. One whose writes fail or hang would get the request refused. */
  #offSuspectNodes(
    ticket: Ticket,
    selector: CompiledSelector,
    eligibility: Eligibility,
    best: GameServer,
  ): Selected | undefined {
    const { cache, clock } = this.#options;
    const { suspects } = ticket;
    if (!suspects?.host(best)) return undefined;
    const isAlternative = alternativesTo(best, suspects, selector.preference);
    const isWritable: Matcher = (server) => (cache.entryOf(server)?.avoidUntil ?? 0) <= clock.monotonic();
    const found = this.#find(ticket, selector, eligibility, (server) => isAlternative(server) && isWritable(server));
    return found?.busy && suspects.waitUntil.hasPassed ? undefined : found;
  }

  #join(ticket: Ticket, host: Entry): Selected | undefined {
    const server = host.projected ?? host.server;
    if (this.#joinRefusal(ticket, host) || !fits(ticket, server)) return undefined;
    return { server, busy: !takesRequests(host) || this.#mustWait(ticket, host) };
  }

  #mustWait(ticket: Ticket, entry: Entry): boolean {
    return this.#busy.get(entry)?.accepts(ticket) === false || this.#pluginTurns.blocks(ticket, entry);
  }

  /** A server that will match the selector once its write has ended. */
  #busyMatch(
    ticket: Ticket,
    selector: CompiledSelector,
    eligibility: Eligibility,
    also: Matcher = () => true,
  ): GameServer | undefined {
    if (selector.state !== "Allocated") return undefined;
    const turns = this.#pluginTurns.before(ticket);
    for (const { server, projected } of turns.size > 0 ? [...this.#busy.keys(), ...turns] : this.#busy.keys()) {
      if (projected?.metadata.namespace !== ticket.namespace || !selector.matches(projected)) continue;
      if (!canOpen(ticket.spec, projected)) continue;
      if (this.#options.cache.eligibilityOf(server) === eligibility && fits(ticket, projected) && also(projected))
        return projected;
    }
    return undefined;
  }

  #available(
    ticket: Ticket,
    selector: CompiledSelector,
    eligibility: Eligibility,
    also: Matcher = () => true,
  ): GameServer | undefined {
    const { admission, cache, clock, isLiving, random, ties } = this.#options;
    // Queueing behind a write of this replica is cheaper than a conflict with a write of another.
    const staysInShare =
      ties?.hasCompetition(clock.monotonic()) &&
      this.#busyMatch(ticket, selector, eligibility, (server) => ties.isOwn(server) && also(server));
    // The next servers in the shares of busy replicas may be taken already.
    const canSkip = selector.state === "Ready" && selector.preference.priorities.length === 0;
    let contested = (canSkip && ties?.contested(clock.monotonic(), admission.updates.running)) || 0;
    let avoided: GameServer | undefined;
    const usable: Matcher = (server) => {
      const entry = cache.entryOf(server);
      if (!entry || !isLiving(server) || !fits(ticket, server) || this.#mustWait(ticket, entry)) return false;
      if (!canOpen(ticket.spec, server) || !also(server)) return false;
      if (staysInShare && !this.#busy.has(entry) && !ties?.isOwn(server)) return false;
      // A plugin would never finish in time if other requests always took its Ready server.
      const hasPlugin = selector.state === "Ready" && this.#pluginTurns.has(entry);
      if (contested > 0 && !ties?.isOwn(server)) contested--;
      else if (!hasPlugin && (entry.avoidUntil === 0 || entry.avoidUntil <= clock.monotonic())) return true;
      avoided ??= server;
      return false;
    };
    return select(selector, cache.index, usable, random, eligibility) ?? avoided;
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
