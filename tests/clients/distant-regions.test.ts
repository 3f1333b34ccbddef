/**
 * The Node.js client and real allocators in distant regions, in virtual time.
 * @module-tag slow
 * @module-tag full
 */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { readMatch } from "#rules/match/read.ts";
import { names } from "#tests/controller-harness/allocation.ts";
import { editServer } from "#tests/controller-harness/matches.ts";
import { Context } from "#tests/fault-simulation/explore/context.ts";
import { callerRegion, carryRequests, urlOf } from "#tests/fault-simulation/explore/http.ts";
import { createPolicy, createPool } from "#tests/fault-simulation/fleets.ts";
import { Peer } from "#tests/fault-simulation/peers.ts";
import { runScenario } from "#tests/fault-simulation/run.ts";
import type { Settings, Simulation } from "#tests/fault-simulation/simulation.ts";
import { type AllocateRequest, AllocatorClient } from "../../clients/node/src/index.ts";

const RATE = { perSecond: 400, burst: 500 };
const SETTINGS: Settings = {
  allocators: 1,
  allocatorRate: RATE,
  controllerRate: RATE,
  capacity: 2000,
  latencyMs: 1,
  writeLatencyMs: 5,
  watchLagMs: 5,
  skewMs: 0,
  failureRates: {},
};
const SIX = ["eu", "us", "ap", "sa", "af", "au"];
const TWO = SIX.slice(0, 2);

/** A hub is one URL with policies. A mesh has policies and a URL in every region. */
type Layout = "hub" | "URLs" | "mesh";
const LAYOUTS: readonly Layout[] = ["hub", "URLs", "mesh"];

const named = (matchId: string) => ({ fleet: "duel", matchId });
const clientOf = (...regions: readonly string[]): AllocatorClient => new AllocatorClient({ url: regions.map(urlOf) });

/** The caller is in `eu`. Only the first two regions have servers. */
async function inRegions(
  layout: Layout,
  regions: readonly string[],
  roundTripMs: number,
  play: (context: Context) => Promise<void>,
): Promise<void> {
  const run = async (home: Simulation): Promise<void> => {
    const context = Object.assign(new Context(home, 1, [], []), { oneWayMs: roundTripMs / 2 });
    for (const [name, cluster] of context.clusters) {
      cluster.matchesEnd = false;
      for (const [other, far] of context.clusters)
        if (other !== name) cluster.peers.set(other, new Peer(far, context.oneWayMs));
      if (layout === "mesh" || (layout === "hub" && name === "eu"))
        for (const each of regions) await createPolicy(cluster, each, 1);
    }
    await Promise.all(
      [...context.clusters].slice(0, 2).map(([name, cluster]) => createPool(cluster, "duel", 12, name)),
    );
    await home.timeline.sleep(3000);
    const restore = carryRequests(context);
    await callerRegion.run("eu", play, context).finally(restore);
  };
  const { records } = await runScenario({ peers: () => regions.slice(1), settings: () => SETTINGS, run }, 1);
  expect(records.violations.get("the scenario completes")?.first).toBeUndefined();
}

function kill({ clusters, deadRegions }: Context, region: string, how: "refused" | "silent"): void {
  deadRegions.set(region, how);
  for (const peer of [...clusters.values()].flatMap(({ peers }) => peers.get(region) ?? [])) {
    peer.faults = how === "refused" ? { refuses: true } : { requestsHeldUntil: 1e9 };
    if (how === "refused") peer.resetConnections();
  }
}

function recover({ clusters, deadRegions }: Context): void {
  deadRegions.clear();
  for (const { peers } of clusters.values()) for (const peer of peers.values()) peer.faults = {};
}

async function isPending({ clusters }: Context, name: string): Promise<boolean> {
  const { client } = clusters.get(name.slice(0, 2)) as Simulation;
  return Boolean(readMatch(await client.get(GAMESERVERS, "default", name)).pendingClaim);
}

async function duration({ timeline }: Context, call: () => Promise<unknown>): Promise<number> {
  const started = timeline.now;
  await call();
  return timeline.now - started;
}

