/** Predicts, without Helm, what the chart says about a values file. The rules are generated together with the chart. */
import { Errors } from "typebox/schema";
import { Settings } from "typebox/system";
import { asObject, isJsonObject, type JsonObject, type JsonValue, memberOf } from "#api/meta/json.ts";
import chart from "./chart.generated.json" with { type: "json" };
import { conflicts, type Values } from "./conflicts.ts";

export interface ValueFinding {
  /** The value's path, such as `agones.image.tag`. */
  readonly path: string;
  /** The chart installs with a warning, or refuses to install. */
  readonly verdict: "warning" | "refused";
  readonly message: string;
}

type Mutable = Record<string, unknown>;
type Problem = readonly [path: string, message: string];

const MAX_ERRORS = 200;
const { rules } = chart;
const { warnings } = rules;

/** `given` holds the user's values, without the chart's defaults. Values that simply work produce no finding. */
export function checkChartValues(given: JsonObject): ValueFinding[] {
  const merged = withDefaults(chart.defaults, given);
  const invalid = schemaErrors(merged);
  const unknown = normalizeSections(merged);
  // The other rules rely on the types.
  if (invalid.length > 0) return [...findings("refused", invalid), ...findings("warning", unknown)];
  const values = merged as Values;
  const others = [
    ...removeIgnoredGates(values),
    ...imageWarnings(values),
    ...replicaWarnings(values),
    ...nullReplicaWarnings(given),
    ...allocatorWarnings(values),
  ];
  return [...findings("refused", conflicts(values)), ...findings("warning", [...unknown, ...others])];
}

const findings = (verdict: ValueFinding["verdict"], problems: readonly Problem[]): ValueFinding[] =>
  problems.map(([path, message]) => ({ path, verdict, message }));

/** Merges as Helm does: null removes a default, and a list replaces one. Returns a copy. */
function withDefaults(defaults: JsonObject, given: JsonObject): Mutable {
  const entries = Object.entries({ ...defaults, ...given }).flatMap(([key, value]): [string, unknown][] => {
    const base: JsonValue | undefined = memberOf(defaults, key);
    if (value === null && base !== undefined) return [];
    if (isJsonObject(value)) return [[key, withDefaults(asObject(base), value)]];
    return [[key, typeof value === "bigint" ? Number(value) : value]];
  });
  return Object.fromEntries(entries);
}

const valueAt = (values: unknown, keys: readonly string[]): unknown =>
  keys.reduce((parent, key) => (parent as Mutable | null | undefined)?.[key], values);

function schemaErrors(values: Mutable): Problem[] {
  Settings.Set({ maxErrors: MAX_ERRORS });
  const [, errors] = Errors(chart.schema, values);
  return errors.flatMap((error): Problem[] => {
    const { keyword, instancePath, message } = error;
    // Each additional property also has an error of its own.
    if (keyword === "additionalProperties") return [];
    const keys = instancePath
      .split("/")
      .slice(1)
      .map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
    if (error.keyword === "required")
      return error.params.requiredProperties.map((key) => [[...keys, key].join("."), "must not be missing or null"]);
    const value = valueAt(values, keys);
    const got = typeof value === "object" || /\.tlsKey$/.test(keys.join(".")) ? "" : `, got ${JSON.stringify(value)}`;
    return [[keys.join("."), keyword === "boolean" ? "is not a known key" : message + got]];
  });
}

/** Go templates treat these as false. */
const isEmpty = (value: unknown): boolean => !value || (typeof value === "object" && Object.keys(value).length === 0);

function normalizeSections(values: Mutable): Problem[] {
  const problems: Problem[] = [];
  for (const [path, section] of Object.entries(rules.sections)) {
    const keys = path ? path.split(".") : [];
    const parent = valueAt(values, keys.slice(0, -1));
    if ("ifNull" in section && isJsonObject(parent)) (parent as Mutable)[keys.at(-1) ?? ""] ??= {};
    const own = valueAt(values, keys);
    if (!isJsonObject(own)) continue;
    for (const [key, value] of Object.entries(own)) {
      if (new RegExp(section.keys).test(key)) continue;
      const full = path ? `${path}.${key}` : key;
      if (!rules.ignored.includes(full)) {
        if (value !== null) problems.push([full, warnings.unknown]);
      } else if (!isEmpty(value)) problems.push([full, warnings.ignored]);
    }
    if ("ifNull" in section) Object.assign(own, { ...section.ifNull, ...own });
  }
  return problems;
}

function removeIgnoredGates({ agones }: Values): Problem[] {
  const entries = (agones.featureGates ?? "").split("&");
  const nameOf = (entry: string): string => entry.split("=")[0] ?? "";
  const isIgnored = (entry: string): boolean => rules.ignoredGates.includes(nameOf(entry));
  agones.featureGates = entries.filter((entry) => !isIgnored(entry)).join("&");
  const countsOff = /^CountsAndLists=[0fF]/.test(entries.find((entry) => nameOf(entry) === "CountsAndLists") ?? "");
  return [
    ...entries.filter(isIgnored).map((entry) => `${nameOf(entry)} ${warnings.ignored}`),
    ...(countsOff ? [warnings.countsOff] : []),
  ].map((message) => ["agones.featureGates", message]);
}

function imageWarnings({ agones: { image } }: Values): Problem[] {
  const names = Object.entries(rules.imageNames);
  const renamed = names.filter(([key, { agones }]) => valueAt(image, [key, "name"]) === agones).map(([key]) => key);
  const tagged = [[], ...names.map(([key]) => [key])].filter((keys) =>
    new RegExp(rules.agonesTag).test(String(valueAt(image, [...keys, "tag"]))),
  );
  return [
    ...renamed.map((key): Problem => [`agones.image.${key}.name`, warnings.imageName]),
    ...tagged.map(
      (keys): Problem => [
        ["agones.image", ...keys, "tag"].join("."),
        renamed.includes(keys[0] ?? "controller") ? warnings.ignoredTag : warnings.suspectTag,
      ],
    ),
  ];
}

function replicaWarnings(values: Values): Problem[] {
  return ["controller", "extensions", "allocator.processor"]
    .map((component) => `agones.${component}.replicas`)
    .filter((path) => valueAt(values, path.split(".")) === 0)
    .map((path) => [path, warnings.noReplicas]);
}

function nullReplicaWarnings(given: JsonObject): Problem[] {
  return rules.deployments
    .map((path) => `${path}.replicas`)
    .filter((path) => valueAt(given, path.split(".")) === null)
    .map((path) => [path, warnings.nullReplicas]);
}

function allocatorWarnings({ agones: { allocator } }: Values): Problem[] {
  const { http, grpc } = allocator.service;
  return allocator.install && !http.enabled && !grpc.enabled ? [["agones.allocator.service", warnings.noListener]] : [];
}
