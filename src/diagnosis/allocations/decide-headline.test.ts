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

const ofSet = (failed: number, total: number, set: [failed: number, total: number]) => ({
  recentMatches: { failed, total, set: { failed: set[0], total: set[1] } },
});
const OLD = { gameServerSetName: "old", revision: 1 };
const both = (...scenes: ReturnType<typeof crashes>[]) => ({ records: scenes.flatMap(({ records }) => records) });
const served = (count: number, ...others: RecentRequests[]) => reports({ recent: [calls("Served", count), ...others] });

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

const OOM = { reason: "OutOfMemory" } as const;

test.each<[string, string, ReturnType<typeof crashes>[]]>([
  [
    "a failure that is older than five minutes",
    "3 of 3 crashed",
    [
      crashes(1, ofSet(1, 1, [1, 1]), 310_000),
      crashes(2, ofSet(3, 3, [3, 3]), 99_000),
      crashes(1, ofSet(4, 4, [4, 4]), 60_000),
    ],
  ],
  [
    "an older failure with another reason",
    "1 of 1 ran out of memory",
    [crashes(1, ofSet(1, 1, [1, 1]), 310_000), crashes(1, { ...OOM, ...ofSet(2, 2, [2, 2]) }, 60_000)],
  ],
  [
    "a failure that was already too old for the counts",
    "40 of 50 failed",
    [crashes(5, of(5, 5), 400_000), crashes(10, ofSet(40, 50, [40, 50]))],
  ],
  ["a failure without a record", "2 of 2 failed", [crashes(1, { ...OOM, ...ofSet(2, 2, [2, 2]) })]],
  [
    "failures within one second",
    "4 of 9 crashed",
    [1, 2, 3, 4].map((failed) => crashes(1, ofSet(failed, 5 + failed, [failed, 5 + failed]))),
  ],
  [
    "a new leader, which counts from zero",
    "6 of 6 crashed",
    [crashes(3, ofSet(3, 3, [3, 3]), 9000), crashes(3, ofSet(3, 3, [3, 3]))],
  ],
])("after %s, the headline says %s", (_, counts, scenes) => {
  const { summary, causes, failedMatches } = decide({ ...both(...scenes), demands: [] });
  const failed = Number.parseInt(counts, 10);
  expect(summary).toContain(`: ${counts} in the last 5 minutes`);
  expect([failedMatches, causes[0]?.matches]).toEqual([failed, failed]);
});

test("a failing canary in a large fleet is the headline, although the stable revision had a crash too", () => {
  const scene = both(crashes(5, ofSet(6, 2000, [5, 6])), crashes(1, { ...OLD, ...ofSet(1, 2000, [1, 1994]) }, 9000));
  expect(decide(scene)).toMatchObject({
    state: "Failing",
    summary: "Some matches are failing in fleet arena: 5 of 6 on revision 2 crashed in the last 5 minutes.",
    failedMatches: 6,
    causes: [{ command: "rollout undo arena", matches: 5 }],
  });
});

test.each<Partial<Ending>>([{ reason: "LoadTimeout" }, { reason: "LaunchFailed" }, { parameters: ["MAP"] }])(
  "the servers that one call tried are counted as attempts, after %j",
  (ending) => {
    const scene = crashes(3, { ...ending, ...of(3, 4) });
    expect(decide(scene)).toMatchObject({
      summary: expect.stringContaining(": 3 of 4 attempts "),
      failedMatches: 3,
      causes: [{ message: expect.stringContaining("3 of 4 attempts"), matches: 3 }],
    });
    expect(decide({ ...scene, fleets: [released(3, "old")] }).summary).toContain(
      "3 attempts at a match failed earlier",
    );
  },
);

test.each([
  [undefined, true],
  [{ when: "Allocated" }, false],
  [{ readyOnPort: "default" }, false],
] as const)("with the launch %j, the advice after a failed load names SetAnnotation: %s", (launch, isNamed) => {
  const fleet = released(2, "new");
  const { template } = fleet.spec;
  const fleets = [{ ...fleet, spec: { ...fleet.spec, template: { ...template, spec: { ...template.spec, launch } } } }];
  const refused = reports({ recent: [calls("Failed", 5, { reason: "LOAD_TIMEOUT", message: "no server loaded" })] });
  for (const scene of [crashes(9, { reason: "LoadTimeout" }), refused]) {
    const [cause] = decide({ ...scene, fleets }).causes;
    expect([cause?.reason, cause?.advice.includes("SetAnnotation")]).toEqual(["LoadTimeout", isNamed]);
  }
});

