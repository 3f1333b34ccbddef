import { describe, expect, test } from "vitest";
import type { FleetAutoscaler, FleetAutoscalerStatus } from "#api/autoscaling/fleetautoscaler.ts";
import { buildFleet } from "../testing/fixtures.ts";
import { decideObstacle } from "./decide-obstacle.ts";
import { decideStatus, type Finding } from "./decide-status.ts";

const NOW = Date.UTC(2030, 0, 1);
const fas = (
  name: string,
  status?: FleetAutoscalerStatus,
  metadata: FleetAutoscaler["metadata"] = {},
): FleetAutoscaler => ({
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name, namespace: "default", uid: `uid-${name}`, generation: 2, ...metadata },
  spec: { fleetName: "arena", policy: { type: "Buffer" } },
  ...(status && { status }),
});

/** Applies the findings a minute apart. Returns the final status and conditions, and each finding's events. */
function applyFindings(...findings: readonly Finding[]) {
  let status: FleetAutoscalerStatus | undefined;
  const recorded = findings.map((finding, at) => {
    const decision = decideStatus(fas("auto", status), finding, NOW + at * 60_000);
    status = decision.status;
    return decision.events.map(({ type, reason, message }) => `${type} ${reason} ${message}`);
  });
  const conditionSummary = (status?.conditions ?? []).map((each) => `${each.type} ${each.status} ${each.reason}`);
  return { status, recorded, conditionSummary };
}

const sized = (replicas: number, more: object = {}): Finding =>
  ({ type: "sized", size: { replicas }, policy: "Buffer", currentReplicas: 1, ...more }) as Finding;
const failed = (message: string, inChain = false): Finding => ({
  type: "failed",
  message,
  inChain,
  onlyInactive: false,
  cause: undefined,
  currentReplicas: 1,
});
const UNABLE = {
  ableToScale: false,
  scalingLimited: false,
  currentReplicas: 0,
  desiredReplicas: 0,
  lastAppliedPolicy: "",
};
const ERROR = "Warning FleetAutoscaler Error calculating desired fleet size on FleetAutoscaler auto. Error: ";

