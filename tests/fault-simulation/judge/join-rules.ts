/** Rules about `joinMatch`. Each party of friends has seats of its own, which show where its writes went. */
import { type Facts, LAG_MS, SEATS } from "./facts.ts";
import { between, type EntryOf, select } from "./history.ts";
import { endOf, type HostedMatch, overlaps, uidOf, writesOf } from "./hosted-match.ts";
import { type Check, each, type Finding } from "./rule.ts";

type Called = EntryOf<"called">;
type Requested = EntryOf<"requested">;
type Stored = EntryOf<"stored">;

/** A write that has added a seat for a party of friends. */
interface Seating {
  readonly party: Requested;
  readonly match: HostedMatch;
  readonly old: Stored | undefined;
  readonly next: Stored;
}

/** After a controller has started, or after an API outage, a pending claim gets this much time. */
const CLAIM_GRACE_MS = 30_000;

const isReturning = ({ host, seats = [] }: Requested, facts: Facts): boolean =>
  seats.some((seat) => facts.request(host?.match)?.seats?.includes(seat));

function seatingsIn(match: HostedMatch, facts: Facts): Seating[] {
  const friends = facts.guests.filter((party) => !isReturning(party, facts));
  return writesOf(match)
    .filter(({ next }) => next.by === "allocator")
    .flatMap(({ old, next }) => {
      const added = next.seats.filter((seat) => !old?.seats.includes(seat));
      const parties = friends.filter(({ seats }) => added.some((seat) => seats?.includes(seat)));
      return parties.map((party) => ({ party, match, old, next }));
    });
}

const allSeatings = new WeakMap<Facts, Seating[]>();

const seatingsOf = (facts: Facts): Seating[] =>
  allSeatings.getOrInsertComputed(facts, () =>
    facts.servers.flatMap((server) => facts.hosted(server)).flatMap((match) => seatingsIn(match, facts)),
  );

const eachSeating =
  (examine: (seating: Seating, facts: Facts) => Finding): Check =>
  (facts) =>
    seatingsOf(facts).flatMap((seating) => {
      const finding = examine(seating, facts);
      const entry = { ...seating.next, match: seating.party.host?.match };
      return finding ? { entry, isWrong: Boolean(finding.wrong), isExcused: Boolean(finding.excused) } : [];
    });

const eachJoin = (examine: (call: Called, party: Requested, facts: Facts) => Finding): Check =>
  each("called", (call, facts) => {
    const party = facts.request(call.party);
    return party && examine(call, party, facts);
  });

/** Whether the party's backend could mean this match. */
function isMeant({ host }: Requested, match: HostedMatch, facts: Facts): boolean {
  const world = facts.request(host?.match)?.world;
  const parties = facts.partiesOf(match);
  if (host?.by === "world") return parties.some((party) => facts.request(party)?.world === world);
  return parties.includes(host?.match ?? "") && (host?.by === "id" || uidOf(match) === host?.uid);
}

const callsOf = (party: Requested, facts: Facts): Called[] =>
  select(facts.ofMatch(party.host?.match), "called", { party: party.match });

/** Whether a backend had reported the server as lost by then. */
const wasReported = ({ match }: Pick<Called, "match">, server: string, until: number, facts: Facts): boolean =>
  select(facts.ofMatch(match), "called", { call: "replace" }).some(
    ({ replaces, since }) => since <= until && replaces?.includes(server),
  );

/**
 * A party without an ID that comes after one with an ID is part of that match. Whether the caller is such a party,
 * and every ID on its server has reported the server as lost.
 */
function hasLostItsHosts({ match: caller, since, at }: Called, match: HostedMatch, facts: Facts): boolean {
  const [first, ...rest] = match.versions;
  const parties = facts.partiesOf({ ...match, versions: [first, ...rest.filter((version) => version.at <= since)] });
  const hasId = (party: string) => facts.request(party)?.hasId;
  return (
    !hasId(caller) &&
    parties.some((party, index) => index < parties.indexOf(caller) && hasId(party)) &&
    parties.filter(hasId).every((host) => wasReported({ match: host }, match.server, at, facts))
  );
}

function falseSuccess({ server, uid, error, since, at }: Called, party: Requested, facts: Facts): Finding {
  if (error) return undefined;
  // A match that is recovered after a restore has two parts with one UID.
  const parts = facts.hosted(server).filter((each) => uidOf(each) === uid && overlaps(each, since, at));
  const isRight = parts.some((match) => {
    const during = match.versions.filter(
      (version, index, all) => version.at <= at && since <= (all[index + 1]?.at ?? Infinity),
    );
    const isSeated = during.some(({ seats }) => party.seats?.every((seat) => seats.includes(seat)));
    return isSeated && isMeant(party, match, facts);
  });
  return { wrong: !isRight };
}

