/** @module-tag extra */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { CUSTOM_RESOURCE_DEFINITIONS, NODES } from "#api/core/resources.ts";
import { parseJson } from "#api/meta/json.ts";
import type { Client } from "#kube/client.ts";
import { supervisorSocket } from "#local/connection.ts";
import { retired } from "#rules/gameserver/drain.ts";
import {
  autoscalerManifest,
  FakeAgent,
  fleetManifest,
  gameServer,
  openCommandLine,
  startCommand,
} from "#tests/cli-harness/command-line.ts";
import { reportRollout } from "#tests/cli-harness/rollouts.ts";

const FLEETS = "/apis/agones.dev/v1/namespaces/default/fleets";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "stadion-status-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const node = (client: Client, ready: boolean) =>
  client.create(NODES, {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name: "n" },
    spec: {},
    status: {
      conditions: [{ type: "Ready", status: ready ? "True" : "Unknown" }],
      addresses: [{ type: "InternalIP", address: "127.0.0.1" }],
      allocatable: { cpu: "2", memory: "24684096Ki" },
    },
  } as Parameters<typeof client.create>[1]);

test("shows the running components and fleets", { tags: "main" }, async () => {
  const { run, client, server, agent } = await openCommandLine();
  agent.running = { pid: 42, version: "1", ready: true };
  await node(client, true);
  await server.make(FLEETS, fleetManifest("arena", 3));
  await client.create(GAMESERVERS, gameServer("a"));
  const { code, out } = await run("status");
  expect(code).toBe(0);
  for (const part of [
    /running \(process 42\)/,
    /1 PortAllocation/,
    /n +true +127.0.0.1 +2 +23.5Gi/,
    /default +arena +3 +0 +0/,
  ])
    expect(out).toMatch(part);
  expect(parseJson((await run("status -o json")).out)).toMatchObject({
    nodes: [{ name: "n", ready: true, memory: "24684096Ki" }],
    gameServers: { PortAllocation: 1 },
  });
});

test("counts the servers that allocation avoids, by fleet and reason", async () => {
  const { run, client, server, agent } = await openCommandLine();
  agent.running = { pid: 42, version: "1", ready: true };
  await server.make(FLEETS.replace("fleets", "gameserversets"), {
    ...fleetManifest("bad", 0),
    kind: "GameServerSet",
    metadata: { name: "bad", labels: { "stadion.dev/allocation-weight": "0" } },
  });
  for (const [name, set, change] of [
    ["a", "bad", (same: GameServer) => same],
    ["b", "bad", (same: GameServer) => same],
    ["c", "good", (same: GameServer) => same],
    ["d", "good", retired],
  ] as const) {
    const created = await client.create(
      GAMESERVERS,
      gameServer(name, { "agones.dev/fleet": "arena", "agones.dev/gameserverset": set }),
    );
    await client.update(GAMESERVERS, change({ ...created, status: { ...created.status, state: "Allocated" } }));
  }
  expect((await run("status")).out).toContain(
    "Fleet default/arena: 2 servers take new players only as a last resort (version is rejected)\n" +
      "Fleet default/arena: 1 server takes no new players (being deleted)",
  );
  expect(parseJson((await run("status -o json")).out)).toMatchObject({
    avoidedGameServers: [
      { fleet: "arena", rank: "LastResort" },
      { rank: "Never", reason: "being deleted" },
    ],
  });
});

test("explains why a fleet is blocked", { tags: "main" }, async () => {
  const { run, client, server } = await openCommandLine();
  await server.make(FLEETS, fleetManifest("well", 0));
  const fleet = await server.make(FLEETS, fleetManifest("arena", 3));
  const message = "0/1 nodes are available: 1 Insufficient cpu";
  const conditions = [
    { type: "Progressing", status: "False", reason: "Stalled", message, lastTransitionTime: "2030-01-01T00:00:00Z" },
  ];
  await client.raw("PUT", `${FLEETS}/arena/status`, { ...fleet, status: { conditions } });
  expect((await run("status")).out.match(/^Fleet .*/gm)).toEqual([`Fleet default/arena: ${message}`]);
  expect(parseJson((await run("status -o json")).out)).toMatchObject({
    fleets: [{ progress: message }, { progress: "" }],
  });
});

test("reports game servers that outlived their cluster, with their processes", async () => {
  const agent = new FakeAgent();
  const status = () => startCommand(["--data-dir", folder, "status"], agent).ended;
  expect((await status()).err.split("\n")).toHaveLength(1);
  agent.running = { pid: 42, version: "1", ready: true };
  const server = { namespace: "default", container: "game", logFile: "" };
  agent.processes = [
    { ...server, pod: "a", pid: 50 },
    { ...server, pod: "b", pid: 51 },
    { ...server, pod: "c" },
  ];
  const { code, err } = await status();
  expect(code).toBe(3);
  expect(err).toMatch(
    /agent is still running \(process 42\) with 2 game servers \(processes 50, 51\)\.\nUnless they are already shutting down, the next start adopts them\. To stop them, run .* stop --end-servers/,
  );
});