test("calls by ID are quick in a mesh of six regions, also with dead ones", () =>
  inRegions("mesh", SIX, 150, async (context) => {
    const client = clientOf(...SIX);
    await clientOf("eu").allocate(named("first"));
    for (const [region, how] of [[], ["af", "refused"], ["au", "silent"]] as const) {
      if (region) kill(context, region, how);
      await client.getMatch(named("first"));
      await context.timeline.sleep(6000);
      await client.getMatch(named("first"));
      for (const home of TWO) {
        const match = named(`${how}-${home}`);
        const request = { ...match, region: home, claimTimeoutSeconds: 60 };
        const server = await client.allocate(request);
        if (home === "eu") expect(await duration(context, () => client.confirm(server))).toBeLessThan(75);
        else await client.allocate({ ...request, replaces: server.name });
        expect(await duration(context, () => client.confirm(match))).toBeLessThan(1000);
        expect(await duration(context, () => client.getMatch(match))).toBeLessThan(600);
        for (const result of ["Ended", "AlreadyEnded"])
          expect(
            await duration(context, () => expect(client.endMatch({ ...match, region: home })).resolves.toBe(result)),
          ).toBeLessThan(600);
      }
    }
  }));

test.for(LAYOUTS.flatMap((layout) => (["refused", "silent"] as const).map((how) => [layout, how] as const)))(
  "a new client loses only the matches of a dead region: %s, %s",
  ([layout, how]) =>
    inRegions(layout, TWO, 150, async (context) => {
      const client = (): AllocatorClient => (layout === "hub" ? clientOf("eu") : clientOf(...TWO));
      for (const region of TWO) await clientOf(region).allocate({ ...named(region), claimTimeoutSeconds: 60 });
      kill(context, "us", how);
      await client().confirm(named("eu"));
      await expect(client().endMatch(named("eu"))).rejects.toThrow("has ended on game server");
      const rejoin: AllocateRequest = {
        fleet: "duel",
        multiCluster: layout !== "URLs",
        selectors: [{ gameServerState: "Allocated", matchLabels: { match: "us" } }],
      };
      const calls = [
        client().allocate(rejoin),
        client().getMatch(named("us")),
        client().confirm(named("us")),
        client().endMatch(named("us")),
      ];
      await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject({ name: "UnavailableError" })));
    }),
);

test.for(["URLs", "mesh"] as const)("a repeat on a new connection finds its match 350 ms away: %s", (layout) =>
  inRegions(layout, TWO, 350, async () => {
    const { name } = await clientOf("us").allocate(named("m"));
    const region = layout === "mesh" ? "eu" : undefined;
    for (const timeoutMs of [undefined, 4000])
      expect(await clientOf(...TWO).allocate({ ...named("m"), region, timeoutMs })).toMatchObject({ name });
    expect(await clientOf(...TWO).getMatch(named("m"))).toMatchObject({ name });
    await clientOf(...TWO).confirm(named("m"));
  }),
);

test("a lookup at a silent URL leaves time to allocate 350 ms away", () =>
  inRegions("URLs", SIX.slice(0, 3), 350, async (context) => {
    kill(context, "ap", "silent");
    const inUs = { name: expect.stringMatching(/^us/) };
    expect(await clientOf("us", "ap").allocate({ ...named("a"), timeoutMs: 3000 })).toMatchObject(inUs);
    expect(await clientOf("ap", "us").allocate({ ...named("b"), timeoutMs: 4000 })).toMatchObject(inUs);
  }));

test("a silent URL soon stops delaying new matches", () =>
  inRegions("URLs", TWO, 150, async (context) => {
    const client = clientOf(...TWO);
    kill(context, "us", "silent");
    for (const id of names(2)) await client.allocate(named(id));
    await context.timeline.sleep(15_000);
    expect(await duration(context, () => client.allocate(named("later")))).toBeLessThan(150);
  }));

test("an idle client confirms a replacement in a region that has recovered", () =>
  inRegions("URLs", TWO, 150, async (context) => {
    const client = clientOf(...TWO);
    const lost = await clientOf("eu").allocate(named("m"));
    kill(context, "us", "silent");
    await client.confirm(named("m"));
    await context.timeline.sleep(5000);
    recover(context);
    const { name } = await clientOf("us").allocate({ ...named("m"), replaces: lost.name, claimTimeoutSeconds: 15 });
    await context.timeline.sleep(5000);
    expect(await isPending(context, name)).toBe(true);
    await client.confirm(named("m"));
    expect(await isPending(context, name)).toBe(false);
  }));

