/** Extracts the structure of the required definitions from the published OpenAPI document. */
import { INERT_KINDS } from "#api/core/inert-kinds.ts";
import type { GoSources } from "./go-sources.ts";

interface Schema {
  readonly type?: string;
  readonly $ref?: string;
  readonly enum?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema;
  readonly [keyword: string]: unknown;
}

const CORE = "io.k8s.api.core.v1";
const META = "io.k8s.apimachinery.pkg.apis.meta.v1";

/** Types referenced by these are included too. */
const ROOTS: Readonly<Record<string, readonly string[]>> = {
  [CORE]: [
    ..."Pod PodList PodTemplateSpec Node NodeList Namespace NamespaceList Event EventList ConfigMap ConfigMapList".split(
      " ",
    ),
    ..."Secret SecretList ServiceAccount ServiceAccountList Service ServiceList Endpoints EndpointsList Binding".split(
      " ",
    ),
  ],
  "io.k8s.api.events.v1": ["Event", "EventList"],
  "io.k8s.api.coordination.v1": ["Lease", "LeaseList"],
  "io.k8s.api.apps.v1": ["ControllerRevision", "ControllerRevisionList"],
  "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1": [
    "CustomResourceDefinition",
    "CustomResourceDefinitionList",
  ],
  "io.k8s.api.autoscaling.v1": ["Scale"],
  "io.k8s.api.policy.v1": ["Eviction", "PodDisruptionBudget", "PodDisruptionBudgetList"],
  "io.k8s.api.authorization.v1": ["SelfSubjectAccessReview", "SelfSubjectRulesReview", "SubjectAccessReview"],
  "io.k8s.api.authentication.v1": ["SelfSubjectReview", "TokenReview", "TokenRequest"],
  [META]: ["Status", "DeleteOptions", "ObjectMeta", "LabelSelector", "APIResourceList"],
};

/** Keywords in the order they are written. */
const KEPT = [
  "type",
  "format",
  "enum",
  "required",
  "properties",
  "items",
  "additionalProperties",
  "x-kubernetes-patch-strategy",
  "x-kubernetes-patch-merge-key",
  "x-kubernetes-list-type",
  "x-kubernetes-list-map-keys",
  "x-kubernetes-map-type",
  "x-kubernetes-int-or-string",
  "x-kubernetes-preserve-unknown-fields",
  "x-kubernetes-group-version-kind",
];

/** By the names of Kubernetes, such as `io.k8s.api.core.v1.Pod`. A `$ref` is such a name. */
export type Definitions = Readonly<Record<string, Schema>>;

export function openApiDefinitions(swagger: unknown, sources: GoSources): Definitions {
  const published = (swagger as { definitions: Readonly<Record<string, Schema>> }).definitions;
  const definitions = new Map<string, Schema>();
  const waiting = Object.entries(ROOTS).flatMap(([group, kinds]) => kinds.map((kind) => `${group}.${kind}`));
  waiting.push(...INERT_KINDS.flatMap(({ definition }) => [definition, `${definition}List`]));
  for (let name = waiting.pop(); name !== undefined; name = waiting.pop()) {
    if (definitions.has(name)) continue;
    const schema = published[name];
    if (!schema) throw new Error(`OpenAPI has no definition ${name}`);
    const enums = enumsOf(name, sources);
    const taken = structure(
      schema,
      (property) => enums.get(property),
      (reference) => waiting.push(reference),
    );
    definitions.set(name, taken);
  }
  return Object.fromEntries(definitions);
}

/**
 * Adds the types, fields and enum values that a newer version has in a Pod template. Nothing is removed: the API server would prune
 * a removed field from stored Fleets, which would replace their servers.
 */
export function withNewerPodFields(base: Definitions, newer: Definitions): Definitions {
  const merged = { ...base };
  const names = new Set([`${CORE}.PodTemplateSpec`]);
  for (const name of names) {
    const [old, latest] = [base[name], newer[name]];
    if (!latest) continue;
    merged[name] = old ? widen(old, latest) : latest;
    for (const member of Object.values(latest.properties ?? {})) {
      const reference = (member.items ?? member.additionalProperties ?? member).$ref;
      if (reference) names.add(reference);
    }
  }
  return Object.fromEntries(Object.entries(merged).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function widen(old: Schema, latest: Schema | undefined): Schema {
  if (!latest) return old;
  const properties = mapValues(old.properties ?? {}, (member, name) => widen(member, latest.properties?.[name]));
  return {
    ...old,
    ...(old.enum && latest.enum && { enum: [...new Set([...old.enum, ...latest.enum])].sort() }),
    ...(old.items && { items: widen(old.items, latest.items) }),
    // The old fields keep their order.
    ...(old.properties && { properties: { ...properties, ...latest.properties, ...properties } }),
  };
}

/** The enum values of each property of a definition. The published document leaves them out; the Go types have them. */
function enumsOf(name: string, sources: GoSources): ReadonlyMap<string, readonly string[]> {
  const dot = name.lastIndexOf(".");
  const protoPackage = name.slice(0, dot).replace("io.k8s.", "k8s.io.").replaceAll("-", "_");
  const { structs, enums } = sources.package(protoPackage);
  const found = new Map<string, readonly string[]>();
  for (const { json, type } of structs.get(name.slice(dot + 1)) ?? []) {
    const values = enums.get(type.replace(/^\*|^\[\]/, ""));
    if (json && values && values.length > 0) found.set(json, values);
  }
  return found;
}

function structure(
  schema: Schema,
  enumOf: (property: string) => readonly string[] | undefined,
  refer: (name: string) => void,
): Schema {
  if (schema.$ref) {
    const $ref = schema.$ref.replace("#/definitions/", "");
    refer($ref);
    // Only patch keywords are meaningful next to a reference.
    const { type: _none, ...rest } = kept({ ...schema, type: undefined }, enumOf, refer);
    return { $ref, ...rest };
  }
  return kept(schema, enumOf, refer);
}

function kept(
  schema: Schema,
  enumOf: (property: string) => readonly string[] | undefined,
  refer: (name: string) => void,
): Schema {
  const none = (): undefined => undefined;
  const entries = KEPT.flatMap((keyword): [string, unknown][] => {
    const value = schema[keyword];
    if (value === undefined) return [];
    if (keyword === "properties")
      return [
        [keyword, mapValues(value as Record<string, Schema>, (member, name) => property(member, enumOf(name), refer))],
      ];
    if (keyword === "items" || keyword === "additionalProperties")
      return [[keyword, structure(value as Schema, none, refer)]];
    // Shared option and response types list every API group. Keep only the core group's entry.
    if (keyword === "x-kubernetes-group-version-kind" && (value as unknown[]).length > 1)
      return [
        [
          keyword,
          (value as { group: string; version: string }[]).filter((kind) => !kind.group && kind.version === "v1"),
        ],
      ];
    return [[keyword, value]];
  });
  return Object.fromEntries(entries);
}

function property(schema: Schema, values: readonly string[] | undefined, refer: (name: string) => void): Schema {
  const taken = structure(schema, () => undefined, refer);
  if (!values) return taken;
  if (taken.type === "string") return withEnum(taken, values);
  return taken.items ? { ...taken, items: withEnum(taken.items, values) } : taken;
}

function withEnum(schema: Schema, values: readonly string[]): Schema {
  const { type, format, ...rest } = schema;
  return { type, ...(format !== undefined && { format }), enum: values, ...rest };
}

function mapValues<T, U>(
  object: Readonly<Record<string, T>>,
  change: (value: T, name: string) => U,
): Record<string, U> {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, change(value, name)]));
}
