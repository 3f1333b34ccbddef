/** Plays one day on a cluster, as its operator and its players. */
import { FLEETS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { objectPath } from "#tests/kubernetes/agreement/api-server.ts";
import type { Day, NodeAction, Step } from "./days.ts";
import { Games } from "./games.ts";
import {
  allocationOf,
  autoscalerOf,
  fleetName,
  fleetOf,
  NAMESPACE,
  NODE_READY,
  nodeName,
  nodeOf,
  templateOf,
} from "./objects.ts";
import { Timeline } from "./timeline.ts";

export interface Cluster {
  /** An administrator's. */
  readonly client: Client;
  readonly clock: Clock;
  /** Sends a GameServerAllocation once. Resolves with the server's name, or undefined if it is refused. */
  allocate(allocation: JsonObject): Promise<string | undefined>;
  /** Tells the node controller that a node is alive. */
  heartbeat(node: string): Promise<void>;
  /** Lengthens the warm-up. Without it, a virtual clock would keep every day's requests in step with the autoscaler. */
  readonly delaySeconds?: number;
}

/** A player who is sent to another lobby is refused. A match on a server that was already dead is cut. */
type Outcome = "played" | "refused" | "cut" | "wrongBuild";

const SYMBOLS: Readonly<Record<Outcome, string>> = { played: "#", refused: ".", cut: "x", wrongBuild: "w" };

/** The outcomes of the counted requests. */
export interface Score extends Record<Outcome | "asked", number> {
  /** One of `SYMBOLS` for each request. */
  readonly history: string;
  /** Started during the whole day. */
  readonly pods: number;
  /** The matches that were on a node when it lost its power or its connection. This is mostly the luck of placement. */
  readonly onFailedNodes: number;
  /** The cut matches that were already running when their node died. Earlier saved scores lack it. */
  readonly cutWithNode?: number;
}

const HEARTBEAT_SECONDS = 10;
const FILL_TIMEOUT_SECONDS = 120;
/** How long the full fleet runs before the day, so that the day does not meet a first rollout. */
const WARM_UP_SECONDS = 15;

/** Leaves the day's objects in the cluster. */
export async function playDay(day: Day, cluster: Cluster, signal?: AbortSignal): Promise<Score> {
  await using time = new Timeline(cluster.clock, signal);
  return await new Play(day, cluster, time).run();
}

class Play {
  readonly #day: Day;
  readonly #cluster: Cluster;
  readonly #time: Timeline;
  readonly #games: Games;
  readonly #outcomes = new Map<Step, Outcome>();
  /** The matches whose game was running at first, on a node that then died. */
  readonly #diedWithNode = new Set<Step>();
  readonly #nodes: string[] = [];
  /** By incident. Undefined if no node was left for it. */
  readonly #disturbed = new Map<number, string | undefined>();
  #onFailedNodes = 0;
  #lobby: string | undefined;

  constructor(day: Day, cluster: Cluster, time: Timeline) {
    this.#day = day;
    this.#cluster = cluster;
    this.#time = time;
    this.#games = new Games(day, cluster.client, time);
  }

  async run(): Promise<Score> {
    const time = this.#time;
    await this.#fill();
    await time.sleep(WARM_UP_SECONDS + (this.#cluster.delaySeconds ?? 0));
    time.start();
    const steps = [...this.#day.events, ...this.#day.requests];
    await Promise.all(steps.map((step) => time.sleep(step.at).then(() => this.#take(step))));
    const outcomes = steps.flatMap((step) => (step.at >= this.#day.countFrom && this.#outcomes.get(step)) || []);
    const counts = { asked: outcomes.length, played: 0, refused: 0, cut: 0, wrongBuild: 0 };
    for (const outcome of outcomes) counts[outcome]++;
    const history = outcomes.map((outcome) => SYMBOLS[outcome]).join("");
    const cutWithNode = [...this.#diedWithNode].filter(
      (step) => step.at >= this.#day.countFrom && this.#outcomes.get(step) === "cut",
    ).length;
    return { ...counts, history, pods: this.#games.started, onFailedNodes: this.#onFailedNodes, cutWithNode };
  }

  async #fill(): Promise<void> {
    const day = this.#day;
    const { client, clock } = this.#cluster;
    for (const pods of day.nodes) await this.#addNode(pods);
    for (const object of [fleetOf(day), ...(day.fleet.replicas ? [] : [autoscalerOf(day)])])
      await client.raw("POST", objectPath(object, NAMESPACE), object);
    const deadline = clock.monotonic() + 1000 * FILL_TIMEOUT_SECONDS;
    const isFull = (): boolean => this.#games.servers("Ready").length >= (day.fleet.replicas ?? day.buffer);
    await this.#time.until(() => isFull() || clock.monotonic() > deadline);
    if (!isFull()) throw new Error(`the fleet ${fleetName(day)} was not Ready within ${FILL_TIMEOUT_SECONDS} s`);
  }

  async #take(step: Step): Promise<unknown> {
    const { client } = this.#cluster;
    const day = this.#day;
    switch (step.type) {
      case "update": {
        const spec = { replicas: step.replicas, template: step.build && templateOf(day, step.build) };
        return client.patch(FLEETS, NAMESPACE, fleetName(day), { type: "merge", patch: { spec } });
      }
      case "addNode":
        return this.#addNode(day.nodes[0] ?? 0);
      case "match":
        return this.#outcomes.set(step, await this.#match(step));
      case "join":
      case "rejoin":
        return this.#outcomes.set(step, await this.#join(step));
      default: {
        const node = this.#disturbed.getOrInsertComputed(step.incident ?? 0, () => this.#nodeFor(step));
        return node && this.#disturb(node, step);
      }
    }
  }

  async #disturb(node: string, action: NodeAction): Promise<unknown> {
    const { client } = this.#cluster;
    const { deadNodes, partitionedNodes } = this.#games;
    const add = (path: string, value: JsonValue): Promise<unknown> =>
      client.patch(NODES, "", node, { type: "json", operations: [{ op: "add", path, value }] });
    switch (action.type) {
      case "cordon":
        return add("/spec/unschedulable", true);
      case "taint":
        return add("/spec/taints/-", { key: action.key, effect: "NoSchedule" });
      case "crashStarts":
        return this.#games.badNodes.add(node);
      case "deleteNode":
        deadNodes.add(node);
        return client.delete(NODES, "", node);
      case "powerOff":
        this.#onFailedNodes += this.#matchesOn(node);
        return deadNodes.add(node);
      case "partition":
        this.#onFailedNodes += this.#matchesOn(node);
        partitionedNodes.add(node);
        await this.#time.sleep(action.seconds);
        partitionedNodes.delete(node);
        await this.#cluster.heartbeat(node);
        return client.patch(
          NODES,
          "",
          node,
          { type: "merge", patch: { status: { conditions: [NODE_READY] } } },
          "status",
        );
    }
  }

  async #match(step: Extract<Step, { type: "match" }>): Promise<Outcome> {
    const server = await this.#cluster.allocate(allocationOf(this.#day, step));
    if (!server) return "refused";
    const outcome = await this.#playOn(server, step);
    if (!step.endless) await this.#games.shutDown(server);
    const build = step.build ?? this.#day.requiredBuild;
    return build && build !== this.#games.buildOf(server) ? "wrongBuild" : outcome;
  }

  async #join(step: Extract<Step, { player: string }>): Promise<Outcome> {
    const server = await this.#cluster.allocate(allocationOf(this.#day, step));
    this.#lobby ??= server;
    if (!server || server !== this.#lobby) return "refused";
    return this.#playOn(server, step);
  }

  async #playOn(server: string, step: Step): Promise<Outcome> {
    const wasRunning = this.#games.isRunning(server);
    await this.#time.sleep(this.#day.matchSeconds);
    if (wasRunning && this.#games.hasDiedWithNode(server)) this.#diedWithNode.add(step);
    return this.#games.isRunning(server) ? "played" : "cut";
  }

  async #addNode(pods: number): Promise<void> {
    const index = this.#nodes.length;
    const name = nodeName(this.#day, index);
    this.#nodes.push(name);
    await this.#cluster.client.create(NODES, nodeOf(this.#day, index, pods));
    const beat = async (): Promise<void> => {
      for (; !this.#games.deadNodes.has(name); await this.#time.sleep(HEARTBEAT_SECONDS))
        if (!this.#games.partitionedNodes.has(name)) await this.#cluster.heartbeat(name);
    };
    this.#time.spawn(beat());
  }

  #matchesOn(node: string): number {
    return this.#games.servers("Allocated").filter(({ status }) => status?.nodeName === node).length;
  }

  /**
   * Chooses by use, because the scheduler breaks ties at random: a fixed node would matter in one run and not in the next.
   * The last undisturbed node is spared, because no system can serve without one.
   */
  #nodeFor({ type }: NodeAction): string | undefined {
    const disturbed = new Set(this.#disturbed.values());
    const nodes = this.#nodes.filter((node) => !disturbed.has(node));
    const use = (node: string): number =>
      type === "crashStarts" ? this.#games.lastStartOn(node) : this.#matchesOn(node);
    return nodes.length > 1 ? nodes.sort((a, b) => use(b) - use(a))[0] : undefined;
  }
}