test.skipIf(process.platform !== "linux").for([
  ["its log", "64m", "control-plane.log"],
  ["a full disk", "4k", "is full"],
] as const)(
  "names %s, and no way to end servers, while the control plane is down",
  async ([, size, cause], { skip }) => {
    const disk = mkdtempSync(join(tmpdir(), "stadion-disk-"));
    onTestFinished(() => {
      spawnSync("umount", ["-l", disk]);
      rmSync(disk, { recursive: true });
    });
    if (spawnSync("mount", ["-t", "tmpfs", "-o", `size=${size}`, "tmpfs", disk]).status !== 0) skip("cannot mount");
    await using supervisor = createServer((socket) => socket.destroy()).listen(supervisorSocket(disk));
    await once(supervisor, "listening");
    const agent = new FakeAgent();
    agent.running = { pid: 42, version: "1", ready: true };
    const { code, err } = await startCommand(["--data-dir", disk, "status"], agent).ended;
    expect([code, err]).toEqual([3, expect.stringContaining(cause)]);
    expect(err).not.toMatch(/--end-servers|no cluster is running/);
  },
);

test.skipIf(!existsSync("/proc/self"))(
  "reports game servers whose node agent is gone or does not know them",
  async () => {
    const { run, dataDir } = await openCommandLine();
    for (const home of [folder, dataDir]) mkdirSync(join(home, "node"));
    const start = (home: string) => {
      const env = { STADION_RUN: join(realpathSync(home), "node/pods/u/game.0") };
      const script = "console.log(); setInterval(() => {}, 1000)";
      const game = spawn(process.execPath, ["-e", script], { env, stdio: ["ignore", "pipe", "ignore"] });
      onTestFinished(() => void game.kill("SIGKILL"));
      return once(game.stdout, "data").then(() => game.pid);
    };
    const [left, other] = [await start(folder), await start(dataDir)];
    const { code, err } = await startCommand(["--data-dir", folder, "status"]).ended;
    expect(code).toBe(3);
    expect(err).toContain(
      `The node agent is not running, leaving 1 game server (process ${left}) unmanaged.\nThe next start adopts`,
    );
    expect((await run("status")).err).toBe(
      `error: the node agent is not running: game servers are not being started or monitored, including 1 game server (process ${other}) that runs unmanaged`,
    );
    const emptyAgent = new FakeAgent();
    emptyAgent.running = { pid: 42, version: "1", ready: false };
    expect((await startCommand(["--data-dir", folder, "status"], emptyAgent).ended).err).toContain(
      `(process 42) with 1 game server (process ${left}).`,
    );
  },
);

test("prints the full report and then fails when the agent is gone or a node is unresponsive", async () => {
  const { run, client, agent } = await openCommandLine();
  expect(await run("status")).toMatchObject({
    code: 1,
    err: expect.stringContaining("the node agent is not running"),
  });
  agent.running = { pid: 42, version: "1", ready: true };
  await node(client, false);
  const { code, out, err } = await run("status");
  expect({ code, err }).toEqual({ code: 1, err: "error: not ready: node n" });
  expect(out).toContain("false");
});

test("reports an unresponsive node agent, with or without a running API server", async () => {
  const { run, agent, dataDir } = await openCommandLine();
  agent.isSilent = true;
  const { code, out, err } = await run("status");
  expect({ code, err }).toEqual({
    code: 1,
    err: "error: the node agent is not responding: game servers are not being started or monitored",
  });
  expect(out).toContain("Node agent     not answering");
  rmSync(join(dataDir, "api.sock"));
  expect((await run("status")).err).toMatch(/^The node agent is not responding; it manages 0 game servers\./);
});

test("prints the status, then fails if CustomResourceDefinitions are missing", async () => {
  const { run, client, agent } = await openCommandLine();
  agent.running = { pid: 42, version: "1", ready: true };
  await node(client, true);
  for (const kind of ["fleets", "gameservers"])
    await client.delete(CUSTOM_RESOURCE_DEFINITIONS, "", `${kind}.agones.dev`);
  await expect
    .poll(() => run("status"))
    .toEqual({
      code: 1,
      out: expect.stringContaining("running (process 42)"),
      err: "error: the cluster is missing the definitions of fleets.agones.dev, gameservers.agones.dev: restart it to recreate them",
    });
});

test("lists abandoned servers, except those with the sdk-claimed annotation", async () => {
  const { run, client } = await openCommandLine();
  const allocated = (name: string, annotations = {}) => {
    const server = gameServer(name, { "stadion.dev/abandoned": "true" });
    return { ...server, metadata: { ...server.metadata, annotations }, status: { state: "Allocated" as const } };
  };
  await client.create(GAMESERVERS, allocated("confirmed", { "agones.dev/sdk-claimed": "true" }));
  expect(parseJson((await run("status -o json")).out)).not.toHaveProperty("abandonedGameServers");
  await client.create(GAMESERVERS, allocated("left"));
  expect((await run("status")).out).toMatch(/^Warning: GameServer default\/left: .* caller that had left/m);
  expect(parseJson((await run("status -o json")).out)).toMatchObject({
    abandonedGameServers: [{ namespace: "default", name: "left" }],
  });
});

