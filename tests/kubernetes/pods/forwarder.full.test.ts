/** Games that never reopen a gRPC stream, and exit when a ping fails, while the node SDK server is upgraded, restarted and killed. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { streamStateOf } from "#rules/gameserver/sdk-streams.ts";
import { AGONES_EXAMPLE, agonesExampleFleet, loadAgonesExample } from "../pod-cluster/agones-example.ts";
import { agonesGameFleet, loadAgonesGame } from "../pod-cluster/agones-game.ts";
import { PodCluster, RELEASE, SYSTEM, TEST_VALUES } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, type Match, send, untilReady } from "../pod-cluster/games.ts";
import { buildLastRelease, LAST_RELEASE as from } from "../pod-cluster/last-release.ts";
import { daemonPod, killDaemon, NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";

const cluster = await PodCluster.connect();
const { client, sandbox } = cluster;
/** Outlasts the time after which an idle server without its streams is replaced. */
const GRACE_MS = 35_000;
const FLEETS = ["node", "node-reuse", ...(AGONES_EXAMPLE ? ["go", "go-reuse"] : [])];

beforeAll(async () => {
  await loadAgonesGame(sandbox, join(import.meta.dirname, "../../system/host/streaming-game.mjs"));
  if (AGONES_EXAMPLE) await loadAgonesExample(sandbox, AGONES_EXAMPLE);
});
afterAll(() => cluster.reset());

async function startFleet(name: string, replicas: number) {
  const options = { sdkServer: "node-localhost", ...(name.endsWith("reuse") && { maxMatches: 100 }) } as const;
  // This limit gives the forwarder its own, of 16 MiB.
  const resources = { limits: { memory: "200Mi" } };
  const node = { command: ["node", "/game.cjs", "exit"], env: [{ name: "LISTEN_ADDRESS", value: "0.0.0.0" }] };
  await cluster.apply(
    name.startsWith("go")
      ? agonesExampleFleet(name, replicas, { ...options, game: { resources } })
      : agonesGameFleet(name, replicas, { ...options, game: { ...node, resources } }),
  );
  await untilReady(cluster, name, replicas);
}

const isGo = ({ gameServerName }: Match) => gameServerName.startsWith("go");
const serverOf = ({ gameServerName }: Match) => client.get(GAMESERVERS, "default", gameServerName);
const allocate = (name: string) => apiAllocator(cluster)(name);

/** The game is running, and its watch has shown it the match. */
async function expectPlaying(match: Match) {
  await retry(async () => {
    if (!isGo(match)) return expect(await send(match, "STATE")).toBe("Allocated");
    const log = await cluster.kubectl("logs", match.gameServerName, "--container=game");
    expect(log.match(/Game Server Allocated/g)).toHaveLength(runOf(await serverOf(match)));
    await assertPlaying(cluster, match);
  }, 60_000);
  expect((await serverOf(match)).status?.state).toBe("Allocated");
}

const restartDaemon = async () =>
  cluster.kubectl("delete", `pod/${(await daemonPod(sandbox)).metadata.name}`, `--namespace=${SYSTEM}`);

async function upgradeDaemon(...settings: string[]) {
  const { uid } = (await daemonPod(sandbox)).metadata;
  await cluster.install(NODE_SDK_VALUES, ...settings);
  await retry(async () => expect((await daemonPod(sandbox)).metadata.uid).not.toBe(uid));
}

test("an upgrade, ten restarts and ten kills end no match and replace no server", async () => {
  await cluster.reset();
  await cluster.install(NODE_SDK_VALUES);
  await daemonPod(sandbox);
  await Promise.all(FLEETS.map((name) => startFleet(name, 3)));
  const matches = await Promise.all(FLEETS.map((name) => retry(() => allocate(name))));
  const pods = async () =>
    (await client.list(PODS, { namespace: "default" })).items.map(({ metadata, status }) => [
      metadata.name,
      [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].map(
        ({ restartCount }) => restartCount,
      ),
    ]);
  const before = await pods();

  await upgradeDaemon("stadion.nodeSdkServer.logLevel=debug");
  // Each new Pod resets the kubelet's back-off for the next kill.
  for (let round = 0; round < 20; round++) {
    await (round % 2 === 0 ? killDaemon(sandbox) : restartDaemon());
    // After a kill, these matches begin during the outage. They also move their servers to later runs.
    const short = await Promise.all(
      FLEETS.filter((name) => name.endsWith("reuse")).map((name) => retry(() => allocate(name), 60_000)),
    );
    await Promise.all([...matches, ...short].map(expectPlaying));
    for (const match of short) await send(match, isGo(match) ? "EXIT" : "END");
    await Promise.all(FLEETS.map((name) => untilReady(cluster, name, 2)));
  }
  await sleep(GRACE_MS);
  matches.push(...(await Promise.all([...FLEETS, ...FLEETS].map(allocate))));
  await Promise.all(matches.map(expectPlaying));
  expect(await pods()).toEqual(before);
  expect(new Set((await client.list(GAMESERVERS)).items.map(streamStateOf))).toEqual(new Set(["Open"]));
}, 1_800_000);

test("the last release's forwarder and node SDK server work with the current ones", async () => {
  buildLastRelease();
  sandbox.ctr("images", "import", from.images);
  await cluster.reset();
  const values = [`--values=${TEST_VALUES}`, `--set=${NODE_SDK_VALUES},agones.image.tag=${from.tag}`];
  await cluster.helm("install", RELEASE, from.chart, "--create-namespace", ...values);
  await cluster.untilServing();
  const { uid } = (await daemonPod(sandbox)).metadata;
  await startFleet("old", 2);
  const running = await retry(() => allocate("old"));

  await cluster.install(NODE_SDK_VALUES, "stadion.nodeSdkServer.updateStrategy.type=OnDelete");
  await retry(async () =>
    expect(await cluster.kubectl("get", "pods", `--namespace=${SYSTEM}`)).not.toContain("Terminating"),
  );
  await startFleet("new-reuse", 1);
  for (const run of [1, 2]) {
    const match = await retry(() => allocate("new-reuse"));
    await expectPlaying(match);
    expect(runOf(await serverOf(match))).toBe(run);
    await send(match, "END");
  }
  await expectPlaying(running);
  expect((await daemonPod(sandbox)).metadata.uid).toBe(uid);

  await upgradeDaemon();
  for (const name of ["old", "new-reuse"]) await expectPlaying(await retry(() => allocate(name)));
  await expectPlaying(running);
}, 900_000);
