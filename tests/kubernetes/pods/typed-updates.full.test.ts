/** A program that was written for Agones updates the objects of a fleet with reuse, with the chart on real Pods. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { annotated, throughGoTypes } from "#extensions/testing/agones-types.ts";
import { askForState, changeObject } from "#tests/controller-harness/changes.ts";
import { agonesGameFleet, loadAgonesGame } from "../pod-cluster/agones-game.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, send, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const { client } = cluster;
const spec = { reuse: { maxMatches: 9 }, launch: { when: "Allocated" }, lifetime: { maxAllocatedSeconds: 900 } };
let name = "";
let updates = 0;

const server = () => client.get(GAMESERVERS, "default", name);
const fleet = () => client.get(FLEETS, "default", "arena");
const updateServer = () =>
  changeObject(client, GAMESERVERS, name, (each) => annotated(throughGoTypes(each), `${++updates}`));

beforeAll(async () => {
  await cluster.reset();
  await cluster.install();
  await loadAgonesGame(cluster.sandbox);
  await retry(
    () => cluster.apply(agonesGameFleet("arena", 1, { spec, game: { command: ["node", "/game.cjs"] } })),
    30_000,
  );
  name = (await untilReady(cluster, "arena", 1))[0]?.metadata.name ?? "";
});
afterAll(() => cluster.reset());

test("one server hosts each match, although it and its Fleet are updated at every step", async () => {
  for (let round = 0; round < 3; round++) {
    await changeObject(client, FLEETS, "arena", (each) => annotated(throughGoTypes(each), `${round}`));
    await updateServer();
    const match = await retry(() => apiAllocator(cluster)("arena"));
    await updateServer();
    await retry(() => assertPlaying(cluster, match));
    await updateServer();
    await send(match, "SHUTDOWN");
    expect(await untilReady(cluster, "arena", 1)).toMatchObject([{ metadata: { name }, spec }]);
  }
  expect(await fleet()).toMatchObject({ metadata: { generation: 1 }, status: { rollout: { revision: 1 } } });
});

test("without the webhook, a typed update fails, and the writes of an allocation and of the controllers succeed", async () => {
  const scale = (replicas: number) =>
    cluster.kubectl("scale", "--namespace=agones-system", "deployment/agones-extensions", `--replicas=${replicas}`);
  await scale(0);
  try {
    await retry(() => expect(updateServer()).rejects.toThrow("failed calling webhook"));
    await askForState(client, name, "Allocated");
    await retry(async () => expect((await fleet()).status?.allocatedReplicas).toBe(1));
  } finally {
    await scale(1);
    await retry(updateServer);
  }
  expect((await server()).spec.reuse).toEqual(spec.reuse);
});

test("kubectl can still remove the fields", async () => {
  const patch = { metadata: { labels: { plain: "true" } }, spec: { reuse: null, launch: null, lifetime: null } };
  await cluster.kubectl("patch", `gs/${name}`, "--type=merge", `--patch=${JSON.stringify(patch)}`);
  expect(Object.keys((await server()).spec).filter((field) => field in spec)).toEqual([]);
});
