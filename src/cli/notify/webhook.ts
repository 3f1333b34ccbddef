/** Posts notices to a webhook, in order and within its limits. A response or an error can quote the URL, so only codes are reported. */
import type { Notice } from "#diagnosis/notices.ts";
import { StadionError } from "#operations/errors.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import { FORMATS, type FormatName, type Message, render } from "./formats.ts";
import { post, type Reply } from "./post.ts";
import { pauseMsOf, saysDeleted } from "./services.ts";

export const MAX_QUEUED = 200;
/** The least time between two messages. Slack allows a message a second, and Discord 30 a minute. */
const MIN_INTERVAL_MS = 2000;
const MAX_BACKOFF_MS = 5 * 60_000;
const MAX_PAUSE_MS = 3_600_000;
const TIMEOUT_MS = 15_000;
/** The webhook was deleted or is not ours, or its URL has moved. Discord bans an address that goes on calling. */
const isGone = (status: number): boolean => [401, 403, 404, 410].includes(status) || (status >= 300 && status < 400);

export interface WebhookOptions {
  readonly url: URL;
  readonly format: FormatName;
  readonly proxy?: URL | undefined;
  readonly cluster: string;
  readonly clock: Clock;
  readonly warn: (message: string) => void;
}

interface Attempt {
  /** Absent if the message was accepted. */
  readonly failure?: string;
  readonly mayRetry?: boolean;
  /** How long the service asks to be left alone. */
  readonly pauseMs: number;
}

export class Webhook {
  readonly #options: WebhookOptions;
  readonly #queue: Message["notices"][number][] = [];
  #dropped = 0;
  #failures = 0;
  /** A monotonic time. */
  #nextAt = 0;

  constructor(options: WebhookOptions) {
    this.#options = options;
  }

  /** Beyond the limit, the oldest notices are dropped. Not to be called during `flush`. */
  add(notices: readonly Notice[]): void {
    const time = new Date(this.#options.clock.now()).toISOString();
    this.#queue.push(...notices.map((notice) => ({ ...notice, time })));
    this.#dropped += this.#queue.splice(0, Math.max(0, this.#queue.length - MAX_QUEUED)).length;
  }

  /** Sends one message, if one is due. Resolves with why that failed, if it did. Throws `StadionError` if the webhook is gone. */
  async flush(signal: AbortSignal): Promise<string | undefined> {
    const { format, cluster, clock, warn } = this.#options;
    if (this.#queue.length === 0 || clock.monotonic() < this.#nextAt) return undefined;
    const { body, count } = render(format, { cluster, notices: this.#queue, dropped: this.#dropped });
    const { failure, mayRetry, pauseMs } = await this.#post(body, signal);
    this.#failures = mayRetry ? this.#failures + 1 : 0;
    const backoffMs = Math.min(MIN_INTERVAL_MS * 2 ** Math.max(0, this.#failures - 1), MAX_BACKOFF_MS);
    this.#nextAt = clock.monotonic() + Math.max(backoffMs, Math.min(pauseMs, MAX_PAUSE_MS));
    if (failure && this.#failures <= 1) warn(`${failure}; ${mayRetry ? "retrying" : "the message is dropped"}`);
    if (mayRetry) return failure;
    this.#queue.splice(0, count);
    this.#dropped = failure ? this.#dropped + count : 0;
    return failure;
  }

  async #post(body: object, stop: AbortSignal): Promise<Attempt> {
    const { format, proxy, clock } = this.#options;
    const url = new URL(this.#options.url);
    for (const [key, value] of Object.entries(FORMATS[format].query ?? {})) url.searchParams.set(key, value);
    let reply: Reply;
    try {
      reply = await Deadline.after(clock, TIMEOUT_MS).run(stop, (signal) => post(url, body, proxy, signal));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      const cause = typeof code === "string" && code !== "ABORT_ERR" ? code : "no response";
      const route = proxy ? " through HTTPS_PROXY; for an internal one, add its host to NO_PROXY" : "";
      return { failure: `cannot reach the webhook (${cause})${route}`, mayRetry: true, pauseMs: 0 };
    }
    const { status } = reply;
    const failure = `the webhook responded with ${status}`;
    if (saysDeleted(reply))
      throw new StadionError("WebhookDeleted", `${failure}, because it is deleted: put a new URL in --url-file`);
    if (isGone(status)) throw new StadionError("Refused", `${failure}: check the URL in --url-file`);
    const pauseMs = pauseMsOf(reply, url, format);
    if (status < 300) return { pauseMs };
    if (status === 400) return { failure: `${failure}, which suggests another --format than ${format}`, pauseMs };
    return { failure, mayRetry: status === 408 || status === 429 || status >= 500, pauseMs };
  }
}
