/** The gRPC listener, built directly on `node:http2` to avoid a library's memory overhead per open call. */
import {
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import { createServer } from "node:net";
import type { DescMethod, DescService } from "@bufbuild/protobuf";
import type { Clock } from "#runtime/clock.ts";
import { allowOpenBody, type PeerLimits, SDK_LIMITS } from "../http/peer-limits.ts";
import { PeerTimeouts } from "../http/peer-timeouts.ts";
import { type CallDependencies, errorHeaders, GrpcCall } from "./grpc-call.ts";
import type { BoundMethods } from "./handlers.ts";
import { type Endpoint, type Listener, type ListenerOptions, OpenSockets, openServer } from "./listener.ts";
import { MessageMemory } from "./partial-message.ts";
import { RpcError } from "./rpc-error.ts";
import { SESSION_OPTIONS } from "./session-options.ts";

/** The number of calls is limited instead. */
const maxSessionMemory = Number.MAX_SAFE_INTEGER;

/** Accepts any codec suffix, since there is only one codec, but not similar types such as gRPC-Web. */
const CONTENT_TYPE = /^application\/grpc(?:[+;]|$)/i;

/** Sees a request before routing. Returns the headers of an empty response, or undefined to pass it on. */
export type Intercept = (headers: IncomingHttpHeaders) => OutgoingHttpHeaders | undefined;

/** A connection and its number of active calls. */
interface ConnectionState {
  readonly session: ServerHttp2Session;
  calls: number;
}

/** Opens plaintext HTTP/2 listeners for a fixed set of services. There is no ping rate limit. */
export class GrpcListeners {
  readonly #methods: ReadonlyMap<string | undefined, DescMethod>;
  readonly #clock: Clock;
  readonly #limits: PeerLimits;

  constructor(services: readonly DescService[], clock: Clock, limits = SDK_LIMITS) {
    this.#limits = limits;
    this.#clock = clock;
    this.#methods = new Map(
      services.flatMap(({ typeName, methods }) => methods.map((method) => [`/${typeName}/${method.name}`, method])),
    );
  }

  /** Rejects with `PortInUseError` when the port is taken. */
  async open({ methods, ...at }: ListenerOptions & { readonly methods: BoundMethods }): Promise<Listener> {
    const { server, closeIdle, close } = this.endpoint(methods);
    return { port: await openServer(server, at, closeIdle), close };
  }

  endpoint(methods: BoundMethods, settings = SESSION_OPTIONS.settings, intercept?: Intercept): Endpoint {
    const sockets = new OpenSockets<ConnectionState>(this.#clock);
    const needs = { clock: this.#clock, memory: new MessageMemory() };
    const timeouts = new PeerTimeouts(this.#limits, this.#clock);
    const listener = createServer({ noDelay: true }, (socket) => {
      const session = performServerHandshake(socket, { ...SESSION_OPTIONS, maxSessionMemory, settings });
      // The close that follows ends its calls.
      session.on("error", ignore);
      timeouts.watchHttp2(socket, session);
      const protocolState = { session, calls: 0 };
      session.on("stream", (stream, headers) => {
        protocolState.calls++;
        stream.once("close", () => protocolState.calls--);
        this.#serve(methods, needs, stream, headers, intercept);
      });
      sockets.add(socket, protocolState);
    });
    return {
      server: listener,
      closeIdle: () => {
        for (const { session, calls } of sockets.protocolState) if (calls === 0) session.close();
      },
      close: () => {
        // Send GOAWAY. Each connection closes after its last call ends.
        for (const { session } of sockets.protocolState) session.close();
        return sockets.close(listener);
      },
    };
  }

  #serve(
    methods: BoundMethods,
    needs: CallDependencies,
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    intercept: Intercept | undefined,
  ): void {
    stream.on("error", ignore);
    if (stream.destroyed || stream.closed) return;
    const path = headers[":path"];
    const method = this.#methods.get(path);
    if (method?.methodKind === "client_streaming") allowOpenBody(stream);
    // Node.js closes the readable side of an unread stream automatically.
    const refuse = (answer: OutgoingHttpHeaders): void => stream.respond(answer, { endStream: true });
    const intercepted = intercept?.(headers);
    if (intercepted) stream.respond(intercepted, { endStream: true });
    else if (headers[":method"] !== "POST") refuse({ ":status": 405, allow: "POST" });
    else if (!CONTENT_TYPE.test(headers["content-type"] ?? "")) refuse({ ":status": 415 });
    else if (!method)
      refuse(errorHeaders(new RpcError("Unimplemented", `The server does not implement the method ${path}`)));
    else void answer(new GrpcCall(stream, headers, method, needs), method, methods);
  }
}

const ignore = (): void => {};

async function answer(call: GrpcCall, method: DescMethod, methods: BoundMethods): Promise<void> {
  try {
    const bound = methods.get(method);
    switch (bound?.kind) {
      case "unary":
        call.end(await bound.call(await call.request(), call));
        break;
      case "client_streaming":
        call.end(await bound.call(call, call));
        break;
      case "server_streaming":
        for await (const message of bound.call(await call.request(), call)) {
          if (call.isOver) return;
          // Send one message at a time, to apply backpressure instead of buffering for a slow reader.
          await call.send(message);
        }
        call.end();
        break;
      case undefined:
        throw new RpcError("Unimplemented", `${method.parent.typeName}/${method.name} is not served`);
    }
  } catch (error) {
    call.refuse(error);
  }
}
