/** One simulated cluster: the embedded API server, Stadion's programs, games, callers and the oracles. */
import { createHash } from "node:crypto";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import type { Lease } from "#api/core/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import type { Change } from "#cluster/store/objects.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import type { RequestRate } from "#kube/transport/throttled-transport.ts";
import type { EmbeddedTestApi } from "#tests/controller-harness/embedded-api.ts";
import { Callers } from "./callers.ts";
import { ClusterOracle } from "./cluster-oracle.ts";
import type { GamePod } from "./game-pod.ts";
import { startKubernetes } from "./kubernetes.ts";
import { type Conditions, Link, Network } from "./network.ts";
import { Peer } from "./peers.ts";
import { type Allocator, type Controller, startAllocator, startController } from "./programs.ts";
import { Records } from "./records.ts";
import { ServerOracle } from "./server-oracle.ts";
import { Process, type Role, type Timeline } from "./timeline.ts";

export interface Settings extends Readonly<Conditions> {
  readonly allocators: number;
  readonly allocatorRate: RequestRate;
  readonly controllerRate: RequestRate;
  /** The largest difference between two clocks. */
  readonly skewMs: number;
}

export class Simulation {
  readonly timeline: Timeline;
  readonly settings: Settings;
  readonly api: EmbeddedTestApi;
  readonly network: Network;
  /** The clock and the client of Kubernetes and its users. Their requests never fail. */
  readonly clock: Process;
  readonly client: Client;
  readonly records: Records;
  readonly serverOracle: ServerOracle;
  readonly callers = new Callers(this);
  readonly allocators: Allocator[] = [];
  readonly controllers: Controller[] = [];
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
  readonly #clusterOracle: ClusterOracle;
  readonly #spawned: Partial<Record<Role, number>>;

  /** `home` is the cluster that forwards requests to this one. */
  constructor(timeline: Timeline, clock: Process, api: EmbeddedTestApi, settings: Settings, home?: Simulation) {
    this.#spawned = home ? home.#spawned : {};
    this.timeline = timeline;
    this.settings = settings;
    this.api = api;
    this.clock = clock;
    this.network = new Network(timeline, api.handler, { ...settings, failureRates: {} });
    this.client = createClient(new Link(this.network, clock, 1000).transport);
    this.records = new Records(timeline, home?.records);
    this.serverOracle = new ServerOracle(this.records, timeline, settings.skewMs);
    this.#clusterOracle = new ClusterOracle(this.records, timeline);
    this.#connectOracles();
    this.network.onWriteSent.push((sender, { path }) => {
      if (!this.gamesInterfere || sender.role !== "allocator" || !timeline.chance(0.15)) return;
      const name = /\/gameservers\/(.+)/.exec(path)?.[1] ?? "";
      timeline.after(timeline.around(settings.writeLatencyMs), () => this.games.get(name)?.game.interfere());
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
    for (const index of [0, 1]) this.#startController(index);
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
    const { allocatorRate, allocators } = this.settings;
    const allocator = startAllocator(this.network, this.spawn("allocator"), allocatorRate, this.peers, allocators);
    this.allocators[index] = allocator;
    this.supervise(allocator.process.name, allocator.exited);
    this.#restartAfterExit(allocator.process, () => this.#startAllocator(index));
    allocator.process.killed.addEventListener("abort", () => {
      allocator.ready = false;
    });
  }

  #startController(index: number): void {
    const controller = startController(this.network, this.spawn("controller"), this.settings.controllerRate);
    this.controllers[index] = controller;
    this.supervise(
      controller.process.name,
      controller.exited.finally(() => controller.process.kill()),
    );
    this.#restartAfterExit(controller.process, () => this.#startController(index));
  }

  #restartAfterExit(process: Process, start: () => void): void {
    process.killed.addEventListener("abort", () => {
      this.records.count(`${process.role} restarts`);
      this.timeline.after(this.timeline.between(200, 2000), start);
    });
  }

  #connectOracles(): void {
    const cluster = this.#clusterOracle;
    this.network.onWriteSent.push((sender, request) => cluster.observeWriteSent(sender, request));
    void this.#follow<Lease>("coordination.k8s.io/leases", (lease) => cluster.observeLease(lease));
    void this.#follow<Pod>("/pods", (pod, { type }) => cluster.observePod(pod, type === "DELETED"));
    void this.#follow<Fleet>("agones.dev/fleets", (fleet) => cluster.observeFleet(fleet));
    void this.#follow<GameServerSet>("agones.dev/gameserversets", (set, { type }) =>
      cluster.observeSet(set, type === "DELETED"),
    );
    void this.#follow<GameServer>("agones.dev/gameservers", (server, { type, stored }, author) => {
      const { name = "" } = server.metadata;
      this.serverOracle.observe(name, type === "DELETED" ? undefined : server, stored.revision, author);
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
