/**
 * Compares every allocation response, and the API calls behind it, with the files in `record/`.
 * @module-tag slow
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { Caller, createNamespace, createPolicy, createServer, isRemote, type Place, ROUTES } from "./caller.ts";
import { type Clusters, openClusters, type Programs, startPrograms } from "./deployment.ts";
import { PROTOCOLS, type Response } from "./protocols.ts";
import { formatCalls, formatResponses } from "./record.ts";
import { FLOODED, PHASES, SCENARIOS, type Scenario } from "./scenarios.ts";

/** One scenario, over one protocol and route. */
interface Case extends Place {
  readonly scenario: Scenario;
}

interface Result extends Case {
  readonly response: Response;
  readonly apiCalls: readonly string[];
}

function planCases({ home, away }: Clusters): Case[] {
  const namespaces = new Map<string, string>();
  return SCENARIOS.flatMap((scenario, number) =>
    ROUTES.flatMap((route) =>
      PROTOCOLS.filter((protocol) => scenario.only?.(route, protocol) ?? true).map((protocol) => {
        const owner = `${route} ${protocol} ${scenario.isolated ? scenario.name : ""}`;
        const namespace = namespaces.getOrInsert(owner, `ns-${namespaces.size}`);
        const cluster = isRemote(route) && scenario.policy?.to !== "home" ? away : home;
        return { scenario, route, protocol, namespace, fleet: `fleet-${number}`, cluster };
      }),
    ),
  );
}

async function createObjects(clusters: Clusters, cases: readonly Case[]): Promise<void> {
  const { home, away } = clusters;
  await createNamespace(away, FLOODED);
  await createServer(away, FLOODED, FLOODED, "Allocated");
  const created = new Set<string>();
  for (const { scenario, route, namespace, fleet, cluster } of cases) {
    if (!created.has(namespace)) {
      created.add(namespace);
      for (const each of new Set([home, cluster])) await createNamespace(each, namespace);
      if (isRemote(route)) await createPolicy(clusters, namespace, scenario.policy);
    }
    await createServer(cluster, namespace, fleet, scenario.server ?? "Ready");
  }
}

/** The returned function resolves for all its callers once the last of `count` has come and run its action. */
function barrier(count: number): (action: () => Promise<unknown>) => Promise<void> {
  const done = Promise.withResolvers<unknown>();
  let arrived = 0;
  return async (action) => {
    if (++arrived === count) done.resolve(action());
    await done.promise;
  };
}

/** Namespaces run at once, and the cases of each in turn. */
async function runCases(cases: readonly Case[], clusters: Clusters, programs: Programs): Promise<Result[]> {
  const results: Result[] = [];
  const barriers = new Map<Scenario, ReturnType<typeof barrier>>();
  const runInTurn = async (inNamespace: readonly Case[]): Promise<void> => {
    for (const each of inNamespace) {
      const { scenario } = each;
      const together = barriers.getOrInsert(
        scenario,
        barrier(cases.filter((other) => other.scenario === scenario).length),
      );
      const caller = new Caller(each, clusters, programs);
      const response = await scenario.run(caller, together);
      results[cases.indexOf(each)] = { ...each, response, apiCalls: caller.apiCalls };
    }
  };
  await Promise.all([...Map.groupBy(cases, ({ namespace }) => namespace).values()].map(runInTurn));
  return results;
}

/** At their start, the programs read every policy's Secret at once. On a busy machine, a request could share a read that times out. */
async function secretsAreRead({ home }: Clusters, cases: readonly Case[]): Promise<void> {
  const namespaces = [...new Set(cases.map(({ namespace }) => namespace))];
  const reads = (): number =>
    namespaces.flatMap((each) => home.callsIn(each)).filter(({ resource }) => resource === "secrets").length;
  for (let seconds = 0, before = -1; seconds < 6 || (reads() !== before && seconds < 20); seconds++) {
    before = reads();
    await sleep(1000);
  }
}

test("responses and API calls match the record", async () => {
  const clusters = await openClusters();
  const cases = planCases(clusters);
  await createObjects(clusters, cases);
  const programs = await startPrograms(clusters);
  await secretsAreRead(clusters, cases);
  const results: Result[] = [];
  for (const phase of PHASES) {
    const inPhase = cases.filter(({ scenario }) => (scenario.phase ?? "main") === phase);
    results.push(...(await runCases(inPhase, clusters, programs)));
  }

  for (const protocol of PROTOCOLS) {
    const responses = results.filter((each) => each.protocol === protocol);
    await expect.soft(formatResponses(responses)).toMatchFileSnapshot(`record/${protocol}.txt`);
  }
  const counted = results.filter(({ scenario }) => scenario.counted);
  await expect.soft(formatCalls(counted)).toMatchFileSnapshot("record/api-calls.txt");
});
