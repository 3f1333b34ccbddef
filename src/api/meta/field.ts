/** Field errors of Kubernetes validation (apimachinery `util/validation/field`): texts and reasons that clients match. */
import { stringifyJson } from "./json.ts";
import { quoted } from "./quote.ts";

export type CauseReason =
  | "FieldValueRequired"
  | "FieldValueInvalid"
  | "FieldValueNotFound"
  | "FieldValueDuplicate"
  | "FieldValueForbidden"
  | "FieldValueNotSupported"
  | "FieldValueTooLong"
  | "FieldValueTooMany"
  | "FieldValueTypeInvalid"
  | "InternalError";

/** A validation error: the field, the rule, and the message that follows the path. */
export interface FieldError {
  readonly field: string;
  readonly reason: CauseReason;
  /** For instance `Required value: ContainerPort must be defined`. */
  readonly body: string;
}

export const lengthOfError = ({ field, body }: FieldError): number => field.length + body.length;

function shown(value: unknown): string {
  if (value === undefined || value === null) return "null";
  if (typeof value === "string") return quoted(value);
  if (typeof value === "number" && !Number.isSafeInteger(value)) return floatText(value);
  return typeof value === "object" ? asJson(value) : String(value);
}

/** Formats a non-int64 number as Go does, with an exponent of at least two digits for very small and large values. */
function floatText(value: number): string {
  const [digits = "", power = ""] = value.toExponential().split("e");
  const exponent = Number(power);
  if (exponent >= -4 && exponent < 6) return String(value);
  return `${digits}e${exponent < 0 ? "-" : "+"}${String(Math.abs(exponent)).padStart(2, "0")}`;
}

/** Encodes JSON as Go does, with sorted keys and HTML characters escaped. */
function asJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(asJson).join(",")}]`;
  if (typeof value !== "object" || value === null) return withoutMarkup(stringifyJson(value ?? null));
  const members = Object.entries(value)
    .filter(([, member]) => member !== undefined)
    .toSorted(([a], [b]) => (a < b ? -1 : 1));
  return `{${members.map(([name, member]) => `${withoutMarkup(stringifyJson(name))}:${asJson(member)}`).join(",")}}`;
}

const withoutMarkup = (json: string): string =>
  json.replace(/[<>&\u2028\u2029]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);

const withDetail = (head: string, detail: string): string => (detail ? `${head}: ${detail}` : head);

export const required = (field: string, detail: string): FieldError => ({
  field,
  reason: "FieldValueRequired",
  body: withDetail("Required value", detail),
});
export const invalid = (field: string, value: unknown, detail: string): FieldError => ({
  field,
  reason: "FieldValueInvalid",
  body: withDetail(`Invalid value: ${shown(value)}`, detail),
});
export const typeInvalid = (field: string, value: unknown, detail: string): FieldError => ({
  field,
  reason: "FieldValueTypeInvalid",
  body: withDetail(`Invalid value: ${shown(value)}`, detail),
});
export const notFoundValue = (field: string, value: unknown): FieldError => ({
  field,
  reason: "FieldValueNotFound",
  body: `Not found: ${shown(value)}`,
});
export const duplicate = (field: string, value: unknown): FieldError => ({
  field,
  reason: "FieldValueDuplicate",
  body: `Duplicate value: ${shown(value)}`,
});
export const forbidden = (field: string, detail: string): FieldError => ({
  field,
  reason: "FieldValueForbidden",
  body: withDetail("Forbidden", detail),
});
export const notSupported = (field: string, value: unknown, supported: readonly string[]): FieldError => ({
  field,
  reason: "FieldValueNotSupported",
  body: `Unsupported value: ${shown(value)}: supported values: ${supported.map(quoted).join(", ")}`,
});
export const tooLong = (field: string, bytes: number): FieldError => ({
  field,
  reason: "FieldValueTooLong",
  body: `Too long: may not be more than ${bytes} ${bytes === 1 ? "byte" : "bytes"}`,
});
export const tooMany = (field: string, count: number, max: number): FieldError => ({
  field,
  reason: "FieldValueTooMany",
  body: `Too many: ${count}: must have at most ${max} ${max === 1 ? "item" : "items"}`,
});

/** `parent.child`, `parent[0]`, `parent[key]`; an empty parent gives the child alone. */
export const child = (parent: string, name: string): string => (parent ? `${parent}.${name}` : name);
export const index = (parent: string, position: number): string => `${parent}[${position}]`;
export const key = (parent: string, name: string): string => `${parent}[${name}]`;
