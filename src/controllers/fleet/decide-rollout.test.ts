/** The phase of a rollout from the stable version v1 to v2, in a fleet of 20 replicas unless a case says otherwise. */
import { describe, expect, test } from "vitest";
import { ABORTED, pass, type Situation } from "./testing/pass-fixture.ts";

const replaced = { v1: {}, v2: { ready: 20 } };
const halfway = { v1: { ready: 10 }, v2: { ready: 10 } };
const COMPLETE = { phase: "Complete", stableRevision: 2, stableGameServerSet: "v2", started: true } as const;

describe("a rollout", () => {
  test.each<[string, Situation]>([
    ["its servers have replaced all others", { sets: replaced, upSeconds: 30 }],
    ["only old matches remain", { sets: { v1: { allocated: 5 }, v2: { ready: 10, allocated: 5 } }, upSeconds: 30 }],
    [
      "completed matches stand in for servers that are starting",
      { sets: { v1: {}, v2: { ready: 17, starting: 3 } }, upSeconds: 30, seen: { completed: 3 } },
    ],
  ])("is Complete, and its version becomes the stable one, once %s", (_, situation) => {
    expect(pass(situation)).toMatchObject({ status: COMPLETE, weight: undefined, recheckSeconds: undefined });
  });

  test.each<[string, Situation["sets"]]>([
    ["an old server is idle", { v1: { ready: 1, wants: 0 }, v2: { ready: 20 } }],
    ["an old set wants a server", { v1: { wants: 1 }, v2: { ready: 20 } }],
    ["one of several old sets has an idle server", { v0: { ready: 1 }, ...replaced }],
    ["a new server is starting", { v1: {}, v2: { ready: 19, starting: 1 } }],
  ])("is not Complete while %s", (_, sets) => {
    expect(pass({ sets, upSeconds: 30 }).status).toMatchObject({ reason: "RollingOut", stableRevision: 1 });
  });

  test("keeps the empty stable set until a new server has passed its probation", () => {
    expect(pass({ sets: replaced, upSeconds: 20 })).toMatchObject({
      status: { phase: "Progressing", reason: "Verifying", stableRevision: 1 },
      deleted: [],
      recheckSeconds: 10,
    });
    expect(pass({ sets: replaced, upSeconds: 30 }).deleted).toEqual(["v1"]);
  });

  test("is checked again when its oldest server ends the probation", () => {
    const seen = { readyFor: [5000, 25_000, 12_000] };
    expect(pass({ sets: { v1: { ready: 17 }, v2: { ready: 3 } }, seen }).recheckSeconds).toBe(5);
  });

  test("is checked again at the earlier of minReadySeconds and the probation", () => {
    const situation = { sets: { v1: { ready: 18 }, v2: { ready: 2 } }, spec: { minReadySeconds: 10 } };
    expect(pass({ ...situation, seen: { readyFor: [4000, 12_000] } }).recheckSeconds).toBe(6);
  });

  test("is not Blocked by the message of its own progress", () => {
    expect(pass({ sets: halfway, status: pass({ sets: halfway }).status }).status.phase).toBe("Progressing");
  });

  test("keeps one new server during the probation, even if old matches fill the fleet", () => {
    const sets = { v1: { allocated: 20, wants: 0 }, v2: { ready: 1 } };
    expect(pass({ sets }).sizes).toEqual({ v1: 0, v2: 1 });
    expect(pass({ sets, upSeconds: 30 }).sizes).toEqual({ v1: 0, v2: 0 });
  });

  test("does not make that server surplus once it has players", () => {
    const sets = { v1: { allocated: 20, wants: 0 }, v2: { allocated: 1 } };
    expect(pass({ sets, upSeconds: 30 }).sizes).toEqual({ v1: 0, v2: 1 });
  });

  test("goes on when its only server is allocated, or has ended", () => {
    for (const more of [
      { sets: { v1: { ready: 20 }, v2: { allocated: 1 } } },
      { sets: { v1: { ready: 20 }, v2: {} }, status: { started: true } },
    ]) {
      const { status, sizes } = pass(more);
      expect([status.started, sizes.v1]).toEqual([true, 15]);
    }
  });

  test("after the probation is not held up by the replacements of allocated servers", () => {
    const situation = {
      sets: { v1: { ready: 4 }, v2: { allocated: 6, ready: 2, starting: 12 } },
      seen: { replacing: 12 },
    };
    expect(pass(situation).sizes.v1).toBe(4);
    expect(pass({ ...situation, upSeconds: 30 }).sizes.v1).toBe(3);
  });

  test("counts the servers of each version", () => {
    const { status } = pass({ sets: { v1: { ready: 6, allocated: 4 }, v2: { ready: 3, allocated: 2, starting: 4 } } });
    expect(status).toMatchObject({ updatedReplicas: 9, availableReplicas: 5, outdatedReplicas: 10 });
  });

  test("is Paused by spec.paused", () => {
    expect(pass({ sets: halfway, spec: { paused: true } }).status).toMatchObject({ phase: "Paused", reason: "Paused" });
  });
});

