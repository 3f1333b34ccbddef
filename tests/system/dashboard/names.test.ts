/**
 * The dashboard's names for clusters, worlds and matches.
 * @module-tag extra
 */
import { hash } from "node:crypto";
import { test } from "vitest";
import { WORLD_LABEL } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { expiryLabels } from "#api/allocation/coordination.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLUSTERHEALTHREPORTS } from "#api/multicluster/health-report.ts";
import { matchMetadata, worldLabelOf } from "#rules/match/names.ts";
import { withWorld } from "#rules/match/testing/world-fixture.ts";
import { transition } from "#rules/match/transition.ts";
import { storedServer } from "#tests/process-harness/dashboard.ts";
import { setUp } from "./fixture.ts";

test("lists the clusters with those that are down first, and takes its own name from its policy", {
  tags: "main",
}, async () => {
  const { client, expectFrame } = await setUp();
  const policy = (name: string, priority: number, allocationEndpoints?: string[]) =>
    client.create(GAMESERVERALLOCATIONPOLICIES, {
      apiVersion: "multicluster.agones.dev/v1",
      kind: "GameServerAllocationPolicy",
      metadata: { namespace: "default", name: `to-${name}` },
      spec: { priority, weight: 1n, connectionInfo: { clusterName: name, namespace: "default", allocationEndpoints } },
    });
  await policy("us", 2, ["127.0.0.1:1"]);
  await expectFrame("view=overview", { cluster: "test", view: { clusters: { items: [{ state: "Unknown" }] } } });
  await policy("eu", 1);
  await client.create(CLUSTERHEALTHREPORTS, {
    apiVersion: "stadion.dev/v1",
    kind: "ClusterHealthReport",
    metadata: { namespace: "default", name: "replica", labels: expiryLabels(Date.now() + 600_000) },
    spec: {
      clusters: [
        { policy: "to-eu", state: "Healthy", roundTripMs: 3 },
        { policy: "to-us", state: "Down", lastError: "connection refused" },
      ],
    },
  });
  const items = [
    { cluster: "us", isOwn: false, state: "Down", lastError: "connection refused" },
    { cluster: "eu", isOwn: true, state: "Healthy", roundTripMs: 3 },
  ];
  await expectFrame("view=overview", { cluster: "eu", view: { clusters: { items } } });
  await expectFrame("view=overview&namespace=other", { cluster: "eu", view: { clusters: { total: 0 } } });
  await policy("also-here", 3);
  await expectFrame("view=servers", { cluster: "test" });
});

test("finds running and ended servers by a world or match ID that is no label value", async () => {
  const { client, expectFrame } = await setUp();
  const [world, matchId] = ["Guild:7/Hall", "Ticket:42/EU"];
  const labels = { match: hash("sha256", matchId).slice(0, 32) };
  const metadata = { labels, annotations: { match: matchId } };
  const host = await client.create(GAMESERVERS, storedServer({ name: "host", ...metadata }, { state: "Allocated" }));
  await client.update(GAMESERVERS, withWorld(host, world));
  await client.create(GAMESERVERS, storedServer({ name: "idle-again", ...metadata }));
  for (const [name, own] of Object.entries({ crashed: { ...labels, [WORLD_LABEL]: worldLabelOf(world) }, other: {} })) {
    const ending = { reason: "Crashed", inMatch: true, endedAt: "2030-01-01T00:00:00Z", labels: own } as const;
    await client.create(GAMESERVERRECORDS, {
      apiVersion: "stadion.dev/v1",
      kind: "GameServerRecord",
      metadata: { namespace: "default", name },
      spec: { ...ending, gameServerName: name, gameServerUID: name },
    });
  }
  const finds = (view: string, q: string, ...items: object[]) =>
    expectFrame(`view=${view}&q=${encodeURIComponent(q)}`, { view: { servers: { items } } });
  await finds("servers", "", { name: "host" }, { name: "idle-again" });
  for (const q of [world, matchId, "guild:7"]) await finds("servers", q, { name: "host", world, matchId });
  for (const q of [world, matchId]) await finds("ended", q, { name: "crashed" });
});

test("finds a server by each of the matches that it hosts", async () => {
  const { client, expectFrame } = await setUp();
  const ids = ["Ticket:42/EU", "second", "third"];
  let host = await client.create(GAMESERVERS, storedServer({ name: "host" }));
  for (const id of ids) {
    const spec = { metadata: matchMetadata(host.metadata.labels, host.metadata.annotations, id) };
    host = await client.update(GAMESERVERS, transition(host, { type: "Allocate", request: spec, now: Date.now() }));
  }
  const finds = (q: string, ...items: object[]) =>
    expectFrame(`view=servers&q=${encodeURIComponent(q)}`, { view: { servers: { items } } });
  for (const q of [...ids, "match=second"]) await finds(q, { name: "host" });
  await client.update(GAMESERVERS, { ...host, status: { ...host.status, state: "Ready" } });
  await finds("second");
});
