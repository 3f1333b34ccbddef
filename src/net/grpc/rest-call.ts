/** The lifecycle of one HTTP call: cancellation, deadline and backpressure. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import type { Clock } from "#runtime/clock.ts";
import { timeoutMs } from "./grpc-timeout.ts";
import type { CallContext } from "./handlers.ts";
import { type MessageMemory, PartialMessage } from "./partial-message.ts";
import { canceled, deadlineExceeded, RpcError } from "./rpc-error.ts";

export class CallScope implements CallContext {
  /** The listener's buffer budget. */
  readonly memory: MessageMemory;
  query: URLSearchParams | undefined;
  readonly #abort = new AbortController();
  readonly #response: ServerResponse;
  readonly #clock: Clock;
  #cancelDeadline: (() => void) | undefined;
  #hasResponded = false;
  #release = (): void => {};

  constructor(response: ServerResponse, clock: Clock, memory: MessageMemory) {
    this.memory = memory;
    this.#response = response;
    this.#clock = clock;
    response.once("close", () => {
      if (!this.#hasResponded) this.#end(canceled());
    });
  }

  /** Sets the deadline from the `Grpc-Timeout` header, if present. Throws `InvalidArgument` for an invalid value. */
  limit(timeout: string | readonly string[] | undefined): void {
    if (!timeout) return;
    const ms = timeoutMs(timeout);
    if (ms === undefined) throw new RpcError("InvalidArgument", `invalid grpc-timeout: ${timeout}`);
    this.#cancelDeadline = this.#clock.after(ms, () => this.#end(deadlineExceeded()));
  }

  get headers(): IncomingHttpHeaders {
    return this.#response.req.headers;
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Awaits the result, but rejects if the deadline expires or the client disconnects first. */
  bounded<T>(result: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#release = () => reject(this.signal.reason);
      result.then((value) => {
        this.#hasResponded = true;
        resolve(value);
      }, reject);
    });
  }

  /** Resolves when the output has drained or the call ends. */
  drained(): Promise<void> {
    return new Promise((resolve) => {
      if (this.signal.aborted) return resolve();
      this.#release = resolve;
      this.#response.once("drain", resolve);
    });
  }

  /** Call after writing the response. */
  end(): void {
    this.#cancelDeadline?.();
  }

  #end(reason: RpcError): void {
    this.#abort.abort(reason);
    this.#release();
  }
}

/** Reads the body as text. Throws `ResourceExhausted` above `limit` bytes or if the buffer budget is exhausted. */
export async function readBodyText(request: IncomingMessage, limit: number, memory: MessageMemory): Promise<string> {
  const body = new PartialMessage(memory);
  try {
    for await (const chunk of request as AsyncIterable<Buffer>) {
      const size = body.size + chunk.length;
      if (size > limit)
        throw new RpcError("ResourceExhausted", `received message larger than max (${size} vs. ${limit})`);
      body.add(chunk, limit);
    }
    return body.bytes.toString("utf8");
  } finally {
    body.clear();
  }
}
