/** The methods of `LocalCluster`, as the host process runs them. */

import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { ErrorInfo } from "#api/allocation/error-info.ts";
import { INCLUDE_REASON } from "#api/allocation/error-info.ts";
import type { SelectorExplanation } from "#api/allocation/gameserverallocation.ts";
import { RESPONSE_TIMEOUT_MS } from "#api/allocation/limits.ts";
import { type ClusterExplanation, describeCluster } from "#api/allocation/placement.ts";
import { FIRST_REQUEST, GAMESERVERALLOCATIONS, type MatchCallName } from "#api/allocation/resources.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import { pathOf } from "#kube/resource.ts";
import type { Connection } from "#local/connection.ts";
import { errorInfoIn, failureOf, reasonLines } from "#operations/allocation-failure.ts";
import { ApplyBatch } from "#operations/apply-batch.ts";
import { clusterLinesOf, inRegion, isEmptyElsewhere } from "#operations/clusters.ts";
import { DeletionWait } from "#operations/deletion-wait.ts";
import { StadionError } from "#operations/errors.ts";
import { waitForFleet as waitForServers } from "#operations/fleet-wait/wait-for-fleet.ts";
import { checkManifests, parseManifests } from "#operations/manifests.ts";
import { callMatches as sendMatchCall } from "#operations/match-calls.ts";
import { withMatchId } from "#operations/match-id.ts";
import { PlannedApply } from "#operations/planned-apply.ts";
import { type Seats, withSeats } from "#operations/seats.ts";
import { createToken as storeToken } from "#operations/tokens.ts";
import { explanationLines } from "#rules/allocation/explain.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { readFleetTarget } from "./fleet-target.ts";
import type { ListMatchesOptions, MatchOptions } from "./match-types.ts";
import {
  ARRAY,
  BOOLEAN,
  COUNT,
  check,
  checkOptions,
  MATCH_NAME,
  MILLISECONDS,
  NAME,
  NAMES,
  OBJECT,
  POSITIVE,
  SECONDS,
} from "./parameters.ts";
import type { HostRequest } from "./protocol.ts";
import type { AllocateOptions, TokenOptions, WaitForFleetOptions } from "./types.ts";

type Params = HostRequest["params"];

export async function apply(connection: Connection, { manifests }: Params): Promise<JsonObject> {
  if (typeof manifests === "string" && /^\S+\.(ya?ml|json)$/.test(manifests))
    throw new StadionError("Usage", `manifests must be a file's content, not its path: ${manifests}`);
  const objects =
    typeof manifests === "string"
      ? await parseManifests("the YAML text", manifests)
      : await checkManifests("manifests", manifests ?? []);
  if (objects.length === 0) throw new StadionError("Usage", "manifests must contain at least one object, got none");
  const warnings: string[] = [];
  const warned = (warning: string): void => void warnings.push(warning);
  const deletions = new DeletionWait();
  const batch = new ApplyBatch(connection.transport, objects, "default", { warned, deletions });
  const plan = new PlannedApply(connection, objects, { namespace: "default", warned, deletions });
  for (const object of plan.manifests) await plan.next(() => batch.apply(object));
  return { warnings };
}

export function createToken({ client }: Connection, { name, options }: Params): Promise<string> {
  check("name", name, NAME);
  const {
    namespaces = ["default"],
    expiresInSeconds,
    permissions,
  } = checkOptions<TokenOptions>(options, {
    namespaces: ARRAY,
    permissions: ARRAY,
    expiresInSeconds: COUNT,
  });
  const expiresAt = expiresInSeconds === undefined ? undefined : clock.now() + expiresInSeconds * 1000;
  return storeToken(client, String(name), namespaces, expiresAt, permissions);
}

export async function waitForFleet(
  connection: Connection,
  { name, options }: Params,
  signal: AbortSignal,
): Promise<void> {
  check("name", name, NAME);
  const {
    namespace = "default",
    timeoutMs = 60_000,
    failFast = true,
  } = checkOptions<WaitForFleetOptions>(options, {
    namespace: NAME,
    timeoutMs: MILLISECONDS,
    failFast: BOOLEAN,
  });
  const progress: string[] = [];
  const record = (line: string): void => void progress.push(line);
  const terminal = { out: record, err: record };
  const fleet = String(name);
  const readTarget = () => readFleetTarget(connection.client, namespace, fleet);
  try {
    await waitForServers({ ...connection, fleet, namespace, readTarget, timeoutMs, failFast, terminal, clock, signal });
  } catch (error) {
    if (!(error instanceof StadionError)) throw error;
    throw new StadionError(error.code, [error.message, ...progress.slice(-10)].join("\n"));
  }
}

