/** What an operator who follows a fleet knows about its versions: which were rejected, and which have proved themselves. */

import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import { versionOf } from "./changes.ts";

/** The documented probation of a template without health checks. */
const PROBATION_MS = 10_000;

interface Snapshot {
  readonly fleet: Fleet;
  readonly sets: readonly GameServerSet[];
  readonly servers: readonly GameServer[];
  readonly now: number;
}

export class VersionLedger {
  readonly #lagMs: number;
  /** The revision in which each version was last released. */
  readonly #revisions = new Map<string | undefined, number>();
  /** Aborted or undone, and not released or promoted since. */
  readonly #rejected = new Set<string | undefined>();
  /** Stable at some time, and not rejected since. */
  readonly #wasStable = new Set<string | undefined>();
  #last: { revision?: number; current?: string | undefined; stable?: string | undefined; isFailing?: boolean } = {};
  /** The newest version that has been stable or has proved itself. */
  #proven: string | undefined;
  /** When the current version's servers were first seen up, by UID and run. */
  readonly #upSince = new Map<string | undefined, number>();
  #hasSurvived = false;
  #pastCanarySince = Number.POSITIVE_INFINITY;

  constructor(lagMs: number) {
    this.#lagMs = lagMs;
  }

  get stable(): string | undefined {
    return this.#last.stable;
  }

  /** If an undo fails, the version that it was to replace has to serve. */
  isRejected(version: string): boolean {
    return this.#rejected.has(version) && !(version === this.#last.stable && this.#last.isFailing);
  }

  wasStable(version: string): boolean {
    return this.#wasStable.has(version);
  }

  /** True for the stable version, and for a current one whose build works and that is not blocked. */
  isTrusted(version: string): boolean {
    const { current, stable, isFailing } = this.#last;
    return version === stable || (version === current && version.startsWith("good") && !isFailing);
  }

  /** Call after a crash or a leader change, which may restart a probation that is not over. */
  restartProbation(): void {
    this.#upSince.clear();
    if (this.#proven !== this.#last.current) this.#hasSurvived = false;
  }

  /** Call when the user asks for a stable version, by an abort or by its template. */
  onReturn(): void {
    this.#proven = this.#last.stable;
    this.restartProbation();
  }

  /** Describes the fault if the fleet falls back on a version that is older than a proven one. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split this function when you rewrite it
  observe({ fleet, sets, servers, now }: Snapshot): string | undefined {
    const { revision = 0, gameServerSet, stableGameServerSet, abort, canary, phase } = fleet.status?.rollout ?? {};
    const [current, stable] = [gameServerSet, stableGameServerSet].map((name) => {
      const set = sets.find(({ metadata }) => metadata.name === name);
      return set && versionOf(set.spec.template);
    });
    const ageOf = (version: string | undefined): number => this.#revisions.get(version) ?? 0;
    // A revision may be replaced before the status names its set, but its stable version counts.
    if (!current) {
      if (stable) this.#last = { ...this.#last, stable };
      if (stable && ageOf(stable) >= ageOf(this.#proven)) this.#proven = stable;
      return undefined;
    }
    const last = this.#last;
    this.#last = { revision, current, stable, isFailing: phase === "Blocked" || phase === "Aborted" };
    if (revision !== last.revision) {
      const isUndo =
        (current === last.stable || this.wasStable(current)) &&
        current !== last.current &&
        revision === (last.revision ?? 0) + 1;
      if (isUndo) this.#rejected.add(last.current);
      this.#revisions.set(current, revision);
      this.#upSince.clear();
      this.#hasSurvived = false;
      this.#pastCanarySince = Number.POSITIVE_INFINITY;
    }
    if (abort) this.#rejected.add(current);
    else this.#rejected.delete(current);
    this.#wasStable.add(stable);
    for (const version of this.#rejected) this.#wasStable.delete(version);

    // A version that stalls before it has taken over most of the idle servers has not proved itself.
    const idle = servers.filter((server) => isDeletable(server) && !isBeingDeleted(server));
    const ready = idle.filter((server) => versionOf(server) === current && server.status?.state === "Ready");
    const isDisproved =
      phase === "Blocked" && idle.filter((server) => versionOf(server) === stable).length > ready.length;
    if (isDisproved && this.#proven === current) this.#proven = stable;
    const isPastCanary = !abort && !isDisproved && !fleet.spec.paused && (!canary || canary.promoted);
    this.#pastCanarySince = isPastCanary ? Math.min(this.#pastCanarySince, now) : Number.POSITIVE_INFINITY;
    for (const server of servers) {
      const isUp = server.status?.state === "Ready" || server.status?.state === "Allocated";
      if (!isUp || versionOf(server) !== current || !current.startsWith("good")) continue;
      const run = `${server.metadata.uid} ${server.metadata.annotations?.["stadion.dev/run"]}`;
      this.#hasSurvived ||= now - this.#upSince.getOrInsert(run, now) > PROBATION_MS + this.#lagMs;
    }
    const isWanted = versionOf(fleet.spec.template) === current;
    if (isWanted && this.#hasSurvived && now - this.#pastCanarySince > this.#lagMs) this.#proven = current;
    if (ageOf(stable) >= ageOf(this.#proven)) this.#proven = stable;
    // Until the next release, the status may name the version that an abort would return to.
    const isOlder = stable !== this.#proven && (current !== this.#proven || last.stable === this.#proven);
    return isOlder ? `${current} falls back on ${stable}, although ${this.#proven} has proved itself` : undefined;
  }
}
