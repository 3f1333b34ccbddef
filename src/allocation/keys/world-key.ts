/**
 * A request for a world joins the server that the cache shows for it, with one conditional write. If there is
 * none, opening the world takes two:
 *
 * 1. The key's record names an attempt: one server at one resource version.
 * 2. That version is replaced with the allocated one, which carries the key.
 *
 * A request replaces the attempt in a record only after it has seen that the named server neither holds the key nor can get it.
 * The record has no result, so a world never has two servers however far a cache lags, and joining needs no record.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { AllocationResult } from "#rules/allocation/response.ts";
import { readMatch } from "#rules/match/read.ts";
import type { Key, Ticket, World } from "../select/ticket.ts";
import { KeyRecord } from "./key-record.ts";
import type { KeyedContext } from "./with-keys.ts";

export class WorldKey implements Key {
  readonly #context: KeyedContext;
  readonly #world: World;
  readonly #record: KeyRecord;
  /** The record may be created, or replaced in the version that was last seen. */
  #isFree = true;

  constructor(context: KeyedContext, ticket: Ticket, world: World) {
    this.#context = context;
    this.#world = world;
    this.#record = new KeyRecord(context, "world", ticket);
  }

  get calls(): number {
    return this.#world.opens ? 1 : 0;
  }

  async check(): Promise<undefined> {
    if (!this.#isFree && !this.#isHosted) await this.#inspect();
  }

  async record(server: GameServer): Promise<undefined> {
    if (!this.#world.opens) return;
    if (!this.#isFree) throw this.#record.stale("the world had a server");
    this.#isFree = false;
    await this.#record.recordAttempt(this.#context.nextMark(), server);
    this.#isFree = true;
  }

  async finish(result: AllocationResult): Promise<void> {
    if (result.state !== "UnAllocated" || !this.#world.opens) return;
    // The cache may not show the world's server yet.
    await this.#inspect();
    if (this.#isHosted) throw this.#record.stale("the world has a server");
  }

  /** A write in flight does not count, because it may lose to the attempt in the record. */
  get #isHosted(): boolean {
    const host = this.#context.cache.hosts.of(this.#world.id);
    return host !== undefined && readMatch(host.server).world === this.#world.key;
  }

  /** Finds the key to be free, or puts its server in the cache. Otherwise throws `StaleRecord`. */
  async #inspect(): Promise<void> {
    const { cache, dispatcher } = this.#context;
    await this.#record.read("lookup");
    this.#isFree = false;
    const state = await this.#record.inspect();
    if (state.type !== "held") {
      await this.#record.free(state);
      this.#isFree = true;
      return;
    }
    // A server that the cache lacks may have been deleted since the read, and would then stay in it.
    if (cache.entryOf(state.server) && cache.observe(state.server)) dispatcher.advance();
    if (!this.#isHosted) throw this.#record.stale("the cache does not show the world's server yet");
  }
}
