/** The headers that name a client, and that let the allocator count its requests as one call. */
import { expect } from "vitest";
import { arenaServer, Cluster, POLL } from "../clusters.ts";
import { type FaultProxy, success } from "../fault-proxy.ts";
import type { Scenarios } from "../scenarios.ts";

const OVERLOADED = { status: 429, body: "rate limit" };
const BUSY = arenaServer("busy", { state: "Allocated" });

/** The parameters of each request's header, apart from its age. They must all have the same ID. */
function parameters(...endpoints: readonly FaultProxy[]): string[] {
  const headers = endpoints.flatMap(({ posts }) => posts.map(({ call }) => call.split(";")));
  expect([...new Set(headers.map(([id]) => id))]).toEqual([expect.stringMatching(/^\w+$/)]);
  return headers.map(([, ...rest]) => rest.filter((each) => !each.startsWith("age=")).join(";"));
}

export const CALLS: Scenarios = {
  "every request has a User-Agent, without which some firewalls block it": async (open) => {
    const endpoint = await (await Cluster.open("a")).endpoint();
    const client = await open({ url: endpoint.url });
    await client.getMatch(await client.allocate({ fleet: "arena" }));
    // Every other client of the Python driver blocks, and sends its requests with other code.
    await (await open({ url: endpoint.url })).listMatchesPage();
    expect([...endpoint.userAgents]).toEqual([expect.stringMatching(/\w/)]);
  },

  "a match's wait covers the retries of its call, and getMatch has its times": async (open) => {
    const endpoint = await (await Cluster.open("a")).endpoint();
    endpoint.faults.push({ ...OVERLOADED, headers: { "retry-after": "1" } });
    const client = await open({ url: endpoint.url });
    const began = performance.now();
    const stored = await client.allocate({ matchId: "m", claimTimeoutSeconds: 60 });
    const tookMs = performance.now() - began;
    const [first, second] = endpoint.posts;
    await client.confirm(stored);
    const { times } = await client.getMatch(stored);
    expect(times?.waitMs).toBeGreaterThan((second?.at ?? NaN) - (first?.at ?? NaN) - 500);
    expect(times?.waitMs).toBeGreaterThan(400);
    expect(times?.waitMs).toBeLessThanOrEqual(tookMs + 1);
    expect(times?.confirmMs).toBeGreaterThanOrEqual(0);
    expect([times?.waitInexact ?? false, times?.loadMs ?? undefined]).toEqual([false, undefined]);

    const all = { waitMs: 9700, waitInexact: true, loadMs: 0, confirmMs: 8200, traceId: "4bf92f35" };
    endpoint.faults.push(success({ state: "Ended", times: all, stoppedAt: "2030-05-01T08:00:00Z" }));
    expect(await client.getMatch(stored)).toMatchObject({
      times: all,
      stoppedAt: expect.stringMatching(/^2030-05-01T08:00:00/),
    });
  },

  "every request of a call has its caller's trace, and no other": async (open) => {
    const endpoints = [
      await (await Cluster.open(BUSY)).endpoint(),
      await (await Cluster.open("a", "b", "c", "d")).endpoint(),
    ];
    const url = endpoints.map((each) => each.url);
    // Every other client of the Python driver blocks, and asks its clusters on threads.
    for (const [at, client] of [await open({ url }), await open({ url })].entries()) {
      const traceId = `${at + 1}`.repeat(32);
      const { annotations } = await client.allocate({ matchId: `traced-${at}` }, `00-${traceId}-00f067aa0ba902b7-01`);
      expect(annotations["stadion.dev/traceparent"]).toContain(traceId);
      for (const { traceparents } of endpoints)
        expect(new Set(traceparents.splice(0).map((each) => `${each}`.slice(3, 35)))).toEqual(new Set([traceId]));
      const plain = await client.allocate({ matchId: `plain-${at}` });
      expect(plain.annotations["stadion.dev/traceparent"]).toBeUndefined();
      for (const { traceparents } of endpoints) traceparents.length = 0;
    }
  },

  "a request says that another cluster follows, and a retry that it follows overload": async (open) => {
    const [empty, busy] = [await (await Cluster.open(BUSY)).endpoint(), await (await Cluster.open("a")).endpoint()];
    busy.faults.push(OVERLOADED);
    await (await open({ url: [empty.url, busy.url] })).allocate({ fleet: "arena" });
    expect(parameters(empty, busy)).toEqual(["next=url", "", "after=overload"]);
  },

  "a multi-cluster request says that a wait follows, and the wait does not": async (open) => {
    const [entry, eu] = [await Cluster.open(), await Cluster.open(BUSY)];
    await entry.forwardTo({ eu });
    const endpoint = await entry.endpoint();
    const call = (await open({ url: endpoint.url })).allocate({ fleet: "arena", multiCluster: true, waitSeconds: 20 });
    await expect.poll(() => eu.waiting, POLL).toBe(1);
    await eu.add("a");
    await call;
    expect(parameters(endpoint)).toEqual(["next=wait", ""]);
  },
};
