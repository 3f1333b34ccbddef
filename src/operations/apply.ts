import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { MAX_REQUEST_BYTES, RESPONSE_TIMEOUT_MS } from "#api/allocation/limits.ts";
import { deepEqual, semanticEqual } from "#api/meta/equality.ts";
import { isJsonObject, type JsonObject, type JsonValue, memberOf, parseJson, stringifyJson } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { isAlreadyExists, statusError, unlessNotFound } from "#api/meta/status.ts";
import { pathOf } from "#kube/resource.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { CHANGE_CAUSE_ANNOTATION, causeAnnotations } from "#rules/fleet/rollout.ts";
import { DeletionWait } from "./deletion-wait.ts";
import { type AnyResource, Resources } from "./resources.ts";

/** The same annotation as kubectl uses, so that both tools can manage one object. */
export const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

export const MAX_CAUSE_LENGTH = 200;

export interface Applied {
  readonly object: JsonObject;
  /** The object as it was, unless it is new. */
  readonly before?: JsonObject;
  readonly outcome: "created" | "configured" | "unchanged";
  readonly resource: AnyResource;
  /** The template of an existing Fleet changed, which starts a rollout. */
  readonly replacesServers?: boolean;
  /** The `spec.replicas` of an existing Fleet changed. */
  readonly resized?: { readonly from: number; readonly to: number };
}

export interface ApplyOptions {
  /** Validates the request without changing anything. */
  readonly dryRun?: boolean;
  /** Fails if the object already exists. */
  readonly onlyNew?: boolean;
  /** A Fleet keeps its stored `spec.replicas` if the manifest has none. */
  readonly keepsSize?: boolean;
  /** Called for each warning from the server. */
  readonly warned?: (warning: string) => void;
  /** Recorded on a Fleet whose template is new or changes, unless the manifest states a cause itself. */
  readonly changeCause?: string;
  /** Written with any change. A later manifest does not remove them. */
  readonly annotations?: Readonly<Record<string, string>>;
  /** Default: a silent wait of its own. */
  readonly deletions?: DeletionWait;
  /** Cancels a GameServerAllocation, which may be waiting for a server. */
  readonly signal?: AbortSignal;
}

/**
 * Creates or patches the object. Fields dropped since the last apply are removed, and fields set by other clients are
 * preserved. Unknown fields are rejected. An object that is being deleted is created once it is gone.
 */
export async function applyManifest(
  transport: Transport,
  manifest: KubeObject,
  defaultNamespace: string,
  resources = new Resources(transport),
  options: ApplyOptions = {},
): Promise<Applied> {
  const { dryRun = false, onlyNew = false, keepsSize = false, warned, changeCause, signal } = options;
  const { deletions = new DeletionWait({ signal }) } = options;
  const resource = await resources.of(manifest);
  const namespace = resource.namespaced ? (manifest.metadata.namespace ?? defaultNamespace) : undefined;
  const { annotations, ...metadata } = manifest.metadata;
  const { [LAST_APPLIED]: _, ...ownAnnotations } = annotations ?? {};
  const stated = {
    ...manifest,
    metadata: { ...metadata, annotations: ownAnnotations, ...(namespace && { namespace }) },
  };
  const wanted = {
    ...stated,
    metadata: { ...stated.metadata, annotations: { ...ownAnnotations, [LAST_APPLIED]: `${stringifyJson(stated)}\n` } },
  } as unknown as JsonObject;
  // A server may close the connection instead of reading a larger body, which would leave the outcome unknown.
  if (Buffer.byteLength(stringifyJson(wanted)) > MAX_REQUEST_BYTES)
    throw statusError(
      "RequestEntityTooLarge",
      `the manifest, with its copy in the annotation ${LAST_APPLIED}, is larger than the limit of ${MAX_REQUEST_BYTES} bytes`,
    );
  const query = { fieldManager: "stadion", fieldValidation: "Strict", ...(dryRun && { dryRun: "All" }) };
  const onResponse = (_code: number, warnings: readonly string[]) => {
    for (const warning of warnings) warned?.(warning);
  };
  const name = manifest.metadata.name;
  const isFleet = resource.group === FLEETS.group && resource.kind === FLEETS.kind;
  const cause = isFleet && ownAnnotations[CHANGE_CAUSE_ANNOTATION] === undefined ? changeCause : undefined;
  const create = async (): Promise<Applied> => {
    const created = await transport.exchange({
      method: "POST",
      path: pathOf(resource, namespace),
      query,
      body: withChangeCause(annotated(wanted, options.annotations), cause),
      ...(manifest.kind === "GameServerAllocation" && { timeoutMs: RESPONSE_TIMEOUT_MS, signal }),
      onResponse,
    });
    return { object: created as JsonObject, outcome: "created", resource };
  };
  if (name === undefined || onlyNew) return create();

  const path = pathOf(resource, namespace, name);
  const read = () => unlessNotFound(transport.exchange({ method: "GET", path }) as Promise<unknown>);
  const stored = (await deletions.read(read as () => Promise<KubeObject | undefined>)) as JsonObject | undefined;
  if (!stored) return create();
  const changes = threeWayPatch(lastApplied(stored), wanted, stored);
  const patch = keepsSize ? withoutSizeReset(changes) : changes;
  if (Object.keys(patch).length === 0) return { object: stored, before: stored, outcome: "unchanged", resource };
  const request = { method: "PATCH", path, query, body: patch, contentType: "application/merge-patch+json" } as const;
  // Defaults make an unchanged template differ from the stored one, so only the server can tell whether it changes.
  const preview =
    cause !== undefined && templateOf(patch) !== undefined
      ? await transport.exchange({ ...request, query: { ...query, dryRun: "All" } })
      : stored;
  const body =
    cause === undefined || semanticEqual(templateOf(preview), templateOf(stored))
      ? patch
      : annotated(patch, causeAnnotations(shortCause(cause), (preview as unknown as Fleet).spec.template));
  const changed = await transport.exchange({ ...request, body: annotated(body, options.annotations), onResponse });
  // The deletion began after the read.
  if ((changed as unknown as KubeObject).metadata.deletionTimestamp)
    return applyManifest(transport, manifest, defaultNamespace, resources, { ...options, deletions });
  const versionOf = (object: JsonObject) => (object.metadata as JsonObject | undefined)?.resourceVersion;
  const object = changed as JsonObject;
  // A dry run never changes the resource version.
  const isSame = dryRun ? deepEqual(contentOf(object), contentOf(stored)) : versionOf(object) === versionOf(stored);
  const replacesServers = isFleet && !semanticEqual(templateOf(object), templateOf(stored));
  const [from, to] = [sizeOf(stored), sizeOf(object)];
  const resized = isFleet && from !== to && { resized: { from, to } };
  const outcome = isSame ? "unchanged" : "configured";
  return { object, before: stored, outcome, resource, replacesServers, ...resized };
}

