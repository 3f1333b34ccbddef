/** Multi-cluster allocation: the home cluster forwards to two others, which fail in every way and recover. */
import type { LatencySetting } from "#api/allocation/placement.ts";
import type { CallOptions, Request } from "./callers.ts";
import { createFleets, createPolicy, createPool, patchFleet } from "./fleets.ts";
import type { Peer } from "./peers.ts";
import { type Call, COMMON, choseFreely, FAILOVER_MS, RARE, REGIONS, RegionOracle } from "./region-oracle.ts";
import type { Scenario } from "./run.ts";
import { fleetOf } from "./server-oracle.ts";
import type { Simulation } from "./simulation.ts";

const DEADLINE_MS = 3000;
const OUTAGE_MS = 10_000;
const STORM_MS = 20_000;
/** A replica avoids a cluster for up to 30 s after its outage, and then needs a request that prefers it. */
const RETURN_MS = 60_000;
const POOL_SIZE = 300;
const RARE_POOL_SIZE = 40;
/** A fleet that has no server until a caller waits for one. */
const SCARCE = "scarce";

/** Each starts an outage that lasts until the given time, or until `restore`. */
const OUTAGES = {
  refused: (peer) => {
    peer.faults.refuses = true;
    peer.resetConnections();
  },
  silent: ({ faults }, until) => Object.assign(faults, { requestsHeldUntil: until, responsesHeldUntil: until }),
  "lost responses": ({ faults }, until) => Object.assign(faults, { responsesHeldUntil: until }),
  slow: ({ faults, cluster }) => Object.assign(faults, { responseDelayMs: cluster.timeline.pick([1500, 4000]) }),
  errors: ({ faults }) => Object.assign(faults, { proxyFails: true }),
  "API server down": ({ cluster }, until) => Object.assign(cluster.network, { downUntil: until }),
  "API server silent": ({ cluster }, until) => {
    for (const { link } of cluster.allocators) link.droppedUntil = until;
  },
  "failing allocations": ({ faults }) => Object.assign(faults, { failing: 1 }),
  "slow writes": ({ cluster: { network, timeline } }) => {
    const delayMs = timeline.pick([1500, 4000]);
    network.admissionDelayMs = ({ method, path }) => (method === "PUT" && path.includes("/gameservers/") ? delayMs : 0);
  },
} satisfies Record<string, (peer: Peer, until: number) => unknown>;
type Kind = keyof typeof OUTAGES;
const KINDS = Object.keys(OUTAGES) as Kind[];
/** Health checks do not show these. */
const HIDDEN: readonly string[] = ["failing allocations", "slow writes"] satisfies Kind[];

function restore(peer: Peer): void {
  peer.faults = {};
  peer.cluster.network.admissionDelayMs = () => 0;
}

const scenario = (events: (run: RegionRun) => Promise<void>): Scenario => ({
  peers: () => REGIONS.slice(0, -1),
  settings: (timeline) => ({
    allocators: timeline.pick([2, 3]),
    allocatorRate: { perSecond: 400, burst: 500 },
    controllerRate: { perSecond: 400, burst: 500 },
    capacity: 2000,
    latencyMs: 1,
    writeLatencyMs: timeline.pick([3, 10]),
    watchLagMs: timeline.pick([2, 50]),
    skewMs: 3000,
    failureRates: {},
  }),
  run: (simulation) => new RegionRun(simulation).run(events),
});

export const darkRegion = scenario((run) => run.outages(["refused", "silent", "lost responses", "intermittent"]));
export const brokenRegion = scenario((run) =>
  run.outages(["slow", "errors", "API server down", "API server silent", "failing allocations", "slow writes"]),
);
export const regionStorm = scenario((run) => run.storm());

class RegionRun {
  readonly #home: Simulation;
  readonly #clusters: ReadonlyMap<string, Simulation>;
  readonly #oracle: RegionOracle;
  readonly #matchmakers: Promise<unknown>[] = [];
  readonly #keyed: Request[] = [];
  readonly #scarce = new Map<string, number>();
  /** Most parties are near this region. */
  #crowded = "";
  #isStormy = false;
  #stopLoad = (): void => {};

  constructor(home: Simulation) {
    this.#home = home;
    this.#clusters = new Map(REGIONS.map((region) => [region, home.peers.get(region)?.cluster ?? home]));
    this.#oracle = new RegionOracle(
      home.records,
      (server) =>
        REGIONS.find((region) => this.#clusters.get(region)?.records.servers.get(server.name) === server) ?? "",
    );
  }

