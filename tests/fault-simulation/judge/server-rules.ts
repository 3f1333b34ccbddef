/** Rules about each stored version of a GameServer: its state, and the seats, counters, lists and results that it holds. */
import { isHindered } from "./call-rules.ts";
import { type Facts, isEnding, LAG_MS } from "./facts.ts";
import { between, type Entry, type EntryOf, select } from "./history.ts";
import { type Check, each, type Finding } from "./rule.ts";

type Stored = EntryOf<"stored">;

interface Write {
  readonly old: Stored;
  readonly next: Stored;
  /** The consecutive versions that end with `old` and have its state. */
  readonly streak: readonly [Stored, ...Stored[]];
}

/** A rule about each write. A restore excuses it, because the store goes back and SDK servers then write what they know. */
const eachWrite = (examine: (write: Write, facts: Facts) => Finding): Check =>
  each("stored", (next, facts) => {
    const versions = facts.versions(next.server);
    const past = versions.slice(0, versions.indexOf(next));
    const old = past.at(-1);
    if (!old) return undefined;
    const [first = old, ...rest] = past.slice(past.findLastIndex(({ state }) => state !== old.state) + 1);
    const finding = examine({ old, next, streak: [first, ...rest] }, facts);
    return finding && { ...finding, excused: finding.excused || facts.hasLostData(next.server, first.at, next.at) };
  });

const isAllocation = ({ old, next }: Write): boolean =>
  next.by === "allocator" &&
  next.state === "Allocated" &&
  (next.allocation !== old.allocation || old.state !== next.state);

const isRelease = ({ old, next }: Write): boolean =>
  old.state === "Allocated" && next.state !== old.state && !isEnding(next.state);

/** The game's calls that began in this period. */
const askedIn = (server: string, from: number, to: number, facts: Facts): EntryOf<"asked">[] =>
  select(facts.ofServer(server), "asked").filter(({ since }) => since >= from && since <= to);

const hasQuit = ({ server, at }: Entry, since: number, facts: Facts): boolean =>
  select(between(facts.ofServer(server), since, at), "quit").length > 0;

/** Whether a backend has asked to end one of the server's matches, or a limit of the first has passed. */
function isDue({ old, next, streak }: Write, facts: Facts): boolean {
  const { claimMs = Infinity, loadMs = Infinity } = facts.request(streak[0].request) ?? {};
  const limitMs = Math.min(
    old.values.claimed ? Infinity : claimMs,
    old.values.loaded ? Infinity : loadMs,
    facts.maxAllocatedMs,
  );
  const calls = streak.flatMap(({ request }) => select(facts.ofMatch(request), "called", { call: "end" }));
  return (
    next.at - streak[0].at >= limitMs - LAG_MS ||
    (next.by === "allocator" && calls.some(({ since }) => since <= next.at))
  );
}

function removal(write: Write, facts: Facts): Finding {
  const { old, next, streak } = write;
  if (!["Allocated", "Reserved"].includes(old.state) || !isEnding(next.state)) return undefined;
  const { server, at } = next;
  const readyAt = select(facts.ofServer(server, streak[0].at), "stored", { state: "RequestReady" }).at(-1)?.at ?? 0;
  return {
    wrong: !hasQuit(next, readyAt, facts) && !isDue(write, facts),
    excused: facts.hasFailed(server, streak[0].at, at) || select(facts.ofServer(server, at), "hung").length > 0,
  };
}

/** When the allocation of `entry` was stored. A join only postpones a Ready(), so it counts as the allocation before it. */
function allocatedAt(entry: Stored, streak: readonly Stored[], facts: Facts): number {
  const index = streak.findIndex(({ allocation }) => allocation === entry.allocation);
  const [before, first = entry] = [streak[index - 1], streak[index]];
  const joins = select(facts.ofServer(entry.server), "called", { call: "join" });
  const isJoin =
    before?.request === first.request && joins.some(({ since, at }) => since <= first.at && first.at <= at);
  return before && isJoin ? allocatedAt(before, streak, facts) : first.at;
}