describe("with minReadySeconds", () => {
  const spec = { minReadySeconds: 60 };

  test("old servers stay until new ones have been Ready that long", () => {
    const situation = { spec, sets: { v1: { ready: 15 }, v2: { ready: 10 } }, status: { started: true } };
    expect(pass({ ...situation, upSeconds: 45 })).toMatchObject({ sizes: { v1: 15 }, recheckSeconds: 15 });
    expect(pass({ ...situation, upSeconds: 60 }).sizes.v1).toBe(9);
  });

  test("old servers go for those new ones that are old enough", () => {
    const seen = { readyFor: [1000, 1000, 60_000, 60_000, 60_000] };
    expect(pass({ spec, sets: { v1: { ready: 20 }, v2: { ready: 5 } }, seen }).sizes.v1).toBe(15);
  });

  test("the probation lasts at least that long", () => {
    const seen = { hasSurvived: false, completed: 20 };
    expect(pass({ spec, sets: replaced, upSeconds: 45, seen }).status.message).toContain("for 60 s");
  });

  test.each([
    ["a young server is not available", { readyFor: [1000, 1000], busyFor: [1000] }, 0],
    ["an old server in a match stands in for a young Ready one", { readyFor: [1000, 1000], busyFor: [60_000] }, 2],
    ["so does a completed match", { readyFor: [1000, 1000], busyFor: [1000], completed: 1 }, 2],
    ["no more servers are available than exist", { readyFor: [1000, 1000], busyFor: [1000], completed: 9 }, 3],
  ])("%s", (_, seen, available) => {
    const sets = { v1: { ready: 17 }, v2: { ready: 2, allocated: 1 } };
    expect(pass({ spec, sets, seen }).status.availableReplicas).toBe(available);
  });
});

