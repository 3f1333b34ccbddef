import { describe, expect, test } from "vitest";
import type { GameServerSetStatus } from "#api/agones/fleet/fleet.ts";
import { buildFleet, buildSet } from "../testing/fixtures.ts";
import { recreate, roll } from "./decide-sets.ts";

/** A set's `spec.replicas` and status. All replicas exist and are Ready by default. */
interface Numbers extends GameServerSetStatus {
  readonly spec: number;
}
const set = (name: string, { spec, ...status }: Numbers) =>
  buildSet(
    name,
    spec,
    { replicas: spec, readyReplicas: spec, allocatedReplicas: 0, reservedReplicas: 0, ...status },
    { metadata: { generation: 1 } },
  );

interface Row {
  readonly name: string;
  readonly replicas: number;
  readonly ready?: number;
  readonly surge?: number | string;
  readonly unavailable?: number | string;
  readonly current?: Numbers;
  readonly old: readonly Numbers[];
  readonly type?: "Recreate" | "RollingUpdate";
  /** The RollingUpdateFix feature gate. On by default. */
  readonly fix?: boolean;
  readonly surges?: boolean;
  readonly want: { readonly current: number; readonly old: readonly number[] };
}

function decide({
  replicas,
  ready = replicas,
  surge = "25%",
  unavailable = "30%",
  current,
  old,
  type = "RollingUpdate",
  fix = true,
  surges = false,
}: Row) {
  const sets = old.map((numbers, position) => set(`old-${position}`, numbers));
  const fleet = buildFleet(replicas, {
    spec: {
      strategy: {
        type,
        ...(type === "RollingUpdate" && { rollingUpdate: { maxSurge: surge, maxUnavailable: unavailable } }),
      },
    },
    status: { readyReplicas: ready },
  });
  const snapshot = { fleet, current: current && set("current", current), old: sets, fix, surges };
  const sizes = type === "Recreate" ? recreate(snapshot, 0) : roll(snapshot, false);
  return { current: sizes.current, old: sets.map((each) => sizes.old.get(each) ?? each.spec.replicas) };
}

