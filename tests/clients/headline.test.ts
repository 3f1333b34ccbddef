/**
 * Plays incidents with the real client, and compares the headline of `stadion status` with what happened. Try others with `STADION_SEED=…`.
 * @module-tag slow
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATORTOKENS } from "#api/allocation/token.ts";
import { PODS, SECRETS } from "#api/core/resources.ts";
import { timeText } from "#api/meta/time.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { createToken } from "#operations/tokens.ts";
import { inState, settled } from "#tests/controller-harness/arena.ts";
import { templateOf, versionOf } from "#tests/controller-harness/changes.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { type AllocateRequest, AllocatorClient } from "../../clients/node/src/index.ts";
import { authority, identity, latencies } from "./clusters.ts";
import { Region } from "./regions.ts";
import { countOnlyRunningTime } from "./running-time.ts";

const SEED = Number(process.env.STADION_SEED ?? 1);
const namespace = "default";

const TOPOLOGIES = ["one cluster", "forwarding", "two URLs"] as const;
type Topology = (typeof TOPOLOGIES)[number];

/** One incident, in which it keeps the truth. */
class Incident {
  readonly truth = { served: 0, refused: 0, failedMatches: 0 };
  readonly regions: readonly [Region, ...Region[]];
  readonly #topology: Topology;
  readonly #random: () => number;
  #client: AllocatorClient | undefined;

  constructor(regions: readonly [Region, ...Region[]], topology: Topology, random: () => number) {
    this.regions = regions;
    this.#topology = topology;
    this.#random = random;
  }

  get entry(): Region {
    return this.regions[0];
  }

