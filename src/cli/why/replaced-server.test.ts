/** @module-tag extra */
import { expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { replacedServer } from "#rules/allocation/testing/replaced-server.ts";
import { autoscalerManifest, gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";

/** The fleet's only server has been reported as lost. */
async function open() {
  const { client, run } = await openCommandLine();
  const fleet = await client.create(FLEETS, fleetOf("arena", 1));
  await client.updateStatus(FLEETS, { ...fleet, status: { replicas: 1, allocatedReplicas: 1 } });
  const server = await client.create(GAMESERVERS, gameServer("hub", { "agones.dev/fleet": "arena" }));
  await client.update(GAMESERVERS, replacedServer(server));
  const json = async (command: string) => JSON.parse((await run(`${command} -o json`)).out);
  return { client, run, json };
}

test("why and status name a replaced server, and their command deletes it", async () => {
  const { run, json } = await open();
  for (const command of ["why arena", "why hub", "status"])
    expect((await run(command)).out).toMatch(
      /Replaced server\. .*Server hub .*\n.*ends its game.*\n.* gameserver hub$/m,
    );
  const { replaced } = await json("why arena");
  expect(replaced).toMatchObject({ names: ["hub"], isCause: true });
  expect((await run(replaced.command)).code).toBe(0);
  for (const command of ["why arena", "status"]) expect((await run(command)).out).not.toContain("Replaced server");
});

test("it is only a warning in a fleet that can grow", async () => {
  const { client, run } = await open();
  await client.create(FLEETAUTOSCALERS, autoscalerManifest("buffer", "arena"));
  expect((await run("why arena")).out).toContain("Warning: Replaced server.");
});
