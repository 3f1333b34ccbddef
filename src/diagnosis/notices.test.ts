import { expect, test } from "vitest";
import type { Diagnosis } from "./diagnose.ts";
import { conditionsIn, failuresIn } from "./notices.ts";
import { PROBLEM_TITLES } from "./problems/problem.ts";

const message = "From its log: password hunter2";
const fleet = (name: string, exists = true) => ({ namespace: "default", name, exists, served: 1, refused: 9 });
const cause = (reason: string, ...fleets: string[]) => ({
  reason,
  message,
  advice: message,
  fleets,
  requests: 9,
  ongoing: true,
});

test("each lasting problem gives a condition, without the text that may quote a game", () => {
  const problems = Object.keys(PROBLEM_TITLES).map((reason) => ({
    reason,
    message,
    namespace: "default",
    fleet: reason,
  }));
  const allocations = {
    state: "Refusing",
    causes: [
      cause("StoreFailing"),
      cause("BrokenBuild", "default/arena"),
      cause("NoMatchingServer", "default/hunter2"),
    ],
    fleets: [fleet("arena"), fleet("hunter2", false), fleet("recovered")],
  };
  const conditions = conditionsIn({ problems, allocations } as unknown as Diagnosis, []);
  expect(conditions.map(({ kind }) => kind).sort()).toEqual([
    ...["DiskFull", "LowMemory", "PlayersRefused", "PlayersRefused"],
    ...["RolloutAborted", "RolloutBlocked", "ServersDoNotStart"],
  ]);
  expect(JSON.stringify(conditions)).not.toContain("hunter2");
});

const ended = (more: object) => ({
  namespace: "default",
  ending: { gameServerName: "a", gameServerUID: "1", fleetName: "arena", endedAt: new Date(0).toISOString(), ...more },
});

test.each([
  [{ reason: "Crashed", lastState: "Ready" }, ["ServersFailed"]],
  [{ reason: "OutOfMemory", lastState: "Reserved" }, ["ServersFailed"]],
  [{ reason: "OutOfMemory", lastState: "Ready", stopFailure: "Killed" }, ["StopsFailed"]],
  [{ reason: "Crashed", lastState: "Allocated", inMatch: true }, []],
  [{ reason: "NeverReady", lastState: "Scheduled" }, []],
  [{ reason: "NodeLost", lastState: "Ready" }, []],
  [{ reason: "ScaledDown", lastState: "Ready" }, []],
])("a server that ended with %j is reported as %j", (ending, kinds) => {
  expect(failuresIn([], [ended(ending)] as never).map(({ kind }) => kind)).toEqual(kinds);
});

test.each([
  [{ reason: "Crashed", inMatch: true }, []],
  [{ reason: "Crashed" }, [expect.stringContaining("soon after their start")]],
  [{ reason: "Completed" }, [expect.stringContaining("soon after their start")]],
])("servers that become Ready and soon end with %j are not said not to start", (ending, texts) => {
  const problems = [{ reason: "ServersDoNotStart", isAfterReady: true, namespace: "default", fleet: "arena" }];
  const diagnosis = { problems, allocations: { causes: [], fleets: [] }, snapshot: { now: 0 } };
  expect(conditionsIn(diagnosis as never, [ended(ending)] as never).map(({ text }) => text)).toEqual(texts);
});

test("a drain is no failure to start, and calls that wait are not refused", () => {
  const problems = [{ reason: "ServersDoNotStart", message, namespace: "default", fleet: "arena" }];
  const allocations = { state: "Waiting", causes: [cause("Drain", "default/arena")], fleets: [fleet("arena")] };
  expect(conditionsIn({ problems, allocations } as unknown as Diagnosis, [])).toEqual([]);
});
