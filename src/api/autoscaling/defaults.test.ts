import { describe, expect, test } from "vitest";
import { titled } from "../meta/testing/contract-case.ts";
import { canonicalTimes, defaultFleetAutoscaler, ScheduleTimeError } from "./defaults.ts";
import type { FleetAutoscaler } from "./fleetautoscaler.ts";
import type { FleetAutoscalerPolicy, SchedulePolicy, SimplePolicy } from "./policy.ts";
import { autoscaler, buffer } from "./testing/autoscaler-fixture.ts";
import { syncs, times } from "./testing/defaults-cases.ts";

describe("defaulting", () => {
  test.each(titled(syncs))("%s", (_name, { sync, becomes }) => {
    const given = autoscaler(buffer, { sync: sync as never });
    const defaulted = defaultFleetAutoscaler(given);
    expect(defaulted).toEqual({ ...given, spec: { ...given.spec, sync: becomes } });
    expect(defaultFleetAutoscaler(defaulted)).toBe(defaulted);
  });

  test("creates a missing spec so that schema validation can name the missing fields", () => {
    const { spec: _, ...without } = autoscaler(buffer);
    expect(defaultFleetAutoscaler(without as FleetAutoscaler).spec).toEqual({
      sync: { type: "FixedInterval", fixedInterval: { seconds: 30 } },
    });
  });
});

describe("schedule times", () => {
  const schedule = (between: unknown): SchedulePolicy => ({
    between: between as SchedulePolicy["between"],
    policy: buffer as SimplePolicy,
  });
  const places: readonly [string, (schedule: SchedulePolicy) => FleetAutoscalerPolicy, string][] = [
    ["the policy", (schedule) => ({ type: "Schedule", schedule }), "spec.policy.schedule"],
    [
      "a chain",
      (schedule) => ({ type: "Chain", chain: [null, { id: "a", type: "Schedule", schedule }] }),
      "spec.policy.chain[1].schedule",
    ],
  ];

  describe.each(places)("of %s", (_, place, path) => {
    test.each(titled(times))("%s", (_name, { between, becomes, error }) => {
      const rewritten = () => canonicalTimes(autoscaler(place(schedule(between))));
      if (error === undefined) {
        expect(rewritten()).toEqual(autoscaler(place(schedule(becomes))));
        const once = rewritten();
        expect(canonicalTimes(once)).toBe(once);
        return;
      }
      expect(rewritten).toThrow(ScheduleTimeError);
      expect(rewritten).toThrow(`${path}${error}`);
    });
  });

  test("are unchanged for a policy without a schedule", () => {
    for (const policy of [buffer, { type: "Schedule", schedule: null }, { type: "Chain" }, undefined]) {
      const given = autoscaler(policy as FleetAutoscalerPolicy);
      expect(canonicalTimes(given)).toBe(given);
    }
  });
});