function undoneAllocation(write: Write, facts: Facts): Finding {
  const { old, next, streak } = write;
  if (!isRelease(write) || next.by === "cluster") return undefined;
  if (next.by !== "sidecar") return { wrong: !isDue(write, facts) };
  const at = allocatedAt(old, streak, facts);
  const hasLeftSince =
    askedIn(next.server, at, next.at, facts).some(({ call }) => ["Ready", "Reserve", "Shutdown"].includes(call)) ||
    select(between(facts.ofServer(next.server), at, next.at), "closed").length > 0;
  return { wrong: !hasLeftSince || !hasQuit(next, streak[0].at, facts) };
}

function secondCaller(write: Write, facts: Facts): Finding {
  const { old, next, streak } = write;
  if (!isAllocation(write)) return undefined;
  const isJoin =
    facts.request(next.request)?.kind !== "private" || streak.some(({ request }) => request === next.request);
  return { wrong: old.state !== "Ready" && !(old.state === "Allocated" && isJoin) };
}

function partialAllocation(write: Write, facts: Facts): Finding {
  const { old, next } = write;
  const { seats = [], values = {} } = facts.request(next.request) ?? {};
  if (!isAllocation(write) || seats.length + Object.keys(values).length === 0) return undefined;
  if (old.state === "Allocated" && old.request === next.request)
    return { wrong: Object.keys(values).some((key) => next.values[key] !== old.values[key]) };
  // A counter or a list that the game has not reset yet gets another result.
  const isMissing = Object.entries(values).some(([key, value]) => !old.values[key] && next.values[key] !== value);
  return { wrong: isMissing || seats.some((seat) => !next.seats.includes(seat)) };
}

/** How long an SDK server may read the GameServer before it sets an unchanged label. */
const UNLOCK_READ_MS = 250;

function erasedValues({ old, next, streak: [taken] }: Write, facts: Facts): Finding {
  const keys = Object.keys(facts.request(taken.request)?.values ?? {});
  if (old.state !== "Allocated" || next.state !== old.state || taken.by !== "allocator") return undefined;
  if (keys.length === 0 || hasQuit(next, taken.at, facts)) return undefined;
  // An unlock that overlaps or follows the allocation may release its lock, unless it is a launched game's initial value.
  const isLaunched = select(between(facts.ofServer(next.server), taken.at, next.at), "started").length > 0;
  const unlocks = select(facts.ofServer(next.server), "asked", { call: "Set", key: "locked" });
  const mayUnlock = unlocks.some(
    ({ since, at }) => !isLaunched && since <= next.at && taken.at < at && taken.at - since <= UNLOCK_READ_MS,
  );
  return { wrong: keys.some((key) => old.values[key] && !next.values[key] && !(key === "locked" && mayUnlock)) };
}

/** The seats of the old version whose players have arrived and not left, or may still arrive. */
function seatsInUse({ old, next, streak }: Write, facts: Facts): string[] {
  return old.seats.filter((seat) => {
    const held = streak[streak.findLastIndex(({ seats }) => !seats.includes(seat)) + 1] ?? old;
    const parties = [facts.request(held.request), ...facts.guests];
    const { seats, holdMs = 0 } = parties.find((party) => party?.seats?.includes(seat)) ?? {};
    const calls = askedIn(next.server, held.at, next.at, facts).filter(({ key }) => key === seat);
    if (!seats?.includes(seat) || calls.some(({ call }) => call === "LeaveSeat")) return false;
    // A TakeSeat that adds the seat can still be on its way when the game's next call is acknowledged.
    const own = askedIn(next.server, 0, next.at, facts).filter(({ key }) => key === seat);
    if (held.by === "sidecar" && own.toSorted((a, b) => a.since - b.since).at(-1)?.call === "LeaveSeat") return false;
    const expiry = held.at + holdMs;
    return next.at < expiry || calls.some(({ error, at }) => !error && at < expiry);
  });
}

function lostSeat(write: Write, facts: Facts): Finding {
  const { old, next } = write;
  if (old.state !== "Allocated" || old.seats.length === 0 || isEnding(next.state)) return undefined;
  if (isRelease(write) && next.by !== "sidecar") return undefined;
  return { wrong: seatsInUse(write, facts).some((seat) => isRelease(write) || !next.seats.includes(seat)) };
}

