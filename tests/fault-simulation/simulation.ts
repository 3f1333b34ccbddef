/** One simulated cluster: the embedded API server, Stadion's programs, games, callers and the oracles. */
import { createHash } from "node:crypto";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import type { Lease } from "#api/core/resources.ts";
import type { Launch } from "#api/core/supervision.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import type { RequestRate } from "#kube/transport/throttled-transport.ts";
import type { Change } from "#local-kube/store/objects.ts";
import { MemoryStore } from "#local-kube/store/testing/memory-store.ts";
import { type EmbeddedTestApi, openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { CONTROLLER_LEASE } from "../../src/bin/wiring/controller.ts";
import { Callers } from "./callers.ts";
import { ClusterOracle } from "./cluster-oracle.ts";
import type { GamePod, GameProcess } from "./game-pod.ts";
import { reportPods, startKubernetes } from "./kubernetes.ts";
import { type Conditions, Link, Network } from "./network.ts";
import { Peer } from "./peers.ts";
import {
  type Allocator,
  type Controller,
  type Processor,
  type Program,
  startAllocator,
  startController,
  startProcessor,
} from "./programs.ts";
import { Records } from "./records.ts";
import { ServerOracle } from "./server-oracle.ts";
import { Process, type Role, type Timeline } from "./timeline.ts";

/** From the exit of a program until it starts again. */
export const LONGEST_RESTART_MS = 2000;

export interface Settings extends Readonly<Conditions> {
  readonly allocators: number;
  readonly allocatorRate: RequestRate;
  readonly controllerRate: RequestRate;
  /** The largest difference between two clocks. */
  readonly skewMs: number;
  readonly hasProcessor?: boolean;
}

/** A scenario's own games, in place of `Game`. The judge then has the rules of `ServerOracle`. They get their Pod's grace period. */
export interface Workload {
  newGame(pod: GamePod, launch: Launch | undefined): GameProcess;
  /** Called at each commit. `server` is undefined for a deletion. */
  observe(name: string, server: GameServer | undefined, author: Role): void;
  observeFleet?(fleet: Fleet): void;
}

export class Simulation {
  readonly timeline: Timeline;
  readonly settings: Settings;
  api: EmbeddedTestApi;
  readonly network: Network;
  /** The clock and the client of Kubernetes and its users. Their requests never fail. */
  readonly clock: Process;
  readonly client: Client;
  readonly records: Records;
  readonly serverOracle: ServerOracle;
  readonly callers = new Callers(this);
  readonly allocators: Allocator[] = [];
  readonly controllers: Controller[] = [];
  readonly processors: Processor[] = [];
  /** The other clusters, by the endpoint that a policy names. */
  readonly peers = new Map<string, Peer>();
  readonly games = new Map<string, GamePod>();
  /** Covers every change that the oracles saw, with its time and author. */
  readonly digest = createHash("sha256");
  /** Choices of the scenario besides the settings, for the report. */
  readonly variant = {};
  /** Whether games make SDK calls at random, and while they are being allocated. */
  gamesInterfere = false;
  matchesEnd = true;
  workload: Workload | undefined;
  #clusterOracle: ClusterOracle;
  readonly #spawned: Partial<Record<Role, number>>;

  /** `home` is the cluster that forwards requests to this one. */
  constructor(timeline: Timeline, clock: Process, api: EmbeddedTestApi, settings: Settings, home?: Simulation) {
    this.#spawned = home ? home.#spawned : {};
    this.timeline = timeline;
    this.settings = settings;
    this.api = api;
    this.clock = clock;
    this.network = new Network(timeline, (request) => this.api.handler(request), { ...settings, failureRates: {} });
    this.client = createClient(new Link(this.network, clock, 1000).transport);
    this.records = new Records(timeline, home?.records);
    this.serverOracle = new ServerOracle(this.records, timeline, settings.skewMs);
    this.#clusterOracle = new ClusterOracle(this.records, timeline);
    this.#connectOracles();
    this.network.onWriteSent.push((sender, request) => this.#clusterOracle.observeWriteSent(sender, request));
    this.network.onWriteSent.push((sender, { path }) => {
      if (!this.gamesInterfere || sender.role !== "allocator" || !timeline.chance(0.15)) return;
      const name = /\/gameservers\/(.+)/.exec(path)?.[1] ?? "";
      timeline.after(timeline.around(settings.writeLatencyMs), () => this.games.get(name)?.game?.interfere?.());
    });
  }

  /** Adds another cluster with the same settings, before `start`. */
  addPeer(endpoint: string, api: EmbeddedTestApi): void {
    const cluster = new Simulation(this.timeline, this.clock, api, this.settings, this);
    this.peers.set(endpoint, new Peer(cluster, this.timeline.between(10, 80)));
  }

  async start(): Promise<void> {
    for (const { cluster } of this.peers.values()) await cluster.start();
    await startKubernetes(this);
    for (let index = 0; index < this.settings.allocators; index++) this.#startAllocator(index);
    for (const index of [0, 1]) this.#startReplica(this.controllers, index, "controller", startController);
    if (this.settings.hasProcessor)
      for (const index of [0, 1]) this.#startReplica(this.processors, index, "allocator", startProcessor);
  }

  /** Takes a snapshot of etcd. The function that it returns restores it, with the revision raised as Kubernetes advises. */
  snapshot(): () => Promise<void> {
    const { clock, timeline, api } = this;
    const rows = api.objects.collections().flatMap((collection) =>
      api.objects.list(collection).map((stored) => {
        const { namespace = "", name } = (stored.object as unknown as KubeObject).metadata;
        return { key: `${collection}/${namespace}/${name}`, revision: stored.revision, value: stored.encoded() };
      }),
    );
    const store = new MemoryStore({}, rows, api.objects.revision("/pods") + 1e9);
    return async () => {
      this.api = await openTestApi({ clock, random: timeline.random, store, uidPrefix: `restored-${clock.now()}` });
      // Its checks assume that no commit is lost, so from here on it only follows the leader.
      this.#clusterOracle = new ClusterOracle(new Records(timeline), timeline);
      this.#connectOracles();
      await api.close();
      await reportPods(this);
    };
  }

  get leader(): Controller | undefined {
    return this.controllers.find(({ process }) => process.name === this.#clusterOracle.leader);
  }

  spawn(role: Role): Process {
    this.#spawned[role] = (this.#spawned[role] ?? 0) + 1;
    const skewMs = this.timeline.between(-0.5, 0.5) * this.settings.skewMs;
    return new Process(this.timeline, role, `${role}-${this.#spawned[role]}`, skewMs);
  }

  supervise(name: string, exited: Promise<void>): void {
    exited.catch((error: Error) => this.records.violation("no program fails", `${name}: ${error.stack}`));
  }

  /** Waits until `missing` returns nothing, and otherwise records its last result as a violation of `rule`. */
  async expectWithin(limitMs: number, rule: string, missing: () => string | undefined): Promise<void> {
    const deadline = this.timeline.now + limitMs;
    while (missing() !== undefined && this.timeline.now < deadline) await this.timeline.sleep(500);
    const detail = missing();
    if (detail !== undefined) this.records.violation(rule, detail);
  }

  stored<T extends KubeObject>(collection: string): T[] {
    return this.api.objects.list(collection).map(({ object }) => object as unknown as T);
  }

  #startAllocator(index: number): void {
    const allocator = startAllocator(this, this.spawn("allocator"));
    this.allocators[index] = allocator;
    this.supervise(allocator.process.name, allocator.exited);
    this.#restartAfterExit(allocator.process, () => this.#startAllocator(index));
    allocator.process.killed.addEventListener("abort", () => {
      allocator.ready = false;
    });
  }

  #startReplica<T extends Program>(
    replicas: T[],
    index: number,
    role: Role,
    start: (simulation: Simulation, process: Process) => T,
  ): void {
    const process = this.spawn(role);
    replicas[index] = start(this, process);
    this.supervise(
      process.name,
      replicas[index].exited.finally(() => process.kill()),
    );
    this.#restartAfterExit(process, () => this.#startReplica(replicas, index, role, start));
  }

  #restartAfterExit(process: Process, start: () => void): void {
    process.killed.addEventListener("abort", () => {
      this.records.count(`${process.role} restarts`);
      this.timeline.after(this.timeline.between(200, LONGEST_RESTART_MS), start);
    });
  }

  #connectOracles(): void {
    const cluster = this.#clusterOracle;
    void this.#follow<Lease>("coordination.k8s.io/leases", (lease) => {
      if (lease.metadata.name === CONTROLLER_LEASE) cluster.observeLease(lease);
    });
    void this.#follow<Pod>("/pods", (pod, { type }) => cluster.observePod(pod, type === "DELETED"));
    void this.#follow<Fleet>("agones.dev/fleets", (fleet) => {
      cluster.observeFleet(fleet);
      this.workload?.observeFleet?.(fleet);
    });
    void this.#follow<GameServerSet>("agones.dev/gameserversets", (set, { type }) =>
      cluster.observeSet(set, type === "DELETED"),
    );
    void this.#follow<GameServer>("agones.dev/gameservers", (server, { type, stored }, author) => {
      const { name = "" } = server.metadata;
      const current = type === "DELETED" ? undefined : server;
      if (this.workload) {
        this.records.server(name).stored = current;
        this.workload.observe(name, current, author.role);
      } else this.serverOracle.observe(name, current, stored.revision, author);
      if (type === "ADDED") cluster.observeNewServer(server);
    });
  }

  /** Reads the store directly, so each change is seen at the moment of its commit. */
  async #follow<T>(collection: string, observe: (object: T, change: Change, author: Process) => void): Promise<void> {
    for await (const batch of this.api.objects.watch(collection, { since: 0, signal: this.clock.killed }))
      for (const change of batch) {
        const author = this.network.author ?? this.clock;
        this.digest.update(`${this.timeline.now} ${author.name}`).update(change.stored.encoded());
        observe(change.stored.object as T, change, author);
      }
  }
}
