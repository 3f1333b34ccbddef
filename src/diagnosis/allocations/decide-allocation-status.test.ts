import { expect, test } from "vitest";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type AllocationDemand, expiryLabels, type RecentRequests } from "#api/allocation/coordination.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { Node } from "#api/core/node.ts";
import { timeText } from "#api/meta/time.ts";
import { bucketOf, targetOf } from "#rules/allocation/recent-requests.ts";
import { replacedServer } from "#rules/allocation/testing/replaced-server.ts";
import { drainPatch } from "#rules/fleet/draining.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { decideAllocationStatus } from "./decide-allocation-status.ts";
import type { Region } from "./decide-request-cause.ts";
import { type ClusterObjects, snapshotOf } from "./snapshot.ts";

const NOW = Date.UTC(2030, 0, 1, 12);
const select = (fleet: string, labels = {}) => [{ matchLabels: { "agones.dev/fleet": fleet, ...labels } }];

function recent(outcome: RecentRequests["outcome"], count: number, more: Partial<RecentRequests> = {}, agoMs = 0) {
  const { fleet = "arena" } = more;
  const selectors = outcome === "NoServer" ? select(fleet) : undefined;
  return {
    outcome,
    fleet,
    selectors,
    lastTime: timeText(NOW - agoMs),
    counts: { [bucketOf(NOW - agoMs)]: count },
    ...more,
  };
}

const demand = (spec: Partial<AllocationDemand["spec"]>, expiresAt = NOW + 1000) =>
  ({
    metadata: { namespace: "default", labels: expiryLabels(expiresAt) },
    spec: { requests: [], ...spec },
  }) as AllocationDemand;
const reports = (...groups: RecentRequests[]) => ({ demands: [demand({ recent: groups })] });

const node = (name: string, spec: Node["spec"] = {}) => ({ metadata: { name }, spec }) as Node;
const DRAINED: Node["spec"] = {
  unschedulable: true,
  taints: [{ key: "stadion.dev/maintenance", effect: "NoSchedule" }],
};
const UNREACHABLE: Node["spec"] = { taints: [{ key: "node.kubernetes.io/unreachable", effect: "NoExecute" }] };
const busy = (name: string, nodeName = "node-1"): GameServer => serverOf(name, { state: "Allocated", nodeName });

function set(name: string, replicas: number, allocatedReplicas: number, reason?: string): GameServerSet {
  const type =
    reason === "StartsFail" ? { type: "BackingOff", status: "True" } : { type: "Available", status: "False" };
  return {
    metadata: { name, namespace: "default", labels: { "agones.dev/fleet": "arena" } },
    spec: { replicas, template: templateOf("1") },
    status: { allocatedReplicas, conditions: reason ? [{ ...type, reason, message: `${name}-x1: it is so` }] : [] },
  } as unknown as GameServerSet;
}

const autoscaler = (maxReplicas: number, more: object = {}, status: object = {}) =>
  ({
    metadata: { name: "buffer", namespace: "default" },
    spec: { fleetName: "arena", policy: { type: "Buffer", buffer: { bufferSize: 1, maxReplicas } }, ...more },
    status,
  }) as FleetAutoscaler;

const released = (replicas: number): Fleet => ({
  ...fleetOf("arena", replicas),
  status: { rollout: { revision: 2, gameServerSet: "new", stableRevision: 1, stableGameServerSet: "old" } },
});

function drained(generationsLater: number): Fleet {
  const fleet = fleetOf("arena", 2);
  const { metadata } = drainPatch({ ...fleet, metadata: { generation: 4 } }) as { metadata: object };
  return { ...fleetOf("arena", 0), metadata: { ...fleet.metadata, ...metadata, generation: 5 + generationsLater } };
}

const DOWN: Region = { namespace: "default", cluster: "eu", region: "eu", state: "Down" };
const HERE: Region = { ...DOWN, cluster: "us", state: "Healthy", localNamespace: "default" };
type Scene = Partial<ClusterObjects> & { readonly regions?: readonly Region[] };

