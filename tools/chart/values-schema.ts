/** Derives values.schema.json from values.yaml. A value has the type of its default unless a rule below narrows it. */
import { MAX_HISTORY_LIMIT } from "#api/endings/history-limits.ts";
import { LOG_URL_PATTERN, MAX_LOG_URL_LENGTH } from "#api/endings/log-link.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";

/** `helm upgrade --reuse-values` lacks the values that an earlier release did not have, such as `recordOutput`. */
const MAY_BE_ABSENT = [
  "clients",
  "servers",
  "openShift",
  "wasmCacheSize",
  "clusterWideSecrets",
  "releaseNamespaceSecrets",
  "minAvailable",
  "recordOutput",
  "matchHistoryLimit",
  "logUrl",
  "clearManagedFields",
  "evictionBudget",
  "clientPermissions",
];
/** The same for whole sections, of which `--set` adds single keys. */
const MAY_BE_PARTIAL = ["stadion.allocator.tokens", "stadion.flowControl", "stadion.roles", "stadion.tracing"];

/** Keys without a default, by the path of their parent. A parent chart sets `global` and `enabled`. */
const OPTIONAL_VALUES: readonly (readonly [RegExp, JsonObject])[] = [
  [/^$/, { nameOverride: "", fullnameOverride: "", global: {}, enabled: true }],
  [/^agones\.image\.\w+$/, { tag: "" }],
  [/^agones\.image\.(?!testGame|runner)\w+$/, { pullSecret: "" }],
  [/\.pdb$/, { maxUnavailable: 1 }],
];

const STRING = { type: "string" };
const MANIFEST = { type: ["object", "string"] };
const PORT = { type: "integer", minimum: 1, maximum: 65535 };
const TAINT_KEY = "([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?";
const QUANTITY = {
  type: ["string", "number"],
  minimum: 0,
  pattern: "^[0-9]*\\.?[0-9]+([mkMGTPE]|[KMGTPE]i|e[0-9]+)?$",
};
const matching = (pattern: string): JsonObject => ({ type: "string", pattern });
const listOf = (items: JsonObject): JsonObject => ({ type: "array", items });
const mapOf = (additionalProperties: JsonObject): JsonObject => ({ type: "object", additionalProperties });
const closed = (properties: JsonObject): JsonObject => ({ type: "object", additionalProperties: false, properties });

