import { setTimeout as sleep } from "node:timers/promises";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, type Match } from "../pod-cluster/games.ts";
import type { KarpenterCluster } from "./karpenter-cluster.ts";

type Cluster = Pick<KarpenterCluster, "client" | "nodes">;

/** Simulated matches, and what their players saw. */
export class Matches {
  /** Matches that were cut or never got a server. */
  readonly failures: string[] = [];
  /** How long each request took to get a server, in milliseconds. */
  readonly waits: number[] = [];
  readonly #cluster: Cluster;
  readonly #playing: Promise<unknown>[] = [];

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async start(fleet: string): Promise<Match> {
    const started = performance.now();
    const fields = { waitSeconds: 20, idempotencyKey: crypto.randomUUID() };
    const match = await retry(() => apiAllocator(this.#cluster)(fleet, fields));
    this.waits.push(performance.now() - started);
    return match;
  }

  /** Checks that the match still has its server, Pod and node, and calls Shutdown. */
  async end({ gameServerName: name, nodeName }: Match): Promise<void> {
    const { client, nodes } = this.#cluster;
    const [server, pod] = await Promise.all([
      client.get(GAMESERVERS, "default", name),
      client.get(PODS, "default", name),
    ]);
    if (server.status?.state !== "Allocated" || pod.metadata.deletionTimestamp || !nodes.lister.get(nodeName))
      throw new Error(`The match on ${name} was cut`);
    await client.patch(GAMESERVERS, "default", name, { type: "merge", patch: { status: { state: "Shutdown" } } });
  }

  /** Plays one match in the background. */
  play(fleet: string, durationMs: number): void {
    const played = this.start(fleet).then(async (match) => this.end(await sleep(durationMs, match)));
    this.#playing.push(played.catch((error) => this.failures.push(String(error))));
  }

  /** Starts a match every four seconds until `action` has finished, and waits for those matches to end. */
  async during(fleet: string, durationMs: number, action: () => Promise<unknown>): Promise<void> {
    const timer = setInterval(() => this.play(fleet, durationMs), 4000);
    await action().finally(() => clearInterval(timer));
    await this.ended();
  }

  async ended(): Promise<void> {
    await Promise.all(this.#playing);
  }
}
