/** Backends that share only match IDs. Each call goes to any replica, and the match may be in either of two clusters. */
import { create } from "@bufbuild/protobuf";
import { arrivingNow, newCall } from "#allocation/call.ts";
import { failureOf } from "#allocation/failure.ts";
import type { Input, Method, Output } from "#allocation/matches/service.ts";
import type { Reason } from "#api/allocation/error-info.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { checkRecovery } from "./final-checks.ts";
import { createFleets, createPolicy } from "./fleets.ts";
import { chaos, INCIDENTS } from "./mixed-scenarios.ts";
import type { Allocation, RequestRecord } from "./records.ts";
import type { Scenario } from "./run.ts";
import type { Simulation } from "./simulation.ts";

const LOAD_MS = 40_000;
const NEVER = new AbortController().signal;

/** Repeats the call until it has an answer. Resolves with undefined if it got none, and otherwise with the response or the reason. */
async function call<M extends Method>(
  simulation: Simulation,
  method: M,
  fields: object,
): Promise<Output<M> | Reason | undefined> {
  const { timeline, allocators, records } = simulation;
  const request = create(MatchService.method[method].input, { namespace: "default", ...fields }) as Input<M>;
  for (let tries = 0; tries < 5; tries++) {
    const allocator = timeline.pick(allocators.filter(({ ready }) => ready));
    const sent = allocator?.matches(method, request, {
      ...newCall({}, { timing: arrivingNow(allocator.process, 5000), signal: NEVER }, allocator.process),
      callerName: "backend",
    });
    const answer = await allocator?.process.unlessKilled(sent).catch((error: Error) => {
      if (error instanceof TypeError) records.violation("a caller sees no internal error", `${error.stack}`);
      return failureOf(error).info.reason;
    });
    if (answer && answer !== "UNAVAILABLE" && answer !== "OVERLOADED") return answer;
    await timeline.sleep(timeline.around(500));
  }
  return undefined;
}

const running = ({ allocations }: RequestRecord): Allocation | undefined => allocations.find(({ endedAt }) => !endedAt);

async function checkFound(simulation: Simulation, request: RequestRecord, name: object): Promise<void> {
  const { records } = simulation;
  const found = await call(simulation, "getMatch", name);
  if (!found) return;
  const allocation = running(request);
  if (typeof found === "object" && found.state !== "Ended") {
    records.count("matches found");
    if (!request.allocations.some(({ server }) => server.name === found.gameServerName))
      records.violation("an ID finds no other match", `${request.id}: ${found.gameServerName}`);
  } else if (allocation) records.violation("a caller finds the match that it has made", request.id, allocation.server);
}

async function confirm(simulation: Simulation, request: RequestRecord, name: object): Promise<void> {
  for (const each of request.allocations) each.isConfirming = true;
  const answer = await call(simulation, "confirmMatch", name);
  const [allocation, last] = [running(request), request.allocations.at(-1)];
  if (typeof answer === "object" && last) {
    simulation.records.count("matches confirmed");
    last.confirmedAt ??= simulation.timeline.now;
    await simulation.timeline.sleep(request.claimTimeoutMs + 5000);
    if (last.reclaimedAt) simulation.records.violation("a confirmed match is not reclaimed", request.id, last.server);
  } else if (answer && allocation)
    simulation.records.violation("a running match can be confirmed", `${request.id}: ${answer}`, allocation.server);
}

async function end(simulation: Simulation, request: RequestRecord, name: object): Promise<void> {
  request.isEndRequested = true;
  const answer = await call(simulation, "endMatch", name);
  const allocation = running(request);
  if (answer) simulation.records.count(`end ${typeof answer === "object" ? answer.result : answer}`);
  if (typeof answer === "object" && allocation)
    simulation.records.violation("a match that was reported as ended has ended", request.id, allocation.server);
}

async function play(simulation: Simulation): Promise<void> {
  const { timeline, callers, records } = simulation;
  const fleet = timeline.pick(["arena", "arena", "arena", "lobby"]);
  const isArena = fleet === "arena";
  const request = callers.request({
    fleet,
    keyed: true,
    named: timeline.chance(0.85),
    multiCluster: isArena,
    ...(isArena && timeline.chance(0.4) && { loadSeconds: 3 }),
    ...(isArena && timeline.chance(0.4) && { claimTimeoutSeconds: 8 }),
  });
  const { record } = request;
  let outcome = await request.send({ patienceMs: timeline.pick([2000, 20_000]), announcesDeadline: true });
  for (let tries = 0; tries < 3 && outcome !== "Allocated" && outcome !== "UnAllocated"; tries++)
    outcome = await request.send();
  if (outcome !== "Allocated" || !record.named) return;
  const [gameServerName] = record.received;
  const allocation = record.allocations.at(-1);
  if (record.loadMs && !allocation?.isLoaded)
    records.violation("a caller with loadSeconds gets a loaded game", record.id);
  const name = { fleet, matchId: record.id, ...(timeline.chance(0.3) && { gameServerName }) };
  if (record.claimTimeoutMs && timeline.chance(0.8)) void confirm(simulation, record, name);
  await checkFound(simulation, record, name);
  // Most of these come after the server has gone on to another match.
  for (const pauseMs of [timeline.pick([0, 2000, 6000]), 8000]) {
    await timeline.sleep(timeline.around(pauseMs));
    await (timeline.chance(0.6) ? end : checkFound)(simulation, record, name);
  }
}

async function browse(simulation: Simulation): Promise<void> {
  const seen = new Set<string>();
  let pageToken = "";
  do {
    const page = await call(simulation, "listMatches", { pageSize: 4, pageToken });
    if (typeof page !== "object") return;
    for (const { gameServerName } of page.matches) {
      if (seen.has(gameServerName)) simulation.records.violation("a list has each server once", gameServerName);
      seen.add(gameServerName);
      simulation.records.count("matches listed");
    }
    pageToken = page.nextPageToken;
  } while (pageToken);
}

/** With `maxMatches`, the fleets reuse their servers. */
export const matches = (maxMatches?: number): Scenario => ({
  peers: () => ["far"],
  settings: (timeline) => ({ ...chaos.settings(timeline), allocators: 2 }),
  run: async (simulation) => {
    const { timeline, settings, peers } = simulation;
    const clusters = [simulation, ...[...peers.values()].map(({ cluster }) => cluster)];
    await createFleets(simulation, { lobby: { replicas: 2, rooms: 4n, maxMatches } });
    for (const cluster of clusters) await createFleets(cluster, { arena: { replicas: 8, maxMatches } });
    for (const region of ["home", "far"]) await createPolicy(simulation, region, 1);
    await timeline.sleep(5000);
    const stops = [
      timeline.repeat(300, () => void play(simulation)),
      timeline.repeat(3000, () => void browse(simulation)),
    ];
    for (const cluster of clusters) {
      cluster.network.conditions.failureRates = settings.failureRates;
      cluster.gamesInterfere = true;
      stops.push(...INCIDENTS.map(([intervalMs, incident]) => timeline.repeat(intervalMs, () => incident(cluster))));
    }
    stops.push(timeline.repeat(10_000, () => peers.get("far")?.resetConnections()));
    await timeline.sleep(LOAD_MS);
    for (const stop of stops) stop();
    await Promise.all(clusters.map(checkRecovery));
  },
});
