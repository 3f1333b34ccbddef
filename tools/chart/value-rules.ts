/**
 * How the chart treats a values file that was written for Agones, whose chart ignores the keys that it does not know.
 * The result is data for templates/_values.tpl and for src/cli/migrate/chart-values.
 */
import { IGNORED_GATES } from "#api/agones/feature-gates.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import { INSTALLATION_SECRETS } from "#api/multicluster/gameserverallocationpolicy.ts";

/** Values that Agones uses and Stadion does not. They produce a warning unless they are empty or false. */
const IGNORED_VALUES = [
  "agones.metrics.stackdriverEnabled",
  "agones.metrics.stackdriverProjectID",
  "agones.metrics.stackdriverLabels",
  "agones.serviceaccount.processor",
  "agones.crds.includeKubernetesPatchKeys",
  "agones.controller.persistentLogs",
  "agones.controller.persistentLogsSizeLimitMB",
  "agones.controller.allocationBatchWaitTime",
  "agones.extensions.persistentLogs",
  "agones.extensions.persistentLogsSizeLimitMB",
  "agones.extensions.allocationBatchWaitTime",
  "agones.extensions.generateTLS",
  "agones.extensions.tlsCert",
  "agones.extensions.tlsKey",
  "agones.allocator.allocationBatchWaitTime",
  "agones.allocator.serviceMetrics.http.enabled",
  "agones.allocator.processor.allocationBatchWaitTime",
  "agones.allocator.processor.pullInterval",
  "agones.ping.udp.workers",
];

const AGONES_IMAGES = ["controller", "extensions", "allocator", "processor", "ping", "sdk"];

const WARNINGS = {
  ignored: "has no effect in Stadion",
  unknown: "is not a known key and has no effect",
  imageName: "names an Agones image and has no effect; Stadion's image name is used",
  ignoredTag: "is an Agones version and has no effect; set it to the tag of your Stadion images",
  suspectTag: "looks like an Agones version, but must be the tag of your Stadion images",
  countsOff: "CountsAndLists=false turns off counters and lists, so manifests that use them are rejected",
  noReplicas: "is 0, which can stop game servers from being created or allocated",
  nullReplicas: "is null, so the default applies until Helm finds a HorizontalPodAutoscaler for the Deployment",
  noListener: "neither http nor grpc is enabled, so the allocator is not installed",
};

interface Section {
  /** A regular expression for the known keys. */
  readonly keys: string;
  /** What the templates use for a key that was set to null: false for a switch, as in Agones, and otherwise the default. */
  readonly ifNull?: JsonObject;
}

const join = (path: string, key: string): string => (path ? `${path}.${key}` : key);

/** Opens every object of `strict` outside `stadion`, and moves what it demanded into rules that warn instead. */
export function valueRules(strict: JsonObject, defaults: JsonObject): { schema: JsonObject; rules: object } {
  const sections: Record<string, Section> = {};

  const open = (path: string, schema: JsonObject, sample: unknown): JsonObject => {
    if (path === "stadion" || !isJsonObject(schema.properties)) return schema;
    const { additionalProperties: _, required, ...rest } = schema;
    const own = isJsonObject(sample) ? sample : {};
    const children = Object.entries(schema.properties as Record<string, JsonObject>);
    const patterns = Object.keys((schema.patternProperties ?? {}) as JsonObject);
    const names = children.length > 0 ? [`^(${children.map(([key]) => key).join("|")})$`] : [];
    const ifNull = (required as string[] | undefined)?.map((key) => [key, own[key] === true ? false : own[key]]);
    sections[path] = { keys: [...names, ...patterns].join("|"), ...(ifNull && { ifNull: Object.fromEntries(ifNull) }) };
    const properties = children.map(([key, child]) => [key, open(join(path, key), child, own[key])]);
    // A heading such as `gameservers:` with nothing under it is null, and would remove all of its defaults.
    const headings = path.includes(".") ? [] : Object.keys(own).filter((key) => sections[join(path, key)]);
    return { ...rest, properties: Object.fromEntries(properties), ...(headings.length > 0 && { required: headings }) };
  };

  // `--reuse-values` from another chart has no `stadion`. The templates explain that, so the schema must let it pass.
  const { required = [], ...root } = open("", strict, defaults);
  const schema = { ...root, dependencies: { stadion: { required } } };
  const imageNames = AGONES_IMAGES.map((key) => [key, { agones: `agones-${key}`, own: `stadion-${key}` }]);
  const rules = {
    warnings: WARNINGS,
    ignored: IGNORED_VALUES,
    ignoredGates: IGNORED_GATES,
    agonesRegistry: "/agones-images",
    agonesTag: "^1\\.[0-9]{2}\\.[0-9]+(-|$)",
    imageNames: Object.fromEntries(imageNames),
    installationSecrets: INSTALLATION_SECRETS,
    deployments: Object.keys(sections).filter((path) => sections[path]?.ifNull?.replicas !== undefined),
    sections,
  };
  return { schema, rules };
}
