import { LRUCache } from "lru-cache";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import {
  ALLOCATIONKEYS,
  type AllocationKey,
  type AllocationKeySpec,
  CALL_ID,
  COORDINATION_API_VERSION,
  expiryLabels,
  FORWARDED_KEY_PREFIX,
  RECLAIMED_ANNOTATION,
  SOURCE_PIN,
} from "#api/allocation/coordination.ts";
import { type KeyPurpose, keyRecordName } from "#api/allocation/key-names.ts";
import { CLAIM_MARGIN_MS, KEY_RETENTION_MS, MAX_KEYS } from "#api/allocation/limits.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { isDns1123Label } from "#api/meta/names.ts";
import { quoted } from "#api/meta/quote.ts";
import { isAlreadyExists, isConflict, isNotFound, isRejected, statusError, unlessDeleted } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { decideKey, type KeyState } from "#rules/allocation/decide-key.ts";
import { matchIdIn } from "#rules/match/names.ts";
import { transition } from "#rules/match/transition.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Deadline } from "#runtime/deadline.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";
import type { Admission, CallKind, Requester } from "../admit/admission.ts";
import { seatingCallOf } from "../call.ts";
import { failure, overloaded, Refusal } from "../failure.ts";
import { retryDelayMs } from "../write/guarded-write.ts";
import { isRepeat, type RequestHashes, requestHashes } from "./request-hash.ts";

export interface KeyContext {
  readonly client: Client;
  readonly clock: Clock;
  readonly admission: Admission;
  /** Limit each namespace's rate of new records, and so the number that are stored. Keys that other clusters generated cannot use up callers' own. */
  readonly limitsOf: (namespace: string) => Readonly<Record<"own" | "forwarded" | "pins", TokenBucket>>;
}

/** How long another request's attempt is left to finish before it is cancelled. */
const ATTEMPT_MS = 250;
const KEY_RATE = { burst: MAX_KEYS, refillMs: KEY_RETENTION_MS / MAX_KEYS };
const MAX_NAMESPACES = 4096;

export function keyContext(client: Client, clock: Clock, admission: Admission): KeyContext {
  const limit = (): TokenBucket => new TokenBucket(KEY_RATE, clock);
  const limits = new LRUCache<string, ReturnType<KeyContext["limitsOf"]>>({
    max: MAX_NAMESPACES,
    memoMethod: () => ({ own: limit(), forwarded: limit(), pins: limit() }),
  });
  return { client, clock, admission, limitsOf: (namespace) => limits.memo(namespace) };
}

/** Another request changed the record first, or an API call failed temporarily. The record must be read again. */
export class StaleRecord extends Error {
  override readonly name = "StaleRecord";
  readonly code = "StaleRecord";
  readonly purpose: KeyPurpose;

  constructor(purpose: KeyPurpose, message: string, options?: ErrorOptions) {
    super(message, options);
    this.purpose = purpose;
  }
}

/** The record could not be read or written, so what the key holds is not known. */
export class NotRecorded extends Refusal {
  constructor(purpose: KeyPurpose, cause: Error) {
    super(failure("Unknown", `could not record the ${nounOf(purpose)}: ${cause.message}`, { cause }));
  }
}

/** One request's view of the AllocationKey for one of its keys. Every change is conditional on the version last seen. */
export class KeyRecord {
  readonly #context: KeyContext;
  readonly #requester: Requester;
  readonly #purpose: KeyPurpose;
  readonly #name: string;
  readonly #key: string;
  /** Undefined if any request may use the record. */
  readonly #hashes: RequestHashes | undefined;
  readonly #retentionMs: number;
  #stored: AllocationKey | undefined;
  /** The attempt that was last seen, and the monotonic time from which it may be cancelled. */
  #attempt: { readonly id: string | undefined; readonly endsAt: number; readonly isOwn: boolean } | undefined;

  constructor(context: KeyContext, purpose: KeyPurpose, requester: Requester) {
    const { spec } = requester;
    const isWorld = purpose === "world";
    this.#context = context;
    this.#requester = requester;
    this.#purpose = purpose;
    this.#key = (isWorld ? spec.exclusiveKey : spec.idempotencyKey) ?? "";
    this.#name = keyRecordName(purpose, this.#key);
    this.#hashes = isWorld || spec.confirm ? undefined : requestHashes(spec);
    // A confirmation needs the record for as long as its claim can be pending.
    const claimMs = isWorld ? 0 : (spec.claimTimeoutSeconds ?? 0) * 1000;
    this.#retentionMs = Math.max(KEY_RETENTION_MS, claimMs + CLAIM_MARGIN_MS);
  }

