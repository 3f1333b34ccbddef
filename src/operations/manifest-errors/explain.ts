/** Turns an API server's rejection of a manifest into problems with a position, a value and a suggestion. */
import { shownValue } from "#api/agones/schema/type-error.ts";
import { canonicalQuantities } from "#api/core/quantities.ts";
import { attempt } from "#api/meta/attempt.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { quoted } from "#api/meta/quote.ts";
import { type StatusCause, StatusError } from "#api/meta/status.ts";
import { nearestName } from "#runtime/nearest-word.ts";
import { type Resources, UnknownKindError } from "../resources.ts";
import { fieldName, findField } from "./field-path.ts";
import { KindSchema } from "./kind-schema.ts";
import { MAX_PROBLEMS, manifestError, type Problem, SOURCES } from "./source.ts";

/** Returns a `ManifestError` for a rejection, and any other error unchanged. */
export async function explainRejection(error: unknown, manifest: KubeObject, resources: Resources): Promise<unknown> {
  let problems: readonly Problem[];
  if (error instanceof UnknownKindError) problems = [await unknownKind(error, manifest, resources)];
  else if (error instanceof StatusError) problems = await rejectedFields(error, manifest, resources);
  else return error;
  const { kind, metadata } = manifest;
  const subject = !metadata.name ? kind : `${kind} ${shownValue(metadata.name)}`;
  return manifestError(SOURCES.get(manifest), problems, { subject, cause: error });
}

async function unknownKind(error: Error, { apiVersion, kind }: KubeObject, resources: Resources): Promise<Problem> {
  const served = (await resources.all().catch(() => [])).map(({ group, version, kind }) => ({
    kind,
    apiVersion: group ? `${group}/${version}` : version,
  }));
  const sameKind = served.filter((each) => each.kind === kind).map((each) => each.apiVersion);
  const otherVersion = nearestName(apiVersion, sameKind) ?? sameKind[0];
  if (otherVersion) return { path: ["apiVersion"], message: `${error.message}: did you mean ${otherVersion}?` };
  const sameVersion = served.filter((each) => each.apiVersion === apiVersion);
  // A kind of another project may resemble one of ours, and only lack its definition.
  const candidates =
    sameVersion.length > 0 ? sameVersion : served.filter((each) => nearestName(apiVersion, [each.apiVersion]));
  const kinds = candidates.map((each) => each.kind);
  const meant = candidates[kinds.indexOf(nearestName(kind, kinds) ?? "")];
  const version = meant?.apiVersion === apiVersion ? "" : ` in ${meant?.apiVersion}`;
  const listed = sameVersion.length > 0 ? `; its kinds are ${kinds.toSorted().join(", ")}` : "";
  return { path: ["kind"], message: error.message + (meant ? `: did you mean ${meant.kind}${version}?` : listed) };
}

