/** Allocation requests from the page: dry runs and real ones. */
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive } from "#api/agones/gameserver/predicates.ts";
import { unknownMembers } from "#api/agones/schema/structural-schema.ts";
import { typeError } from "#api/agones/schema/type-error.ts";
import { convertSelectors, defaultAllocation } from "#api/allocation/defaults.ts";
import {
  type GameServerAllocation,
  GameServerAllocationSpec,
  type GameServerSelector,
} from "#api/allocation/gameserverallocation.ts";
import { RESPONSE_TIMEOUT_MS } from "#api/allocation/limits.ts";
import { GAMESERVERALLOCATIONS } from "#api/allocation/resources.ts";
import { validateAllocation } from "#api/allocation/validate.ts";
import { isJsonObject, type JsonObject, stringifyJson } from "#api/meta/json.ts";
import { apiVersionOf } from "#api/meta/object.ts";
import { byName } from "#api/meta/object-order.ts";
import { badRequest, invalidObject, statusError } from "#api/meta/status.ts";
import { pathOf } from "#kube/resource.ts";
import { decodeYaml } from "#net/http/body-text.ts";
import type { EligibilityOf } from "#operations/eligibility.ts";
import { roomMatcher } from "#rules/allocation/decide-world.ts";
import { type Clause, eligibilityClauses, selectorClauses, worldClauses } from "#rules/allocation/explain.ts";
import { seatClauses } from "#rules/allocation/hold-seats.ts";
import { isInMatch, worldOf } from "#rules/allocation/match-marks.ts";
import { nameTest, type Peers } from "#rules/allocation/named-match.ts";
import { ALLOCATABLE, type Eligibility } from "#rules/gameserver/eligibility.ts";
import type { Backend } from "./options.ts";
import type { Allocation, DryRun } from "./protocol.ts";
import { toYaml } from "./server-views.ts";
import { addressesOf, refOf } from "./summaries.ts";
import { requireName } from "./view-query.ts";

const MAX_EXAMPLES = 10;
const SPEC_SCHEMA = GameServerAllocationSpec as unknown as JsonObject;
/** The API does not expose the cluster's gates, so every filter is evaluated. */
const GATES = featureGates({ CountsAndLists: true, PlayerAllocationFilter: true });

/**
 * Evaluates the request against the cache. It takes no client on purpose: a cluster that does not support `dryRun`
 * on allocations ignores the parameter and allocates.
 */
export async function dryRun({ caches, curl }: Pick<Backend, "caches" | "curl">, body: JsonObject): Promise<DryRun> {
  const request = parseRequest(body);
  const { namespace } = refOf(request);
  const cache = caches.for(namespace);
  const { servers } = cache;
  if (!servers.informer.synced)
    throw servers.error ?? statusError("ServiceUnavailable", "The game servers are still loading");
  const candidates = servers.in(namespace).toSorted(byName);
  const { spec = {} } = convertSelectors(defaultAllocation(request, GATES));
  const eligibilityOf = cache.eligibility();
  const choices = choicesOf(spec, candidates);
  const chosen = chosenEligibility(spec, choices, candidates, eligibilityOf);
  const eligible = eligibilityClauses(eligibilityOf, chosen);
  return {
    yaml: toYaml(request),
    curl: await curl(stringifyJson(allocatorRequest(request))),
    multiCluster: spec.multiClusterSetting?.enabled === true,
    ...(chosen?.rank === "LastResort" && { lastResort: chosen.reason }),
    selectors: choices.map(({ own, extra }) => explain(own, candidates, [...extra, ...eligible])),
  };
}