  /** The state last read or written. Undefined if the record is not known to exist. */
  get state(): AllocationKeySpec | undefined {
    return this.#stored?.spec;
  }

  /** This request recorded the attempt. */
  get isOwn(): boolean {
    return this.#attempt?.isOwn === true && this.#attempt.id === this.state?.attempt?.id;
  }

  /** The request holds seats, and belongs to the call that recorded the attempt. */
  get isOfSeatingCall(): boolean {
    const stored = this.#stored?.metadata.annotations?.[CALL_ID];
    return stored !== undefined && stored === this.#seatingCall;
  }

  get #seatingCall(): string | undefined {
    const { spec, call } = this.#requester;
    return this.#purpose === "server" ? seatingCallOf(spec, call.caller.hint) : undefined;
  }

  /** The UID of the server whose claim timed out, if any. */
  get reclaimed(): string | undefined {
    return this.#stored?.metadata.annotations?.[RECLAIMED_ANNOTATION];
  }

  get uid(): string | undefined {
    return this.#stored?.metadata.uid;
  }

  /** The UID of the pin whose forwarded request created the record. */
  get sourcePin(): string | undefined {
    return this.#stored?.metadata.annotations?.[SOURCE_PIN];
  }

  /** Rejects with Conflict if the key belongs to a different request. */
  async read(kind: CallKind): Promise<AllocationKeySpec | undefined> {
    // A missing or invalid namespace holds no objects, and has no API path.
    if (isDns1123Label(this.#requester.namespace).length > 0) return undefined;
    const { namespace } = this.#requester;
    this.#stored = await this.#call(kind, (client) => unlessDeleted(client.get(ALLOCATIONKEYS, namespace, this.#name)));
    const { spec, call } = this.#requester;
    if (!this.state || !this.#hashes || isRepeat(spec, this.#hashes, this.state)) return this.state;
    const matchId = matchIdIn(spec.metadata);
    const match = matchId ? ` (match ID ${quoted(matchId)})` : "";
    const problem = "was already used with a different request";
    // The caller has not written a key that comes from its match ID.
    if (matchId && call.followsMatch) throw statusError("Conflict", `the match ID ${quoted(matchId)} ${problem}`);
    throw statusError("Conflict", `spec.idempotencyKey: ${quoted(this.#key)} ${problem}${match}`);
  }

  /** Reads the server that the record names, bypassing the cache. */
  async inspect(kind: CallKind = "record"): Promise<KeyState> {
    const { state } = this;
    const name = state?.attempt?.gameServerName;
    return decideKey(this.#purpose, state, name ? await this.readServer(name, kind) : undefined);
  }

  readServer(name: string, kind: CallKind = "record"): Promise<GameServer | undefined> {
    return this.#call(kind, (client) => unlessDeleted(client.get(GAMESERVERS, this.#requester.namespace, name)), true);
  }

  /** Creates the record for a server that already runs the key's match. */
  restore(server: GameServer): Promise<void> {
    const attempt = { id: "", gameServerName: server.metadata.name ?? "", resourceVersion: "" };
    return this.write({ attempt, result: resultOf(server) });
  }

  /** Names the version of a server that the request is about to replace, and the result if later versions may not show it. */
  recordAttempt(id: string, server: GameServer, result?: GameServer): Promise<void> {
    const { name: gameServerName = "", resourceVersion = "" } = server.metadata;
    this.#attempt = { id, endsAt: 0, isOwn: true };
    return this.write({
      attempt: { id, gameServerName, resourceVersion, ...(result && { result: resultOf(result) }) },
    });
  }

  /** Makes a pending or stale key free. Throws `StaleRecord` while another request is likely to finish its attempt. */
  async free(state: KeyState): Promise<void> {
    // A request selects again only if its own write was not applied, and is no longer in flight.
    if (state.type !== "stale" && (state.type !== "pending" || this.isOwn)) return;
    const [id, now] = [this.state?.attempt?.id, this.#context.clock.monotonic()];
    if (!this.#attempt || this.#attempt.id !== id) this.#attempt = { id, endsAt: now + ATTEMPT_MS, isOwn: false };
    if (state.type === "pending" && now < this.#attempt.endsAt)
      throw this.stale("another request with this key is in progress");
    await this.updateServer(transition(state.server, { type: "Fence" }));
  }

  async write(state: Omit<AllocationKeySpec, "key" | keyof RequestHashes>, kind: CallKind = "record"): Promise<void> {
    const { clock, limitsOf } = this.#context;
    const labels = expiryLabels(clock.now() + this.#retentionMs);
    const pinId = this.#requester.spec.multiClusterSetting?.policySelector?.matchLabels?.[SOURCE_PIN];
    const metadata = this.#stored?.metadata ?? (pinId ? { annotations: { [SOURCE_PIN]: pinId } } : {});
    const callId = state.result ? undefined : this.#seatingCall;
    const ofCall = callId && { annotations: { ...metadata.annotations, [CALL_ID]: callId } };
    const record: AllocationKey = {
      apiVersion: COORDINATION_API_VERSION,
      kind: ALLOCATIONKEYS.kind,
      metadata: { ...metadata, ...ofCall, namespace: this.#requester.namespace, name: this.#name, labels },
      spec: { key: this.#key, requestHash: "", ...this.#hashes, ...state },
    };
    if (this.#stored) {
      this.#stored = await this.#call(kind, (client) => client.update(ALLOCATIONKEYS, record), true);
      return;
    }
    const origin = this.#key.startsWith(FORWARDED_KEY_PREFIX) ? "forwarded" : "own";
    const limit = limitsOf(this.#requester.namespace)[this.#purpose === "cluster" ? "pins" : origin];
    this.#stored = await this.#call(kind, async (client) =>
      limit.take() ? client.create(ALLOCATIONKEYS, record) : undefined,
    );
    if (this.#stored) return;
    if (await this.read("record")) throw this.stale("the key is already in use");
    throw new Refusal(
      overloaded(
        `new ${nounOf(this.#purpose)}s: the limit is ${MAX_KEYS} in ${KEY_RETENTION_MS / 60_000} minutes for each namespace`,
      ),
    );
  }

  /** Stores the server as the attempt allocated it. A confirmation may lack the request's fields, so it changes nothing else. */
  async storeResult(server: GameServer, kind: CallKind = "record"): Promise<void> {
    const result = resultOf(server);
    const stored = this.#stored;
    const attempt = stored?.spec.attempt && { ...stored.spec.attempt, result: undefined };
    if (!stored || !this.#requester.spec.confirm) return this.write({ attempt, result }, kind);
    const record = { ...stored, spec: { ...stored.spec, attempt, result } };
    this.#stored = await this.#call(kind, (client) => client.update(ALLOCATIONKEYS, record), true);
  }

  async delete(): Promise<void> {
    const { uid = "", resourceVersion = "", namespace = "" } = this.#stored?.metadata ?? {};
    const options = { preconditions: { uid, resourceVersion } };
    await this.#call("record", (client) => client.delete(ALLOCATIONKEYS, namespace, this.#name, options), true);
    this.#stored = undefined;
  }

  /** Throws `StaleRecord` if the server has changed since it was read. A dry run goes on as if the update had succeeded. */
  updateServer(server: GameServer, kind: CallKind = "record"): Promise<GameServer> {
    if (this.#requester.call.dryRun) return Promise.resolve(server);
    return this.#call(kind, (client) => client.update(GAMESERVERS, server), true);
  }

  stale(why: string, cause?: unknown): StaleRecord {
    return new StaleRecord(this.#purpose, why, { cause });
  }

  /** Makes an API call in its turn. An error becomes `StaleRecord` if a retry can help, and otherwise `NotRecorded`. */
  #call<T>(kind: CallKind, call: (client: Client) => Promise<T>, hasExisted = false): Promise<T> {
    const { admission, client } = this.#context;
    // Nothing depends on a dry run, so it takes no slot that outlasts its caller.
    const lane = kind === "record" && this.#requester.call.dryRun ? "lookup" : kind;
    return admission.run(lane, this.#requester, () =>
      call(client).catch((error: Error) => {
        const hasChanged = isConflict(error) || isAlreadyExists(error) || (hasExisted && isNotFound(error));
        const canRetry = hasChanged || !isRejected(error) || error.status.code === 429;
        throw canRetry ? this.stale(error.message, error) : new NotRecorded(this.#purpose, error);
      }),
    );
  }
}

/** Runs `step` again after each `StaleRecord`, until the deadline. */
export async function retrying<T>(
  clock: Clock,
  deadline: Deadline,
  signal: AbortSignal | undefined,
  step: (isRetry: boolean) => Promise<T>,
): Promise<T> {
  for (let failures = 0; ; failures++) {
    try {
      return await step(failures > 0);
    } catch (error) {
      if (!(error instanceof StaleRecord)) throw error;
      if (signal?.aborted || deadline.hasPassed) throw new NotRecorded(error.purpose, error);
      if (failures > 1) await clock.sleep(retryDelayMs(failures - 2));
    }
  }
}

const resultOf = ({ metadata: { name, namespace, uid, labels, annotations }, status }: GameServer): string =>
  stringifyJson({ metadata: { name, namespace, uid, labels, annotations }, status });

const nounOf = (purpose: KeyPurpose): string => (purpose === "world" ? "world name" : "idempotency key");
