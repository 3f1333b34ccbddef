/**
 * A canary whose Fleet status cannot be written, or is written without a response.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { ALLOCATION_WEIGHT_LABEL } from "#api/agones/constants.ts";
import type { CanaryStep } from "#api/agones/fleet/fleet-rollout.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { inState } from "#tests/controller-harness/arena.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";

/** `statusWrites.fault` applies to each write of the Fleet's status. */
async function withCanary(...steps: CanaryStep[]) {
  const statusWrites: { fault?: Fault } = {};
  const { world, traffic } = await fixed(2, {
    spec: { strategy: { canary: { steps } } },
    matchMs: 600_000,
    turnMs: 1000,
    wrapClient: (client) =>
      withFaults(client, ({ verb, resource }) =>
        verb === "updateStatus" && resource === "fleets" ? statusWrites.fault : undefined,
      ),
  });
  await traffic.release("good2");
  await traffic.idle(4000);
  return { world, traffic, statusWrites };
}

test("a promotion takes effect only once it is stored", async () => {
  const { world, traffic, statusWrites } = await withCanary({ weight: 10 }, { weight: 50 });
  const weights = async () =>
    (await world.sets()).flatMap(({ metadata }) => metadata.labels?.[ALLOCATION_WEIGHT_LABEL] ?? []);
  statusWrites.fault = { type: "refuse" };
  await traffic.ask("promote");
  await traffic.idle(1000);
  expect(await weights()).toEqual(["10"]);
  statusWrites.fault = undefined;
  await traffic.idle(6000, 3000);
  expect(await weights()).toEqual(["50"]);
});

test.each([
  ["loses its response", { type: "lose-response" }],
  ["meets a conflict", { type: "conflict" }],
] as const)("a match is counted once if the status write %s", async (_, fault) => {
  const { world, traffic, statusWrites } = await withCanary({ weight: 100, minMatches: 50 });
  await traffic.request();
  await traffic.idle(1000);
  statusWrites.fault = fault;
  for (const server of inState(await world.servers(), "Allocated")) await world.nodes.setState(server, "Shutdown");
  await traffic.idle(1000);
  statusWrites.fault = undefined;
  await traffic.idle(6000, 3000);
  expect([traffic.served, (await traffic.rollout()).canary?.matches]).toEqual([["good2"], 1]);
});
