/** Clients of processors, on connections in memory that can be slow, silent or broken. */
import { Code, ConnectError, type ConnectRouter, createRouterTransport, type Transport } from "@connectrpc/connect";
import { onTestFinished } from "vitest";
import { reportedInfo } from "#allocation/outcome.ts";
import { ProcessorClient, type ProcessorClientOptions } from "#allocation/processor/processor-client.ts";
import type { ProcessorConnection } from "#allocation/processor/processor-stream.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { DualProtocolServer } from "#net/connect/dual-protocol-server.ts";
import type { ProcessorMessage } from "#proto/gen/allocation/processor_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { aborted } from "#runtime/runnable.ts";
import type { FakeClock } from "#runtime/testing/fake-clock.ts";
import { requestOf } from "./allocation.ts";
import { type CallOptions, callFor } from "./calls.ts";

/** The network in front of one processor. */
export class Link {
  /** The time that a health check takes. */
  delayMs = 0;
  /** One for each connection that its client has not closed. */
  readonly connections = new Set<AbortController>();
  /** How many connections clients have opened. */
  attempts = 0;
  /** What closing the listener waits for. */
  closed: Promise<void> = Promise.resolve();
  /** The number of requests in each batch that has arrived. */
  readonly batches: number[] = [];
  readonly #clock: Clock;
  #router = createRouterTransport(() => {});
  #silence: PromiseWithResolvers<void> | undefined;
  #isDown = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes the place of the processor's socket. */
  readonly listen = async (routes: (router: ConnectRouter) => void): Promise<DualProtocolServer> => {
    this.#router = createRouterTransport(routes);
    this.#isDown = false;
    return { port: 0, close: () => this.closed };
  };

  /** Holds back all traffic until `resume`. */
  pause(): void {
    this.#silence ??= Promise.withResolvers();
  }

  resume(): void {
    this.#silence?.resolve();
    this.#silence = undefined;
  }

  /** Resets the connections, and refuses new ones until the next `listen`. */
  cut(): void {
    this.#isDown = true;
    for (const connection of this.connections) connection.abort();
  }

  connect(): ProcessorConnection {
    const [connection, router] = [new AbortController(), this.#router];
    this.attempts++;
    this.connections.add(connection);
    if (this.#isDown) connection.abort();
    const broken = aborted(connection.signal).then(() => Promise.reject(new ConnectError("reset", Code.Unavailable)));
    broken.catch(() => {});
    const cross = async <T>(sent?: Promise<T>): Promise<T> => {
      const value = await Promise.race([broken, sent]);
      await (connection.signal.aborted ? broken : Promise.race([broken, this.#silence?.promise]));
      return value as T;
    };
    const { batches } = this;
    async function* deliver<T>(messages: AsyncIterable<T>): AsyncGenerator<T> {
      const iterator = messages[Symbol.asyncIterator]();
      for (let next = await cross(iterator.next()); !next.done; next = await cross(iterator.next())) {
        const { payload } = next.value as Partial<ProcessorMessage>;
        if (payload?.case === "batchRequest") batches.push(payload.value.requests.length);
        yield next.value;
      }
    }
    const transport: Transport = {
      unary: async (method, signal, ...rest) => {
        if (this.delayMs > 0) await this.#clock.sleep(this.delayMs, signal);
        await Promise.race([cross(), ...(signal ? [aborted(signal)] : [])]);
        signal?.throwIfAborted();
        return router.unary(method, signal, ...rest);
      },
      stream: async (method, signal, timeoutMs, headers, input) => {
        await cross();
        const response = await cross(router.stream(method, signal, timeoutMs, headers, deliver(input)));
        return { ...response, message: deliver(response.message) };
      },
    };
    const close = (): void => {
      this.connections.delete(connection);
      connection.abort();
    };
    return { transport, close };
  }
}

/** `result` is the name of the server, or the reason of the failure. It is undefined until the request has ended. */
export interface Sent {
  result?: string;
}

/** Advances the clock, and lets the processors send what they hold until the end of an event loop turn. */
export async function pass(clock: FakeClock, ms = 0): Promise<void> {
  await clock.advance(ms);
  await clock.advance(0);
}

/** Starts a client of the processors behind these links. It stops with its test. */
export function startClient(
  links: Readonly<Record<string, Link>>,
  clock: FakeClock,
  options: Partial<ProcessorClientOptions> = {},
) {
  const client = new ProcessorClient({
    addresses: async () => Object.keys(links),
    connect: (address) => (links[address] as Link).connect(),
    clientId: "test",
    maxBatchSize: 100,
    clock,
    log,
    ...options,
  });
  const stopping = new AbortController();
  void client.run(stopping.signal);
  const stop = (): void => stopping.abort();
  onTestFinished(stop);
  /** Sends a request, and gives it the time to arrive. */
  const send = async (spec: GameServerAllocationSpec = {}, call: CallOptions = {}): Promise<Sent> => {
    const request = { ...requestOf(spec), metadata: { namespace: "default" } };
    const sent: Sent = {};
    void client.allocate(request, callFor(request, clock, call)).then((outcome) => {
      sent.result =
        outcome.type === "allocated" ? outcome.response.status?.gameServerName : reportedInfo(outcome).reason;
    });
    await pass(clock);
    return sent;
  };
  return { send, stop };
}
