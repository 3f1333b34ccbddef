/** The one table of scenarios that every client passes. */

import { afterAll, beforeAll, onTestFinished, test } from "vitest";
import { BUILD_TIMEOUT_MS, type Command } from "#tests/conformance/workspace.ts";
import type { ClientOptions } from "../../clients/node/src/index.ts";
import { type Client, Driver } from "./driver.ts";
import { CALLS } from "./scenarios/calls.ts";
import { CREDENTIALS } from "./scenarios/credentials.ts";
import { CURRENT_SERVER } from "./scenarios/current-server.ts";
import { FAILURES, SLOW_FAILURES } from "./scenarios/failures.ts";
import { LOADS, SLOW_LOADS } from "./scenarios/loads.ts";
import { MATCH_CALLS } from "./scenarios/match-calls.ts";
import { MATCHES } from "./scenarios/matches.ts";
import { OUTAGES } from "./scenarios/outages.ts";
import { REPLACEMENTS } from "./scenarios/replacements.ts";
import { REQUESTS, SLOW_REQUESTS } from "./scenarios/requests.ts";
import { WORLDS } from "./scenarios/worlds.ts";

export type Scenarios = Readonly<Record<string, (open: (options: ClientOptions) => Promise<Client>) => Promise<void>>>;

/** The slow scenarios outlast a timer in the client, or fail over between clusters. They get `slowTags`. */
export function testClient(build: () => Promise<Command>, slowTags: readonly string[] = []): void {
  let driver: Driver;
  beforeAll(async () => {
    driver = new Driver(await build());
  }, BUILD_TIMEOUT_MS);
  afterAll(() => driver?.close());
  const open = async (options: ClientOptions): Promise<Client> => {
    const client = await driver.open(options);
    onTestFinished(async () => void (await client.close()));
    return client;
  };
  const fast = {
    ...REQUESTS,
    ...MATCHES,
    ...MATCH_CALLS,
    ...LOADS,
    ...REPLACEMENTS,
    ...WORLDS,
    ...FAILURES,
    ...CREDENTIALS,
    ...CALLS,
  };
  for (const [name, scenario] of Object.entries(fast)) test(name, () => scenario(open));
  for (const [name, scenario] of Object.entries({
    ...SLOW_REQUESTS,
    ...SLOW_LOADS,
    ...SLOW_FAILURES,
    ...CURRENT_SERVER,
    ...OUTAGES,
  }))
    test(name, { tags: [...slowTags] }, () => scenario(open));
}
