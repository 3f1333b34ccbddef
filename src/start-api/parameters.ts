/** Validation of what callers pass to the library. A misspelled option must not be ignored. */
import { inspect } from "node:util";
import { isJsonObject } from "#api/meta/json.ts";
import { StadionError } from "#operations/errors.ts";
import type { MatchOptions } from "./match-types.ts";

interface Rule {
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
}

export const TEXT: Rule = { expected: "a string", accepts: (value) => typeof value === "string" };
export const NAME: Rule = { expected: "a non-empty string", accepts: (value) => TEXT.accepts(value) && value !== "" };
export const OBJECT: Rule = { expected: "an object", accepts: isJsonObject };
export const ARRAY: Rule = { expected: "an array", accepts: Array.isArray };
export const MILLISECONDS: Rule = {
  expected: "a finite number of 0 or more",
  accepts: (value) => typeof value === "number" && value >= 0,
};
export const SECONDS: Rule = { expected: "a whole number of seconds", accepts: Number.isInteger };
export const COUNT: Rule = {
  expected: "an integer of 0 or more",
  accepts: (value) => Number.isSafeInteger(value) && MILLISECONDS.accepts(value),
};
export const POSITIVE: Rule = {
  expected: "an integer of 1 or more",
  accepts: (value) => COUNT.accepts(value) && value !== 0,
};
export const NAMES: Rule = {
  expected: "an array of at least one non-empty string",
  accepts: (value) => Array.isArray(value) && value.length > 0 && value.every(NAME.accepts),
};
export const BOOLEAN: Rule = { expected: "true or false", accepts: (value) => typeof value === "boolean" };
export const COMMAND: Rule = {
  expected: "an array of strings: a program and its arguments",
  accepts: (value) => Array.isArray(value) && NAME.accepts(value[0]) && value.every(TEXT.accepts),
};

/** The fields that name one match. */
export const MATCH_NAME: Readonly<Record<keyof MatchOptions, Rule>> = {
  namespace: NAME,
  fleet: NAME,
  region: NAME,
  matchId: NAME,
  world: NAME,
  gameServerName: NAME,
  matchUid: NAME,
};

export function check(field: string, value: unknown, { expected, accepts }: Rule): void {
  if (!accepts(value))
    throw new StadionError("Usage", `${field} must be ${expected}, got ${inspect(value, { maxStringLength: 100 })}`);
}

export function checkOptions<T>(options: unknown, rules: Readonly<Record<keyof T, Rule>>, field = "options"): T {
  check(field, options, OBJECT);
  for (const [name, value] of Object.entries(options as object)) {
    if (!Object.hasOwn(rules, name))
      throw new StadionError("Usage", `unknown option "${name}"; the options are: ${Object.keys(rules).join(", ")}`);
    check(`${field}.${name}`, value, rules[name as keyof T]);
  }
  return options as T;
}
