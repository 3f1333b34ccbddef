/** The one table of scenarios that every client passes. */

import { afterAll, beforeAll, onTestFinished, test } from "vitest";
import { BUILD_TIMEOUT_MS, type Command } from "#tests/conformance/workspace.ts";
import type { ClientOptions } from "../../clients/node/src/index.ts";
import { type Client, Driver, type Serve } from "./driver.ts";
import { countOnlyRunningTime } from "./running-time.ts";
import { CALLS } from "./scenarios/calls.ts";
import { CREDENTIALS } from "./scenarios/credentials.ts";
import { CURRENT_SERVER } from "./scenarios/current-server.ts";
import { ENDS, SLOW_ENDS } from "./scenarios/ends.ts";
import { FAILURES, SLOW_FAILURES } from "./scenarios/failures.ts";
import { JOINS, SLOW_JOINS } from "./scenarios/joins.ts";
import { LOADS, SLOW_LOADS } from "./scenarios/loads.ts";
import { testLongLoop } from "./scenarios/long-loop.ts";
import { MATCH_CALLS, SLOW_MATCH_CALLS } from "./scenarios/match-calls.ts";
import { MATCHES } from "./scenarios/matches.ts";
import { OUTAGES } from "./scenarios/outages.ts";
import { PAGES } from "./scenarios/pages.ts";
import { REPLACEMENTS } from "./scenarios/replacements.ts";
import { REQUESTS, SLOW_REQUESTS } from "./scenarios/requests.ts";
import { WORLDS } from "./scenarios/worlds.ts";

export type Scenarios = Readonly<Record<string, (open: (options: ClientOptions) => Promise<Client>) => Promise<void>>>;

/**
 * The slow scenarios outlast a timer in the client, or fail over between clusters. They get `slowTags`.
 * With `serve`, the others run the client in this process, where a busy machine cannot make its requests time out.
 * All but the basic calls then get `slowTags` too, which keeps `npm test` short.
 */
export function testClient(build: () => Promise<Command>, slowTags: readonly string[] = [], serve?: Serve): void {
  let command: Command;
  let driver: Driver;
  let nearby: Driver | undefined;
  beforeAll(async () => {
    command = await build();
    driver = new Driver(command);
    nearby = serve && new Driver(serve);
  }, BUILD_TIMEOUT_MS);
  afterAll(() => Promise.all([driver?.close(), nearby?.close()]));
  const openIn = (chosen: Driver) => async (options: ClientOptions) => {
    const client = await chosen.open(options);
    onTestFinished(async () => void (await client.close()));
    return client;
  };
  const testQuick = (scenarios: Scenarios, tags: readonly string[]): void => {
    for (const [name, scenario] of Object.entries(scenarios))
      test(name, { tags: [...tags] }, () => {
        if (nearby) countOnlyRunningTime();
        return scenario(openIn(nearby ?? driver));
      });
  };
  testQuick({ ...REQUESTS, ...MATCH_CALLS }, []);
  testQuick(
    {
      ...MATCHES,
      ...JOINS,
      ...PAGES,
      ...ENDS,
      ...LOADS,
      ...REPLACEMENTS,
      ...WORLDS,
      ...FAILURES,
      ...CREDENTIALS,
      ...CALLS,
    },
    serve ? slowTags : [],
  );
  for (const [name, scenario] of Object.entries({
    ...SLOW_REQUESTS,
    ...SLOW_MATCH_CALLS,
    ...SLOW_JOINS,
    ...SLOW_ENDS,
    ...SLOW_LOADS,
    ...SLOW_FAILURES,
    ...CURRENT_SERVER,
    ...OUTAGES,
  }))
    test(name, { tags: [...slowTags] }, () => scenario(openIn(driver)));
  // A client in this process can be tested with a fake clock instead.
  if (!serve) testLongLoop(() => command, slowTags);
}
