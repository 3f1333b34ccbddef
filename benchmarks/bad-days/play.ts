/** Plays one day on a cluster, as its operator and its players. */
import { FLEETS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { JsonPatchOperation } from "#api/meta/patch/json-patch.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { objectPath } from "#tests/kubernetes/agreement/api-server.ts";
import { BUFFER, type Day, MATCH_SECONDS, NODE_PODS, type Step } from "./days.ts";
import { Games } from "./games.ts";
import { allocationOf, autoscalerOf, fleetName, fleetOf, NAMESPACE, nodeName, nodeOf, templateOf } from "./objects.ts";
import { Timeline } from "./timeline.ts";

export interface Cluster {
  /** An administrator's. */
  readonly client: Client;
  readonly clock: Clock;
  /** Sends a GameServerAllocation once. Resolves with the server's name, or undefined if it is refused. */
  allocate(allocation: JsonObject): Promise<string | undefined>;
  /** Tells the node controller that a node is alive. */
  heartbeat(node: string): Promise<void>;
}

/** A player who is sent to another lobby is refused. A match on a server that was already dead is cut. */
type Outcome = "played" | "refused" | "cut" | "wrongBuild";

/** The outcomes of the counted requests, and the Pods that started during the whole day. */
export type Score = Record<Outcome | "asked" | "pods", number>;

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
  readonly #score: Score = { asked: 0, played: 0, refused: 0, cut: 0, wrongBuild: 0, pods: 0 };
  #nodes = 0;
  #affectedNode: string | undefined;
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
    await time.sleep(WARM_UP_SECONDS);
    time.start();
    const steps = [...this.#day.events, ...this.#day.requests];
    await Promise.all(steps.map((step) => time.sleep(step.at).then(() => this.#take(step))));
    return { ...this.#score, pods: this.#games.started };
  }

  async #fill(): Promise<void> {
    const day = this.#day;
    const { client, clock } = this.#cluster;
    for (const pods of day.nodes) await this.#addNode(pods);
    for (const object of [fleetOf(day), ...(day.fleet.replicas ? [] : [autoscalerOf(day)])])
      await client.raw("POST", objectPath(object, NAMESPACE), object);
    const deadline = clock.monotonic() + 1000 * FILL_TIMEOUT_SECONDS;
    const isFull = (): boolean => this.#games.servers("Ready").length >= (day.fleet.replicas ?? BUFFER);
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
        return this.#addNode(NODE_PODS);
      case "cordon":
        return this.#patchNode({ op: "add", path: "/spec/unschedulable", value: true });
      case "taint":
        return this.#patchNode({ op: "add", path: "/spec/taints/-", value: { key: step.key, effect: "NoSchedule" } });
      case "powerOff":
        return this.#games.deadNodes.add(this.#node());
      case "deleteNode":
        this.#games.deadNodes.add(this.#node());
        return client.delete(NODES, "", this.#node());
      case "match":
        return this.#count(step, await this.#match(step));
      case "join":
      case "rejoin":
        return this.#count(step, await this.#join(step));
    }
  }

  #count({ at }: Step, outcome: Outcome): void {
    if (at < this.#day.countFrom) return;
    this.#score.asked++;
    this.#score[outcome]++;
  }

  async #match(step: Extract<Step, { type: "match" }>): Promise<Outcome> {
    const server = await this.#cluster.allocate(allocationOf(this.#day, step));
    if (!server) return "refused";
    await this.#time.sleep(MATCH_SECONDS);
    const outcome = this.#games.isRunning(server) ? "played" : "cut";
    if (!step.endless) await this.#games.shutDown(server);
    const build = step.build ?? this.#day.requiredBuild;
    return build && build !== this.#games.buildOf(server) ? "wrongBuild" : outcome;
  }

  async #join(step: Extract<Step, { player: string }>): Promise<Outcome> {
    const server = await this.#cluster.allocate(allocationOf(this.#day, step));
    this.#lobby ??= server;
    if (!server || server !== this.#lobby) return "refused";
    await this.#time.sleep(MATCH_SECONDS);
    return this.#games.isRunning(server) ? "played" : "cut";
  }

  async #addNode(pods: number): Promise<void> {
    const index = this.#nodes++;
    const name = nodeName(this.#day, index);
    await this.#cluster.client.create(NODES, nodeOf(this.#day, index, pods));
    const beat = async (): Promise<void> => {
      for (; !this.#games.deadNodes.has(name); await this.#time.sleep(HEARTBEAT_SECONDS))
        await this.#cluster.heartbeat(name);
    };
    this.#time.spawn(beat());
  }

  #patchNode(operation: JsonPatchOperation): Promise<unknown> {
    return this.#cluster.client.patch(NODES, "", this.#node(), { type: "json", operations: [operation] });
  }

  /** The node that had the most matches at the first call. */
  #node(): string {
    const byNode = Map.groupBy(this.#games.servers("Allocated"), ({ status }) => status?.nodeName);
    this.#affectedNode ??= [...byNode].sort(([, a], [, b]) => b.length - a.length)[0]?.[0];
    if (!this.#affectedNode) throw new Error(`the fleet ${fleetName(this.#day)} has no match to disturb`);
    return this.#affectedNode;
  }
}
