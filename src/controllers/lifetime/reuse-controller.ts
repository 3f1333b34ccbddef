import { findContainer, podSpecOf } from "#api/agones/gameserver/containers.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { END_REASONS, endedBy } from "#api/endings/end-reason.ts";
import { controllerOf, objectKey } from "#api/meta/object.ts";
import { isConflict } from "#api/meta/status.ts";
import { type Controller, createController, type Outcome } from "#kube/runtime/controller.ts";
import { fastLimiter } from "#kube/runtime/rate-limiter.ts";
import { classifyEnding, hasEnded, isBeforeReadyCall } from "#rules/endings/classify.ts";
import {
  hasStaleProcess,
  isLaunching,
  isTestServer,
  launchesOnAllocation,
  testRunMs,
} from "#rules/gameserver/launch.ts";
import { runOf, SLOW_RESTART, whyLastRun, whyNotReused } from "#rules/gameserver/reuse.ts";
import { isInMatch, readMatch } from "#rules/match/read.ts";
import { transition } from "#rules/match/transition.ts";
import { LaunchBlame } from "../fleet/launch-blame.ts";
import { BY_OWNER, type ControllerInformers, surroundingsOf } from "../informers.ts";
import { SdkCheck } from "../sdk-check.ts";
import type { LifetimeControllerOptions } from "./controller.ts";
import { DEFAULT_LIMIT_MS, ReuseHistory, type Wait } from "./reuse-history.ts";

type Options = LifetimeControllerOptions & { readonly informers: ControllerInformers };

/** Allowed for making a Pod. A wait for a node or an image says nothing about the next one. */
const POD_MS = 5000;

interface Waiting {
  readonly wait: Wait;
  readonly run: number;
  /** False if its beginning was not seen. After an etcd restore, such a server may really be in a match. */
  readonly isTimed: boolean;
  readonly check: SdkCheck;
  /** Monotonic. */
  since: number;
  hasFailed?: boolean;
}

function waitOf(server: GameServer): Wait | undefined {
  if (hasEnded(server)) return undefined;
  if (isBeforeReadyCall(server)) return "start";
  return launchesOnAllocation(server.spec) && readMatch(server).isLoading ? "load" : undefined;
}

/** Why no run may follow in this Pod. */
function whyUnfit({ spec }: GameServer, pod: Pod | undefined): string | undefined {
  if (pod?.metadata.deletionTimestamp) return "PodStopping";
  // The hook may save each match. While it runs after a failed probe or an eviction, nothing shows that the container is stopping.
  if (findContainer(podSpecOf(spec).containers, spec.container ?? "")?.lifecycle?.preStop) return "PreStopHook";
  const others = pod?.status?.containerStatuses?.filter(({ name }) => name !== spec.container);
  const hasFailed = pod?.spec.restartPolicy === "Never" && others?.some(({ state }) => state?.terminated?.exitCode);
  return hasFailed ? "ContainerFailed" : undefined;
}

export function createReuseController(options: Options): Controller {
  const reuse = new ReuseReconciler(options, (key, ms) => controller.enqueueAfter(key, ms));
  const controller = createController({
    ...options,
    name: "stadion.dev.ReuseController",
    logKey: "gsKey",
    workers: 8,
    reconcile: (key) => reuse.reconcile(key),
    limiter: fastLimiter(),
  });
  return controller;
}

class ReuseReconciler {
  readonly #options: Options;
  readonly #enqueue: (key: string, afterMs: number) => void;
  /** By the UID of the set. */
  readonly #histories = new Map<string | undefined, ReuseHistory>();
  readonly #blame = new LaunchBlame();
  readonly #waiting = new Map<string, Waiting>();

