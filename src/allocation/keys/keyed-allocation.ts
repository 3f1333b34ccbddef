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

import { SDK_CHECK_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { pendingClaim } from "#api/allocation/claim.ts";
import { KEY_RETENTION_MS } from "#api/allocation/limits.ts";
import { isInMatch, isSameMatch } from "#api/allocation/match-marks.ts";
import type { AllocationResult } from "#api/allocation/response.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { AllocationError, isOverload, nothingAllocated } from "../allocation-error.ts";
import type { AllocationCache } from "../select/allocation-cache.ts";
import type { Dispatcher } from "../write/dispatcher.ts";
import type { Ticket } from "../write/ticket.ts";
import { attemptId, hasAttempt, keyTag } from "../write/write-marks.ts";
import { type KeyContext, KeyRecord, StaleRecord } from "./key-record.ts";

/** How often an unfinished attempt is read before it is cancelled. Its owner is usually about to finish. */
const READS_BEFORE_FENCING = 4;
/** How often a server is read while the controller checks its overdue claim: for about a second. */
const READS_DURING_CLAIM_CHECK = 10;
const MAX_RECENT_KEYS = 10_000;

export interface KeyedContext extends KeyContext {
  readonly cache: AllocationCache;
  readonly dispatcher: Dispatcher;
  /** The last keys for which this process allocated, oldest first. */
  readonly recentKeys: Set<string>;
  readonly nextMark: () => string;
}

export class KeyedAllocation {
  readonly #context: KeyedContext;
  readonly #ticket: Ticket;
  readonly #record: KeyRecord;
  readonly #keyId: string;
  readonly #submit: () => Promise<AllocationResult>;
  #ownAttempt: string | undefined;
  /** No server is written for the key before an attempt is recorded. */
  #sawAttempt = false;
  #reads = 0;
  #sawEnd = false;

  /** `submit` hands the ticket to the dispatcher. It is called again after a `StaleRecord`. */
  constructor(context: KeyedContext, ticket: Ticket, submit: () => Promise<AllocationResult>) {
    this.#submit = submit;
    this.#context = context;
    this.#ticket = ticket;
    this.#keyId = `${ticket.namespace}/${ticket.spec.idempotencyKey}`;
    this.#record = new KeyRecord(context, "server", ticket.namespace, ticket.spec);
    ticket.beforeWrite = (server) => this.#recordAttempt(server);
  }

  run(): Promise<AllocationResult> {
    const { deadline, signal, spec } = this.#ticket;
    const running = this.#record.retrying(deadline, signal, async () => {
      // The first pass does not wait, so that a repeat gets its result at once even if no server is available.
      const result = (await this.#earlierResult()) ?? (await this.#allocate(false));
      return result.state !== "Allocated" && spec.waitSeconds ? this.#allocate(true) : result;
    });
    return running.catch((error: unknown) => Promise.reject(this.#sawAttempt ? error : nothingAllocated(error)));
  }

  async #allocate(waits: boolean): Promise<AllocationResult> {
    const { sideCalls } = this.#context;
    this.#ticket.waits = waits;
    const result = await this.#submit().catch((error: unknown) => this.#refused(error));
    if (result.state === "Allocated") await this.#recordResult(result.gameServer);
    else if (this.#record.state) await this.#record.delete();
    else if (await sideCalls.run(() => this.#record.read(), this.#ticket.signal))
      throw new StaleRecord("the key is already in use");
    return result;
  }

  /** Callers repeat most under overload, and a repeat needs no write. Reading the record of every refused key would add to the load. */
  async #refused(error: unknown): Promise<never> {
    const { recentKeys, sideCalls } = this.#context;
    const isRepeat = recentKeys.has(this.#keyId) && !this.#record.state;
    if (isRepeat && error instanceof AllocationError && isOverload(error)) {
      const record = await sideCalls.run(() => this.#record.read(), this.#ticket.signal);
      if (record?.result) throw new StaleRecord("the key has a result");
    }
    throw error;
  }

  async #recordAttempt({ metadata: { name = "", resourceVersion = "" } }: GameServer): Promise<string> {
    const { clock, nextMark } = this.#context;
    const { namespace, spec } = this.#ticket;
    const id = attemptId(nextMark(), clock.now() + KEY_RETENTION_MS, keyTag(namespace, spec.idempotencyKey));
    this.#ownAttempt = id;
    await this.#record.write({ attempt: { id, gameServerName: name, resourceVersion } });
    this.#sawAttempt = true;
    return id;
  }

  async #recordResult(server: GameServer): Promise<void> {
    const { name, namespace, uid, labels, annotations } = server.metadata;
    const result = stringifyJson({ metadata: { name, namespace, uid, labels, annotations }, status: server.status });
    const attempt = this.#record.state?.attempt;
    await this.#record.write({ attempt, result });
    const { cache, recentKeys } = this.#context;
    if (recentKeys.add(this.#keyId).size > MAX_RECENT_KEYS) recentKeys.delete(recentKeys.values().next().value ?? "");
    const entry = cache.entryOf(server);
    if (entry && attempt) entry.recorded = (entry.recorded ?? new Set()).add(attempt.id);
  }

  /** The result of the recorded attempt. Undefined if there is none, if it can no longer succeed, or if its claim timed out. */
  async #earlierResult(): Promise<AllocationResult | undefined> {
    const { attempt } = this.#record.state ?? {};
    if (!attempt) return undefined;
    this.#sawAttempt = true;
    const replayed = attempt.id !== this.#ownAttempt;
    const { result } = this.#record;
    if (result && !replayed && !pendingClaim(result)) return { state: "Allocated", gameServer: result };
    const server = await this.#record.readServer(attempt.gameServerName);
    if (result) {
      if (pendingClaim(result) && this.#isReclaimed(result, server)) return undefined;
      return { state: "Allocated", gameServer: result, replayed, ended: replayed && !isSameMatch(result, server) };
    }
    if (server && hasAttempt(server, attempt.id)) {
      this.#awaitClaimCheck(server);
      await this.#recordResult(server);
      return { state: "Allocated", gameServer: server, replayed, ended: replayed && !isInMatch(server) };
    }
    if (replayed && server?.metadata.resourceVersion === attempt.resourceVersion) await this.#fence(server);
    return undefined;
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
    throw new StaleRecord("the server has ended");
  }

  /** Avoids returning a server that is about to be shut down. */
  #awaitClaimCheck(server: GameServer): void {
    const isChecked = pendingClaim(server) && server.metadata.annotations?.[SDK_CHECK_ANNOTATION] !== undefined;
    if (isChecked && ++this.#reads < READS_DURING_CLAIM_CHECK) throw new StaleRecord("the claim has timed out");
  }

  async #fence(server: GameServer): Promise<void> {
    if (++this.#reads % READS_BEFORE_FENCING !== 0)
      throw new StaleRecord("another request with this key is in progress");
    await this.#record.fence(server);
  }
}
