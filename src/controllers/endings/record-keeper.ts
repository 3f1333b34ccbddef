import { FLEET_LABEL, GAMESERVER_LABEL } from "#api/agones/constants.ts";
import { emptyMatchEvent } from "#api/endings/empty-match.ts";
import { isFailedMatch, isFailure } from "#api/endings/end-reason.ts";
import { type Ending, GAMESERVERRECORDS, type GameServerRecord, recordNameOf } from "#api/endings/record.ts";
import { isAlreadyExists, isNamespaceTerminating, isRejected, isThrottled, unlessNotFound } from "#api/meta/status.ts";
import type { EndedServer } from "#end-tracking/tracker.ts";
import { Backoff } from "#kube/backoff.ts";
import type { Client } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";
import { decideRetention, RECORD_LIMITS, type RecordRef } from "./decide-retention.ts";
import { FailedStops, referenceTo } from "./failed-stops.ts";

/** The rate of creations for all records together. */
export const CREATION_RATE = { burst: 20, refillMs: 1000 };
/** The rate of creations for one fleet's failures outside a match. */
export const CRASH_LOOP_RATE = { burst: RECORD_LIMITS.other.perFleet, refillMs: 30_000 };
/** How often expiry is checked. That needs no request. */
const IDLE_MS = 600_000;

export interface RecordKeeperOptions {
  readonly client: Pick<Client, "create" | "delete" | "list">;
  /** Records the Warning about a failed stop. */
  readonly recorder: EventRecorder;
  /** Whether records include the game's last output. Default true. */
  readonly recordOutput?: boolean | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  readonly random?: () => number;
}

interface Waiting extends RecordRef {
  readonly record: GameServerRecord;
}

/**
 * Writes a GameServerRecord for each failure and deletes those beyond the limits, one request at a time. It is their
 * only writer, so it lists them once and needs no watch. Records that wait for their turn, for the API server or for the
 * CRD have the same limits as stored ones.
 */
export class RecordKeeper implements Runnable {
  readonly name = "record keeper";
  readonly #options: RecordKeeperOptions;
  readonly #creations: TokenBucket;
  readonly #failedStops: FailedStops;
  readonly #crashLoops = new Map<string, TokenBucket>();
  /** Undefined until they have been listed. */
  #stored: RecordRef[] | undefined;
  #waiting: Waiting[] = [];
  #wake = (): void => {};

  constructor(options: RecordKeeperOptions) {
    this.#options = options;
    this.#creations = new TokenBucket(CREATION_RATE, options.clock);
    this.#failedStops = new FailedStops(options.recorder, options.clock);
  }

  add(ended: EndedServer): void {
    const empty = emptyMatchEvent(ended.ending, ended.isReused ?? false);
    if (empty) this.#options.recorder.event(referenceTo(ended), "Normal", empty.reason, empty.message);
    // A record says that its server is gone.
    if (ended.isReused) return;
    const isFailedStop = this.#failedStops.report(ended);
    const { ending } = ended;
    if (!isFailedStop && !needsRecord(ending)) return;
    const { recordOutput = true, clock } = this.#options;
    const record = recordOf(recordOutput ? ended : { ...ended, output: undefined });
    this.#waiting = decideRetention([...this.#waiting, { ...refOf(record), record }], clock.now());
    this.#wake();
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log, random } = this.#options;
    const backoff = new Backoff({ firstMs: 1000, maxMs: 60_000, clock, random });
    signal.addEventListener("abort", () => this.#wake(), { once: true });
    let failing = false;
    while (!signal.aborted) {
      try {
        await this.#step(signal);
        failing = false;
        backoff.reset();
      } catch (error) {
        if (!failing && !signal.aborted)
          log.warn({ error }, "cannot keep GameServerRecords; retrying. Check their CRD and the controller's role");
        failing = true;
        await backoff.wait(signal);
      }
    }
  }

