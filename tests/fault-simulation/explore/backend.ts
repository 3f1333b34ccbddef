/** One process of a backend, with a Node.js client of its own, and the record of its calls. */
import { AllocatorClient, AllocatorError } from "../../../clients/node/src/index.ts";
import type { EntryOf } from "../judge/history.ts";
import type { Context } from "./context.ts";
import { callerRegion, callRoutes, urlOf } from "./http.ts";

type Called = EntryOf<"called">;

export interface Backend {
  readonly name: string;
  /** The regions whose URLs it has, with its own first. */
  readonly regions: readonly [string, ...string[]];
  readonly client: AllocatorClient;
}

export const backendOf = (name: string, regions: Backend["regions"]): Backend => ({
  name,
  regions,
  client: new AllocatorClient({ url: regions.map(urlOf) }),
});

export type Question = Pick<Called, "call" | "match" | "region" | "server" | "replaces" | "party">;
export type Answer = Pick<Called, "server" | "result" | "reason" | "uid">;

/** Makes a call and records it. Resolves with undefined if it fails. */
export async function recordCall<T>(
  { timeline, record }: Context,
  { name, regions, client }: Backend,
  question: Question,
  send: (client: AllocatorClient) => Promise<T>,
  describe: (response: T) => Answer,
): Promise<T | undefined> {
  const called = {
    type: "called",
    ...question,
    backend: name,
    via: regions.length === 1 ? regions[0] : undefined,
    since: timeline.now,
  } as const;
  try {
    const routes = new Set<string>();
    const response = await callerRegion.run(regions[0], () => callRoutes.run(routes, send, client));
    record({ ...called, ...describe(response), isRerouted: routes.size > 1 });
    return response;
  } catch (error) {
    if (!(error instanceof AllocatorError)) throw error;
    record({ ...called, error: error.name, reason: error.reason, message: error.message });
    return undefined;
  }
}
