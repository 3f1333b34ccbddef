/** A match from its load to its end, with a real game, the Node.js client and tokens. */
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { readMatch } from "#rules/match/read.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { AllocatorClient } from "../../../clients/node/src/index.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { fleet, type Match, mtlsAllocator, send, serversOf, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const ADDRESS = "10.96.0.77";

beforeAll(async () => {
  await cluster.reset();
  await cluster.install(
    `agones.allocator.service.clusterIP=${ADDRESS}`,
    `stadion.certificates.allocatorHosts={${ADDRESS}}`,
    "stadion.allocator.tokens.enabled=true",
  );
  await cluster.apply(fleet("arena", 1));
  await untilReady(cluster, "arena", 1);
  // This waits until the Service is routed.
  await mtlsAllocator(cluster);
});
afterAll(() => cluster.reset());

async function clientWithToken(words: string): Promise<AllocatorClient> {
  const command = `--kubeconfig ${cluster.sandbox.path("kubeconfig")} token create ${words} --namespace default`;
  const token = (await startCommand(command).ended).out.trim();
  const ca = (await cluster.secret("allocator-tls-ca"))["tls-ca.crt"];
  const client = new AllocatorClient({ url: `https://${ADDRESS}`, token, ca });
  onTestFinished(() => client.close());
  await retry(() => expect(client.confirm({ matchId: "none" })).rejects.toMatchObject({ reason: "MATCH_NOT_FOUND" }));
  return client;
}

test("one client waits for the load, and others confirm, find and end the match as their tokens allow", async () => {
  const matchmaker = await clientWithToken("matchmaker");
  const browser = await clientWithToken("browser --allow read");
  const backend = await clientWithToken("backend --allow read,end");
  const match = { fleet: "arena", matchId: "m-1" };

  const allocating = matchmaker.allocate({
    ...match,
    labels: { mode: "duel" },
    loadSeconds: 60,
    claimTimeoutSeconds: 300,
  });
  await retry(async () => expect(await browser.getMatch(match)).toMatchObject({ state: "Loading", address: "" }));
  const [server] = await serversOf(cluster, "arena");
  const name = server?.metadata.name ?? "";
  await send(server?.status as Match, "ANNOTATION loaded true");
  const { hostPort, ...result } = await allocating;
  expect(result).toMatchObject({ name, loaded: true });

  const claim = async () => readMatch(await cluster.client.get(GAMESERVERS, "default", name)).pendingClaim;
  expect(await claim()).toBeDefined();
  await browser.confirm(match);
  expect(await claim()).toBeUndefined();

  const running = { ...match, name, hostPort, state: "Running" };
  expect(await browser.getMatch(match)).toMatchObject(running);
  expect(await Array.fromAsync(browser.listMatches({ fleet: "arena", labels: { mode: "duel" } }))).toMatchObject([
    running,
  ]);
  for (const call of [
    () => matchmaker.getMatch(match),
    () => matchmaker.endMatch(match),
    () => browser.endMatch(match),
  ])
    await expect(call()).rejects.toMatchObject({ reason: "PERMISSION_DENIED" });

  expect([await backend.endMatch(match), await backend.endMatch(match)]).toEqual(["Ended", "AlreadyEnded"]);
  const ended = { state: "Ended", endReason: "MatchEnded", endedBy: "token:backend" };
  await retry(async () => expect(await browser.getMatch(match)).toMatchObject(ended));
  const [replacement] = await untilReady(cluster, "arena", 1);
  expect(replacement?.metadata.name).not.toBe(name);
});

test("a game that calls Shutdown because its Pod is deleted has not completed its match", async () => {
  const client = await clientWithToken("observer --allow read");
  const { spec } = (await serversOf(cluster, "arena"))[0]?.spec.template ?? expect.unreachable();
  const containers = [{ ...spec.containers[0], args: ["--gracefulTerminationDelaySec=2"] }];
  await cluster.apply(fleet("evicted", 1, { template: { spec: { containers } } } as never));
  const [server] = await untilReady(cluster, "evicted", 1);
  const match = { fleet: "evicted", matchId: "m-2" };
  const { name } = await client.allocate(match);
  await cluster.client.delete(PODS, "default", name);
  await send(server?.status as Match, "EXIT");
  await retry(async () => expect(await client.getMatch(match)).toMatchObject({ endReason: "PodDeleted" }));
});
