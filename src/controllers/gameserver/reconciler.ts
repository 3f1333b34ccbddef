import { generic } from "#api/agones/cloud-product/generic.ts";
import {
  ERROR_MESSAGE_ANNOTATION,
  ERRORED_AT_ANNOTATION,
  READY_CONTAINER_ID_ANNOTATION,
} from "#api/agones/constants.ts";
import { PodBuildError } from "#api/agones/gameserver/containers.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { withStaticPortsExpanded } from "#api/agones/gameserver/port-policy.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { matchEndedBy, storedEndReason } from "#api/endings/end-reason.ts";
import { isControlledBy, objectKey } from "#api/meta/object.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { isAlreadyExists, isForbidden, isInvalid, isThrottled, StatusError, unlessDeleted } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Client } from "#kube/client.ts";
import { ExpectedRetry, type Outcome } from "#kube/runtime/controller.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import { testGraceSeconds } from "#rules/gameserver/launch.ts";
import { withReadyStamp } from "#rules/gameserver/lifetime.ts";
import { withRefusal } from "#rules/gameserver/pod-refusal.ts";
import { morePorts } from "#rules/gameserver/why-not-ready.ts";
import { buildPod, DEFAULT_SERVICE_ACCOUNT, type PodOptions } from "#rules/pod/pod.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { Logger } from "#runtime/logger.ts";
import type { WorkQueueMetrics } from "#runtime/metrics.ts";
import type { ControllerInformers } from "../informers.ts";
import { OwnWrites } from "../own-writes.ts";
import { type Allocation, type PortAllocator, PortsExhausted } from "../ports/port-allocator.ts";
import type { AddressGap, AddressGaps } from "./address-gaps.ts";
import { decideStep, maySkipStarting, type Note, type PodRules, withState } from "./decide-step.ts";
import { livePod } from "./pod-followers.ts";
import { Refusals } from "./refused-pods.ts";
import { type Progress, trackProgress } from "./server-progress.ts";

export interface GameServerOptions {
  readonly client: Client;
  readonly informers: ControllerInformers;
  readonly ports: PortAllocator;
  readonly addressGaps: AddressGaps;
  /** How Pods are built: gates, cloud product, sidecar image, resources, version. */
  readonly pod: PodOptions;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: WorkQueueMetrics;
  readonly workers: number;
  /** The user-facing name of the host port setting, for messages. */
  readonly portSetting?: string;
  /** An update that must be stored before an ended server is removed, if there is one. */
  readonly finalUpdateOf?: (server: GameServer) => GameServer | undefined;
}

type Retry = Exclude<Outcome, void>;

/** Guards against an infinite loop caused by a bug in `decideStep`. No server needs this many steps. */
const MAX_STEPS = 12;
/** How long a new Pod may take to reach the cache. One deleted during a gap in the watch never does. */
const POD_CACHE_DELAY_MS = 10_000;

/** Walks each GameServer through its states, from ports and Pod to Ready, and cleans up after it. */
export class GameServerReconciler {
  readonly #options: GameServerOptions;
  readonly #rules: PodRules;
  readonly #own: OwnWrites<GameServer>;
  readonly #progressOf: (gameServer: GameServer) => Progress;
  /** The passes in progress, by key. */
  readonly #passes = new Map<string, Promise<void>>();

  constructor(options: GameServerOptions) {
    this.#options = options;
    this.#rules = { gates: options.pod.gates, product: options.pod.product ?? generic };
    this.#own = new OwnWrites(options.informers.gameServers);
    this.#progressOf = trackProgress(options.informers.gameServers);
  }

