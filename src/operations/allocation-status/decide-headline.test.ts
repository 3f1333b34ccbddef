import { expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { type AllocationDemand, expiryLabels, type RecentRequests } from "#api/allocation/coordination.ts";
import type { Ending, GameServerRecord } from "#api/endings/record.ts";
import { timeText } from "#api/meta/time.ts";
import { bucketOf, targetOf } from "#rules/allocation/recent-requests.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { decideAllocationStatus } from "./decide-allocation-status.ts";
import { type ClusterObjects, snapshotOf } from "./snapshot.ts";

const NOW = Date.UTC(2030, 0, 1, 12);

const calls = (outcome: RecentRequests["outcome"], count: number, more = {}, agoMs = 0): RecentRequests => ({
  outcome,
  fleet: "arena",
  lastTime: timeText(NOW - agoMs),
  counts: { [bucketOf(NOW - agoMs)]: count },
  ...more,
});

const reports = (spec: Partial<AllocationDemand["spec"]>, expiresAt = NOW + 1000) => ({
  demands: [
    { metadata: { namespace: "default", labels: expiryLabels(expiresAt) }, spec: { requests: [], ...spec } },
  ] as AllocationDemand[],
});

const crashes = (count: number, more: Partial<Ending> = {}, agoMs = 0) => ({
  records: Array.from({ length: count }, () => ({
    metadata: { namespace: "default" },
    spec: {
      ...{ fleetName: "arena", gameServerSetName: "new", revision: 2, reason: "Crashed", inMatch: true },
      ...{ endedAt: timeText(NOW - agoMs), output: "loading\nfatal: no spawn point\n", ...more },
    },
  })) as GameServerRecord[],
});
const of = (failed: number, total: number) => ({ recentMatches: { failed, total } });

const released = (revision: number, gameServerSet: string): Fleet => ({
  ...fleetOf("arena", 1),
  status: { rollout: { revision, gameServerSet, earlierRevisions: [{ revision: 1, outcome: "Stable" }] } },
});

/** By default, revision 2 has a Ready server and has served 13 calls. */
function decide(scene: Partial<ClusterObjects>) {
  const objects = {
    ...{ nodes: [], sets: [], autoscalers: [], policies: [], healthReports: [] },
    ...{ fleets: [released(2, "new")], servers: [serverOf("a")], ...reports({ recent: [calls("Served", 13)] }) },
  };
  return decideAllocationStatus(snapshotOf({ ...objects, ...scene }, false, NOW));
}

test("matches that crash on a new build are the headline, with the game's last line and the undo", () => {
  expect(decide(crashes(12, of(12, 13)))).toMatchObject({
    state: "Failing",
    summary: "Matches are failing in fleet arena: 12 of 13 crashed in the last 5 minutes, all on revision 2.",
    causes: [{ message: expect.stringContaining("fatal: no spawn point"), command: "rollout undo arena", matches: 12 }],
  });
});

const UNKNOWN = calls("Failed", 5000, { rejected: "UnknownCaller", fleet: undefined });
const EXPIRING = { expiring: [{ kind: "Token" as const, name: "lobby", expiresAt: timeText(NOW + 86_400_000) }] };

test.each<[string, string, string, Partial<ClusterObjects>]>([
  ["one crash in a thousand", "Serving", "", crashes(1, of(1, 1000))],
  ["a first match that crashed, and many since", "Serving", "", crashes(1, of(1, 1))],
  ["a first match that crashed, and none since", "Failing", "MatchesFail", { ...crashes(1, of(1, 1)), demands: [] }],
  ["fifty crashes in fifty thousand", "Serving", "", crashes(50, of(50, 50_000))],
  ["more crashes than records", "Failing", "MatchesFail", crashes(10, of(4000, 5000))],
  ["the records of an earlier version", "Failing", "MatchesFail", crashes(12)],
  ["crashes outside matches", "Serving", "", crashes(12, { inMatch: false })],
  ["matches that reached their time limit", "Serving", "", crashes(12, { reason: "MaxAllocatedSeconds" })],
  ["a game that ends its matches by exiting with 0", "Serving", "", crashes(12, { exitCode: 0 })],
  ["a reason of a later version", "Serving", "", crashes(12, { reason: "Other" as never })],
  ["a lost node", "Failing", "MatchesDisrupted", crashes(12, { reason: "NodeLost" })],
  ["crashes that have stopped", "Serving", "earlier MatchesFail", crashes(12, {}, 150_000)],
  ["crashes, and no match since", "Failing", "MatchesFail", { ...crashes(12, {}, 150_000), demands: [] }],
  ["crashes of an undone build", "Serving", "earlier MatchesFail", { ...crashes(12), fleets: [released(3, "old")] }],
  [
    "one refusal in a thousand, and no call since",
    "Serving",
    "earlier EmptyBuffer",
    reports({ recent: [calls("Served", 999, {}, 50_000), calls("NoServer", 1, {}, 40_000)] }),
  ],
  ["a scanner", "Serving", "UnknownCallers", reports({ recent: [calls("Served", 1), UNKNOWN] })],
  ["only unknown callers", "AtRisk", "UnknownCallers", reports({ recent: [UNKNOWN] })],
  ["a token that expires", "Idle", "CredentialsExpiring", reports(EXPIRING)],
  ["the expiry report of a dead replica", "Idle", "", reports(EXPIRING, NOW)],
  [
    "calls that go on elsewhere",
    "AtRisk",
    "EmptyBuffer",
    reports({ recent: [calls("NoServer", 3, { passedOn: true })] }),
  ],
  [
    "overload that another replica made up for",
    "Serving",
    "",
    reports({ recent: [calls("Overloaded", 3), calls("Overloaded", 3, { retried: true }), calls("Served", 3)] }),
  ],
])("with %s, the state is %s", (_, state, causes, scene) => {
  const status = decide(scene);
  const reasons = status.causes.map(({ reason, ongoing }) => (ongoing ? reason : `earlier ${reason}`));
  expect([status.state, reasons.join()]).toEqual([state, causes]);
});

test("the headline leads with the present state", () => {
  const recent = [calls("Failed", 1, { message: "invalid" }, 97_000), calls("Served", 8)];
  expect(decide(reports({ recent })).summary).toMatch(/^Players are getting matches: 8 calls .* 97 s ago/);
  const outage = [calls("Served", 1000, {}, 60_000), calls("Failed", 20, { rejected: "KnownCaller" })];
  expect(decide(reports({ recent: outage })).summary).toMatch(/^Players are not getting matches/);
});

test("Ready servers whose lists are still full are named, and are the cause once no other is left", () => {
  const servers = [serverOf("stale", { lists: { players: { capacity: 2n, values: ["ana", "bo"] } } })];
  const cause = { reason: "ListsFull", message: expect.stringContaining("stale") };
  expect(decide({ servers })).toMatchObject({ state: "Serving", causes: [{ ...cause, fleets: [] }] });
  const selectors = [{ matchLabels: { "agones.dev/fleet": "arena" } }];
  const party = targetOf({ selectors, lists: { players: { addValues: ["cy"], holdSeconds: 30 } } });
  const { spec, ...fleet } = fleetOf("arena", 1);
  const template = { spec: { ...spec.template.spec, lists: { players: { capacity: 2n } } } };
  const fleets = [{ ...fleet, spec: { ...spec, template } }];
  const status = decide({ fleets, servers, ...reports({ recent: [calls("NoServer", 2, party)] }) });
  expect(status).toMatchObject({ state: "Refusing", causes: [{ ...cause, requests: 2 }] });
});