describe("decideStatus", () => {
  test("reports a size in status fields and conditions, without an event", () => {
    const { status, recorded, conditionSummary } = applyFindings(sized(4, { scaledAt: NOW }));
    expect(status).toMatchObject({
      currentReplicas: 1,
      desiredReplicas: 4,
      ableToScale: true,
      scalingLimited: false,
      lastAppliedPolicy: "Buffer",
      lastScaleTime: "2030-01-01T00:00:00Z",
    });
    expect(conditionSummary).toEqual([
      "AbleToScale True FleetFound",
      "ScalingActive True PolicyApplied",
      "ScalingLimited False WithinLimits",
    ]);
    expect(recorded).toEqual([[]]);
  });

  test("returns the same status object when nothing changes", () => {
    const { status } = applyFindings(sized(4));
    const autoscaler = fas("auto", status);
    expect(decideStatus(autoscaler, sized(4), NOW + 999_000)).toEqual({ status, events: [] });
    expect(decideStatus(autoscaler, sized(4), NOW + 999_000).status).toBe(autoscaler.status);
  });

  test("records ScalingLimited once, and again when the limited size changes", () => {
    const atMost = (replicas: number) => sized(replicas, { size: { replicas, limit: "maximum" } });
    const { recorded, status } = applyFindings(
      atMost(5),
      atMost(5),
      atMost(6),
      sized(4),
      sized(2, { size: { replicas: 2, limit: "minimum" } }),
    );
    expect(recorded).toEqual([
      ["Warning ScalingLimited Scaling fleet arena was limited to maximum size of 5"],
      [],
      ["Warning ScalingLimited Scaling fleet arena was limited to maximum size of 6"],
      [],
      ["Warning ScalingLimited Scaling fleet arena was limited to minimum size of 2"],
    ]);
    expect(status).toMatchObject({ scalingLimited: true });
  });

  test("records a failure once, and again when its cause changes", () => {
    const { recorded, status, conditionSummary } = applyFindings(
      sized(4, { scaledAt: NOW }),
      failed("gone"),
      failed("gone"),
      failed("late"),
    );
    expect(recorded).toEqual([[], [`${ERROR}gone`], [], [`${ERROR}late`]]);
    expect(status).toMatchObject({ ...UNABLE, lastScaleTime: "2030-01-01T00:00:00Z" });
    expect(conditionSummary).toEqual(["AbleToScale False PolicyFailed", "ScalingActive False PolicyFailed"]);
  });

  test("records ChainPolicy when the applied chain entry changes", () => {
    const link = (chainId: string) => sized(4, { chainId });
    const { recorded, status } = applyFindings(link("a"), link("a"), link(""), failed("gone", true), link(""));
    const applied = (id: string) =>
      `Normal ChainPolicy FleetAutoscaler 'auto' successfully applied ChainPolicy | ID: ${id} | Type: Buffer`;
    const chainFailed = "Warning ChainPolicy FleetAutoscaler 'auto' failed to apply ChainPolicy | ID: Unknown | Type: ";
    expect(recorded).toEqual([[applied("a")], [], [applied("")], [chainFailed, `${ERROR}gone`], [applied("")]]);
    expect(status?.lastAppliedPolicy).toBe("Chain::Buffer");
  });

  test("changes only conditions for an inactive schedule", () => {
    const { status, recorded, conditionSummary } = applyFindings(sized(4), { type: "inactive", currentReplicas: 9 });
    expect(status).toMatchObject({
      currentReplicas: 1,
      desiredReplicas: 4,
      ableToScale: true,
      lastAppliedPolicy: "Buffer",
    });
    expect(conditionSummary).toEqual(["AbleToScale True FleetFound", "ScalingActive False ScheduleInactive"]);
    expect(recorded).toEqual([[], []]);
  });

  test("reports a missing fleet once", () => {
    const { status, recorded, conditionSummary } = applyFindings({ type: "fleetNotFound" }, { type: "fleetNotFound" });
    expect(recorded).toEqual([["Warning FailedGetFleet could not fetch fleet: arena"], []]);
    expect(status).toMatchObject(UNABLE);
    expect(conditionSummary).toEqual(["AbleToScale False FleetNotFound"]);
  });

  test("keeps the sizes and records no event when the fleet is being deleted", () => {
    const { status, recorded } = applyFindings(sized(4), { type: "fleetBeingDeleted" });
    expect(status).toMatchObject({ desiredReplicas: 4 });
    expect(recorded).toEqual([[], []]);
  });

  test("reports once that an older autoscaler scales the fleet", () => {
    const { recorded, conditionSummary, status } = applyFindings(
      { type: "fleetTaken", by: "elder" },
      { type: "fleetTaken", by: "elder" },
    );
    const message = "Warning FleetTaken FleetAutoscaler elder is older and already scales fleet arena";
    expect(recorded).toEqual([[message], []]);
    expect(conditionSummary).toEqual(["AbleToScale False FleetTaken"]);
    expect(status).toMatchObject(UNABLE);
  });

  test("reports a rejected scale request once", () => {
    const refused: Finding = { type: "notWritable", from: 1, to: 4, message: "no" };
    const { recorded, conditionSummary } = applyFindings(refused, refused);
    expect(recorded).toEqual([
      ["Warning AutoScalingFleetError Error on scaling fleet arena from 1 to 4. Error: no"],
      [],
    ]);
    expect(conditionSummary).toEqual(["AbleToScale False FleetNotWritable"]);
  });

  test("keeps ableToScale consistent with the AbleToScale condition", () => {
    const findings: readonly Finding[] = [
      sized(4),
      { type: "fleetBeingDeleted" },
      { type: "inactive", currentReplicas: 1 },
      { type: "notWritable", from: 1, to: 4, message: "no" },
      sized(4),
      failed("gone"),
    ];
    const able = findings.map((_, at) => {
      const { status } = applyFindings(...findings.slice(0, at + 1));
      return [status?.ableToScale, status?.conditions?.find(({ type }) => type === "AbleToScale")?.status];
    });
    const [yes, no] = [
      [true, "True"],
      [false, "False"],
    ];
    expect(able).toEqual([yes, no, yes, no, yes, no]);
  });

  test("sets observedGeneration, and lastTransitionTime only when a condition's status changes", () => {
    const { status } = applyFindings(sized(4), sized(5), { type: "inactive", currentReplicas: 1 });
    const [able, active] = status?.conditions ?? [];
    expect([able?.observedGeneration, able?.lastTransitionTime]).toEqual([2, "2030-01-01T00:00:00Z"]);
    expect(active?.lastTransitionTime).toBe("2030-01-01T00:02:00Z");
  });
});

describe("among the autoscalers of one fleet", () => {
  const at = (name: string, creationTimestamp: string, more: object = {}) =>
    fas(name, undefined, { creationTimestamp, ...more });
  const [first, second] = [at("b", "2030-01-01T00:00:00Z"), at("a", "2030-01-02T00:00:00Z")];

  test("the oldest acts, regardless of list order", () => {
    expect(decideObstacle(first, buildFleet(1), [second, first], 0)).toBeUndefined();
    expect(decideObstacle(second, buildFleet(1), [second, first], 0)).toEqual({ type: "fleetTaken", by: "b" });
  });

  test("one that is being deleted does not block the others", () => {
    const terminating = at("b", "2030-01-01T00:00:00Z", { deletionTimestamp: "2030-01-03T00:00:00Z" });
    expect(decideObstacle(second, buildFleet(1), [terminating, second], 0)).toBeUndefined();
  });

  test("the name breaks a tie in age", () => {
    const twin = at("c", "2030-01-01T00:00:00Z");
    expect(decideObstacle(twin, buildFleet(1), [twin, first], 0)).toEqual({ type: "fleetTaken", by: "b" });
  });

  test("none acts if the fleet is missing or being deleted", () => {
    expect(decideObstacle(first, undefined, [first], 0)).toEqual({ type: "fleetNotFound" });
    const terminating = buildFleet(1, { metadata: { deletionTimestamp: "2030-01-03T00:00:00Z" } });
    expect(decideObstacle(first, terminating, [first], 0)).toEqual({ type: "fleetBeingDeleted" });
  });
});
