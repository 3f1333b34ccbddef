/** Without the chart's priority levels, callers share workload-low with Stadion and with other workloads. */
import { expect, test } from "vitest";
import { expectShortageToEnd, openShortage } from "./rig/shortage-case.ts";

const shortage = await openShortage({ settings: ["stadion.flowControl.enabled=false"] });

test("without the priority levels, 600 waiting callers stop no server, allocation, leader or other workload", async () => {
  const { fullMs } = await expectShortageToEnd(shortage);
  expect(fullMs).not.toHaveProperty("stadion-allocations");
}, 120_000);
