import { expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { EndpointHealth } from "./endpoint-health.ts";

test("the time for which a probe hangs does not count towards a recovery", async () => {
  const clock = new FakeClock();
  const health = new EndpointHealth({ clock, slowMs: 1000 });
  for (const _ of [1, 2]) await health.probe(() => Promise.reject(new Error("timed out")));
  void health.probe(() => clock.sleep(3000).then(() => 20));
  await clock.advance(3000);
  await clock.advance(4900);
  expect(health.status.state).toBe("Down");
  await clock.advance(100);
  expect(health.status.state).toBe("Healthy");
});
