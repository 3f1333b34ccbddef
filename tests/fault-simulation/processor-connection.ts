/** The gRPC connection from an allocator to a processor. It breaks when either is killed, and is silent while one is paused. */
import { Code, ConnectError, createRouterTransport, type Transport } from "@connectrpc/connect";
import type { ProcessorConnection } from "#allocation/processor/processor-stream.ts";
import type { Processor } from "./programs.ts";
import type { Process } from "./timeline.ts";

const LATENCY_MS = 1;

export function connectToProcessor(client: Process, { process, routes }: Processor): ProcessorConnection {
  let router: Transport | undefined;
  const open = async (): Promise<Transport> => {
    if (!process.killed.aborted) await process.unlessKilled(process.sleep(LATENCY_MS));
    await client.sleep(LATENCY_MS);
    if (process.killed.aborted) throw new ConnectError("connection refused", Code.Unavailable);
    router ??= createRouterTransport(await routes);
    return router;
  };
  const transport: Transport = {
    unary: async (...call) => (await open()).unary(...call),
    stream: async (method, signal, timeoutMs, headers, input) => {
      const sent = (await open()).stream(method, signal, timeoutMs, headers, deliver(input, client, process));
      const response = await process.unlessKilled(sent);
      if (!response) throw new ConnectError("connection reset", Code.Unavailable);
      return { ...response, message: deliver(response.message, process, client) };
    },
  };
  return { transport, close: () => {} };
}

async function* deliver<T>(messages: AsyncIterable<T>, from: Process, to: Process): AsyncGenerator<T> {
  const iterator = messages[Symbol.asyncIterator]();
  while (!from.killed.aborted) {
    const next = await from.unlessKilled(iterator.next());
    await to.sleep(LATENCY_MS);
    if (!next || next.done) return;
    yield next.value;
  }
}