  between(least: number, most: number): number {
    return least + Math.floor(this.#random() * (most - least + 1));
  }

  /** Gives the client a new token, which is valid in every region. */
  async signIn(lifeMs?: number): Promise<void> {
    for (const { world } of this.regions)
      for (const { metadata } of await world.all(ALLOCATORTOKENS))
        await world.api.client.delete(ALLOCATORTOKENS, "", metadata.name ?? "");
    const { api, clock } = this.entry.world;
    const token = await createToken(api.client, "matchmaker", [namespace], lifeMs && clock.now() + lifeMs);
    const { spec, ...stored } = await api.client.get(ALLOCATORTOKENS, "", "matchmaker");
    for (const { world } of this.regions.slice(1)) {
      const own = { ...spec, ...(lifeMs && { expiresAt: timeText(world.clock.now() + lifeMs) }) };
      await world.api.client.create(ALLOCATORTOKENS, { ...stored, metadata: { name: "matchmaker" }, spec: own });
    }
    const regions = this.#topology === "two URLs" ? this.regions : [this.entry];
    const client = new AllocatorClient({ url: regions.map(({ url }) => url), token });
    onTestFinished(() => client.close());
    this.#client = client;
    await this.pass(100, 100);
  }

  /** Divides that many servers among the regions at random. */
  async stock(servers: number): Promise<void> {
    let left = servers;
    for (const { world } of this.regions) {
      const share = world === this.regions.at(-1)?.world ? left : this.between(0, left);
      left -= share;
      await world.scale("arena", share + inState(await world.servers(), "Allocated").length);
      await settled(world);
    }
  }

  async pass(ms: number, turnMs = 1000): Promise<void> {
    for (const { world } of this.regions) await world.pass(ms, turnMs);
  }

  /** Makes the calls at once. The regions' clocks follow the client's meanwhile. `midway` runs after a moment. */
  async call(count: number, more: Partial<AllocateRequest> = {}, midway?: () => Promise<void>): Promise<void> {
    const request = {
      fleet: "arena",
      ...(this.#topology === "forwarding" && { latencies: latencies(20, 90) }),
      ...more,
    };
    let left = count;
    for (let each = 0; each < count; each++)
      void this.#client
        ?.allocate({ ...request, ...(this.between(0, 1) && { matchId: `m${this.#random()}` }) })
        .then(
          () => this.truth.served++,
          () => more.selectors || this.truth.refused++,
        )
        .finally(() => left--);
    const started = performance.now();
    for (let passed = 0; left > 0; await sleep(5)) {
      const ms = Math.min(50, Math.ceil(performance.now() - started - passed));
      passed += ms;
      await this.pass(ms);
      if (passed < 300 || !midway) continue;
      await midway();
      midway = undefined;
    }
  }

  /** On a busy machine, more calls at once would time out and fail over. */
  async callInGroups(count: number, more: Partial<AllocateRequest> = {}): Promise<void> {
    for (let left = count; left > 0; left -= 4) await this.call(Math.min(4, left), more);
  }

  /** Ends every match. The first `crashes` of them crash. */
  async endMatches(crashes = 0): Promise<void> {
    let left = crashes;
    for (const { world } of this.regions)
      for (const server of inState(await world.servers(), "Allocated")) {
        const { name = "" } = server.metadata;
        if (left-- > 0) await world.nodes.endGame(await world.api.client.get(PODS, namespace, name), "Failed");
        else await world.nodes.setState(await world.api.client.get(GAMESERVERS, namespace, name), "Shutdown");
      }
    this.truth.failedMatches += crashes;
    await this.pass(1000, 200);
  }

  /** Makes calls that find enough servers. */
  async play(count: number, more: Partial<AllocateRequest> = {}): Promise<number> {
    await this.stock(count);
    await this.callInGroups(count, more);
    return count;
  }
}

/** Each returns the cause that must be named, if it is one. */
const INCIDENTS: Record<string, (incident: Incident) => Promise<string | undefined>> = {
  "a wait that gets a server": async (it) => {
    const calls = it.between(1, 4);
    await it.stock(it.between(0, calls - 1));
    await it.call(calls, { waitSeconds: 20 }, () => it.entry.world.scale("arena", 2 * calls));
    return undefined;
  },
  "a shortage": async (it) => {
    const calls = it.between(2, 6);
    await it.stock(it.between(0, calls - 1));
    await it.call(calls);
    return "EmptyBuffer|RegionsEmpty";
  },
  crashes: async (it) => {
    const matches = await it.play(it.between(5, 7));
    await it.endMatches(it.between(5, matches));
    return "MatchesFail";
  },
  "a revoked token": async (it) => {
    // Each replica knows only the tokens that it has accepted.
    await it.play(3);
    for (const { world } of it.regions) await world.api.client.delete(ALLOCATORTOKENS, "", "matchmaker");
    await it.pass(100);
    await it.call(it.between(1, 6));
    return "CredentialsRejected";
  },
  "a scanner": async (it) => {
    await it.play(it.between(1, 3));
    for (const authorization of ["", "Bearer x", `Bearer stadion_${"0".repeat(64)}`])
      await (await fetch(`${it.entry.url}/gameserverallocation`, { headers: { authorization } })).text();
    return undefined;
  },
  "a lobby without room, and a fallback": async (it) => {
    await it.call(it.between(1, 4), { selectors: [{ gameServerState: "Allocated" }] });
    await it.play(it.between(1, 3));
    return undefined;
  },
  "a wait in vain": async (it) => {
    await it.stock(0);
    await it.call(it.between(1, 4), { waitSeconds: it.between(1, 2) });
    return "EmptyBuffer|RegionsEmpty";
  },
  "a misspelled fleet": async (it) => {
    await it.call(it.between(1, 3), { fleet: "arnea", waitSeconds: 20 });
    return "NoMatchingServer|RegionsEmpty";
  },
  "a moment of overload": async (it) => {
    for (const { world } of it.regions) await world.scale("arena", 3).then(() => settled(world));
    it.entry.overloads = it.between(1, 3);
    await it.call(3, { waitSeconds: 5 });
    return undefined;
  },
  "lasting overload": async (it) => {
    await it.stock(0);
    for (const region of it.regions) region.overloads = 1000;
    await it.call(it.between(1, 3), { timeoutMs: 3000 });
    return "Overload|EmptyBuffer";
  },
  "lost responses": async (it) => {
    it.entry.losses = 1;
    await it.play(it.between(1, 4));
    return undefined;
  },
  "one crash in many": async (it) => {
    await it.play(it.between(25, 30));
    await it.endMatches(1);
    return undefined;
  },
  "one refusal in many": async (it) => {
    // Each cluster judges its own calls, and the last one counts the refusal.
    const { world } = it.regions.at(-1) ?? it.entry;
    const calls = it.between(25, 30);
    await it.stock(0);
    await world.scale("arena", calls).then(() => settled(world));
    await it.callInGroups(calls);
    await it.call(1);
    return undefined;
  },
  "a game that never loads": async (it) => {
    await it.stock(0);
    await it.entry.world.scale("arena", 3).then(() => settled(it.entry.world));
    await it.entry.allocateWithLoad();
    it.truth.refused++;
    it.truth.failedMatches += 3;
    return "LoadTimeout";
  },
  "a world on a server that must be replaced": async (it) => {
    await it.stock(0);
    await it.entry.world.scale("arena", 1).then(() => settled(it.entry.world));
    await it.entry.joinUnavailableWorld();
    it.truth.served++;
    it.truth.refused++;
    return "WorldUnavailable";
  },
  "unconfirmed matches": async (it) => {
    it.truth.failedMatches = await it.play(it.between(1, 4), { claimTimeoutSeconds: 5 });
    await it.pass(15_000);
    return "MatchesUnconfirmed";
  },
  "an expired token": async (it) => {
    await it.signIn(60_000);
    await it.play(1);
    await it.pass(70_000, 10_000);
    await it.call(it.between(1, 6));
    return "CredentialsRejected";
  },
};

async function openRegions(topology: Topology): Promise<[Region, ...Region[]]> {
  countOnlyRunningTime();
  const eu = await Region.open(SEED);
  if (topology === "one cluster") return [eu];
  const us = await Region.open(SEED + 1);
  if (topology === "two URLs") return [eu, us];
  const { client } = eu.world.api;
  const pair = { "tls.crt": identity.certificate, "tls.key": identity.key, "ca.crt": authority.certificate };
  const data = Object.fromEntries(Object.entries(pair).map(([name, text]) => [name, btoa(text)]));
  await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { namespace, name: "pair" }, data });
  const policies = { eu: {}, us: { secretName: "pair", allocationEndpoints: [us.peerAddress] } };
  for (const [name, remote] of Object.entries(policies))
    await client.create(GAMESERVERALLOCATIONPOLICIES, {
      apiVersion: "multicluster.agones.dev/v1",
      kind: "GameServerAllocationPolicy",
      metadata: { namespace, name, labels: { "topology.kubernetes.io/region": name } },
      spec: { priority: 1, weight: 1n, connectionInfo: { clusterName: name, namespace, ...remote } },
    });
  return [eu, us];
}

