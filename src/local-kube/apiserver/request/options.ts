/** Parses and validates query parameters. */
import { notSupported } from "#api/meta/field.ts";
import { badRequest, invalidObject } from "#api/meta/status.ts";

export type FieldValidation = "Strict" | "Warn" | "Ignore";

export interface WriteOptions {
  readonly dryRun: boolean;
  readonly fieldValidation: FieldValidation;
  readonly fieldManager?: string;
}

const validations: readonly string[] = ["", "Ignore", "Strict", "Warn"];

/** `kind` is the options type named in errors, such as `CreateOptions`. */
export function writeOptions(query: URLSearchParams, kind: string): WriteOptions {
  const dryRun = query.getAll("dryRun").filter((each) => each !== "");
  if (dryRun.some((each) => each !== "All"))
    throw invalidObject("meta.k8s.io", kind, "", [notSupported("dryRun", dryRun, ["All"])]);
  const fieldValidation = query.get("fieldValidation") || "Warn";
  if (!validations.includes(fieldValidation))
    throw invalidObject("meta.k8s.io", kind, "", [notSupported("fieldValidation", fieldValidation, validations)]);
  const fieldManager = query.get("fieldManager") || undefined;
  return { dryRun: dryRun.length > 0, fieldValidation: fieldValidation as FieldValidation, fieldManager };
}

/** As in Kubernetes, `false`, `0` and an absent parameter are false. Any other value, even an empty one, is true. */
export function booleanParameter(query: URLSearchParams, name: string): boolean {
  const text = query.get(name);
  return text !== null && text !== "0" && text.toLowerCase() !== "false";
}

/** A non-negative whole number; absent or empty is `undefined`. Throws BadRequest on anything else. */
export function integerParameter(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (!text) return undefined;
  const value = Number(text);
  if (!/^\d{1,15}$/.test(text)) throw badRequest(`strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax`);
  return value;
}
