/** One gRPC call on its HTTP/2 stream (grpc.io, "gRPC over HTTP2"): messages in, messages out, and one status at the end. */
import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from "node:http2";
import { type DescMethod, fromBinary, type Message, toBinary } from "@bufbuild/protobuf";
import type { Clock } from "#runtime/clock.ts";
import { ENCODINGS, FrameReader, frame } from "./grpc-frame.ts";
import { timeoutMs } from "./grpc-timeout.ts";
import type { CallContext } from "./handlers.ts";
import { checkBinaryMessage } from "./message-limits.ts";
import type { MessageMemory } from "./partial-message.ts";
import { canceled, deadlineExceeded, RPC_CODES, RpcError, toRpcError } from "./rpc-error.ts";

const HEADERS = { ":status": 200, "content-type": "application/grpc", "grpc-accept-encoding": ENCODINGS };

/** Messages buffered for the handler before backpressure applies. */
const MAX_WAITING = 16;

/** Limit on the encoded error message. Some clients reject headers over 8 KiB, and drop the connection over 64 KiB. */
const MAX_TEXT_BYTES = 4096;

/** Otherwise every unknown field would be retained in memory. */
const READ = { readUnknownFields: false };

type Next = IteratorResult<Message, undefined>;

/** Dependencies shared by all calls of a listener. */
export interface CallDependencies {
  readonly clock: Clock;
  readonly memory: MessageMemory;
}

/** Supports a single reader. After the call ends, reading or responding fails with the reason of `signal`. */
export class GrpcCall implements CallContext, AsyncIterable<Message> {
  readonly headers: IncomingHttpHeaders;
  readonly #stream: ServerHttp2Stream;
  readonly #method: DescMethod;
  readonly #frames: FrameReader;
  readonly #cancelDeadline: (() => void) | undefined;
  /** Kept compressed, because a small message can expand to a large one. */
  #waiting: Buffer[] = [];
  #sent: (() => void) | undefined;
  #asked: PromiseWithResolvers<Next> | undefined;
  #abort: AbortController | undefined;
  /** The reason why the call ended early. */
  #broken: RpcError | undefined;
  #isRead = false;
  #isFinished = false;

  constructor(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    method: DescMethod,
    { clock, memory }: CallDependencies,
  ) {
    this.headers = headers;
    this.#stream = stream;
    this.#method = method;
    this.#frames = new FrameReader(memory, headers["grpc-encoding"] as string | undefined);
    stream.on("data", (chunk: Buffer) => this.#take(chunk));
    stream.on("end", () => {
      this.#isRead = true;
      this.#hand();
    });
    stream.on("close", () => {
      this.#cancelDeadline?.();
      this.#frames.drop();
      // Abort the signal after a successful call too, to release anything still waiting on it.
      if (!this.#isFinished || this.#abort) this.#break(canceled());
    });
    const timeout = headers["grpc-timeout"];
    const ms = timeoutMs(timeout);
    if (ms !== undefined) this.#cancelDeadline = clock.after(ms, () => this.#break(deadlineExceeded()));
    else if (timeout !== undefined) this.#break(new RpcError("Internal", `malformed grpc-timeout: ${timeout}`));
  }

  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    if (this.#broken) this.#abort.abort(this.#broken);
    return this.#abort.signal;
  }

  /** True once the call has finished or failed. */
  get isOver(): boolean {
    return this.#isFinished || this.#stream.destroyed || this.#stream.closed;
  }

  [Symbol.asyncIterator](): AsyncIterator<Message, undefined> {
    return this;
  }

  next(): Promise<Next> {
    this.#asked = Promise.withResolvers<Next>();
    const { promise } = this.#asked;
    this.#hand();
    return promise;
  }

  /** Reads the single request of a unary or server-streaming call. */
  async request(): Promise<Message> {
    const { value: request } = await this.next();
    if (request && (await this.next()).done) return request;
    throw new RpcError("Unimplemented", `${this.#method.name} takes exactly one message`);
  }

  /** Resolves when the message is flushed or the call ends. */
  send(message: Message): Promise<void> {
    if (this.isOver) return Promise.resolve();
    this.#respond();
    const bytes = this.#frame(message);
    return new Promise((resolve) => {
      this.#sent = resolve;
      this.#stream.write(bytes, () => resolve());
    });
  }

  /** Completes the call successfully. */
  end(message?: Message): void {
    if (this.isOver) return;
    this.#respond();
    this.#finish({ "grpc-status": RPC_CODES.OK }, message && this.#frame(message));
  }

  refuse(error: unknown): void {
    if (!this.isOver) this.#finish(statusOf(error));
  }

  #respond(): void {
    if (!this.#stream.headersSent) this.#stream.respond(HEADERS, { waitForTrailers: true });
  }

  #finish(status: OutgoingHttpHeaders, last?: Buffer): void {
    this.#isFinished = true;
    this.#frames.drop();
    const stream = this.#stream;
    if (stream.headersSent) {
      stream.once("wantTrailers", () => stream.sendTrailers(status));
      stream.end(last);
    } else stream.respond({ ...HEADERS, ...status }, { endStream: true });
    // Discard remaining input so that the stream can close.
    stream.resume();
  }

  /** Aborts the call after a disconnect, an expired deadline or malformed input. */
  #break(reason: RpcError): void {
    this.refuse(reason);
    this.#isFinished = true;
    this.#broken = reason;
    this.#abort?.abort(reason);
    this.#hand();
    this.#sent?.();
  }

