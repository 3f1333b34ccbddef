/** A scripted SDK server, for failures that the real one cannot be made to produce. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { MAX_INT64, NON_ASCII } from "./scenarios.ts";

export type Handler = (response: ServerResponse) => unknown;

/** Every field has a distinct value other than zero. */
export const GAME_SERVER = {
  object_meta: {
    name: "mock",
    namespace: "games",
    uid: "a-b-c",
    resource_version: "17",
    generation: "2",
    creation_timestamp: "4102444800",
    deletion_timestamp: "4102444801",
    annotations: { "example.com/City": NON_ASCII },
    labels: { gameMode: "duel" },
  },
  spec: { health: { disabled: true, period_seconds: 3, failure_threshold: 4, initial_delay_seconds: 5 } },
  status: {
    state: "Ready",
    address: "192.0.2.1",
    addresses: [{ type: "InternalIP", address: "192.0.2.2" }],
    ports: [{ name: "default", port: 7777 }],
    players: { count: "1", capacity: "6", ids: ["p1"] },
    counters: { rooms: { count: "9007199254740993", capacity: MAX_INT64 } },
    lists: { maps: { capacity: "8", values: ["a", "b"] } },
  },
};

export const watchLine = (state: string): string =>
  `${JSON.stringify({ result: { ...GAME_SERVER, status: { ...GAME_SERVER.status, state } } })}\n`;

export const reply =
  (body: string | object, status = 200): Handler =>
  (response) =>
    response.writeHead(status).end(typeof body === "string" ? body : JSON.stringify(body));
export const disconnect: Handler = (response) => response.destroy();
export const hang: Handler = () => {};

export class MockServer implements AsyncDisposable {
  readonly port: number;
  readonly requests: { readonly path: string; readonly body: string }[] = [];
  readonly watches = new Set<ServerResponse>();
  readonly #script: Handler[] = [];
  readonly #server = createServer((request, response) => {
    text(request).then(
      (body) => this.#handle(request.url ?? "", body, response),
      () => response.destroy(),
    );
  });
  /** Handles requests once the script is used up. By default they succeed. */
  fallback: Handler | undefined;

  constructor(port: number) {
    this.port = port;
  }

  async listen(host = "127.0.0.1"): Promise<void> {
    await once(this.#server.listen(this.port, host), "listening");
  }

  /** Sets one handler for each of the next requests, and forgets earlier requests. */
  script(...handlers: readonly Handler[]): void {
    this.requests.length = 0;
    this.#script.splice(0, Infinity, ...handlers);
  }

  publish(state: string): void {
    for (const watch of this.watches) watch.write(watchLine(state));
  }

  #handle(path: string, body: string, response: ServerResponse): void {
    // The Unreal plugin requests this path before each write, to see whether the server is listening.
    if (path === "/probe") {
      response.writeHead(404).end();
      return;
    }
    this.requests.push({ path, body });
    response.setHeader("content-type", "application/json");
    const handler = this.#script.shift() ?? this.fallback;
    if (handler) handler(response);
    else if (path === "/watch/gameserver") {
      this.watches.add(response);
      response.on("close", () => this.watches.delete(response)).write(watchLine("Ready"));
    } else reply(path.split("?")[0] === "/gameserver" ? GAME_SERVER : {})(response);
  }

  async close(): Promise<void> {
    await new Promise((resolve) => this.#server.close(resolve).closeAllConnections());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
