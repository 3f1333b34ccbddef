/** Fleets, sets and histories that the controllers of Stadion 0.2.0 wrote. Their first version is `good`. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { ControllerRevision } from "#api/core/resources.ts";
import { outcomeOf, previousRevision, revisionsOf } from "#rules/fleet/rollout.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { isRejected } from "./decide-outcomes.ts";
import { decideRevision } from "./decide-revision.ts";

interface Sample {
  readonly now: number;
  readonly fleet: Fleet;
  readonly sets: readonly GameServerSet[];
  readonly revisions: readonly ControllerRevision[];
}

const SAMPLES: Record<"complete" | "blocked" | "aborted" | "promoted", Sample> = JSON.parse(
  readFileSync(new URL("testing/written-by-0.2.0.generated.json", import.meta.url), "utf8"),
);
const withTemplate = (fleet: Fleet, template: Fleet["spec"]["template"]): Fleet => ({
  ...fleet,
  spec: { ...fleet.spec, template },
});

test.each([
  ["complete", [undefined, undefined, "Stable"], 2],
  ["blocked", ["Stable", "Blocked"], 1],
  ["aborted", ["Stable", "Aborted"], 1],
  ["promoted", ["Stable", undefined], 1],
] as const)(
  "the history of a %s rollout has the outcomes %j, and undo goes to revision %i",
  (name, outcomes, target) => {
    const { fleet, revisions } = SAMPLES[name];
    const history = revisionsOf(fleet, revisions);
    expect([history.map(({ outcome }) => outcome), previousRevision(fleet, history)?.number]).toEqual([
      outcomes,
      target,
    ]);
  },
);

test.each(Object.entries(SAMPLES))("a %s rollout continues where it was", (_, { fleet, sets, now }) => {
  expect(decideRevision(fleet, sets, now)).toMatchObject({ change: "None", rollout: fleet.status?.rollout });
});

test.each([
  ["complete", "Stable", 3, 0],
  ["blocked", "Blocked", 1, 1],
  ["aborted", "Aborted", 1, 1],
  ["promoted", "Stable", 2, 0],
] as const)("a release together with the upgrade records a %s rollout as %s", (name, outcome, stable, rejected) => {
  const { fleet, sets, now } = SAMPLES[name];
  const { rollout, old } = decideRevision(withTemplate(fleet, templateOf("next")), sets, now);
  expect([outcomeOf(rollout, fleet.status?.rollout?.revision), rollout.stableRevision]).toEqual([outcome, stable]);
  expect(old.filter((set) => isRejected(rollout, set))).toHaveLength(rejected);
});

test("an undo together with the upgrade rejects the promoted version", () => {
  const { fleet, sets, revisions, now } = SAMPLES.promoted;
  const { template } = previousRevision(fleet, revisionsOf(fleet, revisions)) ?? expect.unreachable();
  const { change, rollout } = decideRevision(withTemplate(fleet, template), sets, now);
  expect([change, outcomeOf(rollout, 2), rollout.stableRevision]).toEqual(["Undo", "Undone", 3]);
});