  #take(chunk: Buffer): void {
    if (this.#isFinished) return;
    try {
      this.#waiting.push(...this.#frames.read(chunk));
      if (this.#waiting.length >= MAX_WAITING) this.#stream.pause();
      this.#hand();
    } catch (error) {
      this.#break(toRpcError(error));
    }
  }

  /** Completes the pending read, if possible. */
  #hand(): void {
    const asked = this.#asked;
    if (!asked) return;
    const bytes = this.#waiting.shift();
    if (bytes) this.#decode(bytes, asked);
    else if (this.#broken) asked.reject(this.#broken);
    else if (this.#isRead) asked.resolve({ done: true, value: undefined });
    else {
      this.#stream.resume();
      return;
    }
    this.#asked = undefined;
  }

  #decode(bytes: Buffer, { resolve, reject }: PromiseWithResolvers<Next>): void {
    try {
      const message = this.#frames.open(bytes);
      checkBinaryMessage(this.#method.input, message);
      resolve({ done: false, value: fromBinary(this.#method.input, message, READ) });
    } catch (error) {
      const rpcError = new RpcError("Internal", `failed to decode ${this.#method.input.name}`, { cause: error });
      reject(error instanceof RpcError ? error : rpcError);
    }
  }

  #frame(message: Message): Buffer {
    return frame(toBinary(this.#method.output, message));
  }
}

/** The headers of a trailers-only error response. */
export const errorHeaders = (error: unknown): OutgoingHttpHeaders => ({ ...HEADERS, ...statusOf(error) });

function statusOf(error: unknown): OutgoingHttpHeaders {
  const { code, message } = toRpcError(error);
  return { "grpc-status": RPC_CODES[code], "grpc-message": percentEncoded(message) };
}

/** Encodes `grpc-message`: escapes `%` and everything outside printable ASCII, and truncates long text. */
function percentEncoded(text: string): string {
  const encoded = text
    .slice(0, MAX_TEXT_BYTES)
    .toWellFormed()
    .replace(/[^\x20-\x24\x26-\x7e]/gu, encodeURIComponent);
  if (encoded.length <= MAX_TEXT_BYTES) return encoded;
  // Do not truncate in the middle of a character.
  return encoded.slice(0, MAX_TEXT_BYTES).replace(/(?:%[C-F][0-9A-F])?(?:%[89AB][0-9A-F])*(?:%[0-9A-F]?)?$/, "");
}
