/** A backend hears of every match's end, with real games, two allocator replicas and the Node.js client. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { PODS } from "#api/core/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { GAME_KINDS, STOPS, stoppingFleet } from "#tests/process-harness/stopping-games.ts";
import { AllocatorClient, type EndedMatch } from "../../../clients/node/src/index.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, fleet as exampleFleet, mtlsAllocator, send, untilReady } from "../pod-cluster/games.ts";
import { loadNativeGame, nativeFleet } from "../pod-cluster/native-game.ts";

const cluster = await PodCluster.connect();
const ADDRESS = "10.96.0.77";
const MATCHES = 200;
const PLAYERS = 8;
/** Long enough for the backend to ask about each match twice while it runs. */
const PLAY_MS = 1200;

const OUTCOMES = { SHUTDOWN: "Completed", EXIT: "Completed", READY: "Completed", CRASH: "Failed", DELETE: "Disrupted" };
type Ending = keyof typeof OUTCOMES;
type Result = Awaited<ReturnType<AllocatorClient["allocate"]>>;

const install = (...settings: string[]) =>
  cluster.install(
    `agones.allocator.service.clusterIP=${ADDRESS}`,
    `stadion.certificates.allocatorHosts={${ADDRESS}}`,
    "stadion.allocator.tokens.enabled=true",
    "agones.allocator.replicas=2",
    ...settings,
  );

let connect: () => AllocatorClient;

beforeAll(async () => {
  await cluster.reset();
  await loadNativeGame(cluster.sandbox);
  await install();
  // This waits until the Service is routed.
  await mtlsAllocator(cluster);
  const command = `--kubeconfig ${cluster.sandbox.path("kubeconfig")} token create backend --allow read,end --namespace default`;
  const token = (await startCommand(command).ended).out.trim();
  const ca = (await cluster.secret("allocator-tls-ca"))["tls-ca.crt"];
  connect = () => {
    const client = new AllocatorClient({ url: `https://${ADDRESS}`, token, ca });
    onTestFinished(() => client.close());
    return client;
  };
});
afterAll(() => cluster.reset());

const allocate = (client: AllocatorClient, fleet: string, matchId: string): Promise<Result> =>
  retry(() => client.allocate({ fleet, matchId, waitSeconds: 10 }), 300_000);

async function end(
  { name, address, ports }: Pick<Result, "name" | "address" | "ports">,
  ending: Ending,
): Promise<void> {
  if (ending === "DELETE") await cluster.client.delete(PODS, "default", name);
  else expect(await send({ address, ports: [{ port: ports.default ?? 0 }] }, ending)).toBe(`ACK: ${ending}`);
}

/** A process of the backend. `open` stands for its database, which outlasts it. */
function startBackend(open: Map<string, Result>, onEnd: (end: EndedMatch) => void): () => Promise<void> {
  const client = connect();
  const following = (async () => {
    for await (const ended of client.endedMatches(() => [...open.values()], { onError: () => {} })) {
      onEnd(ended);
      open.delete(ended.matchId);
    }
  })();
  return () => {
    client.close();
    return following;
  };
}

/** Most matches reuse their server, because a new Pod is slow. One in ten is lost. */
function planOf(serial: number): [fleet: string, ending: Ending] {
  const fleet = serial % 40 < 20 ? "plain" : "reused";
  if (serial % 20 === 3) return [fleet, "CRASH"];
  if (serial % 20 === 11) return [fleet, "DELETE"];
  if (serial % 20 === 17) return ["plain", fleet === "plain" ? "SHUTDOWN" : "EXIT"];
  return [serial % 10 === 5 ? "plain" : "reused", serial % 5 === 0 ? "READY" : serial % 2 ? "EXIT" : "SHUTDOWN"];
}

test(`a backend hears the ends of ${MATCHES} matches, none early and none wrong`, { timeout: 1_800_000 }, async () => {
  await cluster.apply(nativeFleet("plain", 3), nativeFleet("reused", PLAYERS, { maxMatches: 100 }));
  await untilReady(cluster, "plain", 3);
  await untilReady(cluster, "reused", PLAYERS);
  const [open, endings, heard] = [new Map<string, Result>(), new Map<string, Ending>(), new Map<string, string>()];
  const early: string[] = [];
  /** The matches that ended while no allocator could tell the backend, and whose outcome may therefore be lost. */
  const unobserved = new Set<string>();
  const onEnd = ({ matchId, outcome }: EndedMatch): void => {
    if (!endings.has(matchId)) early.push(matchId);
    heard.set(matchId, outcome);
  };
  let stopBackend = startBackend(open, onEnd);
  const allocators = ["deployment/agones-allocator", `--namespace=${SYSTEM}`];
  const whileAway = async (work: () => Promise<unknown>): Promise<void> => {
    await stopBackend();
    await work();
    stopBackend = startBackend(open, onEnd);
  };
  const disturbances: Record<number, () => Promise<unknown>> = {
    40: async () => {
      await cluster.kubectl("rollout", "restart", ...allocators);
      await cluster.kubectl("rollout", "status", ...allocators);
    },
    90: () => whileAway(() => sleep(5000)),
    140: () =>
      whileAway(async () => {
        await sleep(5000);
        const names = (await cluster.podsOf("allocator")).map(({ metadata }) => `pod/${metadata.name}`);
        await cluster.kubectl("delete", ...names, `--namespace=${SYSTEM}`, "--grace-period=1");
        await cluster.untilServing();
        for (const matchId of open.keys()) unobserved.add(matchId);
      }),
  };

  const matchmaker = connect();
  let [next, disturbed] = [0, Promise.resolve<unknown>(undefined)];
  const play = async (): Promise<void> => {
    while (next < MATCHES) {
      const serial = next++;
      const disturbance = disturbances[serial];
      if (disturbance) disturbed = disturbed.then(disturbance);
      const [matchId, [fleet, ending]] = [`match-${serial}`, planOf(serial)];
      const result = await allocate(matchmaker, fleet, matchId);
      open.set(matchId, JSON.parse(JSON.stringify(result)));
      await sleep(PLAY_MS);
      endings.set(matchId, ending);
      await end(result, ending);
    }
  };
  await Promise.all(Array.from({ length: PLAYERS }, play));
  await disturbed;
  await retry(async () => expect([...open.keys()]).toEqual([]), 120_000);
  await stopBackend();

  const unknown = [...heard.keys()].filter((matchId) => heard.get(matchId) === "Unknown");
  const counts = [...Map.groupBy(heard.values(), String)].map(([outcome, all]) => `${all.length} ${outcome}`);
  console.log(`Ends heard: ${counts.join(", ")}. Unknown: ${unknown.length} [${unknown.map((id) => endings.get(id))}]`);
  const wrong = [...endings].filter(([id, ending]) => ![OUTCOMES[ending], "Unknown"].includes(heard.get(id) ?? ""));
  expect({ heard: heard.size, early, wrong, unexcused: unknown.filter((id) => !unobserved.has(id)) }).toEqual({
    heard: MATCHES,
    early: [],
    wrong: [],
    unexcused: [],
  });
  await cluster.kubectl("delete", "fleets", "--all");
});