describe("a rolling update", () => {
  test.each<Row>([
    { name: "grows by maxSurge", replicas: 100, surge: 3, old: [{ spec: 100 }], want: { current: 3, old: [70] } },
    {
      name: "shares maxUnavailable between the old sets, oldest first",
      replicas: 100,
      old: [{ spec: 20 }, { spec: 80 }],
      want: { current: 25, old: [0, 70] },
    },
    {
      name: "does not charge an old set's matches to maxUnavailable",
      replicas: 100,
      ready: 90,
      old: [{ spec: 20, readyReplicas: 10, allocatedReplicas: 10 }, { spec: 80 }],
      want: { current: 25, old: [0, 63] },
    },
    {
      name: "waits while the new set's status is stale",
      replicas: 100,
      current: {
        spec: 25,
        conditions: [
          { type: "Available", status: "True", reason: "", message: "", lastTransitionTime: "", observedGeneration: 0 },
        ],
      },
      old: [{ spec: 100 }],
      want: { current: 25, old: [100] },
    },
    {
      name: "shares the Ready servers that may go between the old sets",
      replicas: 100,
      ready: 40,
      old: [{ spec: 5 }, { spec: 95, readyReplicas: 35, allocatedReplicas: 60 }],
      want: { current: 25, old: [0, 88] },
    },
    {
      name: "shares the servers that may go between old sets that have none Ready",
      replicas: 100,
      ready: 0,
      old: [
        { spec: 20, readyReplicas: 0 },
        { spec: 80, readyReplicas: 0 },
      ],
      want: { current: 25, old: [0, 70] },
    },
    {
      name: "counts a scale-down that has not finished as done",
      replicas: 100,
      ready: 100,
      old: [{ spec: 80, replicas: 100, readyReplicas: 80 }],
      want: { current: 25, old: [80] },
    },
    {
      name: "stops an old set from replacing its matches, even if no server may go",
      replicas: 100,
      ready: 0,
      old: [{ spec: 60, replicas: 50, readyReplicas: 0, allocatedReplicas: 50 }],
      want: { current: 25, old: [0] },
    },
    {
      name: "keeps an old set that has yet to create its servers",
      replicas: 100,
      ready: 0,
      old: [{ spec: 100, replicas: 0, readyReplicas: 0 }],
      want: { current: 25, old: [70] },
    },
    {
      name: "goes on when an old set's broken servers use up maxSurge and maxUnavailable",
      replicas: 10,
      ready: 6,
      surge: 1,
      unavailable: 1,
      old: [{ spec: 11, readyReplicas: 6, allocatedReplicas: 1 }],
      want: { current: 0, old: [10] },
    },
    {
      name: "without RollingUpdateFix, lowers an old set that is all allocated by maxUnavailable at a time",
      replicas: 100,
      ready: 0,
      fix: false,
      old: [20, 80].map((spec) => ({ spec, readyReplicas: 0, allocatedReplicas: spec })),
      want: { current: 0, old: [0, 70] },
    },
    {
      name: "starts with the surge, and removes up to maxUnavailable",
      replicas: 100,
      old: [{ spec: 100 }],
      want: { current: 25, old: [70] },
    },
    {
      name: "counts the old set's Allocated servers toward replicas",
      replicas: 5,
      ready: 5,
      old: [{ spec: 5, readyReplicas: 5, allocatedReplicas: 2 }],
      want: { current: 2, old: [4] },
    },
    {
      name: "does not wait for an old set that is all allocated",
      replicas: 100,
      ready: 50,
      current: { spec: 50 },
      old: [{ spec: 50, readyReplicas: 0, allocatedReplicas: 50 }],
      want: { current: 50, old: [0] },
    },
    {
      name: "does not count the old set's Allocated servers as unavailable",
      replicas: 100,
      ready: 10,
      old: [{ spec: 100, readyReplicas: 10, allocatedReplicas: 90 }],
      want: { current: 10, old: [97] },
    },
    {
      name: "scales no set while the new set has not yet created all its replicas",
      replicas: 10,
      current: { spec: 3, replicas: 1, readyReplicas: 1 },
      old: [{ spec: 8 }],
      want: { current: 3, old: [8] },
    },
    {
      name: "scales an old set to zero once all its servers are in use, even if no new server is Ready",
      replicas: 10,
      ready: 0,
      current: { spec: 7, readyReplicas: 0 },
      old: [{ spec: 3, readyReplicas: 0, allocatedReplicas: 2, reservedReplicas: 1 }],
      want: { current: 7, old: [0] },
    },
    {
      name: "counts Reserved servers of old sets like Allocated ones",
      replicas: 10,
      ready: 7,
      current: { spec: 6 },
      old: [{ spec: 3, readyReplicas: 1, allocatedReplicas: 1, reservedReplicas: 1 }],
      want: { current: 8, old: [0] },
    },
    {
      name: "counts the servers that an old set has yet to create",
      replicas: 10,
      ready: 8,
      current: { spec: 3 },
      old: [{ spec: 10, replicas: 5, readyReplicas: 5 }],
      want: { current: 3, old: [9] },
    },
    {
      name: "never shrinks the new set because old sets are too large",
      replicas: 10,
      ready: 20,
      current: { spec: 6 },
      old: [{ spec: 14 }],
      want: { current: 6, old: [4] },
    },
    {
      name: "to zero scales all old sets to zero at once",
      replicas: 0,
      ready: 0,
      current: { spec: 3, readyReplicas: 0, allocatedReplicas: 3 },
      old: [{ spec: 1, readyReplicas: 0, allocatedReplicas: 1 }],
      want: { current: 0, old: [0] },
    },
    {
      name: "to zero brings the new set to zero",
      replicas: 0,
      ready: 4,
      current: { spec: 4 },
      old: [{ spec: 0, allocatedReplicas: 1, replicas: 1, readyReplicas: 0 }],
      want: { current: 0, old: [0] },
    },
    {
      name: "removes the old version's last Ready server while matches run on both versions",
      replicas: 10,
      ready: 4,
      unavailable: "25%",
      current: { spec: 7, readyReplicas: 3, allocatedReplicas: 4 },
      old: [{ spec: 4, readyReplicas: 1, allocatedReplicas: 3 }],
      want: { current: 7, old: [0] },
    },
    {
      name: "waits for new servers before shrinking a partly Ready old set",
      replicas: 10,
      ready: 4,
      current: { spec: 3, readyReplicas: 0 },
      old: [{ spec: 10, readyReplicas: 4 }],
      want: { current: 3, old: [10] },
    },
    {
      name: "shrinks an old set without Ready servers at once, down to the minimum total",
      replicas: 10,
      ready: 0,
      current: { spec: 3, readyReplicas: 0 },
      old: [{ spec: 10, readyReplicas: 0 }],
      want: { current: 3, old: [4] },
    },
  ])("$name", (row) => {
    expect(decide(row)).toEqual(row.want);
  });

  test("scales the new set to zero, not below, when old Allocated servers exceed the fleet's replicas", () => {
    const row = {
      name: "",
      replicas: 2,
      current: { spec: 4 },
      old: [{ spec: 1, replicas: 5, readyReplicas: 0, allocatedReplicas: 5 }],
    };
    expect(decide({ ...row, want: { current: 0, old: [] } }).current).toBe(0);
  });
});