function keptSeat(write: Write, facts: Facts): Finding {
  const { old, next } = write;
  const { server, at } = next;
  const { seats = [], holdMs = 0, loadMs, settings } = facts.request(next.request) ?? {};
  const [seat] = seats;
  if (!isAllocation(write) || !seat || old.seats.includes(seat)) return undefined;
  // A hold does not run while the game loads.
  const awaitsLoad = (loadMs || settings) && !next.values.loaded;
  const start = awaitsLoad ? facts.versions(server).find((version) => version.at > at && version.values.loaded) : next;
  // A retry or a repeat renews it.
  const renewals = select(facts.ofMatch(next.request), "called").filter(({ call }) =>
    /allocate|repeat|replace/.test(call),
  );
  const due = Math.max(start?.at ?? Infinity, renewals.at(-1)?.at ?? 0) + holdMs + LAG_MS;
  if (due > (facts.history.at(-1)?.at ?? 0) || askedIn(server, at, due, facts).some(({ key }) => key === seat))
    return undefined;
  const later = select(between(facts.ofServer(server), at, due), "stored");
  if (
    later.some(
      ({ state, request, allocation }) =>
        state !== "Allocated" || (request === next.request && allocation !== next.allocation),
    )
  )
    return undefined;
  return {
    wrong: later.every((version) => version.seats.includes(seat)),
    excused:
      facts.isImpaired(["sidecar"], { server }, at, due) ||
      facts.hasFailed(server, at, due) ||
      hasQuit({ ...next, at: due }, at, facts),
  };
}

/** A counter that only the game increments never falls during a run, and never exceeds its calls. */
function inexactCounter({ old, next }: Write, facts: Facts): Finding {
  const [before = 0, after = 0] = [old, next].map(({ values }) => Number(values.score ?? 0));
  if (before === after || next.state === "Scheduled" || next.state === "Deleted") return undefined;
  const startedAt = select(facts.ofServer(next.server, next.at), "started").at(-1)?.at ?? 0;
  const calls = askedIn(next.server, startedAt, next.at, facts).filter(({ call }) => call === "Increment");
  return { wrong: after < before || after > calls.length };
}

function isShown({ call, key = "", value }: EntryOf<"asked">, { seats, values }: Stored): boolean {
  if (call === "Increment") return Number(values[key]) >= Number(value);
  return call === "Set" ? values[key] === value : seats.includes(key) === (call === "TakeSeat");
}

/** A repeat or a retry of a request, or a join, can hold its seats again for the players' return. */
const mayBeHeldAgain = ({ server, key = "", since }: EntryOf<"asked">, facts: Facts): boolean =>
  facts.guests.some(
    ({ match, host, seats }) =>
      seats?.includes(key) &&
      (facts.request(host?.match)?.seats?.includes(key) ||
        select(facts.ofMatch(host?.match), "called", { party: match }).some(
          (each, index) => index > 0 || isHindered(each, facts.regionOf(server), facts),
        )),
  ) ||
  select(facts.ofServer(server, since), "joined").some(({ match }) => {
    const { seats = [] } = facts.request(match) ?? {};
    return (
      seats.includes(key) &&
      select(facts.ofMatch(match), "called").some(
        (each) =>
          ["repeat", "replace"].includes(each.call) ||
          (each.call === "allocate" && isHindered(each, facts.regionOf(server), facts)),
      )
    );
  });

