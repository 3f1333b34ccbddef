import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isInSet } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { objectKey } from "#api/meta/object.ts";
import type { Client } from "#kube/client.ts";
import { type Controller, createController, type Outcome } from "#kube/runtime/controller.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { defaultLimiter } from "#kube/runtime/rate-limiter.ts";
import { drainWarning } from "#rules/gameserver/drain.ts";
import { isMarkedForAge } from "#rules/gameserver/lifetime.ts";
import { scheduledAt } from "#rules/gameserver/why-not-ready.ts";
import { withEndTime } from "#rules/match/end-cause.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { WorkQueueMetrics } from "#runtime/metrics.ts";
import { SdkCheck } from "../sdk-check.ts";
import { decideLifetime, type Period, periodOf } from "./decide-lifetime.ts";

export interface LifetimeControllerOptions {
  readonly client: Pick<Client, "update">;
  readonly informers: { readonly gameServers: Informer<GameServer>; readonly pods: Pick<Informer<Pod>, "lister"> };
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: WorkQueueMetrics;
}

/** How far the clock that stored a time may be behind this one. */
export const MAX_CLOCK_SKEW_MS = 60_000;
/** A limit applies without a reply after this many checks: the SDK server may be dead, or from Agones. */
const CHECK_ATTEMPTS = 3;
/** Bounds how long the queue keeps the timer of a deleted server. */
const MAX_WAIT_MS = 600_000;
const WORKERS = 8;

const EVENT_REASONS = { starting: "MaxStartingSeconds", idle: "MaxReadySeconds", match: "MaxAllocatedSeconds" };

interface Tracked {
  /** A monotonic time at or after the start of the server's current period. */
  readonly startedBy: number;
  readonly isOutdated: boolean;
  readonly check: SdkCheck;
}

/**
 * Enforces `spec.lifetime`. A period that this process saw begin is timed with its monotonic clock; stored times are
 * used only after a restart. Every write is conditional on the cached version, so a concurrent change wins.
 */
export function createLifetimeController(options: LifetimeControllerOptions): Controller {
  const { client, recorder, clock } = options;
  const { gameServers, pods } = options.informers;
  const tracked = new Map<string, Tracked>();

  const reconcile = async (key: string): Promise<Outcome> => {
    const server = gameServers.lister.get(key);
    const period = server && periodOf(server);
    const entry = tracked.get(key);
    if (!server || !period || !entry) return;
    const pod = pods.lister.get(key);
    const chargedMs = period.kind === "starting" && isInSet(server) ? timeOnNode(pod, clock) : Infinity;
    const elapsedMs = Math.min(clock.monotonic() - entry.startedBy, chargedMs);
    const decision = decideLifetime({ server, period, elapsedMs, isOutdated: entry.isOutdated, now: clock.now() });
    if (!decision) return;
    if ("waitMs" in decision) return { requeueAfterMs: Math.min(Math.ceil(decision.waitMs), MAX_WAIT_MS) };
    // A server that has no node has no game to make a call.
    if (decision.isAtLimit && (server.status?.nodeName || pod?.spec.nodeName)) {
      const result = await entry.check.poll(server, (asking) => client.update(GAMESERVERS, asking));
      if (typeof result === "object") return result;
    }
    const written = await client.update(GAMESERVERS, withEndTime(server, decision.write, clock.now()));
    if (decision.note) recorder.event(written, decision.note.type, EVENT_REASONS[period.kind], decision.note.message);
  };

  const controller = createController({
    ...options,
    name: "stadion.dev.LifetimeController",
    logKey: "gsKey",
    workers: WORKERS,
    reconcile,
    limiter: defaultLimiter(clock),
  });

  const observe = (server: GameServer, old?: GameServer): void => {
    if (!server.spec.lifetime && !old?.spec.lifetime) return;
    const key = objectKey(server);
    const period = periodOf(server);
    if (!period) return void tracked.delete(key);
    const previous = old && periodOf(old);
    const hasBegun = old ? previous?.id !== period.id : gameServers.synced;
    const known = tracked.get(key);
    const hasChanged = old !== undefined && (hasBegun || previous?.limitMs !== period.limitMs);
    const isAnnotated = (period.kind === "idle" && isMarkedForAge(server)) || !!drainWarning(server, "lifetime");
    tracked.set(key, {
      startedBy: hasBegun ? clock.monotonic() : (known?.startedBy ?? estimateStart(server, period, clock)),
      isOutdated: (hasChanged || !!known?.isOutdated) && isAnnotated,
      check: known && !hasChanged ? known.check : new SdkCheck(clock, CHECK_ATTEMPTS),
    });
    controller.enqueue(key);
  };
  gameServers.addHandler({ add: observe, update: observe, delete: (server) => tracked.delete(objectKey(server)) });
  return controller;
}

/** A set would take an expired wait for a node as a failed start, and its next server would only wait again. */
function timeOnNode(pod: Pod | undefined, clock: Clock): number {
  return pod && !pod.spec.nodeName ? 0 : clock.now() - (scheduledAt(pod) ?? -Infinity);
}

/** For a period that began before this process was watching. */
function estimateStart({ metadata, status }: GameServer, period: Period, clock: Clock): number {
  const now = clock.monotonic();
  // Such a server was waiting for the controller, not for its game.
  const hasNoPod = status?.state === "PortAllocation" || status?.state === "Creating";
  if (period.storedStart === undefined || hasNoPod) return now;
  const start = Math.max(period.storedStart, Date.parse(metadata.creationTimestamp ?? "") || 0);
  return Math.min(now, now - (clock.now() - start - MAX_CLOCK_SKEW_MS));
}