const sizeOf = (fleet: JsonObject): number => (fleet as { spec?: { replicas?: number } }).spec?.replicas ?? 0;

function withoutSizeReset(patch: JsonObject): JsonObject {
  if (!isJsonObject(patch.spec) || patch.spec.replicas !== null) return patch;
  const { replicas: _, ...spec } = patch.spec;
  return { ...patch, spec };
}

/** Omits what a controller's write between two reads would change. */
function contentOf({ status: _status, metadata, ...rest }: JsonObject): JsonObject {
  const { resourceVersion: _version, managedFields: _managers, ...own } = metadata as JsonObject;
  return { ...rest, metadata: own };
}

const templateOf = (fleet: JsonValue): unknown => (fleet as { spec?: { template?: unknown } | null }).spec?.template;

function withChangeCause(object: JsonObject, cause: string | undefined): JsonObject {
  return cause === undefined ? object : annotated(object, { [CHANGE_CAUSE_ANNOTATION]: shortCause(cause) });
}

export const shortCause = (cause: string): string =>
  cause.length > MAX_CAUSE_LENGTH ? `${cause.slice(0, MAX_CAUSE_LENGTH - 1).toWellFormed()}…` : cause;

function annotated(object: JsonObject, added: ApplyOptions["annotations"]): JsonObject {
  if (!added) return object;
  const metadata = object.metadata as { annotations?: JsonObject } | undefined;
  return { ...object, metadata: { ...metadata, annotations: { ...metadata?.annotations, ...added } } };
}

/** Creates the objects that do not exist yet, and leaves the others unchanged. */
export async function createMissing(transport: Transport, manifests: readonly KubeObject[]): Promise<void> {
  const resources = new Resources(transport);
  for (const manifest of manifests)
    await applyManifest(transport, manifest, "default", resources, { onlyNew: true }).catch((error: unknown) => {
      if (!isAlreadyExists(error)) throw error;
    });
}

/** The last applied configuration. Empty if the annotation is missing or invalid. */
export function lastApplied(stored: JsonObject): JsonObject {
  const text = (stored.metadata as { annotations?: Record<string, string> } | undefined)?.annotations?.[LAST_APPLIED];
  try {
    const value = parseJson(text ?? "{}");
    return isJsonObject(value) ? value : {};
  } catch {
    return {};
  }
}

/** The merge patch (RFC 7386) from `stored` to `wanted`. It removes only fields that were in `last`. */
export function threeWayPatch(last: JsonObject, wanted: JsonObject, stored: JsonObject): JsonObject {
  const patch: [string, JsonValue][] = [];
  for (const [name, value] of Object.entries(wanted)) {
    if (value === undefined) continue;
    const [before, now] = [memberOf(last, name), memberOf(stored, name)];
    if (isJsonObject(value) && isJsonObject(now)) {
      const inner = threeWayPatch(isJsonObject(before) ? before : {}, value, now);
      if (Object.keys(inner).length > 0) patch.push([name, inner]);
    } else if (!deepEqual(value, now)) patch.push([name, value]);
  }
  for (const name of Object.keys(last)) {
    if (memberOf(wanted, name) === undefined && memberOf(stored, name) !== undefined) patch.push([name, null]);
  }
  return Object.fromEntries(patch);
}