async function play(topology: Topology, names: readonly string[]): Promise<void> {
  const random = seededRandom(SEED);
  const regions = await openRegions(topology);
  const shuffled = names.map((name) => ({ name, at: random() })).sort((a, b) => a.at - b.at);
  for (const { name } of shuffled) {
    const incident = new Incident(regions, topology, random);
    await incident.signIn();
    const cause = await INCIDENTS[name]?.(incident);
    await incident.pass(20_000, 4000);
    const { truth } = incident;
    const all = await Promise.all(regions.map((region) => region.status()));
    const context = `seed ${SEED}, ${name}: ${JSON.stringify(truth)}\n${all.map(({ summary }) => summary).join("\n")}`;
    const sum = (of: (status: (typeof all)[number]) => number): number => all.reduce((n, each) => n + of(each), 0);
    const counts = {
      served: sum(({ served, forwarded }) => served - forwarded),
      refused: sum(({ refused }) => refused),
      failedMatches: sum(({ failedMatches }) => failedMatches),
    };
    // Each region that knows a token counts its rejection.
    const refused = truth.refused + (cause === "CredentialsRejected" ? (all[1]?.refused ?? 0) : 0);
    expect(counts, context).toEqual({ ...truth, refused });
    const metric = regions.flatMap(({ counted }) => counted.splice(0));
    const failures = metric.filter((result) => !["Served", "NoRoom", "PassedOn", "Retried"].includes(result));
    expect(failures.length - metric.filter((result) => result === "Retried").length, context).toBe(refused);

    const red = all.filter(({ state }) => state === "Refusing" || state === "Failing");
    const isFailing = truth.failedMatches > truth.refused && truth.failedMatches >= truth.served / 2;
    const expected = isFailing
      ? ["Failing"]
      : truth.refused >= 0.05 * (truth.served + truth.refused)
        ? ["Refusing"]
        : [];
    expect([...new Set(red.map(({ state }) => state))], context).toEqual(expected);
    for (const { causes } of red) expect(causes[0]?.reason, context).toMatch(new RegExp(`^(${cause})$`));
    if (topology !== "two URLs" && expected.length === 0) expect(all[0]?.state, context).toBe("Serving");

    for (const region of regions) Object.assign(region, { overloads: 0, losses: 0 });
    await incident.endMatches();
    await incident.pass(360_000, 120_000);
    for (const region of regions) expect((await region.status()).state, `after ${context}`).toBe("Idle");
  }
}

