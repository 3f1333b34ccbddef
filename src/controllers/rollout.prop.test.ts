/**
 * Generated scenarios for the decisions of the fleet and set controllers, interleaved with user and game actions,
 * partial writes and lagging statuses. A failure prints its seed and path.
 * @module-tag slow
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ModelFleet, type ModelOptions } from "./testing/rollout-fixture.ts";

type Step =
  | { readonly type: "scale"; readonly replicas: number }
  | { readonly type: "update"; readonly version: number }
  | { readonly type: "updateAndScale"; readonly version: number; readonly replicas: number }
  | { readonly type: "fleet" | "sets"; readonly writes: number }
  | { readonly type: "status" | "ready"; readonly which: number }
  | { readonly type: "allocate" | "reserve" | "end" | "fail" | "return"; readonly which: number };

const which = fc.nat({ max: 40 });
const replicas = fc.nat({ max: 12 });
const version = fc.nat({ max: 3 });
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ type: fc.constant("scale" as const), replicas }),
  fc.record({ type: fc.constant("update" as const), version }),
  fc.record({ type: fc.constant("updateAndScale" as const), version, replicas }),
  {
    weight: 8,
    arbitrary: fc.record({ type: fc.constantFrom("fleet" as const, "sets" as const), writes: fc.nat({ max: 6 }) }),
  },
  { weight: 6, arbitrary: fc.record({ type: fc.constantFrom("status" as const, "ready" as const), which }) },
  {
    weight: 5,
    arbitrary: fc.record({
      type: fc.constantFrom("allocate", "allocate", "reserve", "end", "fail", "return"),
      which,
    }) as fc.Arbitrary<Step>,
  },
);

const share = fc.oneof(
  fc.integer({ min: 1, max: 99 }).map((percent) => `${percent}%`),
  fc.integer({ min: 1, max: 13 }),
);
const options: fc.Arbitrary<ModelOptions> = fc.record({
  replicas,
  maxSurge: share,
  maxUnavailable: share,
  type: fc.constantFrom(
    "RollingUpdate" as const,
    "RollingUpdate" as const,
    "RollingUpdate" as const,
    "Recreate" as const,
  ),
  scheduling: fc.constantFrom("Packed" as const, "Distributed" as const),
  fix: fc.boolean(),
});

function take(model: ModelFleet, step: Step): void {
  if (step.type === "scale") model.change(step.replicas, undefined);
  else if (step.type === "update") model.change(undefined, step.version);
  else if (step.type === "updateAndScale") model.change(step.replicas, step.version);
  else if ("writes" in step) {
    if (step.type === "fleet") model.fleetPass(step.writes);
    else model.setPasses(step.writes);
  } else if (step.type === "status") model.updateSetStatus(step.which);
  else if (step.type === "ready") model.becomeReady(step.which);
  else model.game(step.type, step.which);
}

/** Shrinking such scenarios takes minutes and makes them little shorter. */
const runs = { numRuns: 250, endOnFailure: true };

test.each([false, true])(
  "after any history, a fleet converges to its replicas and template in bounded rounds without a violation (RollingUpdateSurge: %s)",
  async (surges) => {
    await fc.assert(
      fc.property(options, fc.array(step, { maxLength: 80, size: "max" }), (chosen, steps) => {
        const model = new ModelFleet({ ...chosen, surges });
        for (const each of steps) take(model, each);
        const upperBound = 40 + 8 * model.sets;
        let rounds = 0;
        while (model.missing() !== undefined && rounds++ < upperBound) {
          model.round();
          model.endBlockingMatch();
        }
        expect(model.missing()).toBeUndefined();
        expect(model.violations).toEqual([]);
      }),
      runs,
    );
  },
);

test("a converged fleet causes no writes", async () => {
  await fc.assert(
    fc.property(options, fc.array(step, { maxLength: 40, size: "max" }), (chosen, steps) => {
      const model = new ModelFleet(chosen);
      for (const each of steps) take(model, each);
      for (let rounds = 0; rounds < 100; rounds++) model.round();
      const before = model.writes;
      model.round();
      expect(model.writes).toBe(before);
    }),
    runs,
  );
});

