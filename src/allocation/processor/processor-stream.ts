/** A client's connection to one processor, and its stream of batches. */
import { createClient, type Transport } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { Processor, type ResponseWrapper } from "#proto/gen/allocation/processor_pb.ts";
import { Health, HealthCheckResponse_ServingStatus } from "#proto/gen/grpc/health/v1/health_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { HEALTH_SERVICE, Outbox } from "./protocol.ts";

export interface ProcessorConnection {
  readonly transport: Transport;
  close(): void;
}

export const CONNECT_TIMEOUT_MS = 2000;
/** Pings end the connection to a processor that stays silent, and with it the requests that cannot be sent again. */
const SESSION = { pingIntervalMs: 3000, pingTimeoutMs: 7000, connectTimeoutMs: CONNECT_TIMEOUT_MS };
/** A batch of responses can carry the annotations and lists of many servers. */
const MAX_RESPONSE_BYTES = 512 * 1024 * 1024;

function connectOverHttp2(address: string): ProcessorConnection {
  const baseUrl = `http://${address}`;
  const sessionManager = new Http2SessionManager(baseUrl, SESSION);
  const transport = createGrpcTransport({ baseUrl, sessionManager, readMaxBytes: MAX_RESPONSE_BYTES });
  return { transport, close: () => sessionManager.abort() };
}

export interface StreamOptions {
  /** Default: over HTTP/2. */
  readonly connect?: (address: string) => ProcessorConnection;
  readonly clientId: string;
  readonly clock: Clock;
}

interface Handlers {
  onPull(): void;
  onResponses(responses: readonly ResponseWrapper[]): void;
  /** If `isDrained`, the requests without a response had no effect. */
  onEnd(isDrained: boolean, error: unknown): void;
}

export class ProcessorStream {
  readonly address: string;
  readonly outbox = new Outbox();
  /** The processor has asked for a batch, and has not had it yet. */
  isPulled = false;
  /** False for Agones. */
  servesJoins = false;
  /** The result of the last health check. A leader ends its streams when it loses the lease. */
  isLeader = false;
  readonly #connection: ProcessorConnection;
  readonly #clock: Clock;
  readonly #accepted = Promise.withResolvers<boolean>();
  readonly #closed = new AbortController();
  #heardAt = 0;

  constructor(address: string, { connect = connectOverHttp2, clientId, clock }: StreamOptions, handlers: Handlers) {
    this.address = address;
    this.#connection = connect(address);
    this.#clock = clock;
    this.outbox.send({ case: undefined });
    void this.#read(clientId, handlers);
  }

  /** Resolves with true at the first pull, or with false if the stream ends without one. */
  get accepted(): Promise<boolean> {
    return this.#accepted.promise;
  }

  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** The time since the processor last sent anything. */
  get quietMs(): number {
    return this.#clock.monotonic() - this.#heardAt;
  }

  /** Updates `isLeader`. Rejects if the processor cannot be reached. */
  async checkHealth(signal: AbortSignal): Promise<void> {
    const health = createClient(Health, this.#connection.transport);
    const { status } = await health.check({ service: HEALTH_SERVICE }, { signal });
    this.isLeader = status === HealthCheckResponse_ServingStatus.SERVING;
    this.#heardAt = this.#clock.monotonic();
  }

  close(): void {
    this.isPulled = false;
    this.#accepted.resolve(false);
    this.#closed.abort();
    this.outbox.end();
    this.#connection.close();
  }

  async #read(clientId: string, { onPull, onResponses, onEnd }: Handlers): Promise<void> {
    const processor = createClient(Processor, this.#connection.transport);
    let isDrained = false;
    let failure: unknown;
    try {
      for await (const { payload } of processor.streamBatches(this.outbox.messages(clientId), {
        signal: this.closed,
      })) {
        this.#heardAt = this.#clock.monotonic();
        if (payload.case === "drained") isDrained = true;
        else if (payload.case === "batchResponse") onResponses(payload.value.responses);
        else if (payload.case === "pull") {
          this.isPulled = true;
          this.servesJoins = payload.value.servesJoins;
          this.#accepted.resolve(true);
          onPull();
        }
      }
    } catch (error) {
      if (!this.closed.aborted) failure = error;
    }
    this.close();
    onEnd(isDrained, failure);
  }
}
