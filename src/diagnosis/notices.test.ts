import { expect, test } from "vitest";
import type { Diagnosis } from "./diagnose.ts";
import { conditionsIn } from "./notices.ts";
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

test("a drain is no failure to start, and calls that wait are not refused", () => {
  const problems = [{ reason: "ServersDoNotStart", message, namespace: "default", fleet: "arena" }];
  const allocations = { state: "Waiting", causes: [cause("Drain", "default/arena")], fleets: [fleet("arena")] };
  expect(conditionsIn({ problems, allocations } as unknown as Diagnosis, [])).toEqual([]);
});
