import { expect, test } from "vitest";
import type { Diagnosis } from "./diagnose.ts";
import type { Condition, NoticeKind } from "./notices.ts";
import { resolutionOf } from "./resolutions.ts";

const OF_FLEETS = ["ServersDoNotStart", "FleetEmpty", "RolloutBlocked", "RolloutAborted", "PlayersRefused"] as const;
const KINDS = [...OF_FLEETS, "DiskFull", "LowMemory", "Unreachable"] as const;

const condition = (kind: NoticeKind, fleet = "arena"): Condition => ({
  kind,
  ...(OF_FLEETS.includes(kind as never) && { namespace: "default", fleet }),
  text: "",
  resolvedText: "over",
});

/** By default, the fleet works. */
function cluster({ state = "Ready", started = true, replicas = 1, exists = true, cause = "", unchecked = "" } = {}) {
  const metadata = { namespace: "default", name: "arena", labels: { "agones.dev/fleet": "arena" } };
  const fleet = { metadata, spec: { replicas }, status: { rollout: { phase: "Progressing", started } } };
  return {
    snapshot: { fleets: exists ? [fleet] : [], servers: [{ metadata, status: { state } }] },
    allocations: {
      causes: cause ? [{ ongoing: true, fleets: ["default/arena"] }] : [],
      fleets: [{ ...metadata, cause }],
    },
    unchecked: unchecked ? [{ what: unchecked }] : [],
  } as unknown as Diagnosis;
}

const FAULTS = ["ServersDoNotStart", "FleetEmpty", "RolloutBlocked", "RolloutAborted", "DiskFull"];

/** The kinds that keep each one from being over. */
const HELD_BY: Record<(typeof KINDS)[number], readonly string[]> = {
  ServersDoNotStart: FAULTS,
  FleetEmpty: FAULTS,
  RolloutBlocked: FAULTS,
  RolloutAborted: FAULTS,
  PlayersRefused: ["DiskFull"],
  DiskFull: [],
  LowMemory: [],
  Unreachable: [],
};

test.each(KINDS)("%s is not over while a problem that can replace it lasts", (kind) => {
  for (const other of KINDS.filter((each) => each !== kind)) {
    const expected = HELD_BY[kind].includes(other) ? undefined : "over";
    expect(resolutionOf(condition(kind), [condition(other)], cluster()), other).toBe(expected);
    if (other !== "DiskFull") expect(resolutionOf(condition(kind), [condition(other, "b")], cluster())).toBe("over");
  }
});

test.each(OF_FLEETS)("%s is not over before the fleet has a server, unless the fleet is gone", (kind) => {
  const resolution = (facts: Parameters<typeof cluster>[0]) => resolutionOf(condition(kind), [], cluster(facts));
  expect(resolution({ state: "Scheduled", started: false })).toBeUndefined();
  expect(resolution({ state: "Scheduled", exists: false })).toContain("deletion");
  expect(resolution({ exists: false, unchecked: "fleets" })).toBeUndefined();
});

test.each<[NoticeKind, Parameters<typeof cluster>[0], string | undefined]>([
  ["ServersDoNotStart", { state: "Allocated", started: false }, undefined],
  ["ServersDoNotStart", { cause: "Drain" }, undefined],
  ["ServersDoNotStart", { state: "Shutdown", replicas: 0 }, expect.stringContaining("scaled to zero")],
  ["RolloutBlocked", { started: false }, undefined],
  ["PlayersRefused", { cause: "AutoscalerAtMaximum" }, undefined],
  ["LowMemory", { unchecked: "memory" }, undefined],
  ["DiskFull", { unchecked: "the host" }, undefined],
])("%s in a cluster with %j", (kind, facts, expected) => {
  expect(resolutionOf(condition(kind), [], cluster(facts))).toEqual(expected);
});
