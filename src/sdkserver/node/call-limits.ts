/** Keeps one game from using up the SDK server that it shares with the others on its node. */

import type { BoundMethods } from "#net/grpc/handlers.ts";
import { RpcError } from "#net/grpc/rpc-error.ts";
import type { Clock } from "#runtime/clock.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";
import type { NodeMetrics } from "./node-metrics.ts";

export interface GameLimits {
  readonly maxConnections: number;
  readonly callsPerSecond: number;
}

export const BURST_SECONDS = 5;
/** Enough for a ping on every frame. Pings have their own budget, so that a game over its call limit stays healthy. */
export const PINGS_PER_SECOND = 250;
export const MAX_WATCHES = 32;

/** Refuses calls beyond the limits with `ResourceExhausted`. Pings on an open stream are slowed down instead. */
export function limitCalls(
  methods: BoundMethods,
  callsPerSecond: number,
  clock: Clock,
  metrics?: NodeMetrics,
): BoundMethods {
  const bucket = (rate: number) => new TokenBucket({ burst: rate * BURST_SECONDS, refillMs: 1000 / rate }, clock);
  const [calls, healthCalls, pings] = [bucket(callsPerSecond), bucket(PINGS_PER_SECOND), bucket(PINGS_PER_SECOND)];
  const exceeded = (limit: string): RpcError => {
    metrics?.refused("call_limit");
    return new RpcError("ResourceExhausted", `a game is limited to ${limit}`);
  };
  let watches = 0;

  async function* paced<T>(messages: AsyncIterable<T>, signal: AbortSignal): AsyncGenerator<T> {
    for await (const message of messages) {
      yield message;
      const delay = pings.reserve();
      if (delay > 0) await clock.sleep(delay, signal);
    }
  }

  async function* counted<T>(open: () => AsyncIterable<T>): AsyncGenerator<T> {
    if (watches === MAX_WATCHES) throw exceeded(`${MAX_WATCHES} open watches`);
    watches++;
    try {
      yield* open();
    } finally {
      watches--;
    }
  }

  return {
    get: (method) => {
      metrics?.call(method.name);
      const bound = methods.get(method);
      if (bound?.kind === "client_streaming") {
        if (!healthCalls.take()) throw exceeded(`${PINGS_PER_SECOND} health calls per second`);
        return { kind: bound.kind, call: (messages, context) => bound.call(paced(messages, context.signal), context) };
      }
      if (!calls.take()) throw exceeded(`${callsPerSecond} calls per second`);
      if (bound?.kind !== "server_streaming") return bound;
      return { kind: bound.kind, call: (request, context) => counted(() => bound.call(request, context)) };
    },
  };
}
