/** Extra validation for objects that have a scale subresource. */
import { type FieldError, invalid } from "#api/meta/field.ts";
import { isJsonObject, type JsonObject, type JsonValue, memberOf } from "#api/meta/json.ts";
import type { ObjectSchema, ScalePaths } from "../resource-definition.ts";

const MAX_REPLICAS = 2147483647;

/** Adds the rules that replica counts are non-negative integers and that the selector is a string. */
export function withScaleRules(schema: ObjectSchema, scale: ScalePaths | undefined): ObjectSchema {
  if (!scale) return schema;
  const { specReplicasPath, statusReplicasPath, labelSelectorPath } = scale;
  const ofStatus = [replicaRule(statusReplicasPath), ...(labelSelectorPath ? [selectorRule(labelSelectorPath)] : [])];
  const all = [replicaRule(specReplicasPath), ...ofStatus];
  return {
    ...schema,
    validate: (object, old) => [...schema.validate(object, old), ...all.flatMap((rule) => rule(object))],
    validateStatus: (object, old) => [
      ...schema.validateStatus(object, old),
      ...ofStatus.flatMap((rule) => rule(object)),
    ],
  };
}

type Rule = (object: JsonObject) => readonly FieldError[];

function replicaRule(path: string): Rule {
  const find = finder(path);
  return (object) => {
    const { value, error } = find(object);
    if (error !== undefined) return [invalid(path, 0, error)];
    if (value === undefined) return [];
    if (!isWhole(value)) return [invalid(path, 0, wrongType(path, value, "int64"))];
    if (value < 0) return [invalid(path, value, "should be a non-negative integer")];
    return value > MAX_REPLICAS ? [invalid(path, value, `should be less than or equal to ${MAX_REPLICAS}`)] : [];
  };
}

function selectorRule(path: string): Rule {
  const find = finder(path);
  return (object) => {
    const { value, error } = find(object);
    if (error !== undefined) return [invalid(path, "", error)];
    return value === undefined || typeof value === "string"
      ? []
      : [invalid(path, "", wrongType(path, value, "string"))];
  };
}

interface Found {
  readonly value?: JsonValue;
  readonly error?: string;
}

/** Returns the value at a field path, or an error if the path passes through a non-object. */
function finder(path: string): (object: JsonObject) => Found {
  const steps = path.replace(/^\./, "").split(".");
  return (object) => {
    let value: JsonValue | undefined = object;
    for (const [position, step] of steps.entries()) {
      if (value === undefined || value === null) return {};
      if (!isJsonObject(value))
        return { error: wrongType(`.${steps.slice(0, position + 1).join(".")}`, value, "map[string]interface{}") };
      value = memberOf(value, step);
    }
    return value === undefined ? {} : { value };
  };
}

const isWhole = (value: JsonValue): value is number | bigint =>
  typeof value === "bigint" || (typeof value === "number" && Number.isInteger(value));

const wrongType = (path: string, value: JsonValue, expected: string): string =>
  `${path} accessor error: ${goText(value)} is of the type ${goType(value)}, expected ${expected}`;

/** The Go type name for a JSON value. */
function goType(value: JsonValue): string {
  if (value === null) return "<nil>";
  if (Array.isArray(value)) return "[]interface {}";
  if (typeof value === "object") return "map[string]interface {}";
  if (typeof value === "boolean") return "bool";
  if (typeof value === "string") return "string";
  return isWhole(value) ? "int64" : "float64";
}

function goText(value: JsonValue | undefined): string {
  if (value === null || value === undefined) return "<nil>";
  if (Array.isArray(value)) return `[${value.map(goText).join(" ")}]`;
  if (!isJsonObject(value)) return String(value);
  const members = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return `map[${members.map(([name, member]) => `${name}:${goText(member)}`).join(" ")}]`;
}
