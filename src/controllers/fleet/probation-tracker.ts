import { REPLACES_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isTerminal } from "#api/agones/gameserver/predicates.ts";
import type { Pod } from "#api/core/pod.ts";
import { END_REASONS } from "#api/endings/end-reason.ts";
import { objectKey } from "#api/meta/object.ts";
import { byAge } from "#api/meta/object-order.ts";
import { type MatchEnd, matchOutcome } from "#rules/endings/classify.ts";
import { isLaunching } from "#rules/gameserver/launch.ts";
import { whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import type { Clock } from "#runtime/clock.ts";
import type { ControllerInformers } from "../informers.ts";
import { healthCheckMs, MIN_PROBATION_MS, minReadyMs, type Observation, probationMs } from "./decide-health.ts";
import { countsAs } from "./decide-matches.ts";
import type { Revisions } from "./decide-revision.ts";
import type { LaunchBlame } from "./launch-blame.ts";
import type { UpChanges } from "./new-servers.ts";
import { Uptimes } from "./uptimes.ts";

type Probation = Pick<Observation, "uptimes" | "completed" | "hasSurvived" | "earlyFailure">;

/** Tracks how long the new servers of one rollout stay up, and how they end. Times are monotonic. */
export class ProbationTracker {
  readonly #informers: ControllerInformers;
  readonly #clock: Clock;
  readonly #blame: LaunchBlame;
  #probationMs = 0;
  #healthCheckMs = 0;
  /** When each server, or the one that it replaced, was first seen Ready or in use. */
  readonly #uptimes = new Uptimes();
  #completed = 0;
  /** When the server of the first completed match became Ready. */
  #servingSince = Infinity;
  /** A match was completed on a server that had outlived its health check. */
  #hasOutlived = false;
  #earlyFailure: string | undefined;

  constructor(informers: ControllerInformers, clock: Clock, blame: LaunchBlame) {
    this.#informers = informers;
    this.#clock = clock;
    this.#blame = blame;
  }

  /** Starts from the stored status. The oldest servers stay available, up to its count. */
  resume(fleet: Fleet, { current, rollout }: Revisions, servers: readonly GameServer[], now: number): void {
    const available = servers.toSorted(byAge).slice(0, rollout.availableReplicas ?? 0);
    const since = now - (rollout.phase === "Blocked" ? probationMs(fleet, current) : minReadyMs(fleet));
    for (const server of available) this.#setUp(server, since);
  }

  /** Takes the changes since the last pass, and returns the probation so far. */
  observe(fleet: Fleet, { current }: Revisions, changes: UpChanges, now: number): Probation {
    this.#probationMs = probationMs(fleet, current);
    this.#healthCheckMs = healthCheckMs(current);
    for (const [name, server] of changes)
      if (server) this.#setUp(server, this.#uptimes.sinceOf(name) ?? now);
      else this.#uptimes.delete(name);
    const uptimes = this.#uptimes.read(now, this.#probationMs);
    return {
      uptimes,
      completed: this.#completed,
      hasSurvived: this.#hasServed(now) || uptimes.some(({ ms }) => ms >= this.#probationMs),
      earlyFailure: this.#earlyFailure,
    };
  }

  /** True if the server's uptime is already being counted. */
  isUp(server: GameServer): boolean {
    return this.#uptimes.sinceOf(server.metadata.name) !== undefined;
  }

  /** Gives a replacement its predecessor's uptime, or no server would grow older than `lifetime.maxReadySeconds`. */
  inheritUptime(server: GameServer): void {
    const since = this.#uptimes.sinceOf(server.metadata.annotations?.[REPLACES_ANNOTATION]);
    if (since !== undefined && !this.isUp(server)) this.#setUp(server, since);
  }

  /** Takes the end of a match, or of a server that was up. */
  noteEnd(end: MatchEnd): void {
    const { after, reason } = end;
    const outcome = matchOutcome(end);
    if (outcome === "Failed" && this.#blame.isCallersFault(after)) return;
    const now = this.#clock.monotonic();
    const upMs = this.#upMs(after, now);
    // A backend may end every match by deleting its server.
    const isPlayed = outcome === "Completed" || (outcome !== undefined && reason === "Deleted" && !isLaunching(after));
    if (isPlayed) {
      this.#hasOutlived ||= upMs >= this.#healthCheckMs;
      this.#servingSince = Math.min(this.#servingSince, now - upMs);
    }
    // After any other end but a failure, only a server that has outlasted the probation is known to have worked.
    const requiredMs = isPlayed ? MIN_PROBATION_MS : this.#probationMs;
    if (outcome && upMs >= requiredMs && countsAs(end, this.#clock.now()) !== "failed") this.#completed++;
    const failure = upMs < this.#probationMs && whyFailed(end, this.#informers.pods.lister.get(objectKey(after)));
    if (failure) this.#earlyFailure = `${failure}; servers are failing shortly after becoming Ready`;
    // Reset a reused server's uptime now, because its next run may be Ready before the fleet's next pass.
    if (after.spec.reuse && outcome && isTerminal(after)) this.#uptimes.delete(after.metadata.name);
  }

  #setUp({ metadata, status }: GameServer, since: number): void {
    this.#uptimes.set(metadata.name, { since, isReady: status?.state === "Ready" });
  }

  #upMs(server: GameServer, now: number): number {
    return now - (this.#uptimes.sinceOf(server.metadata.name) ?? now);
  }

  /** True if the revision has passed by its matches. If they are short, no server may live as long as the probation. */
  #hasServed(now: number): boolean {
    return this.#hasOutlived || (this.#servingSince <= now - this.#probationMs && this.#earlyFailure === undefined);
  }
}

/** Describes why a server failed. Returns undefined unless the game is at fault. */
function whyFailed({ after, reason }: MatchEnd, pod: Pod | undefined): string | undefined {
  if (reason === "SdkStreamLost") return undefined;
  if (after.status?.state === "Unhealthy")
    return END_REASONS[reason].group === "Disrupted" ? undefined : whyNotReady(after, pod);
  return reason === "LaunchFailed" ? "a game that an allocation started ended before it had loaded" : undefined;
}
