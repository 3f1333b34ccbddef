/** The faults that a seed can choose. Each is recorded, so that the judge knows what Stadion could not prevent. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { tried } from "#tests/controller-harness/nodes.ts";
import type { EntryOf, Part } from "../judge/history.ts";
import { REQUEST_TIMEOUT_MS } from "../network.ts";
import type { Simulation } from "../simulation.ts";
import type { Dice } from "../timeline.ts";
import { AwkwardGame } from "./awkward-game.ts";
import { type Context, FAR, HOME, ROLLBACK_MS, TRAFFIC_MS } from "./context.ts";
import type { Feature } from "./features.ts";

interface Target {
  readonly context: Context;
  readonly region: string;
  readonly cluster: Simulation;
  readonly dice: Dice;
  /** When the fault ends. */
  readonly until: number;
}

type Damage = Pick<EntryOf<"fault">, "impairs" | "sidecarOf" | "until" | "forgetsEnds">;

const PROGRAMS: readonly Part[] = ["allocator", "controller", "sidecar"];
/** The time until another replica takes over a Lease. */
const LEASE_MS = 17_000;

interface ClusterFault {
  readonly everyMs: number;
  readonly longestMs: number;
  /** It matters most while several servers are Ready, as when the traffic starts. */
  readonly strikesAtStart?: true;
  /** Returns what it impairs, or undefined if it found nothing to strike. */
  start(target: Target): Damage | undefined;
  stop?(target: Target): unknown;
}

function loseResponses({ context, region }: Target, fraction: number): Damage {
  context.requestLoss.set(region, fraction);
  for (const { peers } of context.clusters.values())
    Object.assign(peers.get(region)?.faults ?? {}, { responseLoss: fraction });
  return { impairs: ["network"] };
}

/** Changes the API server or the way to it, which all programs depend on. */
function changeApi<T extends object>(target: T, values: Partial<T>): Damage {
  Object.assign(target, values);
  return { impairs: PROGRAMS };
}

/** Some watches expire too. */
const failRequests = ({ cluster }: Target, rate: number): Damage => ({
  ...changeApi(cluster.network.conditions, { failureRates: { allocator: rate, controller: rate, sidecar: rate } }),
  forgetsEnds: true,
});

const commitLate = ({ cluster, dice }: Target, rate: number): Damage =>
  changeApi(cluster.network, {
    delaysRequest: ({ method, path }) => method !== "GET" && path.includes("/gameservers") && dice.chance(rate),
  });

/** Delays updates of GameServers, as a slow webhook would. */
const delayWrites = ({ cluster, dice }: Target, maxMs: number): Damage =>
  changeApi(cluster.network, {
    admissionDelayMs: ({ method, path }) =>
      method === "PUT" && path.includes("/gameservers/") ? dice.between(0.3, 1) * maxMs : 0,
  });

function rejectAllocations({ cluster }: Target, rejects: boolean): Damage {
  cluster.network.deniesRequest = ({ role }, { method, path }) =>
    rejects && role === "allocator" && method === "PUT" && path.includes("/gameservers/");
  return { impairs: ["allocator"] };
}

/** Holds back one program's watches, or drops all of its traffic. */
function stall({ cluster: { allocators, processors, leader, games }, dice, until }: Target): Damage | undefined {
  const pod = dice.pick([...games.values()]);
  const program = dice.pick([dice.pick([...allocators, ...processors]), leader, pod?.sidecar]);
  if (!program) return undefined;
  const drops = dice.chance(0.2);
  const field = drops ? "droppedUntil" : "stalledUntil";
  program.link[field] = Math.max(program.link[field], until);
  return {
    impairs: [program.process.role as Part],
    ...(program === pod?.sidecar && { sidecarOf: pod.record.name }),
    ...(drops && { until: until + REQUEST_TIMEOUT_MS }),
  };
}

/** A processor can also hang, and then continue with requests that another has served meanwhile. */
function killAllocator({ cluster: { allocators, processors }, dice, until }: Target): Damage {
  const program = dice.pick([...allocators, ...processors]);
  const { process, link } = program;
  if ("routes" in program && dice.chance(0.3)) {
    process.pausedUntil = Math.max(process.pausedUntil, until + dice.between(1000, 10_000));
    link.stalledUntil = Math.max(link.stalledUntil, process.pausedUntil);
    return { impairs: ["network"], until: process.pausedUntil };
  }
  process.kill();
  return { impairs: ["network"], forgetsEnds: true };
}

