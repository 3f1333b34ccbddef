/** What `launch-day` does to its fleet. Each step resolves once the fleet has settled. */
import { setTimeout as sleep } from "node:timers/promises";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { Client } from "#kube/client.ts";
import { FLEET_NAME, GAME } from "#tests/kubernetes/rig/objects.ts";
import type { SimulatedNodes } from "#tests/kubernetes/rig/simulated-nodes.ts";
import { atRate, type Callers } from "./callers.ts";

const MATCHES_PER_SECOND = 8;
const CHURN_SECONDS = 20;
const MATCH_MS = 2000;
export const CHURN_MATCHES = MATCHES_PER_SECOND * CHURN_SECONDS;

export class LaunchSteps {
  readonly #client: Client;
  readonly #nodes: SimulatedNodes;
  readonly #size: number;

  constructor(client: Client, nodes: SimulatedNodes, size: number) {
    this.#client = client;
    this.#nodes = nodes;
    this.#size = size;
  }

  async scaleUp(spec: GameServerSpec = GAME): Promise<void> {
    await this.#client.create(FLEETS, {
      apiVersion: "agones.dev/v1",
      kind: "Fleet",
      metadata: { name: FLEET_NAME, namespace: "default" },
      spec: { replicas: this.#size, template: { spec } },
    });
    await this.#nodes.untilReady(this.#size);
  }

  /**
   * Allocates, ends and replaces matches at a steady rate. Adds each allocation's duration to `times` as it ends.
   * A refused request is repeated, and its time includes the repeats. Resolves with the number of refusals.
   */
  async churn(callers: Callers, times: number[]): Promise<number> {
    let refusals = 0;
    const insist = (): Promise<string> =>
      allocate(callers).catch((error) => (++refusals < CHURN_MATCHES ? insist() : Promise.reject(error)));
    const ended = await atRate(MATCHES_PER_SECOND, CHURN_SECONDS, async () => {
      const name = await timed(times, insist);
      await sleep(MATCH_MS);
      await this.#nodes.setState(name, "Shutdown");
      return name;
    });
    // A request that failed can still have taken a server.
    for (const { metadata, status } of this.#nodes.servers.lister.list()) {
      const { name = "" } = metadata;
      if (status?.state !== "Allocated" || ended.includes(name)) continue;
      await this.#nodes.setState(name, "Shutdown");
      ended.push(name);
    }
    await this.#nodes.untilReady(this.#size, ended);
    return refusals;
  }

  async rollOut(): Promise<void> {
    const old = this.#nodes.servers.lister.list().map(({ metadata }) => metadata.name ?? "");
    await this.#patch({ template: { metadata: { labels: { version: "2" } } } });
    await this.#nodes.untilReady(this.#size, old);
  }

  async scaleDown(): Promise<void> {
    await this.#patch({ replicas: 0 });
    await this.#nodes.untilReady(0);
  }

  async #patch(spec: JsonObject): Promise<void> {
    await this.#client.patch(FLEETS, "default", FLEET_NAME, { type: "merge", patch: { spec } });
  }
}

export async function timed<T>(times: number[], operation: () => Promise<T>): Promise<T> {
  const started = performance.now();
  const result = await operation();
  times.push(performance.now() - started);
  return result;
}

export async function allocate(callers: Callers): Promise<string> {
  const outcome = await callers.allocate();
  if (outcome.type !== "served") throw new Error(`an allocation failed: ${JSON.stringify(outcome)}`);
  return outcome.name;
}
