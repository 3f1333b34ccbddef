import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { controllerOf } from "#api/meta/object.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { allocationWeight, isClosedSet } from "#rules/gameserver/eligibility.ts";

/** Knows the sets whose Ready servers get no new match. */
export class ClosedSets {
  readonly #byUid = new Map<string | undefined, GameServerSet>();

  /** The server's set, if it is closed. */
  setOf(server: GameServer): GameServerSet | undefined {
    return this.#byUid.size > 0 ? this.#byUid.get(controllerOf(server)?.uid) : undefined;
  }

  /** Follows an informer. `changed` is called when the eligibility of a set's servers may have changed. */
  handler(changed: (set: GameServerSet) => void): InformerHandler<GameServerSet> {
    const store = (set: GameServerSet, isClosed: boolean): void => {
      const known = this.#byUid.get(set.metadata.uid);
      if (isClosed) this.#byUid.set(set.metadata.uid, set);
      else this.#byUid.delete(set.metadata.uid);
      if (known ? !isClosed || allocationWeight(known) !== allocationWeight(set) : isClosed) changed(set);
    };
    const observe = (set: GameServerSet): void => store(set, isClosedSet(set));
    return { add: observe, update: observe, delete: (set) => store(set, false) };
  }
}
