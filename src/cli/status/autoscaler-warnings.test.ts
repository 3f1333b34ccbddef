import { expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { autoscalerManifest, fleetManifest, openCommandLine } from "#tests/cli-harness/command-line.ts";

test("scale warns when an autoscaler manages the fleet, and status warns about an autoscaler whose fleet is missing", async () => {
  const { client, run } = await openCommandLine();
  await client.create(FLEETS, { ...fleetManifest("arena", 1), metadata: { name: "arena", namespace: "default" } });
  await client.create(FLEETAUTOSCALERS, autoscalerManifest("typo", "arnea"));
  expect((await run("scale fleet arena --replicas 2")).err).toBe("");
  await client.create(FLEETAUTOSCALERS, autoscalerManifest("buffer", "arena"));
  expect(await run("scale fleet arena --replicas 3")).toEqual({
    code: 0,
    out: "fleets/arena scaled to 3",
    err: expect.stringContaining("autoscaler buffer manages"),
  });
  expect(JSON.parse((await run("status -o json")).out).warnings).toMatchObject([
    {
      object: "FleetAutoscaler default/typo",
      message: expect.stringContaining('"arnea" does not exist: did you mean arena?'),
    },
  ]);
});
