/** Players join running matches, with a real game, the Node.js client and a token that may only allocate. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { readMatch } from "#rules/match/read.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { type Allocation, AllocatorClient } from "../../../clients/node/src/index.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { fleet, mtlsAllocator, send, serversOf, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const ADDRESS = "10.96.0.77";
const PROCESSOR = "agones.featureGates=ProcessorAllocator=true";
const stadion = (words: string) =>
  startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} ${words} --namespace default`).ended;

let client: AllocatorClient;

/** Installs the chart, and starts one server with four seats. */
async function install(...settings: string[]): Promise<void> {
  await cluster.reset();
  await cluster.install(
    `agones.allocator.service.clusterIP=${ADDRESS}`,
    `stadion.certificates.allocatorHosts={${ADDRESS}}`,
    "stadion.allocator.tokens.enabled=true",
    "agones.allocator.replicas=2",
    ...settings,
  );
  await cluster.apply(fleet("arena", 1, { lists: { players: { capacity: 4 } } }));
  await untilReady(cluster, "arena", 1);
  // This waits until the Service is routed.
  await mtlsAllocator(cluster);
  const token = (await stadion(`token create backend-${Date.now()}`)).out.trim();
  client?.close();
  client = new AllocatorClient({
    url: `https://${ADDRESS}`,
    token,
    ca: (await cluster.secret("allocator-tls-ca"))["tls-ca.crt"],
  });
  await retry(() => expect(client.confirm({ matchId: "none" })).rejects.toMatchObject({ reason: "MATCH_NOT_FOUND" }));
}

const tell = ({ address, port }: Pick<Allocation, "address" | "port">, message: string) =>
  send({ address, ports: [{ port }] }, message);
const stored = ({ name }: Pick<Allocation, "name">) => cluster.client.get(GAMESERVERS, "default", name);
const allocate = (matchId: string, fields = {}) =>
  retry(() => client.allocate({ fleet: "arena", matchId, waitSeconds: 20, ...fields }));

afterAll(async () => {
  client.close();
  await cluster.reset();
});

describe.each([
  ["the allocators", []],
  ["the processor", [PROCESSOR]],
])("with %s", (_, settings) => {
  beforeAll(() => install(...settings));

  test("parties get seats in their match, and never in the server's next one", async () => {
    const result = await allocate("m-1", { claimTimeoutSeconds: 300 });
    const match = { fleet: "arena", matchId: "m-1" };
    const joins = ["a", "b", "c"].map((party) =>
      client.joinMatch(match, { players: [`${party}1`, `${party}2`], holdSeconds: 3 }),
    );
    const refusals = (await Promise.allSettled(joins)).flatMap((each) =>
      each.status === "rejected" ? each.reason : [],
    );
    expect(refusals).toMatchObject([{ name: "NoServerError", reason: "MATCH_FULL" }]);
    await retry(async () => expect((await stored(result)).status?.lists?.players?.values ?? []).toEqual([]));
    expect(readMatch(await stored(result)).pendingClaim).toBeDefined();

    expect(await stadion("match join m-1 --seat ana")).toMatchObject({
      code: 0,
      out: expect.stringContaining(result.name),
    });
    await retry(async () => expect(await tell(result, "LIST_CONTAINS players ana")).toContain("true"));
    await tell(result, "APPEND_LIST_VALUE players ana");
    await retry(async () =>
      expect(readMatch(await stored(result))).toMatchObject({ pendingClaim: undefined, holds: [] }),
    );
    expect(readMatch(await stored(result)).isShared).toBe(false);

    await tell(result, "DELETE_LIST_VALUE players ana");
    await tell(result, "READY");
    const next = await allocate("m-2");
    expect(next.name).toBe(result.name);
    for (const name of [result, match])
      await expect(client.joinMatch(name, { players: ["ben"] })).rejects.toMatchObject({ name: "ServerEndedError" });
    expect((await stored(next)).status?.lists?.players?.values ?? []).toEqual([]);
    await tell(next, "READY");
  });

  test("a join waits for the load, and a server that nobody reaches is freed after its seats' time", async () => {
    await untilReady(cluster, "arena", 1);
    const allocating = allocate("m-3", { loadSeconds: 10, claimTimeoutSeconds: 11 });
    const loading = await retry(
      async () => (await serversOf(cluster, "arena")).find((each) => readMatch(each).pendingLoad) ?? assert.fail(),
    );
    const joining = client.joinMatch({ fleet: "arena", matchId: "m-3" }, { players: ["ana"], holdSeconds: 20 });
    await send(loading.status as never, "ANNOTATION loaded true");
    const [joined, result] = await Promise.all([joining, allocating]);
    expect(joined).toMatchObject({ hostPort: result.hostPort, state: "Running" });
    await sleep(14_000);
    expect((await stored(result)).status?.state).toBe("Allocated");
    await retry(async () =>
      expect(await stadion(`why ${result.name}`)).toMatchObject({ out: expect.stringContaining("ClaimTimeout") }),
    );
  });
});
