import { hash } from "node:crypto";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import {
  ALLOCATIONKEYS,
  type AllocationKey,
  type AllocationKeySpec,
  COORDINATION_API_VERSION,
  expiryLabels,
  type KeyPurpose,
  keyRecordName,
  RECLAIMED_ANNOTATION,
} from "#api/allocation/coordination.ts";
import { fenced } from "#api/allocation/decide-world.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { KEY_RETENTION_MS, MAX_KEYS } from "#api/allocation/limits.ts";
import { type JsonObject, parseJson, stringifyJson } from "#api/meta/json.ts";
import { isDns1123Label } from "#api/meta/names.ts";
import { order } from "#api/meta/object-order.ts";
import { quoted } from "#api/meta/quote.ts";
import { isAlreadyExists, isConflict, isNotFound, isRejected, unlessDeleted } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";
import { AllocationError, overloadError, refusal } from "../allocation-error.ts";
import { retryDelayMs } from "../write/guarded-write.ts";

export interface KeyContext {
  readonly client: Client;
  readonly clock: Clock;
  /** Limits the rate of new keys, and so the number that are stored. */
  readonly newKeys: TokenBucket;
  /** The same for keys that other clusters generated, so that they cannot use up the limit of callers' own keys. */
  readonly forwardedKeys: TokenBucket;
  /** For API calls that the limit on writes does not cover, so that a flood of them cannot delay the writes. */
  readonly sideCalls: Semaphore;
}

export const FORWARDED_KEY_PREFIX = "forwarded-";
const MAX_SIDE_CALLS = 16;
const CLAIM_MARGIN_MS = 120_000;
const KEY_RATE = { burst: MAX_KEYS, refillMs: KEY_RETENTION_MS / MAX_KEYS };

export const keyContext = (client: Client, clock: Clock): KeyContext => ({
  client,
  clock,
  newKeys: new TokenBucket(KEY_RATE, clock),
  forwardedKeys: new TokenBucket(KEY_RATE, clock),
  sideCalls: new Semaphore(MAX_SIDE_CALLS),
});

/** Another request changed the record first, or an API call failed temporarily. The record must be read again. */
export class StaleRecord extends Error {
  override readonly name = "StaleRecord";
  readonly code = "StaleRecord";
}

/** One request's view of the AllocationKey for one of its keys. Every change is conditional on the version last seen. */
export class KeyRecord {
  readonly #context: KeyContext;
  readonly #namespace: string;
  readonly #purpose: KeyPurpose;
  readonly #name: string;
  readonly #key: string;
  /** Undefined if any request may use the record. */
  readonly #requestHash: string | undefined;
  readonly #retentionMs: number;
  #stored: AllocationKey | undefined;

  constructor(context: KeyContext, purpose: KeyPurpose, namespace: string, spec: GameServerAllocationSpec) {
    const isWorld = purpose === "world";
    this.#context = context;
    this.#namespace = namespace;
    this.#purpose = purpose;
    this.#key = (isWorld ? spec.exclusiveKey : spec.idempotencyKey) ?? "";
    this.#name = keyRecordName(purpose, this.#key);
    this.#requestHash = isWorld || spec.confirm ? undefined : requestHash(spec);
    // A confirmation needs the record for as long as its claim can be pending.
    const claimMs = isWorld ? 0 : (spec.claimTimeoutSeconds ?? 0) * 1000;
    this.#retentionMs = Math.max(KEY_RETENTION_MS, claimMs + CLAIM_MARGIN_MS);
  }

  /** The state last read or written. Undefined if the record is not known to exist. */
  get state(): AllocationKeySpec | undefined {
    return this.#stored?.spec;
  }

  /** The server as it was allocated, if that has been recorded. */
  get result(): GameServer | undefined {
    const text = this.state?.result;
    return text ? GAMESERVERS.decode(parseJson(text) as JsonObject) : undefined;
  }

  /** The UID of the server whose claim timed out, if any. */
  get reclaimed(): string | undefined {
    return this.#stored?.metadata.annotations?.[RECLAIMED_ANNOTATION];
  }

