/** HTTP requests to the SDK server, with deadlines and retries. */
import { setMaxListeners } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { Code, malformed, SdkError } from "./errors.ts";
import { type Fields, object, parse } from "./fields.ts";

const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 1000;
/** A sidecar starts together with its game. For this long, a failed connection causes no back-off. */
const START_MS = 5000;
const MAX_MESSAGE_BYTES = 16 * 1024 * 1024;
const KEEP_ALIVE_MS = 15_000;
/** A connection routed to a replaced SDK server gets no reply, so it is abandoned early and retried. */
const DIAL_TIMEOUT_MS = 2000;
const NEWLINE = 0x0a;
const TRANSIENT_STATUSES = new Map<number | undefined, number>([
  [429, Code.RESOURCE_EXHAUSTED],
  [503, Code.UNAVAILABLE],
]);

/** No connection was made, so the request cannot have arrived. */
class ConnectError extends SdkError {}

export class Transport {
  readonly #host: string;
  readonly #port: number;
  readonly #timeoutMs: number;
  readonly #created = performance.now();
  readonly #closed = new AbortController();

  constructor(host: string, port: number, timeoutMs: number) {
    this.#host = host;
    this.#port = port;
    this.#timeoutMs = timeoutMs;
    setMaxListeners(0, this.#closed.signal);
  }

  get isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  close(): void {
    this.#closed.abort();
  }

  /** Reads and health pings are retried after any transient error, other calls only if they were never sent. */
  async call(method: string, path: string, body?: Fields, timeoutMs = this.#timeoutMs): Promise<Fields> {
    const isRepeatable = method === "GET" || path === "/health";
    const scope = childOf(this.#closed.signal);
    const timer = setTimeout(() => scope.abort(), timeoutMs);
    let lastError = "no response";
    try {
      for (let delay = MIN_BACKOFF_MS; !scope.signal.aborted; delay = await backOff(delay, scope.signal)) {
        try {
          return parse(await readBody(await this.#open(method, path, scope.signal, body)));
        } catch (cause) {
          if (scope.signal.aborted) break;
          const error = toSdkError(cause);
          const isTransient = error.code === Code.UNAVAILABLE || error.code === Code.RESOURCE_EXHAUSTED;
          if (!(error instanceof ConnectError || (isRepeatable && isTransient))) throw error;
          if (error instanceof ConnectError && performance.now() - this.#created < START_MS) delay = MIN_BACKOFF_MS;
          lastError = error.details;
        }
      }
    } finally {
      clearTimeout(timer);
      scope.abort();
    }
    if (this.isClosed) throw new SdkError(Code.CANCELLED, "the SDK is closed");
    throw new SdkError(Code.DEADLINE_EXCEEDED, `${method} ${path} timed out after ${timeoutMs} ms: ${lastError}`);
  }

  /** Keeps a watch open until the returned function is called. */
  watch(onResult: (result: Fields) => void, onError: (error: SdkError) => void): () => void {
    const scope = childOf(this.#closed.signal);
    void this.#keepWatching(scope.signal, onResult, onError);
    return () => scope.abort();
  }

  async #keepWatching(
    signal: AbortSignal,
    onResult: (result: Fields) => void,
    onError: (error: SdkError) => void,
  ): Promise<void> {
    for (let delay = MIN_BACKOFF_MS; !signal.aborted; delay = await backOff(delay, signal)) {
      const attempt = childOf(signal);
      const timer = setTimeout(() => attempt.abort(), this.#timeoutMs);
      try {
        const response = await this.#open("GET", "/watch/gameserver", attempt.signal);
        clearTimeout(timer);
        for await (const line of readLines(response)) {
          if (signal.aborted) return;
          const { result, error } = parse(line);
          if (!result) throw serverError(object(error)) ?? malformed("watch event has no result");
          onResult(object(result));
          delay = MIN_BACKOFF_MS;
        }
      } catch (error) {
        if (!signal.aborted) onError(toSdkError(error));
      } finally {
        clearTimeout(timer);
        attempt.abort();
      }
    }
  }

  /** Uses a new connection each time: a write that failed on a stale pooled connection could not safely be resent. */
  async #open(method: string, path: string, signal: AbortSignal, body?: Fields): Promise<IncomingMessage> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      let isConnected = false;
      const headers = { "content-type": "application/json" };
      request({ host: this.#host, port: this.#port, method, path, headers, signal, agent: false }, resolve)
        .on("socket", (socket) => {
          socket.setTimeout(DIAL_TIMEOUT_MS, () => socket.destroy(new Error("timed out")));
          socket.setKeepAlive(true, KEEP_ALIVE_MS).once("connect", () => {
            isConnected = true;
            socket.setTimeout(0);
          });
        })
        .on("error", (error: NodeJS.ErrnoException) => {
          const reason = `cannot connect to ${this.#host}:${this.#port}: ${error.code ?? error.message}`;
          reject(isConnected ? error : new ConnectError(Code.UNAVAILABLE, reason));
        })
        .end(body && JSON.stringify(body));
    });
    if (response.statusCode !== 200) throw statusError(response.statusCode, await readBody(response));
    return response;
  }
}

/** A controller that is aborted with its parent. Aborting it releases its listener on the parent. */
function childOf(parent: AbortSignal): AbortController {
  const child = new AbortController();
  if (parent.aborted) child.abort();
  parent.addEventListener("abort", () => child.abort(), { signal: child.signal });
  return child;
}

/** Waits, unless aborted, and returns the next delay. */
async function backOff(delay: number, signal: AbortSignal): Promise<number> {
  await sleep(delay, undefined, { signal }).catch(() => {});
  return Math.min(delay * 2, MAX_BACKOFF_MS);
}

const toSdkError = (error: unknown): SdkError =>
  error instanceof SdkError ? error : new SdkError(Code.UNAVAILABLE, `connection failed: ${(error as Error).message}`);

const serverError = ({ code, message }: Fields): SdkError | undefined =>
  typeof code === "number" && typeof message === "string" ? new SdkError(code, message) : undefined;

function statusError(status: number | undefined, body: string): SdkError {
  let error: SdkError | undefined;
  try {
    error = serverError(parse(body));
  } catch {
    // The status alone describes a response that is not JSON.
  }
  return new SdkError(
    TRANSIENT_STATUSES.get(status) ?? error?.code ?? Code.UNKNOWN,
    error?.details ?? `HTTP status ${status}`,
  );
}

/** Collects bytes, because a chunk can end in the middle of a character. */
class MessageBuffer {
  readonly #chunks: Buffer[] = [];
  #size = 0;

  append(chunk: Buffer): void {
    this.#size += chunk.length;
    if (this.#size > MAX_MESSAGE_BYTES) throw malformed(`message exceeds ${MAX_MESSAGE_BYTES} bytes`);
    this.#chunks.push(chunk);
  }

  take(): string {
    this.#size = 0;
    return Buffer.concat(this.#chunks.splice(0)).toString();
  }
}

async function readBody(response: AsyncIterable<Buffer>): Promise<string> {
  const body = new MessageBuffer();
  for await (const chunk of response) body.append(chunk);
  return body.take();
}

/** Drops an unterminated last line. */
async function* readLines(response: AsyncIterable<Buffer>): AsyncGenerator<string> {
  const line = new MessageBuffer();
  for await (let chunk of response) {
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE)) {
      line.append(chunk.subarray(0, end));
      chunk = chunk.subarray(end + 1);
      yield line.take();
    }
    line.append(chunk);
  }
}