const withRollout = (rollout: object) => ({
  fleets: [{ ...fleetOf("arena", 1), status: { rollout: { revision: 2, gameServerSet: "new", ...rollout } } }],
});

test.each<[string, string, Partial<ClusterObjects>]>([
  ["one of which ran the last revision", "rollout undo", both(crashes(9), crashes(1, OLD))],
  ["whose records name no revision", "rollout undo", crashes(9, { revision: undefined })],
  ["that were not confirmed", "why", crashes(9, { reason: "ClaimTimeout" })],
  ["that did not load", "rollout undo", crashes(9, { reason: "LoadTimeout" })],
  [
    "after a revision that was never stable",
    "why",
    { ...crashes(9), ...withRollout({ earlierRevisions: [{ revision: 1 }] }) },
  ],
  ["after a release of 0.2.0", "rollout undo", { ...crashes(9), ...withRollout({ stableRevision: 2 }) }],
  ["of the first revision", "why", { ...crashes(9), ...withRollout({ revision: 1 }) }],
  ["of the last revision", "why", both(crashes(1), crashes(9, OLD))],
  [
    "with only a broken revision before",
    "why",
    { ...crashes(9), ...withRollout({ earlierRevisions: [{ revision: 1, outcome: "Blocked" }] }) },
  ],
])("for failed matches %s, the command is %s", (_, command, scene) => {
  expect(decide(scene).causes[0]?.command).toBe(`${command} arena`);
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
  ["one crash on a canary", "Serving", "", crashes(1, ofSet(1, 2000, [1, 1]))],
  [
    "a canary whose few matches all crash, minutes apart",
    "Failing",
    "MatchesFail",
    {
      ...crashes(1, ofSet(1, 2000, [1, 1]), 150_000),
      ...withRollout({ canary: { step: 0 }, matches: { completed: 0, failed: 3, failing: true } }),
    },
  ],
  ["a lost node under a canary", "Serving", "", crashes(4, { reason: "NodeLost", ...ofSet(4, 2000, [4, 6]) })],
  [
    "an undone build, and one crash of the restored one",
    "Serving",
    "earlier MatchesFail",
    {
      ...both(crashes(9, ofSet(9, 60, [9, 9]), 9000), crashes(1, { ...OLD, ...ofSet(10, 60, [1, 51]) })),
      fleets: [released(3, "old")],
    },
  ],
  ["one refusal in a thousand, just now", "Serving", "earlier EmptyBuffer", served(1000, calls("NoServer", 1))],
  [
    "one refusal in a thousand, by a fleet that is still empty",
    "Serving",
    "earlier EmptyBuffer",
    { servers: [], ...reports({ recent: [calls("Served", 1000, {}, 90_000), calls("NoServer", 1)] }) },
  ],
  [
    "one call in a thousand that goes on elsewhere",
    "Serving",
    "earlier EmptyBuffer",
    served(1000, calls("NoServer", 1, { passedOn: true })),
  ],
  [
    "one refusal among many calls after an outage",
    "Serving",
    "earlier EmptyBuffer",
    served(1000, { ...calls("NoServer", 1), counts: { [bucketOf(NOW)]: 1, [bucketOf(NOW - 200_000)]: 900 } }),
  ],
  [
    "a few invalid requests among many",
    "Serving",
    "earlier RequestsFail",
    served(1000, calls("Failed", 4, { fleet: undefined })),
  ],
  ["a quiet cluster whose only call fails", "Refusing", "EmptyBuffer", reports({ recent: [calls("NoServer", 1)] })],
  [
    "a small fleet whose calls all fail",
    "Refusing",
    "NoMatchingServer",
    served(1000, calls("NoServer", 3, { fleet: "duel" })),
  ],
  [
    "a world that takes no players",
    "Refusing",
    "WorldUnavailable",
    reports({ recent: [calls("Failed", 3, { reason: "WORLD_UNAVAILABLE" })] }),
  ],
  [
    "a game that never loads",
    "Failing",
    "LoadTimeout",
    {
      ...crashes(3, { reason: "LoadTimeout" }),
      ...reports({ recent: [calls("Failed", 1, { reason: "LOAD_TIMEOUT" })] }),
    },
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

test("searches that lacked a private value are a warning that names the parameter, and are no calls", () => {
  const otherRecent = [calls("NoRoom", 2, { privateParameter: "LOBBY_KEY" })];
  const cause = { reason: "PrivateValueMissing", message: expect.stringContaining("LOBBY_KEY"), fleets: [] };
  const status = decide(reports({ recent: [calls("Served", 8)], otherRecent }));
  expect(status).toMatchObject({ state: "Serving", served: 8, noRoom: 0, causes: [cause] });
});
