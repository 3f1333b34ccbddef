/** The operator of one cluster, who installs the fleet, changes it under traffic, and finally looks at it. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { Node } from "#api/core/node.ts";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { RESTORE_MARKER } from "#kube/restore-marker.ts";
import { fleetOf, versionOf } from "#tests/controller-harness/changes.ts";
import { cordon } from "#tests/controller-harness/node-changes.ts";
import { tried } from "#tests/controller-harness/nodes.ts";
import { patchFleet } from "../fleets.ts";
import { SEATS } from "../judge/facts.ts";
import type { Observation } from "../judge/history.ts";
import { INITIAL_SCORE } from "../records.ts";
import { stateOf } from "../server-oracle.ts";
import type { Simulation } from "../simulation.ts";
import { BROKEN_BUILD, DEFAULT_SETTINGS, HEALTH } from "./awkward-game.ts";
import { type Context, FLEET, TRAFFIC_MS } from "./context.ts";

const PORT = 7777;
const BUFFER = 3;
/** Longer than most matches, and shorter than the life of many servers. */
const MAX_ALLOCATED_MS = 60_000;
/** In all clusters together. */
const REPLICAS = 8;

export const graceMsOf = ({ has }: Context): number => (has("outlasts-sigterm") ? 600_000 : 30_000);

function podOf(context: Context, build: string): GameServerSpec["template"] {
  const { has } = context;
  const probe = { tcpSocket: { port: PORT }, periodSeconds: 5, failureThreshold: 12 };
  const game = {
    name: "game",
    image: `game:${build}`,
    command: ["game"],
    ...(has("liveness-probe") && { livenessProbe: probe }),
    ...(has("startup-probe") && { startupProbe: probe }),
  };
  return { spec: { containers: [game], terminationGracePeriodSeconds: graceMsOf(context) / 1000 } };
}

function serverOf(context: Context): GameServerSpec {
  const { has } = context;
  const parameters = Object.entries(DEFAULT_SETTINGS).map(([name, value]) => ({ name, default: value }));
  return {
    ports: [{ name: "play", containerPort: PORT, protocol: "TCP" }],
    template: podOf(context, "1"),
    ...(!has("no-sdk") && { health: HEALTH }),
    ...(has("reuse") && { reuse: { maxMatches: context.dice("maxMatches").pick([3, 100]) } }),
    ...(has("launch") && { launch: { when: "Allocated", parameters, ...(has("no-sdk") && { readyOnPort: "play" }) } }),
    lists: {
      ...(has("seats") && { players: { capacity: BigInt(SEATS), values: [] } }),
      ...(has("counters") && { teams: { capacity: 100n, values: [] } }),
    },
    ...(has("counters") && {
      counters: { rooms: { count: 0n, capacity: 100n }, score: { count: INITIAL_SCORE, capacity: 2n ** 63n - 1n } },
    }),
    ...(has("lifetime") && { lifetime: { maxReadySeconds: 90, maxAllocatedSeconds: MAX_ALLOCATED_MS / 1000 } }),
  };
}

export class Operator {
  readonly #context: Context;
  readonly #region: string;
  readonly #cluster: Simulation;
  readonly #replicas: number;

  constructor(context: Context, region: string, cluster: Simulation, sizes: { buffer?: number; replicas?: number }) {
    const { buffer = BUFFER, replicas = REPLICAS / context.clusters.size } = sizes;
    this.#context = context;
    this.#region = region;
    this.#cluster = cluster;
    this.#replicas = context.has("autoscaler") ? buffer : replicas;
  }

