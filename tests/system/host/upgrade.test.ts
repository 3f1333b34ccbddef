/**
 * A new node agent ends no match, and leaves no idle server that would not hear of its next one. With `UPGRADE_FROM`, the path of
 * the last release's clone, the cluster starts on that release.
 * @module-tag slow
 */
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Node } from "#api/core/node.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { Cluster, STADION } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { fleet } from "#tests/process-harness/manifests.ts";

const { UPGRADE_FROM } = process.env;
const GAME = join(import.meta.dirname, "streaming-game.mjs");

/** Each fleet is named after its game's mode. `rest` is the example game. */
async function open(replicas: Readonly<Record<string, number>>) {
  const cluster = new Cluster();
  onTestFinished(async () => expect(await cluster.end()).toEqual([]));
  if (UPGRADE_FROM) cluster.program = join(UPGRADE_FROM, "tools/stadion.mjs");
  const first = cluster.program;
  await cluster.start("--no-quick-start", "--node-cpu=8");
  await cluster.stadion(["images", "add", "streaming", "--", process.execPath, GAME]);
  const manifests = Object.entries(replicas).map(([name, count]) =>
    fleet(name, { replicas: count, ...(name !== "rest" && { image: "streaming", args: [name] }) }),
  );
  await cluster.stadion("apply -f -", { input: manifests.join("\n---\n") });
  for (const [name, count] of Object.entries(replicas)) await cluster.servers(name, count);
  return {
    cluster,
    first,
    restart: async (cpu: number, program = STADION) => {
      await cluster.stadion("stop --keep-servers");
      await cluster.supervisor.ended;
      cluster.program = program;
      await cluster.start(`--node-cpu=${cpu}`);
    },
    /** Resolves once the game has heard of its match. */
    play: async (name: string) => {
      await eventually(() => cluster.stadion(["allocate", name]), { every: 1000 });
      const server = (await cluster.gameServers(name)).find(({ status }) => status?.state === "Allocated");
      const match = { name: server?.metadata.name, address: "127.0.0.1", port: server?.status?.ports?.[0]?.port ?? 0 };
      await eventually(async () => expect(await askUdp(match, "Allocated?")).toContain("Allocated"), {
        within: 10_000,
      });
      return match;
    },
    names: async (name: string) => (await cluster.gameServers(name)).map(({ metadata }) => metadata.name),
    cpu: async () => (await cluster.get<{ items: readonly [Node] }>("/api/v1/nodes")).items[0].status?.capacity?.cpu,
    pending: async () => JSON.parse(await cluster.stadion("status -o json")).pendingUpgrade,
  };
}

test("the agent stays for a gRPC match, and then only the servers that lost a stream are replaced", async () => {
  const { cluster, restart, play, names, cpu, pending } = await open({ exit: 2, ignore: 1, reopen: 1, rest: 2 });
  const [match, restMatch] = [await play("exit"), await play("rest")];
  const kept = [await names("reopen"), await names("rest")];
  const agent = cluster.part("node-agent").pid;

  await restart(9);
  expect(await pending()).toMatchObject({ waitingFor: [{ name: match.name, reason: "InUse" }] });
  expect(await cluster.stadion("status")).toContain(`stop process ${agent}`);
  expect(await cpu()).toBe("9");
  // The old agent reports its own settings every five minutes.
  const [node] = (await cluster.get<{ items: readonly [Node] }>("/api/v1/nodes")).items;
  const body = JSON.stringify({ ...node, status: { ...node.status, capacity: { cpu: "8" } } });
  const { code } = await cluster.ask({ method: "PUT", path: `/api/v1/nodes/${node.metadata.name}/status`, body });
  expect([code, await cpu()]).toEqual([200, "9"]);
  const { err } = await cluster.tryStadion("apply -f -", { input: fleet("new", { replicas: 0 }) });
  expect(err.includes("upgrade is pending")).toBe(UPGRADE_FROM !== undefined);
  expect(await askUdp(match, "END")).toBe("Allocated");

  await eventually(() => expect(cluster.part("node-agent").pid).not.toBe(agent));
  for (const name of ["ignore", "exit", "reopen"]) await play(name);
  expect([await names("reopen"), await names("rest")]).toEqual(kept);
  expect(await askUdp(restMatch, "hello")).toContain("hello");
  expect(await pending()).toBeUndefined();
  expect(JSON.parse(await cluster.stadion("get gameserverrecords -o json")).items).toEqual([]);
}, 120_000);

test("a pending upgrade can be repeated, undone and forced", { tags: "full" }, async () => {
  const { cluster, first, restart, play, cpu, pending } = await open({ reopen: 1 });
  const match = await play("reopen");
  const agent = cluster.part("node-agent").pid;
  await restart(9);
  await restart(8, first);
  expect(await pending()).toBeUndefined();
  expect(await cpu()).toBe("8");
  await restart(10);
  expect([cluster.part("node-agent").pid, await cpu()]).toEqual([agent, "10"]);

  process.kill(agent);
  await eventually(async () => {
    const { metadata } = await cluster.server(match.name ?? "", "Allocated");
    expect(metadata.annotations?.["stadion.dev/sdk-streams"]).toBe("Open");
  });
  expect(await pending()).toBeUndefined();
});
