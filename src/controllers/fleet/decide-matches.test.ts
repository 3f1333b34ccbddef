/** How a revision is judged by its matches. v2 is being rolled out, and v1 is stable. */
import { describe, expect, test } from "vitest";
import type { EarlierRevision, RevisionMatches } from "#api/agones/fleet/fleet-rollout.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { controllerReference } from "#api/meta/object.ts";
import { classifyEnding } from "#rules/endings/classify.ts";
import { countsAs } from "./decide-matches.ts";
import { NOW, pass, type Situation, withSteps } from "./testing/pass-fixture.ts";

const FAILING = { completed: 0, failed: 3, failing: true };

test.each<[string, RevisionMatches | undefined, completed: number, failed: number, running: number, boolean]>([
  ["three failures in three matches", undefined, 0, 3, 0, true],
  ["two failures", undefined, 0, 2, 0, false],
  ["failures in half of its matches", undefined, 4, 4, 0, false],
  ["failures in most of many matches", { completed: 12, failed: 90 }, 13, 99, 5, true],
  ["early crashes beside as many running matches", undefined, 0, 5, 5, false],
  ["new matches after it has failed", FAILING, 0, 3, 9, true],
  ["as many completed matches after it has failed", FAILING, 3, 3, 0, false],
  ["an outage after it has proved itself", { completed: 10, failed: 1 }, 10, 500, 0, false],
])("the current revision is judged after %s", (_, matches, completed, failed, allocated, failing) => {
  const sets = { v1: {}, v2: { allocated, ended: { completed, failed } } };
  expect(!!pass({ sets, status: { matches } }).status.matches?.failing).toBe(failing);
});

test("the status does not change with the matches of a revision that has proved itself", () => {
  const matches = { completed: 10, failed: 0 };
  const sets = { v1: {}, v2: { ended: { completed: 11, failed: 1 } } };
  expect(pass({ sets, status: { matches } }).status.matches).toEqual(matches);
});

test.each<[Partial<EarlierRevision>, string]>([
  [{ outcome: "Stable" }, "Blocked"],
  [{ outcome: "Undone", wasStable: true }, "Blocked"],
  [{ outcome: "Aborted" }, "Aborted"],
])("an earlier revision with %j whose matches fail is stored as %s, and rejected", (record, outcome) => {
  const known = { revision: 0, gameServerSet: "v0" };
  const sets = { v0: { allocated: 1, ended: { completed: 0, failed: 3 } }, v1: {}, v2: {} };
  const { status, rejected } = pass({ sets, status: { earlierRevisions: [{ ...known, ...record }] } });
  expect([status.earlierRevisions?.[0], rejected]).toEqual([{ ...known, outcome, matches: FAILING }, ["v0"]]);
});

test.each<[string, number | undefined, Partial<EarlierRevision>]>([
  ["a release", undefined, { outcome: "Stable" }],
  ["an undo", 0, { outcome: "Undone", wasStable: true }],
])("a failed fallback recovers during %s by completing matches", (_, restoredRevision, record) => {
  const known = { revision: 1, gameServerSet: "v1" };
  const matches = { completed: 3, failed: 3 };
  const { status } = pass({
    sets: { v1: { ready: 20, ended: matches }, v2: {} },
    status: { restoredRevision, earlierRevisions: [{ ...known, outcome: "Blocked", matches: FAILING }] },
  });
  expect(status.earlierRevisions).toEqual([{ ...known, ...record, matches }]);
});

describe("when v3 replaces a build whose matches fail", () => {
  test("the fleet falls back on the stable revision if that still has a set", () => {
    const sets = { v1: { ready: 10 }, v2: { ready: 10 } };
    const { status, rejected } = pass({ sets, template: "v3", status: { probationPassed: true, matches: FAILING } });
    expect([status.stableRevision, rejected]).toEqual([1, ["v2"]]);
  });

  const status = { phase: "Complete", stableRevision: 2, stableGameServerSet: "v2", matches: FAILING } as const;
  test.each<[string, Partial<Situation>, string[]]>([
    ["as a last resort", {}, ["v2"]],
    ["as usual if v3 fails", { sets: { v2: { ready: 20 }, v3: { starting: 5, problem: "crashing" } } }, []],
    ["as usual beside a canary", { spec: withSteps({ weight: 10 }) }, []],
  ])("and no other is left, that build keeps the fleet at its size, %s", (_, more, rejected) => {
    const result = pass({ sets: { v2: { ready: 20 } }, template: "v3", status, ...more });
    expect(result.sizes.v2).toBeGreaterThanOrEqual(20);
    expect(result).toMatchObject({
      rejected,
      status: { earlierRevisions: [{ outcome: "Blocked", matches: FAILING }] },
    });
  });
});

test.each([
  ["state", 0, "completed"],
  ["lastState", 0, "completed"],
  ["state", 1, "failed"],
  ["lastState", 139, "failed"],
])("a match whose server is Unhealthy with a container %s of exit code %i counts as %s", (field, exitCode, count) => {
  const server = (state: GameServerState): GameServer => ({
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name: "s", uid: "u1" },
    spec: { container: "game", template: { spec: { containers: [] } } },
    status: { state },
  });
  const game = { name: "game", image: "", imageID: "", ready: false, restartCount: 0 };
  const pod: Pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { ownerReferences: [controllerReference(server("Allocated"))] },
    spec: { containers: [] },
    status: { phase: "Running", containerStatuses: [{ ...game, [field]: { terminated: { exitCode } } }] },
  };
  const [before, after] = [server("Allocated"), server("Unhealthy")];
  const reason = classifyEnding(before, after, { pod, node: undefined });
  expect(countsAs({ before, after, reason, exitCode }, NOW)).toBe(count);
});
