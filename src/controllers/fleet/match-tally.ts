import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { controllerOf } from "#api/meta/object.ts";
import type { Clock } from "#runtime/clock.ts";
import { type ControllerInformers, surroundingsOf } from "../informers.ts";
import { countsAs, type EndedMatches } from "./decide-matches.ts";
import type { LaunchBlame } from "./launch-blame.ts";

/** Counts the matches that end in each set, from the informers' events. It misses those that end while no controller runs. */
export class MatchTally {
  /** By the set's UID. */
  readonly #totals = new Map<string | undefined, EndedMatches>();

  constructor(informers: ControllerInformers, clock: Clock, blame: LaunchBlame) {
    const count = (after: GameServer, before: GameServer): void => {
      if (before.status?.state !== "Allocated" || after.status?.state === "Allocated") return;
      const set = controllerOf(after)?.uid;
      const total = this.#totals.get(set);
      if (!total) return;
      const field = countsAs(before, after, surroundingsOf(informers, after), clock.now());
      if (field === "failed" && blame.isCallersFault(after)) return;
      if (field) this.#totals.set(set, { ...total, [field]: total[field] + 1 });
    };
    informers.gameServers.addHandler({ update: count });
    informers.gameServerSets.addHandler({ delete: ({ metadata }) => void this.#totals.delete(metadata.uid) });
  }

  /**
   * Counting begins with the first call for a set, and continues from `stored`. The result is absolute, so a repeated
   * status write counts nothing twice.
   */
  totalOf({ metadata: { uid } }: GameServerSet, stored: EndedMatches | undefined): EndedMatches {
    const known = this.#totals.get(uid);
    const most = (field: keyof EndedMatches): number => Math.max(known?.[field] ?? 0, stored?.[field] ?? 0);
    const total = { completed: most("completed"), failed: most("failed") };
    this.#totals.set(uid, total);
    return total;
  }
}
