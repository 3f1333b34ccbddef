/**
 * Runs the real GameServer controllers on the real API server. The test acts as the scheduler, the kubelet and the
 * game: it binds Pods, sets container states and makes the SDK's requests.
 */
import { onTestFinished } from "vitest";
import type { CloudProduct } from "#api/agones/cloud-product/cloud-product.ts";
import { type FeatureGates, featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer, GameServerSpec, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { NodeAddress } from "#api/core/node.ts";
import type { ContainerState, ContainerStatus, Pod, PodStatus } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import type { ObjectMeta } from "#api/meta/object.ts";
import { isNotFound } from "#api/meta/status.ts";
import { AddressGaps } from "#controllers/gameserver/address-gaps.ts";
import { createGameServerControllers } from "#controllers/gameserver/controller.ts";
import { createPodFollowers } from "#controllers/gameserver/pod-followers.ts";
import { createControllerInformers } from "#controllers/informers.ts";
import { PortAllocator } from "#controllers/ports/port-allocator.ts";
import { type PortRange, portRanges } from "#controllers/ports/port-range.ts";
import type { Client } from "#kube/client.ts";
import { FakeEventRecorder } from "#kube/testing/fake-event-recorder.ts";
import { silentLogger } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type EmbeddedTestApi, openTestApi } from "./embedded-api.ts";
import { seededRandom } from "./random.ts";

export interface RigOptions {
  /** Whether the controllers start immediately. Default: true. */
  readonly running?: boolean;
  readonly gates?: Partial<FeatureGates>;
  readonly product?: CloudProduct;
  readonly ranges?: ReadonlyMap<string, PortRange>;
  /** Wraps the controllers' client, for fault injection. */
  readonly wrapClient?: (client: Client, clock: FakeClock) => Client;
}

/** One process's GameServer controllers. Their only input is the API. */
export interface RigProcess {
  readonly ports: PortAllocator;
  stop(): Promise<void>;
}

export class GameServerRig {
  readonly clock: FakeClock;
  readonly recorder = new FakeEventRecorder();
  readonly api: EmbeddedTestApi;
  readonly #options: RigOptions;
  readonly #random = seededRandom(11);

  private constructor(api: EmbeddedTestApi, clock: FakeClock, options: RigOptions) {
    this.api = api;
    this.clock = clock;
    this.#options = options;
  }

  /** Has one node. Stops when the test ends. */
  static async open(options: RigOptions = {}): Promise<GameServerRig> {
    const clock = new FakeClock();
    const api = await openTestApi({ clock, random: seededRandom(12) });
    onTestFinished(() => api.close());
    const rig = new GameServerRig(api, clock, options);
    await rig.addNode("node-1");
    if (options.running ?? true) rig.start();
    await rig.settle();
    return rig;
  }

  /** Starts an additional controller process. It runs until it is stopped or the test ends. */
  start(settings: RigOptions["gates"] = this.#options.gates): RigProcess {
    const { clock, recorder } = this;
    const { wrapClient, product, ranges = portRanges({ min: 7000, max: 7099 }) } = this.#options;
    const client = wrapClient?.(this.api.client, clock) ?? this.api.client;
    const gates = featureGates(settings);
    const random = this.#random;
    const cache = { clock, log: silentLogger, random, freeze: true };
    const informers = createControllerInformers(client, cache);
    const ports = new PortAllocator(ranges, { namedRanges: gates.PortRanges, random, product });
    ports.follow(informers);
    const shared = { client, informers, gates, product, clock, log: silentLogger, workers: 8 };
    const pod = { gates, product, version: "1.2.3", sidecar: { image: "sdk", requestsRateLimit: "500ms" } };
    const controllers = [
      ...createGameServerControllers({ ...shared, ports, pod, recorder, addressGaps: new AddressGaps(shared) }),
      ...createPodFollowers({ ...shared, recorderFor: () => recorder }),
    ];
    const abort = new AbortController();
    const running = runGroups([Object.values(informers), controllers], abort.signal, silentLogger);
    const stop = async () => {
      abort.abort();
      let stopping = true;
      void running.finally(() => {
        stopping = false;
      });
      while (stopping) await clock.advance(10);
      await running;
    };
    onTestFinished(stop);
    return { ports, stop };
  }

  /** Delivers pending events without advancing the clock. */
  settle(): Promise<void> {
    return this.clock.advance(0);
  }

  async addNode(name: string, addresses: readonly NodeAddress[] = [{ type: "InternalIP", address: "10.0.0.1" }]) {
    const made = await this.api.client.create(NODES, { apiVersion: "v1", kind: "Node", metadata: { name }, spec: {} });
    await this.api.client.updateStatus(NODES, { ...made, status: { addresses } });
  }