test("matches that a plain request has started have true outcomes, also once their servers are gone", async () => {
  const endings = Object.keys(OUTCOMES) as Ending[];
  await cluster.apply(nativeFleet("unnamed", endings.length));
  await untilReady(cluster, "unnamed", endings.length);
  for (const _ of endings) await retry(() => apiAllocator(cluster)("unnamed"));
  const client = connect();
  const matches = await retry(async () => {
    const page = await client.listMatchesPage({ fleet: "unnamed" });
    expect(page.matches).toHaveLength(endings.length);
    return page.matches;
  });
  await Promise.all(matches.map((match, at) => end(match, endings[at]!)));
  await untilReady(cluster, "unnamed", endings.length);
  const outcomes = () => Promise.all(matches.map(async (match) => (await client.getMatch(match)).outcome));
  await retry(async () => expect(await outcomes()).toEqual(Object.values(OUTCOMES)));
  await cluster.kubectl("delete", "fleets", "--all");
});

test("the stop of each kind of game reaches every replica, and a failed one outlasts their restart", {
  timeout: 900_000,
}, async () => {
  const image = /"image":"([^"]+)"/.exec(JSON.stringify(exampleFleet("example", 1)))?.[1] ?? "";
  await cluster.apply(
    ...GAME_KINDS.map((kind) => stoppingFleet(kind, { image, node: "node", wrapper: "/app/wrap.mjs" })),
  );
  const client = connect();
  const failed: [Result, object][] = [];
  const play = async (kind: string): Promise<void> => {
    for (const [how, stop] of Object.entries(STOPS)) {
      const match = await allocate(client, kind, `${how}-${kind}`);
      await retry(async () => expect((await client.getMatch(match)).state).toBe("Running"));
      await client.endMatch(match);
      const expected = { outcome: "Completed", endedAtExact: true, ...stop };
      expect(await client.waitForStop(match), match.matchId).toMatchObject(expected);
      // The Service picks a replica for each connection, and the CLI asks the extensions.
      for (const other of [connect(), connect(), connect()])
        expect(await other.waitForStop(match)).toMatchObject(expected);
      const command = `--kubeconfig ${cluster.sandbox.path("kubeconfig")} match wait ${match.matchId} -n default -o json`;
      expect(JSON.parse((await startCommand(command).ended).out)).toMatchObject(expected);
      if (stop.stopFailure) failed.push([match, expected]);
    }
  };
  await Promise.all(GAME_KINDS.map(play));
  const allocators = ["deployment/agones-allocator", `--namespace=${SYSTEM}`];
  await cluster.kubectl("rollout", "restart", ...allocators);
  await cluster.kubectl("rollout", "status", ...allocators);
  await retry(async () => expect(await cluster.podsOf("allocator")).toHaveLength(2));
  for (const [match, expected] of failed)
    await retry(async () => expect(await connect().waitForStop(match), match.matchId).toMatchObject(expected));
  await cluster.kubectl("delete", "fleets", "--all");
});

test.for([
  ["with", true, "Completed"],
  ["without", false, "Unhealthy"],
] as const)("%s sidecar containers, an exit with 0 is no failure", async ([fleet, hasSidecars, endReason]) => {
  await install(`agones.featureGates=SidecarContainers=${hasSidecars}`);
  await cluster.apply(nativeFleet(fleet, 2));
  await untilReady(cluster, fleet, 2);
  const [client, open, ends] = [connect(), new Map<string, Result>(), new Map<string, EndedMatch>()];
  for (const ending of ["EXIT", "CRASH"] as const) open.set(ending, await allocate(client, fleet, ending));
  const stopBackend = startBackend(open, (ended) => ends.set(ended.matchId, ended));
  for (const [ending, result] of [...open]) await end(result, ending as Ending);
  await retry(async () => expect(ends.size).toBe(2));
  await stopBackend();
  expect(Object.fromEntries(ends)).toMatchObject({
    EXIT: { outcome: "Completed", endReason, endCause: "Completed" },
    CRASH: { outcome: "Failed", endReason: "Unhealthy", endCause: "Crashed", stopResult: "None" },
  });
  expect(await client.waitForStop(ends.get("EXIT") as EndedMatch)).toMatchObject({ stopResult: "Clean" });
});
