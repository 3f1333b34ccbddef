import { WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import { keyRecordName } from "#api/allocation/key-names.ts";
import { GAMESERVERRECORDS, type GameServerRecord, recordNameOf } from "#api/endings/record.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { unlessDeleted } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import type { Query } from "#rules/match/decide-match.ts";
import { serverUidOf } from "#rules/match/describe.ts";
import { MATCH_LABEL, matchKeyOf, matchLabelOf, worldLabelOf } from "#rules/match/names.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";
import { overloaded, Refusal } from "../../failure.ts";

export interface ReadLimits {
  /** The most API requests in progress. */
  readonly slots: number;
  readonly perSecond: number;
}

/** The least time between two lists of one queue. A list makes the API server test every server of the namespace. */
const LIST_INTERVAL_MS = 50;
/** The most label values in one list, which keeps its URL below 8 KiB. */
const MAX_VALUES = 100;
const MAX_BATCHES_PER_QUEUE = 100;
const MAX_QUEUES = 1000;
const TIMEOUT_MS = 5000;

/** One API request that has not been sent yet. Whoever joins it therefore sees every write that came before. */
interface Batch extends PromiseWithResolvers<readonly KubeObject[]> {
  readonly values: Set<string>;
  readonly signals: AbortSignal[];
}

/** The queued reads of one namespace and kind, by one label or by name. */
interface ReadQueue {
  readonly namespace: string;
  readonly type: ResourceType<KubeObject>;
  readonly label: string | undefined;
  readonly batches: Batch[];
  /** True for `LIST_INTERVAL_MS` after a list. */
  isThrottled: boolean;
}

/** Reads servers from the API server. Concurrent lookups share requests, and namespaces take turns. */
export class FreshReads {
  readonly #client: Reader;
  readonly #clock: Clock;
  readonly #rate: TokenBucket;
  readonly #queues = new Map<string, ReadQueue>();
  #freeSlots: number;

  constructor(client: Reader, { slots, perSecond }: ReadLimits, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
    this.#rate = new TokenBucket({ burst: perSecond, refillMs: 1000 / perSecond }, clock);
    this.#freeSlots = slots;
  }

  /** The server with the query's name, or else those that have its world or ID as their label. */
  async servers({ namespace, gameServerName, matchId, world }: Query, signal: AbortSignal): Promise<GameServer[]> {
    const label = gameServerName ? undefined : world ? WORLD_LABEL : MATCH_LABEL;
    const value = gameServerName || (world ? worldLabelOf(world) : matchLabelOf(matchId));
    const servers = await this.#read(GAMESERVERS, namespace, label, value, signal);
    return servers.filter(({ metadata }) => !label || metadata.labels?.[label] === value);
  }

  /** The name of the server that an idempotency key took, while the key is remembered. By default, that is the match ID's first key. */
  async serverOfKey(
    { namespace, fleet, matchId }: Query,
    signal: AbortSignal,
    key = matchKeyOf(namespace, fleet, matchId),
  ): Promise<string | undefined> {
    const name = keyRecordName("server", key);
    const [record] = await this.#read(ALLOCATIONKEYS, namespace, undefined, name, signal);
    return record?.spec.attempt?.gameServerName;
  }

  /** The record of the server that the query names with its match UID. Only a server that has failed leaves one. */
  async record(
    { namespace, gameServerName, matchUid }: Query,
    signal: AbortSignal,
  ): Promise<GameServerRecord | undefined> {
    const name = recordNameOf(gameServerName, serverUidOf(matchUid));
    return (await this.#read(GAMESERVERRECORDS, namespace, undefined, name, signal))[0];
  }

  #read<T extends KubeObject>(
    type: ResourceType<T>,
    namespace: string,
    label: string | undefined,
    value: string,
    signal: AbortSignal,
  ): Promise<readonly T[]> {
    const batch = this.#batchFor({ namespace, type, label }, value);
    batch.values.add(value);
    batch.signals.push(signal);
    this.#advance();
    return batch.promise as Promise<readonly T[]>;
  }

  /** Finds or queues a batch that can read `value`. Throws `Refusal` if the queues are full. */
  #batchFor({ namespace, type, label }: Pick<ReadQueue, "namespace" | "type" | "label">, value: string): Batch {
    const key = `${namespace} ${type.plural} ${label}`;
    const queue = this.#queues.get(key) ?? { namespace, type, label, batches: [], isThrottled: false };
    const open = queue.batches.find(({ values }) => values.has(value) || (label && values.size < MAX_VALUES));
    if (open) return open;
    if (queue.batches.length >= MAX_BATCHES_PER_QUEUE || (!this.#queues.has(key) && this.#queues.size >= MAX_QUEUES))
      throw new Refusal(overloaded("lookups of matches that need the API server"));
    const batch = { ...Promise.withResolvers<readonly KubeObject[]>(), values: new Set<string>(), signals: [] };
    queue.batches.push(batch);
    this.#queues.set(key, queue);
    return batch;
  }

  /** Sends batches while slots are free, taking the queues in turn. */
  #advance(): void {
    for (const [key, queue] of this.#queues) {
      if (this.#freeSlots === 0) return;
      if (queue.isThrottled) continue;
      this.#queues.delete(key);
      const batch = queue.batches.shift();
      if (!batch) continue;
      // The queue goes to the back, where this loop reaches it again.
      this.#queues.set(key, queue);
      if (batch.signals.every(({ aborted }) => aborted)) batch.reject(batch.signals[0]?.reason);
      else void this.#send(queue, batch);
    }
  }

  async #send(queue: ReadQueue, batch: Batch): Promise<void> {
    const clock = this.#clock;
    const delayMs = this.#rate.reserve();
    this.#freeSlots--;
    if (queue.label) {
      queue.isThrottled = true;
      clock.after(delayMs + LIST_INTERVAL_MS, () => {
        queue.isThrottled = false;
        this.#advance();
      });
    }
    if (delayMs > 0) await clock.sleep(delayMs);
    await Deadline.after(clock, TIMEOUT_MS)
      .run(undefined, (signal) => this.#request(queue, [...batch.values], signal))
      .then(batch.resolve, batch.reject);
    this.#freeSlots++;
    this.#advance();
  }

  async #request(
    { namespace, type, label }: ReadQueue,
    values: string[],
    signal: AbortSignal,
  ): Promise<readonly KubeObject[]> {
    const labelSelector = `${label} in (${values.join()})`;
    if (label) return (await this.#client.list(type, { namespace, labelSelector, signal })).items;
    const object = await unlessDeleted(this.#client.get(type, namespace, values[0] ?? ""));
    return object ? [object] : [];
  }
}
