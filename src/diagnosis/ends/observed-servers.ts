/** Remembers what the API forgets of each server that a watch has seen: its last version, its last Pod and how it ended. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Event } from "#api/core/event.ts";
import type { Pod } from "#api/core/pod.ts";
import { isFailure, storedEndReason } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { controllerOf, objectKey } from "#api/meta/object.ts";
import { type EndedServer, EndingTracker, type EndingTrackerOptions } from "#end-tracking/tracker.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { isEndReason } from "#rules/endings/match-outcome.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { MAX_ENDED } from "./observed-matches.ts";

export interface ObservedServer {
  server: GameServer;
  /** The last known version of its Pod. */
  pod?: Pod;
  /** The message of the event that reported it Unhealthy or in Error. */
  warning?: string;
  claimTimedOut?: boolean;
  /** The tracker's final report. */
  report?: EndedServer;
  /** When the server was removed from the API. */
  goneAt?: number;
}

/** `warnings` has the Warning events of game servers. */
export type Informers = EndingTrackerOptions["informers"] & { readonly warnings: Informer<Event> };

/** These reasons stand in for a reason that the watch has not shown. */
const [UNHEALTHY, UNKNOWN] = ["Unhealthy", "Unknown"] as unknown as [Ending["reason"], Ending["reason"]];

/** True unless the server ended normally or was removed on purpose. A newer controller may know more reasons. */
export const hasServerFailed = ({ reason, stopFailure }: Ending): boolean =>
  stopFailure !== undefined || (isEndReason(reason) ? isFailure(reason) : reason !== UNKNOWN);

/** Orders ended servers: failures during a match, other failures, and then the rest. */
export const rankOf = (ending: Ending | undefined): number =>
  !ending || !hasServerFailed(ending) ? 2 : Number(!ending.inMatch);

export class ObservedServers {
  readonly #byUid = new Map<string | undefined, ObservedServer>();
  /** Removed servers by `rankOf`, oldest first. */
  readonly #gone: readonly ObservedServer[][] = [[], [], []];
  readonly #tracker: EndingTracker;

  /** Follows the informers until the signal aborts. */
  constructor(informers: Informers, clock: Clock, signal: AbortSignal) {
    const { gameServers, pods, warnings } = informers;
    this.#tracker = new EndingTracker({ informers, clock, log: silentLogger, isBystander: true });
    this.#tracker.onEnding((report) => {
      const observed = this.get(report.ending.gameServerUID);
      if (observed && !report.isReused) observed.report = report;
    });
    const onPod = (pod: Pod | undefined): void => {
      const observed = pod && this.get(controllerOf(pod)?.uid);
      if (observed) observed.pod = pod;
    };
    const onWarning = ({ involvedObject, reason, message }: Event): void => {
      const observed = this.get(involvedObject.uid);
      if (observed && (reason === "Unhealthy" || reason === "Error")) observed.warning = message;
      if (observed && reason === "ClaimTimeout") observed.claimTimedOut = true;
    };
    const onServer = (server: GameServer, old?: GameServer): void => {
      this.#byUid.getOrInsert(server.metadata.uid, { server }).server = server;
      if (old) return;
      // The watches are independent, so a Pod or an event can arrive before its server.
      onPod(pods.lister.get(objectKey(server)));
      warnings.lister.byIndex("uid", server.metadata.uid ?? "").forEach(onWarning);
    };
    warnings.addIndex("uid", ({ involvedObject }) => [involvedObject.uid ?? ""]);
    warnings.addHandler({ add: onWarning, update: onWarning });
    // The tracker must see each version of a server after this class, and its deletion before.
    gameServers.addHandler({ add: onServer, update: onServer });
    pods.addHandler({ add: onPod, update: onPod });
    void this.#tracker.run(signal);
    gameServers.addHandler({ delete: (server) => this.#remove(server, clock.now()) });
  }

  /** The servers that were removed during the watch. */
  get gone(): ObservedServer[] {
    return this.#gone.flat();
  }

  get(uid: string | undefined): ObservedServer | undefined {
    return this.#byUid.get(uid);
  }

  /** Undefined while the server runs. It can change until the game has exited. */
  reportOf(observed: ObservedServer): EndedServer | undefined {
    const { server, warning, goneAt } = observed;
    const report = observed.report ?? this.#tracker.pending(server.metadata.uid);
    if (!report) return undefined;
    const { ending } = report;
    const reason = reasonOf(ending, observed);
    // This event only points at the Pod.
    const event = warning?.startsWith("Issue with Gameserver pod") ? undefined : warning;
    // A server without a last state had ended before the watch began.
    const endedAt = ending.lastState ? ending.endedAt : new Date(goneAt ?? 0).toISOString();
    const matchEndCause = reason === ending.reason ? ending.matchEndCause : undefined;
    const message = ending.message ?? event;
    return { ...report, ending: { ...ending, reason, matchEndCause, endedAt, message, output: report.output } };
  }

  #remove(server: GameServer, time: number): void {
    const observed = this.get(server.metadata.uid);
    if (!observed) return;
    Object.assign(observed, { goneAt: time, ...(hasEnded(server) && { server }) });
    this.#gone[rankOf(this.reportOf(observed)?.ending)]?.push(observed);
    if (this.#gone.reduce((sum, { length }) => sum + length, 0) <= MAX_ENDED) return;
    // Shortening the longest list keeps routine shutdowns and crash loops from pushing out a failed match.
    const dropped = this.#gone.reduce((longest, each) => (each.length > longest.length ? each : longest)).shift();
    this.#byUid.delete(dropped?.server.metadata.uid);
  }
}

function reasonOf({ reason }: Ending, { server, pod, claimTimedOut }: ObservedServer): Ending["reason"] {
  if (claimTimedOut) return "ClaimTimeout";
  // The server vanished during a gap in the watch.
  if (!hasEnded(server) && reason === "Deleted") return UNKNOWN;
  // A Pod that cannot be read does not count as deleted.
  return !pod && reason === "PodDeleted" ? (storedEndReason(server) ?? UNHEALTHY) : reason;
}
