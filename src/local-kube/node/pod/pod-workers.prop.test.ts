/**
 * For any order of events: no container runs twice at once, nothing runs without a pod, and every expected container
 * eventually runs. Agents are killed at any point, including between saving a record and starting its container.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { PODS } from "#api/core/resources.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { silentLogger } from "#runtime/logger.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { cases } from "#tests/random-cases.ts";
import type { ContainerRuntime } from "../container-runtime.ts";
import type { PodRecord, PodStore } from "../state/state-folder.ts";
import { FakeCluster } from "../testing/fake-cluster.ts";
import { MemoryPodStore } from "../testing/memory-pod-store.ts";
import { SimulatedContainers } from "../testing/simulated-containers.ts";
import { container, podOf } from "../testing/worker-harness.ts";
import { isComplete } from "./decide-pod.ts";
import { createPodEvents } from "./pod-events.ts";
import { PodWorker } from "./pod-worker.ts";
import { PodWorkers } from "./pod-workers.ts";

const names = ["a", "b"];
const agent = <T extends string>(...what: readonly T[]) => fc.record({ do: fc.constantFrom(...what) });
const step = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      do: fc.constant("create" as const),
      name: fc.constantFrom(...names),
      policy: fc.constantFrom("Always" as const, "Never" as const),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constantFrom("delete" as const, "remove" as const),
      name: fc.constantFrom(...names),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({ do: fc.constant("exit" as const), pick: fc.nat(5), code: fc.constantFrom(0, 1) }),
  },
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constant("wait" as const),
      ms: fc.constantFrom(0, 1, 2, 4, 6, 11, 300, 2_000, 15_000),
    }),
  },
  { weight: 4, arbitrary: agent("kill agent" as const, "kill agent" as const, "stop agent" as const) },
  { weight: 4, arbitrary: agent("start agent" as const) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("outage" as const), on: fc.boolean() }) },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

/** The state that survives agent restarts. */
class Machine {
  readonly clock = new FakeClock();
  readonly cluster = new FakeCluster(() => this.clock.now());
  readonly store = new MemoryPodStore();
  readonly containers = new SimulatedContainers({ clock: this.clock, stopMs: 700 });
  readonly violations: string[] = [];
  #writes = 0;
  #agent: { readonly workers: PodWorkers; readonly kill: () => void; readonly abort: AbortController } | undefined;

