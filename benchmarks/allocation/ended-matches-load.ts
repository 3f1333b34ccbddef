import { setTimeout as sleep } from "node:timers/promises";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Client } from "#kube/client.ts";
import { AllocatorClient } from "../../clients/node/src/index.ts";
import { until } from "../cluster.ts";
import { benchmarkServer } from "./allocator-load.ts";

const ENDS_PER_SECOND = 20;

type Result = Awaited<ReturnType<AllocatorClient["allocate"]>>;

interface Heard {
  readonly outcome: string;
  readonly delayMs: number;
}

/** The matchmaker, the games and the backend. */
export class Load implements Disposable {
  readonly #api: Client;
  readonly #matchmaker: AllocatorClient;
  readonly #backend: AllocatorClient;
  /** By match ID, oldest first. */
  readonly #running = new Map<string, Result>();
  /** The ended matches that the backend has yet to hear of, with the time at which their write was sent. */
  readonly #ending = new Map<string, { readonly result: Result; readonly at: number }>();
  readonly #heard: Heard[] = [];
  #failure: unknown;
  #isFollowing = false;
  #servers = 0;
  #matches = 0;

  constructor(api: Client, url: string[]) {
    this.#api = api;
    this.#matchmaker = new AllocatorClient({ url, sameCluster: true, timeoutMs: 60_000 });
    this.#backend = new AllocatorClient({ url, sameCluster: true });
  }

  async addServer(): Promise<void> {
    const server = benchmarkServer("ready", this.#servers++);
    await this.#api.create(GAMESERVERS, {
      ...server,
      metadata: { ...server.metadata, labels: { [FLEET_LABEL]: "duel" } },
    });
  }

  /** Resolves with the time that it took. */
  async allocate(): Promise<number> {
    const [matchId, started] = [`match-${this.#matches++}`, performance.now()];
    this.#running.set(matchId, await this.#matchmaker.allocate({ fleet: "duel", matchId, waitSeconds: 5 }));
    return performance.now() - started;
  }

  /** Ends matches at a steady rate, for some seconds or until a condition holds. Resolves with the times of the allocations. */
  async play(length: number | (() => boolean), allocates: boolean): Promise<number[]> {
    const [started, times, work] = [performance.now(), [] as number[], [] as Promise<unknown>[]];
    for (let turn = 0; typeof length === "number" ? turn < length * ENDS_PER_SECOND : !length(); turn++) {
      if (this.#failure) break;
      const replacing = allocates ? [this.addServer(), this.allocate().then((ms) => times.push(ms))] : [];
      work.push(Promise.all([this.#endOldest(), ...replacing]).catch((error: unknown) => this.#fail(error)));
      await sleep(Math.max(0, started + ((turn + 1) * 1000) / ENDS_PER_SECOND - performance.now()));
    }
    await Promise.all(work);
    if (this.#failure) throw this.#failure;
    return times;
  }

  follow(): void {
    this.#isFollowing = true;
    const open = () => [...this.#running.values(), ...this.#ending.values().map(({ result }) => result)];
    const loop = async (): Promise<void> => {
      for await (const { matchId, outcome } of this.#backend.endedMatches(open, { onError: () => {} })) {
        const ending = this.#ending.get(matchId);
        if (this.#running.has(matchId)) throw new Error(`${matchId} was reported while it was running`);
        if (outcome !== "Completed" && outcome !== "Unknown") throw new Error(`${matchId} was reported as ${outcome}`);
        if (ending) this.#heard.push({ outcome, delayMs: performance.now() - ending.at });
        this.#ending.delete(matchId);
      }
    };
    loop().catch((error: unknown) => this.#fail(error));
  }

  /** Waits until the backend has heard of every end, and returns those since the last call. */
  async heard(): Promise<Heard[]> {
    await until(async () => this.#ending.size === 0 || this.#failure !== undefined, 60_000);
    if (this.#failure) throw this.#failure;
    return this.#heard.splice(0);
  }

  [Symbol.dispose](): void {
    this.#matchmaker.close();
    this.#backend.close();
  }

  async #endOldest(): Promise<void> {
    const [matchId, result] = this.#running.entries().next().value ?? [];
    if (!matchId || !result) throw new Error("no match is left to end: raise --servers");
    this.#running.delete(matchId);
    if (this.#isFollowing) this.#ending.set(matchId, { result, at: performance.now() });
    await this.#api.patch(GAMESERVERS, "default", result.name, {
      type: "merge",
      patch: { status: { state: "Shutdown" } },
    });
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
  }
}