describe("a new version that fails", () => {
  const failing = (problem: "crashing" | "stuck" | "quota") => ({ v1: { ready: 10 }, v2: { ready: 10, problem } });

  test.each<[string, Situation]>([
    ["its servers crash", { sets: failing("crashing") }],
    ["its servers are stuck", { sets: failing("stuck") }],
    ["its servers cannot be created", { sets: failing("quota") }],
    ["a server failed soon after Ready", { sets: halfway, seen: { earlyFailure: "exit code 1" } }],
    ["it was Blocked before a restart", { sets: halfway, status: { phase: "Blocked", message: "exit code 1" } }],
    ["its servers are stuck, although others start", { sets: failing("stuck"), seen: { sinceLastStart: 0 } }],
  ])("during its probation is Blocked and gets no matches if %s", (_, situation) => {
    expect(pass(situation)).toMatchObject({ weight: 0, status: { phase: "Blocked", stableRevision: 1 } });
  });

  test("is unblocked by a server that passes the probation", () => {
    const status = { phase: "Blocked", message: "exit code 1" } as const;
    const unblocked = pass({ sets: halfway, status, seen: { earlyFailure: "exit code 1" }, upSeconds: 30 });
    expect(unblocked).toMatchObject({ weight: undefined, status: { phase: "Progressing" } });
  });

  test("after its probation is Blocked, but keeps its matches", () => {
    const situation = { sets: failing("crashing"), upSeconds: 30, seen: { sinceLastStart: 0 } };
    expect(pass(situation)).toMatchObject({ weight: undefined, status: { phase: "Blocked" } });
  });

  test("with slow servers goes on for two minutes after one became Ready", () => {
    const since = (seconds: number) =>
      pass({ sets: failing("stuck"), upSeconds: 30, seen: { sinceLastStart: seconds * 1000 } });
    expect(since(100)).toMatchObject({ status: { phase: "Progressing" }, recheckSeconds: 20 });
    expect(since(120).status.phase).toBe("Blocked");
  });

  test("says since when it is Blocked only while its servers are merely slow", () => {
    const { status } = pass({ sets: failing("stuck") });
    expect(status).toMatchObject({ phase: "Blocked", slowSince: expect.any(String) });
    const earlier = { ...status, slowSince: "2020-01-01T00:00:00Z" };
    expect(pass({ sets: failing("stuck"), status: earlier }).status.slowSince).toBe(earlier.slowSince);
    expect(pass({ sets: halfway, status: earlier, upSeconds: 30 }).status.slowSince).toBeUndefined();
    expect(
      pass({ sets: halfway, status: earlier, seen: { earlyFailure: "crashed" } }).status.slowSince,
    ).toBeUndefined();
    const failed = pass({ sets: failing("crashing"), status: earlier }).status;
    expect(failed.slowSince).toBeUndefined();
    expect(pass({ sets: failing("stuck"), status: failed }).status.slowSince).toBeUndefined();
  });

  test("keeps its matches if there is no other version", () => {
    const situation: Situation = { sets: { v2: { ready: 5, starting: 15, problem: "crashing" } }, status: null };
    expect(pass(situation)).toMatchObject({ weight: undefined, status: { phase: "Blocked", availableReplicas: 5 } });
  });

  test("to get a set is Blocked with the API server's message", () => {
    expect(pass({ sets: { v1: { ready: 20 } }, rejection: "forbidden" })).toMatchObject({
      status: { phase: "Blocked", message: "forbidden" },
      conditions: { RolloutBlocked: "NewServersNotReady" },
    });
    expect(pass({ sets: replaced, upSeconds: 30, rejection: "forbidden" }).status.phase).toBe("Complete");
  });
});

describe("a fleet's first version", () => {
  test("is Complete and stable as soon as its servers are Ready, whatever failed early", () => {
    const first = pass({ sets: { v2: { ready: 20 } }, status: null, seen: { earlyFailure: "exit code 1" } });
    expect(first).toMatchObject({ status: { phase: "Complete", stableRevision: 1 }, recheckSeconds: undefined });
  });

  test("is not stable at zero replicas", () => {
    const { status } = pass({ sets: { v2: {} }, status: null, replicas: 0 });
    expect([status.phase, status.stableRevision]).toEqual(["Complete", undefined]);
  });

  test("is not Complete before its set exists", () => {
    expect(pass({ sets: {}, status: null, replicas: 0 }).status.phase).toBe("Progressing");
  });
});

describe("a Complete rollout", () => {
  test("stays so while the fleet scales up or its servers fail", () => {
    expect(pass({ sets: { v2: { ready: 5, starting: 15, problem: "crashing" } }, status: COMPLETE })).toMatchObject({
      status: { phase: "Complete", availableReplicas: 5 },
      weight: undefined,
      conditions: { Progressing: "Stalled" },
    });
  });

  test("is reopened by a scale-up if its version has never served", () => {
    const status = { phase: "Complete", stableRevision: undefined, stableGameServerSet: undefined } as const;
    expect(pass({ sets: { v2: { starting: 20 } }, status }).status.phase).toBe("Progressing");
  });
});

describe("a release at zero replicas", () => {
  const situation = { sets: { v1: {}, v2: {} }, replicas: 0 };

  test("keeps the stable set for an autoscaler's next scale-up", () => {
    expect(pass({ ...situation, isAutoscaled: true })).toMatchObject({
      status: { phase: "Complete", stableRevision: 1 },
      deleted: [],
    });
  });

  test("keeps the stable set after an abort", () => {
    expect(pass({ ...situation, status: ABORTED })).toMatchObject({ status: { stableRevision: 1 }, deleted: [] });
  });

  test("deletes the stable set of a fleet that was scaled by hand", () => {
    const { status, deleted } = pass(situation);
    expect([status.phase, status.stableRevision, deleted]).toEqual(["Complete", undefined, ["v1"]]);
  });
});