test("no set is scaled while a set's status has an outdated observedGeneration", () => {
  const fleet = buildFleet(8, { status: { readyReplicas: 8 } });
  const current = buildSet("current", 2, { replicas: 2, readyReplicas: 2 });
  const oldSetObserving = (observedGeneration: number) => {
    const available = {
      type: "Available",
      status: "True",
      reason: "AllReady",
      message: "",
      observedGeneration,
    } as const;
    const conditions = [{ ...available, lastTransitionTime: "2030-01-01T00:00:00Z" }];
    return buildSet("old", 6, { replicas: 6, readyReplicas: 6, conditions }, { metadata: { generation: 2 } });
  };
  const behind = roll({ fleet, current, old: [oldSetObserving(1)], fix: true }, false);
  expect([behind.current, [...behind.old.values()]]).toEqual([2, []]);
  const known = roll({ fleet, current, old: [oldSetObserving(2)], fix: true }, false);
  expect([known.current, [...known.old.values()]]).toEqual([4, [4]]);
});

describe("outside a rolling update", () => {
  test("Recreate scales the old sets to zero at once", () => {
    const row: Row = {
      name: "",
      type: "Recreate",
      replicas: 10,
      old: [{ spec: 10, readyReplicas: 7, allocatedReplicas: 3 }],
      want: { current: 7, old: [0] },
    };
    expect(decide(row)).toEqual(row.want);
  });

  test("only the Allocated and Reserved servers of drained sets count toward replicas", () => {
    const row: Row = {
      name: "",
      replicas: 10,
      current: { spec: 4 },
      old: [{ spec: 0, replicas: 3, readyReplicas: 0, allocatedReplicas: 2, reservedReplicas: 1 }],
      want: { current: 7, old: [0] },
    };
    expect(decide(row)).toEqual(row.want);
  });

  test("without old sets, the current set gets all replicas, which default to zero", () => {
    expect(roll({ fleet: buildFleet(7), current: undefined, old: [], fix: true }, false).current).toBe(7);
    expect(roll({ fleet: buildFleet(undefined), current: undefined, old: [], fix: true }, false).current).toBe(0);
  });
});

describe("with RollingUpdateSurge, the new set", () => {
  const playing = (matches: number, ready = 0, spec = ready && matches + ready): Numbers => ({
    spec,
    replicas: matches + ready,
    readyReplicas: ready,
    allocatedReplicas: matches,
  });
  const stale = { type: "Available", status: "True", reason: "", message: "", lastTransitionTime: "" } as const;
  test.each<[name: string, replicas: number, current: Numbers, old: Numbers, without: number, surged: number]>([
    ["starts a whole surge beside old matches", 40, { spec: 0 }, playing(37, 3), 3, 10],
    ["takes the place of old idle servers as they go", 40, { spec: 10 }, playing(37), 3, 13],
    ["never exceeds the replicas", 40, { spec: 36 }, playing(4), 36, 40],
    ["grows by more than one surge if there is room", 40, { spec: 5 }, playing(0, 10), 15, 40],
    ["waits for the servers that it has asked for", 40, { spec: 10, replicas: 4 }, playing(20, 5), 10, 10],
    ["shrinks with the fleet", 20, { spec: 30 }, playing(15), 5, 10],
    ["is empty if old matches fill the surge too", 8, { spec: 5 }, playing(10), 0, 0],
    [
      "keeps its surge while its status is stale",
      40,
      { spec: 13, conditions: [{ ...stale, observedGeneration: 0 }] },
      playing(37),
      3,
      13,
    ],
  ])("%s", (name, replicas, current, old, without, surged) => {
    const row = { name, replicas, current, old: [old], want: { current: 0, old: [] } };
    expect([decide(row).current, decide({ ...row, surges: true }).current]).toEqual([without, surged]);
  });
});