/** By default, a fleet whose two servers are in use has refused five requests. */
function decide({ regions = [], ...scene }: Scene) {
  const objects: ClusterObjects = {
    nodes: [node("node-1"), node("node-2")],
    fleets: [fleetOf("arena", 2)],
    servers: [busy("a"), busy("b")],
    ...{ sets: [], autoscalers: [], policies: [], healthReports: [] },
    ...reports(recent("NoServer", 5)),
    ...scene,
  };
  return decideAllocationStatus({ ...snapshotOf(objects, false, NOW), regions });
}

const lost = (name: string): GameServer => replacedServer(busy(name));

test.each<[string, Scene, string[]]>([
  ["the only server", { fleets: [fleetOf("arena", 1)], servers: [lost("a")] }, ["ReplacedServer"]],
  ["half of the servers", { servers: [lost("a"), busy("b")] }, ["ReplacedServer"]],
  [
    "less than half",
    { fleets: [fleetOf("arena", 3)], servers: [lost("a"), busy("b"), busy("c")] },
    ["EmptyBuffer", "ReplacedServer"],
  ],
  [
    "under an autoscaler at its maximum",
    { servers: [lost("a"), busy("b")], autoscalers: [autoscaler(2)] },
    ["ReplacedServer", "AutoscalerAtMaximum"],
  ],
  [
    "under an autoscaler that can add servers",
    { servers: [lost("a"), busy("b")], autoscalers: [autoscaler(9)] },
    ["EmptyBuffer", "ReplacedServer"],
  ],
  ["while a server starts", { servers: [lost("a")] }, ["EmptyBuffer"]],
  ["beside a Ready server", { servers: [lost("a"), serverOf("b")] }, ["EmptyBuffer"]],
  ["beyond the fleet's size", { servers: [lost("a"), busy("b"), busy("c")] }, ["EmptyBuffer"]],
])("the causes of refusals with a replaced server: %s", (_, scene, reasons) => {
  const { causes } = decide(scene);
  expect(causes.map(({ reason }) => reason)).toEqual(reasons);
  expect(causes[0]?.requests).toBe(5);
  for (const { reason, command } of causes)
    if (reason === "ReplacedServer") expect(command).toBe("delete gameserver a");
});

test("without refusals, a replaced server is a warning that leaves the state as it is", () => {
  expect(decide({ servers: [lost("a"), lost("b")], ...reports() })).toMatchObject({
    state: "Idle",
    causes: [{ reason: "ReplacedServer", fleets: [], message: expect.stringContaining("Servers a, b") }],
  });
});

const annotated = (name: string, bytes: number): GameServer => ({
  ...busy(name),
  metadata: { ...busy(name).metadata, annotations: { k: "x".repeat(bytes - 1) } },
});
const notFitting = (name: string) =>
  reports(recent("Failed", 5, { message: `the annotations of game server ${name} are full` }));
const FULL = { reason: "AnnotationsFull", command: "get gameserver a -o yaml" };

test.each<[string, number, Scene, object[]]>([
  ["requests that do not fit", 260_000, notFitting("a"), [{ ...FULL, requests: 5, ongoing: true }]],
  ["large requests", 100_000, notFitting("a"), [{ ...FULL, requests: 5 }]],
  [
    "a server of another cluster",
    1,
    notFitting("far"),
    [{ reason: "AnnotationsFull", advice: expect.not.stringContaining("To see") }],
  ],
  ["requests that skip a server at 90%", 235_930, {}, [{ reason: "EmptyBuffer" }, { ...FULL, requests: 0 }]],
  ["a server below 90%", 235_929, {}, [{ reason: "EmptyBuffer" }]],
  ["a fleet that serves every request", 260_000, reports(recent("Served", 5)), []],
])("full annotations, with %s", (_, bytes, scene, causes) => {
  expect(decide({ servers: [annotated("a", bytes), busy("b")], ...scene }).causes).toMatchObject(causes);
});

test.each([
  ["ReplacedServer", lost("a"), recent("NoServer", 5, {}, 90_000)],
  [
    "AnnotationsFull",
    annotated("a", 260_000),
    recent("Failed", 5, { message: "the annotations of game server a are full" }, 90_000),
  ],
])("a fleet that serves again after %s is not at risk", (reason, server, refusals) => {
  const status = decide({ servers: [server, busy("b")], ...reports(refusals, recent("Served", 9)) });
  expect(status).toMatchObject({ state: "Serving", causes: [{ reason, ongoing: false }] });
});

