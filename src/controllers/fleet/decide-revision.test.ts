/** Which revision a fleet rolls out, and which it can fall back on. By default v2 is being rolled out, and v1 is stable. */
import { describe, expect, test } from "vitest";
import type { FleetSpec } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { outcomeOf, templateHash } from "#rules/fleet/rollout.ts";
import { buildFleet, buildSet } from "../testing/fixtures.ts";
import { decideRevision } from "./decide-revision.ts";
import { ABORTED, pass, type Situation, withSteps } from "./testing/pass-fixture.ts";

const halfway = { v1: { ready: 10 }, v2: { ready: 10 } };
const COMPLETE = { phase: "Complete", stableRevision: 2, stableGameServerSet: "v2", started: true } as const;

const PASSED = { probationPassed: true } as const;

function revisions(situation: Situation) {
  const { revision, stableRevision, stableGameServerSet } = pass(situation).status;
  return [revision, stableRevision, stableGameServerSet];
}

describe("a new template", () => {
  const working: Situation = { sets: halfway, template: "v3", status: PASSED };

  test.each<[string, Partial<Situation>]>([
    ["that is Complete", { sets: { v2: { ready: 20 } }, status: COMPLETE }],
    ["that has passed its probation", {}],
    ["that has passed its probation, if the new one has an old set", { sets: { v3: {}, ...halfway } }],
    ["whose canary was promoted", { status: { ...PASSED, canary: { promoted: true } } }],
    ["that has passed its probation, and is Blocked since", { status: { ...PASSED, phase: "Blocked" } }],
    ["that serves, if the stable set is gone", { sets: { v2: { allocated: 1 } }, status: {} }],
  ])("falls back on a previous version %s", (_, more) => {
    expect(revisions({ ...working, ...more })).toEqual([3, 2, "v2"]);
  });

  test.each<[string, Partial<Situation>]>([
    ["is on probation", { status: { started: true } }],
    ["was aborted", { status: { ...PASSED, ...ABORTED } }],
    ["is in its canary", { status: { ...PASSED, canary: { step: 0 } } }],
    ["has lost its set", { sets: { ...halfway, v2: { ready: 10, isDeleting: true } } }],
  ])("keeps the stable version if the previous one %s", (_, more) => {
    expect(revisions({ ...working, ...more })).toEqual([3, 1, "v1"]);
  });

  test("has nothing to fall back on if no version has served", () => {
    expect(revisions({ ...working, sets: { v2: { starting: 20 } } })).toEqual([3, undefined, undefined]);
  });

  test("finds the previous set by its template if the status does not name it yet", () => {
    const sets = { v1: { ready: 10 }, v2: { ready: 10 }, v0: {} };
    expect(revisions({ ...working, sets, status: { ...PASSED, gameServerSet: undefined } })).toEqual([3, 2, "v2"]);
  });

  test("starts its own canary, without the previous abort", () => {
    const status = { ...ABORTED, canary: { step: 1, failures: 9 } };
    const next = pass({ ...working, spec: withSteps({ weight: 10 }, { weight: 50 }), status });
    expect([next.weight, next.status.abort, next.status.canary?.failures]).toEqual([10, undefined, 0]);
  });

  test("that restores the stable version makes it the current and stable revision, without a canary", () => {
    const undo = { ...working, template: "v1", spec: withSteps({ weight: 10 }) };
    expect([revisions(undo), pass(undo).status.canary]).toEqual([[3, 3, "v1"], undefined]);
  });

  test("with Recreate has nothing to fall back on", () => {
    const { sizes, status } = pass({ ...working, spec: { strategy: { type: "Recreate" } } });
    expect([sizes, status.stableRevision]).toEqual([{ v1: 0, v2: 0, v3: 20 }, undefined]);
  });
});

