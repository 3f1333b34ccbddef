import { expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { autoscalerManifest, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";

test("status and scale skip an older autoscaler whose schedule is inactive", async () => {
  const { client, run } = await openCommandLine();
  await client.create(FLEETS, fleetOf("arena", 10));
  const policy = { type: "Buffer", buffer: { bufferSize: 2, maxReplicas: 10 } } as const;
  const schedule = { between: { start: "2999-01-01T00:00:00Z" }, policy };
  await client.create(FLEETAUTOSCALERS, {
    ...autoscalerManifest("event", "arena"),
    spec: { fleetName: "arena", policy: { type: "Schedule", schedule } },
  });
  const usual = await client.create(FLEETAUTOSCALERS, autoscalerManifest("usual", "arena"));
  const limited = {
    type: "ScalingLimited",
    status: "True",
    reason: "AtMaximum",
    message: "",
    lastTransitionTime: "2020-01-01T00:00:00Z",
  } as const;
  await client.updateStatus(FLEETAUTOSCALERS, { ...usual, status: { conditions: [limited] } });
  expect((await run("status")).out).toContain("scale fleetautoscaler usual --max-replicas");
  expect((await run("scale fleet arena --replicas 3")).err).toContain("autoscaler usual");
});