const QUOTED = /"(?:[^"\\]|\\.)*"/g;
/** The error for a patch quotes the whole patch, or the whole patched object, before its reason. */
const QUOTED_PATCH = /^.*?is invalid: patch: Invalid value: "[^"\\]*(?:\\.[^"\\]*)*": /s;

async function rejectedFields(error: StatusError, manifest: KubeObject, resources: Resources): Promise<Problem[]> {
  const object = manifest as unknown as JsonObject;
  const { code, details } = error.status;
  const message = error.message.replace(QUOTED_PATCH, "");
  if (code !== 400 && code !== 422)
    return [{ path: details?.kind === "namespaces" ? ["metadata", "namespace"] : [], message }];
  // A list's limit comes before the errors of its items, of which only the first are shown.
  const causes = (details?.causes ?? [])
    .filter(({ field }) => field && field !== "patch" && field !== "<nil>")
    .sort((a, b) => Number(b.reason === "FieldValueTooMany") - Number(a.reason === "FieldValueTooMany"));
  if (causes.length > 0) {
    const problems = causes.map((cause) => invalidField(cause, object));
    // The scale subresource repeats an error in `spec.replicas` as `.spec.replicas`.
    const names = new Set(causes.map(({ field }) => field));
    const distinct = problems.filter((_, at) => !names.has(/^\.(.*)/.exec(causes[at]?.field ?? "")?.[1] ?? ""));
    const omitted = /, (and \d+ more)\]$/.exec(message)?.[1];
    return omitted ? [...distinct, { path: [], message: omitted }] : distinct;
  }

  // Decoding errors have no causes, and Kubernetes names a Go type in them instead of the field.
  const schema = new KindSchema(await resources.openApi(manifest.apiVersion), manifest.kind);
  const unknown = [...message.matchAll(/unknown field ("(?:[^"\\]|\\.)*")/g)].map(([text, name = ""], at): Problem => {
    if (at >= MAX_PROBLEMS) return { path: [], message: text };
    const { path, value } = findField(object, unquoted(name));
    const meant = value === undefined ? [] : schema.alternatives(path).map(fieldName);
    return { path, message: meant.length > 0 ? `${text}: did you mean ${meant.join(" or ")}?` : text };
  });
  const isTypeError = /cannot unmarshal|cannot be handled as|: expected \w+, found/.test(message);
  const mismatches = (isTypeError || unknown.length > 0 ? [...schema.mismatches(withQuantityStrings(object))] : []).map(
    ({ path, expected, value }): Problem => ({ path, message: wrongType(fieldName(path), expected, value) }),
  );
  // The keys of a map that should be a list are reported as unknown fields.
  const causeOf = (problem: Problem): Problem =>
    mismatches.find(({ path }) => path.every((step, at) => step === problem.path[at])) ?? problem;
  if (unknown.length > 0) return [...new Set(unknown.map(causeOf))];
  if (mismatches.length > 0) return mismatches;
  const [field = ""] = /\b(?:metadata|spec)[.[][^\s:]+/.exec(message) ?? [];
  return [{ path: findField(object, field).path, message: withQuantityExamples(message) }];
}

/** Admission turns the numbers in a Pod template's quantities into the strings that the schema demands. A Fleet nests two templates. */
function withQuantityStrings(object: JsonObject): JsonObject {
  const { spec } = object;
  if (!isJsonObject(spec) || !isJsonObject(spec.template)) return canonicalQuantities(object);
  return { ...object, spec: { ...spec, template: withQuantityStrings(spec.template) } };
}

function invalidField({ field = "", message = "" }: StatusCause, object: JsonObject): Problem {
  const { path, value } = findField(object, field);
  // Kubernetes reports the value's type in place of the value.
  const expected = / in body must be of type ([\w,]+): "(?:string|integer|number|boolean|object|array|null)"$/.exec(
    message,
  );
  if (expected?.[1] && value !== undefined)
    return { path, message: wrongType(field, expected[1].replace(",", " or "), value) };
  const [typed, ...supported] = (message.match(QUOTED) ?? []).map(unquoted);
  const meant = message.startsWith("Unsupported value: ") && nearestName(typed ?? "", supported);
  // An error in a label, an annotation or a resource request names only the map, and quotes the key or the value.
  const entry =
    isJsonObject(value) && Object.entries(value).find((pair) => typed !== undefined && pair.includes(typed));
  return {
    path: entry ? [...path, entry[0]] : path,
    message: `${field}: ${withQuantityExamples(message)}${meant ? `: did you mean ${quoted(meant)}?` : ""}`,
  };
}

const withQuantityExamples = (message: string): string =>
  message.replace(
    /quantities must match the regular expression '[^']*'|unable to parse quantity's suffix/g,
    "must be a quantity, such as 64Mi or 1Gi for memory, and 500m or 2 for CPU",
  );

function wrongType(field: string, expected: string, value: JsonValue): string {
  if (expected === "array" && isJsonObject(value)) {
    const example = field.endsWith(".env") ? ', as in "- {name: MODE, value: duel}"' : "";
    return `${field}: expected a list, found a map: start each item with "- "${example}`;
  }
  const rule = `${field}: expected ${expected}, found`;
  if (value === null) return `${rule} no value${expected === "string" ? ': write "" for an empty string' : ""}`;
  const isScalar = typeof value !== "object";
  if (expected === "string" && isScalar) return `${rule} ${shownValue(value)}: put the value in quotes`;
  const isQuoted = typeof value === "string" && (expected === "boolean" ? /^(true|false)$/ : /^-?\d+$/).test(value);
  const needsNoQuotes = isQuoted && expected !== "object" && expected !== "array";
  return `${rule} ${shownValue(value)}${needsNoQuotes ? ": remove the quotes" : ""}`;
}

/** Go's escapes are mostly those of JSON. */
function unquoted(text: string): string {
  return attempt(() => JSON.parse(text)) ?? text.slice(1, -1);
}
