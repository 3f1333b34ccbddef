/**
 * Allocation with an idempotency key takes three writes:
 *
 * 1. The key's record names an attempt: one server at one resource version.
 * 2. That version is replaced with the allocated one, which carries the attempt's ID.
 * 3. The record stores the result. Only then does any caller get it.
 *
 * A repeat that finds an attempt without a result reads the server. If the server carries the ID, the repeat performs step 3.
 * Otherwise it makes sure that the named version is gone, so that step 2 can never happen, and records an attempt of its own.
 */

import { isDeepStrictEqual } from "node:util";
import { SDK_CHECK_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { KEY_RETENTION_MS } from "#api/allocation/limits.ts";
import type { AllocationResult } from "#rules/allocation/response.ts";
import { markOf } from "#rules/match/marks.ts";
import { keyTag, matchIdIn } from "#rules/match/names.ts";
import { isSameMatch, readMatch } from "#rules/match/read.ts";
import { transition } from "#rules/match/transition.ts";
import type { Deadline } from "#runtime/deadline.ts";
import { Refusal, statusFailure } from "../failure.ts";
import type { Key, Ticket } from "../select/ticket.ts";
import { attemptId } from "../write/write-marks.ts";
import { KeyRecord, StaleRecord } from "./key-record.ts";
import { hasPartyArrived, renewSeats } from "./renew-seats.ts";
import type { KeyedContext } from "./with-keys.ts";

/** How often a server is read while the controller checks its overdue claim: for about a second. */
const READS_DURING_CLAIM_CHECK = 10;
/** How long a repeat waits for an update that only gives it more time. */
const RENEWAL_MS = 1000;
const MAX_RECENT_KEYS = 10_000;

export class IdempotencyKey implements Key {
  readonly calls = 1;
  /** No server is written for the key before an attempt is recorded. */
  mayHoldServer = false;
  readonly #context: KeyedContext;
  readonly #ticket: Ticket;
  readonly #record: KeyRecord;
  readonly #keyId: string;
  #claimChecks = 0;
  #sawEnd = false;
  #renewUntil: Deadline | undefined;

  constructor(context: KeyedContext, ticket: Ticket) {
    this.#context = context;
    this.#ticket = ticket;
    this.#keyId = `${ticket.namespace}/${ticket.spec.idempotencyKey}`;
    this.#record = new KeyRecord(context, "server", ticket);
  }

  /**
   * A new key costs no read. A known one is read first, so that its repeat succeeds while updates are refused.
   * So is that of a request with a plugin, which a repeat must not run.
   */
  async check(isRetry: boolean): Promise<AllocationResult | undefined> {
    const record = this.#record;
    if (isRetry) await record.read("record");
    else if (this.#ticket.plugin || this.#context.recentKeys.has(this.#keyId)) await record.read("lookup");
    if (!record.state?.attempt) return undefined;
    this.mayHoldServer = true;
    const replayed = !record.isOwn;
    const state = await record.inspect();
    if (state.type === "done") {
      const { result, server } = state;
      const { spec, call } = this.#ticket;
      // This is how a request without a match ID tries another server after one that did not load.
      if (spec.loadSeconds && !call.followsMatch && !isSameMatch(result, server)) return undefined;
      if (readMatch(result).pendingClaim && this.#isReclaimed(result, server) && !call.followsMatch) return undefined;
      return this.#replay(result, server, replayed);
    }
    if (state.type !== "held") return void (await record.free(state));
    this.#awaitClaimCheck(state.server);
    await this.#recordResult(state.result);
    return this.#replay(state.result, state.server, replayed);
  }

  async #replay(
    result: GameServer,
    server: GameServer | undefined,
    replayed: boolean,
  ): Promise<AllocationResult | undefined> {
    const { spec } = this.#ticket;
    const goesOn = isSameMatch(result, server) && !markOf(server, matchIdIn(spec.metadata)).replaced;
    const replay = { state: "Allocated", gameServer: result, replayed, ended: replayed && !goesOn } as const;
    if (!goesOn || spec.excludeServers?.includes(server.metadata.name ?? "")) return replay;
    // Holds do not run during a load.
    if (readMatch(server).pendingLoad) {
      if (!spec.loadSeconds) await this.#record.updateServer(transition(server, { type: "CancelLoadLimit" }));
      return replay;
    }
    const now = this.#context.clock.now();
    const seated = this.#awaitsParty(server) ? renewSeats(spec, result, server, now) : server;
    if (!seated) return this.#withoutSeats(server);
    const renewed = transition(seated, { type: "RenewClaim", seconds: spec.claimTimeoutSeconds ?? 0, now });
    if (renewed !== server) await this.#renew(server, renewed);
    return seated === server ? replay : { ...replay, gameServer: { ...result, status: seated.status } };
  }

  /** False if the party may have come and gone. Its arrival confirms a claim, and a replacement raises the generation. */
  #awaitsParty(server: GameServer): boolean {
    const { spec, call } = this.#ticket;
    return (
      this.#record.isOfSeatingCall ||
      readMatch(server).pendingClaim !== undefined ||
      (markOf(server, matchIdIn(spec.metadata)).generation < (call.generation ?? 0) && !hasPartyArrived(spec, server))
    );
  }

  /** The party needs another server. A match must not get one, and a counter must not change twice. */
  #withoutSeats({ metadata }: GameServer): undefined {
    const { spec, call } = this.#ticket;
    if (!call.followsMatch && (spec.exclusiveKey || Object.keys(spec.counters ?? {}).length === 0)) return;
    const message = `spec.lists: the seats on ${metadata.name} have expired, and others have taken them`;
    throw new Refusal({ ...statusFailure("Conflict", message), info: { reason: "KEY_REUSED", metadata: { message } } });
  }

  async #renew(server: GameServer, renewed: GameServer): Promise<void> {
    const update = (): Promise<GameServer> => this.#record.updateServer(renewed);
    if (!isDeepStrictEqual(renewed.status?.lists, server.status?.lists)) return void (await update());
    // A claim and seats with less time left are better than no response.
    const { deadline } = this.#ticket.call;
    this.#renewUntil ??= deadline.atMost(Math.min(RENEWAL_MS, deadline.remainingMs / 2));
    if (this.#renewUntil.hasPassed) return;
    await this.#renewUntil.run(undefined, update).catch((error: unknown) => {
      if (error instanceof StaleRecord) throw error;
    });
  }

  async record(server: GameServer, result?: GameServer): Promise<string> {
    const { clock, nextMark } = this.#context;
    const { namespace, spec } = this.#ticket;
    const id = attemptId(nextMark(), clock.now() + KEY_RETENTION_MS, keyTag(namespace, spec.idempotencyKey));
    await this.#record.recordAttempt(id, server, result);
    this.mayHoldServer = true;
    return id;
  }

  async finish(result: AllocationResult): Promise<void> {
    if (result.state === "Allocated") await this.#recordResult(result.gameServer);
    else if (this.#record.state) await this.#record.delete();
    else if (await this.#record.read("lookup")) throw this.#record.stale("the key is already in use");
  }

  /** A record that stayed would draw the key's multi-cluster requests to this cluster. */
  async withdraw(): Promise<void> {
    if (this.#record.isOwn && !this.#record.state?.result) await this.#record.delete();
  }

  async #recordResult(server: GameServer): Promise<void> {
    if (this.#ticket.call.dryRun) return;
    const attempt = this.#record.state?.attempt;
    await this.#record.storeResult(server);
    const { cache, recentKeys } = this.#context;
    if (recentKeys.add(this.#keyId).size > MAX_RECENT_KEYS) recentKeys.delete(recentKeys.values().next().value ?? "");
    const entry = cache.entryOf(server);
    if (entry && attempt) entry.recorded = (entry.recorded ?? new Set()).add(attempt.id);
  }

  /** The controller marks the record, and then shuts the server down unless a confirmation arrives first. */
  #isReclaimed({ metadata: { uid } }: GameServer, current: GameServer | undefined): boolean {
    if (current && current.metadata.uid === uid && current.status?.state === "Allocated") {
      this.#awaitClaimCheck(current);
      return false;
    }
    if (this.#record.reclaimed === uid) return true;
    if (this.#sawEnd) return false;
    // The mark may be newer than this copy of the record.
    this.#sawEnd = true;
    throw this.#record.stale("the server has ended");
  }

  /** Avoids returning a server that is about to be shut down. */
  #awaitClaimCheck(server: GameServer): void {
    const isChecked =
      readMatch(server).pendingClaim && server.metadata.annotations?.[SDK_CHECK_ANNOTATION] !== undefined;
    if (isChecked && ++this.#claimChecks < READS_DURING_CLAIM_CHECK)
      throw this.#record.stale("the claim has timed out");
  }
}