test("the headline agrees with the most common incidents", () =>
  play("forwarding", Object.keys(INCIDENTS).slice(0, 4)));

test.for(TOPOLOGIES)("the headline agrees with every incident, with %s", { tags: ["slow", "full"] }, (topology) =>
  play(topology, Object.keys(INCIDENTS)),
);

test("a failing canary among many good matches is the headline", { tags: ["slow"] }, async () => {
  const it = new Incident(await openRegions("one cluster"), "one cluster", seededRandom(SEED));
  const { world } = it.entry;
  await it.signIn();
  const good = await it.play(it.between(65, 75));
  const canary = { steps: [{ weight: 100 }], maxFailurePercent: 100 };
  await world.changeFleet("arena", (fleet) => ({
    ...fleet,
    spec: {
      ...fleet.spec,
      replicas: good + 8,
      strategy: { ...fleet.spec.strategy, canary },
      template: templateOf("2"),
    },
  }));
  await it.pass(60_000, 2000);
  // These are fewer than 5% of the fleet's matches.
  const bad = 3;
  for (let each = 0; each < bad; each++) {
    await it.call(1);
    for (const server of inState(await world.servers(), "Allocated"))
      if (versionOf(server) === "2")
        await world.nodes.endGame(await world.api.client.get(PODS, namespace, server.metadata.name ?? ""), "Failed");
    await it.pass(15_000, 1000);
  }
  expect(await it.entry.status()).toMatchObject({
    state: "Failing",
    summary: expect.stringContaining(`${bad} of ${bad} on revision 2`),
    causes: [{ command: "rollout undo arena" }],
  });
});

test("the headline is never green while calls fail at an unreachable last URL", { tags: ["slow"] }, async () => {
  const regions = await openRegions("two URLs");
  const it = new Incident(regions, "two URLs", seededRandom(SEED));
  await it.signIn();
  await it.stock(0);
  regions[1]?.disconnect();
  // The client announces its next URL until it has found that down.
  for (const state of ["AtRisk", "Refusing"]) {
    await it.call(1);
    await it.pass(20_000, 4000);
    const status = await it.entry.status();
    expect([status.state, status.refused + status.passedOn], status.summary).toEqual([state, it.truth.refused]);
  }
});
