import { expect, test } from "vitest";
import { MAX_CLAUSES, MAX_SELECTORS } from "#api/allocation/limits.ts";
import { MAX_MESSAGE_VALUES } from "#api/meta/input-limits.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { openTestCluster, openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { noServer } from "../failure.ts";
import { refused } from "../outcome.ts";

const namespace = "default";
const on = (map: string) => ({ matchLabels: { map } });
const [a, b] = [on("a"), on("b")];

/** Returns the allocation requests that the service decodes from these REST bodies. */
async function decode(...bodies: object[]) {
  const seen: unknown[] = [];
  const { port } = await openTestService(async (request) => {
    seen.push(request);
    return refused(noServer("UnAllocated"));
  });
  for (const body of bodies) expect((await postAllocation(port, body)).status).toBe(429);
  return seen;
}

test("the manifest spellings selectors and gameServerState: Allocated apply in a REST body", async () => {
  const { allocate } = await openTestCluster(["a", "b"].map((map) => serverOf(map, {}, { map })));
  const { port } = await openTestService(allocate);
  const take = async (selector: object) => {
    const { status, body } = await postAllocation(port, { namespace, selectors: [selector] });
    return body.gameServerName ?? status;
  };
  expect(await take(on("none"))).toBe(429);
  expect(await take({ gameServerState: "Allocated" })).toBe(429);
  expect(await take(b)).toBe("b");
  expect(await take({ gameServerState: "Allocated" })).toBe("b");
});

test("a full manifest is decoded unchanged, and its own labels are not applied to the game server", async () => {
  const matchExpressions = [{ key: "map", operator: "NotIn", values: ["a"] }];
  const spec = {
    selectors: [{ matchExpressions, gameServerState: "Allocated", lists: { players: { containsValue: "p1" } } }],
    multiClusterSetting: { enabled: true, policySelector: { matchExpressions } },
    scheduling: "Distributed",
    priorities: [{ type: "List", key: "players", order: "Descending" }],
    lists: { players: { addValues: ["p2"] } },
    idempotencyKey: "match-1",
    waitSeconds: 5,
  };
  const manifest = { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation" };
  const metadata = { namespace, labels: { team: "ops" } };
  const patching = { ...spec, metadata: { labels: { mode: "duel" } } };
  expect(await decode({ ...manifest, metadata, spec }, { metadata, spec: patching })).toEqual([
    { ...manifest, metadata: { namespace }, spec },
    { ...manifest, metadata: { namespace }, spec: patching },
  ]);
});

test("a manifest without a namespace allocates from default, and an AllocationRequest body does not", async () => {
  const { port } = await openTestService(
    (await openTestCluster(["a", "b", "c"].map((name) => serverOf(name)))).allocate,
  );
  const status = async (body: object) => (await postAllocation(port, body)).status;
  expect(await status({ gameServerSelectors: [{}] })).toBe(429);
  expect(await status({ metadata: { namespace: "other" }, spec: {} })).toBe(429);
  expect(await status({ spec: { selectors: [{}] } })).toBe(200);
  expect(await status({ metadata: { namespace: "" }, spec: {} })).toBe(200);
  expect(await status({ kind: "GameServerAllocation" })).toBe(200);
});

const expression = (operator: string) => ({ matchExpressions: [{ key: "map", operator }] });
const priority = (type: string, order: string) => ({ priorities: [{ type, key: "players", order }] });

test.each<[object, object]>([
  [
    { required: a, preferred: [b] },
    { requiredGameServerSelector: a, preferredGameServerSelectors: [b] },
  ],
  [
    { spec: { selectors: [a] }, metadata: { labels: { x: "y" } } },
    { gameServerSelectors: [a], metadata: { labels: { x: "y" } } },
  ],
  [{ namespace: "", metadata: { namespace } }, {}],
  [{ scheduling: "DISTRIBUTED" }, { scheduling: "Distributed" }],
  [priority("list", "descending"), priority("List", "Descending")],
  [{ required: { gameServerState: "allocated" } }, { requiredGameServerSelector: { gameServerState: 1 } }],
  [{ preferred: [expression("exists")] }, { preferredGameServerSelectors: [expression("Exists")] }],
  [
    { multiClusterSetting: { policySelector: expression("EXISTS") } },
    { multiClusterSetting: { policySelector: expression("Exists") } },
  ],
  [{ gameServerSelectors: [], selectors: [a] }, { gameServerSelectors: [a] }],
  [{ gameServerSelectors: [a], selectors: [b] }, { gameServerSelectors: [a] }],
  [{ requiredGameServerSelector: a, required: b, selectors: [b] }, { requiredGameServerSelector: a }],
  [{ scheduling: "Packed", spec: { scheduling: "Distributed" }, metadata: { namespace: "other" } }, {}],
  [{ required: true, preferred: "eu", spec: "v2", selectors: null, scheduling: "" }, {}],
])("the body %j is decoded like %j", async (written, meant) => {
  const [actual, expected] = await decode({ namespace, ...written }, { namespace, ...meant });
  expect(actual).toEqual(expected);
});

test("limits and type checks apply to the manifest spellings", { tags: "extra" }, async () => {
  const { port } = await openTestService((await openTestCluster([serverOf("a")])).allocate);
  const many = Array(MAX_SELECTORS + 1).fill({});
  const matchLabels = Object.fromEntries(Array.from({ length: MAX_CLAUSES + 1 }, (_, at) => [`k${at}`, ""]));
  for (const [spec, code, message] of [
    [{ selectors: many }, 422, /spec.selectors: Too many: 1001/],
    [{ preferred: many }, 422, /spec.preferred: Too many: 1001/],
    [{ required: { matchLabels } }, 422, /at most 10000 conditions/],
    [{ selectors: Array(MAX_MESSAGE_VALUES).fill({}) }, 3, /more than 100000 values/],
    [{ selectors: a }, 3, /gameServerSelectors.*expected Array/],
    [{ selectors: "map=a" }, 3, /gameServerSelectors.*expected Array/],
    [{ required: [a] }, 3, /GameServerSelector/],
  ] as const)
    for (const body of [
      { namespace, ...spec },
      { metadata: { namespace }, spec },
    ])
      expect((await postAllocation(port, body)).body).toMatchObject({ code, message: expect.stringMatching(message) });
  expect((await postAllocation(port, { namespace })).body.gameServerName).toBe("a");
});