  async take(action: Step): Promise<void> {
    switch (action.do) {
      case "create": {
        const sdk = container("sdk", { restartPolicy: "Always" });
        const spec = { restartPolicy: action.policy, initContainers: [sdk] };
        return void (await this.cluster.create(PODS, podOf(spec, action.name)).catch(() => {}));
      }
      case "delete":
        return this.cluster.delete(PODS, "ns", action.name, { gracePeriodSeconds: 1 }).catch(() => {});
      case "remove":
        return this.cluster.delete(PODS, "ns", action.name, { gracePeriodSeconds: 0 }).catch(() => {});
      case "exit": {
        const running = this.containers.running();
        const one = running[action.pick % Math.max(1, running.length)];
        if (one) this.containers.exit(one.uid, one.container, action.code);
        return;
      }
      case "wait":
        return this.clock.advance(action.ms);
      case "outage":
        this.cluster.outage = action.on ? new TransportError("down") : undefined;
        return;
      case "kill agent":
        this.#agent?.kill();
        this.#agent = undefined;
        return;
      case "stop agent":
        this.#agent?.abort.abort();
        // A graceful stop is asynchronous. Its remaining work is cut off as it would be by a kill.
        void this.#agent?.workers.detach();
        this.#agent?.kill();
        this.#agent = undefined;
        return;
      case "start agent":
        if (!this.#agent) this.#startAgent();
    }
  }

  /** Once an agent is killed, its pending calls never resolve and its signals have no effect. */
  #startAgent(): void {
    let dead = false;
    const { clock, cluster, containers } = this;
    const alive = async <T>(value: T): Promise<T> => (dead ? new Promise<never>(() => {}) : value);
    const pause = async (ms: number): Promise<void> => alive(await clock.sleep(ms));
    const runtime: ContainerRuntime = {
      start: async (request) => {
        await pause(2);
        this.#checkNoDuplicate(request.pod.metadata.uid ?? "", request.container.name);
        const result = await containers.start(request);
        await pause(2);
        return this.#disableAfterKill(result, () => dead);
      },
      recover: async (...run) => this.#disableAfterKill(await alive(await containers.recover(...run)), () => dead),
    };
    const store: PodStore = {
      list: async () => alive(await this.store.list()),
      load: async (uid) => alive(await this.store.load(uid)),
      save: async (record: PodRecord) => {
        await pause(1);
        await this.store.save(record);
        await pause(1);
      },
      remove: async (uid) => alive(await this.store.remove(uid)),
    };
    const writer = withFaults(cluster, () => this.#fault(dead));
    const options = {
      writer,
      turns: new Semaphore(2),
      store,
      addresses: { hostIP: "10.0.0.7", podIPs: ["10.0.0.7"] },
      runtime,
      handlers: new Map(),
      events: createPodEvents({ event: () => {} }),
      clock,
      log: silentLogger,
    };
    const abort = new AbortController();
    const workers = new PodWorkers((pod, gone) => new PodWorker(pod, options, gone));
    const informer = createInformer(cluster, PODS, { clock, log: silentLogger });
    workers.follow(informer);
    void informer.run(abort.signal);
    void informer
      .ready()
      .then(() => alive(undefined))
      .then(() => workers.endLeftovers(store, () => (dead ? [] : this.#unclaimed()), clock));
    const kill = () => {
      dead = true;
      abort.abort();
    };
    this.#agent = { workers, abort, kill };
  }

  /** Delays writes, loses some responses and makes other writes conflict. */
  #fault(dead: boolean): Fault {
    if (dead) return { type: "delay", until: new Promise<never>(() => {}) };
    const kind = this.#writes++ % 7;
    if (kind === 3) return { type: "lose-response" };
    return kind === 5 ? { type: "conflict" } : { type: "delay", until: this.clock.sleep(1) };
  }

  #disableAfterKill<T extends Awaited<ReturnType<ContainerRuntime["start" | "recover"]>>>(
    result: T,
    dead: () => boolean,
  ): T {
    if (result.kind !== "running" || "start" in result.container) return result;
    const live = result.container;
    const only = (act: () => void) => () => void (dead() || act());
    return { ...result, container: { ...live, stop: only(live.stop), kill: only(live.kill) } };
  }

  #unclaimed() {
    const known = new Set(this.cluster.all(PODS).map(({ metadata }) => metadata.uid));
    return this.containers
      .running()
      .filter(({ uid }) => !known.has(uid))
      .map(({ uid, container: name }) => ({
        runFile: "",
        stop: () => void this.containers.exit(uid, name, 137),
        kill: () => void this.containers.exit(uid, name, 137),
        ended: Promise.resolve(undefined),
      }));
  }

  #checkNoDuplicate(uid: string, name: string): void {
    const duplicate = this.containers.running().find((each) => each.uid === uid && each.container === name);
    if (duplicate) this.violations.push(`${uid}/${name} started while run ${duplicate.run} is running`);
  }

  /** Differences between the API and the machine after everything has settled. */
  disagreements(): readonly string[] {
    const pods = this.cluster.all(PODS);
    const running = new Set(this.containers.running().map(({ uid, container: name }) => `${uid}/${name}`));
    const wanted = pods
      .filter((pod) => !isComplete({ pod, containers: new Map() }))
      .flatMap(({ metadata: { uid } }) => [`${uid}/sdk`, `${uid}/game`]);
    return [
      ...this.violations,
      ...pods
        .filter(({ metadata }) => metadata.deletionTimestamp)
        .map(({ metadata }) => `${metadata.name} is not gone`),
      ...wanted.filter((each) => !running.has(each)).map((each) => `${each} does not run`),
      ...[...running].filter((each) => !wanted.includes(each)).map((each) => `${each} runs, unowned`),
    ];
  }

  async stop(): Promise<void> {
    await this.take({ do: "kill agent" });
    await this.clock.advance(0);
  }
}

test("a node never runs a duplicate or orphaned container, and converges after any sequence of failures", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 5, maxLength: 60, size: "max" }), async (steps) => {
      const machine = new Machine();
      await machine.take({ do: "start agent" });
      for (const each of steps) {
        await machine.take(each);
        expect(machine.violations).toEqual([]);
      }
      await machine.take({ do: "outage", on: false });
      await machine.take({ do: "start agent" });
      for (let turn = 0; turn < 3; turn++) await machine.clock.advance(400_000);
      const disagreements = machine.disagreements();
      await machine.stop();
      expect(disagreements).toEqual([]);
    }),
    { numRuns: cases(200) },
  );
}, 60_000);
