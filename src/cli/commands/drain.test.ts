/** @module-tag extra */
import { expect, test } from "vitest";
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { storedEndReason } from "#api/endings/end-reason.ts";
import { timeText } from "#api/meta/time.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { restore } from "#tests/controller-harness/node-changes.ts";
import { cordon } from "../drain/cordon.ts";
import { followDrain } from "../drain/follow.ts";

const GPU = { key: "gpu", effect: "NoSchedule" } as const;

async function withNode() {
  const line = await openCommandLine();
  const { client } = line;
  await client.create(NODES, { apiVersion: "v1", kind: "Node", metadata: { name: "host" }, spec: { taints: [GPU] } });
  const add = async (name: string, state: GameServerState, nodeName = "host") => {
    const server = await client.create(GAMESERVERS, gameServer(name, { "agones.dev/fleet": "arena" }));
    const annotations = { "agones.dev/last-allocated": timeText(Date.now() - 600_000) };
    const status = { ...server.status, state, nodeName };
    await client.update(GAMESERVERS, { ...server, metadata: { ...server.metadata, annotations }, status });
  };
  return { ...line, add, spec: async () => (await client.get(NODES, "", "host")).spec };
}

test("drain cordons and taints the only node and waits for its matches, and --undo restores it", {
  tags: "main",
}, async () => {
  const { start, run, client, add, spec } = await withNode();
  await Promise.all([add("match", "Allocated"), add("idle", "Ready"), add("elsewhere", "Allocated", "other")]);
  const running = start("drain");
  await expect
    .poll(() => running.out.join("\n"))
    .toMatch(/Waiting for 1 match:\n.*\ndefault +match +arena +Allocated +10m\ds/);
  expect(await spec()).toEqual({
    unschedulable: true,
    taints: [GPU, { key: "stadion.dev/maintenance", effect: "NoSchedule" }],
  });
  await client.delete(GAMESERVERS, "default", "match");
  await expect
    .poll(() => running.out.join("\n"), { timeout: 10_000 })
    .toMatch(/1 game to save and exit:\n.*\ndefault +match +arena/);
  await client.patch(GAMESERVERS, "default", "match", { type: "merge", patch: { metadata: { finalizers: null } } });
  expect(await running.ended).toMatchObject({
    code: 0,
    out: expect.stringMatching(/Node host is drained.*\nIdle servers still running: 1/),
  });
  expect(await run("drain node/host --undo")).toMatchObject({ code: 0, out: "Node host is back in service" });
  expect(await spec()).toEqual({ taints: [GPU] });
});

test("a timeout reports the remaining matches, and a second drain cannot postpone the deadline", async () => {
  const { run, add, spec } = await withNode();
  await add("held", "Reserved");
  const { code, out } = await run("drain host --deadline 10m --timeout 1ms -o json");
  expect(code).toBe(5);
  expect(JSON.parse(out)).toEqual({
    node: "host",
    drained: false,
    refusesAllocations: true,
    matches: [{ namespace: "default", name: "held", fleet: "arena", state: "Reserved" }],
    idle: [],
    stopping: [],
  });
  const first = await spec();
  expect(Number(first?.taints?.[1]?.value) - Date.now() / 1000).toBeCloseTo(600, -2);
  const deadline = timeText(Number(first?.taints?.[1]?.value) * 1000);
  expect((await run("drain host --deadline 1h --timeout 1ms")).out).toContain(`finish by ${deadline}. To postpone`);
  expect(await spec()).toEqual(first);
});

test("--end-matches ends the node's matches at the deadline, and no other server", async () => {
  const { start, run, client, add } = await withNode();
  await Promise.all([
    add("match", "Allocated"),
    add("held", "Reserved"),
    add("idle", "Ready"),
    add("far", "Allocated", "other"),
  ]);
  const reasons = async () =>
    (await client.list(GAMESERVERS)).items.map(
      (each) => `${each.metadata.name} ${storedEndReason(each) ?? each.status?.state}`,
    );
  for (const flags of ["", " --deadline 2s --timeout 1s"])
    expect((await run(`drain --end-matches${flags}`)).code).toBe(2);
  expect((await client.get(NODES, "", "host")).spec?.unschedulable).toBeUndefined();

  const started = clock.monotonic();
  start("drain --deadline 500ms --timeout 500ms --end-matches");
  await expect.poll(reasons).toEqual(["far Allocated", "held Drained", "idle Ready", "match Drained"]);
  expect(clock.monotonic() - started).toBeGreaterThanOrEqual(500);
});

test("drain names the Ready servers with counted players, and waits for them as for a match", async () => {
  const { run, client, add } = await withNode();
  await Promise.all([add("standalone", "Ready"), add("waiting", "Ready")]);
  const annotate = (name: string, annotations: Record<string, string>) =>
    client.patch(GAMESERVERS, "default", name, { type: "merge", patch: { metadata: { annotations } } });
  const wait = [-480_000, 120_000].map((ms) => timeText(Date.now() + ms)).join("/");
  await annotate("standalone", { "agones.dev/sdk-wrapper-players": "1" });
  await annotate("waiting", { "agones.dev/sdk-wrapper-players": "2", "stadion.dev/player-wait": wait });
  expect(await run("drain --timeout 1ms")).toMatchObject({
    code: 5,
    out: expect.stringMatching(
      /3 players.*\n.*\ndefault +standalone +arena +1 +10m.*\ndefault +waiting +arena +2 +[12]m/,
    ),
  });
  const { occupied } = JSON.parse((await run("drain --deadline 20s --timeout 1ms -o json")).out);
  expect(occupied).toMatchObject([{ name: "waiting", players: 2 }]);
});

test("on a node that is only cordoned, the drain waits for idle servers too, and fails if the node is uncordoned", async () => {
  const { client, add } = await withNode();
  await add("idle", "Ready");
  await cordon(client, "host");
  const messages: string[] = [];
  const say = (line: string) => void messages.push(line);
  const context = { client, clock, say, terminal: { out: say, err: say }, signal: new AbortController().signal };
  await expect(followDrain(context, "host", { output: "table", timeout: 1 })).rejects.toMatchObject({
    code: "TimedOut",
  });
  expect(messages).toEqual([expect.stringContaining("1 idle server that could still be allocated")]);
  await restore(client, "host");
  await expect(followDrain(context, "host", { output: "table" })).rejects.toThrow("returned to service");
});

test.each([
  ["drain nope", 1, '"nope" not found'],
  ["drain --timeout soon", 2, "--timeout"],
  ["drain --deadline 0", 2, "--deadline must be greater than 0"],
  ["drain --undo --deadline 1m", 2, "cannot be used with"],
])("%s exits with %i and leaves the node unchanged", async (command, code, message) => {
  const { run, spec } = await withNode();
  expect(await run(command)).toMatchObject({ code, err: expect.stringContaining(message) });
  expect(await spec()).toEqual({ taints: [GPU] });
});