test.for([300, 900, 2000, 4000])("a silent URL delays only the first reads, with %i ms between them", (pauseMs) =>
  inRegions("URLs", TWO, 150, async (context) => {
    const client = clientOf(...TWO);
    await clientOf("eu").allocate(named("m"));
    kill(context, "us", "silent");
    for (let call = 0; call < 20; call++) {
      expect(await duration(context, () => client.getMatch(named("m")))).toBeLessThan(call < 2 ? 2100 : 600);
      await context.timeline.sleep(pauseMs);
    }
  }),
);

test("simultaneous reports of a crash, through two regions of equal priority, get one server", () =>
  inRegions("mesh", TWO, 150, async ({ clusters }) => {
    for (const id of names(6)) {
      const request = { ...named(id), multiCluster: true };
      const replaces = (await clientOf("eu").allocate(request)).name;
      await editServer((clusters.get(replaces.slice(0, 2)) as Simulation).client, replaces, { state: "Unhealthy" });
      const reports = TWO.map((region) =>
        callerRegion.run(region, () => clientOf(region).allocate({ ...request, replaces })),
      );
      expect(new Set((await Promise.all(reports)).map(({ name }) => name)).size).toBe(1);
    }
  }));

test("a confirmation also reaches a region that still counts as dark", () =>
  inRegions("hub", TWO, 150, async (context) => {
    for (const region of ["us", "eu"]) await clientOf(region).allocate({ ...named("m"), claimTimeoutSeconds: 15 });
    kill(context, "us", "refused");
    await context.timeline.sleep(6000);
    recover(context);
    await clientOf("eu").confirm(named("m"));
    await context.timeline.sleep(30_000);
    const { name, state } = await clientOf("us").getMatch(named("m"));
    expect([state, await isPending(context, name)]).toEqual(["Running", false]);
  }));

test("getMatch waits for a slow region that has the current server", () =>
  inRegions("hub", TWO, 150, async ({ home }) => {
    const lost = await clientOf("eu").allocate(named("m"));
    const { name } = await clientOf("us").allocate({ ...named("m"), replaces: lost.name });
    for (const peer of home.peers.values()) peer.faults = { responseDelayMs: 800 };
    expect(await clientOf("eu").getMatch(named("m"))).toMatchObject({ name });
  }));

test.for(LAYOUTS)("a silent region delays a confirmation by about a second at most: %s", (layout) =>
  inRegions(layout, TWO, 150, async (context) => {
    const { name } = await clientOf("eu").allocate({ ...named("m"), claimTimeoutSeconds: 10 });
    kill(context, "us", "silent");
    const confirming = (layout === "hub" ? clientOf("eu") : clientOf(...TWO)).confirm(named("m"));
    await context.timeline.sleep(1100);
    expect(await isPending(context, name)).toBe(false);
    await confirming;
  }),
);

test("a silent URL does not get a server confirmed that is known to be replaced", () =>
  inRegions("URLs", SIX.slice(0, 3), 150, async (context) => {
    const request = { ...named("m"), claimTimeoutSeconds: 60 };
    const lost = await clientOf("eu").allocate(request);
    const { name } = await clientOf("us").allocate({ ...request, replaces: lost.name });
    kill(context, "ap", "silent");
    await clientOf("eu", "us", "ap").confirm(named("m"));
    expect([await isPending(context, lost.name), await isPending(context, name)]).toEqual([true, false]);
  }));

test.for([
  [200, 3000],
  [350, 5000],
] as const)("a new client confirms a replacement %i ms away within %i ms", ([roundTripMs, timeoutMs]) =>
  inRegions("URLs", TWO, roundTripMs, async (context) => {
    const lost = await clientOf("eu").allocate(named("m"));
    const { name } = await clientOf("us").allocate({ ...named("m"), replaces: lost.name, claimTimeoutSeconds: 60 });
    await clientOf(...TWO).confirm(named("m"), { timeoutMs });
    expect(await isPending(context, name)).toBe(false);
  }),
);

test("a short call reaches a distant last URL that has failed once", () =>
  inRegions("URLs", TWO, 2, async (context) => {
    // The refusals come at once, as from a nearby proxy.
    for (const region of TWO) kill(context, region, "refused");
    const allocating = clientOf(...TWO).allocate({ fleet: "duel", timeoutMs: 2000 });
    await context.timeline.sleep(40);
    context.deadRegions.delete("us");
    Object.assign(context, { oneWayMs: 175 });
    expect((await allocating).name).toMatch(/^us/);
  }));
