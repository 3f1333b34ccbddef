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
import { type Call, waitSecondsOf } from "../call.ts";
import { failure, failureOf, isOverload } from "../failure.ts";
import { type Allocate, cancelled, failed, type Outcome, outcomeOfError, refused } from "../outcome.ts";
import { toRequest } from "../protocol/request.ts";
import { findLeader, type ProcessorConnection } from "./find-leader.ts";
import { Outbox, unwrap } from "./protocol.ts";

export interface ProcessorClientOptions {
  /** The current `ip:port` of every processor. */
  readonly addresses: () => Promise<readonly string[]>;
  /** Default: over HTTP/2. */
  readonly connect?: (address: string) => ProcessorConnection;
  readonly clientId: string;
  readonly maxBatchSize: number;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Pending {
  readonly allocation: GameServerAllocation;
  readonly call: Call;
  readonly request: AllocationRequest;
  readonly bytes: number;
  readonly settle: (outcome: Outcome) => void;
  /** A processor that was lost may have allocated for its key. */
  inDoubt?: boolean;
}

const LOST = failed(
  failure("Unavailable", "lost the connection to the processor; a server may have been allocated"),
  true,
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
  readonly allocate: Allocate = (allocation, call) => this.#allocate(allocation, call).catch(outcomeOfError);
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
    const { addresses, connect, clock, log } = this.#options;
    let hasWarned = false;
    while (!signal.aborted) {
      try {
        const leader = await findLeader(await addresses(), signal, connect);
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

  async #allocate(allocation: GameServerAllocation, call: Call): Promise<Outcome> {
    const { signal } = call;
    if (signal.aborted) return refused(failureOf(signal.reason));
    const id = randomUUID();
    const request = toRequest(allocation);
    // Encoding here also keeps a request that cannot be encoded from breaking the shared stream.
    const bytes = toBinary(AllocationRequestSchema, request).length;
    const { promise, resolve: settle } = Promise.withResolvers<Outcome>();
    // A request that was sent stays pending: only the processor knows whether the cancellation came in time.
    const cancel = (): void => {
      if (this.#queued.delete(id)) settle(refused(failureOf(signal.reason)));
      else this.#outbox?.send({ case: "cancelRequestId", value: id });
    };
    const seconds = TIMEOUT_SECONDS + waitSecondsOf(call);
    const cancelTimer = this.#options.clock.after(seconds * 1000, () => {
      settle(failed(failure("DeadlineExceeded", `allocation timeout after ${seconds}s`), this.#sent.has(id)));
      cancel();
    });
    signal.addEventListener("abort", cancel);
    const pending: Pending = { allocation, call, request, bytes, settle };
    this.#queued.set(id, pending);
    this.#sendBatch();

    const outcome = await promise;
    cancelTimer();
    signal.removeEventListener("abort", cancel);
    this.#sent.delete(id);
    if (outcome.type === "allocated") return outcome;
    const ended = outcome.failure.code === "Canceled" && signal.aborted ? cancelled(outcome, signal.reason) : outcome;
    if (!pending.inDoubt) return ended;
    // The message of an overload says that nothing was allocated.
    return isOverload(ended.failure) ? LOST : failed(ended.failure, true);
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
    const { maxBatchSize } = this.#options;
    const requests = [];
    let bytes = 0;
    for (const [requestId, pending] of this.#queued) {
      this.#queued.delete(requestId);
      this.#sent.set(requestId, pending);
      const { caller, deadline, dryRun, hasAlternative } = pending.call;
      const { remainingMs } = deadline;
      requests.push({
        namespaces: caller.namespaces?.slice(),
        viaApiServer: caller.viaApiServer,
        callId: caller.hint?.id,
        retryMs: caller.hint?.retryMs,
        nonce: caller.hint?.nonce,
        server: caller.hint?.server,
        loadId: caller.loadId,
        requestId,
        request: { ...pending.request, waitSeconds: waitSecondsOf(pending.call) },
        dryRun,
        hasAlternative,
        timeoutMs: Number.isFinite(remainingMs) ? Math.min(Math.max(1, Math.floor(remainingMs)), MAX_TIMEOUT_MS) : 0,
      });
      bytes += pending.bytes;
      if (requests.length >= maxBatchSize || bytes > FULL_BATCH_BYTES) break;
    }
    this.#outbox?.send({ case: "batchRequest", value: { batchId: randomUUID(), requests } });
  }

  #receive(responses: readonly ResponseWrapper[]): void {
    for (const response of responses) {
      const pending = this.#sent.get(response.requestId);
      pending?.settle(unwrap(pending.allocation, response));
      this.#sent.delete(response.requestId);
    }
  }

  /** After a stream ends, queues the requests again that cannot allocate twice, and fails the others. */
  #requeue(isDrained: boolean): void {
    const again = new Map<string, Pending>();
    for (const [id, pending] of this.#sent) {
      const isSafe = isDrained || pending.call.dryRun || pending.request.idempotencyKey !== "";
      pending.inDoubt ||= !isDrained && !pending.call.dryRun;
      if (isSafe && !pending.call.signal.aborted) again.set(id, pending);
      else pending.settle(LOST);
    }
    this.#sent.clear();
    this.#queued = new Map([...again, ...this.#queued]);
  }
}
