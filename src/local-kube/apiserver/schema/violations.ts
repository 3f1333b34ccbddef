/** Collects violations during a traversal. Paths are built while unwinding, so a valid value builds none. */
import { deepEqual } from "#api/meta/equality.ts";
import { type FieldError, lengthOfError } from "#api/meta/field.ts";
import { reportable } from "#api/meta/input-limits.ts";
import type { JsonValue } from "#api/meta/json.ts";

export type Validate = (value: JsonValue, violations: Violations) => void;

export interface Violation {
  /** The path from the current value to the violation: `.name`, `[0]`, and `[key]` for map keys when `keyed`. */
  path: string;
  readonly keyed: boolean;
  readonly describe: (path: string) => FieldError;
}

export class Violations {
  readonly list: Violation[] = [];
  /** How much deeper the walk may go. */
  depth: number;
  /** The corresponding value in the old object, if any. */
  old: JsonValue | undefined;

  constructor(depth: number, old?: JsonValue) {
    this.depth = depth;
    this.old = old;
  }

  /** Discards the violations since `mark` if the value is unchanged. Returns whether it did. */
  forgive(mark: number, value: JsonValue): boolean {
    if (this.old === undefined || !deepEqual(value, this.old)) return false;
    this.list.length = mark;
    return true;
  }

  /** `keyed` violations format map keys as `[key]`, and others as `.key`. */
  add(describe: (path: string) => FieldError, keyed = false): void {
    this.list.push({ path: "", keyed, describe });
  }

  /** Prefixes the paths of the violations since `mark` with a field name. */
  belowMember(mark: number, name: string, isMapKey: boolean): void {
    for (let each = mark; each < this.list.length; each++) {
      const violation = this.list[each] as Violation;
      violation.path = (isMapKey && violation.keyed ? `[${name}]` : `.${name}`) + violation.path;
    }
  }

  belowItem(mark: number, position: number): void {
    for (let each = mark; each < this.list.length; each++) {
      const violation = this.list[each] as Violation;
      violation.path = `[${position}]${violation.path}`;
    }
  }

  /** The field errors, deduplicated. Those that do not fit in a report are not described, and only add to the count. */
  errors(): readonly FieldError[] {
    const all = this.list.values().map(({ path, describe }) => describe(path.startsWith(".") ? path.slice(1) : path));
    const described = reportable(all, lengthOfError);
    const distinct = new Map(described.map((error) => [`${error.field}\n${error.body}`, error]));
    return [...distinct.values(), ...Array(this.list.length - described.length).fill(described.at(-1))];
  }
}