const growing = (reason: string) => ({ fleets: [fleetOf("arena", 4)], sets: [set("only", 4, 2, reason)] });
const WITH_READY = { servers: [busy("a"), serverOf("b")] };
const ANYWHERE = reports(recent("NoServer", 5, { multiCluster: true }));

test.each<[string, string, string | undefined, Scene]>([
  [
    "an undo that removed a parameter",
    "NoMatchingServer",
    "rollout history arena",
    {
      servers: [
        { ...busy("a"), spec: { ...busy("a").spec, launch: { parameters: [{ name: "MAP" }] } } },
        serverOf("b"),
      ],
    },
  ],
  ["a full fleet", "EmptyBuffer", "scale fleet arena --replicas 4", {}],
  ["a small buffer", "EmptyBuffer", "scale fleetautoscaler buffer --buffer-size 2", { autoscalers: [autoscaler(9)] }],
  [
    "a fleet at rest",
    "EmptyBuffer",
    "describe fleetautoscaler buffer",
    { fleets: [fleetOf("arena", 0)], servers: [], autoscalers: [autoscaler(9, { behavior: { scaleToZero: true } })] },
  ],
  [
    "a maximum, before the next sync",
    "AutoscalerAtMaximum",
    "scale fleetautoscaler buffer --max-replicas 4",
    { autoscalers: [autoscaler(2)] },
  ],
  [
    "a failing webhook",
    "AutoscalerFailing",
    "describe fleetautoscaler buffer",
    { autoscalers: [autoscaler(9, {}, { conditions: [{ type: "AbleToScale", status: "False", message: "no" }] })] },
  ],
  [
    "full nodes under an autoscaler at its maximum",
    "NoNode",
    "describe nodes",
    { ...growing("ServersUnschedulable"), autoscalers: [autoscaler(4)] },
  ],
  [
    "full nodes beside a cordoned one",
    "NoNode",
    "describe nodes",
    { ...growing("ServersUnschedulable"), nodes: [node("node-1"), node("node-2", { unschedulable: true })] },
  ],
  [
    "Ready servers on a dead node",
    "NoNode",
    "get nodes",
    { ...WITH_READY, nodes: [node("node-1", UNREACHABLE), node("node-2", DRAINED), node("node-3")] },
  ],
  [
    "evictable servers on a node that is being removed",
    "Drain",
    "get nodes",
    {
      ...WITH_READY,
      servers: WITH_READY.servers.map((each) => ({
        ...each,
        status: { ...each.status, eviction: { safe: "Always" } },
      })),
      nodes: [
        node("node-1", { taints: [{ key: "ToBeDeletedByClusterAutoscaler", effect: "NoSchedule" }] }),
        node("node-2"),
      ],
    },
  ],
  ["a quota", "CreationRefused", "describe fleet arena", growing("CreationRefused")],
  [
    "Ready servers on a drained node",
    "Drain",
    "drain node-1 --undo",
    { ...WITH_READY, nodes: [node("node-0", DRAINED), node("node-1", DRAINED), node("node-2")] },
  ],
  [
    "a cordon that leaves no room",
    "Drain",
    "drain node-1 --undo",
    { ...growing("ServersUnschedulable"), nodes: [node("node-1", { unschedulable: true }), node("node-2")] },
  ],
  [
    "drained game nodes beside a system node",
    "Drain",
    "drain node-1 --undo",
    {
      fleets: [fleetOf("arena", 2)],
      sets: [set("only", 2, 0, "ServersUnschedulable")],
      servers: [],
      nodes: [node("node-1", DRAINED), node("system", { taints: [{ key: "system", effect: "NoExecute" }] })],
    },
  ],
  [
    "a full fleet beside a drained node",
    "EmptyBuffer",
    "scale fleet arena --replicas 4",
    { nodes: [node("node-1"), node("node-2", DRAINED)] },
  ],
  ["an unfinished deletion", "Drain", "delete fleet arena --drain", { fleets: [drained(0)] }],
  ["a deletion that was undone", "EmptyBuffer", "scale fleet arena --replicas 4", { fleets: [drained(2)] }],
  ["a first build that crashes", "BrokenBuild", "why arena", growing("StartsFail")],
  [
    "a missing image in a release",
    "BrokenBuild",
    "rollout undo arena",
    { fleets: [released(4)], sets: [set("old", 2, 2), set("new", 2, 0, "ContainersWaiting")] },
  ],
  [
    "a blocked release whose fallback starts servers",
    "EmptyBuffer",
    "scale fleet arena --replicas 4",
    { fleets: [released(3)], sets: [set("old", 3, 2), set("new", 1, 0, "StartsFail")] },
  ],
  [
    "a blocked release in a full fleet",
    "EmptyBuffer",
    "scale fleet arena --replicas 4",
    { fleets: [released(2)], sets: [set("old", 2, 2), set("new", 1, 0, "StartsFail")] },
  ],
  ["overload beside Ready servers", "Overload", undefined, { ...WITH_READY, ...reports(recent("Overloaded", 5)) }],
  ["overload of shared servers that are all Allocated", "Overload", undefined, reports(recent("Overloaded", 5))],
  ["a fleet whose servers are all still starting", "EmptyBuffer", "why arena", { servers: [] }],
  [
    "retries for an empty fleet",
    "EmptyBuffer",
    "scale fleet arena --replicas 4",
    reports(recent("Overloaded", 4), recent("NoServer", 1)),
  ],
  ["a region that is down", "RegionDown", "get clusters", { ...ANYWHERE, regions: [DOWN, HERE] }],
  [
    "empty regions",
    "RegionsEmpty",
    "get clusters",
    { ...ANYWHERE, fleets: [], servers: [], regions: [{ ...DOWN, state: "Healthy" }] },
  ],
  ["a misspelled fleet", "NoMatchingServer", "get fleets", reports(recent("NoServer", 5, { fleet: "arenna" }))],
  [
    "a misspelled namespace",
    "NoMatchingServer",
    "get fleets -A",
    reports(recent("NoServer", 5, { namespace: "gamez" })),
  ],
  [
    "a label that no server has",
    "NoMatchingServer",
    "allocate -f REQUEST.yaml --dry-run",
    reports(recent("NoServer", 5, { selectors: select("arena", { mode: "duel" }) })),
  ],
  [
    "an SDK label that no Ready server has",
    "NoMatchingServer",
    "allocate -f REQUEST.yaml --dry-run",
    {
      ...WITH_READY,
      ...reports(recent("NoServer", 5, { selectors: select("arena", { "agones.dev/sdk-open": "yes" }) })),
    },
  ],
  [
    "a request for any server",
    "EmptyBuffer",
    "scale fleet arena --replicas 4",
    {
      fleets: [fleetOf("a-spare", 0), fleetOf("arena", 2)],
      ...reports(recent("NoServer", 5, { fleet: undefined, selectors: [{}] })),
    },
  ],
  [
    "invalid requests",
    "RequestsFail",
    undefined,
    reports(recent("Failed", 5, { message: "spec.waitSeconds: too long" })),
  ],
])("%s is %s", (_, reason, command, scene) => {
  const { state, refused, causes } = decide(scene);
  expect({ state, refused, causes: causes.map((each) => [each.reason, each.command, each.requests]) }).toEqual({
    state: "Refusing",
    refused: 5,
    causes: [[reason, command, 5]],
  });
});

