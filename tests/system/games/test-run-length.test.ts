/** The controller chooses the length of a test run, and the SDK server must notice missing pings within it. */
import { expect, test } from "vitest";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import { healthCheckMs } from "#controllers/fleet/decide-health.ts";
import { annotate } from "#rules/match/edit.ts";
import { TEST_RUN_ANNOTATION } from "#rules/match/keys.ts";
import { ReusingServer } from "#sdkserver/testing/runs-fixture.ts";

test.each([5, 10])("a game that never pings fails its test run, with a period of %i s", async (periodSeconds) => {
  for (const firstProbeMs of [4800, 5200, 8000]) {
    const server = new ReusingServer();
    const health = { initialDelaySeconds: 5, periodSeconds, failureThreshold: 3 };
    const spec = { ...server.stored.spec, health, launch: { when: "Allocated" as const } };
    const testMs = healthCheckMs({ spec: { template: { spec } } } as GameServerSet);
    server.api.create(annotate({ ...server.stored, spec }, { [TEST_RUN_ANNOTATION]: `${testMs / 1000}` }));
    expect(await server.report({})).toMatchObject({ run: 0 });
    const startedAt = server.clock.monotonic();
    server.clock.after(firstProbeMs, () => server.runs.probe());
    await server.ready();
    // The failure needs time to reach the controller.
    await server.pass(startedAt + testMs - 3000 - server.clock.monotonic());
    expect(server.stored.status?.state).toBe("Unhealthy");
  }
});
