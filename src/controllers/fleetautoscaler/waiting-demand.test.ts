import { expect, test } from "vitest";
import {
  ALLOCATIONDEMANDS,
  COORDINATION_API_VERSION,
  expiryLabels,
  type WaitingRequests,
} from "#api/allocation/coordination.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { Bench } from "#tests/controller-harness/autoscaler-bench.ts";
import { autoscaled } from "#tests/controller-harness/release-fleets.ts";

const url = "http://scaler.test";
const WEBHOOK = { type: "Webhook", webhook: { url } } as const;
const ofFleet = (name: string) => ({ matchLabels: { "agones.dev/fleet": name } });

/** Its webhook asks for as many servers as are waited for. */
async function start(): Promise<Bench> {
  const bench = await new Bench().start();
  bench.webhooks.responses = { [url]: async ({ request }) => request?.waitingReplicas ?? 0 };
  await bench.fleet("arena", 0);
  await bench.autoscaler("scaler", WEBHOOK, { seconds: 600 });
  await bench.pass(200);
  return bench;
}

const report = (
  { client, clock }: Bench,
  count: number,
  selectors: WaitingRequests["selectors"],
  namespace = "default",
) =>
  client.create(ALLOCATIONDEMANDS, {
    apiVersion: COORDINATION_API_VERSION,
    kind: ALLOCATIONDEMANDS.kind,
    metadata: { name: `replica-${count}`, namespace, labels: expiryLabels(clock.now() + 2000) },
    spec: { requests: [{ count, selectors }] },
  });

test("a webhook is called at once with the sum of all AllocationDemands as waitingReplicas, and again when they expire", async () => {
  const bench = await start();
  const selectors = [{ matchLabels: { "agones.dev/fleet": "arena", "agones.dev/sdk-map": "set-by-the-game" } }];
  for (const count of [2, 3]) await report(bench, count, selectors);
  await bench.pass(200);
  expect(await bench.sizeOf("arena")).toBe(5);
  await bench.pass(4000);
  expect(await bench.sizeOf("arena")).toBe(0);
});

test("demand skips the fleets that cannot grow, and stays in its namespace", async () => {
  const bench = await start();
  await bench.namespace("other");
  await bench.fleet("foreign", 0, "other");
  await bench.autoscaler("foreign", WEBHOOK, { fleet: "foreign", namespace: "other" });
  const schedule = { between: { start: "2031-01-01T00:00:00Z" }, policy: WEBHOOK };
  for (const fleet of ["broken", "closed"]) await bench.fleet(fleet, 0);
  await bench.autoscaler("broken", { type: "Webhook", webhook: { url: "http://silent.test" } }, { fleet: "broken" });
  await bench.autoscaler("closed", { type: "Schedule", schedule }, { fleet: "closed" });
  await bench.autoscaler("missing", WEBHOOK, { fleet: "missing" });
  await bench.pass(200);
  await report(bench, 7, [ofFleet("arena")], "other");
  await report(bench, 2, ["foreign", "broken", "closed", "missing", "arena"].map(ofFleet));
  await bench.pass(200);
  expect([await bench.sizeOf("arena"), await bench.sizeOf("foreign", "other")]).toEqual([2, 0]);
});

test("many reports in a short time cause few calls, and the last one counts", async () => {
  const bench = await start();
  for (let count = 1; count <= 12; count++) {
    await report(bench, count, [ofFleet("arena")]);
    await bench.clock.advance(5);
  }
  await bench.pass(300);
  expect(await bench.sizeOf("arena")).toBe(78);
  expect(bench.webhooks.count(`ask ${url}`)).toBeLessThan(6);
});

test("a fleet that scales to zero keeps its buffer until its last match has ended", async () => {
  const { world, traffic } = await autoscaled(1, { matchMs: 8000, turnMs: 1000 });
  await traffic.request();
  const behavior = { scaleToZero: true, scaleDown: { stabilizationWindowSeconds: 0 } };
  const patch = { spec: { behavior, sync: { fixedInterval: { seconds: 1 } } } };
  await world.api.client.patch(FLEETAUTOSCALERS, "default", "arena", { type: "merge", patch });
  await traffic.idle(5000);
  expect(await traffic.ready()).toHaveLength(1);
  await traffic.idle(8000);
  expect((await traffic.fleet()).spec.replicas).toBe(0);
});