  /** Makes one request, or waits. Deleting comes first, so the limits are never exceeded by more than one record. */
  async #step(signal: AbortSignal): Promise<void> {
    const { client, clock } = this.#options;
    this.#stored ??= await this.#list(signal);
    const kept = new Set(decideRetention(this.#stored, clock.now()));
    const surplus = this.#stored.find((ref) => !kept.has(ref));
    if (surplus) {
      await unlessNotFound(client.delete(GAMESERVERRECORDS, surplus.namespace, surplus.name));
      this.#stored = this.#stored.filter((ref) => ref !== surplus);
      return;
    }
    const next = this.#next(this.#stored);
    if (!next) return this.#idle(this.#waiting.length > 0 ? CRASH_LOOP_RATE.refillMs : IDLE_MS, signal);
    const delayMs = this.#creations.reserve();
    if (delayMs > 0) await clock.sleep(delayMs, signal);
    await this.#create(next, this.#stored);
  }

  async #list(signal: AbortSignal): Promise<RecordRef[]> {
    const trim = (record: GameServerRecord): GameServerRecord => ({ ...record, spec: { ...record.spec, output: "" } });
    const { items } = await listAll(this.#options.client, GAMESERVERRECORDS, { limit: 200, signal }, trim);
    return items.map(refOf);
  }

  /** The newest record of the fleet with the fewest waiting. Failures during a match come first. */
  #next(stored: readonly RecordRef[]): Waiting | undefined {
    const active = new Set([...stored, ...this.#waiting].map(({ fleet }) => fleet));
    for (const fleet of this.#crashLoops.keys()) if (!active.has(fleet)) this.#crashLoops.delete(fleet);
    const matches = this.#waiting.filter(({ inMatch }) => inMatch);
    return [...Map.groupBy(matches.length > 0 ? matches : this.#waiting, ({ fleet }) => fleet)]
      .sort(([, a], [, b]) => a.length - b.length)
      .find(([fleet]) => matches.length > 0 || this.#takeTurn(fleet))?.[1]
      .at(-1);
  }

  #takeTurn(fleet: string): boolean {
    const bucket = this.#crashLoops.get(fleet) ?? new TokenBucket(CRASH_LOOP_RATE, this.#options.clock);
    this.#crashLoops.set(fleet, bucket);
    return bucket.take();
  }

  async #create(next: Waiting, stored: RecordRef[]): Promise<void> {
    const { record, ...ref } = next;
    const isKnown = stored.some(({ namespace, name }) => name === ref.name && namespace === ref.namespace);
    try {
      if (!isKnown) await this.#options.client.create(GAMESERVERRECORDS, record);
      if (!isKnown) stored.push(ref);
    } catch (error) {
      if (!isRejected(error) || isThrottled(error)) {
        // The record may have been created, and a retry is not certain.
        this.#stored = undefined;
        throw error;
      }
      if (isAlreadyExists(error)) stored.push(ref);
      else if (!isNamespaceTerminating(error))
        this.#options.log.warn({ error, record: ref.name }, "cannot create a GameServerRecord; dropping it");
    }
    this.#waiting = this.#waiting.filter((other) => other !== next);
  }

  async #idle(ms: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const cancel = this.#options.clock.after(ms, resolve);
    await promise;
    cancel();
  }
}

/** A slow restart does not count against its build, but nothing else would say why a fleet is not reusing its servers. */
const needsRecord = (ending: Ending): boolean =>
  isFailedMatch(ending) || ending.reason === "SlowRestart" || (isFailure(ending.reason) && !wasStoppedIdle(ending));

/** An orderly shutdown of a node, or of the local cluster, does no harm to an idle server. Its records would only hide real failures. */
const wasStoppedIdle = ({ reason, inMatch, exitCode, signal }: Ending): boolean =>
  (reason === "NodeLost" || reason === "ClusterStopped") && !inMatch && (exitCode === 0 || signal === "SIGTERM");

const recordOf = ({ namespace, ending, output }: EndedServer): GameServerRecord => ({
  apiVersion: `${GAMESERVERRECORDS.group}/${GAMESERVERRECORDS.version}`,
  kind: GAMESERVERRECORDS.kind,
  metadata: {
    namespace,
    name: recordNameOf(ending.gameServerName, ending.gameServerUID),
    labels: {
      // Without a template to compare with, these include the labels by which a GitOps tool would claim the record.
      ...(ending.templateHash && ending.labels),
      [GAMESERVER_LABEL]: ending.gameServerName,
      ...(ending.fleetName && { [FLEET_LABEL]: ending.fleetName }),
    },
  },
  spec: { ...ending, output },
});

const refOf = ({ metadata: { namespace = "", name = "" }, spec }: GameServerRecord): RecordRef => ({
  namespace,
  name,
  fleet: `${namespace}/${spec.fleetName ?? ""}`,
  inMatch: spec.inMatch,
  reason: spec.reason,
  // `endedAt` can be from a node's clock.
  endedAt: Date.parse(spec.noticedAt ?? spec.endedAt),
});