  /** Rejects with Conflict if the key belongs to a different request. */
  async read(): Promise<AllocationKeySpec | undefined> {
    // A missing or invalid namespace holds no objects, and has no API path.
    if (isDns1123Label(this.#namespace).length > 0) return undefined;
    const reading = this.#context.client.get(ALLOCATIONKEYS, this.#namespace, this.#name);
    this.#stored = await unlessDeleted(reading).catch(this.#rethrow);
    if (this.state && this.#requestHash && this.state.requestHash !== this.#requestHash)
      throw refusal("Conflict", `spec.idempotencyKey: ${quoted(this.#key)} was already used with a different request`);
    return this.state;
  }

  async write(state: Omit<AllocationKeySpec, "key" | "requestHash">): Promise<void> {
    const { client, clock } = this.#context;
    const newKeys = this.#context[this.#key.startsWith(FORWARDED_KEY_PREFIX) ? "forwardedKeys" : "newKeys"];
    const labels = expiryLabels(clock.now() + this.#retentionMs);
    const record: AllocationKey = {
      apiVersion: COORDINATION_API_VERSION,
      kind: ALLOCATIONKEYS.kind,
      metadata: { ...this.#stored?.metadata, namespace: this.#namespace, name: this.#name, labels },
      spec: { key: this.#key, requestHash: this.#requestHash ?? "", ...state },
    };
    if (this.#stored) this.#stored = await client.update(ALLOCATIONKEYS, record).catch(this.#rethrowForExisting);
    else if (newKeys.take()) this.#stored = await client.create(ALLOCATIONKEYS, record).catch(this.#rethrow);
    else if (await this.read()) throw new StaleRecord("the key is already in use");
    else
      throw overloadError(
        `new ${nounOf(this.#purpose)}s: the limit is ${MAX_KEYS} in ${KEY_RETENTION_MS / 60_000} minutes`,
      );
  }

  async delete(): Promise<void> {
    const { uid = "", resourceVersion = "" } = this.#stored?.metadata ?? {};
    const options = { preconditions: { uid, resourceVersion } };
    await this.#context.client
      .delete(ALLOCATIONKEYS, this.#namespace, this.#name, options)
      .catch(this.#rethrowForExisting);
    this.#stored = undefined;
  }

  /** Reads a server that the record names, bypassing the cache. */
  readServer(name: string): Promise<GameServer | undefined> {
    return unlessDeleted(this.#context.client.get(GAMESERVERS, this.#namespace, name)).catch(this.#rethrowForExisting);
  }

  /** Throws `StaleRecord` if the server has changed since it was read. */
  updateServer(server: GameServer): Promise<GameServer> {
    return this.#context.client.update(GAMESERVERS, server).catch(this.#rethrowForExisting);
  }

  /** Cancels an attempt that names this version of the server. */
  async fence(server: GameServer): Promise<void> {
    await this.updateServer(fenced(server));
  }

  /** Runs `step`. After a `StaleRecord`, reads the record and runs it again, until the monotonic `deadline`. */
  retrying<T>(deadline: number, signal: AbortSignal | undefined, step: () => Promise<T>): Promise<T> {
    return retrying(this.#context.clock, this.#purpose, deadline, signal, async (isRetry) => {
      if (isRetry) await this.read();
      return step();
    });
  }

  /** Converts an API error to `StaleRecord` if a retry can help, and otherwise to `AllocationError`. */
  readonly #rethrow = (error: Error): never => {
    const retryable =
      [isConflict, isAlreadyExists].some((test) => test(error)) || !isRejected(error) || error.status.code === 429;
    throw retryable ? new StaleRecord(error.message, { cause: error }) : notRecorded(this.#purpose, error);
  };

  /** The same for an object that existed, and may have been deleted since. */
  readonly #rethrowForExisting = (error: Error): never => {
    if (isNotFound(error)) throw new StaleRecord(error.message, { cause: error });
    return this.#rethrow(error);
  };
}

/** Runs `step` again after each `StaleRecord`, until the monotonic `deadline`. */
export async function retrying<T>(
  clock: Clock,
  purpose: KeyPurpose,
  deadline: number,
  signal: AbortSignal | undefined,
  step: (isRetry: boolean) => Promise<T>,
): Promise<T> {
  for (let failures = 0; ; failures++) {
    try {
      return await step(failures > 0);
    } catch (error) {
      if (!(error instanceof StaleRecord)) throw error;
      if (signal?.aborted || clock.monotonic() >= deadline) throw notRecorded(purpose, error);
      if (failures > 1) await clock.sleep(retryDelayMs(failures - 2));
    }
  }
}

const nounOf = (purpose: KeyPurpose): string => (purpose === "world" ? "exclusive key" : "idempotency key");

/** A world's record is written only before the server. */
const notRecorded = (purpose: KeyPurpose, cause: Error): AllocationError =>
  new AllocationError("Unknown", `could not record the ${nounOf(purpose)}: ${cause.message}`, {
    cause,
    outcomeUnknown: purpose !== "world",
  });

const digest = (text: string): string => hash("sha256", text).slice(0, 40);

/** Covers what selects and changes a server. It ignores map order and the zero values that protocols add, so a repeat may use another protocol. */
function requestHash(spec: GameServerAllocationSpec): string {
  const sorted = <T>(
    map: Readonly<Record<string, T>> | undefined,
    normalize: (value: T) => unknown = (value) => value,
  ) =>
    Object.entries(map ?? {})
      .sort(([a], [b]) => order(a, b))
      .map(([name, value]) => [name, normalize(value)]);
  const bounds = (condition: Readonly<Record<string, unknown>> | undefined) =>
    sorted(condition).filter(([, value]) => value);
  const selectors = (spec.selectors ?? []).map((selector) => [
    sorted(selector.matchLabels),
    (selector.matchExpressions ?? []).map(({ key, operator, values }) => [key, operator, values ?? []]),
    selector.gameServerState ?? "Ready",
    bounds(selector.players),
    sorted(selector.counters, bounds),
    sorted(selector.lists, bounds),
  ]);
  return digest(
    stringifyJson([
      selectors,
      spec.scheduling ?? "Packed",
      (spec.priorities ?? []).map(bounds),
      sorted(spec.metadata?.labels),
      sorted(spec.metadata?.annotations),
      sorted(spec.counters, ({ action, amount, capacity }) => [action ?? null, amount ?? null, capacity ?? null]),
      sorted(spec.lists, ({ addValues, deleteValues, capacity, holdSeconds }) => [
        addValues ?? [],
        deleteValues ?? [],
        capacity ?? null,
        ...(holdSeconds ? [holdSeconds] : []),
      ]),
      spec.claimTimeoutSeconds ?? 0,
      ...(spec.exclusiveKey ? [spec.exclusiveKey] : []),
    ]),
  );
}