describe("the revision that a new template replaces", () => {
  const blocked = { phase: "Blocked" } as const;

  test.each<[string, Partial<Situation>, string | undefined, string[]]>([
    ["has passed its probation", { status: PASSED }, "Stable", []],
    ["is on probation", {}, undefined, []],
    ["is Blocked", { status: blocked }, "Blocked", ["v2"]],
    ["is failing while paused", { sets: { ...halfway, v2: { starting: 1, problem: "crashing" } } }, "Blocked", ["v2"]],
    ["was aborted", { status: { ...PASSED, ...ABORTED } }, "Aborted", ["v2"]],
    ["is undone", { template: "v1", status: PASSED }, "Undone", ["v2"]],
    ["is Blocked and undone", { template: "v1", status: blocked }, "Blocked", ["v2"]],
    [
      "is a canary",
      { sets: { ...halfway, v2: { ready: 2, weight: 10 } }, status: { ...PASSED, canary: { step: 0 } } },
      undefined,
      ["v2"],
    ],
    [
      "has only just been promoted",
      { sets: { ...halfway, v2: { ready: 2, weight: 10 } }, status: PASSED },
      "Stable",
      [],
    ],
  ])("has its outcome and its set's weight decided if it %s", (_, more, outcome, rejectedSets) => {
    const { status, rejected } = pass({ sets: halfway, template: "v3", ...more });
    expect([outcomeOf(status, 2), rejected]).toEqual([outcome, rejectedSets]);
  });

  test("is one of at most ten that are recorded, which include the stable one", () => {
    let status: RolloutStatus = {};
    for (let version = 2; version <= 14; version++) {
      const [current, template] = [`v${version}`, `v${version + 1}`];
      const sets = { v1: { ready: 20 }, [current]: {}, [template]: {} };
      status = pass({ sets, template, status: { ...status, ...blocked } }).status;
    }
    expect(status.earlierRevisions?.map(({ revision }) => revision)).toEqual([1, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
  });
});

describe("an undo to v1 that the release of v3 follows", () => {
  const undone = { revision: 2, gameServerSet: "v2", outcome: "Undone", wasStable: true } as const;
  const undo = { revision: 3, gameServerSet: "v1", restoredRevision: 1, earlierRevisions: [undone] };
  const statusWith = (v1: Situation["sets"][string], status: RolloutStatus): RolloutStatus =>
    pass({ sets: { v1, v2: { ready: 20 }, v3: {} }, template: "v3", status }).status;
  const stuck = { starting: 1, problem: "stuck" } as const;

  test("is Blocked while its servers hang, and Stable once one starts", () => {
    const released = statusWith({ starting: 1 }, { ...undo, stableRevision: 2, stableGameServerSet: "v2" });
    const hanging = statusWith(stuck, released);
    const started = statusWith({ ready: 1 }, hanging);
    expect([released, hanging, started].map((status) => outcomeOf(status, 3))).toEqual(["Stable", "Blocked", "Stable"]);
    expect(outcomeOf(statusWith({ starting: 1, problem: "stuckWithoutRoom" }, released), 3)).toBe("Stable");
  });

  test("is Blocked if it returned to the fallback, and hung", () => {
    const status = { ...undo, stableRevision: 3, phase: "Blocked", earlierRevisions: [] } as const;
    expect(outcomeOf(statusWith(stuck, status), 3)).toBe("Blocked");
  });
});

test("a template that is only written differently is the same revision", () => {
  expect(revisions({ sets: halfway, status: { templateHash: "another" } })).toEqual([2, 1, "v1"]);
});

test("a new template stays one revision while its set cannot be created", () => {
  const situation = { sets: halfway, template: "v3" };
  expect(pass({ ...situation, status: pass(situation).status }).status.revision).toBe(3);
});

test("a canary that is added to the spec does not apply to the running rollout", () => {
  expect(pass({ sets: halfway, spec: withSteps({ weight: 10 }) }).weight).toBeUndefined();
});

test("an abort holds after a change to Recreate", () => {
  const { weight, sizes } = pass({ sets: halfway, spec: { strategy: { type: "Recreate" } }, status: ABORTED });
  expect([weight, sizes]).toEqual([0, { v1: 15, v2: 10 }]);
});

test("an abort and a canary end when the stable set is deleted, so that the fleet is not left empty", () => {
  const sets = { v1: { ready: 10, isDeleting: true }, v2: { ready: 10 } };
  const status = { ...ABORTED, canary: { step: 0 } };
  expect(pass({ sets, status, spec: withSteps({ weight: 10 }) })).toMatchObject({
    weight: undefined,
    sizes: { v2: 20 },
  });
});

describe("a paused fleet", () => {
  const paused = { spec: { paused: true }, template: "v3" };

  test("holds back a new template, and scales its current version", () => {
    const { sizes, status } = pass({ ...paused, sets: { v2: { ready: 10 } }, status: COMPLETE });
    expect([sizes, status.revision, status.phase]).toEqual([{ v2: 20 }, 2, "Paused"]);
    expect(revisions({ template: "v3", sets: { v2: { ready: 20 } }, status })).toEqual([3, 2, "v2"]);
  });

  test.each([undefined, "promote"] as const)("aborts a canary that is reverted, with the request %s", (request) => {
    const spec = { paused: true, ...withSteps({ weight: 50 }) };
    const reverted = { spec, sets: halfway, template: "v1", ...(request && { request }) };
    const { status, weight, sizes } = pass({ ...reverted, status: { canary: { step: 0 } } });
    expect([status.phase, weight, sizes]).toEqual(["Aborted", 0, { v1: 15, v2: 10 }]);
    expect(pass({ ...reverted, status }).status).toEqual(status);
    expect(pass({ ...reverted, status, spec: {} })).toMatchObject({ status: { stableRevision: 3 }, rejected: ["v2"] });
  });

  test("keeps its canary while it holds back a new template", () => {
    const spec = { paused: true, ...withSteps({ weight: 50 }) };
    expect(pass({ spec, sets: halfway, template: "v3", status: { canary: { step: 0 } } }).weight).toBe(50);
  });

  test("scales its stable version if the current set is gone", () => {
    expect(pass({ ...paused, sets: { v1: {} } }).sizes).toEqual({ v1: 20 });
  });

  test("that is new has no set and no revision", () => {
    const { sizes, status } = pass({ ...paused, sets: {}, status: null });
    expect([sizes, status.revision]).toEqual([{}, 0]);
  });

  test("that has sets but no status scales its newest set", () => {
    const { sizes, status } = pass({ ...paused, sets: { v0: {}, v1: {}, v2: { ready: 5 } }, status: null });
    expect([sizes, status.revision]).toEqual([{ v0: 0, v1: 0, v2: 20 }, 1]);
  });
});

describe("a fleet that has sets but no rollout status, as after a migration, falls back on", () => {
  const finishing = { allocated: 3, wants: 0 };

  test.each<[string, Situation["sets"], string | undefined]>([
    [
      "the oldest set that serves and wants servers",
      { a: { starting: 5 }, b: finishing, c: { ready: 5 }, d: { ready: 5 } },
      "c",
    ],
    ["no set that only finishes its matches", { a: finishing, v2: { ready: 1, starting: 16 } }, undefined],
    [
      "the newest such set if its own servers do not start",
      { a: finishing, b: finishing, c: finishing, v2: { starting: 5 } },
      "c",
    ],
    ["no such set if it wants no servers", { a: finishing, v2: {} }, undefined],
  ])("%s", (_, sets, stable) => {
    expect(revisions({ sets, status: null })).toEqual(stable ? [2, 1, stable] : [1, undefined, undefined]);
  });

  test("its old set, with a canary only if the new set does not exist yet", () => {
    const weight = (sets: Situation["sets"]) => pass({ sets, status: null, spec: withSteps({ weight: 10 }) }).weight;
    expect([weight({ v1: { ready: 20 } }), weight(halfway)]).toEqual([10, undefined]);
  });
});

describe("a template that adds an empty selector", () => {
  const [before, after] = [{}, { namespaceSelector: {} }].map((selector) => {
    const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "zone", ...selector }] };
    return { spec: { template: { spec: { affinity: { podAntiAffinity }, containers: [{ name: "game" }] } } } };
  }) as unknown as [FleetSpec["template"], FleetSpec["template"]];

  test.each([
    ["starts a rollout", before, "Release", undefined],
    ["keeps its set if an earlier controller has accepted it without a rollout", after, "None", "v1"],
  ])("%s", (_, seen, change, current) => {
    const rollout = { revision: 1, gameServerSet: "v1", templateHash: templateHash(seen) };
    const fleet = buildFleet(1, { spec: { template: after }, status: { rollout } });
    const decided = decideRevision(fleet, [buildSet("v1", 1, {}, { spec: { template: before } })], 0);
    expect([decided.change, decided.current?.metadata.name]).toEqual([change, current]);
  });
});
