import type { Socket } from "node:net";
import type { BoundMethods } from "#net/grpc/handlers.ts";
import type { Endpoint } from "#net/grpc/listener.ts";
import { type Page, RestListeners } from "#net/grpc/rest.ts";
import { GrpcListeners, type Intercept } from "#net/grpc/service.ts";
import { SDK_LIMITS } from "#net/http/peer-limits.ts";
import type { Clock } from "#runtime/clock.ts";
import { SDK_SERVICES } from "../sdk-handlers.ts";
import { replyToForwarder, type ServedRun } from "./forwarder-protocol.ts";

export type Protocol = "grpc" | "http";

/** Speaks both protocols for one caller, on sockets that were accepted elsewhere. */
export interface Endpoints {
  /** Takes over a paused socket. */
  serve(protocol: Protocol, socket: Socket): void;
  close(): Promise<void>;
}

export type EndpointsFactory = (
  methods: Readonly<Record<Protocol, BoundMethods>>,
  page?: Page,
  run?: ServedRun,
) => Endpoints;

/** Per gRPC connection. Clients queue further calls. */
export const MAX_CONCURRENT_CALLS = 100;

/** The routes are compiled once and shared by all callers. */
export function endpointsFactory(clock: Clock, maxConnections: number): EndpointsFactory {
  // Leaked connections must start to close well before the game reaches its limit.
  const exemptConnections = Math.min(SDK_LIMITS.exemptConnections, Math.floor(maxConnections / 4));
  const limits = { ...SDK_LIMITS, exemptConnections };
  const grpc = new GrpcListeners(SDK_SERVICES, clock, limits);
  const rest = new RestListeners(SDK_SERVICES, clock, limits);
  return (methods, page, run) => {
    const intercept: Intercept = (headers) => replyToForwarder(run, headers[":path"], headers);
    const pages: Page = (request, response) => {
      const reply = replyToForwarder(run, request.url, request.headers);
      if (!reply) return page?.(request, response) ?? false;
      response.writeHead(204, reply).end();
      return true;
    };
    const endpoints: Readonly<Record<Protocol, Endpoint>> = {
      grpc: grpc.endpoint(methods.grpc, { maxConcurrentStreams: MAX_CONCURRENT_CALLS }, intercept),
      http: rest.endpoint(methods.http, { page: pages }),
    };
    return {
      serve: (protocol, socket) => {
        if (socket.destroyed) return;
        endpoints[protocol].server.emit("connection", socket);
        socket.resume();
      },
      close: async () => {
        await Promise.all([endpoints.grpc.close(), endpoints.http.close()]);
      },
    };
  };
}
