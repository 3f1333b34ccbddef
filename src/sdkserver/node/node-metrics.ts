import { Counter, Gauge, type Registry } from "@prometheus-io/client";

export type Refusal = "unknown_caller" | "unconfirmed_caller" | "connection_limit" | "call_limit";

export interface NodeMetrics {
  call(method: string): void;
  refused(reason: Refusal): void;
  /** `read` returns, for each game, the milliseconds that its changes have waited for a write. It is called at each scrape. */
  followGames(read: () => Promise<readonly number[]>): void;
}

/** No label names a game, so the number of series does not grow with matches. */
export function nodeMetrics(registry: Registry): NodeMetrics {
  const registers = [registry];
  let writeDelays = async (): Promise<readonly number[]> => [];
  const gauge = (name: string, help: string, read: (delays: readonly number[]) => number) =>
    new Gauge({
      name,
      help,
      registers,
      async collect() {
        this.set(read(await writeDelays()));
      },
    });
  gauge("stadion_node_sdk_games", "Games that the node SDK server serves", ({ length }) => length);
  gauge(
    "stadion_node_sdk_write_delay_seconds",
    "Longest time that a game's pending SDK calls have waited without a successful write",
    (delays) => Math.max(0, ...delays) / 1000,
  );
  const calls = new Counter({
    name: "stadion_node_sdk_calls_total",
    help: "Calls to the node SDK server by identified games; a stream counts once",
    labelNames: ["method"],
    registers,
  });
  const refusals = new Counter({
    name: "stadion_node_sdk_refusals_total",
    help: "Refused connections and calls: unknown_caller, unconfirmed_caller, connection_limit or call_limit",
    labelNames: ["reason"],
    registers,
  });
  return {
    call: (method) => calls.inc({ method }),
    refused: (reason) => refusals.inc({ reason }),
    followGames: (read) => {
      writeDelays = read;
    },
  };
}
