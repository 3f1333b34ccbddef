import type { DescMethod, Message } from "@bufbuild/protobuf";
import type { BoundMethod, BoundMethods } from "#net/grpc/handlers.ts";
import { type RpcError, toRpcError } from "#net/grpc/rpc-error.ts";

/** Observes calls as they are served. */
export interface CallListener {
  /** A call started. Client streams have no `request`. */
  called(method: DescMethod, request: Message | undefined): void;
  /** A stream message was received or sent. */
  streamed(method: DescMethod, message: Message): void;
  /** A call succeeded. Server streams have no response. */
  succeeded(method: DescMethod, request: Message | undefined, response: Message | undefined): void;
  refused(method: DescMethod, request: Message | undefined, error: RpcError): void;
}

/** Wraps the methods to notify the listeners of each call. */
export function observedMethods(methods: BoundMethods, listeners: readonly CallListener[]): BoundMethods {
  const notify = (word: (listener: CallListener) => void): void => listeners.forEach(word);
  return {
    get: (method) => {
      const bound = methods.get(method);
      return bound && observedMethod(method, bound, notify);
    },
  };
}

function observedMethod(
  method: DescMethod,
  bound: BoundMethod,
  notify: (word: (listener: CallListener) => void) => void,
): BoundMethod {
  const answering = async (request: Message | undefined, response: Promise<Message>): Promise<Message> => {
    try {
      const message = await response;
      notify((listener) => listener.succeeded(method, request, message));
      return message;
    } catch (error) {
      notify((listener) => listener.refused(method, request, toRpcError(error)));
      throw error;
    }
  };
  const streaming = async function* (messages: AsyncIterable<Message>): AsyncGenerator<Message> {
    for await (const message of messages) {
      notify((listener) => listener.streamed(method, message));
      yield message;
    }
  };
  switch (bound.kind) {
    case "unary":
      return {
        kind: "unary",
        call: (request, context) => {
          notify((listener) => listener.called(method, request));
          return answering(request, bound.call(request, context));
        },
      };
    case "client_streaming":
      return {
        kind: "client_streaming",
        call: (requests, context) => {
          notify((listener) => listener.called(method, undefined));
          return answering(undefined, bound.call(streaming(requests), context));
        },
      };
    case "server_streaming":
      return {
        kind: "server_streaming",
        call: async function* (request, context) {
          notify((listener) => listener.called(method, request));
          try {
            yield* streaming(bound.call(request, context));
            notify((listener) => listener.succeeded(method, request, undefined));
          } catch (error) {
            notify((listener) => listener.refused(method, request, toRpcError(error)));
            throw error;
          }
        },
      };
  }
}
