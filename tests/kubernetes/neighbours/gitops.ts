/** What the tests of Argo CD and Flux share: the guide's files, and players who must not notice a sync. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import type { JsonObject } from "#api/meta/json.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { type PodCluster, TEST_VALUES } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { type Allocate, apiAllocator, assertPlaying, type Match, mtlsAllocator, send } from "../pod-cluster/games.ts";

export const ROOT: string = join(import.meta.dirname, "../../..");

/** The objects in a file of `examples/gitops`. */
export const example = (path: string): JsonObject[] =>
  parseAllDocuments(readFileSync(join(ROOT, "examples/gitops", path), "utf8")).map((document) => document.toJS());

/** Runs the guide's shell block that contains `text`. */
export async function runGuideStep(cluster: PodCluster, text: string): Promise<string> {
  const guide = readFileSync(join(ROOT, "docs/guides/argo-cd-and-flux.md"), "utf8");
  const step = blocksOf(guide.replaceAll(/^ {3}/gm, ""), "sh").find((block) => block.includes(text));
  if (!step) throw new Error(`The guide has no step with "${text}"`);
  return cluster.run(["env", `--chdir=${ROOT}`, "bash", "-eo", "pipefail", "-c", step]);
}

/** Values that fit Stadion on the test cluster's node. */
export const smallValues = (): JsonObject => parse(readFileSync(TEST_VALUES, "utf8"), { merge: true });

/** The same for Agones. A stated cloud product keeps it from asking a metadata server. */
export function smallAgonesValues(): JsonObject {
  const small = { replicas: 1, healthCheck: { failureThreshold: 20 } };
  const internal = { serviceType: "ClusterIP" };
  return {
    agones: {
      cloudProduct: "generic",
      image: { sdk: { cpuRequest: "10m" } },
      controller: { ...small, persistentLogs: false },
      extensions: { ...small, persistentLogs: false },
      allocator: { ...small, service: internal },
      ping: { ...small, http: internal, udp: internal },
    },
  };
}

/** One long match on the example fleet, and a matchmaker that keeps the keys that it was given. */
export class Players {
  readonly longMatch: Match;
  readonly #cluster: PodCluster;
  #overTls: Allocate;

  private constructor(cluster: PodCluster, overTls: Allocate, longMatch: Match) {
    this.#cluster = cluster;
    this.#overTls = overTls;
    this.longMatch = longMatch;
  }

  static async start(cluster: PodCluster): Promise<Players> {
    const overTls = await withCurrentKeys(cluster);
    return new Players(cluster, overTls, await retry(() => overTls("arena")));
  }

  /** Gives the matchmaker the keys that the cluster holds now. Returns a client with its former ones. */
  async fetchKeys(): Promise<Allocate> {
    const former = this.#overTls;
    this.#overTls = await withCurrentKeys(this.#cluster);
    return former;
  }

  /** The long match goes on, and a new one starts on each allocation path. The buffer is 1, so that takes a new server. */
  async expectServed(fleet = "arena"): Promise<void> {
    await assertPlaying(this.#cluster, this.longMatch);
    for (const allocate of [this.#overTls, apiAllocator(this.#cluster)]) {
      const match = await retry(() => allocate(fleet));
      expect(await send(match, "EXIT")).toBe("ACK: EXIT");
    }
  }
}

/** Agones' certificate names only the load balancer. Its CA is still checked. */
const withCurrentKeys = (cluster: PodCluster): Promise<Allocate> =>
  mtlsAllocator(cluster, { checkServerIdentity: () => undefined });