/** An allocator's watches miss every change for a while, and it must then list again. */
function expireWatches({ cluster: { allocators }, dice, until }: Target): Damage {
  const { link } = dice.pick(allocators);
  link.stalledUntil = Math.max(link.stalledUntil, until);
  link.expiresUntil = link.stalledUntil;
  return { impairs: ["allocator"], until: link.stalledUntil, forgetsEnds: true };
}

function changeLeader({ cluster: { leader }, dice, until }: Target): Damage | undefined {
  if (!leader) return undefined;
  dice.pick([
    () => leader.process.kill(),
    leader.terminate,
    () => Object.assign(leader.leaseLink, { droppedUntil: until }),
  ])();
  return { impairs: ["controller"], until: until + LEASE_MS };
}

const CLUSTER_FAULTS: Partial<Record<Feature, ClusterFault>> = {
  "lost-responses": {
    everyMs: 15_000,
    longestMs: 12_000,
    start: (target) => loseResponses(target, 0.5),
    stop: (target) => loseResponses(target, 0),
  },
  "late-commits": {
    everyMs: 25_000,
    longestMs: 20_000,
    start: (target) => commitLate(target, 0.4),
    stop: (target) => commitLate(target, 0),
  },
  "rejected-writes": {
    strikesAtStart: true,
    everyMs: 60_000,
    longestMs: 5000,
    start: (target) => rejectAllocations(target, true),
    stop: (target) => rejectAllocations(target, false),
  },
  "slow-writes": {
    strikesAtStart: true,
    everyMs: 40_000,
    longestMs: 15_000,
    start: (target) => delayWrites(target, 1000),
    stop: (target) => delayWrites(target, 0),
  },
  "api-errors": {
    everyMs: 15_000,
    longestMs: 20_000,
    start: (target) => failRequests(target, 0.1),
    stop: (target) => failRequests(target, 0),
  },
  "api-outages": {
    everyMs: 35_000,
    longestMs: 25_000,
    start: ({ cluster, until }) => changeApi(cluster.network, { downUntil: until }),
  },
  "slow-api": {
    everyMs: 20_000,
    longestMs: 10_000,
    start: ({ cluster }) => changeApi(cluster.network.conditions, { capacity: 30, writeLatencyMs: 400 }),
    stop: ({ cluster: { network, settings } }) =>
      changeApi(network.conditions, { capacity: settings.capacity, writeLatencyMs: settings.writeLatencyMs }),
  },
  stalls: { everyMs: 4000, longestMs: 5000, start: stall },
  relists: { everyMs: 25_000, longestMs: 12_000, start: expireWatches },
  "allocator-kills": { everyMs: 8000, longestMs: 0, start: killAllocator },
  "leader-changes": { everyMs: 30_000, longestMs: 20_000, start: changeLeader },
};

function recordSidecarFault(context: Context, server: string, fault: string, more?: Partial<EntryOf<"fault">>): void {
  const [region] = context.clusters.entries().find(([, { games }]) => games.has(server)) ?? [];
  if (region) context.record({ type: "fault", fault, region, impairs: ["sidecar"], sidecarOf: server, ...more });
}

/** Kills sidecars soon after their games have done something, when they have the most to lose. */
function killSidecars(context: Context): void {
  const dice = context.dice("sidecar kills");
  context.onEntry(({ type, server }) => {
    if (!server || !dice.chance(type === "started" ? 0.3 : 0.04)) return;
    context.timeline.after(dice.around(dice.pick([5, 500])), () => {
      if (context.partitioned.has(server)) return;
      recordSidecarFault(context, server, "sidecar-kills");
      context.podOf(server)?.killSidecar();
    });
  });
}

