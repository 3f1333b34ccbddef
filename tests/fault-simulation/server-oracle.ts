/**
 * Checks every committed version of a GameServer against what callers and games really did. The oracles use none of the product's
 * predicates, timestamps or marks: a request is recognized by the ID that its caller put in it.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type Allocation, INITIAL_SCORE, type Records, type ServerRecord } from "./records.ts";
import { checkReset, checkRun } from "./run-oracle.ts";
import type { Process, Timeline } from "./timeline.ts";

export const ABANDONED_LABEL = "stadion.dev/abandoned";
export const NO_SERVER_IF_REFUSED = "a refused request takes no server";

export const stateOf = (server: GameServer | undefined): string | undefined =>
  !server || server.metadata.deletionTimestamp ? "Deleted" : server.status?.state;
export const isInUse = (server: GameServer | undefined): boolean =>
  stateOf(server) === "Allocated" || stateOf(server) === "Reserved";
export const isEnding = (server: GameServer | undefined): boolean =>
  ["Shutdown", "Unhealthy", "Error", "Deleted"].includes(stateOf(server) ?? "");
export const fleetOf = (server: GameServer | undefined): string => server?.metadata.labels?.pool ?? "";
export const isLabelled = (server: GameServer | undefined): boolean =>
  server?.metadata.labels?.[ABANDONED_LABEL] !== undefined;
const worldOf = (server: GameServer | undefined): string | undefined =>
  server?.metadata.labels?.["stadion.dev/exclusive-key"];
const playersOf = (server: GameServer | undefined): readonly string[] => server?.status?.lists?.players?.values ?? [];
export const countOf = (server: GameServer | undefined, name: string): bigint =>
  BigInt(server?.status?.counters?.[name]?.count ?? 0);
const hasRoom = (server: GameServer | undefined): boolean =>
  countOf(server, "rooms") < BigInt(server?.status?.counters?.rooms?.capacity ?? 0);

export class ServerOracle {
  /** For each fleet, the last revision at which a server stopped being available. */
  readonly lastTaken = new Map<string, number>();
  readonly #records: Records;
  readonly #timeline: Timeline;
  /** The largest difference between two clocks. */
  readonly #skewMs: number;

  constructor(records: Records, timeline: Timeline, skewMs: number) {
    this.#records = records;
    this.#timeline = timeline;
    this.#skewMs = skewMs;
  }

  /** `server` is undefined for a deletion. */
  observe(name: string, server: GameServer | undefined, revision: number, author: Process): void {
    const record = this.#records.server(name);
    const old = record.stored;
    record.stored = server;
    record.note(`revision ${revision} by ${author.name}: ${describe(server)}`);
    if (stateOf(server) === "Ready" || (stateOf(server) === "Allocated" && hasRoom(server)))
      record.availableSince ??= revision;
    else if (record.availableSince !== undefined) {
      record.availableSince = undefined;
      this.lastTaken.set(fleetOf(old), revision);
    }
    record.allocatedSince = stateOf(server) === "Allocated" ? (record.allocatedSince ?? this.#timeline.now) : undefined;
    if (!old) return;
    for (const each of record.allocations)
      if (each.worldClosedAt === Infinity && worldOf(server) !== each.request.id) each.worldClosedAt = revision;
    if (isEnding(old) && !isEnding(server))
      this.#records.violation("a server that is ending never comes back", `it was ${stateOf(old)}`, record);
    const isReset = stateOf(server) === "Scheduled" && (isInUse(old) || /Ready$/.test(stateOf(old) ?? ""));
    if (isReset) checkReset(this.#records, record, revision, author);
    if (isInUse(old) && stateOf(server) !== stateOf(old)) this.#checkLeftUse(record, old, author);
    if (!server) return;
    if (author.role === "allocator") this.#checkAllocations(record, old, revision, author);
    if (!isReset) this.#checkCounts(record, old, author);
    if (server.spec.reuse) checkRun(this.#records, record);
  }

  #checkLeftUse(record: ServerRecord, old: GameServer, author: Process): void {
    const { allocation, stored } = record;
    const change = `${author.name} changed it from ${stateOf(old)} to ${stateOf(stored)}`;
    for (const each of record.allocations) each.endedAt ??= this.#timeline.now;
    if (stateOf(stored) === "Scheduled") return;
    if (!isEnding(stored)) {
      if (allocation && !allocation.release)
        this.#records.violation(
          "invariant 3: only a game that has seen an allocation can undo it",
          `${change} while it was allocated to ${allocation.request.id}`,
          record,
        );
    } else if (record.exited || (author.role === "sidecar" && record.run.endedHavingSeen !== undefined)) return;
    else if (allocation?.fromReady && allocation.request.claimTimeoutMs && stateOf(stored) === "Shutdown")
      this.#checkReclaimed(allocation);
    else this.#records.violation("invariant 2: an Allocated or Reserved server is not removed", change, record);
  }

  #checkReclaimed(allocation: Allocation): void {
    const { request, server, confirmedAt = Number.POSITIVE_INFINITY } = allocation;
    const earliestDeadline = request.firstSentAt + request.claimTimeoutMs - this.#skewMs;
    allocation.reclaimedAt = this.#timeline.now;
    this.#records.count("claim timeouts");
    if (this.#timeline.now < earliestDeadline)
      this.#records.violation("invariant 2: a claim does not time out early", request.id, server);
    if (confirmedAt < earliestDeadline)
      this.#records.violation("invariant 2: a confirmed match is not ended", request.id, server);
  }

  #checkAllocations(record: ServerRecord, old: GameServer, revision: number, allocator: Process): void {
    const records = this.#records;
    const { stored } = record;
    const match = stored?.metadata.annotations?.match;
    const fromReady = stateOf(old) === "Ready";
    const joined = playersOf(stored).slice(playersOf(old).length);
    const isTaken = stateOf(stored) !== stateOf(old) || match !== old.metadata.annotations?.match;
    const ids = joined.length > 0 || !isTaken ? joined : [match ?? ""];
    if (ids.length > 1) records.count("merged writes");
    if (ids.length > 0 && !fromReady && !(joined.length > 0 && stateOf(old) === "Allocated"))
      records.violation("invariant 3: a server is not given to two callers", `it was ${stateOf(old)}`, record);
    if (countOf(stored, "rooms") - countOf(old, "rooms") !== BigInt(joined.length))
      records.violation("a counter changes once for each allocation", `${joined.length} players joined`, record);
    for (const id of ids) {
      const request = records.requests.get(id);
      if (request?.fleet !== fleetOf(stored)) {
        records.violation("a server matches the request that takes it", `request ${id}`, record);
        continue;
      }
      // A request may take a second server if the first timed out, or if its game ended the match before a caller learned of it.
      // Without a key, it may take one in each cluster.
      const rivals = request.allocations.filter(({ server }) => request.keyed || records.servers.has(server.name));
      const earlier = rivals.find(
        ({ endedAt, reclaimedAt, server }) =>
          !endedAt || (reclaimedAt === undefined && request.received.has(server.name)),
      );
      if (earlier) records.violation("a request takes at most one server", id, earlier.server, record);
      if (request.unrefusedCalls === 0) records.violation(NO_SERVER_IF_REFUSED, `${id}, after its refusal`, record);
      const allocation = {
        request,
        server: record,
        allocator,
        revision,
        fromReady,
        committedAt: this.#timeline.now,
        ...(worldOf(stored) === id && { worldClosedAt: Infinity }),
      };
      request.allocations.push(allocation);
      record.allocations.push(allocation);
      record.run.allocations.push(allocation);
      records.count("allocations");
    }
    if (ids.length > 0 && fromReady && isLabelled(stored))
      records.violation("a new allocation does not inherit the abandoned label", ids.join(), record);
  }

  #checkCounts(record: ServerRecord, old: GameServer, author: Process): void {
    const { stored } = record;
    const { counterCalls, removedPlayers } = record.run;
    const score = countOf(stored, "score");
    if (score < countOf(old, "score") || score > INITIAL_SCORE + BigInt(counterCalls.score.called))
      this.#records.violation("invariant 7: an int64 counter stays exact", `the score is ${score}`, record);
    const players = new Set(playersOf(stored));
    const lost = playersOf(old).find(
      (id) => !players.has(id) && !(author.role === "sidecar" && removedPlayers.has(id)),
    );
    if (lost) this.#records.violation("invariant 5: a list value stays until the game removes it", lost, record);
  }
}

function describe(server: GameServer | undefined): string {
  const { annotations = {} } = server?.metadata ?? {};
  return [
    stateOf(server),
    annotations["stadion.dev/run"] && `run=${annotations["stadion.dev/run"]}`,
    annotations.match && `match=${annotations.match}`,
    server?.status?.lists?.players && `rooms=${countOf(server, "rooms")} players=[${playersOf(server)}]`,
    ...Object.keys(annotations).flatMap((key) => /claim.*/.exec(key) ?? []),
    isLabelled(server) && "abandoned",
  ]
    .filter(Boolean)
    .join(" ");
}
