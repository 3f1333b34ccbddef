/** Allocation requests from the page: dry runs and real ones. */
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { unknownMembers } from "#api/agones/schema/structural-schema.ts";
import { typeError } from "#api/agones/schema/type-error.ts";
import { convertSelectors, defaultAllocation } from "#api/allocation/defaults.ts";
import { type GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { RESPONSE_TIMEOUT_MS } from "#api/allocation/limits.ts";
import { GAMESERVERALLOCATIONS } from "#api/allocation/resources.ts";
import { validateAllocation } from "#api/allocation/validate.ts";
import { MAX_OBJECT_VALUES } from "#api/meta/input-limits.ts";
import { isJsonObject, type JsonObject, stringifyJson } from "#api/meta/json.ts";
import { apiVersionOf } from "#api/meta/object.ts";
import { byName } from "#api/meta/object-order.ts";
import { badRequest, invalidObject, statusError } from "#api/meta/status.ts";
import { causeOfRefused, ONLY_JOINS, withRefused } from "#diagnosis/allocations/refused-request.ts";
import { diagnosisOf } from "#diagnosis/watch/diagnose-watch.ts";
import { pathOf } from "#kube/resource.ts";
import { decoding } from "#net/http/body-text.ts";
import { withPlainMessage } from "#operations/allocation-failure.ts";
import { hasParameters } from "#rules/allocation/parameters.ts";
import { targetOf } from "#rules/allocation/recent-requests.ts";
import { withMatchId } from "#rules/allocation/request-match-id.ts";
import { yamlDocuments } from "#runtime/yaml/documents.ts";
import type { Allocation, DryRun } from "./allocation-protocol.ts";
import { MATCH_HAS_ENDED, previewKey } from "./key-preview.ts";
import type { Backend, DashboardOptions } from "./options.ts";
import { explainSelection, type Selection } from "./selection.ts";
import { toYaml } from "./server-page.ts";
import { addressesOf, refOf, shorten } from "./summaries.ts";
import { requireName } from "./view-query.ts";

const MAX_EXAMPLES = 10;
const SPEC_SCHEMA = GameServerAllocationSpec as unknown as JsonObject;
/** The API does not expose the cluster's gates, so every filter is evaluated. */
const GATES = featureGates({ CountsAndLists: true, PlayerAllocationFilter: true });

/**
 * Evaluates the request's selectors against the cache, because a cluster that does not support `dryRun` on allocations
 * ignores the parameter and allocates.
 */
export async function dryRun(backend: Backend & DashboardOptions, body: JsonObject): Promise<DryRun> {
  const { caches, curl, transport } = backend;
  const request = parseRequest(body);
  const { namespace } = refOf(request);
  const cache = caches.for(namespace);
  const { servers } = cache;
  if (!servers.informer.synced)
    throw servers.error ?? statusError("ServiceUnavailable", "The game servers are still loading");
  const candidates = servers.in(namespace).toSorted(byName);
  const { spec = {} } = withMatchId(convertSelectors(defaultAllocation(request, GATES)));
  const { unknown, ...ofKey } = spec.idempotencyKey || hasParameters(spec) ? await previewKey(transport, request) : {};
  const { selectors, used, eligibility, refusal }: Selection =
    ofKey.runningOn || ofKey.refusal
      ? { selectors: [] }
      : explainSelection(spec, candidates, GATES, cache.eligibility());
  const examples = (some: readonly GameServer[]): string[] =>
    some.slice(0, MAX_EXAMPLES).map((server) => refOf(server).name);
  // The diagnosis does not see the parameters, so it would blame the fleet for wrong ones.
  const isExplained =
    used !== undefined || refusal || ofKey.runningOn || ofKey.refusal || (unknown && hasParameters(spec));
  return {
    yaml: toYaml(request),
    curl: await curl(stringifyJson(allocatorRequest(request))),
    multiCluster: spec.multiClusterSetting?.enabled === true,
    used,
    refusal,
    ...ofKey,
    unknown: spec.idempotencyKey ? unknown : undefined,
    cause: isExplained ? undefined : causeOf(backend, namespace, request.spec ?? {}),
    ...(eligibility?.rank === "LastResort" && { lastResort: eligibility.reason }),
    selectors: selectors.map(({ clauses, matched }) => ({
      candidates: candidates.length,
      clauses: clauses.map(({ clause, removed }) => ({ clause, removed: removed.length, examples: examples(removed) })),
      matched: matched.length,
      examples: examples(matched),
    })),
  };
}

/** What `stadion allocate` would name. */
function causeOf(backend: Backend, namespace: string, spec: GameServerAllocationSpec): DryRun["cause"] {
  if (targetOf(spec).selectors.length === 0) return { message: ONLY_JOINS, advice: "" };
  const { caches, clock, commandPrefix, isLocal = false } = backend;
  const now = clock.now();
  const requests = withRefused({ namespace, outcome: "NoServer", now }, spec);
  const context = { cache: caches.for(namespace), query: { namespace }, now, isLocal, commandPrefix, requests };
  const cause = causeOfRefused(diagnosisOf(context, []).allocations);
  return cause && { message: shorten(cause.message), advice: cause.advice, command: cause.command };
}

export async function allocate({ transport }: Backend, body: JsonObject): Promise<Allocation> {
  const request = parseRequest(body);
  const response = await transport
    .exchange({
      method: "POST",
      path: pathOf(GAMESERVERALLOCATIONS, refOf(request).namespace),
      body: request as unknown as JsonObject,
      timeoutMs: RESPONSE_TIMEOUT_MS,
    })
    .catch((error: unknown) => Promise.reject(withPlainMessage(error)));
  const { status } = GAMESERVERALLOCATIONS.decode(response as JsonObject);
  if (status?.ended) return { state: "UnAllocated", name: "", addresses: [], refusal: MATCH_HAS_ENDED };
  return {
    replayed: status?.replayed,
    refusal: status?.errorInfo?.metadata?.message,
    state: status?.state ?? "UnAllocated",
    name: status?.gameServerName ?? "",
    addresses: addressesOf(status),
  };
}

/** The request as the allocator's REST API spells it. */
function allocatorRequest(request: GameServerAllocation): object {
  const { selectors = [], required: _, preferred: __, ...rest } = convertSelectors(request).spec ?? {};
  const gameServerSelectors = selectors.map(({ gameServerState, ...selector }) => ({
    ...selector,
    ...(gameServerState && { gameServerState: gameServerState.toUpperCase() }),
  }));
  return { namespace: request.metadata.namespace, gameServerSelectors, ...rest };
}

/** Unknown fields are errors, because a misspelled selector would match every server. */
function parseRequest(body: JsonObject): GameServerAllocation {
  const { group, kind } = GAMESERVERALLOCATIONS;
  const namespace = requireName("namespace", body.namespace);
  const apiVersion = apiVersionOf(GAMESERVERALLOCATIONS);
  const text = typeof body.manifest === "string" ? body.manifest : "";
  const [manifest, ...others] = decoding("YAML", () =>
    [...yamlDocuments(text, { version: "1.2", maxValues: MAX_OBJECT_VALUES })].filter((document) => document !== null),
  );
  if (others.length > 0) throw badRequest(`The request must be one YAML document, found ${others.length + 1}`);
  if (!isJsonObject(manifest) || (manifest.kind ?? kind) !== kind || !isJsonObject(manifest.spec))
    throw badRequest(`The request must be a ${kind} with a spec`);
  if ((manifest.apiVersion ?? apiVersion) !== apiVersion)
    throw badRequest(`apiVersion must be ${apiVersion}, found ${stringifyJson(manifest.apiVersion)}`);
  const { spec, metadata } = manifest;
  if (isJsonObject(metadata) && (metadata.namespace ?? namespace) !== namespace)
    throw badRequest(
      `metadata.namespace must be the selected namespace "${namespace}", found ${stringifyJson(metadata.namespace)}`,
    );
  const [unknown] = [
    ...Object.keys(manifest).filter((name) => !["apiVersion", "kind", "metadata", "spec", "status"].includes(name)),
    ...unknownMembers(SPEC_SCHEMA, spec, "spec"),
  ];
  const malformed = unknown ? `Unknown field "${unknown}"` : typeError(SPEC_SCHEMA, spec, "spec");
  if (malformed) throw badRequest(malformed);
  const request = GAMESERVERALLOCATIONS.decode({ apiVersion, kind, metadata: { namespace }, spec });
  const errors = validateAllocation(defaultAllocation(request, GATES), GATES);
  if (errors.length > 0) throw withPlainMessage(invalidObject(group, kind, "", errors));
  return request;
}