/** The first rule that matches a value's path gives its schema. */
const RULES: readonly (readonly [RegExp, JsonObject])[] = [
  [/\.provider$/, { enum: ["helm", "job", "cert-manager"] }],
  [/\.renewal\.\w+$/, { enum: ["none", "prepare", "switch"] }],
  [/\.(openShift|flowControl\.enabled)$/, { enum: ["auto", true, false] }],
  [/\.waitingAllocations$/, { type: ["integer", "string"], minimum: 1, pattern: "^auto$" }],
  [/\.minRequestLimit$/, { type: "integer", minimum: 0 }],
  [/\.evictionBudget$/, { enum: ["minAvailable", "maxUnavailable"] }],
  [/\.clientPermissions$/, matching("^([^,]+=(read|end)(\\+(read|end))*(,|$))*$")],
  [/\.cloudProduct$/, { enum: ["auto", "generic", "gke-autopilot"] }],
  [/\.logLevel$/, { enum: ["trace", "debug", "info", "warn", "warning", "error", "fatal", "panic"] }],
  [/\.pullPolicy$/, { enum: ["Always", "IfNotPresent", "Never"] }],
  [/\.serviceType$/, { enum: ["ClusterIP", "NodePort", "LoadBalancer"] }],
  [/\.externalTrafficPolicy$/, { enum: ["Cluster", "Local"] }],
  [/\.ipFamilyPolicy$/, { enum: ["", "SingleStack", "PreferDualStack", "RequireDualStack"] }],
  [/\.ipFamilies$/, listOf({ enum: ["IPv4", "IPv6"] })],
  [/\.nodePort$/, { ...PORT, minimum: 0 }],
  [/[pP]ort$/, PORT],
  [/\.additionalPortRanges$/, mapOf({ ...listOf(PORT), minItems: 2, maxItems: 2 })],
  [/\.matchHistoryLimit$/, { type: "integer", minimum: 0, maximum: MAX_HISTORY_LIMIT }],
  [/\.tracing\.endpoint$/, matching("^$|^https?://[^\\s/?#@]+(/[^\\s?#]*)?$")],
  [/\.logUrl$/, { ...matching(`^$|${LOG_URL_PATTERN}`), maxLength: MAX_LOG_URL_LENGTH }],
  [/\.notify\.format$/, { enum: ["", "slack", "discord", "json"] }],
  [/\.(headers|token|url)Secret$/, matching("^([a-z0-9]([a-z0-9.-]*[a-z0-9])?)?$")],
  [/\.unallocatedStatusCode$/, { type: "integer", minimum: 200, maximum: 599 }],
  [/\.(initialDelaySeconds|cleanupJobTTL|rateLimit|replicas)$/, { type: "integer", minimum: 0 }],
  [/\.(minAvailable|maxUnavailable)$/, { type: ["integer", "string", "null"], minimum: 0, pattern: "^[0-9]+%$" }],
  [
    /(\.interval|AllocationTimeout|\.requestsRateLimit|\.leaderElection\.\w+)$/,
    matching("^(0|([0-9]*\\.?[0-9]+(ns|us|ms|s|m|h))+)$"),
  ],
  [/\.(cpu|memory)(Request|Limit)$/, QUANTITY],
  [/\.resources$/, closed({ requests: mapOf(QUANTITY), limits: mapOf(QUANTITY), claims: { type: "array" } })],
  [/\.nodeSdkServer\.updateStrategy$/, closed({ type: { enum: ["RollingUpdate", "OnDelete"] } })],
  [
    /\.updateStrategy$/,
    closed({ type: { enum: ["Recreate", "RollingUpdate"] }, rollingUpdate: { type: ["object", "null"] } }),
  ],
  [/\.registry$/, matching("^[A-Za-z0-9.-]+(:[0-9]+)?(/[a-z0-9._-]+)*$")],
  [/\.tag$/, { type: ["string", "integer"], pattern: "^[A-Za-z0-9_.@:-]*$" }],
  [/\.(name|portName)$/, matching("^[a-z0-9]([a-z0-9._/-]*[a-z0-9])?$")],
  [/\.namespaces$/, { ...listOf(matching("^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$")), uniqueItems: true }],
  [/\.selectableFields$/, { ...listOf(matching("^(\\.[A-Za-z]+)+$")), uniqueItems: true, maxItems: 8 }],
  [/\.consolidateAfter$/, matching("^([0-9]+[smh])*$")],
  [/\.leavingTaints$/, listOf(matching(`^${TAINT_KEY}$`))],
  [/\.terminationTaints$/, listOf(matching(`^${TAINT_KEY}(=([0-9]+[smh])+)?$`))],
  [/\.dashboard\.hosts$/, listOf(matching("^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$"))],
  [/\.allocatorHosts$/, listOf(matching("^[A-Za-z0-9*.:-]+$"))],
  [/\.loadBalancerIP$/, matching("^$|^([0-9]{1,3}\\.){3}[0-9]{1,3}$|^[0-9a-fA-F]*:[0-9a-fA-F:.]+$")],
  [/\.loadBalancerSourceRanges$/, listOf(matching("^[0-9a-fA-F.:]+/[0-9]+$"))],
  [/\.tls(Cert|Key)$/, matching("^$|-----BEGIN ")],
  [/\.clientCAs$/, { ...closed({}), patternProperties: { "\\.(crt|pem)$": matching("-----BEGIN CERTIFICATE") } }],
  [/\.sdk\.annotations$/, mapOf(mapOf(STRING))],
  [/\.(annotations|labels|additionalLabels|nodeSelector)$/, mapOf(STRING)],
  [/\.env$/, listOf({ ...closed({ name: STRING, value: STRING, valueFrom: { type: "object" } }), required: ["name"] })],
  [/\.extraObjects$/, { type: ["array", "object"], items: MANIFEST, additionalProperties: MANIFEST }],
  [/\.customCertSecretPath$/, listOf({ type: "object", required: ["key", "path"] })],
];

/** The schema that the templates rely on. `value-rules.ts` relaxes it for the keys of the Agones chart. */
export function valuesSchema(defaults: JsonObject): JsonObject {
  // Top-level keys that start with "x-" are free for YAML anchors.
  return {
    $schema: "http://json-schema.org/draft-07/schema#",
    ...schemaAt("", defaults),
    patternProperties: { "^x-": {} },
  };
}

function schemaAt(path: string, sample: JsonValue | undefined): JsonObject {
  const rule = RULES.find(([pattern]) => pattern.test(path));
  if (rule) return rule[1];
  if (typeof sample === "number") return { type: "integer", minimum: Math.min(sample, 1) };
  if (Array.isArray(sample)) return listOf({ type: "object" });
  if (!isJsonObject(sample)) return { type: typeof sample };
  if (Object.keys(sample).length === 0) return { type: "object" };

  const prefix = path && `${path}.`;
  const optional = OPTIONAL_VALUES.flatMap(([parent, keys]) => (parent.test(path) ? Object.entries(keys) : []));
  const children = [...Object.entries(sample), ...optional];
  // Setting a value to null removes its default, which the templates allow only where that default is empty or a collection.
  const required = Object.entries(sample)
    .filter(([key, value]) => value !== "" && typeof value !== "object" && !MAY_BE_ABSENT.includes(key))
    .map(([key]) => key);
  return {
    ...closed(Object.fromEntries(children.map(([key, value]) => [key, schemaAt(prefix + key, value)]))),
    ...(required.length > 0 && !MAY_BE_PARTIAL.includes(path) && { required }),
  };
}
