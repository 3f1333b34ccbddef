/** Calls the SDK server's REST API. No failure is fatal, because the SDK server may start late or restart during a match. */
import { type IncomingMessage, request } from "node:http";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { StopWarning } from "#api/core/supervision.ts";
import { systemClock } from "#runtime/clock.ts";
import type { WrongFamily } from "#runtime/ip-families.ts";

/** The time between health pings, which is shorter than the smallest `health.periodSeconds`. */
const HEALTH_PERIOD_MS = 900;
const RETRY_MS = 250;
/** A sidecar starts together with the wrapper. Until its first response, and for at most `START_MS`, calls are repeated sooner. */
const START_RETRY_MS = 50;
const START_MS = 5_000;
const REQUEST_TIMEOUT_MS = 3_000;
/** How long the steps of a stop can delay the wrapper's exit. */
const STEP_TIMEOUT_MS = 500;
const SHUTDOWN_TIMEOUT_MS = 10_000;
/** How long the read before Shutdown can delay it. */
const LAST_READ_MS = 2_000;
/** How long Shutdown waits for a step before it that keeps failing. */
const PATIENCE_MS = 6_000;
const WATCH_PATH = "/watch/gameserver";
const WATCH_RETRY_MS = 1_000;
/** A quiet watch learns only through TCP keep-alive that its SDK server was replaced. */
const WATCH_KEEP_ALIVE_MS = 5_000;

export type Annotations = Readonly<Record<string, string>>;

/** The parts of a GameServer that the wrapper reads. 64-bit numbers are strings, and may be left out if they are 0. */
export interface ServerView {
  readonly object_meta?: { readonly annotations?: Annotations; readonly deletion_timestamp?: string };
  readonly spec?: { readonly health?: { readonly period_seconds?: number; readonly failure_threshold?: number } };
  readonly status?: {
    readonly state?: string;
    readonly counters?: Readonly<Record<string, { readonly count?: string; readonly capacity?: string }>>;
  };
}

/** True if the server has a match that nobody has ended. */
export const isInMatch = ({ object_meta, status }: ServerView): boolean =>
  status?.state === "Allocated" && !Number(object_meta?.deletion_timestamp ?? 0);

export class SdkReporter {
  #sentSteps: Promise<unknown> = Promise.resolve();
  readonly #host = process.env.AGONES_SDK_GRPC_HOST || "localhost";
  readonly #port = process.env.AGONES_SDK_HTTP_PORT || "9358";
  readonly #log: (message: string) => void;
  readonly #failing = new Set<string>();
  readonly #created = systemClock.monotonic();
  #hasResponded = false;

  constructor(log: (message: string) => void) {
    this.#log = log;
  }

  /** Rejects when the signal aborts. */
  async keepHealthy(signal: AbortSignal, isHealthy: () => boolean = () => true): Promise<never> {
    for (;;) {
      if (isHealthy()) await this.#call("POST", "/health", signal);
      await systemClock.sleep(HEALTH_PERIOD_MS, signal);
    }
  }

