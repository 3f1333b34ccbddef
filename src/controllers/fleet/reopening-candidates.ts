import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive } from "#api/agones/gameserver/predicates.ts";
import { END_REASONS } from "#api/endings/end-reason.ts";
import { objectKey } from "#api/meta/object.ts";
import { type MatchEnd, matchOutcome } from "#rules/endings/classify.ts";
import { runStart } from "#rules/gameserver/reuse.ts";
import { obstacleOf, scheduledAt } from "#rules/gameserver/why-not-ready.ts";
import type { Clock } from "#runtime/clock.ts";
import type { ControllerInformers } from "../informers.ts";
import type { Candidate } from "./decide-health.ts";
import { replicaCounts } from "./decide-shrink.ts";

/** Tracks the first server of each replica in a fleet that reopens from zero. These show whether its new build starts. */
export class ReopeningCandidates {
  readonly #informers: ControllerInformers;
  readonly #clock: Clock;
  readonly #names = new Set<string | undefined>();

  constructor(informers: ControllerInformers, clock: Clock) {
    this.#informers = informers;
    this.#clock = clock;
  }

  /** Fills free places with `living` servers, and returns the state of each candidate. */
  observe(living: readonly GameServer[], current: GameServerSet | undefined): readonly Candidate[] {
    const replicas = replicaCounts(current).spec;
    if (replicas === 0) this.#names.clear();
    for (const { metadata } of living) if (this.#names.size < replicas) this.#names.add(metadata.name);
    const now = this.#clock.now();
    const byName = new Map(living.map((server) => [server.metadata.name, server]));
    return [...this.#names].map((name) => {
      const server = byName.get(name);
      if (!server) return { state: "Failed", ageMs: 0 };
      const pod = this.#informers.pods.lister.get(objectKey(server));
      const isUp = isActive(server) || server.status?.state === "RequestReady";
      const isWaiting = obstacleOf(server, pod)?.reason === "ContainersWaiting";
      const state = isUp ? "Up" : isWaiting ? "Waiting" : pod?.spec.nodeName ? "Starting" : "Unscheduled";
      return { state, ageMs: now - (scheduledAt(pod) ?? runStart(server) ?? now) };
    });
  }

  /** Frees the place of a candidate that has ended. One that failed, or quit without a match, stays as a failure. */
  noteEnd(name: string | undefined, end: MatchEnd): void {
    const hasQuit = end.reason === "Completed" && !matchOutcome(end);
    if (END_REASONS[end.reason].group !== "Failed" && !hasQuit) this.#names.delete(name);
  }
}
