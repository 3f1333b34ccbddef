/** Runs one worker per pod on this node, in sync with the API. */
import { DEFAULT_GRACE_SECONDS, type Pod } from "#api/core/pod.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { Clock } from "#runtime/clock.ts";
import type { HostProcess } from "../process/process-host.ts";
import type { PodStore } from "../state/state-folder.ts";
import { killTimeOf } from "./decide-restart.ts";
import type { PodWorker } from "./pod-worker.ts";

export type Leftover = Pick<HostProcess, "runFile" | "stop" | "kill" | "ended">;

/** Asks a process to stop, and kills it after the grace period. */
export async function stopWithin(leftover: Leftover, graceMs: number, clock: Clock): Promise<void> {
  if (graceMs > 0) leftover.stop({ graceMs });
  else leftover.kill();
  const cancel = clock.after(graceMs, () => leftover.kill());
  await leftover.ended;
  cancel();
}

export class PodWorkers {
  readonly #create: (pod: Pod, gone: () => void) => PodWorker;
  readonly #workers = new Map<string, PodWorker>();
  /** Processes whose pod is gone, each with the monotonic time at which its grace period ends. */
  readonly #leftovers = new Map<Leftover, number>();
  #leftoversStopped: Promise<unknown> = Promise.resolve();
  #closed = false;

  constructor(create: (pod: Pod, gone: () => void) => PodWorker) {
    this.#create = create;
  }

  /** A pod that reuses the name of a terminating pod gets its own worker. */
  follow(informer: Pick<Informer<Pod>, "addHandler">): void {
    informer.addHandler({
      add: (pod) => this.#observe(pod),
      update: (pod) => this.#observe(pod),
      delete: ({ metadata }) => this.#workers.get(metadata.uid ?? "")?.observe(undefined),
    });
  }

  #observe(pod: Pod): void {
    const uid = pod.metadata.uid ?? "";
    const worker = this.#workers.get(uid);
    if (worker) worker.observe(pod);
    else if (!this.#closed)
      this.#workers.set(
        uid,
        this.#create(pod, () => this.#workers.delete(uid)),
      );
  }

  list(): readonly PodWorker[] {
    return [...this.#workers.values()];
  }

  /** The newest pod with this name. An older one may still be terminating. */
  find(namespace: string, name: string): PodWorker | undefined {
    return this.list().findLast(({ pod }) => pod.metadata.namespace === namespace && pod.metadata.name === name);
  }

  retryImages(): void {
    for (const worker of this.list()) worker.retryImages();
  }

  /**
   * Stops and removes a previous agent's pods that no longer exist in the API. Call after the informer has synced.
   * `unclaimed` is called once every worker has adopted its pod's containers. Those of its processes that need their
   * grace period delay only `removed`.
   */
  async endLeftovers(
    store: PodStore,
    unclaimed: () => Iterable<Leftover>,
    clock: Clock,
  ): Promise<{ readonly removed: Promise<void> }> {
    await Promise.all(this.list().map((worker) => worker.recovered));
    const leftovers = [...unclaimed()];
    const gone = (await store.list()).filter((uid) => !this.#workers.has(uid));
    const ownerOf = ({ runFile }: Leftover) => gone.find((uid) => runFile.includes(`${uid}@`));
    const stopped = leftovers.map(async (leftover) => {
      const uid = ownerOf(leftover);
      const record = uid === undefined ? undefined : await store.load(uid);
      await this.#stopLeftover(leftover, record ? (record.graceSeconds ?? DEFAULT_GRACE_SECONDS) * 1000 : 0, clock);
    });
    this.#leftoversStopped = Promise.allSettled(stopped);
    const inUse = new Set(leftovers.map(ownerOf));
    for (const uid of gone) if (!inUse.has(uid)) await store.remove(uid);
    const removed = this.#leftoversStopped.then(async () => {
      for (const uid of gone) if (inUse.has(uid) && !this.#closed) await store.remove(uid);
    });
    return { removed };
  }

  async #stopLeftover(leftover: Leftover, graceMs: number, clock: Clock): Promise<void> {
    this.#leftovers.set(leftover, clock.monotonic() + graceMs);
    await stopWithin(leftover, graceMs, clock);
    this.#leftovers.delete(leftover);
  }

  /** Stops all containers of all pods, each within its pod's grace period. */
  async shutdown(): Promise<void> {
    this.#closed = true;
    await Promise.all([this.#leftoversStopped, ...this.list().map((worker) => worker.shutdown())]);
  }

  /** Cuts a shutdown short. */
  endGracePeriods(): void {
    for (const worker of this.list()) worker.endGracePeriod();
    for (const leftover of this.#leftovers.keys()) leftover.kill();
  }

  /** True while any container that is being stopped has time left. */
  isWithinGracePeriod(monotonic: number): boolean {
    const states = this.list().flatMap(({ views }) => [...views.values()].map(({ state }) => state));
    return [...this.#leftovers.values(), ...states.map(killTimeOf)].some((killAt = 0) => killAt > monotonic);
  }

  /** Leaves all processes to the next agent. */
  async detach(): Promise<void> {
    this.#closed = true;
    await Promise.all(this.list().map((worker) => worker.detach()));
  }
}
