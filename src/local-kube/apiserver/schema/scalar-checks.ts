/** `minimum`, `maximum`, `multipleOf`, and `minLength`, `maxLength`, `pattern`. */

import { RE2JS, RE2JSException } from "re2js";
import { type FieldError, invalid, tooLong } from "#api/meta/field.ts";
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import { goNumber } from "./values.ts";
import type { Validate } from "./violations.ts";

type Numeric = number | bigint;

const isNumeric = (value: JsonValue | undefined): value is Numeric =>
  typeof value === "number" || typeof value === "bigint";

export function numberChecks(schema: JsonObject): readonly Validate[] {
  const checks: Validate[] = [];
  const { multipleOf, maximum, minimum } = schema;
  const check = (holds: (value: Numeric) => boolean, text: string) => {
    checks.push((value, violations) => {
      if (!holds(value as Numeric)) violations.add((path) => invalid(path, value, `${path} in body should be ${text}`));
    });
  };
  if (isNumeric(multipleOf)) check((value) => isMultiple(value, multipleOf), `a multiple of ${goNumber(multipleOf)}`);
  if (isNumeric(minimum)) {
    if (schema.exclusiveMinimum === true) check((value) => value > minimum, `greater than ${goNumber(minimum)}`);
    else check((value) => value >= minimum, `greater than or equal to ${goNumber(minimum)}`);
  }
  if (isNumeric(maximum)) {
    if (schema.exclusiveMaximum === true) check((value) => value < maximum, `less than ${goNumber(maximum)}`);
    else check((value) => value <= maximum, `less than or equal to ${goNumber(maximum)}`);
  }
  return checks;
}

function isMultiple(value: Numeric, factor: Numeric): boolean {
  if (factor <= 0) return false;
  if (typeof value === "bigint" && Number.isInteger(Number(factor))) return value % BigInt(factor) === 0n;
  const step = Number(factor);
  const quotient = step < 1 ? (1 / step) * Number(value) : Number(value) / step;
  return Math.abs(quotient - Math.round(quotient)) <= 1e-9 * Math.max(1, Math.abs(quotient));
}

/** Checks length, in code points, and pattern. Only the first failure is reported. */
export function stringChecks(schema: JsonObject): readonly Validate[] {
  const tests: ((text: string) => ((path: string) => FieldError) | undefined)[] = [];
  const { maxLength, minLength, pattern } = schema;
  if (typeof maxLength === "number") {
    tests.push((text) =>
      text.length > maxLength && codePoints(text) > maxLength ? (path) => tooLong(path, maxLength) : undefined,
    );
  }
  if (typeof minLength === "number") {
    tests.push((text) =>
      text.length < minLength || (text.length < minLength * 2 && codePoints(text) < minLength)
        ? (path) => invalid(path, text, `${path} in body should be at least ${minLength} chars long`)
        : undefined,
    );
  }
  if (typeof pattern === "string" && pattern !== "") tests.push(patternTest(pattern));
  if (tests.length === 0) return [];
  return [
    (value, violations) => {
      for (const test of tests) {
        const violation = test(value as string);
        if (violation) return violations.add(violation);
      }
    },
  ];
}

function patternTest(pattern: string): (text: string) => ((path: string) => FieldError) | undefined {
  const compiled = compilePattern(pattern);
  const shown = compiled.valid ? pattern : `${pattern}, but pattern is invalid: ${compiled.error}`;
  return (text) =>
    compiled.valid && compiled.expression.test(text)
      ? undefined
      : (path) => invalid(path, text, `${path} in body should match '${shown}'`);
}

function codePoints(text: string): number {
  let count = 0;
  for (const _point of text) count++;
  return count;
}

/** Schema patterns use Go's RE2 syntax and match in linear time, as they do on Kubernetes. */
export type CompiledPattern =
  | { readonly valid: true; readonly expression: { test(text: string): boolean } }
  | { readonly valid: false; readonly error: string };

export function compilePattern(pattern: string): CompiledPattern {
  try {
    return { valid: true, expression: RE2JS.compile(pattern) };
  } catch (error) {
    if (error instanceof RE2JSException) return { valid: false, error: error.message };
    throw error;
  }
}