test.each<[string, string, readonly string[], Scene]>([
  ["no requests for a full fleet", "Idle", [], { demands: [] }],
  ["unreadable reports", "Unknown", [], { demands: undefined }],
  ["requests older than five minutes", "Idle", [], reports(recent("NoServer", 5, {}, 330_000))],
  ["lobby probes without room", "Serving", [], reports(recent("NoRoom", 50), recent("Served", 1))],
  [
    "a latency limit that rules out every region, one of which is down",
    "Refusing",
    ["RegionsTooFar", "RegionDown"],
    { ...reports(recent("TooFar", 5, { multiCluster: true })), regions: [DOWN, HERE] },
  ],
  [
    "a region that others cover for",
    "Serving",
    ["RegionDown"],
    { ...reports(recent("Forwarded", 1)), regions: [DOWN] },
  ],
  [
    "a shortage that is over",
    "Serving",
    ["earlier EmptyBuffer"],
    reports(recent("NoServer", 5, {}, 60_000), recent("Served", 1)),
  ],
  [
    "no call since a shortage",
    "Idle",
    ["earlier EmptyBuffer"],
    { ...WITH_READY, ...reports(recent("NoServer", 5, {}, 60_000)) },
  ],
  [
    "an old refusal by a fleet that is still empty",
    "Refusing",
    ["EmptyBuffer"],
    reports(recent("NoServer", 5, {}, 60_000)),
  ],
  ["a drain before any request", "AtRisk", ["Drain"], { ...WITH_READY, demands: [], nodes: [node("node-1", DRAINED)] }],
  [
    "waiting requests",
    "Waiting",
    ["EmptyBuffer"],
    { demands: [demand({ requests: [{ count: 3, selectors: select("arena") }] })] },
  ],
  [
    "the waiting requests of a dead replica",
    "Idle",
    [],
    { demands: [demand({ requests: [{ count: 3, selectors: select("arena") }] }, NOW)] },
  ],
])("with %s, the state is %s", (_, state, causes, scene) => {
  const status = decide(scene);
  expect([status.state, status.causes.map(({ reason, ongoing }) => (ongoing ? reason : `earlier ${reason}`))]).toEqual([
    state,
    causes,
  ]);
});

