import { describe, expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { RevisionOutcome, RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import type { ControllerRevision } from "#api/core/resources.ts";
import { controllerReference } from "#api/meta/object.ts";
import { restartPatch } from "./restarts.ts";
import {
  pendingRequest,
  previousRevision,
  type RolloutRequest,
  requestPatch,
  revisionSelector,
  revisionsOf,
  revisionWith,
  rolloutState,
  whyNotApplicable,
} from "./rollout.ts";

const template = (image: string) => ({ spec: { template: { spec: { containers: [{ name: "game", image }] } } } });
const fleetWith = (rollout: RolloutStatus, metadata = {}): Fleet => ({
  apiVersion: "agones.dev/v1",
  kind: "Fleet",
  metadata: { name: "arena", uid: "u1", generation: 4, ...metadata },
  spec: { template: template("c") },
  status: { rollout },
});
const canary: RolloutStatus = { observedGeneration: 4, revision: 3, stableRevision: 1, canary: { step: 0 } };
const complete: RolloutStatus = { revision: 3, stableRevision: 3 };
const abort = { reason: "MatchesFailed", message: "" } as const;

describe("history", () => {
  const stored = (revision: number, image: string, owner = fleetWith({})): ControllerRevision => ({
    apiVersion: "apps/v1",
    kind: "ControllerRevision",
    metadata: { name: image, ownerReferences: [controllerReference(owner)] },
    revision,
    data: { spec: { template: template(image) } },
  });
  const foreign = stored(7, "x", fleetWith({}, { uid: "u2" }));
  const objects = [stored(3, "c"), stored(1, "a"), foreign, { ...stored(8, "y"), data: {} }, stored(2, "b")];
  const revisions = revisionsOf(fleetWith({}), objects);

  test("lists the fleet's own revisions in order", () => {
    expect(revisionSelector(fleetWith({}))).toBe("agones.dev/fleet=arena");
    expect(revisions.map(({ name }) => name)).toEqual(["a", "b", "c"]);
    expect(revisionWith(revisions, template("b"))?.number).toBe(2);
  });

  test.each<[string, RolloutStatus, (RevisionOutcome | undefined)[], string | undefined]>([
    ["the stable revision during a canary", canary, [], "a"],
    ["the newest stable revision", complete, ["Stable", "Stable"], "b"],
    ["a stable revision before a blocked one", complete, ["Stable", "Blocked"], "a"],
    ["a stable revision before one without an outcome", complete, ["Stable", undefined], "a"],
    ["the preceding revision if no outcome is stored", complete, [], "b"],
    ["a revision without an outcome before an undone one", complete, [undefined, "Undone"], "a"],
    ["an undone revision if no other has worked", complete, ["Undone", "Aborted"], "a"],
    ["never a blocked or aborted revision", complete, ["Blocked", "Aborted"], undefined],
  ])("previousRevision is %s", (_, rollout, outcomes, name) => {
    const earlierRevisions = outcomes.map((outcome, index) => ({ revision: index + 1, outcome }));
    const fleet = fleetWith({ ...rollout, earlierRevisions });
    expect(previousRevision(fleet, revisionsOf(fleet, objects))?.name).toBe(name);
  });

  test.each([
    ["Progressing", "Stable"],
    ["Blocked", "Blocked"],
  ] as const)("a revision that is %s after its probation shows as %s", (phase, outcome) => {
    const fleet = fleetWith({ revision: 3, stableRevision: 1, probationPassed: true, phase });
    expect(revisionsOf(fleet, objects).map((each) => each.outcome)).toEqual(["Stable", undefined, outcome]);
  });

  test.each<[RolloutStatus, string | undefined]>([
    [{ stableRevision: 2, phase: "Progressing", started: false }, undefined],
    [{ stableRevision: 3, phase: "Progressing", started: false }, undefined],
    [{ stableRevision: 2, phase: "Blocked" }, "Blocked"],
    [{ stableRevision: 3, phase: "Blocked" }, "Blocked"],
    [{ stableRevision: 2, phase: "Progressing", started: true }, "Stable"],
    [{ stableRevision: 3, phase: "Complete", started: false }, "Stable"],
  ])("an undo with %j shows as %s", (rollout, outcome) => {
    const fleet = fleetWith({ revision: 3, restoredRevision: 1, ...rollout });
    expect(revisionsOf(fleet, objects).at(-1)?.outcome).toBe(outcome);
  });

  test("previousRevision is an undone revision that was stable before one without an outcome", () => {
    const fleet = fleetWith({ ...complete, earlierRevisions: [{ revision: 1, outcome: "Undone", wasStable: true }] });
    expect(previousRevision(fleet, revisionsOf(fleet, objects))?.name).toBe("a");
  });
});

describe("requests", () => {
  const sent = (request: RolloutRequest, seen: RolloutStatus, now: RolloutStatus) =>
    fleetWith(now, requestPatch(fleetWith(seen), request).metadata ?? {});

  test.each<[string, RolloutRequest, RolloutStatus, boolean]>([
    ["promote applies in the step in which it was sent", "promote", canary, true],
    ["promote is ignored once that step has ended", "promote", { ...canary, canary: { step: 1 } }, false],
    ["promote-full is ignored after an abort that the sender did not see", "promote-full", { ...canary, abort }, false],
    ["promote is ignored for an earlier revision", "promote", { ...canary, revision: 4 }, false],
    [
      "promote is ignored for another template with the same revision number",
      "promote",
      { ...canary, templateHash: "other" },
      false,
    ],
    [
      "abort is ignored for another template with the same revision number",
      "abort",
      { ...canary, templateHash: "other" },
      false,
    ],
    ["abort still applies in a later step", "abort", { ...canary, canary: { step: 1 } }, true],
    ["abort is ignored for an earlier revision", "abort", { ...canary, revision: 4 }, false],
    ["abort is ignored once the rollout has finished", "abort", { ...canary, stableRevision: 3 }, false],
  ])("%s", (_, request, now, applies) => {
    expect(pendingRequest(sent(request, canary, now))).toBe(applies ? request : undefined);
  });

  test("explains a request that would have no effect", () => {
    expect(whyNotApplicable(fleetWith({ revision: 1 }), "promote")).toBe("no canary is in progress");
    expect(whyNotApplicable(fleetWith({ ...canary, abort }), "abort")).toBe("the rollout is already aborted");
  });

  test("the state is Progressing until the controller has seen a spec change or request", () => {
    const aborted: RolloutStatus = { ...canary, abort, phase: "Aborted" };
    expect(rolloutState(fleetWith(aborted)).phase).toBe("Aborted");
    expect(rolloutState(fleetWith(aborted, { generation: 5 })).phase).toBe("Progressing");
    expect(rolloutState(sent("promote", aborted, aborted)).phase).toBe("Progressing");
  });

  test("restart annotates the template", () => {
    const annotations = { "kubectl.kubernetes.io/restartedAt": "1970-01-01T00:00:01Z" };
    expect(restartPatch(1000)).toEqual({ spec: { template: { metadata: { annotations } } } });
  });
});
