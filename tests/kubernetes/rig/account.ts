/** One service account's requests to the API server, over HTTP/2, retried as client-go retries them. */
import { type ClientHttp2Session, connect, constants } from "node:http2";
import { setTimeout as sleep } from "node:timers/promises";
import { readKubeconfig } from "#tests/process-harness/api.ts";

export interface Reply {
  /** 0 if the request was cancelled or reset. */
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: string;
}

export class Account implements Disposable {
  /** Responses that asked for a retry. */
  refusals = 0;
  readonly #sessions: readonly ClientHttp2Session[];
  readonly #token: string;
  #turn = 0;

  constructor(kubeconfig: string, connections = 1) {
    const { server, authority, token } = readKubeconfig(kubeconfig);
    this.#token = token;
    this.#sessions = Array.from({ length: connections }, () =>
      connect(server, { ca: authority }).on("error", () => {}),
    );
  }

  /** Repeats the request after each `Retry-After`, until there is another response or the signal aborts. */
  async request(method: string, path: string, body?: object, signal?: AbortSignal): Promise<Reply> {
    for (;;) {
      const reply = await this.send(method, path, body, signal);
      const seconds = reply.headers["retry-after"];
      if (seconds === undefined) return reply;
      this.refusals++;
      await sleep(1000 * Number(seconds), undefined, { signal }).catch(() => {});
      if (signal?.aborted) return reply;
    }
  }

  /** Sends the request once. */
  send(method: string, path: string, body?: object, signal?: AbortSignal): Promise<Reply> {
    const session = this.#sessions[this.#turn++ % this.#sessions.length] as ClientHttp2Session;
    const stream = session.request({
      ":method": method,
      ":path": path,
      authorization: `Bearer ${this.#token}`,
      "content-type": "application/json",
    });
    const cancel = (): void => stream.close(constants.NGHTTP2_CANCEL);
    signal?.addEventListener("abort", cancel);
    const headers: Record<string, unknown> = {};
    let text = "";
    return new Promise((resolve) => {
      stream
        .setEncoding("utf8")
        .on("response", (received) => Object.assign(headers, received))
        .on("data", (chunk: string) => (text += chunk))
        .on("error", () => {})
        .on("close", () => {
          signal?.removeEventListener("abort", cancel);
          resolve({ status: stream.rstCode ? 0 : Number(headers[":status"] ?? 0), headers, body: text });
        });
      if (body) stream.end(JSON.stringify(body));
      else stream.end();
    });
  }

  [Symbol.dispose](): void {
    for (const session of this.#sessions) session.destroy();
  }
}