test("a drain is one cause for all fleets, ahead of a smaller one, and replicas add up", () => {
  const status = decide({
    nodes: [node("node-1", DRAINED)],
    fleets: [fleetOf("arena", 1), fleetOf("duel", 0)],
    servers: [serverOf("a")],
    demands: [
      demand({ recent: [recent("NoServer", 2), recent("Served", 7), recent("NoServer", 1, { fleet: "nope" })] }),
      demand({ recent: [recent("NoServer", 3), recent("Forwarded", 1)] }),
    ],
  });
  expect(status).toMatchObject({
    served: 8,
    forwarded: 1,
    refused: 6,
    causes: [
      { reason: "Drain", requests: 5, fleets: ["default/arena", "default/duel"] },
      { reason: "NoMatchingServer" },
    ],
    fleets: [
      { name: "arena", allocatable: 0, served: 8, refused: 5, cause: "Drain" },
      { name: "nope", exists: false, refused: 1 },
      { name: "duel", cause: "Drain" },
    ],
  });
});

test("a multi-cluster request counts for the fleet in the namespace that its policy names", () => {
  const { causes, fleets } = decide({
    ...reports(recent("NoServer", 5, { namespace: "front", multiCluster: true })),
    regions: [{ ...HERE, namespace: "front" }],
  });
  expect([causes, fleets]).toMatchObject([[{ reason: "EmptyBuffer" }], [{ namespace: "default", refused: 5 }]]);
});

test.each([
  [["arena"], "arena"],
  [["arena", "duel"], undefined],
])("a request that lists the fleets %j is reported for %s", (values, fleet) => {
  const matchExpressions = [{ key: "agones.dev/fleet", operator: "In", values }];
  expect(targetOf({ selectors: [{ matchExpressions }] }).fleet).toBe(fleet);
});

test("a party that fits on no server is not blamed on the buffer", () => {
  const lists = { players: { addValues: ["ana", "bo", "cy"], holdSeconds: 30 } };
  const { causes } = decide({
    servers: [serverOf("a", { lists: { players: { capacity: 2n, values: [] } } })],
    ...reports(recent("NoServer", 1, targetOf({ selectors: select("arena"), lists }))),
  });
  expect(causes).toMatchObject([
    { reason: "NoMatchingServer", message: expect.stringContaining("players with 3 free") },
  ]);
});

test.each([
  ["has", { players: { capacity: 2n, values: [] } }, "EmptyBuffer"],
  ["lacks", {}, "NoMatchingServer"],
])("a party that sets the capacity of a list that the fleet %s", (_, ofServer, reason) => {
  const lists = { players: { addValues: ["ana", "bo", "cy"], holdSeconds: 30, capacity: 4n } };
  const { causes } = decide({
    servers: [serverOf("a", { lists: ofServer })],
    ...reports(recent("NoServer", 1, targetOf({ selectors: select("arena"), lists }))),
  });
  expect(causes).toMatchObject([{ reason }]);
});

