import { describe, expect, test } from "vitest";
import type { FieldError } from "#api/meta/field.ts";
import { type JsonObject, type JsonValue, parseJson } from "#api/meta/json.ts";
import { compileSchema } from "./compile.ts";

const compile = (schema: JsonObject) =>
  compileSchema(schema, { groupVersionKind: { group: "example.com", version: "v1", kind: "Thing" } });

const formatError = ({ field, reason, body }: FieldError) => `${reason} ${field}: ${body}`;

/** Violations of a value at `spec.x`. */
function errorsAt(schema: JsonObject, value: JsonValue): string[] {
  const root = { type: "object", properties: { spec: { type: "object", properties: { x: schema } } } };
  return compile(root)
    .validate({ spec: { x: value } })
    .map(formatError);
}

const cases: readonly [title: string, schema: JsonObject, value: JsonValue, ...errors: string[]][] = [
  [
    "rejects a string for type integer",
    { type: "integer" },
    "ten",
    `FieldValueTypeInvalid spec.x: Invalid value: "string": spec.x in body must be of type integer: "string"`,
  ],
  [
    "rejects a fraction for type integer",
    { type: "integer" },
    1.5,
    `FieldValueTypeInvalid spec.x: Invalid value: "number": spec.x in body must be of type integer: "number"`,
  ],
  [
    "rejects an integer beyond int64",
    { type: "integer" },
    9223372036854775808n,
    `FieldValueTypeInvalid spec.x: Invalid value: "number": spec.x in body must be of type integer: "number"`,
  ],
  ["accepts the largest int64", { type: "integer", format: "int64" }, 9223372036854775807n],
  ["accepts a bigint in range", { type: "integer", format: "int32", minimum: 0, maximum: 10, enum: [5] }, 5n],
  ["accepts an integer for type number", { type: "number" }, 3],
  [
    "rejects an object for type string",
    { type: "string" },
    {},
    `FieldValueTypeInvalid spec.x: Invalid value: "object": spec.x in body must be of type string: "object"`,
  ],
  [
    "rejects an array for type object",
    { type: "object" },
    [],
    `FieldValueTypeInvalid spec.x: Invalid value: "array": spec.x in body must be of type object: "array"`,
  ],
  [
    "rejects a boolean for type array",
    { type: "array", items: { type: "string" } },
    true,
    `FieldValueTypeInvalid spec.x: Invalid value: "boolean": spec.x in body must be of type array: "boolean"`,
  ],
  [
    "rejects null without nullable",
    { type: "object" },
    null,
    `FieldValueTypeInvalid spec.x: Invalid value: "null": spec.x in body must be of type object: "null"`,
  ],
  ["accepts null with nullable", { type: "object", nullable: true, required: ["a"] }, null],
  [
    "rejects null outside an enum, even with nullable",
    { type: "string", nullable: true, enum: ["a"] },
    null,
    `FieldValueNotSupported spec.x: Unsupported value: null: supported values: "a"`,
  ],
  ["accepts a string for int-or-string", { "x-kubernetes-int-or-string": true }, "25%"],
  [
    "rejects a boolean for int-or-string",
    { "x-kubernetes-int-or-string": true },
    true,
    `FieldValueTypeInvalid spec.x: Invalid value: "boolean": spec.x in body must be of type integer,string: "boolean"`,
  ],
  [
    "rejects a string outside an enum",
    { type: "string", enum: ["Dynamic", "Static"] },
    "Foo",
    `FieldValueNotSupported spec.x: Unsupported value: "Foo": supported values: "Dynamic", "Static"`,
  ],
  [
    "rejects a number outside an enum",
    { type: "integer", enum: [1, 2] },
    3,
    `FieldValueNotSupported spec.x: Unsupported value: 3: supported values: "1", "2"`,
  ],
  ["accepts an enum object with its keys in another order", { enum: [{ a: 1, b: [2] }] }, { b: [2], a: 1n }],
  [
    "rejects a value below the minimum",
    { type: "integer", minimum: 0 },
    -1,
    "FieldValueInvalid spec.x: Invalid value: -1: spec.x in body should be greater than or equal to 0",
  ],
  [
    "rejects a bigint below the minimum",
    { type: "integer", minimum: 0 },
    -9223372036854775808n,
    "FieldValueInvalid spec.x: Invalid value: -9223372036854775808: spec.x in body should be greater than or equal to 0",
  ],
  [
    "rejects a value at the exclusive minimum",
    { type: "number", minimum: 0.5, exclusiveMinimum: true },
    0.5,
    "FieldValueInvalid spec.x: Invalid value: 0.5: spec.x in body should be greater than 0.5",
  ],
  [
    "rejects a value above the maximum",
    { type: "integer", maximum: 65535 },
    65536,
    "FieldValueInvalid spec.x: Invalid value: 65536: spec.x in body should be less than or equal to 65535",
  ],
  [
    "rejects a value at the exclusive maximum",
    { type: "integer", maximum: 3, exclusiveMaximum: true },
    3,
    "FieldValueInvalid spec.x: Invalid value: 3: spec.x in body should be less than 3",
  ],
  [
    "formats a violated bound in Go's float notation",
    { type: "number", minimum: 0.00001 },
    0,
    "FieldValueInvalid spec.x: Invalid value: 0: spec.x in body should be greater than or equal to 1e-05",
  ],
  [
    "rejects a value that violates multipleOf",
    { type: "integer", multipleOf: 3 },
    7,
    "FieldValueInvalid spec.x: Invalid value: 7: spec.x in body should be a multiple of 3",
  ],
  ["accepts a multiple of a fractional multipleOf", { type: "number", multipleOf: 0.1 }, 0.3],
  ["accepts an int64 multiple beyond the safe integer range", { type: "integer", multipleOf: 7 }, 9223372036854775807n],
  [
    "rejects more code points than maxLength",
    { type: "string", maxLength: 2 },
    "a🎮b",
    "FieldValueTooLong spec.x: Too long: may not be more than 2 bytes",
  ],
  ["accepts a string within its length limits in code points", { type: "string", maxLength: 2, minLength: 2 }, "🎮🎮"],
  [
    "rejects fewer code points than minLength",
    { type: "string", minLength: 3 },
    "🎮🎮",
    `FieldValueInvalid spec.x: Invalid value: "🎮🎮": spec.x in body should be at least 3 chars long`,
  ],
  [
    "rejects a string that does not match the pattern",
    { type: "string", pattern: "^[a-z]+$" },
    "A1",
    `FieldValueInvalid spec.x: Invalid value: "A1": spec.x in body should match '^[a-z]+$'`,
  ],
  [
    "reports only the length when a string violates both length and pattern",
    { type: "string", minLength: 3, pattern: "^[a-z]+$" },
    "A",
    `FieldValueInvalid spec.x: Invalid value: "A": spec.x in body should be at least 3 chars long`,
  ],
  [
    "rejects fewer items than minItems",
    { type: "array", items: { type: "string" }, minItems: 1 },
    [],
    "FieldValueInvalid spec.x: Invalid value: 0: spec.x in body should have at least 1 items",
  ],
  [
    "rejects more items than maxItems",
    { type: "array", items: { type: "string" }, maxItems: 2 },
    ["a", "b", "c"],
    "FieldValueTooMany spec.x: Too many: 3: must have at most 2 items",
  ],
  [
    "rejects a repeated item with uniqueItems",
    { type: "array", items: { type: "string" }, uniqueItems: true },
    ["a", "a"],
    `FieldValueInvalid spec.x: Invalid value: "": spec.x in body shouldn't contain duplicates`,
  ],
  [
    "reports each duplicated value of a set once",
    { type: "array", items: { type: "string" }, "x-kubernetes-list-type": "set" },
    ["a", "b", "a", "a", "b"],
    `FieldValueDuplicate spec.x[2]: Duplicate value: "a"`,
    `FieldValueDuplicate spec.x[4]: Duplicate value: "b"`,
  ],
  [
    "rejects two items with equal keys in a list of type map",
    {
      type: "array",
      items: { type: "object", properties: { name: { type: "string" } } },
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["name"],
    },
    [{ name: "a" }, { name: "b" }, { name: "a" }],
    `FieldValueDuplicate spec.x[2]: Duplicate value: {"name":"a"}`,
  ],
  [
    "rejects two items without the key in a list of type map",
    {
      type: "array",
      items: { type: "object" },
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["name"],
    },
    [{}, {}],
    "FieldValueDuplicate spec.x[1]: Duplicate value: {}",
  ],
  [
    "rejects a scalar item in a list of type map",
    { type: "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"] },
    ["a"],
    `FieldValueInvalid spec.x[0]: Invalid value: "a": must be an object for an array of list-type map`,
  ],
  [
    "rejects fewer properties than minProperties",
    { type: "object", additionalProperties: { type: "string" }, minProperties: 1 },
    {},
    "FieldValueInvalid spec.x: Invalid value: 0: spec.x in body should have at least 1 properties",
  ],
  [
    "rejects more properties than maxProperties",
    { type: "object", additionalProperties: { type: "string" }, maxProperties: 1 },
    { a: "", b: "" },
    "FieldValueTooMany spec.x: Too many: 2: must have at most 1 item",
  ],
  [
    "rejects an undeclared property with additionalProperties: false",
    { type: "object", properties: { a: {} }, additionalProperties: false },
    { a: 1, b: 2 },
    `FieldValueInvalid spec.x: Invalid value: "b": spec.x.b in body is a forbidden property`,
  ],
  [
    "reports each missing required property, including Object.prototype names",
    { type: "object", required: ["a", "toString", "__proto__"] },
    {},
    "FieldValueRequired spec.x.a: Required value",
    "FieldValueRequired spec.x.toString: Required value",
    "FieldValueRequired spec.x.__proto__: Required value",
  ],
  [
    "reports an invalid array item with its index",
    { type: "array", items: { type: "object", properties: { port: { type: "integer" } } } },
    [{ port: 1 }, { port: "2" }],
    `FieldValueTypeInvalid spec.x[1].port: Invalid value: "string": spec.x[1].port in body must be of type integer: "string"`,
  ],
  [
    "reports an invalid map value with its key",
    { type: "object", additionalProperties: { type: "string" } },
    { "a.b": 1 },
    `FieldValueTypeInvalid spec.x.a.b: Invalid value: "integer": spec.x.a.b in body must be of type string: "integer"`,
  ],
  [
    "reports a duplicate in a set under a map key with the key in brackets",
    {
      type: "object",
      additionalProperties: { type: "array", items: { type: "string" }, "x-kubernetes-list-type": "set" },
    },
    { players: ["a", "a"] },
    `FieldValueDuplicate spec.x[players][1]: Duplicate value: "a"`,
  ],
  [
    "rejects a value that matches no anyOf schema",
    { type: "object", anyOf: [{ required: ["a", "b"] }, { required: ["c"] }] },
    {},
    `FieldValueInvalid <nil>: Invalid value: "": "spec.x" must validate at least one schema (anyOf)`,
    "FieldValueRequired spec.x.c: Required value",
  ],
  ["accepts one anyOf match", { type: "object", anyOf: [{ required: ["a"] }, { required: ["c"] }] }, { c: 1 }],
  [
    "rejects a value that matches no oneOf schema",
    { type: "object", oneOf: [{ required: ["a"] }, { required: ["b"] }] },
    {},
    `FieldValueInvalid <nil>: Invalid value: "": "spec.x" must validate one and only one schema (oneOf). Found none valid`,
    "FieldValueRequired spec.x.a: Required value",
  ],
  [
    "rejects a value that matches two oneOf schemas",
    { type: "object", oneOf: [{ required: ["a"] }, { required: ["b"] }] },
    { a: 1, b: 1 },
    `FieldValueInvalid <nil>: Invalid value: "": "spec.x" must validate one and only one schema (oneOf). Found 2 valid alternatives`,
  ],
  [
    "rejects a value that matches only part of allOf",
    { type: "string", allOf: [{ minLength: 1 }, { maxLength: 2 }] },
    "abc",
    "FieldValueTooLong spec.x: Too long: may not be more than 2 bytes",
    `FieldValueInvalid <nil>: Invalid value: "": "spec.x" must validate all the schemas (allOf)`,
  ],
  [
    "rejects a value that matches a not schema",
    { type: "string", not: { enum: ["a"] } },
    "a",
    `FieldValueInvalid <nil>: Invalid value: "": "spec.x" must not validate the schema (not)`,
  ],
  ["the int32 format does not enforce a range", { type: "integer", format: "int32" }, 2147483648],
  ["accepts a valid date-time", { type: "string", format: "date-time" }, "2024-02-29T23:59:59.5+02:00"],
  [
    "rejects a date-time on a day that does not exist",
    { type: "string", format: "date-time" },
    "2023-02-29T00:00:00Z",
    `FieldValueTypeInvalid spec.x: Invalid value: "2023-02-29T00:00:00Z": spec.x in body must be of type date-time: "2023-02-29T00:00:00Z"`,
  ],
  [
    "rejects a number for format date-time",
    { type: "string", format: "date-time" },
    5,
    `FieldValueTypeInvalid spec.x: Invalid value: "int64": spec.x in body must be of type date-time: "int64"`,
  ],
  [
    "rejects invalid base64 for format byte",
    { type: "string", format: "byte" },
    "abc",
    `FieldValueTypeInvalid spec.x: Invalid value: "abc": spec.x in body must be of type byte: "abc"`,
  ],
  ["an unknown format is ignored", { type: "string", format: "unheard-of" }, "anything"],
  [
    "rejects an embedded resource with no apiVersion, a numeric kind and invalid metadata",
    { type: "object", "x-kubernetes-embedded-resource": true, "x-kubernetes-preserve-unknown-fields": true },
    { kind: 1, metadata: { labels: { a: 5 } } },
    `FieldValueTypeInvalid spec.x.metadata.labels.a: Invalid value: "integer": spec.x.metadata.labels.a in body must be of type string: "integer"`,
    "FieldValueRequired spec.x.apiVersion: Required value",
    "FieldValueInvalid spec.x.kind: Invalid value: 1: must be a string",
  ],
];

