/** What must hold once the failures and the load have stopped. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { Pod } from "#api/core/pod.ts";
import { type Allocation, INITIAL_SCORE, type ServerRecord } from "./records.ts";
import { countOf, fleetOf, isEnding, isInUse, isLabelled, stateOf } from "./server-oracle.ts";
import type { Simulation } from "./simulation.ts";

/** Longer than a wait, a request timeout and the grace period of claims after an outage. */
const DRAIN_MS = 100_000;
/** Longer than a set's longest pause after failed starts. */
const RECOVERY_MS = 900_000;

export async function checkRecovery(simulation: Simulation): Promise<void> {
  const { timeline, network, records, callers } = simulation;
  network.conditions.failureRates = {};
  simulation.gamesInterfere = false;
  await timeline.sleep(DRAIN_MS);
  for (const { id } of callers.unfinished) records.violation("every call finishes", id);
  await simulation.expectWithin(RECOVERY_MS, "invariant 6: controllers recover from the current state", () =>
    missingFromFleets(simulation),
  );
  for (const server of records.servers.values()) {
    if (isEnding(server.stored)) continue;
    checkAcknowledgedCalls(simulation, server);
    if (server.allocation) checkAllocation(simulation, server.allocation);
  }
}

export function missingFromFleets(simulation: Simulation): string | undefined {
  const servers = [...simulation.records.servers.values()].flatMap(({ stored }) => stored ?? []);
  const unsettled = servers.find((server) => !["Ready", "Allocated"].includes(stateOf(server) ?? ""));
  if (unsettled) {
    const { history, name } = simulation.records.server(unsettled.metadata.name ?? "");
    return [`${name} is still ${stateOf(unsettled)}`, ...history.slice(-15)].join("\n    ");
  }
  const pods = simulation.stored<Pod>("/pods");
  if (pods.length !== servers.length) return `${servers.length} servers have ${pods.length} Pods`;
  for (const { metadata, spec, status } of simulation.stored<Fleet>("agones.dev/fleets")) {
    const own = servers.filter((server) => fleetOf(server) === metadata.name);
    const allocated = own.filter(isInUse).length;
    const ready = own.length - allocated;
    const summary = `fleet ${metadata.name} of ${spec.replicas} has ${ready} Ready and ${allocated} Allocated servers`;
    if (ready !== Math.max(0, (spec.replicas ?? 0) - allocated)) return summary;
    if (status?.readyReplicas !== ready || status.allocatedReplicas !== allocated)
      return `${summary}, but reports ${status?.readyReplicas} and ${status?.allocatedReplicas}`;
    const imageOf = ({ spec }: Fleet["spec"]["template"]) => spec.template.spec.containers[0]?.image;
    if (own.some((server) => !isInUse(server) && imageOf(server) !== imageOf(spec.template)))
      return `${summary}, and a Ready one has an old template`;
  }
  return undefined;
}

function checkAcknowledgedCalls({ records }: Simulation, server: ServerRecord): void {
  const { stored, allocation } = server;
  const { label, counterCalls, allocations } = server.run;
  const rule = "invariant 5: an acknowledged SDK call takes effect exactly once";
  const joined = stored?.status?.lists?.players ? BigInt(allocations.length) : 0n;
  const effects = [
    ["SetLabel", Number(stored?.metadata.labels?.["agones.dev/sdk-serial"] ?? 0), label],
    ["UpdateCounter(score)", Number(countOf(stored, "score") - INITIAL_SCORE), counterCalls.score],
    ["UpdateCounter(rooms)", Number(joined - countOf(stored, "rooms")), counterCalls.rooms],
  ] as const;
  for (const [call, applied, { called, acknowledged }] of effects)
    if (applied < acknowledged || applied > called)
      records.violation(rule, `${call}: ${called} called, ${acknowledged} acknowledged, ${applied} applied`, server);
  if (allocation?.release === "acknowledged")
    records.violation("invariant 5: a game that has seen its allocation can end it", "it is still Allocated", server);
}

function checkAllocation({ records }: Simulation, allocation: Allocation): void {
  const { request, server, fromReady, confirmedAt, isConfirming, allocator } = allocation;
  if (!fromReady) return;
  // A caller's confirmation may have taken effect without a response.
  const isConfirmed =
    confirmedAt !== undefined || (isConfirming && server.stored?.metadata.annotations?.["agones.dev/sdk-claimed"]);
  if (request.claimTimeoutMs && !isConfirmed && server.stored?.status?.lists?.players === undefined)
    records.violation("an unconfirmed claim times out", request.id, server);
  // A merged write may take one server for several callers.
  const requests = server.allocations
    .filter(({ revision }) => revision === allocation.revision)
    .map((each) => each.request);
  if (isLabelled(server.stored) && requests.some(({ received }) => received.has(server.name)))
    records.violation("a server that its caller received is not labelled as abandoned", request.id, server);
  // The engine knows nothing of a caller in another cluster.
  if (request.multiCluster) return;
  if (!isLabelled(server.stored) && !allocator.killed.aborted && !requests.some(({ sent }) => sent.has(server.name)))
    records.violation("a leaked server is labelled as abandoned", request.id, server);
}