  /** Serializes passes for a key across all queues, because concurrent passes would conflict. */
  async reconcile(key: string): Promise<Outcome> {
    while (this.#passes.has(key)) await this.#passes.get(key);
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#passes.set(key, promise);
    try {
      return await this.#pass(key);
    } finally {
      this.#passes.delete(key);
      resolve();
    }
  }

  async #pass(key: string): Promise<Outcome> {
    const { informers, clock, addressGaps } = this.#options;
    let gameServer = this.#own.get(key);
    if (!gameServer) return;
    const progress = this.#progressOf(gameServer);
    // The Pod as written by this pass, used until the cache catches up.
    let written: Pod | undefined;
    for (let steps = 0; gameServer && steps < MAX_STEPS; steps++) {
      const cached = informers.pods.lister.get(key);
      if (cached && isControlledBy(cached, gameServer)) progress.podExpectedUntil = 0;
      const pod = newest(written, cached);
      const own = pod && isControlledBy(pod, gameServer) ? pod : undefined;
      const node = own?.spec.nodeName ? informers.nodes.lister.get(own.spec.nodeName) : undefined;
      const expectedForMs = (progress.podExpectedUntil ?? 0) - clock.monotonic();
      const createdPod = progress.podExpectedUntil === undefined ? undefined : expectedForMs > 0 ? "expected" : "lost";
      const gap = addressGaps.of(own?.spec.nodeName);
      const step = this.#decide({ gameServer, pod: own, node, createdPod, expectedAddresses: gap?.addresses });
      switch (step.type) {
        case "done":
          return;
        case "wait":
          return createdPod === "expected" ? { requeueAfterMs: expectedForMs } : undefined;
        case "awaitAddress":
          return gap && this.#awaitAddress(gameServer, gap);
        case "poll":
          throw new ExpectedRetry(`waiting for its ${step.for}`);
        case "fail":
          throw step.error;
        case "deletePod":
          return this.#deleteCachedPod(gameServer, step.pod, progress);
        case "release":
          return this.#release(key, step.gameServer, progress);
        case "deleteGameServer":
          return this.#deleteGameServer(gameServer);
        case "write":
          gameServer = await this.#write(withReadyStamp(step.gameServer, clock.now()), step.notes);
          break;
        case "allocatePorts":
          gameServer = await this.#allocatePorts(gameServer);
          break;
        case "createPod": {
          const result = await this.#createPod(gameServer, progress);
          if ("requeueAfterMs" in result) return result;
          ({ gameServer, created: written } = result);
          break;
        }
        case "markPod":
          written = await this.#markPod(step.pod, step.containerId);
      }
    }
  }

  #decide(snapshot: Parameters<typeof decideStep>[0]): ReturnType<typeof decideStep> {
    const gameServer = this.#options.finalUpdateOf?.(snapshot.gameServer);
    return gameServer ? { type: "write", gameServer, notes: [] } : decideStep(snapshot, this.#rules);
  }