  async install(): Promise<void> {
    const { has, record } = this.#context;
    const { client } = this.#cluster;
    const dice = this.#context.dice("fleet");
    await client.create(CONFIG_MAPS, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: RESTORE_MARKER, namespace: "default" },
    });
    const fleet = fleetOf(FLEET, this.#replicas, "1", {
      template: { metadata: { labels: { updated: "false" } }, spec: serverOf(this.#context) },
      scheduling: dice.pick(["Packed", "Distributed"] as const),
      ...(has("recreate") && { strategy: { type: "Recreate" } }),
      ...(has("canary") && {
        strategy: { type: "RollingUpdate", canary: { steps: [{ weight: 50, minSeconds: 20 }] } },
      }),
    });
    await client.create(FLEETS, fleet);
    if (has("lifetime")) record({ type: "operated", change: "sets a lifetime", maxAllocatedMs: MAX_ALLOCATED_MS });
    if (!has("autoscaler")) return;
    record({ type: "operated", change: "installs an autoscaler" });
    await client.create(FLEETAUTOSCALERS, {
      apiVersion: "autoscaling.agones.dev/v1",
      kind: "FleetAutoscaler",
      metadata: fleet.metadata,
      spec: {
        fleetName: FLEET,
        policy: {
          type: "Buffer",
          buffer: { bufferSize: this.#replicas, minReplicas: 0, maxReplicas: 4 * this.#replicas + 2 },
        },
        sync: { type: "FixedInterval", fixedInterval: { seconds: 5 } },
        ...(has("adaptive-buffer") && {
          behavior: { adaptiveBuffer: { targetMissPercent: 5, maxBufferSize: 2 * this.#replicas } },
        }),
      },
    });
  }

  /** Makes the changes that the seed has chosen, while the traffic lasts. */
  async operate(): Promise<void> {
    const { has, timeline } = this.#context;
    const later = (purpose: string): Promise<void> =>
      timeline.sleep(this.#context.dice(purpose).between(0.1, 0.7) * TRAFFIC_MS);
    if (has("scaling"))
      this.#context.during(`scaling in ${this.#region}`, 20_000, (dice) =>
        this.#scale(dice.pick([0, 1, this.#replicas, this.#replicas + 3])),
      );
    await Promise.all([
      has("release") &&
        later("release").then(() => this.#release(has("broken-build") ? BROKEN_BUILD : "2", has("pause"))),
      has("undo") && later("release").then(() => this.#undo()),
      has("drain") && later("drain").then(() => this.#drain()),
    ]);
  }

  /** Resumes or undoes the release, and gives the fleet its size back. */
  async finish(): Promise<void> {
    const { has, record } = this.#context;
    if (has("broken-build") && !has("recreate", "scaling")) {
      const sets = this.#cluster.stored<GameServerSet>("agones.dev/gameserversets");
      const stable = sets.find(({ spec }) => spec.template.spec.template.spec.containers[0]?.image === "game:1");
      record({ type: "operated", change: "notices the broken build", stableReplicas: stable?.spec.replicas ?? 0 });
    }
    if (has("scaling")) await this.#scale(this.#replicas);
    if (has("release")) await this.#release(this.#finalBuild, false);
  }

  inspect(): Observation & { type: "settled" } {
    const [fleet] = this.#cluster.stored<Fleet>("agones.dev/fleets");
    const drained = this.#cluster.stored<Node>("/nodes").find(({ spec }) => spec?.unschedulable);
    const { phase, reason, canary } = fleet?.status?.rollout ?? {};
    // Games that fail for no reason that Stadion can see count against their build. An undecided canary waits for more matches.
    const isStopped = /Blocked|Aborted/.test(`${phase}`) || (reason === "Canary" && canary?.failures);
    const mayBeBlamed = isStopped && this.#context.has("crashes", "freezes", "failed-loads", "restore", "director");
    return {
      type: "settled",
      region: this.#region,
      replicas: this.#replicas,
      ...(!this.#context.has("adaptive-buffer") && phase === "Complete" && { maxReady: this.#replicas }),
      build: mayBeBlamed ? undefined : this.#finalBuild,
      rollout: `${phase}/${reason}`,
      servers: this.#servers().map((server) => ({
        server: server.metadata.name ?? "",
        state: stateOf(server) ?? "",
        build: versionOf(server),
        ...(drained && server.status?.nodeName === drained.metadata.name && { isOnDrainedNode: true }),
      })),
    };
  }

  get #finalBuild(): string {
    return this.#context.has("release") && !this.#context.has("broken-build", "undo") ? "2" : "1";
  }

  #servers(): GameServer[] {
    return this.#cluster.stored<GameServer>("agones.dev/gameservers").filter((server) => stateOf(server) !== "Deleted");
  }

  #scale(replicas: number): Promise<void> {
    this.#context.record({ type: "operated", change: `scales ${this.#region} to ${replicas}` });
    return patchFleet(this.#cluster, FLEET, { replicas });
  }

  #release(build: string, paused: boolean): Promise<void> {
    this.#context.record({
      type: "operated",
      change: `applies build ${build} in ${this.#region}`,
      [paused ? "held" : "allowed"]: build,
    });
    const template = podOf(this.#context, build) as unknown as JsonObject;
    return patchFleet(this.#cluster, FLEET, {
      ...(this.#context.has("pause") && { paused }),
      template: { metadata: { labels: { updated: `${build !== "1"}` } }, spec: { template } },
    });
  }

  /** Going back before a release is complete rejects its build. */
  async #undo(): Promise<void> {
    const hasMatch = (): boolean =>
      this.#servers().some((server) => versionOf(server) === "2" && stateOf(server) === "Allocated");
    await this.#context.waitUntil(20_000, hasMatch);
    await this.#context.timeline.sleep(1500);
    const { revision, stableRevision } = this.#cluster.stored<Fleet>("agones.dev/fleets")[0]?.status?.rollout ?? {};
    if (stableRevision && stableRevision !== revision)
      this.#context.record({ type: "operated", change: "undoes the release", region: this.#region, rejected: "2" });
    await this.#release("1", false);
  }

  async #drain(): Promise<void> {
    const node = this.#servers()[0]?.status?.nodeName || "node-0";
    this.#context.record({ type: "operated", change: `cordons ${node} in ${this.#region}` });
    this.#cluster.records.cordonedNode = node;
    await tried(cordon(this.#cluster.client, node));
  }
}