export async function allocate({ transport }: Backend, body: JsonObject): Promise<Allocation> {
  const request = parseRequest(body);
  const response = await transport.exchange({
    method: "POST",
    path: pathOf(GAMESERVERALLOCATIONS, refOf(request).namespace),
    body: request as unknown as JsonObject,
    timeoutMs: RESPONSE_TIMEOUT_MS,
  });
  const { status } = GAMESERVERALLOCATIONS.decode(response as JsonObject);
  return { state: status?.state ?? "UnAllocated", name: status?.gameServerName ?? "", addresses: addressesOf(status) };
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

/** One way for a request to get a server. */
interface Choice {
  readonly selector: GameServerSelector;
  readonly own: readonly Clause[];
  /** Shown only if they remove a server. */
  readonly extra: readonly Clause[];
}

/** A request for a running world can only join it. */
function choicesOf(spec: GameServerAllocationSpec, candidates: readonly GameServer[]): Choice[] {
  const { exclusiveKey, selectors = [] } = spec;
  const isHost = (server: GameServer): boolean => worldOf(server) === exclusiveKey;
  if (exclusiveKey && candidates.some(isHost)) {
    const hasRoom = roomMatcher(spec, GATES);
    const own: Clause[] = [
      { clause: `hosts the world ${exclusiveKey}`, matches: isHost },
      { clause: "takes the request's players", matches: (server) => isInMatch(server) && hasRoom(server) },
    ];
    return [{ selector: {}, own, extra: [] }];
  }
  return selectors.map((selector) => ({
    selector,
    own: selectorClauses(selector, GATES),
    extra: [...worldClauses(selector), ...seatClauses(spec)],
  }));
}

/** The eligibility of the server that the request would get, leaving aside a canary's weight. */
function chosenEligibility(
  spec: GameServerAllocationSpec,
  choices: readonly Choice[],
  candidates: readonly GameServer[],
  eligibilityOf: EligibilityOf,
): Eligibility | undefined {
  const running = candidates.filter((server) => isActive(server) && eligibilityOf(server).rank !== "Never");
  const peers: Peers = {
    isShared: (key, value) => running.filter(({ metadata }) => metadata.labels?.[key] === value).length > 1,
    idle: () => running.filter(({ status }) => status?.state === "Ready"),
  };
  const found = new Set<Eligibility>();
  for (const { selector, own, extra } of choices) {
    const matching = [...own, ...extra].reduce((left, { matches }) => left.filter(matches), running);
    const ranks = new Set(matching.map(eligibilityOf));
    const best = ALLOCATABLE.find((each) => ranks.has(each));
    if (!best) continue;
    if (best.rank === "Normal" || nameTest(selector, spec)(peers)) return best;
    found.add(best);
  }
  return ALLOCATABLE.find((each) => found.has(each));
}

function explain(
  own: readonly Clause[],
  candidates: readonly GameServer[],
  extra: readonly Clause[],
): DryRun["selectors"][number] {
  const examples = (servers: readonly GameServer[]): string[] =>
    servers.slice(0, MAX_EXAMPLES).map((server) => refOf(server).name);
  let remaining = candidates;
  const clauses = [...own, ...extra].flatMap((each) => {
    const { clause, matches } = each;
    const { kept = [], removed = [] } = Object.groupBy(remaining, (server) => (matches(server) ? "kept" : "removed"));
    remaining = kept;
    return extra.includes(each) && removed.length === 0
      ? []
      : { clause, removed: removed.length, examples: examples(removed) };
  });
  return { candidates: candidates.length, clauses, matched: remaining.length, examples: examples(remaining) };
}

/** Unknown fields are errors, because a misspelled selector would match every server. */
function parseRequest(body: JsonObject): GameServerAllocation {
  const { group, kind } = GAMESERVERALLOCATIONS;
  const namespace = requireName("namespace", body.namespace);
  const manifest = typeof body.manifest === "string" ? decodeYaml(Buffer.from(body.manifest)) : undefined;
  if (!isJsonObject(manifest) || (manifest.kind ?? kind) !== kind || !isJsonObject(manifest.spec))
    throw badRequest(`The request must be a ${kind} with a spec`);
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
  const request = GAMESERVERALLOCATIONS.decode({
    apiVersion: apiVersionOf(GAMESERVERALLOCATIONS),
    kind,
    metadata: { namespace },
    spec,
  });
  const errors = validateAllocation(defaultAllocation(request, GATES), GATES);
  if (errors.length > 0) throw invalidObject(group, kind, "request", errors);
  return request;
}
