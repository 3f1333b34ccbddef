/**
 * `allOf`, `anyOf`, `oneOf` and `not`. Their errors have no field: Kubernetes prints `<nil>` and puts the path in the
 * message.
 */
import { invalid } from "#api/meta/field.ts";
import { isJsonObject, type JsonValue } from "#api/meta/json.ts";
import { nodeOf, referenceOf, type SchemaNode } from "./node.ts";
import { type Validate, type Violation, Violations } from "./violations.ts";

type Attempt = (value: JsonValue, depth: number) => readonly Violation[];

export function compositeChecks(node: SchemaNode): readonly Validate[] {
  const checks: Validate[] = [];
  const anyOf = attempts(node, node.schema.anyOf);
  if (anyOf.length > 0) checks.push(anyOfCheck(anyOf));
  const oneOf = attempts(node, node.schema.oneOf);
  if (oneOf.length > 0) checks.push(oneOfCheck(oneOf));
  // An `allOf` of one reference is the reference itself, already followed.
  const allOf = referenceOf(node.schema) === undefined ? attempts(node, node.schema.allOf) : [];
  if (allOf.length > 0) checks.push(allOfCheck(allOf));
  const [not] = attempts(node, [node.schema.not]);
  if (not) {
    checks.push((value, violations) => {
      if (not(value, violations.depth).length === 0) complain(violations, "must not validate the schema (not)");
    });
  }
  return checks;
}

function attempts(node: SchemaNode, schemas: unknown): readonly Attempt[] {
  if (!Array.isArray(schemas)) return [];
  return schemas.filter(isJsonObject).map((schema) => {
    let alternative: SchemaNode | undefined;
    return (value, depth) => {
      alternative ??= nodeOf(schema, node.context);
      const violations = new Violations(depth);
      alternative.validate(value, violations);
      return violations.list;
    };
  });
}

function anyOfCheck(alternatives: readonly Attempt[]): Validate {
  return (value, violations) => {
    let nearest: readonly Violation[] | undefined;
    for (const attempt of alternatives) {
      const failed = attempt(value, violations.depth);
      if (failed.length === 0) return;
      nearest = nearer(nearest, failed);
    }
    complain(violations, "must validate at least one schema (anyOf)");
    for (const violation of nearest ?? []) violations.list.push(violation);
  };
}

function oneOfCheck(alternatives: readonly Attempt[]): Validate {
  return (value, violations) => {
    let nearest: readonly Violation[] | undefined;
    let valid = 0;
    for (const attempt of alternatives) {
      const failed = attempt(value, violations.depth);
      if (failed.length === 0) valid++;
      else nearest = nearer(nearest, failed);
    }
    if (valid === 1) return;
    const found = valid === 0 ? "Found none valid" : `Found ${valid} valid alternatives`;
    complain(violations, `must validate one and only one schema (oneOf). ${found}`);
    if (valid === 0) for (const violation of nearest ?? []) violations.list.push(violation);
  };
}

function allOfCheck(parts: readonly Attempt[]): Validate {
  return (value, violations) => {
    let failures = 0;
    for (const attempt of parts) {
      const failed = attempt(value, violations.depth);
      if (failed.length > 0) failures++;
      for (const violation of failed) violations.list.push(violation);
    }
    if (failures === 0) return;
    complain(violations, `must validate all the schemas (allOf)${failures === parts.length ? ". None validated" : ""}`);
  };
}

/** Report the failed alternative with the fewest errors. */
const nearer = (best: readonly Violation[] | undefined, next: readonly Violation[]): readonly Violation[] =>
  best === undefined || next.length < best.length ? next : best;

function complain(violations: Violations, text: string): void {
  violations.add((path) => invalid("<nil>", "", `${JSON.stringify(path)} ${text}`));
}
