/** A world has one server, in the fleet and the region that its requests name. */
import { expect } from "vitest";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { Cluster, POLL } from "../clusters.ts";
import type { Request } from "../driver.ts";
import type { Scenarios } from "../scenarios.ts";

const WARNING = /a world without a region uses only the first URL/g;

export const WORLDS: Scenarios = {
  async "a room code joins its world, and a mistyped one opens nothing"(open) {
    const cluster = await Cluster.open("a", "b", "c");
    const client = await open({ url: await cluster.serve() });
    const join = (world: string) => client.allocate({ world, selectors: [{ gameServerState: "Allocated" }] });
    await client.allocate();
    const { name } = await client.allocate({ world: "4821" });
    expect(await join("4821")).toMatchObject({ name });
    await expect(join("4812")).rejects.toMatchObject({ kind: "NoServer", reason: "WORLD_NOT_FOUND" });
    expect(await cluster.allocated()).toHaveLength(2);
  },

  async "a world in another fleet is a mistake, and is not waited for"(open) {
    const cluster = await Cluster.open("a", serverOf("b", {}, { "agones.dev/fleet": "duel" }));
    const endpoint = await cluster.endpoint();
    const client = await open({ url: endpoint.url });
    await client.allocate({ world: "42" });
    await expect(client.allocate({ fleet: "duel", world: "42", waitSeconds: 600 })).rejects.toMatchObject({
      kind: "InvalidRequest",
      reason: "WORLD_IN_OTHER_FLEET",
      message: expect.stringContaining('fleet "arena"'),
    });
    expect(endpoint.posts).toHaveLength(2);
  },

  async "a world with a region has one server, whichever URL a client prefers or can reach"(open) {
    const [eu, us] = [await Cluster.open("eu-1", "eu-2"), await Cluster.open("us-1", "us-2")];
    for (const cluster of [eu, us]) await cluster.forwardTo({ eu, us });
    const [first, second] = [await eu.endpoint(), await us.endpoint()];
    const [near, far] = [await open({ url: [second.url, first.url] }), await open({ url: [first.url, second.url] })];
    const request = (...players: string[]): Request => ({ world: "w", region: "us", seats: { players } });
    const results = await Promise.all([near.allocate(request("p")), far.allocate(request("q"))]);
    const [name] = await us.allocated();
    expect(results).toMatchObject(Array(2).fill({ name, region: "us" }));
    await expect(far.allocate(request("r", "s", "t"))).rejects.toMatchObject({
      kind: "NoServer",
      reason: "WORLD_FULL",
    });
    expect(second.posts, "the other URL would give the same result").toHaveLength(1);
    first.always = "lost";
    expect(await far.allocate(request("r"))).toMatchObject({
      name,
      region: "us",
      endpoint: second.url,
      replayed: true,
    });
    expect([await eu.allocated(), await us.allocated()]).toEqual([[], [name]]);
    expect(near.stderr()).not.toMatch(WARNING);
  },

  async "a world's request keeps its key when the region's response is lost, so it counts once"(open) {
    const [front, us] = [await Cluster.open(), await Cluster.open("us-1")];
    await front.forwardTo({ us });
    const endpoint = await front.endpoint();
    const details = [{ domain: "stadion.dev", reason: "OUTCOME_UNKNOWN", metadata: { cluster: "us" } }];
    endpoint.faults.push({ status: 504, body: JSON.stringify({ code: 4, message: "no response", details }) });
    await (await open({ url: endpoint.url })).allocate({ world: "w", region: "us" });
    const [lost, repeat] = endpoint.posts.map(({ body }) => body.idempotencyKey);
    expect(repeat).toBe(lost);
  },

  async "a region narrows the policy selector, and must be one that the allocator can reach"(open) {
    const [front, eu, us] = [await Cluster.open("front-1"), await Cluster.open("eu-1"), await Cluster.open("us-1")];
    await front.forwardTo({ eu, us });
    const endpoint = await front.endpoint();
    const client = await open({ url: endpoint.url });
    const invalid = { kind: "InvalidRequest" };
    await expect(client.allocate({ world: "w", region: "asia" })).rejects.toMatchObject(invalid);
    const policySelector = { matchLabels: { tier: "absent" } };
    await expect(client.allocate({ region: "us", policySelector })).rejects.toMatchObject(invalid);
    expect(await client.allocate({ region: "us" })).toMatchObject({ name: "us-1" });
    const partial = await open({ url: (await front.endpoint({ lacks: ["world-region"] })).url });
    await expect(partial.allocate({ world: "w", region: "eu" })).rejects.toMatchObject({ reason: "UNSUPPORTED" });
    expect([await front.allocated(), await eu.allocated()]).toEqual([[], []]);
  },

  async "a client of several clusters warns once about a world without a region, and uses its first URL"(open) {
    const [near, far] = [await Cluster.open("near"), await Cluster.open("far")];
    const url = [await near.serve(), await far.serve()];
    const [single, replicas] = [await open({ url: url[0]! }), await open({ url: url.toReversed(), sameCluster: true })];
    const client = await open({ url });
    for (const each of [single, replicas]) await each.allocate({ world: "w" });
    for (const _ of [1, 2, 3]) expect(await client.allocate({ world: "w" })).toMatchObject({ name: "near" });
    await expect.poll(() => client.stderr(), POLL).toContain(url[0]);
    expect(client.stderr().match(WARNING)).toHaveLength(1);
  },
};
