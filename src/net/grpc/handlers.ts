/** Protobuf service handlers: one typed function per method, shared by the gRPC and REST listeners. */
import type { IncomingHttpHeaders } from "node:http";
import {
  create,
  type DescMessage,
  type DescMethod,
  type DescService,
  type Message,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import { mapAsync } from "#runtime/map-async.ts";

export interface CallContext {
  readonly headers?: IncomingHttpHeaders;
  /** Aborts with an `RpcError` when the client disconnects, the deadline expires or the listener closes. */
  readonly signal: AbortSignal;
  /** Only for a REST call. */
  readonly query?: URLSearchParams | undefined;
}

type HandlerResult<O extends DescMessage> = MessageInitShape<O> | Promise<MessageInitShape<O>>;

/** Handles one method. `served` is the per-listener state. Throw `RpcError` to fail; other errors become `Unknown`. */
type Handler<M extends DescMethod, T> = M["methodKind"] extends "unary"
  ? (request: MessageShape<M["input"]>, context: CallContext, served: T) => HandlerResult<M["output"]>
  : M["methodKind"] extends "server_streaming"
    ? (
        request: MessageShape<M["input"]>,
        context: CallContext,
        served: T,
      ) => AsyncIterable<MessageInitShape<M["output"]>>
    : M["methodKind"] extends "client_streaming"
      ? (
          requests: AsyncIterable<MessageShape<M["input"]>>,
          context: CallContext,
          served: T,
        ) => HandlerResult<M["output"]>
      : never;

export type ServiceHandlers<S extends DescService, T = unknown> = {
  readonly [K in keyof S["method"]]: Handler<S["method"][K], T>;
};

/** A method and its handler, with the message types erased. */
export type BoundMethod =
  | { readonly kind: "unary"; readonly call: (request: Message, context: CallContext) => Promise<Message> }
  | {
      readonly kind: "server_streaming";
      readonly call: (request: Message, context: CallContext) => AsyncIterable<Message>;
    }
  | {
      readonly kind: "client_streaming";
      readonly call: (requests: AsyncIterable<Message>, context: CallContext) => Promise<Message>;
    };

/** The methods of all services, bound to one listener's state. */
export interface BoundMethods {
  get(method: DescMethod): BoundMethod | undefined;
}

/** A service and its handlers. Each listener supplies its own state `T`. */
export interface Binding<T> {
  readonly service: DescService;
  bind(method: DescMethod, served: T): BoundMethod;
}

/** Typed handlers for a service: one for each of its methods. */
export function bindService<S extends DescService, T>(service: S, handlers: ServiceHandlers<S, T>): Binding<T> {
  const all: Readonly<Record<string, unknown>> = handlers;
  return { service, bind: (method, served) => bind(method, all[method.localName], served) };
}

/** Binds services to one listener. Methods are bound lazily, because there can be many listeners. */
export function boundMethods<T>(served: T, ...bindings: readonly Binding<T>[]): BoundMethods {
  return { get: (method) => bindings.find(({ service }) => service === method.parent)?.bind(method, served) };
}

type Init = Record<string, unknown>;
type AnyHandlerResult = (request: unknown, context: CallContext, served: unknown) => Promise<Init>;
type AnyStream = (request: Message, context: CallContext, served: unknown) => AsyncIterable<Init>;

function bind(method: DescMethod, handler: unknown, served: unknown): BoundMethod {
  const answer = (init: Init): Message => create(method.output, init);
  switch (method.methodKind) {
    case "unary":
    case "client_streaming": {
      const call: (request: unknown, context: CallContext) => Promise<Message> = async (request, context) =>
        answer(await (handler as AnyHandlerResult)(request, context, served));
      return { kind: method.methodKind, call };
    }
    case "server_streaming":
      return {
        kind: "server_streaming",
        call: (request, context) => mapAsync((handler as AnyStream)(request, context, served), answer),
      };
    case "bidi_streaming":
      throw new TypeError(`${method.name}: bidirectional streams are not supported`);
  }
}