  /** A call whose response was lost may have worked. Repeating it would return an allocated server to the pool, so the state is read first. */
  async ready(signal: AbortSignal): Promise<void> {
    while (!(await this.#call("POST", "/ready", signal))) {
      await this.#pause(signal);
      const server: ServerView = await this.#retry("GET", "/gameserver", signal);
      if (["RequestReady", "Ready", "Reserved", "Allocated"].includes(server.status?.state ?? "")) return;
    }
  }

  /**
   * Calls Shutdown, unless a read shows that `unless` holds. Each attempt has its own read, because a restarting SDK
   * server fails both. If only the read fails, the call is made: a sidecar may be waiting for it before it exits.
   * Each attempt begins with `before`, which resolves with whether it has worked. If not, it is repeated first for a time.
   */
  async shutdown(unless?: (server: ServerView) => boolean, before?: () => Promise<boolean>): Promise<void> {
    const [signal, patience] = [AbortSignal.timeout(SHUTDOWN_TIMEOUT_MS), AbortSignal.timeout(PATIENCE_MS)];
    try {
      for (; ; await systemClock.sleep(RETRY_MS, signal)) {
        if (before && !(await before()) && !patience.aborted) continue;
        const server = unless && (await this.gameServer(AbortSignal.timeout(LAST_READ_MS)).catch(() => undefined));
        if ((server && unless(server)) || (await this.#call("POST", "/shutdown", signal))) return;
      }
    } catch {
      this.#log("could not report Shutdown; exiting anyway");
    }
  }

  /** Makes one attempt, because the reason for it may pass. Returns whether it succeeded. */
  async tryShutdown(signal: AbortSignal): Promise<boolean> {
    return (await this.#call("POST", "/shutdown", signal)) !== undefined;
  }

  /** Makes one attempt. */
  async setAnnotation(key: string, value: string, signal: AbortSignal): Promise<void> {
    await this.#call("PUT", "/metadata/annotation", signal, { key, value });
  }

  /** Makes one attempt. */
  async setCount(name: string, count: number, signal: AbortSignal): Promise<void> {
    await this.#call("PATCH", `/v1beta1/counters/${name}`, signal, { count: String(count) });
  }

  /** Undefined if the call fails. */
  gameServer(signal: AbortSignal): Promise<ServerView | undefined> {
    return this.#call("GET", "/gameserver", signal);
  }

  /** Undefined if the call fails. */
  async isAllocated(signal: AbortSignal): Promise<boolean | undefined> {
    const server = await this.gameServer(signal);
    return server && server.status?.state === "Allocated";
  }

  /** Makes Stadion's SDK server record a warning. Others refuse the call. */
  warn(warning: StopWarning | WrongFamily): void {
    this.#sentSteps = Promise.all([this.#sentSteps, this.#report(warning)]);
  }

  /** Asks whether the match has ended. Only Stadion's SDK server answers. */
  async hasMatchEnded(): Promise<boolean> {
    return (await this.#report("hasEnded")) === "stop";
  }

  /** Reports that a script has hidden the game's exit code. Resolves with whether the exit code must show that, or undefined if the report has failed. */
  async reportUnseenCode(): Promise<boolean | undefined> {
    const order = await this.#report("codeUnseen");
    return order === undefined || order === "wait" ? undefined : order === "stop";
  }

  /** Resolves with the order, or with undefined if the call fails. */
  #report(flag: string): Promise<string | undefined> {
    return this.#send("POST", `/stadion/runner?run=1&${flag}`, AbortSignal.timeout(LAST_READ_MS))
      .then(text)
      .catch(() => undefined);
  }

  /** Causes a warning about a game that has exited during a match. A test run must not be reported as run 1. */
  reportGameExit(signal: AbortSignal): void {
    this.isAllocated(signal)
      .then((isAllocated) =>
        isAllocated ? this.#send("POST", "/stadion/runner?run=1&gameExited", signal).then(text) : undefined,
      )
      .catch(() => {});
  }

  /** Adds a line to the log of Stadion's SDK server. Others refuse the call. */
  reportStopStep(line: string): void {
    const path = `/stadion/runner?run=1&${new URLSearchParams({ stopStep: line })}`;
    const signal = AbortSignal.timeout(STEP_TIMEOUT_MS);
    this.#sentSteps = this.#sentSteps
      .then(() => this.#send("POST", path, signal))
      .then(text)
      .catch(() => {});
  }

  /** Resolves once every step has been sent, or has timed out. */
  async flush(): Promise<void> {
    await this.#sentSteps;
  }

  /** Yields the GameServer's annotations at each connection and after each change. Throws when the signal aborts. */
  async *watchAnnotations(signal: AbortSignal): AsyncGenerator<Annotations, never> {
    for (;;) {
      let response: IncomingMessage | undefined;
      try {
        response = await this.#send("GET", WATCH_PATH, signal);
        response.socket.setTimeout(0).setKeepAlive(true, WATCH_KEEP_ALIVE_MS);
        if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
        for await (const line of createInterface({ input: response })) {
          const { result }: { result?: ServerView } = JSON.parse(line || "{}");
          if (!result) continue;
          this.#succeeded(WATCH_PATH);
          yield result.object_meta?.annotations ?? {};
        }
      } catch (error) {
        signal.throwIfAborted();
        this.#failed(WATCH_PATH, error);
      } finally {
        response?.destroy();
      }
      await systemClock.sleep(WATCH_RETRY_MS, signal);
    }
  }

  async #retry(method: string, path: string, signal: AbortSignal): Promise<object> {
    for (;;) {
      const body = await this.#call(method, path, signal);
      if (body) return body;
      await this.#pause(signal);
    }
  }

  #pause(signal: AbortSignal): Promise<void> {
    const isStarting = !this.#hasResponded && systemClock.monotonic() - this.#created < START_MS;
    return systemClock.sleep(isStarting ? START_RETRY_MS : RETRY_MS, signal);
  }

  /** Returns `undefined` on failure. */
  async #call(method: string, path: string, signal: AbortSignal, content?: object): Promise<object | undefined> {
    try {
      const response = await this.#send(method, path, signal, content);
      this.#hasResponded = true;
      const body = await text(response);
      if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
      const result = JSON.parse(body || "{}");
      this.#succeeded(path);
      return result;
    } catch (error) {
      signal.throwIfAborted();
      this.#failed(path, error);
      return undefined;
    }
  }

  #send(method: string, path: string, signal: AbortSignal, content: object = {}): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const headers = { "content-type": "application/json" };
      const call = request({ host: this.#host, port: this.#port, method, path, headers, signal }, resolve);
      call.setTimeout(REQUEST_TIMEOUT_MS, () => call.destroy(new Error("timed out")));
      call.on("error", reject).end(method === "GET" ? undefined : JSON.stringify(content));
    });
  }

  #succeeded(path: string): void {
    if (this.#failing.delete(path)) this.#log(`SDK call ${path} works again`);
  }

  /** Logs only the first failure in a row. */
  #failed(path: string, error: unknown): void {
    const { code, message } = error as NodeJS.ErrnoException;
    if (!this.#failing.has(path))
      this.#log(`SDK call ${path} to ${this.#host}:${this.#port} failed (${code ?? message}); retrying`);
    this.#failing.add(path);
  }
}
