import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { deleteFrom } from "#api/meta/set-map.ts";
import { keyTag } from "#rules/match/names.ts";
import { isInMatch } from "#rules/match/read.ts";
import type { DemandPublisher } from "../report/demand-publisher.ts";
import type { AllocationCache } from "../select/allocation-cache.ts";
import type { Ticket } from "../select/ticket.ts";
import { newKeyTags } from "./write-marks.ts";

/** False if no new server can help the request: its world is running, or it only joins a world or a match. */
export function needsServer({ world, join, selectors }: Ticket, cache: AllocationCache): boolean {
  if (join || (world && selectors.every(({ state }) => state === "Allocated"))) return false;
  const host = world && cache.hosts.of(world.id);
  return !host || !isInMatch(host.server);
}

const tagOf = ({ namespace, spec }: Ticket): string => keyTag(namespace, spec.idempotencyKey);

/** Counts the requests that wait, and reports those that need a server as demand. */
export class WaitingTickets {
  count = 0;
  readonly #cache: AllocationCache;
  readonly #demand: DemandPublisher;
  /** For each request that is reported, the function that withdraws it. */
  readonly #reported = new Map<Ticket, () => void>();
  readonly #byWorld = new Map<string, Set<Ticket>>();
  readonly #byKeyTag = new Map<string, Set<Ticket>>();

  constructor(cache: AllocationCache, demand: DemandPublisher) {
    this.#cache = cache;
    this.#demand = demand;
    cache.hosts.subscribe((world) => {
      for (const ticket of this.#byWorld.get(world) ?? []) this.#report(ticket, needsServer(ticket, cache));
    });
  }

  add(ticket: Ticket): void {
    this.count++;
    if (ticket.world) this.#byWorld.getOrInsertComputed(ticket.world.id, () => new Set()).add(ticket);
    if (ticket.spec.idempotencyKey) this.#byKeyTag.getOrInsertComputed(tagOf(ticket), () => new Set()).add(ticket);
    this.#report(ticket, needsServer(ticket, this.#cache));
  }

  delete(ticket: Ticket): void {
    this.count--;
    if (ticket.world) deleteFrom(this.#byWorld, ticket.world.id, ticket);
    if (ticket.spec.idempotencyKey) deleteFrom(this.#byKeyTag, tagOf(ticket), ticket);
    this.#report(ticket, false);
  }

  /** The requests whose idempotency key another request has just used for this server. */
  servedBy(server: GameServer, old: GameServer | undefined): Ticket[] {
    if (this.#byKeyTag.size === 0) return [];
    return newKeyTags(server, old).flatMap((tag) => [...(this.#byKeyTag.get(tag) ?? [])]);
  }

  #report(ticket: Ticket, isDemand: boolean): void {
    if (isDemand) this.#reported.getOrInsertComputed(ticket, () => this.#demand.add(ticket.namespace, ticket.spec));
    else {
      this.#reported.get(ticket)?.();
      this.#reported.delete(ticket);
    }
  }
}
