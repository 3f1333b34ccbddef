/** Stands in for the kubelets, SDK servers and games of one day. */
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { timeText } from "#api/meta/time.ts";
import type { Client } from "#kube/client.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { runningStatus } from "#tests/kubernetes/rig/objects.ts";
import { type Day, type Failure, OVERFLOW_LABEL } from "./days.ts";
import { DAY_LABEL, NAMESPACE, nodeName } from "./objects.ts";
import type { Timeline } from "./timeline.ts";

const OVERFLOW_SECONDS = 10;

interface Game {
  readonly name: string;
  readonly node: string;
  readonly build: string | undefined;
  state: "running" | "crashed" | "stopping" | "gone";
}

export class Games {
  /** Nodes without power. Nothing on them runs or reports. */
  readonly deadNodes = new Set<string>();
  /** Nodes that cannot reach the API server. What they would report waits until they can. */
  readonly partitionedNodes = new Set<string>();
  /** Nodes on which games crash instead of calling Ready. */
  readonly badNodes = new Set<string>();
  readonly #day: Day;
  readonly #client: Client;
  readonly #time: Timeline;
  readonly #servers: Informer<GameServer>;
  /** Every game that has started, oldest first, by the name of its Pod and GameServer. */
  readonly #games = new Map<string, Game>();
  readonly #random = seededRandom(1);

  constructor(day: Day, client: Client, time: Timeline) {
    this.#day = day;
    this.#client = client;
    this.#time = time;
    const options = { clock: time.clock, log, labelSelector: `${DAY_LABEL}=${day.name}` };
    const pods = createInformer(client, PODS, options);
    pods.addHandler({
      add: (pod) => this.#onPod(pod),
      update: (pod) => this.#onPod(pod),
      delete: ({ metadata }) => {
        const game = this.#games.get(metadata.name ?? "");
        if (game) game.state = "gone";
      },
    });
    this.#servers = createInformer(client, GAMESERVERS, options);
    this.#servers.addHandler({
      update: ({ metadata: { name = "", labels } }, old) => {
        if (labels?.[OVERFLOW_LABEL] && !old.metadata.labels?.[OVERFLOW_LABEL])
          time.spawn(time.sleep(OVERFLOW_SECONDS).then(() => this.shutDown(name)));
      },
    });
    for (const informer of [pods, this.#servers]) time.spawn(informer.run(time.signal));
  }

  get started(): number {
    return this.#games.size;
  }

  servers(state: GameServerState): readonly GameServer[] {
    return this.#servers.lister.list().filter(({ status }) => status?.state === state);
  }

  /** Higher for a node that has started a game more recently. */
  lastStartOn(node: string): number {
    return [...this.#games.values()].findLastIndex((game) => game.node === node);
  }

  buildOf(name: string): string | undefined {
    return this.#games.get(name)?.build;
  }

  isRunning(name: string): boolean {
    const game = this.#games.get(name);
    return game?.state === "running" && !this.deadNodes.has(game.node);
  }

  /** False for a game that had crashed or was stopping before its node died. */
  hasDiedWithNode(name: string): boolean {
    return this.#games.get(name)?.state === "running" && !this.isRunning(name);
  }

  shutDown(name: string): Promise<void> {
    return this.#setState(name, "Shutdown");
  }

  #onPod(pod: Pod): void {
    const { name = "", labels, deletionTimestamp } = pod.metadata;
    const node = pod.spec.nodeName;
    if (!node || this.deadNodes.has(node)) return;
    const known = this.#games.get(name);
    const game = known ?? { name, node, build: labels?.build, state: "running" };
    this.#games.set(name, game);
    if (deletionTimestamp) this.#time.spawn(this.#connected(name).then(() => this.#stop(game)));
    else if (!known) this.#time.spawn(this.#connected(name).then(() => this.#start(game, pod)));
  }

  #connected(name: string): Promise<void> {
    return this.#time.until(() => !this.partitionedNodes.has(this.#games.get(name)?.node ?? ""));
  }

  async #report(name: string, request: () => Promise<unknown>): Promise<void> {
    await this.#connected(name);
    await this.#time.write(request);
  }

  async #start(game: Game, pod: Pod): Promise<void> {
    const { name } = game;
    const { startSeconds, hasLock, failures } = this.#day;
    const time = this.#time;
    const startedAt = timeText(time.clock.now());
    const running = runningStatus(pod, 0, 0, startedAt);
    await Promise.all([this.#setStatus(name, running), time.sleep(startSeconds)]);
    const holdsLock = (): boolean => this.#games.values().find(({ state }) => state !== "gone") === game;
    if (hasLock) await time.until(() => holdsLock() || !this.isRunning(name));
    const failure: Failure | undefined = this.badNodes.has(game.node)
      ? {}
      : failures?.find((each) => this.#applies(each, game));
    if (!failure || failure.afterReady) await this.#setState(name, "RequestReady");
    if (!failure || failure.hangs) return;
    await time.sleep(failure.afterReady ?? 0);
    if (!this.isRunning(name)) return;
    game.state = "crashed";
    const terminated = { exitCode: 1, reason: "Error", startedAt, finishedAt: timeText(time.clock.now()) };
    const exited = (status: JsonObject) => ({ ...status, ready: false, started: false, state: { terminated } });
    const containerStatuses = (running.containerStatuses as JsonObject[]).map(exited);
    await this.#setStatus(name, { phase: "Failed", containerStatuses });
  }

  #applies(failure: Failure, game: Game): boolean {
    const { from = 0, until = Number.POSITIVE_INFINITY, build = game.build, nodes, probability = 1 } = failure;
    const { seconds } = this.#time;
    const isOnNode = nodes?.some((index) => game.node === nodeName(this.#day, index)) ?? true;
    return seconds >= from && seconds < until && build === game.build && isOnNode && this.#random() < probability;
  }

  async #stop(game: Game): Promise<void> {
    if (game.state === "stopping" || game.state === "gone") return;
    const seconds = game.state === "running" ? this.#day.stopSeconds : 0;
    game.state = "stopping";
    await this.#time.sleep(seconds);
    if (!this.deadNodes.has(game.node))
      await this.#report(game.name, () => this.#client.delete(PODS, NAMESPACE, game.name, { gracePeriodSeconds: 0 }));
  }

  #setStatus(name: string, status: JsonObject): Promise<void> {
    const patch = { status };
    return this.#report(name, () => this.#client.patch(PODS, NAMESPACE, name, { type: "merge", patch }, "status"));
  }

  /** Like an SDK server, it leaves a server that is ending alone. */
  #setState(name: string, state: GameServerState): Promise<void> {
    return this.#report(name, async () => {
      if (!this.isRunning(name)) return;
      const { metadata, status } =
        this.#servers.lister.get(`${NAMESPACE}/${name}`) ?? (await this.#client.get(GAMESERVERS, NAMESPACE, name));
      if (metadata.deletionTimestamp || status?.state === "Shutdown" || status?.state === "Unhealthy") return;
      const patch = { metadata: { resourceVersion: metadata.resourceVersion }, status: { state } };
      await this.#client.patch(GAMESERVERS, NAMESPACE, name, { type: "merge", patch });
    });
  }
}