test("an empty fleet's cause says that the other regions had no server either", () => {
  const scene = { fleets: [fleetOf("arena", 0)], servers: [], regions: [HERE, { ...DOWN, state: "Healthy" as const }] };
  const messageFor = (more: Partial<RecentRequests>) =>
    decide({ ...scene, ...reports(recent("NoServer", 5, more)) }).causes[0]?.message;
  expect(messageFor({ multiCluster: true })).toMatch(/scaled to zero.*No other cluster/);
  expect(messageFor({})).not.toMatch(/other cluster/);
});

test.each([
  [10_000, "NoMatchingServer"],
  [30_000, "EmptyBuffer"],
  [-10_000, "EmptyBuffer"],
])("refusals of 20 s ago, for a fleet that is %i ms old, have the cause %s", (ageMs, reason) => {
  const fleet = fleetOf("arena", 2);
  const fleets = [{ ...fleet, metadata: { ...fleet.metadata, creationTimestamp: timeText(NOW - ageMs) } }];
  expect(decide({ ...WITH_READY, fleets, ...reports(recent("NoServer", 5, {}, 20_000)) }).causes).toMatchObject([
    { reason },
  ]);
});

function world(replicas: number): Fleet {
  const fleet = fleetOf("arena", replicas);
  return { ...fleet, spec: { ...fleet.spec, strategy: { type: "Recreate" } } };
}
const SHOW = "get gameservers -l agones.dev/fleet=arena";

test.for<[string, Scene, string]>([
  ["in use", { servers: [busy("a")] }, SHOW],
  ["Ready again", { servers: [serverOf("a")] }, SHOW],
  ["starting", { servers: [] }, "why arena"],
  ["at its autoscaler's maximum", { servers: [busy("a")], autoscalers: [autoscaler(1)] }, SHOW],
  ["Ready again under an autoscaler", { servers: [serverOf("a")], autoscalers: [autoscaler(1)] }, SHOW],
  ["scaled to zero during its match", { fleets: [world(0)], servers: [busy("a")] }, SHOW],
  ["scaled to zero", { fleets: [world(0)], servers: [] }, "scale fleet arena --replicas 1"],
])("a fleet with one world that is %s is not advised to run a second server", ([, scene, command]) => {
  expect(decide({ fleets: [world(1)], ...scene }).causes.map((cause) => cause.command)).toEqual([command]);
});

test.each([
  ["are starting", [busy("a"), busy("b")]],
  ["are Ready", [busy("a"), busy("b"), serverOf("c"), serverOf("d")]],
  ["are idle, and a match has ended", [busy("a"), serverOf("b"), serverOf("c"), serverOf("d")]],
])("a fleet that has grown as advised is not advised to grow again when the new servers %s", (_, servers) => {
  expect(decide({}).causes[0]?.command).toBe("scale fleet arena --replicas 4");
  const { causes } = decide({ fleets: [fleetOf("arena", 4)], servers });
  expect(causes.map(({ reason, command }) => [reason, command])).toEqual([["EmptyBuffer", undefined]]);
});

test("other full fleets are advised to grow", () => {
  expect(decide({ fleets: [world(2)] }).causes[0]?.command).toBe("scale fleet arena --replicas 4");
  expect(decide({ fleets: [fleetOf("arena", 1)], servers: [busy("a")] }).causes[0]?.command).toBe(
    "scale fleet arena --replicas 2",
  );
});

test.for([
  ["Blocked", "why arena"],
  ["Stable", "rollout undo arena"],
] as const)("after a %s revision and one that never became Ready, the advice is %s", ([outcome, command]) => {
  const rollout = { revision: 3, gameServerSet: "new", earlierRevisions: [{ revision: 1, outcome }, { revision: 2 }] };
  const scene = { fleets: [{ ...world(1), status: { rollout } }], servers: [], sets: [set("new", 1, 0, "StartsFail")] };
  expect(decide(scene).causes[0]?.command).toBe(command);
});

test("after an undo, the restored revision is no reason to advise another", () => {
  const earlierRevisions = [{ revision: 1, outcome: "Stable" } as const, { revision: 2, outcome: "Undone" } as const];
  const rollout = { revision: 3, restoredRevision: 1, gameServerSet: "new", earlierRevisions };
  const scene = { fleets: [{ ...world(1), status: { rollout } }], servers: [], sets: [set("new", 1, 0, "StartsFail")] };
  expect(decide(scene).causes[0]?.command).toBe("why arena");
});
