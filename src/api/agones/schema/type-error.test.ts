import { describe, expect, test } from "vitest";
import type { JsonObject, JsonValue } from "../../meta/json.ts";
import { typeError } from "./type-error.ts";

const schema: JsonObject = {
  type: "object",
  required: ["name"],
  properties: {
    name: { type: "string" },
    on: { type: "boolean" },
    share: { "x-kubernetes-int-or-string": true },
    small: { type: "integer", format: "int32" },
    large: { type: "integer", format: "int64" },
    ratio: { type: "number" },
    at: { type: "string", format: "date-time" },
    items: { type: "array", items: { type: "object", properties: { port: { type: "integer" } } } },
    labels: { type: "object", additionalProperties: { type: "string" } },
    free: { "x-kubernetes-preserve-unknown-fields": true },
  },
};
const errorFor = (members: JsonObject) => typeError(schema, { name: "a", ...members });

describe("accepts values that match the schema's types", () => {
  test.each<JsonObject>([
    {},
    { on: true, share: "5", small: -(2 ** 31), large: 2n ** 63n - 1n, ratio: 0.5 },
    { share: 5, at: "2030-01-01T00:00:00.123+02:00", items: [{ port: 1 }, {}], labels: { a: "" } },
    { on: null, at: null, items: null, labels: null, small: null },
    { future: { anything: [1] }, free: [{}] },
  ])("case %#", (members) => {
    expect(errorFor(members)).toBeUndefined();
  });
});

describe("reports a type error with its path", () => {
  test.each<[JsonValue, string]>([
    [[], "the object: expected object, found []"],
    [{}, "name: is required"],
    [{ name: 1 }, "name: expected string, found 1"],
    [{ name: "a", on: "true" }, 'on: expected boolean, found "true"'],
    [{ name: "a", share: 0.5 }, "share: expected integer or string, found 0.5"],
    [{ name: "a", share: 2 ** 31 }, "share: 2147483648 does not fit in int32"],
    [{ name: "a", small: 2147483648 }, "small: 2147483648 does not fit in int32"],
    [{ name: "a", small: 1.5 }, "small: expected integer, found 1.5"],
    [{ name: "a", large: 2n ** 63n }, "large: 9223372036854775808 does not fit in int64"],
    [{ name: "a", at: "" }, 'at: "" is not an RFC 3339 timestamp'],
    [{ name: "a", at: "yesterday" }, 'at: "yesterday" is not an RFC 3339 timestamp'],
    [{ name: "a", items: [{}, { port: "x" }] }, 'items[1].port: expected integer, found "x"'],
    [{ name: "a", items: [null] }, "items[0]: expected object, found null"],
    [{ name: "a", labels: { b: null } }, "labels[b]: expected string, found null"],
    [{ name: "a", labels: { b: 2n ** 60n } }, "labels[b]: expected string, found 1152921504606846976"],
  ])("case %#", (value, expected) => {
    expect(typeError(schema, value)).toBe(expected);
  });

  test("with the given path as its prefix", () => {
    const value = { name: "a", items: [{ port: "x" }] };
    expect(typeError(schema, value, "spec")).toBe('spec.items[0].port: expected integer, found "x"');
  });
});
