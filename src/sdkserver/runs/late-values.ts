/**
 * Finds the initial values that a launched game sets too late for `InitialValues` to protect its allocation's. In a
 * match they look like real changes. A test run has no players, so whatever it sets is an initial value.
 */
import { KEYS, LOADED_ANNOTATION } from "#rules/match/keys.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Change } from "../writes/decide-types.ts";

/** How long to wait for further values, so that one warning names them all. */
const GATHER_MS = 1000;
/** The most keys of one type that a warning names. */
const MAX_KEYS = 5;

export class LateValues {
  readonly #clock: Clock;
  readonly #warn: (message: string) => void;
  readonly #found: { readonly type: Change["type"]; readonly key: string }[] = [];
  #isLate = false;
  /** Set while a warning is due. */
  #cancelWarning: (() => void) | undefined;

  constructor(clock: Clock, warn: (message: string) => void) {
    this.#clock = clock;
    this.#warn = warn;
  }

  /** Notes that the game has read its GameServer or has loaded, so that any further value is late. */
  markLate(): void {
    this.#isLate = true;
  }

  /** Takes each call of a test run, in order. */
  observe(change: Change): void {
    this.#isLate ||= endsInitialValues(change);
    const [{ type }, key] = [change, overwrittenKey(change)];
    if (!this.#isLate || key === undefined) return;
    const known = this.#found.filter((each) => each.type === type);
    if (known.length >= MAX_KEYS || known.some((each) => each.key === key)) return;
    this.#found.push({ type, key });
    this.#cancelWarning ??= this.#clock.after(GATHER_MS, () => this.#flush());
  }

  /** Gives any warning that is due. The next run's process has its own time for initial values. */
  endRun(): void {
    this.#isLate = false;
    this.#flush();
  }

  #flush(): void {
    if (!this.#cancelWarning) return;
    this.#cancelWarning();
    this.#cancelWarning = undefined;
    const names = this.#found.map(({ type, key }) => `${type} "${key}"`).join(", ");
    this.#warn(
      `The test run set these values after Ready() or a read of its GameServer: ${names}. If your allocations set one of them too, the game erases the allocation's value. In that case, move the game's initial value to the template, or set it before the first read and Ready().`,
    );
  }
}

const endsInitialValues = (change: Change): boolean =>
  change.type === "state"
    ? change.state === "RequestReady" || change.state === "Allocated"
    : change.type === "annotation" && change.key === LOADED_ANNOTATION && change.value === "true";

/** The key whose value the change replaces. Undefined for a relative change, a capacity and Stadion's own annotations. */
function overwrittenKey(change: Change): string | undefined {
  switch (change.type) {
    case "counter":
      return change.count === undefined ? undefined : change.key;
    case "list":
      return change.isUpdate && !change.isResize ? change.key : undefined;
    case "label":
      return change.key;
    case "annotation":
      return KEYS.annotations.has(change.key) ? undefined : change.key;
    default:
      return undefined;
  }
}