/** Cuts a sidecar off from the API server. Players still reach its game. */
async function partition(context: Context, server: string, ms: number, losesData = false): Promise<void> {
  const { timeline, partitioned } = context;
  const link = context.podOf(server)?.sidecar.link;
  if (!link || partitioned.has(server)) return;
  link.droppedUntil = timeline.now + ms;
  recordSidecarFault(context, server, "partition", { until: link.droppedUntil + REQUEST_TIMEOUT_MS, losesData });
  partitioned.add(server);
  await timeline.sleep(ms);
  partitioned.delete(server);
}

/** The API server goes down just as an allocator takes a server. The write may still arrive, but the allocator gives up before it knows. */
async function interruptWrite(context: Context): Promise<void> {
  const { timeline, home, record } = context;
  const { network, records } = home;
  const dice = context.dice("outage during a write");
  await timeline.sleep(dice.between(0, 0.2) * TRAFFIC_MS);
  let isArmed = true;
  timeline.after(0.3 * TRAFFIC_MS, () => {
    isArmed = false;
  });
  network.onWriteSent.push(({ role }, write) => {
    const server = records.servers.get(/\/gameservers\/(.+)/.exec(write.path)?.[1] ?? "")?.stored;
    if (!isArmed || role !== "allocator" || server?.status?.state !== "Ready") return;
    isArmed = false;
    network.downUntil = Math.max(network.downUntil, timeline.now + (context.has("plain") ? 33_000 : 12_000));
    if (dice.chance(0.7)) network.lateRequests.add(write);
    record({ type: "fault", fault: "outage-during-write", region: HOME, impairs: PROGRAMS, until: network.downUntil });
  });
}

/** The far region cannot be reached for the rest of the run. */
async function loseRegion(context: Context): Promise<void> {
  const dice = context.dice("dead region");
  await context.timeline.sleep(dice.between(0.1, 0.7) * TRAFFIC_MS);
  const how = dice.pick(["refused", "silent"] as const);
  context.record({ type: "fault", fault: "dead-region", region: FAR, impairs: ["network"], until: Infinity });
  context.deadRegions.set(FAR, how);
  for (const peer of context.clusters.values().flatMap(({ peers }) => peers.values())) {
    peer.faults = how === "silent" ? { requestsHeldUntil: 1e9, responsesHeldUntil: 1e9 } : { refuses: true };
    if (how === "refused") peer.resetConnections();
  }
}

/** Resolves when the last fault has ended. */
export async function injectFaults(context: Context): Promise<void> {
  const { has, timeline, clusters, record } = context;
  const ends: Promise<unknown>[] = [];
  for (const [name, fault] of Object.entries(CLUSTER_FAULTS).filter(([name]) => has(name as Feature))) {
    const strike = (dice: Dice): void => {
      const [[region, cluster], ms] = [dice.pick([...clusters]), dice.between(0.2, 1) * fault.longestMs];
      const target = { context, region, cluster, dice, until: timeline.now + ms };
      const damage = fault.start(target);
      if (damage) record({ type: "fault", fault: name, region, until: target.until, ...damage });
      ends.push(timeline.sleep(ms).then(() => fault.stop?.(target)));
    };
    context.during(name, fault.everyMs, strike);
    if (fault.strikesAtStart) strike(context.dice(`first of ${name}`));
  }
  const games = (): AwkwardGame[] =>
    [...clusters.values()]
      .flatMap((cluster) => [...cluster.games.values()])
      .flatMap(({ game }) => (game instanceof AwkwardGame && !game.process.killed.aborted ? game : []));
  if (has("sidecar-kills")) killSidecars(context);
  if (has("partitions")) {
    const dice = context.dice("partitions");
    context.onEntry(({ type, server = "" }) => {
      if (type === "joined" && context.partitioned.size < 2 && dice.chance(0.2))
        ends.push(partition(context, server, 50_000));
    });
  }
  if (has("evictions"))
    context.during("evictions", 20_000, (dice) => dice.pick(games().filter((game) => game.hasPlayers))?.evict());
  if (has("crashes")) context.during("crashes", 7000, (dice) => dice.pick(games())?.crash("crash"));
  if (has("freezes"))
    context.during("freezes", 15_000, (dice) => dice.pick(games().filter((game) => game.hasPlayers))?.freeze());
  await Promise.all([
    timeline.sleep(TRAFFIC_MS),
    has("node-loss") && loseNode(context),
    has("dead-region") && clusters.has(FAR) && loseRegion(context),
    has("outage-during-write") && interruptWrite(context),
    has("restore") && restoreEtcd(context),
  ]);
  await Promise.all(ends);
}

