import { deleteFrom } from "#api/meta/set-map.ts";
import type { JobQueue } from "../admit/job.ts";
import { keyOf } from "../admit/job.ts";
import type { CandidateIndex } from "../select/candidate-index.ts";
import type { Ticket } from "../select/ticket.ts";
import { SortedList } from "../sorted-list.ts";

/**
 * What a queued request needs. `server`: no server matches. `write`: the servers that it could get are being written.
 * `turn`: its fleet must get a write slot. `dispatch`: nothing, because something has changed.
 */
export type Need = "server" | "write" | "turn" | "dispatch";

/** Queued requests. Those that waited for a server come first. Only the first and last request of each group are listed. */
type Queue = JobQueue<Ticket>;

/** Requests that match the same servers. If one is blocked, so are the others. */
interface Group {
  readonly key: string;
  readonly selectors: Ticket["selectors"];
  readonly tickets: SortedList<Ticket>;
  readonly wake: () => void;
  need: Need;
  /** The fleet whose turn it needs. */
  fleet: string;
}

const inOrder = (a: Ticket, b: Ticket): number =>
  Number(b.hasWaited ?? false) - Number(a.hasWaited ?? false) ||
  (a.hasWaited && a.call.firstArrived - b.call.firstArrived) ||
  a.sequence - b.sequence;

/** Requests for one world or match are alike if they need the same room. */
function hostKey({ world, join, spec: { counters, lists } }: Ticket): string {
  if (join) return keyOf([join.matchUid, join.list, join.players.length]);
  if (!world) return "";
  const seats = Object.entries(lists ?? {}).map(([name, { addValues, capacity }]) => [
    name,
    addValues?.length,
    capacity,
  ]);
  return keyOf({ world: world.key, counters, seats });
}

const newQueue = (): Queue => ({ ends: new SortedList(inOrder), length: 0 });

/** Holds blocked requests. A change costs one selection for each group that it can help. */
export class TicketQueue {
  readonly #index: CandidateIndex;
  readonly #groups = new Map<string, Group>();
  readonly #queued = new Map<Ticket, Group>();
  readonly #byWorld = new Map<string, Set<Group>>();
  readonly #woken = newQueue();
  readonly #byFleet = new Map<string, Queue>();
  readonly #behindWrites = new Set<Group>();

  constructor(index: CandidateIndex) {
    this.#index = index;
  }

  /** The requests that need only to be dispatched. */
  get woken(): Queue {
    return this.#woken;
  }

  /** The requests that need a turn, by fleet. */
  get byFleet(): ReadonlyMap<string, Queue> {
    return this.#byFleet;
  }

  /** `ticket.hasWaited` must not change until the request is removed. */
  add(ticket: Ticket, need: Need): void {
    const group = this.#groupOf(ticket);
    this.#queued.set(ticket, group);
    if (ticket.world) this.#byWorld.getOrInsertComputed(ticket.world.id, () => new Set()).add(group);
    this.#update(group, () => group.tickets.add(ticket));
    if (group.tickets.size === 1 || (group.need !== "dispatch" && need !== "server")) this.setNeed(ticket, need);
  }

  /** Records what a queued request, and so its group, needs now. */
  setNeed(ticket: Ticket, need: Need): void {
    const group = this.#queued.get(ticket);
    if (!group) return;
    this.#update(group, () => Object.assign(group, { need, fleet: ticket.fleet ?? "" }));
    if (need === "server" || need === "write")
      for (const selector of group.selectors) this.#index.watch(selector, group.wake, need === "server");
  }

  remove(ticket: Ticket): void {
    const group = this.#queued.get(ticket);
    if (!group) return;
    this.#queued.delete(ticket);
    this.#update(group, () => group.tickets.delete(ticket));
    if (group.tickets.size === 0) {
      this.#groups.delete(group.key);
      if (ticket.world) deleteFrom(this.#byWorld, ticket.world.id, group);
      for (const selector of group.selectors) this.#index.unwatch(selector, group.wake);
    }
  }

  writeEnded(): void {
    for (const group of this.#behindWrites) group.wake();
  }

  /** Call when the server of a world has changed, appeared or gone. */
  wakeWorld(world: string): void {
    for (const group of this.#byWorld.get(world) ?? []) group.wake();
  }

  wakeAll(): void {
    for (const group of this.#groups.values()) group.wake();
  }

  #groupOf(ticket: Ticket): Group {
    const { namespace, selectors, accepted, waits, hasWaited = false, unfit, sequence, plugin } = ticket;
    const key =
      unfit || plugin?.result
        ? `${sequence}`
        : `${namespace}/${waits}/${hasWaited}/${accepted.length}/${selectors.map((each) => each.selectorKey)}${hostKey(ticket)}${plugin?.id ?? ""}`;
    return this.#groups.getOrInsertComputed(key, () => {
      const wake = (): void => {
        if (group.need !== "dispatch") this.#update(group, () => Object.assign(group, { need: "dispatch" }));
      };
      const group: Group = { key, selectors, tickets: new SortedList(inOrder), wake, need: "server", fleet: "" };
      return group;
    });
  }

  /** Changes a group, and keeps the collections that are derived from groups consistent with it. */
  #update(group: Group, change: () => void): void {
    this.#list(group, "delete");
    change();
    this.#list(group, "add");
  }

  #list(group: Group, action: "add" | "delete"): void {
    const { need, fleet, tickets } = group;
    const { first, last } = tickets;
    if (!first || !last || need === "server") return;
    if (need === "write") return void this.#behindWrites[action](group);
    const queue = need === "turn" ? this.#byFleet.getOrInsertComputed(fleet, newQueue) : this.#woken;
    queue.ends[action](first);
    if (last !== first) queue.ends[action](last);
    if (!first.hasWaited) queue.length += action === "add" ? tickets.size : -tickets.size;
    if (need === "turn" && queue.ends.size === 0) this.#byFleet.delete(fleet);
  }
}
