/** What is wrong with a cluster. `status` prints it, `why` picks out one fleet, and the dashboard renders it. */
import { isFailedMatch } from "#api/endings/end-reason.ts";
import { objectKey } from "#api/meta/object.ts";
import { isCheckName } from "#api/stadion/check.ts";
import { undoObstacle } from "#operations/undo-problems.ts";
import type { AllocationStatus, Cause } from "#rules/allocation/allocation-status.ts";
import { RECENT_MS } from "#rules/allocation/recent-requests.ts";
import { type AllocationSnapshot, decideAllocationStatus } from "./allocations/decide-allocation-status.ts";
import type { Requests } from "./allocations/decide-requests.ts";
import { withStoreFailure } from "./allocations/decide-store-failure.ts";
import { type ListedObjects, snapshotOf } from "./allocations/snapshot.ts";
import type { Checks } from "./checks.ts";
import { FIXED_PORT } from "./host/fixed-port.ts";
import { type Evidence, findProblems, recentFailures } from "./problems/find-problems.ts";
import { fleetKeyOf, type Problem, type Unchecked } from "./problems/problem.ts";
import { retiredTest } from "./problems/retired-builds.ts";
import type { Source } from "./source.ts";

export interface Diagnosis {
  readonly snapshot: AllocationSnapshot;
  readonly allocations: AllocationStatus;
  readonly problems: readonly Problem[];
  /** What could not be checked. While this has entries, the lack of a problem proves nothing. */
  readonly unchecked: readonly Unchecked[];
  /** 3 for a fleet that has a cause, 2 for an error, 1 for a warning or a match that has just failed, and otherwise 0. Retired builds do not count. */
  readonly urgencyOf: (fleetKey: string) => number;
}

export interface DiagnoseOptions
  extends Pick<Evidence, "commandPrefix" | "now">,
    Pick<AllocationSnapshot, "refusedUndos"> {
  readonly isLocal: boolean;
  /** Chooses or changes the requests that count. */
  readonly requests?: (all: readonly Requests[] | undefined) => readonly Requests[] | undefined;
  /** Takes the place of the records, for a caller that has seen more servers end. */
  readonly endings?: Evidence["endings"];
}

export function diagnose(objects: ListedObjects, checks: Checks, options: DiagnoseOptions): Diagnosis {
  const { isLocal, commandPrefix, now, refusedUndos, requests = (all) => all } = options;
  const { lostTrust, storeFailure, hostProblems = [], fixedPorts, inPlace } = checks;
  const whole = snapshotOf(objects, isLocal, now);
  const snapshot = { ...whole, lostTrust, refusedUndos, requests: requests(whole.requests) };
  const status = withStoreFailure(decideAllocationStatus(snapshot), storeFailure);
  const allocations = { ...status, causes: status.causes.map((cause) => withFixedPort(cause, fixedPorts)) };
  const causes = new Map(allocations.fleets.map(({ namespace, name, cause }) => [`${namespace}/${name}`, cause]));
  const recorded = (objects.records ?? []).map(({ metadata: { namespace = "" }, spec }) => ({
    namespace,
    ending: spec,
  }));
  const endings = (options.endings ?? recorded)
    .filter(({ ending }) => !isCheckName(ending.gameServerName))
    .sort((a, b) => Date.parse(b.ending.endedAt) - Date.parse(a.ending.endedAt));
  const hasCalls = objects.demands !== undefined;
  const { podOf } = objects;
  const problems = findProblems({
    ...snapshot,
    podOf,
    endings,
    hostProblems,
    inPlace,
    causes,
    hasCalls,
    commandPrefix,
  });

  const urgency = new Map<string, number>();
  const raise = (key: string, level: number) => urgency.set(key, Math.max(level, urgency.get(key) ?? 0));
  const recent = endings.filter(({ ending }) => now - Date.parse(ending.endedAt) < RECENT_MS);
  const retired = new Set(recent.filter(retiredTest(objects)).map(({ ending }) => ending.gameServerUID));
  const counted = recent.filter(({ ending }) => !retired.has(ending.gameServerUID));
  for (const { namespace, ending } of counted)
    if (isFailedMatch(ending)) raise(fleetKeyOf({ namespace, fleet: ending.fleetName }), 1);
  // A problem of a retired build may stand for similar ones of the current build.
  for (const problem of [...problems, ...recentFailures({ endings: counted, now })])
    if (!retired.has(problem.uid ?? "")) raise(fleetKeyOf(problem), problem.severity === "error" ? 2 : 1);
  for (const [key, cause] of causes) if (cause) raise(key, 3);
  const unchecked = [...objects.unchecked, ...checks.unchecked];
  return { snapshot, allocations, problems, unchecked, urgencyOf: (key) => urgency.get(key) ?? 0 };
}

/** As `diagnose`, but suggests no undo that would be refused. Only a fleet with that suggestion costs requests. */
export async function diagnoseCheckingUndos(
  source: Source,
  objects: ListedObjects,
  checks: Checks,
  options: Pick<DiagnoseOptions, "now" | "requests">,
): Promise<Diagnosis> {
  const found = diagnose(objects, checks, { ...source, ...options });
  const undos = found.allocations.causes.filter(({ suggestsUndo }) => suggestsUndo);
  const suggested = new Set(undos.flatMap(({ fleets }) => fleets));
  const refusedUndos = new Set<string>();
  for (const fleet of objects.fleets)
    if (suggested.has(objectKey(fleet)) && (await undoObstacle(source, fleet))) refusedUndos.add(objectKey(fleet));
  return refusedUndos.size > 0 ? diagnose(objects, checks, { ...source, ...options, refusedUndos }) : found;
}

function withFixedPort(cause: Cause, fixedPorts: Checks["fixedPorts"]): Cause {
  const advice = cause.reason === "BrokenBuild" && fixedPorts?.get(cause.fleets[0] ?? "");
  return advice ? { ...cause, title: FIXED_PORT, advice, command: undefined, suggestsUndo: undefined } : cause;
}