  constructor(options: Options, enqueue: (key: string, afterMs: number) => void) {
    this.#options = options;
    this.#enqueue = enqueue;
    options.informers.gameServers.addHandler({
      add: (server) => this.#observe(server, undefined),
      update: (server, old) => this.#observe(server, old),
      delete: (server) => {
        this.#waiting.delete(objectKey(server));
        this.#histories.get(controllerOf(server)?.uid)?.ended(objectKey(server));
      },
    });
    const podChanged = (pod: Pod): void => {
      const server = options.informers.gameServers.lister.get(objectKey(pod));
      if (!server || (server.spec.reuse && whyUnfit(server, pod))) enqueue(objectKey(pod), 0);
    };
    options.informers.pods.addHandler({ add: podChanged, update: podChanged });
    options.informers.gameServerSets.addHandler({ delete: (set) => void this.#histories.delete(set.metadata.uid) });
  }

  async reconcile(key: string): Promise<Outcome> {
    const { client, informers, clock } = this.#options;
    const [server, waiting] = [informers.gameServers.lister.get(key), this.#waiting.get(key)];
    if (server && hasStaleProcess(server) && !hasEnded(server)) return this.#endRun(server);
    if (!server?.spec.reuse || hasEnded(server)) return;
    const reason =
      !whyLastRun(server) && !isTestServer(server) && whyUnfit(server, surroundingsOf(informers, server).pod);
    if (reason) {
      // The reset closes other containers' streams, so one can fail just after it.
      const isBetweenMatches = reason === "ContainerFailed" && runOf(server) > 1 && !isInMatch(server);
      const type = isBetweenMatches ? "MarkForReplacement" : "MarkLastRun";
      return void (await client.update(GAMESERVERS, transition(server, { type, reason })));
    }
    await this.#markDuringPause(server);
    if (!waiting || waiting.run === 1 || waiting !== this.#waiting.get(key)) return;
    const limitMs = Math.max(this.#historyOf(server).limitMs(waiting.wait), waiting.isTimed ? 0 : DEFAULT_LIMIT_MS);
    const leftMs = waiting.since + limitMs - clock.monotonic();
    if (leftMs > 0) return { requeueAfterMs: Math.ceil(leftMs) };
    // Only its caller's limit may end a match.
    if (waiting.wait === "load") return this.#fail(server, waiting);
    try {
      return await this.#replace(server, waiting, limitMs);
    } catch (error) {
      // The SDK server cannot write during an outage either.
      if (!isConflict(error)) waiting.since = clock.monotonic();
      throw error;
    }
  }

  /** Does what the game's `Shutdown()` would. The SDK server does so too, unless it has restarted. */
  async #endRun(server: GameServer): Promise<undefined> {
    const { client, clock } = this.#options;
    const ended: GameServer =
      whyNotReused(server, undefined) || isLaunching(server)
        ? { ...server, status: { ...server.status, state: "Shutdown" } }
        : transition(server, { type: "Reset", now: clock.now() });
    await client.update(GAMESERVERS, ended);
  }

  /** The Pod's deletion leaves a stopping process its grace period, and the set does not wait for it. */
  async #replace(server: GameServer, waiting: Waiting, limitMs: number): Promise<Outcome> {
    const { client, recorder } = this.#options;
    const result = await waiting.check.poll(server, (asking) => client.update(GAMESERVERS, asking));
    this.#fail(server, waiting);
    if (typeof result === "object") return result;
    const stored = await client.update(GAMESERVERS, endedBy(server, "Shutdown", SLOW_RESTART));
    const message = `The server was not Ready again within ${Math.round(limitMs / 1000)}s of its match; shutting down`;
    recorder.event(stored, "Warning", SLOW_RESTART, message);
  }

  async #markDuringPause(server: GameServer): Promise<void> {
    const { client, clock } = this.#options;
    // Such a server is Ready, but its next process would probably fail to load too.
    const isUntried =
      server.status?.state === "Ready" && runOf(server) > 1 && this.#historyOf(server).pausedBy === "load";
    if (!(isUntried || isInMatch(server)) || whyLastRun(server)) return;
    if (this.#historyOf(server).admit(objectKey(server), clock.monotonic())) return;
    await client.update(
      GAMESERVERS,
      transition(server, { type: isUntried ? "MarkForReplacement" : "MarkLastRun", reason: SLOW_RESTART }),
    );
  }

  #observe(server: GameServer, old: GameServer | undefined): void {
    if (hasStaleProcess(server)) this.#enqueue(objectKey(server), 0);
    if (!server.spec.reuse || !controllerOf(server) || isTestServer(server)) return;
    this.#blame.observe(server, old);
    const [key, wait, run] = [objectKey(server), waitOf(server), runOf(server)];
    const last = this.#waiting.get(key);
    if (last?.wait !== wait || last?.run !== run) {
      this.#waiting.delete(key);
      if (last?.run === run) this.#finish(last, server, old);
      if (wait) this.#begin(wait, server, old);
    }
    if (!hasEnded(server) && ((wait && run > 1) || this.#historyOf(server).pausedBy)) this.#enqueue(key, 0);
  }

  #begin(wait: Wait, server: GameServer, old: GameServer | undefined): void {
    const { informers, clock } = this.#options;
    const run = runOf(server);
    const isTimed = old ? wait === "load" || run > runOf(old) : run === 1 && informers.gameServers.synced;
    // An SDK server does not reply while the last process is stopping.
    const check = new SdkCheck(clock, isTimed ? 1 : 3);
    this.#waiting.set(objectKey(server), { wait, run, isTimed, check, since: clock.monotonic() });
  }

  #finish(waiting: Waiting, server: GameServer, old: GameServer | undefined): void {
    const { informers, clock } = this.#options;
    const around = surroundingsOf(informers, server);
    if (hasEnded(server)) {
      const outcome = END_REASONS[classifyEnding(old, server, around)].group;
      if (outcome === "Failed" && !this.#blame.isCallersFault(server) && waiting.run > 1) this.#fail(server, waiting);
    } else if (waiting.wait === "load") {
      if (isLaunching(server)) return;
      if (waiting.isTimed) this.#historyOf(server).loadTook(clock.monotonic() - waiting.since);
      // However slow it was, it did not hang.
      if (waiting.run > 1) this.#historyOf(server).succeeded(objectKey(server), "load");
    } else if (waiting.run > 1) {
      if (!waiting.hasFailed) this.#historyOf(server).succeeded(objectKey(server), "start");
    } else if (waiting.isTimed && testRunMs(server) === undefined) {
      const game = around.pod?.status?.containerStatuses?.find(({ name }) => name === server.spec.container);
      // The kubelet may not have reported a container that has only just started.
      const runningMs = game ? clock.now() - Date.parse(game.state?.running?.startedAt ?? "") || 0 : Infinity;
      this.#historyOf(server).firstStartTook(Math.min(clock.monotonic() - waiting.since, runningMs + POD_MS));
    }
  }

  #fail(server: GameServer, waiting: Waiting): void {
    const { informers, clock } = this.#options;
    if (waiting.hasFailed) return;
    waiting.hasFailed = true;
    if (!this.#historyOf(server).failed(objectKey(server), waiting.wait, clock.monotonic())) return;
    for (const each of informers.gameServers.lister.byIndex(BY_OWNER, controllerOf(server)?.uid ?? ""))
      this.#enqueue(objectKey(each), 0);
  }

  #historyOf(server: GameServer): ReuseHistory {
    return this.#histories.getOrInsertComputed(controllerOf(server)?.uid, () => new ReuseHistory());
  }
}