  /** Creates a server with one container, `game`. Health checks are off by default. */
  async create(spec: Partial<GameServerSpec> = {}, metadata: ObjectMeta = { name: "duel" }): Promise<GameServer> {
    const made = await this.api.client.create(GAMESERVERS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServer",
      metadata: { namespace: "default", ...metadata },
      spec: { template: { spec: { containers: [{ name: "game", image: "game:1" }] } }, ...spec },
    });
    await this.settle();
    return made;
  }

  /** Undefined once it is deleted. */
  find(name = "duel"): Promise<GameServer | undefined> {
    return unlessNotFound(this.api.client.get(GAMESERVERS, "default", name));
  }

  async get(name = "duel"): Promise<GameServer> {
    return this.api.client.get(GAMESERVERS, "default", name);
  }

  async state(name = "duel"): Promise<GameServerState | "Deleting" | undefined> {
    const server = await this.find(name);
    return server?.metadata.deletionTimestamp ? "Deleting" : server?.status?.state;
  }

  /** The distinct messages of all events so far. */
  get messages(): readonly string[] {
    return [...new Set(this.recorder.events.map(({ message }) => message))];
  }

  findPod(name = "duel"): Promise<Pod | undefined> {
    return unlessNotFound(this.api.client.get(PODS, "default", name));
  }

  /** Binds the Pod, as a scheduler does. */
  async bind(name = "duel", node = "node-1"): Promise<void> {
    const binding = {
      apiVersion: "v1",
      kind: "Binding",
      metadata: { name, namespace: "default" },
      target: { kind: "Node", name: node },
    };
    await this.api.client.raw("POST", `/api/v1/namespaces/default/pods/${name}/binding`, binding);
    await this.settle();
  }

  /** Evicts the Pod, as `kubectl drain` does. */
  async evict(name = "duel"): Promise<void> {
    const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name, namespace: "default" } };
    await this.api.client.raw("POST", `/api/v1/namespaces/default/pods/${name}/eviction`, eviction);
    await this.settle();
  }

  /** Writes the Pod's status, as a kubelet does. */
  async podStatus(status: PodStatus, name = "duel"): Promise<void> {
    const pod = await this.api.client.get(PODS, "default", name);
    await this.api.client.updateStatus(PODS, { ...pod, status: { ...pod.status, ...status } });
    await this.settle();
  }

  /** Marks the Pod as running, with the game container `containerID`. */
  run(containerID = "docker://1", name = "duel"): Promise<void> {
    const containerStatuses = [containerOf({ running: {} }, containerID)];
    return this.podStatus({ phase: "Running", podIPs: [{ ip: "10.8.0.1" }], containerStatuses }, name);
  }

  /** Writes the state, as the SDK server or a user does. */
  async setState(state: GameServerState, name = "duel"): Promise<void> {
    const server = await this.get(name);
    await this.api.client.update(GAMESERVERS, { ...server, status: { ...server.status, state } });
    await this.settle();
  }

  /** Brings a new server to Ready. */
  async ready(spec?: Partial<GameServerSpec>, metadata?: ObjectMeta): Promise<GameServer> {
    const { name = "" } = (await this.create(spec, metadata)).metadata;
    await this.bind(name);
    await this.run("docker://1", name);
    await this.setState("RequestReady", name);
    return this.get(name);
  }

  /** Asks for deletion as `kubectl delete` does. */
  async deleteServer(name = "duel"): Promise<void> {
    await this.api.client.delete(GAMESERVERS, "default", name);
    await this.settle();
  }

  /** Succeeds if it is already gone, since unbound Pods are deleted immediately. */
  async deletePod(name = "duel", gracePeriodSeconds?: number): Promise<void> {
    const options = gracePeriodSeconds === undefined ? {} : { gracePeriodSeconds };
    await unlessNotFound(this.api.client.delete(PODS, "default", name, options));
    await this.settle();
  }
}

export const containerOf = (
  state: ContainerState,
  containerID: string,
  lastState?: ContainerState,
): ContainerStatus => ({
  name: "game",
  image: "game:1",
  imageID: "",
  ready: state.running !== undefined,
  restartCount: lastState ? 1 : 0,
  containerID,
  state,
  ...(lastState && { lastState }),
});

const unlessNotFound = <T>(request: Promise<T>): Promise<T | undefined> =>
  request.catch((error: unknown) => {
    if (isNotFound(error)) return undefined;
    throw error;
  });