function leakyRefusal(call: Called, party: Requested, facts: Facts): Finding {
  const { error, since, at } = call;
  if (!error || error === "OutcomeUnknownError") return undefined;
  // The write of an earlier call can still arrive, and a repeat makes its own.
  const others = callsOf(party, facts).filter((each) => each !== call);
  return {
    wrong: seatingsOf(facts).some(
      (seating) =>
        seating.party === party &&
        since <= seating.next.at &&
        at < endOf(seating.match) &&
        !others.some(
          (each) => each.since <= seating.next.at && (each.since > since || each.error === "OutcomeUnknownError"),
        ) &&
        !(error === "ServerEndedError" && wasReported(call, seating.match.server, at, facts)),
    ),
  };
}

function secondServer(call: Called, party: Requested, facts: Facts): Finding {
  const { since, at } = call;
  const seatings = seatingsOf(facts).filter(
    (each) => each.party === party && since <= each.next.at && each.next.at <= at && at < endOf(each.match),
  );
  const servers = new Set(seatings.map(({ match }) => match.server));
  if (servers.size === 0 || callsOf(party, facts)[0] !== call) return undefined;
  return { wrong: [...servers].filter((server) => !wasReported(call, server, at, facts)).length > 1 };
}

const awaitsLoad = ({ versions: [first] }: HostedMatch, version: Stored | undefined, facts: Facts): boolean =>
  first.by === "allocator" && Boolean(facts.request(first.request)?.loadMs) && !version?.values.loaded;

/** The versions of the matches that a call could mean, while it ran. */
function versionsDuring({ since, at }: Called, party: Requested, facts: Facts): [HostedMatch, Stored][] {
  return facts.servers
    .flatMap((server) => facts.hosted(server))
    .filter((match) => overlaps(match, since, at) && isMeant(party, match, facts))
    .flatMap((match) =>
      match.versions
        .filter((version, index, all) => version.at <= at && since <= (all[index + 1]?.at ?? Infinity))
        .map((version): [HostedMatch, Stored] => [match, version]),
    );
}

function falseRefusal(call: Called, party: Requested, facts: Facts): Finding {
  const { error, reason, since, at } = call;
  const versions = versionsDuring(call, party, facts);
  const excused = versions.some(([{ server }]) => facts.hasLostData(server, since, at));
  if (reason === "MATCH_FULL")
    return {
      wrong: versions.every(([, { seats }]) => new Set([...seats, ...(party.seats ?? [])]).size <= SEATS),
      excused,
    };
  if (error === "NoServerError")
    return {
      wrong: !versions.some(([match, version]) => awaitsLoad(match, version, facts)),
      excused: excused || versions.some(([{ server }]) => facts.hasFailed(server, since, at)),
    };
  // Other rules judge an ID or a world, by where the players are.
  if (party.host?.by !== "result" || !["ServerEndedError", "MatchNotFoundError"].includes(error ?? ""))
    return undefined;
  return {
    wrong: versions.some(
      ([match]) =>
        at < endOf(match) && !wasReported(call, match.server, at, facts) && !hasLostItsHosts(call, match, facts),
    ),
    excused,
  };
}

/** Whether the game has allocated itself, or a selector has joined the match, by then. Both cancel its claim and its load limit. */
function wasTakenOver(match: HostedMatch, until: number, facts: Facts): boolean {
  const from = match.versions[0].at;
  const byGame = select(facts.ofServer(match.server), "asked", { call: "Allocate" });
  const bySelector = facts
    .partiesOf(match)
    .flatMap((party) => select(facts.ofMatch(party), "called", { call: "rejoin" }));
  return [...byGame, ...bySelector].some(({ since, at }) => since <= until && from - LAG_MS <= at);
}

/** Whether anything but a join may have confirmed the match by then. */
function mayBeConfirmed(match: HostedMatch, until: number, facts: Facts): boolean {
  const parties = facts.partiesOf(match);
  const calls = select(facts.ofMatch(parties[0]), "called", { call: "confirm" });
  const arrivals = select(between(facts.ofServer(match.server), match.versions[0].at, until), "joined");
  return (
    parties.length > 1 ||
    arrivals.length > 0 ||
    calls.some(({ since }) => since <= until) ||
    wasTakenOver(match, until, facts)
  );
}