describe("validation", () => {
  test.for(cases)("%s", ([, schema, value, ...errors]) => {
    expect(errorsAt(schema, value)).toEqual(errors);
  });

  test("paths of root fields have no leading dot", () => {
    const schema = compile({ type: "object", required: ["spec"], additionalProperties: { type: "string" } });
    expect(schema.validate({ apiVersion: "v1", kind: "Thing", other: 1 }).map(formatError)).toEqual([
      `FieldValueTypeInvalid other: Invalid value: "integer": other in body must be of type string: "integer"`,
      "FieldValueRequired spec: Required value",
    ]);
  });

  test("validates metadata against both ObjectMeta and the schema's own rules", () => {
    const schema = compile({
      type: "object",
      properties: { metadata: { type: "object", properties: { name: { type: "string", maxLength: 3 } } } },
    });
    expect(schema.validate({ metadata: { name: "toolong", generation: "1" } }).map(formatError)).toEqual([
      "FieldValueTooLong metadata.name: Too long: may not be more than 3 bytes",
      `FieldValueTypeInvalid metadata.generation: Invalid value: "string": metadata.generation in body must be of type integer: "string"`,
    ]);
  });

  test("reports identical errors once", () => {
    expect(errorsAt({ type: "string", minLength: 2, allOf: [{ minLength: 2 }] }, "a")).toEqual(
      [
        `FieldValueInvalid <nil>: Invalid value: "": "spec.x" must validate all the schemas (allOf). None validated`,
        `FieldValueInvalid spec.x: Invalid value: "a": spec.x in body should be at least 2 chars long`,
      ].toReversed(),
    );
  });

  test("refuses a deeply nested value without overflowing the stack", () => {
    let value: JsonValue = 1;
    let schema: JsonObject = { type: "integer" };
    for (let depth = 0; depth < 20_000; depth++) {
      value = [value];
      schema = { type: "array", items: schema };
    }
    const [error, ...more] = errorsAt(schema, value);
    expect(more).toEqual([]);
    expect(error).toMatch(/is nested too deeply$/);
    expect(errorsAt({ type: "array", items: {}, "x-kubernetes-list-type": "set" }, [value, value])).toEqual([
      `FieldValueInvalid spec.x: Invalid value: "": is nested too deeply`,
    ]);
    expect(errorsAt({ enum: [1] }, value)).toEqual([
      `FieldValueInvalid spec.x: Invalid value: "": is nested too deeply`,
    ]);
  });

  test("compares int64 values with maximum without rounding", () => {
    const value = parseJson('{"spec":{"x":9007199254740993}}') as JsonObject;
    const schema = {
      type: "object",
      properties: { spec: { type: "object", properties: { x: { maximum: 9007199254740993n } } } },
    };
    expect(compile(schema).validate(value)).toEqual([]);
    expect(compile(schema).validate({ spec: { x: 9007199254740994n } })).toHaveLength(1);
  });

  test("the date format accepts exactly the valid calendar days", () => {
    const days = [0, 1, 28, 29, 30, 31, 32].map((day) => String(day).padStart(2, "0"));
    const months = Array.from({ length: 14 }, (_, month) => String(month).padStart(2, "0"));
    const dates = ["0000", "1900", "2000", "2023", "2024"].flatMap((year) =>
      months.flatMap((month) => days.map((day) => `${year}-${month}-${day}`)),
    );
    const exists = (date: string) => {
      const time = new Date(`${date}T00:00:00Z`);
      return !Number.isNaN(time.getTime()) && time.toISOString().startsWith(date);
    };
    const refused = dates.filter((date) => errorsAt({ type: "string", format: "date" }, date).length > 0);
    expect(refused).toEqual(dates.filter((date) => !exists(date)));
  });
});
