import { Registry } from "@prometheus-io/client";
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import type { Outcome } from "../outcome.ts";
import { createAllocationMetrics } from "./allocation-metrics.ts";

test("a fleet's allocations are counted from 0, and an unused fleet leaves no series", async () => {
  const registry = new Registry();
  const metrics = createAllocationMetrics(registry);
  let handler!: InformerHandler<GameServer>;
  metrics.follow({
    addHandler: (added) => {
      handler = added;
      return () => {};
    },
  });
  const serverOf = (fleet: string) =>
    ({ metadata: { labels: { "agones.dev/fleet": fleet } } }) as unknown as GameServer;
  const counts = async () =>
    Array.from(
      (await registry.metrics()).matchAll(/duration_seconds_count\{.*fleet_name="(used|unused)".* (\d+)/g),
      ([, fleet, count]) => `${fleet} ${count}`,
    );
  for (const fleet of ["used", "unused"]) handler.add?.(serverOf(fleet));
  expect(await counts()).toEqual(["used 0", "unused 0"]);
  const status = { source: "local", metadata: serverOf("used").metadata };
  metrics.started({})({ type: "allocated", response: { status } } as Outcome);
  handler.add?.(serverOf("used"));
  for (const fleet of ["used", "used", "unused"]) handler.delete?.(serverOf(fleet));
  expect(await counts()).toEqual(["used 1"]);
});