const controllerStep: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ type: fc.constantFrom("fleet" as const, "sets" as const), writes: fc.nat({ max: 6 }) }),
  fc.record({ type: fc.constantFrom("status" as const, "ready" as const), which }),
);

test("a rolling update respects maxSurge and maxUnavailable; a second template change makes at most one more server unavailable", async () => {
  const scenarios = fc.tuple(
    options,
    fc.array(fc.tuple(which, controllerStep), { maxLength: 200, size: "max" }),
    fc.array(version, { maxLength: 3 }),
  );
  await fc.assert(
    fc.property(scenarios, ([chosen, steps, versions]) => {
      const model = new ModelFleet({ ...chosen, type: "RollingUpdate" });
      for (let rounds = 0; rounds < 20; rounds++) model.round();
      for (const busy of versions) model.game("allocate", busy);
      for (let rounds = 0; rounds < 3; rounds++) model.round();
      model.change(undefined, 1);
      const [lowerBound, upperBound] = [model.minAvailable, model.maxLiving];
      let changed = false;
      steps.forEach(([at, each], turn) => {
        // Midway, revert or move to a third version.
        if (turn === at + 40) model.change(undefined, versions[0] ?? 2);
        changed ||= turn === at + 40;
        take(model, each);
        // The abandoned set may hold servers that never become Ready: see `deadlockAllowance` in fleet/decide-shrink.ts.
        expect(model.available).toBeGreaterThanOrEqual(lowerBound - (changed ? 1 : 0));
        expect(model.living).toBeLessThanOrEqual(upperBound);
      });
    }),
    runs,
  );
});

test.each([true, false])(
  "a partly broken version that fills the surge is scaled down for its replacement (RollingUpdateFix: %s)",
  (fix) => {
    const model = new ModelFleet({
      replicas: 8,
      maxSurge: 2,
      maxUnavailable: 1,
      type: "RollingUpdate",
      scheduling: "Packed",
      fix,
    });
    const reconcileWithoutStarts = (): void => {
      for (let pass = 0; pass < 10; pass++) {
        model.fleetPass(Number.POSITIVE_INFINITY);
        model.setPasses(Number.POSITIVE_INFINITY);
        for (let set = 0; set < model.sets; set++) model.updateSetStatus(set);
      }
    };
    for (let rounds = 0; rounds < 5; rounds++) model.round();
    model.change(undefined, 1);
    reconcileWithoutStarts();
    model.becomeReady(0);
    model.becomeReady(0);
    reconcileWithoutStarts();
    // Both limits are reached: no server can be added, and shrinking either set may remove a Ready one.
    expect([model.available, model.living]).toEqual([7, 10]);
    model.change(undefined, 2);
    reconcileWithoutStarts();
    expect([model.available, model.living, model.updated]).toEqual([7, 10, 2]);
    for (let rounds = 0; rounds < 30; rounds++) model.round();
    expect(model.missing()).toBeUndefined();
  },
);

test("a release together with a scale-down keeps a Ready server, although another node has a starting one", () => {
  const model = new ModelFleet({
    replicas: 4,
    maxSurge: 1,
    maxUnavailable: 1,
    type: "RollingUpdate",
    scheduling: "Packed",
    fix: true,
  });
  model.fleetPass(Number.POSITIVE_INFINITY);
  model.setPasses(Number.POSITIVE_INFINITY);
  // Every second server is on the emptier node.
  model.becomeReady(1);
  model.becomeReady(2);
  model.updateSetStatus(0);
  model.fleetPass(Number.POSITIVE_INFINITY);
  model.change(1, 1);
  model.fleetPass(Number.POSITIVE_INFINITY);
  model.setPasses(Number.POSITIVE_INFINITY);
  expect([model.available, model.living, model.violations]).toEqual([1, 1, []]);
});