async function loseNode(context: Context): Promise<void> {
  const dice = context.dice("node loss");
  const cluster = dice.pick([...context.clusters.values()]);
  await context.timeline.sleep(dice.between(0.1, 0.9) * TRAFFIC_MS);
  const node = dice.pick(cluster.stored<Pod>("/pods"))?.spec.nodeName || "node-0";
  await cluster.client.delete(NODES, "", node);
  const pods = cluster.stored<Pod>("/pods").filter(({ spec }) => spec.nodeName === node);
  const names = pods.map(({ metadata }) => metadata.name ?? "");
  const recordLoss = (server: string): void => context.record({ type: "fault", fault: `${node} is lost`, server });
  // Allocators avoid all of them at once. A game may still start before its Pod is removed, and is then lost too.
  names.forEach(recordLoss);
  for (const name of names) {
    recordLoss(name);
    cluster.games.get(name)?.exit();
    await tried(cluster.client.delete(PODS, "default", name, { gracePeriodSeconds: 0 }));
  }
}

/** The controller's wait for the SDK servers, and the time until it notices the restore. */
const RESTORE_PAUSE_MS = 65_000;

const isLoading = ({ metadata, status }: GameServer): boolean =>
  status?.state === "Allocated" && !metadata.annotations?.["agones.dev/sdk-loaded"];

interface Snapshot {
  readonly restore: () => Promise<void>;
  readonly saved: ReadonlyMap<string | undefined, GameServer>;
  readonly running: ReadonlySet<string>;
}

const snapshotOf = (cluster: Simulation): Snapshot => ({
  restore: cluster.snapshot(),
  saved: new Map(cluster.stored<GameServer>("agones.dev/gameservers").map((server) => [server.metadata.name, server])),
  running: new Set(cluster.games.keys()),
});

/** Takes a snapshot while a match loads, and waits for its players. After the restore, that match looks overdue. */
async function snapshotDuringLoad(
  { timeline }: Context,
  cluster: Simulation,
): Promise<(Snapshot & { readonly server: string }) | undefined> {
  const snapshots = new Map<string, Snapshot>();
  for (const until = timeline.now + TRAFFIC_MS / 2; timeline.now < until; await timeline.sleep(100))
    for (const [server, { game, record }] of cluster.games) {
      const snapshot = snapshots.get(server);
      if (record.stored?.status?.state !== "Allocated") snapshots.delete(server);
      else if (isLoading(record.stored)) snapshots.set(server, snapshot ?? snapshotOf(cluster));
      else if (snapshot && game instanceof AwkwardGame && game.hasPlayers) return { ...snapshot, server };
    }
  return undefined;
}

async function restoreEtcd(context: Context): Promise<void> {
  const { timeline, record } = context;
  const dice = context.dice("restore");
  const [region, cluster] = dice.pick([...context.clusters]);
  await timeline.sleep(dice.between(0.2, 0.6) * TRAFFIC_MS);
  const ofLoad = context.has("load-seconds") ? await snapshotDuringLoad(context, cluster) : undefined;
  const { restore, saved, running } = ofLoad ?? snapshotOf(cluster);
  await timeline.sleep(ofLoad ? 1500 : dice.between(1000, 15_000));
  const silence = ofLoad && partition(context, ofLoad.server, 2 * RESTORE_PAUSE_MS, true);
  record({
    type: "fault",
    fault: "restore",
    region,
    impairs: PROGRAMS,
    losesData: true,
    forgetsEnds: true,
    until: timeline.now + RESTORE_PAUSE_MS,
  });
  cluster.network.downUntil = timeline.now + 5000;
  await timeline.sleep(ROLLBACK_MS);
  for (const server of cluster.records.servers.keys()) {
    if (!running.has(server) || !cluster.games.has(server))
      record({ type: "fault", fault: "its Pod differs from the snapshot", server, losesData: true });
    cluster.workload?.observe(server, saved.get(server), "cluster");
  }
  await restore();
  await Promise.all([timeline.sleep(RESTORE_PAUSE_MS), silence]);
}
