/** Checks that the runs of a reusing server stay apart. A reset is recognized by the change of state, and not by the product's marks. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { type Allocation, INITIAL_SCORE, type Records, RunRecord, type ServerRecord } from "./records.ts";
import type { Process } from "./timeline.ts";

export const NOT_ENDED_BY_PREDECESSOR = "no match is ended by its predecessor's call, timer or exit";
const NO_STATE_CROSSES = "no state crosses between matches";

/** Call when a server has gone back to Scheduled, before its allocations are marked as ended. */
export function checkReset(records: Records, server: ServerRecord, revision: number, author: Process): void {
  const { run, allocation } = server;
  if (author.role !== "sidecar" || run.endedHavingSeen === undefined)
    records.violation(NOT_ENDED_BY_PREDECESSOR, `${author.name} reset a run that had not ended`, server);
  else if (allocation && allocation.revision > run.endedHavingSeen)
    records.violation("a server with players on their way is not reused", allocation.request.id, server);
  if (run.number >= (server.stored?.spec.reuse?.maxMatches ?? 0))
    records.violation("a server has at most maxMatches runs", `run ${run.number} was not the last`, server);
  run.lastRevision = revision;
  server.run = new RunRecord(run.number + 1, revision);
}

/** Call before a later process starts. */
export function checkStart(records: Records, server: ServerRecord): void {
  records.count("restarts");
  server.note(`process ${server.run.number} starts`);
  if (server.run.process !== "awaited") records.violation(NO_STATE_CROSSES, "a process starts without a reset", server);
}

/** Call for every stored version. */
export function checkRun(records: Records, server: ServerRecord): void {
  const { stored, run } = server;
  if (!stored) return;
  const foreign = foreignState(stored, run);
  if (foreign) records.violation(NO_STATE_CROSSES, `run ${run.number} has ${foreign}`, server);
  if (!run.readyCalled && ["RequestReady", "Ready", "Reserved", "Allocated"].includes(stored.status?.state ?? ""))
    records.violation("a server is offered only after its own process has called Ready()", `run ${run.number}`, server);
  if (stored.status?.state === "Unhealthy" && !server.exited && run.endedHavingSeen === undefined)
    records.violation(NOT_ENDED_BY_PREDECESSOR, `run ${run.number} is Unhealthy although it works`, server);
}

/** Call for every version that the process of `run` is shown. */
export function checkView(records: Records, server: ServerRecord, run: RunRecord, seen: GameServer): void {
  const isOver = Number(seen.metadata.resourceVersion) >= run.lastRevision;
  const hasWorld = run.allocations.length === 0 && seen.metadata.labels?.["stadion.dev/exclusive-key"] !== undefined;
  const foreign = isOver
    ? seen.status?.state !== "Shutdown" && "the next run"
    : hasWorld
      ? "a world"
      : foreignState(seen, run);
  if (foreign) records.violation(NO_STATE_CROSSES, `process ${run.number} sees ${foreign}`, server);
}

/** Call for every response that names a server. */
export function checkResponse(
  records: Records,
  { request, server, fromReady, endedAt = Number.POSITIVE_INFINITY }: Allocation,
  status: GameServerAllocation["status"],
  sentAt: number,
): void {
  const { match = request.id } = status?.metadata?.annotations ?? {};
  // A request without an ID leaves the one of the lobby that it joins.
  const isOfLobby =
    !fromReady &&
    server.allocations.some(
      (each) => each.request.id === match && (each.endedAt ?? Number.POSITIVE_INFINITY) === endedAt,
    );
  if (match !== request.id && !isOfLobby)
    records.violation(NO_STATE_CROSSES, `${request.id} is told about ${match}`, server);
  if (endedAt >= sentAt) return;
  records.count("replays of ended matches");
  if (!status?.ended) records.violation("a key whose match has ended says so", request.id, server);
}

/** Describes what a version holds that neither the run's process nor its allocations put there. */
function foreignState({ metadata, status }: GameServer, run: RunRecord): string | undefined {
  const { labels = {}, annotations = {} } = metadata;
  const own = run.allocations.map(({ request }) => request.id);
  const ids = [annotations.match ?? [], status?.lists?.players?.values ?? []].flat();
  const other = ids.find((id) => !own.includes(id));
  if (other) return other;
  if (Number(labels["agones.dev/sdk-serial"] ?? 0) > run.label.called) return "a label";
  const { score, rooms } = status?.counters ?? {};
  if (BigInt(score?.count ?? 0) > INITIAL_SCORE + BigInt(run.counterCalls.score.called)) return "a score";
  if (Number(rooms?.count ?? 0) > own.length) return "a room in use";
  if (annotations["agones.dev/sdk-claimed"] && !run.allocations.some(({ isConfirming }) => isConfirming))
    return "a confirmation";
  if (own.length > 0) return undefined;
  // A controller also checks the SDK server of a slow restart. The check and its reply name the revision that it saw.
  const isOwnCheck = (key: string): boolean => /claim-check/.test(key) && Number(annotations[key]) >= run.firstRevision;
  return Object.keys({ ...labels, ...annotations }).find(
    (key) => /claim|abandoned|sdk-check|postponed|load|hosted/.test(key) && !isOwnCheck(key),
  );
}