export async function allocate(
  { transport }: Connection,
  { options }: Params,
  signal: AbortSignal,
): Promise<JsonObject> {
  const rules = {
    fleet: NAME,
    namespace: NAME,
    spec: OBJECT,
    matchId: NAME,
    idempotencyKey: NAME,
    waitSeconds: SECONDS,
    claimTimeoutSeconds: SECONDS,
    loadSeconds: SECONDS,
    parameters: OBJECT,
    confirm: BOOLEAN,
    world: NAME,
    region: NAME,
    excludeServers: ARRAY,
    seats: OBJECT,
    backfill: BOOLEAN,
    latencies: ARRAY,
    maxLatencyMs: COUNT,
  };
  const {
    fleet,
    namespace = "default",
    spec: base = {},
    matchId,
    world,
    region,
    seats,
    backfill,
    latencies,
    maxLatencyMs,
    ...fields
  } = checkOptions<AllocateOptions>(options, rules);
  if (backfill && !seats) throw new StadionError("Usage", "options.backfill needs options.seats");
  const named = { ...base, ...fields, ...(world && { exclusiveKey: world }) } as JsonObject;
  const given = matchId ? withMatchId(named, { namespace, fleet, matchId }) : named;
  const spec: Record<string, JsonValue | undefined> = seats ? withSeats(given, checkSeats(seats), backfill) : given;
  if (region)
    spec.multiClusterSetting = inRegion(spec.multiClusterSetting as JsonObject | undefined, region) as JsonObject;
  if (latencies || maxLatencyMs !== undefined)
    spec.multiClusterSetting = {
      ...(spec.multiClusterSetting as JsonObject | undefined),
      ...(latencies && { enabled: true, latencies: latencies as unknown as JsonValue }),
      ...(maxLatencyMs !== undefined && { maxLatencyMs }),
    };
  const notAllocated = (
    state: JsonValue | undefined,
    info: ErrorInfo | undefined,
    lines: readonly string[],
  ): StadionError => {
    const servers = fleet === undefined ? "no server" : `no server of fleet ${fleet}`;
    const message = `${state}: ${servers} could be allocated in namespace ${namespace}`;
    return new StadionError("NotAllocated", [message, ...reasonLines(info), ...lines].join("\n"), failureOf(info));
  };
  const sending = transport.exchange({
    method: "POST",
    path: pathOf(GAMESERVERALLOCATIONS, namespace),
    // A misspelled selector would otherwise match any server.
    query: { fieldValidation: "Strict", [INCLUDE_REASON]: "true" },
    headers: FIRST_REQUEST,
    timeoutMs: RESPONSE_TIMEOUT_MS,
    signal,
    body: {
      apiVersion: "allocation.agones.dev/v1",
      kind: "GameServerAllocation",
      metadata: { namespace },
      spec: fleet === undefined ? spec : restrictToFleet(spec, fleet),
    },
  });
  const response = await sending.catch((error: unknown) => {
    throw isEmptyElsewhere(error) ? notAllocated("UnAllocated", errorInfoIn(error), clusterLinesOf(error)) : error;
  });
  const { status } = response as { readonly status: JsonObject };
  if (status.state === "Allocated") return { ports: [], namespace, ...status };
  throw notAllocated(status.state, status.errorInfo as ErrorInfo | undefined, [
    ...((status.clusters ?? []) as readonly ClusterExplanation[]).map(describeCluster),
    ...explanationLines((status.explanation ?? []) as readonly SelectorExplanation[]),
  ]);
}

export function callMatches(
  { transport }: Connection,
  { call, options, pageToken }: Params,
  signal: AbortSignal,
): Promise<JsonObject> {
  // `endedMatches` builds this request itself.
  if (call === "checkMatches") return sendMatchCall(transport, call, options as JsonObject, signal);
  const scope = { namespace: NAME, fleet: NAME, region: NAME };
  const request =
    call === "listMatches"
      ? {
          ...checkOptions<ListMatchesOptions>(options, {
            ...scope,
            labels: OBJECT,
            freeSeats: COUNT,
            list: NAME,
            includeValues: BOOLEAN,
          }),
          pageToken,
        }
      : checkOptions<MatchOptions>(options, MATCH_NAME);
  return sendMatchCall(transport, call as MatchCallName, request, signal);
}

function checkSeats(seats: Seats): Seats {
  check("options.seats.players", seats.players, NAMES);
  return checkOptions<Seats>(seats, { players: NAMES, list: NAME, holdSeconds: POSITIVE }, "options.seats");
}

/** Malformed selectors are left unchanged, for the API to reject. */
function restrictToFleet(spec: JsonObject, fleet: string): JsonObject {
  const restrict = (selector: JsonValue): JsonValue => {
    if (Array.isArray(selector)) return selector.map(restrict);
    if (!isJsonObject(selector)) return selector;
    const labels = selector.matchLabels ?? {};
    return isJsonObject(labels) ? { ...selector, matchLabels: { ...labels, [FLEET_LABEL]: fleet } } : selector;
  };
  // The API falls back to `preferred` and `required` when there are no selectors.
  return {
    ...spec,
    selectors: restrict(spec.selectors ?? []),
    preferred: restrict(spec.preferred ?? []),
    required: restrict(spec.required ?? {}),
  };
}
