/** A Counter policy while some servers should get no more players. New servers have 10 slots, and the buffer is 15. */
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { CapacityPolicy } from "#api/autoscaling/policy.ts";
import { ELIGIBILITY, type Eligibility } from "#rules/gameserver/eligibility.ts";
import { withMatchId, withWorld } from "#rules/match/testing/world-fixture.ts";
import { buildSet, IN_SET } from "../testing/fixtures.ts";
import { decideCapacity } from "./decide-capacity.ts";
import type { Size } from "./decide-size.ts";
import { type Filled, oneByOne, viewOf } from "./testing/fleet-view-fixture.ts";

interface Situation {
  /** The first belongs to the other set, and is on its own node. */
  readonly servers?: readonly Filled[];
  /** The other set. By default it has an older template, and is scaled to zero. */
  readonly set?: { readonly wants?: number; readonly has?: number; readonly slots?: number };
  /** Of the servers on that node. */
  readonly eligibility?: Eligibility;
  /** How many servers are there, instead of only the first. */
  readonly onNode?: number;
  readonly policy?: Partial<CapacityPolicy>;
}

const match: Filled = [2, 10, "Allocated"];
/** A set with the fleet's template. */
const current = { wants: 0, slots: 10 };

function decide({
  servers = [match, [0, 10]],
  set = {},
  eligibility = ELIGIBILITY.normal,
  onNode = 1,
  policy,
}: Situation): Size {
  const { wants = 0, has = 1, slots = 20 } = set;
  const view = viewOf("counter", [0, 10], servers);
  const { template } = viewOf("counter", [0, slots], []).fleet.spec;
  const own = ({ metadata, status, ...server }: GameServer): GameServer => ({
    ...server,
    metadata: { ...metadata, ...IN_SET },
    status: { ...status, nodeName: "node-2" },
  });
  const placed = view.servers().map((server, index) => (index < onNode ? own(server) : server));
  return decideCapacity(
    "counter",
    { key: "key", bufferSize: 15, maxCapacity: 1000n, ...policy },
    {
      fleet: view.fleet,
      sets: [buildSet("set", wants, { replicas: has, allocatedReplicas: has }, { spec: { template } })],
      ...oneByOne(placed),
      nodes: new Map([...view.nodes, ["node-2", { ready: 0, allocated: 1, avoided: true }]]),
      eligibilityOf: ({ status }) => (status?.nodeName === "node-2" ? eligibility : ELIGIBILITY.normal),
    },
  );
}

test.each<[string, Situation, number]>([
  ["count in a current set", { set: current }, 2],
  ["count if the outdated set is empty", { set: { has: 0 } }, 2],
  ["count while the outdated set keeps the server", { set: { wants: 1 } }, 2],
  ["do not count once the outdated set is scaled down", {}, 3],
  ["do not count on a last resort", { set: current, eligibility: ELIGIBILITY.expiring }, 3],
  ["do not count on a server that is never allocated", { set: { wants: 1 }, eligibility: ELIGIBILITY.deleting }, 3],
])("a match's free slots %s", (_, situation, replicas) => {
  expect(decide(situation)).toEqual({ replicas });
});

test("the free slots of a named world are no buffer", () => {
  const view = viewOf("list", [0, 10], [match, match]);
  const worlds = view.servers().map((server, at) => withWorld(server, `world-${at}`));
  const policy = { key: "key", bufferSize: 15, maxCapacity: 1000n };
  expect(decideCapacity("list", policy, view)).toEqual({ replicas: 2 });
  expect(decideCapacity("list", policy, { ...view, ...oneByOne(worlds) })).toEqual({ replicas: 4 });
});

test.each([
  [false, 2],
  [true, 4],
])("the free slots of a match are a buffer unless it is replaced: %s", (replaced, replicas) => {
  const view = viewOf("list", [0, 10], [match, match]);
  const servers = view.servers().map((server) => withMatchId(server, "m", replaced));
  const policy = { key: "key", bufferSize: 15, maxCapacity: 1000n };
  expect(decideCapacity("list", policy, { ...view, ...oneByOne(servers) })).toEqual({ replicas });
});

test.each<[keyof typeof ELIGIBILITY, onNode: number, replicas: number]>([
  ["nodeLeaving", 1, 2],
  ["rejected", 1, 2],
  ["nodeNotReady", 1, 3],
  ["nodeNotReady", 4, 4],
])(
  "the fleet grows by at most its buffer, for idle servers that nothing replaces: %s, %i",
  (cause, onNode, replicas) => {
    const servers = Array<Filled>(4).fill([0, 10]);
    expect(decide({ servers, set: current, eligibility: ELIGIBILITY[cause], onNode })).toEqual({ replicas });
  },
);

test.each<[string, Situation, Size]>([
  ["counts the free slots of current matches", { servers: [match, match, match] }, { replicas: 3 }],
  ["keeps a Ready server that has players", { servers: [match, [9, 10]] }, { replicas: 4 }],
  ["does not count an idle server twice", { servers: [match, [0, 10], [9, 10, "Scheduled"]] }, { replicas: 3 }],
  ["follows the capacity of Ready servers", { servers: [match, [0, 5], [9, 10, "Scheduled"]] }, { replicas: 4 }],
  ["assumes the smallest server that is still created", { set: { wants: 1, slots: 2 } }, { replicas: 5 }],
  ["ignores a smaller server that is no longer created", { set: { slots: 2 } }, { replicas: 3 }],
  ["reaches the minimum", { policy: { minCapacity: 50n } }, { replicas: 5, limit: "minimum" }],
  ["exceeds the minimum for the buffer", { policy: { minCapacity: 20n } }, { replicas: 3 }],
  ["may reach the maximum exactly", { policy: { maxCapacity: 30n } }, { replicas: 3 }],
  [
    "comes as close to the minimum as the maximum allows",
    { policy: { minCapacity: 55n, maxCapacity: 58n } },
    { replicas: 5, limit: "maximum" },
  ],
  ["stops at the maximum", { policy: { maxCapacity: 25n } }, { replicas: 2, limit: "maximum" }],
  [
    "keeps only its matches above the maximum",
    { servers: [match, match, match], policy: { maxCapacity: 15n } },
    { replicas: 3, limit: "maximum" },
  ],
])("during a rollout, the fleet's size %s", (_, situation, expected) => {
  expect(decide(situation)).toEqual(expected);
});
