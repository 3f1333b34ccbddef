/** An HTTP proxy in front of an allocator, which records requests and injects faults. */
import { once } from "node:events";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

/** `lost` and `unanswered` reach the allocator, and `dropped` does not. An object is the proxy's own response. */
export type Fault =
  | "lost"
  | "unanswered"
  | "dropped"
  | { readonly status: number; readonly body: string; readonly headers?: Readonly<Record<string, string>> };

interface Post {
  readonly body: Record<string, unknown>;
  readonly bytes: number;
  readonly url: string;
  readonly timeoutMs: number;
  /** The header Stadion-Call. */
  readonly call: string;
  readonly at: number;
}

const STADION_HEADERS = ["stadion-features", "stadion-reason", "retry-after"];
const STADION_FIELDS = ["idempotencyKey", "waitSeconds", "claimTimeoutSeconds", "exclusiveKey", "confirm"];

/** An allocator's own error. */
export const refusal = (status: number, reason: string, metadata: object = {}): Fault => ({
  status,
  body: JSON.stringify({ message: reason, details: [{ domain: "stadion.dev", reason, metadata }] }),
});

/** A response with the status 200, from an allocator that has every match call. */
export const success = (body: object): Fault => ({
  status: 200,
  body: JSON.stringify(body),
  headers: { "stadion-features": "matches,match-join,match-check" },
});

export class FaultProxy {
  /** For the next POST requests, one each. */
  readonly faults: Fault[] = [];
  /** For every POST request after those. */
  always: Fault | undefined;
  /** For the next lookups of a match, which the other faults leave alone. */
  readonly lookupFaults: Fault[] = [];
  /** For every POST request to one path, before the other faults. */
  readonly byPath = new Map<string, Fault>();
  lookupDelayMs = 0;
  /** Lookups are held until this resolves. */
  lookupGate: Promise<void> | undefined;
  /** Accepts connections, and neither forwards nor responds. */
  isSilent = false;
  /** Hides Stadion's headers and ignores its additions to a request, as Agones does. */
  isAgones = false;
  /** Leaves these out of the header Stadion-Features. */
  lacks: readonly string[] = [];
  /** POST requests are held until this resolves. */
  gate: Promise<void> | undefined;
  /** POST requests to one path are held until its promise resolves. */
  readonly pathGates = new Map<string, Promise<void>>();
  /** Runs after the allocator has sent a response that will be `lost`. */
  beforeLoss: (() => Promise<void>) | undefined;
  readonly posts: Post[] = [];
  /** The header User-Agent of every request, also of probes. */
  readonly userAgents = new Set<string | undefined>();
  /** The header traceparent of every POST request. */
  readonly traceparents: unknown[] = [];
  connections = 0;
  readonly #target: string;
  readonly #server = createServer({ keepAliveTimeout: 0 }, (...call) => void this.#serve(...call).catch(() => {}));
  readonly #sockets = new Set<Socket>();
  #stale = new Set<Socket>();

  constructor(target: string) {
    this.#target = target;
    this.#server.on("connection", (socket) => {
      this.connections++;
      this.#sockets.add(socket);
    });
  }

  async listen(): Promise<void> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  get openConnections(): number {
    return [...this.#sockets].filter((socket) => !socket.destroyed).length;
  }

  /** The open connections are reset when they are next used, as after a NAT gateway has forgotten them. */
  forgetConnections(): void {
    this.#stale = new Set(this.#sockets);
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, url = "", socket } = incoming;
    let body = await text(incoming);
    if (this.#stale.has(socket)) return void socket.resetAndDestroy();
    this.userAgents.add(incoming.headers["user-agent"]);
    if (method === "POST") this.traceparents.push(incoming.headers.traceparent);
    let fault = url === "/matches/resolve" ? this.lookupFaults.shift() : undefined;
    // A lookup changes nothing, like a probe.
    if (method === "POST" && url !== "/matches/resolve") {
      const timeoutMs = Number(/^(\d+)m$/.exec(String(incoming.headers["grpc-timeout"]))?.[1]);
      const call = String(incoming.headers["stadion-call"] ?? "");
      const bytes = Buffer.byteLength(body);
      this.posts.push({ body: JSON.parse(body), bytes, url, timeoutMs, call, at: performance.now() });
      fault = this.byPath.get(url) ?? this.faults.shift() ?? this.always;
      if (this.isAgones) body = body.replace(new RegExp(`"(${STADION_FIELDS.join("|")})"`, "g"), '"ignored-$1"');
      await (this.pathGates.get(url) ?? this.gate);
    } else if (method === "POST") await (this.lookupDelayMs ? sleep(this.lookupDelayMs) : this.lookupGate);
    if (this.isSilent) return;
    if (fault === "dropped") return void socket.destroy();
    if (typeof fault === "object") return void response.writeHead(fault.status, fault.headers).end(fault.body);

    const { "content-length": _, ...headers } = incoming.headers;
    const path = this.isAgones ? url.split("?")[0] : url;
    const onward = request(this.#target + path, { method, headers, agent: false }).end(body);
    onward.on("error", () => socket.destroy());
    response.once("close", () => onward.destroy());
    const [reply] = (await once(onward, "response")) as [IncomingMessage];
    const replyBody = await text(reply);
    if (fault === "lost") {
      await this.beforeLoss?.();
      return void socket.destroy();
    }
    if (fault === "unanswered") return;
    const { connection: _connection, ...replyHeaders } = reply.headers;
    if (this.isAgones) for (const name of STADION_HEADERS) delete replyHeaders[name];
    if (this.lacks.length > 0)
      replyHeaders["stadion-features"] = String(replyHeaders["stadion-features"])
        .split(",")
        .filter((feature) => !this.lacks.includes(feature.trim()))
        .join(",");
    response.writeHead(reply.statusCode ?? 502, replyHeaders).end(replyBody);
  }
}