  async run(events: (run: RegionRun) => Promise<void>): Promise<void> {
    const { timeline, callers, records } = this.#home;
    await Promise.all([...this.#clusters].map(([region, cluster]) => this.#setUp(region, cluster)));
    this.#setLoad(4);
    const started = timeline.now;
    await this.#waitFor(timeline.pick(REGIONS));
    await timeline.sleep(10_000);
    this.#oracle.checkCalm(this.#oracle.between(started, timeline.now));
    await events(this);
    this.#stopLoad();
    await Promise.all(this.#matchmakers);
    await timeline.sleep(RETURN_MS);
    for (const { id } of callers.unfinished) records.violation("every call finishes", id);
    await Promise.all(
      this.#keyed.filter(({ record }) => record.received.size === 0).map((each) => this.#collect(each)),
    );
    this.#oracle.checkPlacement();
    for (const [region, cluster] of this.#clusters)
      if (
        ![...cluster.records.servers.values()].some(
          ({ stored, allocation }) => fleetOf(stored) === COMMON && !allocation,
        )
      )
        records.violation("the scenario has enough servers", region);
  }

  /** One after the other, in a random order. */
  async outages(kinds: readonly (Kind | "intermittent")[]): Promise<void> {
    const { timeline, peers } = this.#home;
    const shuffled = kinds.map((kind) => ({ kind, order: timeline.random() })).sort((a, b) => a.order - b.order);
    for (const { kind } of shuffled) await this.#outage(kind, ...timeline.pick([...peers]));
  }

  #setLoad(perSecond: number): void {
    this.#stopLoad();
    this.#stopLoad = this.#home.timeline.repeat(1000 / perSecond, () => this.#matchmakers.push(this.#matchmake()));
  }

  async #setUp(region: string, cluster: Simulation): Promise<void> {
    cluster.matchesEnd = false;
    await createPool(cluster, COMMON, POOL_SIZE, `${region}-${COMMON}`);
    if (region === RARE.region) await createPool(cluster, RARE.fleet, RARE_POOL_SIZE);
    await createFleets(cluster, { [SCARCE]: { replicas: 0 } });
    await createPolicy(this.#home, region, (REGIONS as readonly string[]).indexOf(region));
    await cluster.timeline.sleep(FAILOVER_MS);
  }

  /** Fails a cluster, restores it, and waits until every replica uses it again. */
  async #outage(kind: Kind | "intermittent", region: string, peer: Peer): Promise<void> {
    const { timeline, allocators } = this.#home;
    let from = timeline.now;
    const fail = async (each: Kind, ms: number): Promise<void> => {
      OUTAGES[each](peer, timeline.now + ms);
      await timeline.sleep(ms);
      restore(peer);
    };
    this.#crowded = region;
    this.#setLoad(4);
    if (kind === "intermittent") {
      const each = timeline.pick(KINDS.filter((other) => !HIDDEN.includes(other)));
      await fail(each, timeline.between(3000, 4000));
      for (let relapse = 0; relapse < 4; relapse++) {
        await timeline.sleep(timeline.between(500, 2500));
        // Only the first relapse shows that the cluster is unstable.
        if (relapse === 0) from = timeline.now;
        await fail(each, timeline.between(3000, 4000));
      }
    } else {
      const failure = fail(kind, OUTAGE_MS);
      if (timeline.chance(0.3)) timeline.pick(allocators).process.kill();
      await timeline.sleep(2 * FAILOVER_MS);
      if (!HIDDEN.includes(kind))
        this.#matchmakers.push(this.#waitFor(timeline.pick(REGIONS.filter((each) => each !== region))));
      await failure;
    }
    const until = timeline.now;
    this.#setLoad(1.5);
    const isBack = ({ process }: (typeof allocators)[number]): boolean =>
      this.#oracle.between(until, timeline.now).some((call) => call.replica === process && choseFreely(call, region));
    await this.#home.expectWithin(RETURN_MS, "a cluster that has recovered is taken back", () =>
      allocators.every(isBack) ? undefined : `${region}, after the outage "${kind}"`,
    );
    await timeline.sleep(DEADLINE_MS);
    await Promise.all(this.#matchmakers.splice(0));
    this.#oracle.checkOutage({ kind, region, from, until, isHidden: HIDDEN.includes(kind) });
    this.#oracle.checkReturn(this.#oracle.between(until, timeline.now), region);
  }

  /** Short, overlapping failures of everything, with impatient callers. Only the safety rules apply. */
  async storm(): Promise<void> {
    const { timeline, peers } = this.#home;
    const clusters = [...this.#clusters.values()];
    this.#isStormy = true;
    this.#setLoad(12);
    for (const { network } of clusters) network.conditions.failureRates = { allocator: 0.05 };
    const stops = [
      timeline.repeat(2000, () => timeline.pick(timeline.pick(clusters).allocators).process.kill()),
      timeline.repeat(2000, () => {
        const [peer, ms] = [timeline.pick([...peers.values()]), timeline.between(100, 3000)];
        if (timeline.chance(0.5)) peer.faults.responseLoss = 0.3;
        else OUTAGES[timeline.pick(KINDS)](peer, timeline.now + ms);
        timeline.after(ms, () => restore(peer));
      }),
    ];
    await timeline.sleep(STORM_MS);
    for (const stop of stops) stop();
    for (const { network } of clusters) network.conditions.failureRates = {};
    this.#isStormy = false;
  }

  /** One party. A key is repeated with new latencies until it has a server, and sometimes after that. */
  async #matchmake(): Promise<void> {
    const { timeline, callers } = this.#home;
    const fleet = timeline.chance(0.85) ? COMMON : timeline.pick([RARE.fleet, "absent"]);
    const keyed = timeline.chance(0.75);
    const waits = timeline.chance(fleet === "absent" ? 0.7 : 0.1);
    const request = callers.request({
      fleet,
      keyed,
      multiCluster: true,
      explain: true,
      ...(waits && { waitSeconds: 2 }),
    });
    let isFree = true;
    if (keyed) this.#keyed.push(request);
    if (keyed && this.#isStormy && timeline.chance(0.3)) {
      isFree = false;
      this.#matchmakers.push(this.#send(request, isFree, this.#habits()));
    }
    for (let attempt = 0; attempt < (keyed ? 3 : 1); attempt++) {
      if (attempt > 0) await timeline.sleep(timeline.pick([0, 100, 1000]));
      const { outcome, pinnedCluster } = await this.#send(request, isFree, this.#habits());
      isFree &&= outcome === "UnAllocated" && pinnedCluster === undefined;
      if (outcome === "Allocated" && timeline.chance(0.85)) return;
    }
  }

  #habits(): CallOptions {
    const { timeline } = this.#home;
    const multiClusterSetting = this.#latencies();
    if (!this.#isStormy) return { multiClusterSetting, patienceMs: DEADLINE_MS, announcesDeadline: true };
    return {
      multiClusterSetting,
      patienceMs: timeline.pick([50, 300, DEADLINE_MS, 20_000]) * timeline.between(0.5, 1),
      announcesDeadline: timeline.chance(0.5),
      losesResponse: timeline.chance(0.1),
    };
  }

  #latencies(): LatencySetting {
    const { timeline } = this.#home;
    if (timeline.chance(0.1)) return {};
    const players = ["a", "b", "c"].slice(0, timeline.pick([1, 2, 3]));
    const latencies = REGIONS.filter(() => timeline.chance(0.9)).flatMap((region) => {
      const maxMs = region === this.#crowded ? 100 : 150;
      // Multiples of ten often fall exactly on the limit and on the edge of a band.
      return players.map((player) => ({ player, region, ms: 10 * Math.ceil(timeline.between(0, maxMs) / 10) }));
    });
    return { latencies, ...(timeline.chance(0.5) && { maxLatencyMs: 120 }) };
  }

  /** A caller waits, and a server then starts in one region. */
  async #waitFor(region: string): Promise<void> {
    const { timeline, callers, records } = this.#home;
    const request = callers.request({
      fleet: SCARCE,
      keyed: timeline.chance(0.5),
      multiCluster: true,
      waitSeconds: 20,
    });
    const call = this.#send(request, true, { patienceMs: 25_000, announcesDeadline: true });
    await timeline.sleep(timeline.between(500, 2000));
    this.#scarce.set(region, (this.#scarce.get(region) ?? 0) + 1);
    await patchFleet(this.#clusters.get(region) as Simulation, SCARCE, { replicas: this.#scarce.get(region) ?? 0 });
    const { outcome, sentAt } = await call;
    if (outcome === "Allocated") records.count("waits served");
    else
      records.violation(
        "a waiting request gets a server that starts in any working region",
        `${outcome}, sent at ${sentAt}`,
      );
  }

  /** Repeats a key that has not received a server. */
  async #collect(request: Request): Promise<void> {
    const [taken] = request.record.allocations;
    if (!taken) return;
    const { server } = await this.#send(request, false, { multiClusterSetting: this.#latencies() });
    this.#home.records.count("servers collected late");
    if (server !== taken.server.name)
      this.#home.records.violation(
        "a repeated key gets its server, whatever its latencies",
        request.record.id,
        taken.server,
      );
  }

  async #send(request: Request, isFree: boolean, options: CallOptions): Promise<Call> {
    const { timeline, allocators } = this.#home;
    while (!allocators.some(({ ready }) => ready)) await timeline.sleep(100);
    const allocator = timeline.pick(allocators.filter(({ ready }) => ready));
    const sent = {
      request: request.record,
      setting: options.multiClusterSetting ?? {},
      isFree,
      replica: allocator.process,
      replicaAgeMs: allocator.process.monotonic(),
      sentAt: timeline.now,
    };
    let said: Pick<Call, "region" | "server" | "pinnedCluster" | "clusters"> = {};
    const outcome = await request.send({
      ...options,
      allocator,
      onResponse: (result) => {
        if (result.type === "allocated")
          said = { ...result.response.status, server: result.response.status?.gameServerName };
        else said = { clusters: result.failure.clusters, pinnedCluster: result.failure.pinnedCluster };
      },
    });
    const call = { ...said, ...sent, outcome, endedAt: timeline.now };
    this.#oracle.calls.push(call);
    return call;
  }
}
