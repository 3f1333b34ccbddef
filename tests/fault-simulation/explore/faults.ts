/** The faults that a seed can choose. Each is recorded, so that the judge knows what Stadion could not prevent. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { tried } from "#tests/controller-harness/nodes.ts";
import type { Simulation } from "../simulation.ts";
import type { Dice } from "../timeline.ts";
import { AwkwardGame } from "./awkward-game.ts";
import { type Context, TRAFFIC_MS } from "./context.ts";
import type { Feature } from "./features.ts";

interface Target {
  readonly context: Context;
  readonly region: string;
  readonly cluster: Simulation;
  readonly dice: Dice;
  /** When the fault ends. */
  readonly until: number;
}

interface ClusterFault {
  readonly everyMs: number;
  readonly longestMs: number;
  /** Callers may get no response from the cluster. */
  readonly cutsOff?: boolean;
  start(target: Target): unknown;
  stop?(target: Target): unknown;
}

function loseResponses({ context, region }: Target, fraction: number): void {
  context.requestLoss.set(region, fraction);
  const peer = context.home.peers.get(region);
  if (peer) peer.faults.responseLoss = fraction;
}

const failRequests = ({ cluster }: Target, rate: number): unknown =>
  Object.assign(cluster.network.conditions, { failureRates: { allocator: rate, controller: rate, sidecar: rate } });

const CLUSTER_FAULTS: Partial<Record<Feature, ClusterFault>> = {
  "lost-responses": {
    everyMs: 8000,
    longestMs: 12_000,
    cutsOff: true,
    start: (target) => loseResponses(target, 0.5),
    stop: (target) => loseResponses(target, 0),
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
    start: ({ cluster, until }) => Object.assign(cluster.network, { downUntil: until }),
  },
  "slow-api": {
    everyMs: 20_000,
    longestMs: 10_000,
    start: ({ cluster }) => Object.assign(cluster.network.conditions, { capacity: 30, writeLatencyMs: 400 }),
    stop: ({ cluster: { network, settings } }) =>
      Object.assign(network.conditions, { capacity: settings.capacity, writeLatencyMs: settings.writeLatencyMs }),
  },
  stalls: {
    everyMs: 4000,
    longestMs: 5000,
    start: ({ cluster: { allocators, processors, leader, games }, dice, until }) => {
      const program = dice.pick([
        dice.pick([...allocators, ...processors]),
        leader,
        dice.pick([...games.values()])?.sidecar,
      ]);
      if (program) program.link[dice.chance(0.8) ? "stalledUntil" : "droppedUntil"] = until;
    },
  },
  "allocator-kills": {
    everyMs: 8000,
    longestMs: 0,
    cutsOff: true,
    start: ({ cluster, dice }) => dice.pick([...cluster.allocators, ...cluster.processors]).process.kill(),
  },
  "leader-changes": {
    everyMs: 30_000,
    longestMs: 20_000,
    start: ({ cluster: { leader }, dice, until }) =>
      leader &&
      dice.pick([
        () => leader.process.kill(),
        leader.terminate,
        () => Object.assign(leader.leaseLink, { droppedUntil: until }),
      ])(),
  },
  "sidecar-kills": {
    everyMs: 2000,
    longestMs: 0,
    start: ({ cluster, dice }) => dice.pick([...cluster.games.values()])?.killSidecar(),
  },
};

/** Resolves when the last fault has ended. */
export async function injectFaults(context: Context): Promise<void> {
  const { has, timeline, clusters, record } = context;
  const ends: Promise<unknown>[] = [];
  for (const [name, fault] of Object.entries(CLUSTER_FAULTS).filter(([name]) => has(name as Feature)))
    context.during(name, fault.everyMs, (dice) => {
      const [[region, cluster], ms] = [dice.pick([...clusters]), dice.between(0.2, 1) * fault.longestMs];
      const target = { context, region, cluster, dice, until: timeline.now + ms };
      record({
        type: "fault",
        fault: `${name} in ${region}`,
        until: target.until,
        ...(fault.cutsOff && { cutsOff: region }),
      });
      fault.start(target);
      ends.push(timeline.sleep(ms).then(() => fault.stop?.(target)));
    });
  const games = (): AwkwardGame[] =>
    [...clusters.values()]
      .flatMap((cluster) => [...cluster.games.values()])
      .flatMap(({ game }) => (game instanceof AwkwardGame && !game.process.killed.aborted ? game : []));
  if (has("crashes")) context.during("crashes", 7000, (dice) => dice.pick(games())?.crash("crash"));
  if (has("freezes"))
    context.during("freezes", 15_000, (dice) => dice.pick(games().filter((game) => game.hasPlayers))?.freeze());
  await Promise.all([
    timeline.sleep(TRAFFIC_MS),
    has("node-loss") && loseNode(context),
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

async function restoreEtcd(context: Context): Promise<void> {
  const { timeline, record } = context;
  const dice = context.dice("restore");
  const [region, cluster] = dice.pick([...context.clusters]);
  await timeline.sleep(dice.between(0.2, 0.6) * TRAFFIC_MS);
  const restore = cluster.snapshot();
  const saved = new Map(
    cluster.stored<GameServer>("agones.dev/gameservers").map((server) => [server.metadata.name, server]),
  );
  const running = new Set(cluster.games.keys());
  await timeline.sleep(dice.between(1000, 15_000));
  record({ type: "fault", fault: `restore in ${region}`, losesData: true, until: timeline.now + RESTORE_PAUSE_MS });
  cluster.network.downUntil = timeline.now + 5000;
  await timeline.sleep(3000);
  for (const server of cluster.records.servers.keys()) {
    if (!running.has(server) || !cluster.games.has(server))
      record({ type: "fault", fault: "its Pod differs from the snapshot", server, losesData: true });
    cluster.workload?.observe(server, saved.get(server));
  }
  await restore();
  await timeline.sleep(RESTORE_PAUSE_MS);
}