function lostCall(asked: EntryOf<"asked">, facts: Facts): Finding {
  const { call, server, game, key, value, since, at, error } = asked;
  if (!key || error || (call === "Set" && !value) || (call === "LeaveSeat" && mayBeHeldAgain(asked, facts)))
    return undefined;
  if (select(facts.ofServer(server, at), "signalled", { game }).length > 0) return undefined;
  const versions = facts.versions(server).slice(Math.max(0, facts.versions(server, since).length - 1));
  const end = versions.find(({ state }) => state !== "Allocated");
  const until = end?.at ?? facts.history.at(-1)?.at ?? at;
  // The game's own end of the match is written after its earlier calls. Any other end can overtake them.
  const isOrdered = end?.by === "sidecar" && end.state !== "Unhealthy" && end.at > at;
  if (!isOrdered && until < at + LAG_MS) return undefined;
  // Leaving the match removes these in the same write.
  if (isOrdered && (key === "claimed" || key === "loaded" || call === "TakeSeat")) return undefined;
  const hasExited = select(facts.ofServer(server, at + LAG_MS), "closed", { game }).length > 0;
  return {
    wrong: !versions.some((version) => version.at <= until && isShown(asked, version)),
    excused:
      facts.hasLostData(server, since, until) ||
      (!isOrdered && (hasExited || facts.isImpaired(["sidecar"], { server }, since, at + LAG_MS))),
  };
}

function falseClaim({ call, server, since, at, error }: EntryOf<"asked">, facts: Facts): Finding {
  if ((call !== "Allocate" && call !== "Reserve") || error) return undefined;
  const versions = facts.versions(server).slice(Math.max(0, facts.versions(server, since).length - 1));
  const result = versions.find(({ state }) => isEnding(state) || state === "Allocated" || state === "Reserved");
  if (!result || askedIn(server, since, result.at, facts).some((later) => later.call === "Ready")) return undefined;
  return {
    wrong: isEnding(result.state),
    excused:
      facts.isImpaired(["sidecar"], { server }, since, at) || facts.hasFailed(server, since, Math.max(at, result.at)),
  };
}

function cancelledShutdown({ call, server, since, at, error }: EntryOf<"asked">, facts: Facts): Finding {
  if (call !== "Shutdown" || error || facts.stateAt(server, since)?.state !== "Allocated") return undefined;
  const result = facts.versions(server).find((version) => version.at >= since && version.state !== "Allocated");
  return result && { wrong: result.state === "RequestReady", excused: facts.hasLostData(server, at, result.at) };
}

/**
 * Whether a new server has the name of one that is gone, as after a creation that arrived late.
 * Its sidecar can write RequestReady before the controller writes Scheduled.
 */
const isNewServer = ({ old, next }: Write): boolean =>
  old.state === "Deleted" && !old.build && ["Scheduled", "RequestReady"].includes(next.state) && !next.allocation;

export const SERVER_RULES = {
  "a server that is ending never comes back": eachWrite((write) =>
    isEnding(write.old.state) && !isNewServer(write) ? { wrong: !isEnding(write.next.state) } : undefined,
  ),
  "a server in use is not removed": eachWrite(removal),
  "only a game that has seen an allocation undoes it": eachWrite(undoneAllocation),
  "a server is not given to two callers": eachWrite(secondCaller),
  "an allocation sets its seats, counters, lists and labels once": eachWrite(partialAllocation),
  "a match keeps what its allocation has set": eachWrite(erasedValues),
  "a player keeps a seat that is held or taken": eachWrite(lostSeat),
  "a seat that nobody takes becomes free": eachWrite(keptSeat),
  "a counter stays exact": eachWrite(inexactCounter),
  "a run starts with the template's values": eachWrite(({ old, next }) =>
    [old.state, next.state].includes("Scheduled") && !isEnding(next.state)
      ? { wrong: next.request || next.seats.length + Object.keys(next.values).length > 0 }
      : undefined,
  ),
  "an acknowledged SDK call is stored": each("asked", lostCall),
  "Allocate() and Reserve() succeed only on a server that stays": each("asked", falseClaim),
  "Shutdown() is final": each("asked", cancelledShutdown),
  "an SDK call during a match succeeds": each("asked", ({ server, since, at, error, isLost }, facts) => {
    const last = facts.stateAt(server, at);
    if (
      isLost ||
      last?.state !== "Allocated" ||
      last.at > since ||
      select(between(facts.ofServer(server), last.at, at), "quit").length > 0
    )
      return undefined;
    return { wrong: error, excused: facts.isImpaired(["sidecar"], { server }, since, at) };
  }),
} satisfies Record<string, Check>;
