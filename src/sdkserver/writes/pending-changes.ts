/** Changes waiting to be written, merged into one per type and key, plus those sealed in an outstanding write. */
import { type CountsChange, isCountsChange, mergeCounts } from "../counts/decide-counts.ts";
import type { Change } from "./decide-types.ts";

type WithSerial<T> = T & { readonly serial: number };

/** Serials increase in request order, also across restarts. */
export type PendingChange = WithSerial<Change>;
export type PendingState = Extract<PendingChange, { readonly type: "state" }>;

export class PendingChanges {
  readonly #newest = new Map<string, PendingChange>();
  /** Counter, list and player changes in an outstanding write. Later changes are not merged into them. */
  #sealed: readonly WithSerial<CountsChange>[];

  /** Restored changes start sealed: any of them may be part of a write sent before the restart. */
  constructor(changes: readonly PendingChange[]) {
    this.#sealed = changes.filter(isCountsChange);
    for (const change of changes) if (!isCountsChange(change)) this.put(change);
  }

  /** Changes of the same type and key are in request order. */
  get all(): readonly PendingChange[] {
    return [...this.#sealed, ...this.#newest.values()];
  }

  /** The most recently requested state, if it is still pending. */
  get state(): PendingState | undefined {
    const change = this.#newest.get("state");
    return change?.type === "state" ? change : undefined;
  }

  /** The serial of the last change before a pending Shutdown, if there are both. */
  get lastBeforeShutdown(): number | undefined {
    const { state } = this;
    if (state?.state !== "Shutdown") return undefined;
    const earlier = this.all.map(({ serial }) => serial).filter((serial) => serial < state.serial);
    return earlier.length > 0 ? Math.max(...earlier) : undefined;
  }

  get isEmpty(): boolean {
    return this.#newest.size === 0 && this.#sealed.length === 0;
  }

  get hasSealed(): boolean {
    return this.#sealed.length > 0;
  }

  /** Combines the change with the unsealed one of the same type and key. */
  merged(change: PendingChange): PendingChange {
    const older = this.#newest.get(slotOf(change));
    if (older?.type === "state" && change.type === "state" && change.state === "Allocated")
      return older.state !== "Allocated" || older.startsMatch ? { ...change, startsMatch: true } : change;
    // A repeat must not vouch for an allocation that came after the game had decided to end.
    if (older?.type === "state" && change.type === "state" && older.state === "Shutdown" && change.state === "Shutdown")
      return { ...older, serial: change.serial };
    return older && isCountsChange(older) && isCountsChange(change) ? mergeCounts(older, change) : change;
  }

  /** Replaces an older change of the same type and key. */
  put(change: PendingChange): void {
    const slot = slotOf(change);
    // Deleting first moves the entry to the end.
    this.#newest.delete(slot);
    this.#newest.set(slot, change);
  }

  /** Freezes the counter, list and player changes that a write is about to send. */
  seal(upTo: number): void {
    const taken = [...this.#newest.values()].filter(isCountsChange).filter(({ serial }) => serial <= upTo);
    for (const change of taken) this.#newest.delete(slotOf(change));
    this.#sealed = [...this.#sealed, ...taken];
  }

  /** Makes sealed changes mergeable again, once their write can no longer take effect. */
  unseal(): void {
    const sealed = this.#sealed;
    this.#sealed = [];
    for (const change of sealed.toReversed()) {
      const newer = this.#newest.get(slotOf(change));
      this.put(newer && isCountsChange(newer) ? mergeCounts<WithSerial<CountsChange>>(change, newer) : change);
    }
  }

  /** Replaces each change of `all` with the one at its index, or removes it if there is none. */
  replaceAll(changes: readonly (PendingChange | undefined)[]): void {
    const { length } = this.#sealed;
    this.#sealed = changes
      .slice(0, length)
      .filter((change) => change !== undefined)
      .filter(isCountsChange);
    this.#newest.clear();
    for (const change of changes.slice(length)) if (change) this.put(change);
  }

  /** Removes all changes up to a serial. */
  forget(upTo: number): void {
    this.drop(this.all.filter(({ serial }) => serial <= upTo));
  }

  /** Removes changes by identity, leaving newer ones that replaced them. */
  drop(changes: readonly Change[]): void {
    const dropped: ReadonlySet<Change> = new Set(changes);
    this.#sealed = this.#sealed.filter((change) => !dropped.has(change));
    for (const [slot, change] of this.#newest) if (dropped.has(change)) this.#newest.delete(slot);
  }
}

/** Identifies what a change modifies: its type and key. */
export const slotOf = (change: Change): string =>
  change.type === "state" || change.type === "players" ? change.type : `${change.type} ${change.key}`;
