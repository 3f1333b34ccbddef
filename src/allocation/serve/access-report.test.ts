import { Registry } from "prom-client";
import { expect, test } from "vitest";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { AccessReport, MAX_CERTIFICATE_LABELS } from "./access-report.ts";

test("many certificate names share one label, and do not displace tokens or earlier names", async () => {
  const registry = new Registry();
  const report = new AccessReport({ registry, clock: new FakeClock(), log });
  for (let at = 0; at < MAX_CERTIFICATE_LABELS + 7; at++) report.requested(`certificate:${at}`, "Allocated");
  for (const caller of ["certificate:0", "token:lobby"]) report.requested(caller, "Allocated");
  const { values = [] } = (await registry.getSingleMetric("stadion_allocator_requests_total")?.get()) ?? {};
  const counts = Object.fromEntries(values.map(({ labels, value }) => [labels.caller, value]));
  expect(values).toHaveLength(MAX_CERTIFICATE_LABELS + 2);
  expect(counts).toMatchObject({ "certificate:0": 2, other: 7, "token:lobby": 1 });
});
