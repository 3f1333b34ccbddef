import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { semanticEqual } from "#api/meta/equality.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { startProblemWith } from "#rules/fleet/diagnose.ts";
import { describeCause } from "#rules/fleet/start-messages.ts";
import { stadionAt } from "../hints.ts";
import type { FleetTarget, WaitOptions } from "./options.ts";
import { kindOf, type Subjects } from "./warnings.ts";

/** Interval between checks for Warning events. */
const WARNINGS_MS = 2_000;
const GIVE_UP_ATTEMPTS = 4;

/** Follows the fleet's failed starts, and prints its warnings. */
export class StartFailures {
  readonly #options: WaitOptions;
  readonly #about: Subjects;
  readonly #warned = new Set<string>();
  #nextLook = WARNINGS_MS;
  #failure: StartFailure | undefined;
  #earlier: { failure?: StartFailure } | undefined;

  constructor(options: WaitOptions, about: Subjects) {
    this.#options = options;
    this.#about = about;
  }

  get cause(): string | undefined {
    return this.#failure?.cause;
  }

  /** Returns true if the game keeps failing. */
  async look(
    fleet: Fleet,
    servers: readonly GameServer[],
    { isCurrent }: FleetTarget,
    waited: number,
  ): Promise<boolean> {
    const isDue = waited >= Math.min(this.#nextLook, this.#options.timeoutMs);
    // If the cluster is unreachable, the next poll reports it.
    const sets = isDue || !this.#earlier ? await this.#about.sets().catch(() => undefined) : undefined;
    if (sets) {
      const failure = startFailureOf(fleet, sets);
      // With a short delay, the warnings of the next attempt say the same.
      if (failure && !this.#earlier && failure.delaySeconds * 1000 > WARNINGS_MS)
        this.#options.terminal.err(earlierFailure(failure, this.#options));
      // An old server that is still saving may hold a lock that the new ones need.
      const isReplacing = servers.some((server) => server.metadata.deletionTimestamp && isCurrent?.(server) === false);
      if (!this.#earlier || !failure || isReplacing) this.#earlier = { failure };
      this.#failure = failure;
    }
    if (isDue) {
      this.#nextLook = waited + WARNINGS_MS;
      await this.#printWarnings(sets ?? []);
    }
    return !!sets && !!this.#failure && keepsFailing(this.#failure, this.#earlier?.failure);
  }

  async #printWarnings(sets: readonly GameServerSet[]): Promise<void> {
    for (const warning of await this.#about.warnings(sets).catch(() => [])) {
      const kind = kindOf(warning);
      if (!this.#warned.has(kind)) this.#options.terminal.err(`  Warning: ${warning.replaceAll("\n", "\n    ")}`);
      this.#warned.add(kind);
    }
  }
}

interface StartFailure {
  readonly cause: string;
  /** Between attempts. */
  readonly delaySeconds: number;
  readonly attempts: number;
}

/** Of the fleet's current template. */
function startFailureOf(fleet: Fleet, sets: readonly GameServerSet[]): StartFailure | undefined {
  const current = sets.find(
    ({ spec, metadata }) => !metadata.deletionTimestamp && semanticEqual(spec.template, fleet.spec.template),
  );
  const problem = startProblemWith(current, "StartsFail", "FailsAfterReady");
  if (!problem) return undefined;
  const { retrySeconds = 0, failedAttempts = 0 } = problem;
  return { cause: describeCause(problem), delaySeconds: retrySeconds, attempts: failedAttempts };
}

/** `atStart` is the failure from before the wait. Its cause may have been fixed since, so one more attempt must fail. */
const keepsFailing = (now: StartFailure, atStart: StartFailure | undefined): boolean =>
  now.attempts >= GIVE_UP_ATTEMPTS && now.attempts > (atStart?.attempts ?? 0);

function earlierFailure({ cause, delaySeconds }: StartFailure, { dataDir, fleet, namespace }: WaitOptions): string {
  const restart = `${stadionAt(dataDir)} rollout restart ${fleet}${namespaceFlag(namespace)}`;
  return `  Earlier starts failed: ${cause}\n  The next attempt is within ${delaySeconds} s. To try now, run: ${restart}`;
}
