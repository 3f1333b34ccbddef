/** The SDK calls of a game that does not wait for responses. Each REST call opens a connection, as in Godot. */
import { request } from "node:http";
import { type ClientHttp2Session, connect } from "node:http2";
import { frame } from "#net/grpc/grpc-frame.ts";

export type CallKind = "ping" | "poll" | "grpcPoll" | "join" | "label";

export interface GameCall {
  readonly kind: CallKind;
  readonly startedAt: number;
  endedAt?: number;
  isOk?: boolean;
}

export class ForwarderGame implements Disposable {
  readonly calls: GameCall[] = [];
  readonly #ports: { readonly grpcPort: number; readonly httpPort: number };
  readonly #timers: NodeJS.Timeout[] = [];
  #session: ClientHttp2Session | undefined;

  constructor(ports: { readonly grpcPort: number; readonly httpPort: number }) {
    this.#ports = ports;
  }

  async call(kind: CallKind): Promise<boolean> {
    const call: GameCall = { kind, startedAt: performance.now() };
    const value = `${this.calls.push(call)}`;
    call.isOk = await {
      ping: () => this.#rest("POST", "/health", {}),
      poll: () => this.#rest("GET", "/gameserver"),
      grpcPoll: () => this.#grpc("GetGameServer"),
      join: () => this.#rest("POST", "/v1beta1/lists/players:addValue", { value }),
      label: () => this.#rest("PUT", "/metadata/label", { key: "round", value }),
    }[kind]();
    call.endedAt = performance.now();
    return call.isOk;
  }

  /** Makes up for late timers, so that a busy machine does not lower the rate. */
  repeat(kind: CallKind, perSecond: number): void {
    const start = performance.now();
    let made = 0;
    const catchUp = (): void => {
      for (; made < Math.round(((performance.now() - start) / 1000) * perSecond); made++) void this.call(kind);
    };
    this.#timers.push(setInterval(catchUp, 1000 / perSecond));
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  [Symbol.dispose](): void {
    this.stop();
    this.#session?.destroy();
  }

  #rest(method: string, path: string, body?: object): Promise<boolean> {
    return new Promise((resolve) =>
      request({ host: "127.0.0.1", port: this.#ports.httpPort, method, path, agent: false }, (response) =>
        resolve(response.resume().statusCode === 200),
      )
        .on("error", () => resolve(false))
        .end(body && JSON.stringify(body)),
    );
  }

  #grpc(method: string): Promise<boolean> {
    this.#session ??= connect(`http://127.0.0.1:${this.#ports.grpcPort}`).on("error", () => {});
    const headers = { ":method": "POST", ":path": `/agones.dev.sdk.SDK/${method}`, "content-type": "application/grpc" };
    const stream = this.#session.request(headers).on("error", () => {});
    stream.resume().end(frame(Buffer.alloc(0)));
    return new Promise((resolve) =>
      stream.on("trailers", (trailers) => resolve(trailers["grpc-status"] === "0")).on("close", () => resolve(false)),
    );
  }
}
