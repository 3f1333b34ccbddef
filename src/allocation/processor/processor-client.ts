/** Sends allocation requests to the leading processor in batches, and follows it across failovers. */
import { randomUUID } from "node:crypto";
import { toBinary } from "@bufbuild/protobuf";
import { createClient } from "@connectrpc/connect";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { type AllocationRequest, AllocationRequestSchema } from "#proto/gen/allocation/allocation_pb.ts";
import { Processor, type ResponseWrapper } from "#proto/gen/allocation/processor_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { AllocationError, isOverload, nothingAllocated, toAllocationError, withCodeOf } from "../allocation-error.ts";
import { type Allocate, type CallOptions, remainingTime } from "../allocator.ts";
import { toRequest } from "../protocol/request.ts";
import { findLeader, type ProcessorConnection } from "./find-leader.ts";
import { Outbox, unwrap } from "./protocol.ts";

export interface ProcessorClientOptions {
  /** The current `ip:port` of every processor. */
  readonly addresses: () => Promise<readonly string[]>;
  readonly clientId: string;
  readonly maxBatchSize: number;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Pending extends CallOptions {
  readonly request: AllocationRequest;
  readonly bytes: number;
  readonly waitEnds: number;
  readonly callerMs: () => number | undefined;
  readonly result: PromiseWithResolvers<ResponseWrapper>;
  /** A processor that was lost may have allocated for its key. */
  inDoubt?: boolean;
}

const LOST = new AllocationError(
  "Unavailable",
  "lost the connection to the processor; a server may have been allocated",
  {
    outcomeUnknown: true,
  },
);

/** A request's own wait is added to this. */
const TIMEOUT_SECONDS = 30;
const RECONNECT_MS = 250;
/** A value takes at least two bytes, so even with one more request of the largest size, the processor accepts the batch. */
const FULL_BATCH_BYTES = 512 * 1024;
/** The largest value of the field. */
const MAX_TIMEOUT_MS = 2 ** 32 - 1;

export class ProcessorClient implements Runnable {
  readonly name = "processor client";
  /** Takes valid requests. While there is no leader they are queued. */
  readonly allocate: Allocate = (allocation, options) => this.#allocate(allocation, options);
  readonly #options: ProcessorClientOptions;
  /** Both by request ID, in arrival order. */
  #queued = new Map<string, Pending>();
  readonly #sent = new Map<string, Pending>();
  #outbox: Outbox | undefined;
  #isPulled = false;

  constructor(options: ProcessorClientOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { addresses, clock, log } = this.#options;
    let hasWarned = false;
    while (!signal.aborted) {
      try {
        const leader = await findLeader(await addresses(), signal);
        log.info({ address: leader.address }, "connected to the processor");
        hasWarned = false;
        await this.#stream(leader, signal);
      } catch (error) {
        if (!hasWarned && !signal.aborted) log.warn({ error }, "no connection to the processor; retrying");
        hasWarned = true;
      }
      await clock.sleep(RECONNECT_MS, signal).catch(() => {});
    }
  }

