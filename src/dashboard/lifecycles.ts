/** Records what the API forgets: each server's state changes, its last Pod and how it ended. */

import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Event } from "#api/core/event.ts";
import type { Pod } from "#api/core/pod.ts";
import { END_REASONS, isFailure } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { controllerOf } from "#api/meta/object.ts";
import type { EndedServer, EndingTracker } from "#kube/caches/endings/tracker.ts";
import { namesOf, shortNames } from "./match-names.ts";
import { MAX_ENDED, type Transition } from "./protocol.ts";
import { phaseOf, refOf, stateOf } from "./summaries.ts";

export const MAX_TRANSITIONS = 50;

export interface Lifecycle {
  server: GameServer;
  readonly timeline: Transition[];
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

type Tracker = Pick<EndingTracker, "pending" | "onEnding">;

export class Lifecycles {
  readonly #byUid = new Map<string, Lifecycle>();
  /** Removed servers by `rankOf`, oldest first. */
  readonly #gone: readonly Lifecycle[][] = [[], [], []];
  readonly #tracker: Tracker;

  /** The tracker must see each version of a server after `observe`, and its deletion before `remove`. */
  constructor(tracker: Tracker) {
    this.#tracker = tracker;
    tracker.onEnding((report) => {
      const lifecycle = this.get(report.ending.gameServerUID);
      if (lifecycle && !report.isReused) lifecycle.report = report;
    });
  }

  /** The servers that were removed while the dashboard ran. */
  get gone(): Lifecycle[] {
    return this.#gone.flat();
  }

  get(uid: string | undefined): Lifecycle | undefined {
    return this.#byUid.get(uid ?? "");
  }

  /** Undefined while the server runs. It can change until the game has exited. */
  reportOf({ report, server }: Lifecycle): EndedServer | undefined {
    return report ?? this.#tracker.pending(server.metadata.uid);
  }

  /** `time` is absent for the servers of the first list. */
  observe(server: GameServer, time: number | undefined): void {
    const { uid } = refOf(server);
    const lifecycle = this.#byUid.getOrInsertComputed(uid, () => ({ server, timeline: [] }));
    lifecycle.server = server;
    const state = stateOf(server);
    if (lifecycle.timeline.at(-1)?.state === state) return;
    if (state === "Allocated") time ??= Date.parse(lastAllocated(server) ?? "") || undefined;
    const matchId = state === "Allocated" ? shortNames(namesOf(server)).matchId : undefined;
    if (lifecycle.timeline.push({ state, phase: phaseOf(server), matchId, time }) > MAX_TRANSITIONS)
      lifecycle.timeline.shift();
  }

  observePod(pod: Pod): void {
    const lifecycle = this.get(controllerOf(pod)?.uid);
    if (lifecycle) lifecycle.pod = pod;
  }

  observeWarning({ involvedObject, reason, message }: Event): void {
    const lifecycle = this.get(involvedObject.uid);
    if (lifecycle && (reason === "Unhealthy" || reason === "Error")) lifecycle.warning = message;
    if (lifecycle && reason === "ClaimTimeout") lifecycle.claimTimedOut = true;
  }

  remove(server: GameServer, time: number): void {
    const lifecycle = this.get(server.metadata.uid);
    if (!lifecycle) return;
    lifecycle.goneAt = time;
    const { ending } = this.reportOf(lifecycle) ?? {};
    this.#gone[rankOf({ failed: !!ending && hasFailed(ending), inMatch: !!ending?.inMatch })]?.push(lifecycle);
    if (this.#gone.reduce((sum, { length }) => sum + length, 0) <= MAX_ENDED) return;
    // Shortening the longest list keeps routine shutdowns and crash loops from pushing out a failed match.
    const dropped = this.#gone.reduce((longest, each) => (each.length > longest.length ? each : longest)).shift();
    if (dropped) this.#byUid.delete(refOf(dropped.server).uid);
  }
}

export const lastAllocated = ({ metadata }: GameServer): string | undefined =>
  metadata.annotations?.[LAST_ALLOCATED_ANNOTATION];

/** Orders endings: failed matches, other failures, and then the rest. */
export function rankOf({ failed, inMatch }: { readonly failed: boolean; readonly inMatch: boolean }): number {
  if (!failed) return 2;
  return inMatch ? 0 : 1;
}

/** A newer controller may know more reasons. */
export const hasFailed = ({ reason, stopFailure }: Ending): boolean =>
  !Object.hasOwn(END_REASONS, reason) || isFailure(reason) || stopFailure !== undefined;
