/** On GKE, the chart has no priority levels, and the API server can have a fifth of the default slots. */
import { expect, test } from "vitest";
import { SMALL_GKE } from "./rig/shortage.ts";
import { expectBurstToBeServed, expectShortageToEnd, openShortage } from "./rig/shortage-case.ts";

const shortage = await openShortage(SMALL_GKE);

test("with 122 seats, 2,000 waiting callers stop no server, allocation, leader or other workload", async () => {
  const { fullMs } = await expectShortageToEnd(shortage, 2000);
  expect(fullMs).not.toHaveProperty("stadion-allocations");
}, 180_000);

// If Stadion held too many of the 200, they would leave no seat for their own updates.
test.each([50, 200])("%i concurrent allocations get all of 50 servers", { timeout: 120_000 }, async (callers) => {
  await expectBurstToBeServed(shortage, callers);
});