  #awaitAddress(gameServer: GameServer, { missing, until }: AddressGap): Retry {
    const { recorder, clock } = this.#options;
    const message = `Waiting for Node ${gameServer.status?.nodeName} to list its external address ${missing} again`;
    recorder.event(gameServer, "Warning", "RequestReady", message);
    return { requeueAfterMs: Math.max(1, Math.ceil(until - clock.monotonic())) };
  }

  /** Returns undefined if the server no longer exists. */
  async #write(gameServer: GameServer, notes: readonly Note[]): Promise<GameServer | undefined> {
    const written = await unlessDeleted(this.#options.client.update(GAMESERVERS, gameServer));
    if (!written) return undefined;
    for (const { type, reason, message } of notes) this.#options.recorder.event(written, type, reason, message);
    return this.#own.wrote(written);
  }

  /**
   * The ports stay reserved even if the write fails. A retry gets the same ones, and deleting the server releases them.
   */
  async #allocatePorts(gameServer: GameServer): Promise<GameServer | undefined> {
    let allocation: Allocation;
    try {
      allocation = this.#options.ports.allocate(gameServer);
    } catch (error) {
      if (error instanceof PortsExhausted) return this.#moveToError(gameServer, error.message);
      throw error;
    }
    const warnings = allocation.unknownRange.map(
      ({ name, range }) => `Cannot assign a host port to port ${name}: unknown port range ${range}`,
    );
    const hint = morePorts(this.#options.portSetting);
    if (allocation.waitsForNode) warnings.push(`No free host port on existing nodes; waiting for a new node${hint}`);
    const notes: readonly Note[] = [
      { type: "Normal", reason: "PortAllocation", message: "Port allocated" },
      ...warnings.map((message): Note => ({ type: "Warning", reason: "PortAllocation", message })),
    ];
    return this.#write(withState(allocation.gameServer, "Creating"), notes);
  }

  async #createPod(
    gameServer: GameServer,
    progress: Progress,
  ): Promise<{ gameServer: GameServer | undefined; created: Pod | undefined } | Retry> {
    const { client, informers, recorder, clock, pod: podOptions } = this.#options;
    const expanded = withStaticPortsExpanded(gameServer);
    const { namespace = "", name = "" } = gameServer.metadata;
    let created: Pod | undefined;
    const there = informers.pods.lister.get(objectKey(gameServer));
    if (there && isControlledBy(there, gameServer)) created = there;
    else {
      const began = clock.monotonic();
      try {
        created = await client.create(PODS, buildPod(expanded, podOptions));
        recorder.event(gameServer, "Normal", "Creating", `Pod ${name} created`);
      } catch (error) {
        if (error instanceof PodBuildError || isInvalid(error) || isForbidden(error))
          return {
            gameServer: await this.#moveToError(gameServer, withRemedy(error.message, podOptions)),
            created: undefined,
          };
        if (!isAlreadyExists(error)) return this.#retryPod(gameServer, progress, error, began);
        created = await this.#existingPod(gameServer, namespace, name);
      }
    }
    if (maySkipStarting(gameServer)) {
      progress.podExpectedUntil = clock.monotonic() + POD_CACHE_DELAY_MS;
      return { gameServer, created };
    }
    return { gameServer: await this.#write(withState(expanded, "Starting"), []), created };
  }

  /** Reports why the attempt that `began` created no Pod. The server stays Creating, so that its set does not count a failed start. */
  async #retryPod(gameServer: GameServer, progress: Progress, error: unknown, began: number): Promise<Retry> {
    const { recorder, clock, log } = this.#options;
    const message = `error creating Pod for GameServer ${gameServer.metadata.name}: ${messageOf(error)}`;
    recorder.event(gameServer, "Warning", "Creating", message);
    if (!(error instanceof StatusError) || isThrottled(error)) throw error;
    progress.refusals ??= new Refusals(began);
    const { refusals } = progress;
    const now = clock.monotonic();
    const requeueAfterMs = refusals.delayMs(now);
    if (requeueAfterMs === undefined) throw error;
    log.error({ gsKey: objectKey(gameServer), error }, "Pod creation was refused");
    const refused = withRefusal(gameServer, messageOf(error));
    // If this write fails, the next attempt repeats it.
    if (refused !== gameServer && refusals.mayStore(now))
      await this.#write(refused, []).then(
        () => refusals.onStored(now),
        () => {},
      );
    return { requeueAfterMs };
  }

  /** A Pod with this name exists. It is either ours, from a pass whose update failed, or must be removed first. */
  async #existingPod(gameServer: GameServer, namespace: string, name: string): Promise<Pod> {
    const { client, recorder } = this.#options;
    const pod = await livePod(client, `${namespace}/${name}`);
    if (!pod) throw new ExpectedRetry(`Pod ${name} was deleted`);
    if (!isControlledBy(pod, gameServer)) throw new ExpectedRetry(`Pod ${name} is not owned by this GameServer`);
    recorder.event(gameServer, "Normal", "Creating", "Pod already exists, reused");
    return pod;
  }

  /** The cache keeps only a part of a Pod, so the whole one is read before it is written. */
  async #markPod({ metadata }: Pod, containerId: string): Promise<Pod> {
    const { client } = this.#options;
    const pod = await livePod(client, objectKey({ metadata }));
    if (pod?.metadata.uid !== metadata.uid || !pod) throw new ExpectedRetry(`Pod ${metadata.name} no longer exists`);
    const annotations = { ...pod.metadata.annotations, [READY_CONTAINER_ID_ANNOTATION]: containerId };
    return client.update(PODS, { ...pod, metadata: { ...pod.metadata, annotations } });
  }

  async #moveToError(gameServer: GameServer, cause: string): Promise<GameServer | undefined> {
    const { clock } = this.#options;
    const annotations = {
      ...gameServer.metadata.annotations,
      [ERRORED_AT_ANNOTATION]: timeText(clock.now()),
      [ERROR_MESSAGE_ANNOTATION]: cause.slice(0, 512),
    };
    const failed = withState({ ...gameServer, metadata: { ...gameServer.metadata, annotations } }, "Error");
    return this.#write(failed, [{ type: "Warning", reason: "Error", message: cause }]);
  }

  /** Returns false if the Pod was already gone. */
  async #deletePod(gameServer: GameServer, pod: Pod): Promise<boolean> {
    const { client, recorder } = this.#options;
    const { namespace = "", name = "", uid } = pod.metadata;
    const gracePeriodSeconds = testGraceSeconds(gameServer);
    const deletion = client.delete(PODS, namespace, name, {
      ...(uid && { preconditions: { uid } }),
      ...(gracePeriodSeconds && { gracePeriodSeconds }),
    });
    const existed = await unlessDeleted(deletion.then(() => true));
    recorder.event(gameServer, "Normal", gameServer.status?.state ?? "", `Deleting Pod ${name}`);
    return existed ?? false;
  }

  async #deleteCachedPod(gameServer: GameServer, pod: Pod, progress: Progress): Promise<void> {
    const { uid } = pod.metadata;
    if (progress.deletedPod !== uid && (await this.#deletePod(gameServer, pod))) progress.deletedPod = uid;
  }

  /**
   * Removes the finalizers of a server whose Pod is not cached, without orphaning a Pod that was just created. No read is
   * needed after `#deleteCachedPod`: that Pod existed when the server was already being deleted, so it has no successor.
   */
  async #release(key: string, released: GameServer, progress: Progress): Promise<void> {
    if (!progress.deletedPod) {
      const pod = await livePod(this.#options.client, key);
      if (pod && isControlledBy(pod, released)) {
        if (!pod.metadata.deletionTimestamp) await this.#deletePod(released, pod);
        // Retry, because a Pod deleted before it reaches the cache produces no event.
        throw new ExpectedRetry("waiting for its Pod to end");
      }
    }
    this.#own.removed((await this.#write(released, [])) ?? released);
  }

  async #deleteGameServer(gameServer: GameServer): Promise<void> {
    const { client, recorder } = this.#options;
    const { namespace = "", name = "", uid } = gameServer.metadata;
    const deletion = client.delete(GAMESERVERS, namespace, name, {
      propagationPolicy: "Background",
      ...(uid && { preconditions: { uid } }),
    });
    await unlessDeleted(deletion);
    this.#own.removed(gameServer);
    // Nothing else would show why a server without a record ended.
    const [reason, caller] = [storedEndReason(gameServer), matchEndedBy(gameServer)];
    if (caller) recorder.event(gameServer, "Normal", "MatchEnded", `The match was ended by ${caller}; shutting down`);
    else recorder.event(gameServer, "Normal", "Shutdown", `Deletion started${reason ? ` (${reason})` : ""}`);
  }
}

const newest = (written: Pod | undefined, cached: Pod | undefined): Pod | undefined =>
  written && (!cached || isNewerVersion(written, cached)) ? written : cached;

/** The chart creates the SDK's service account only in the namespaces that it lists. */
function withRemedy(rejection: string, { serviceAccount = DEFAULT_SERVICE_ACCOUNT }: PodOptions): string {
  return rejection.includes(`serviceaccount "${serviceAccount}" not found`)
    ? `${rejection}; add the namespace to the Helm value gameservers.namespaces`
    : rejection;
}
