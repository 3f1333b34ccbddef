/** @module-tag extra */
import { expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";

/** Eight servers fail on node-2, five seconds apart, from `firstFailure` seconds after a Ready server's creation. */
async function open({ firstFailure = -20, readyOn = "node-1", nodes = ["node-1", "node-2"] } = {}) {
  const { client, run } = await openCommandLine();
  for (const name of nodes) await new Nodes(client).add(name);
  await client.create(FLEETS, fleetOf("arena", 2));
  const labels = { "agones.dev/fleet": "arena", "agones.dev/gameserverset": "arena-1" };
  const server = await client.create(GAMESERVERS, gameServer("ready", labels));
  await client.update(GAMESERVERS, { ...server, status: { ...server.status, state: "Ready", nodeName: readyOn } });
  const time = (seconds: number): string =>
    new Date(Date.parse(server.metadata.creationTimestamp ?? "") + (firstFailure + seconds) * 1000).toISOString();
  for (let at = 0; at < 8; at++) {
    const name = `failed-${at}`;
    await client.create(GAMESERVERRECORDS, {
      apiVersion: "stadion.dev/v1",
      kind: "GameServerRecord",
      metadata: { namespace: "default", name, labels: { ...labels, "agones.dev/gameserver": name } },
      spec: {
        gameServerName: name,
        gameServerUID: name,
        fleetName: "arena",
        gameServerSetName: "arena-1",
        nodeName: "node-2",
        reason: "Crashed",
        inMatch: false,
        lastState: "Scheduled",
        createdAt: time(5 * at),
        endedAt: time(5 * at + 2),
      },
    });
  }
  const json = async (command: string) => JSON.parse((await run(`${command} -o json`)).out);
  return { client, run, json };
}

test("why and status name a bad node, and their command takes it out", async () => {
  const { run, json } = await open();
  for (const command of ["why arena", "why failed-3", "status"]) {
    const { out } = await run(command);
    expect(out).toMatch(/Bad node\. On node node-2, .*\n.*\n.* drain node-2$/m);
    expect(out).not.toContain("check its build");
  }
  const { state, causes } = (await json("status")).allocations;
  expect(state).toBe("Idle");
  expect((await run(causes[0].command)).code).toBe(0);
  expect((await json("status")).allocations.causes).toEqual([]);
  expect((await json("why arena")).badNodes).toMatchObject([{ name: "node-2", ongoing: false }]);
});

test("a node that has been removed needs no command", { tags: "main" }, async () => {
  const { client, run } = await open();
  await client.delete(NODES, "", "node-2");
  for (const command of ["why arena", "status"]) expect((await run(command)).out).not.toContain("drain");
});

test("without the list of nodes, the command is for an administrator", async () => {
  const { json } = await open({ nodes: [] });
  expect((await json("why arena")).badNodes).toMatchObject([{ advice: expect.stringContaining("administrator") }]);
});

test.for([1, -50])(
  "a success outside the failures, which begin at %i s, leaves only a suspect",
  async (firstFailure) => {
    const { json } = await open({ firstFailure });
    const { badNodes, suspectNode } = await json("why arena");
    expect([badNodes, suspectNode]).toEqual([undefined, "node-2"]);
    expect((await json("status")).allocations.causes).toEqual([]);
  },
);

test("the only node is never blamed", async () => {
  const { run } = await open({ firstFailure: -5, readyOn: "node-2", nodes: ["node-2"] });
  for (const command of ["why arena", "status"]) expect((await run(command)).out).not.toMatch(/Bad node|drain/);
});