/** A server that nobody reaches is freed once the claim and the seats of every join have run out. */
function confirmedClaim({ match }: Seating, facts: Facts): Finding {
  const { server, versions } = match;
  const { match: host, claimMs } = facts.request(versions[0].request) ?? {};
  if (!claimMs || versions[0].by !== "allocator") return undefined;
  const deadlines = select(facts.ofMatch(host), "called").flatMap(({ call, party, since, at }) => {
    const limitMs = /allocate|repeat|replace/.test(call) ? claimMs : facts.request(party)?.holdMs;
    return limitMs && since < endOf(match) ? at + limitMs : [];
  });
  // Clocks differ, and the controller first asks the SDK server.
  let due = Math.max(versions[0].at + claimMs, ...deadlines) + 2 * LAG_MS;
  const faults = facts.faults(["controller", "sidecar"], { server }, versions[0].at - CLAIM_GRACE_MS, Infinity);
  for (const { at, until = at } of faults) if (at <= due) due = Math.max(due, until + 2 * CLAIM_GRACE_MS);
  if (due > (facts.history.at(-1)?.at ?? 0) || mayBeConfirmed(match, due, facts)) return undefined;
  return {
    wrong: due < endOf(match),
    excused: facts.hasFailed(server, versions[0].at, due) || facts.hasLostData(server, versions[0].at, due),
  };
}

/** The claim does not end the match while the party is on its way, nor at all once a backfill or a selector has confirmed it. */
function prematureClaim({ party, match, next }: Seating, facts: Facts): Finding {
  const { server, versions, end } = match;
  const [first] = versions;
  if (!facts.request(first.request)?.claimMs || !end) return undefined;
  const confirmation = writesOf(match).find(
    ({ old, next }, index) => index > 0 && next.by === "allocator" && next.request !== old?.request,
  );
  const rejoin = select(facts.ofMatch(first.request), "called", { call: "rejoin", server, error: undefined }).find(
    ({ since, at }) => first.at <= since && at <= end.at,
  );
  const isEarly = confirmation || rejoin || end.at < next.at + (party.holdMs ?? 0) - LAG_MS;
  const hasOtherCause =
    select(between(facts.ofServer(server), first.at, end.at), "quit").length > 0 ||
    end.at - first.at >= facts.maxAllocatedMs - LAG_MS ||
    awaitsLoad(match, versions.at(-1), facts);
  return {
    wrong: end.by === "controller" && isEarly && !hasOtherCause,
    excused: facts.hasFailed(server, first.at, end.at) || select(facts.ofServer(server, end.at), "hung").length > 0,
  };
}

function keptSeat({ party, match, next }: Seating, facts: Facts): Finding {
  const { server, versions } = match;
  const [seat = ""] = party.seats ?? [];
  // A hold does not run while a launched game loads.
  const isLoading = facts.request(versions[0].request)?.settings && !next.values.loaded;
  const start = isLoading ? versions.find(({ values }) => values.loaded) : next;
  const due =
    Math.max(start?.at ?? Infinity, ...callsOf(party, facts).map(({ at }) => at)) + (party.holdMs ?? 0) + LAG_MS;
  if (due > Math.min(endOf(match), facts.history.at(-1)?.at ?? 0)) return undefined;
  if (select(facts.ofMatch(party.match), "joined").length > 0) return undefined;
  return {
    wrong: versions.findLast(({ at }) => at <= due)?.seats.includes(seat),
    excused:
      facts.isImpaired(["sidecar"], { server }, next.at, due) ||
      facts.hasFailed(server, next.at, due) ||
      select(between(facts.ofServer(server), versions[0].at, due), "quit").length > 0,
  };
}

export const JOIN_RULES = {
  "a join holds all of its seats or none": eachSeating(({ party: { seats = [] }, next }) => ({
    wrong: seats.some((seat) => next.seats.filter((each) => each === seat).length !== 1) || next.seats.length > SEATS,
  })),
  "a join reaches its match and no other": eachSeating(({ party, match, next }, facts) => ({
    wrong: next === match.versions[0] || !isMeant(party, match, facts),
  })),
  "a join changes only the seats": eachSeating(({ old, next }) => ({
    wrong:
      old?.state === "Allocated" &&
      (JSON.stringify(old.values) !== JSON.stringify(next.values) || (old.uid ?? next.uid) !== next.uid),
  })),
  "a join waits for its match's load": eachSeating(({ match, old, next }, facts) =>
    awaitsLoad(match, undefined, facts) && !wasTakenOver(match, next.at, facts)
      ? { wrong: !old?.values.loaded }
      : undefined,
  ),
  "a join confirms no claim": eachSeating(confirmedClaim),
  "a claim covers a join's seats, and does not start again": eachSeating(prematureClaim),
  "a join's seat that nobody takes becomes free": eachSeating(keptSeat),
  "a join that succeeds has its seats": eachJoin(falseSuccess),
  "a refused join holds no seat": eachJoin(leakyRefusal),
  "a join holds seats on one server": eachJoin(secondServer),
  "a join is refused only for a true reason": eachJoin(falseRefusal),
} satisfies Record<string, Check>;