  async #allocate(allocation: GameServerAllocation, options: CallOptions): Promise<GameServerAllocation> {
    const { dryRun, namespaces, signal } = options;
    if (signal.aborted) throw nothingAllocated(signal.reason);
    const { clock } = this.#options;
    const id = randomUUID();
    const request = toRequest(allocation);
    // Encoding here also keeps a request that cannot be encoded from breaking the shared stream.
    const bytes = toBinary(AllocationRequestSchema, request).length;
    const result = Promise.withResolvers<ResponseWrapper>();
    // A request that was sent stays pending: only the processor knows whether the cancellation came in time.
    const cancel = (): void => {
      if (this.#queued.delete(id)) result.reject(nothingAllocated(signal.reason));
      else this.#outbox?.send({ case: "cancelRequestId", value: id });
    };
    const seconds = TIMEOUT_SECONDS + request.waitSeconds;
    const cancelTimer = clock.after(seconds * 1000, () => {
      result.reject(
        new AllocationError("DeadlineExceeded", `allocation timeout after ${seconds}s`, {
          outcomeUnknown: this.#sent.has(id),
        }),
      );
      cancel();
    });
    signal.addEventListener("abort", cancel);
    const waitEnds = clock.monotonic() + request.waitSeconds * 1000;
    const pending: Pending = {
      request,
      bytes,
      waitEnds,
      callerMs: remainingTime(options, clock),
      dryRun,
      namespaces,
      signal,
      result,
    };
    this.#queued.set(id, pending);
    this.#sendBatch();
    try {
      return unwrap(allocation, await result.promise);
    } catch (cause) {
      let error = toAllocationError(cause);
      if (error.code === "Canceled" && signal.aborted) error = withCodeOf(signal.reason, error);
      if (!pending.inDoubt) throw error;
      // The message of an overload says that nothing was allocated.
      throw isOverload(error) ? LOST : error.with({ outcomeUnknown: true });
    } finally {
      cancelTimer();
      signal.removeEventListener("abort", cancel);
      this.#sent.delete(id);
    }
  }

  async #stream(leader: ProcessorConnection, signal: AbortSignal): Promise<void> {
    const outbox = new Outbox();
    this.#outbox = outbox;
    outbox.send({ case: undefined });
    let isDrained = false;
    try {
      const processor = createClient(Processor, leader.transport);
      for await (const { payload } of processor.streamBatches(outbox.messages(this.#options.clientId), { signal })) {
        if (payload.case === "drained") isDrained = true;
        else if (payload.case === "batchResponse") this.#receive(payload.value.responses);
        else if (payload.case === "pull") {
          this.#isPulled = true;
          this.#sendBatch();
        }
      }
    } finally {
      this.#isPulled = false;
      outbox.end();
      leader.close();
      this.#requeue(isDrained);
    }
  }

  #sendBatch(): void {
    if (!this.#isPulled || this.#queued.size === 0) return;
    this.#isPulled = false;
    const { maxBatchSize, clock } = this.#options;
    const requests = [];
    let bytes = 0;
    for (const [requestId, pending] of this.#queued) {
      this.#queued.delete(requestId);
      this.#sent.set(requestId, pending);
      const waitSeconds = Math.max(0, Math.ceil((pending.waitEnds - clock.monotonic()) / 1000));
      const callerMs = pending.callerMs();
      const timeoutMs = callerMs === undefined ? 0 : Math.min(Math.max(1, Math.floor(callerMs)), MAX_TIMEOUT_MS);
      requests.push({
        namespaces: pending.namespaces?.slice(),
        requestId,
        request: { ...pending.request, waitSeconds },
        dryRun: pending.dryRun,
        timeoutMs,
      });
      bytes += pending.bytes;
      if (requests.length >= maxBatchSize || bytes > FULL_BATCH_BYTES) break;
    }
    this.#outbox?.send({ case: "batchRequest", value: { batchId: randomUUID(), requests } });
  }

  #receive(responses: readonly ResponseWrapper[]): void {
    for (const response of responses) {
      this.#sent.get(response.requestId)?.result.resolve(response);
      this.#sent.delete(response.requestId);
    }
  }

  /** After a stream ends, queues the requests again that cannot allocate twice, and fails the others. */
  #requeue(isDrained: boolean): void {
    const again = new Map<string, Pending>();
    for (const [id, pending] of this.#sent) {
      const isSafe = isDrained || pending.dryRun || pending.request.idempotencyKey !== "";
      pending.inDoubt ||= !isDrained && !pending.dryRun;
      if (isSafe && !pending.signal.aborted) again.set(id, pending);
      else pending.result.reject(LOST);
    }
    this.#sent.clear();
    this.#queued = new Map([...again, ...this.#queued]);
  }
}
