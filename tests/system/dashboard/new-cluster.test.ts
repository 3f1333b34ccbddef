import { test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Node } from "#api/core/node.ts";
import { NODES } from "#api/core/resources.ts";
import { storedServer } from "#tests/process-harness/dashboard.ts";
import { setUp } from "./fixture.ts";

test.for([
  ["forgets the ends of a local cluster whose data folder was replaced", "process://1", 0],
  ["keeps the ends on a node that was removed from Kubernetes", "containerd://2", 1],
] as const)("%s", { tags: "slow" }, async ([, containerRuntimeVersion, total]) => {
  const { client, expectFrame } = await setUp();
  const status = { nodeInfo: { containerRuntimeVersion } };
  await client.create(NODES, { apiVersion: "v1", kind: "Node", metadata: { name: "node-0" }, status } as Node);
  const server = await client.create(GAMESERVERS, storedServer({ name: "old" }));
  await expectFrame("view=servers", { view: { servers: { total: 1 } } });
  await client.update(GAMESERVERS, { ...server, status: { ...server.status, state: "Unhealthy" } });
  await client.delete(GAMESERVERS, "default", "old");
  await expectFrame("view=ended", { view: { servers: { total: 1 } } });

  await client.delete(NODES, "", "node-0");
  await client.create(GAMESERVERS, storedServer({ name: "new" }));
  await expectFrame("view=servers", { view: { servers: { items: [{ name: "new" }] } } });
  await expectFrame("view=ended", { view: { servers: { total } } });
});