test("during a drain, Ready servers do not count, and only the drain is reported", async () => {
  const { run, client, server, dataDir } = await openCommandLine();
  const { metadata } = await node(client, true);
  const spec = { taints: [{ key: "stadion.dev/maintenance", effect: "NoSchedule" }] };
  await client.patch(NODES, "", "n", { type: "merge", patch: { spec } });
  await server.make(FLEETS, fleetManifest("arena", 1));
  const created = await client.create(GAMESERVERS, gameServer("a", { "agones.dev/fleet": "arena" }));
  await client.update(GAMESERVERS, { ...created, status: { state: "Ready", nodeName: metadata.name } });
  const { out } = await run("status");
  expect(out).toContain(
    `This host is draining. No match starts there, even on a Ready server.\nTo end the drain:\n  npx stadion --data-dir ${dataDir} drain --undo`,
  );
  expect(out).toMatch(/^default +arena +1 +0 .* Drain$/m);
  expect(out).toContain("1 Ready (1 unavailable)");
  expect(out).not.toMatch(/terminating|taint|no new players/);
});

test("shows an unfinished delete --drain until the fleet is scaled up", async () => {
  const { run, client, server } = await openCommandLine();
  await server.make(FLEETS, fleetManifest("arena", 1));
  const created = await client.create(GAMESERVERS, gameServer("a", { "agones.dev/fleet": "arena" }));
  await client.update(GAMESERVERS, { ...created, status: { state: "Allocated" } });
  expect(await run("delete fleet arena --drain --timeout 1ms")).toMatchObject({ code: 5 });
  expect((await run("status")).out).toMatch(/is being deleted with --drain.*\n.*\n.* delete fleet arena --drain$/m);
  for (const command of ["get fleets", "why fleet/arena"]) expect((await run(command)).out).toContain("Deleting");
  for (const replicas of [1, 0]) await run(`scale fleet arena --replicas ${replicas}`);
  expect((await run("status")).out).not.toContain("--drain");
});

test("after an abort, status, why and rollout status say which revision is serving", async () => {
  const { run, client, server } = await openCommandLine();
  await server.make(FLEETS, fleetManifest("arena", 1));
  const abort = { reason: "AbortRequested", message: "on request" } as const;
  const stable = { stableRevision: 1, stableGameServerSet: "old" };
  await reportRollout(client, { phase: "Aborted", message: "on request", revision: 2, ...stable, abort });
  const metadata = { name: "old", namespace: "default", labels: { "agones.dev/fleet": "arena" } };
  let set = await client.create(GAMESERVERSETS, { ...fleetManifest("old", 1), kind: "GameServerSet", metadata });
  for (const [status, text] of [
    [{ readyReplicas: 1 }, "Revision 1 is serving new matches."],
    [{ allocatedReplicas: 1 }, "Revision 1 is serving new matches."],
    [{ replicas: 1 }, "revision 1, which has no Ready server."],
  ] as const) {
    set = await client.updateStatus(GAMESERVERSETS, { ...set, status });
    for (const command of ["status", "why fleet/arena", "rollout status arena"])
      expect((await run(command)).out, command).toContain(text);
  }
});

test("scale changes the sizes of a Buffer policy, and nothing else of an autoscaler", async () => {
  const { run, client } = await openCommandLine();
  await client.create(FLEETAUTOSCALERS, autoscalerManifest("buffer", "arena"));
  expect(await run("scale fleetautoscaler buffer --buffer-size 4")).toMatchObject({ code: 0 });
  for (const [words, code] of [
    ["fleetautoscaler buffer --max-replicas 3", 1],
    ["fleetautoscaler buffer --replicas 3", 2],
    ["fleetautoscaler buffer --replicas 3 --max-replicas 30", 2],
    ["fleet arena --max-replicas 30", 2],
    ["fleet arena", 2],
  ] as const)
    expect((await run(`scale ${words}`)).code, words).toBe(code);
  const { spec } = await client.get(FLEETAUTOSCALERS, "default", "buffer");
  expect(spec.policy.buffer).toMatchObject({ bufferSize: 4, maxReplicas: 10 });
});

test("scale raises a minimum that a larger buffer would make invalid", async () => {
  const { run, client } = await openCommandLine();
  const manifest = autoscalerManifest("buffer", "arena");
  const policy = { type: "Buffer", buffer: { bufferSize: 2, minReplicas: 3, maxReplicas: 10 } } as const;
  await client.create(FLEETAUTOSCALERS, { ...manifest, spec: { ...manifest.spec, policy } });
  for (const [bufferSize, minReplicas] of [
    [1, 3],
    [4, 4],
  ]) {
    expect(await run(`scale fleetautoscaler buffer --buffer-size ${bufferSize}`)).toMatchObject({ code: 0 });
    const { spec } = await client.get(FLEETAUTOSCALERS, "default", "buffer");
    expect(spec.policy.buffer).toEqual({ bufferSize, minReplicas, maxReplicas: 10 });
  }
});
