/**
 * A request with an exclusive key joins the server that the cache shows for its world, with one conditional write. If there is
 * none, opening the world takes two:
 *
 * 1. The key's record names an attempt: one server at one resource version.
 * 2. That version is replaced with the allocated one, which carries the key.
 *
 * A request replaces the attempt in a record only after it has seen that the named server neither holds the key nor can get it.
 * The record has no result, so a world never has two servers however far a cache lags, and joining needs no record.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { decideKeyState } from "#api/allocation/decide-world.ts";
import { exclusiveKeyOf } from "#api/allocation/match-marks.ts";
import type { AllocationResult } from "#api/allocation/response.ts";
import type { Ticket, World } from "../write/ticket.ts";
import { KeyRecord, retrying, StaleRecord } from "./key-record.ts";
import type { KeyedContext } from "./keyed-allocation.ts";

/** How long another request's attempt is left to finish before it is cancelled. */
const ATTEMPT_MS = 500;

export class WorldAllocation {
  readonly #context: KeyedContext;
  readonly #ticket: Ticket;
  readonly #world: World;
  readonly #record: KeyRecord;
  /** The record may be created, or replaced in the version that was last seen. */
  #isFree = true;
  /** The attempt that was last seen, and the monotonic time from which it may be cancelled. */
  #attempt: { readonly id: string; readonly endsAt: number; readonly isOwn: boolean } | undefined;

  constructor(context: KeyedContext, ticket: Ticket, world: World) {
    this.#context = context;
    this.#ticket = ticket;
    this.#world = world;
    this.#record = new KeyRecord(context, "world", ticket.namespace, ticket.spec);
    world.beforeOpening = (server) => this.#recordAttempt(server);
  }

  run(): Promise<AllocationResult> {
    const { deadline, signal } = this.#ticket;
    return retrying(this.#context.clock, "world", deadline, signal, () => this.submit());
  }

  /** One try, for a caller that repeats it after a `StaleRecord`. */
  async submit(): Promise<AllocationResult> {
    if (!this.#isFree && !this.#isHosted) await this.#inspect();
    const result = await this.#context.dispatcher.submit(this.#ticket);
    if (result.state !== "UnAllocated" || result.errorInfo) return result;
    // The cache may not show the world's server yet.
    await this.#inspect();
    if (this.#isHosted) throw new StaleRecord("the world has a server");
    return result;
  }

  /** A write in flight does not count, because it may lose to the attempt in the record. */
  get #isHosted(): boolean {
    const host = this.#context.cache.hosts.of(this.#world.id);
    return host !== undefined && exclusiveKeyOf(host.server) === this.#world.key;
  }

  async #recordAttempt({ metadata: { name = "", resourceVersion = "" } }: GameServer): Promise<void> {
    if (!this.#isFree) throw new StaleRecord("the world had a server");
    const id = this.#context.nextMark();
    this.#attempt = { id, endsAt: 0, isOwn: true };
    this.#isFree = false;
    await this.#record.write({ attempt: { id, gameServerName: name, resourceVersion } });
    // The dispatcher selects again only if this attempt's write was not applied and is no longer in flight.
    this.#isFree = true;
  }

  /** Finds the key to be free, or puts its server in the cache. Otherwise throws `StaleRecord`. */
  #inspect(): Promise<void> {
    this.#isFree = false;
    return this.#context.sideCalls.run(async () => {
      const spec = await this.#record.read();
      const server = spec?.attempt && (await this.#record.readServer(spec.attempt.gameServerName));
      if (spec?.attempt && server) {
        const state = decideKeyState(spec, server);
        if (state === "Held") return this.#learn(server);
        if (state === "Stale" || (state === "Pending" && this.#mustCancel(spec.attempt.id)))
          await this.#record.fence(server);
      }
      this.#isFree = true;
    }, this.#ticket.signal);
  }

  #learn(host: GameServer): void {
    const { cache, dispatcher } = this.#context;
    // A server that the cache lacks may have been deleted since the read, and would then stay in it.
    if (cache.entryOf(host) && cache.observe(host)) dispatcher.drain();
    if (!this.#isHosted) throw new StaleRecord("the cache does not show the world's server yet");
  }

  /** Throws while another request is likely to finish its attempt. This request's own needs no cancelling. */
  #mustCancel(id: string): boolean {
    const now = this.#context.clock.monotonic();
    if (this.#attempt?.id !== id) this.#attempt = { id, endsAt: now + ATTEMPT_MS, isOwn: false };
    if (now < this.#attempt.endsAt) throw new StaleRecord("another request is opening the world");
    return !this.#attempt.isOwn;
  }
}
