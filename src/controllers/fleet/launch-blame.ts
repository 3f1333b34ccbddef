/** Decides whether a failed launch counts against its build. The probation, canaries and a revision's record all ask here. */
import { LRUCache } from "lru-cache";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { controllerOf } from "#api/meta/object.ts";
import { suspectedParameters } from "#rules/endings/classify.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import { isLaunching, untestedParameters } from "#rules/gameserver/launch.ts";

/** How many unrelated values may fail on one build before it is suspected itself. */
const EXCUSED_FAILURES = 2;
/** In characters. Values such as passwords never repeat. */
const BOUNDED = { maxSize: 500_000, sizeCalculation: (_: unknown, key: string) => key.length + 1 };

export class LaunchBlame {
  /** By fleet, the values with which a game of any revision has loaded. */
  readonly #loaded = new LRUCache<string, true>(BOUNDED);
  /** By set, the other values of failed launches, and how many of those launches had none in common. */
  readonly #failed = new LRUCache<string, true>(BOUNDED);
  readonly #unrelated = new LRUCache<string, number>(BOUNDED);
  readonly #verdicts = new WeakMap<GameServer, boolean>();

  observe(server: GameServer, old?: GameServer): void {
    if (!server.spec.launch || isLaunching(server) || (old && !isLaunching(old))) return;
    for (const value of untestedParameters(server)) this.#loaded.set(`${fleetKey(server)} ${value}`, true);
  }

  /** `server` is the version in which its match failed. */
  isCallersFault(server: GameServer): boolean {
    return this.#verdicts.getOrInsertComputed(server, () => this.#decide(server));
  }

  #decide(server: GameServer): boolean {
    const set = controllerOf(server)?.uid ?? "";
    const suspects = suspectedParameters(server)
      .filter((value) => !this.#loaded.get(`${fleetKey(server)} ${value}`))
      .map((value) => `${set} ${value}`);
    if (suspects.length === 0) return false;
    if (suspects.some((each) => this.#failed.get(each))) return true;
    for (const each of suspects) this.#failed.set(each, true);
    const count = (this.#unrelated.get(set) ?? 0) + 1;
    this.#unrelated.set(set, count);
    return count <= EXCUSED_FAILURES;
  }
}
