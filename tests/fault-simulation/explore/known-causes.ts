/** Looks in a history for the causes of the failures in `known-failures.ts`. */
import { isHindered } from "../judge/call-rules.ts";
import { type Facts, isEnding, LAG_MS } from "../judge/facts.ts";
import { between, type Entry, type EntryOf, type History, select } from "../judge/history.ts";
import { uidOf } from "../judge/hosted-match.ts";
import { LONGEST_RESTART_MS } from "../simulation.ts";
import { ROLLBACK_MS } from "./context.ts";
import type { Feature } from "./features.ts";
import { urlOf } from "./http.ts";

export interface Evidence {
  /** The entry that breaks the rule. */
  readonly entry: Entry;
  /** The history up to then of the entry's server, and of its match. */
  readonly ofServer: History;
  readonly ofMatch: History;
  readonly facts: Facts;
  readonly features: readonly Feature[];
}

const explainsErasure = (resets: EntryOf<"asked">[], old: EntryOf<"stored">, next: EntryOf<"stored">): boolean =>
  Object.keys(old.values).every((name) => next.values[name] || resets.some(({ key }) => key === name));

/** Whether each value that the sidecar has just erased was reset after the launched game's `Ready()`. */
export function wasResetAfterReady({ entry, ofServer, facts }: Evidence): boolean {
  const [old, next] = select(ofServer, "stored").slice(-2);
  const taken = select(ofServer, "became", { state: "Allocated" }).at(-1);
  if (!old || next?.by !== "sidecar" || !taken) return false;
  const calls = select(facts.ofServer(entry.server), "asked").filter(
    ({ since }) => since >= taken.at && since <= entry.at,
  );
  const readyAt = calls.find(({ call }) => call === "Ready")?.since ?? Infinity;
  const resets = calls.filter(({ call, at }) => call === "Set" && at >= readyAt);
  return explainsErasure(resets, old, next);
}

/** The longest that a sidecar takes to save its journal. */
const SAVE_MS = 10;

/**
 * Whether the sidecar was killed before it had saved that the server's next game is yet to be launched,
 * and that game has reset each value that the sidecar has just erased.
 */
export function wasKilledBeforeFirstSave({ entry, ofServer, facts }: Evidence): boolean {
  const offer = select(ofServer, "stored", { state: "RequestReady" }).at(-1);
  const start = select(ofServer, "became", { state: "Scheduled" }).at(-1) ?? offer;
  const [old, next] = select(ofServer, "stored").slice(-2);
  if (!start || !offer || !old || next?.by !== "sidecar") return false;
  const kills = select(facts.history, "fault", { fault: "sidecar-kills", sidecarOf: entry.server });
  const resets = select(facts.ofServer(entry.server), "asked", { call: "Set" }).filter(
    ({ since }) => since >= offer.at && since <= entry.at,
  );
  return between(kills, start.at - LAG_MS, offer.at + SAVE_MS).length > 0 && explainsErasure(resets, old, next);
}

export const apiOutages = ({ history }: Facts): EntryOf<"fault">[] =>
  select(history, "fault").filter(({ fault }) => ["api-outages", "outage-during-write"].includes(fault));

const meetsApiOutage = (call: EntryOf<"called">, region: string | undefined, facts: Facts): boolean =>
  apiOutages(facts).some((each) => each.region === region && each.at <= call.at && call.since < (each.until ?? 0));

export const LONGEST_ELECTION_MS = 20_000;

/** The API outages that can have cost a leader its lease. One that begins during another counts from that one's start. */
const longOutages = (facts: Facts): EntryOf<"fault">[] =>
  apiOutages(facts).filter(({ region, at, until = at }, _, all) =>
    all.some(
      (first) => first.region === region && first.at <= at && at <= (first.until ?? 0) && until - first.at >= 8000,
    ),
  );

/** The long outages after which there may be no new leader yet at `time`. */
export const outagesBeforeElection = (facts: Facts, time: number): EntryOf<"fault">[] =>
  longOutages(facts).filter(({ at, until = at }) => until <= time && time < until + LONGEST_ELECTION_MS);

/**
 * The hold and the arrival for a seat that its player left before the sidecar's next write.
 * A seat that then stayed longer than a new hold would is another failure.
 */
function unwrittenVisit({ entry, ofServer, facts }: Evidence): { held: Entry; arrival: EntryOf<"asked"> } | undefined {
  if (entry.type !== "asked" || entry.call !== "LeaveSeat") return undefined;
  const { server, key = "" } = entry;
  const held = select(ofServer, "stored").find(({ seats }) => seats.includes(key));
  const [arrival] = select(ofServer, "asked", { call: "TakeSeat", key });
  if (held?.by !== "allocator" || !arrival) return undefined;
  const writes = select(facts.ofServer(server), "stored", { by: "sidecar" }).filter(({ at }) => at > held.at);
  const [first] = writes;
  if (!first || first.at < entry.at) return undefined;
  const expiry = first.at + (facts.request(held.request)?.holdMs ?? 0) + LAG_MS;
  return writes.some(({ at, seats }) => at > expiry && seats.includes(key)) ? undefined : { held, arrival };
}

/** Whether a seat was held, taken and left while the sidecar was cut off. */
export function wasLeftBeforeHoldWasSeen(evidence: Evidence): boolean {
  const { entry, facts } = evidence;
  const held = unwrittenVisit(evidence)?.held;
  if (!held) return false;
  return select(facts.history, "fault", { fault: "partition", sidecarOf: entry.server }).some(
    ({ at, until = at }) => at <= held.at && entry.at <= until,
  );
}

/** Whether a seat was taken just as an API outage began, and was left during it. */
export function wasLeftBeforeArrivalWasStored(evidence: Evidence): boolean {
  const { entry, facts } = evidence;
  const arrival = unwrittenVisit(evidence)?.arrival;
  // The call waits for the API server only if the sidecar has not seen the hold.
  if (!arrival || arrival.at - arrival.since < 1500) return false;
  return apiOutages(facts).some(
    ({ region, at, until = at }) => region === facts.regionOf(entry.server) && at <= arrival.at && entry.at <= until,
  );
}

/** For a failure of a backend's call. `home` is the region in which the match's players are. */
export const ofCall =
  (shows: (call: EntryOf<"called">, home: string | undefined, evidence: Evidence) => unknown) =>
  (evidence: Evidence): unknown => {
    const { entry, ofMatch, facts } = evidence;
    return entry.type === "called" && shows(entry, facts.regionOf(select(ofMatch, "joined").at(-1)?.server), evidence);
  };

/** The calls that were running when the entry's server was taken for its match, unless that was in the region `home`. */
export function callsThatTook(
  { entry: { server, match }, ofServer, facts }: Evidence,
  home: string | undefined,
): EntryOf<"called">[] {
  const taken = select(ofServer, "became", { state: "Allocated", match }).at(-1);
  if (!taken || facts.regionOf(server) === home) return [];
  return select(facts.ofMatch(match), "called").filter(
    ({ call, since, at }) =>
      ["allocate", "repeat", "replace"].includes(call) && since <= taken.at && taken.at <= at + LAG_MS,
  );
}

/** Whether a repeat took the entry's server while the API server in `home` was down, for a match with a generation above zero. */
export function wasSplitInApiOutage(entry: EntryOf<"called">, home: string | undefined, evidence: Evidence): boolean {
  const { ofMatch, facts } = evidence;
  const isDown = (region: string | undefined, call: EntryOf<"called">): boolean => meetsApiOutage(call, region, facts);
  const [first] = select(ofMatch, "called", { server: select(ofMatch, "joined").at(-1)?.server });
  if (!first || !callsThatTook(evidence, home).some((each) => each.call === "repeat" && isDown(home, each)))
    return false;
  // A replacement outranks the second server once the outage ends. After a failover, the two can rank equally.
  if (first.call === "replace") return isDown(home, entry);
  const preferred = first.backend.slice(0, 2);
  return first.call === "allocate" && !first.via && preferred !== home && isDown(preferred, first);
}

/** Whether an allocator's watch was held back from before the match got its players' server until this call. */
export function mayLackMatch({ match, since }: EntryOf<"called">, { ofMatch, facts }: Evidence): boolean {
  const server = select(between(ofMatch, 0, since), "joined").at(-1)?.server;
  const taken = select(facts.ofServer(server, since), "became", { state: "Allocated", match }).at(-1);
  if (!taken) return false;
  return facts
    .faults(["allocator"], { server }, since, since)
    .some(({ fault, at, until = at }) => ["stalls", "relists"].includes(fault) && at <= taken.at && since < until);
}

export const isCutOff = ({ since, at }: EntryOf<"called">, region: string | undefined, facts: Facts): boolean =>
  facts.isImpaired(["network"], { region }, since, at);

/** A client checks a failed URL with its next call, but at the earliest this long after the failure. */
const FIRST_CHECK_MS = 2000;
const CHECK_ROUND_TRIP_MS = 1000;

/** Whether the call's client has failed to reach the region, and has made no call since that would have checked it again. */
export function isUnchecked(call: EntryOf<"called">, region: string | undefined, facts: Facts): boolean {
  const calls = select(facts.history, "called", { backend: call.backend, via: undefined });
  const failure = calls.findLast(
    (each) =>
      each.at <= call.since &&
      (each.isRerouted || ["OutcomeUnknownError", "UnavailableError"].includes(each.error ?? "")) &&
      isCutOff(each, region, facts),
  );
  return (
    failure !== undefined &&
    !calls.some(({ since }) => failure.at + FIRST_CHECK_MS <= since && since < call.since - CHECK_ROUND_TRIP_MS)
  );
}

/** An allocator notices a restore within 20 s, and then pauses for at most 90 s. */
const LONGEST_RESTORE_MS = 110_000;

/** Whether an earlier outage has left the region without a leader, so that the controller's wait begins only after an election. */
const awaitsElection = ({ region, at: restoredAt }: EntryOf<"fault">, facts: Facts): boolean =>
  longOutages(facts).some(
    ({ region: where, at, until = at }) =>
      where === region && at <= restoredAt && restoredAt < until + LONGEST_ELECTION_MS,
  );

/** The restore whose pause may still last at that time, because its region has had another controller since. */
export function prolongedRestore(facts: Facts, time: number): EntryOf<"fault"> | undefined {
  const changes = [...select(facts.history, "fault", { fault: "leader-changes" }), ...apiOutages(facts)];
  return select(between(facts.history, 0, time), "fault", { fault: "restore" }).find((restore) => {
    const { region, at, until = at } = restore;
    if (select(between(changes, at, until), "fault", { region }).length > 0) return time < at + LONGEST_RESTORE_MS;
    return awaitsElection(restore, facts) && time < until + LONGEST_ELECTION_MS;
  });
}

/** Whether the Pod was deleted during a restore's outage, which no controller could see, and the game's `Shutdown()` outlived that. */
export function wasDeletionUndone({ entry, ofServer, facts }: Evidence): boolean {
  const [deletion] = select(ofServer, "fault", { fault: "eviction" });
  const [shutdown] = select(ofServer, "stored", { state: "Shutdown", by: "sidecar" });
  if (!deletion || !shutdown) return false;
  const region = facts.regionOf(entry.server);
  return select(between(facts.history, 0, deletion.at), "fault", { fault: "restore", region }).some(({ at }) => {
    const rollbackAt = at + ROLLBACK_MS;
    return deletion.at <= rollbackAt && rollbackAt <= shutdown.at;
  });
}

/** Whether a replica started, and the entry's match then ended, while the backend that checks matches was down. */
export function endedBeforeFirstCheck({ entry, facts }: Evidence): boolean {
  if (entry.type !== "told") return false;
  const end = facts.hosted(entry.server).findLast((match) => uidOf(match) === entry.uid)?.end;
  if (!end) return false;
  const kill = { fault: "allocator-kills", forgetsEnds: true, region: facts.regionOf(entry.server) };
  return select(facts.history, "fault", { fault: "backend-restarts" }).some(
    ({ at, until = at }) =>
      at <= end.at &&
      end.at <= until &&
      select(between(facts.history, at - LONGEST_RESTART_MS, end.at), "fault", kill).length > 0,
  );
}

/** When the entry's server was taken, if its game had exited and no controller in its region had written since. */
export function takenAfterUnseenExit({ entry, ofServer, facts }: Evidence): number | undefined {
  const taken = select(ofServer, "stored", { by: "allocator", request: entry.match }).at(-1);
  const exit = ofServer.findLast(({ type }) => ["started", "asked", "closed"].includes(type));
  if (!taken || exit?.type !== "closed" || exit.at > taken.at) return undefined;
  const writes = select(between(facts.history, exit.at, taken.at), "stored", { by: "controller" });
  return writes.some(({ server }) => facts.regionOf(server) === facts.regionOf(entry.server)) ? undefined : taken.at;
}

/** Whether this report of a match's second or later crash, and a simultaneous one, got two servers in one region. */
export const splitsLaterCrash = ({ match, server, since, replaces = [] }: EntryOf<"called">, facts: Facts): boolean =>
  replaces.length > 1 &&
  select(facts.ofMatch(match), "called", { call: "replace", since }).some(
    (each) => each.server && each.server !== server && facts.regionOf(each.server) === facts.regionOf(server),
  );

/** The report of a crash that got the entry's server, and a simultaneous one that got a server in another region. */
function splitReports({ entry, facts }: Evidence): EntryOf<"called">[] {
  const reports = select(facts.ofMatch(entry.match), "called", { call: "replace" }).filter(({ server }) => server);
  const own = reports.find(({ server }) => server === entry.server);
  const other = reports.find(
    ({ since, server }) => since === own?.since && facts.regionOf(server) !== facts.regionOf(entry.server),
  );
  return own && other ? [own, other] : [];
}

/** Whether one report waited for a server in the lost one's full region, while the other went on to the players' region. */
export function wasSplitByFullRegion(_: EntryOf<"called">, home: string | undefined, evidence: Evidence): boolean {
  const { ofMatch, facts } = evidence;
  const [own, other] = splitReports(evidence);
  if (!own || !other || other.server !== select(ofMatch, "joined").at(-1)?.server) return false;
  const full = facts.regionOf(own.server);
  return (
    full === facts.regionOf(own.replaces?.at(-1)) &&
    !facts.servers.some((each) => facts.regionOf(each) === full && facts.wasAvailable(each, own.since, own.since)) &&
    select(between(facts.ofServer(own.server), own.since, own.at), "became", { state: "Ready" }).length > 0 &&
    // Its failed attempt there raises its server's generation above the other's.
    isHindered(own, home, facts)
  );
}

/** Whether the report that got the players' server had to skip the region of the entry's server, which the other report used. */
export function wasSplitBySkippedRegion(_: EntryOf<"called">, home: string | undefined, evidence: Evidence): boolean {
  const { ofMatch, facts } = evidence;
  const [own, other] = splitReports(evidence);
  if (!own || !other || other.server !== select(ofMatch, "joined").at(-1)?.server) return false;
  const skipped = facts.regionOf(own.server);
  return home !== undefined && other.backend.startsWith(home) && isHindered(other, skipped, facts);
}

/** The two reports of a crash, if only the one that did not get the entry's server has the players. */
function reportsWithEmptyServer(evidence: Evidence): EntryOf<"called">[] {
  const reports = splitReports(evidence);
  return reports[1]?.server === select(evidence.ofMatch, "joined").at(-1)?.server ? reports : [];
}

/** Whether one report went to the lost server's region, which the other avoided after a failure there. */
export function wasSplitByFailedRegion(evidence: Evidence): boolean {
  const { facts } = evidence;
  return reportsWithEmptyServer(evidence).some((report) => {
    const lost = facts.regionOf(report.replaces?.at(-1));
    return (
      facts.regionOf(report.server) !== lost &&
      facts.isImpaired(["network"], { region: lost }, report.since, report.since)
    );
  });
}

/** Whether one report left the lost server's full region, just before the other got a new server there. */
export function wasSplitByNewServer(evidence: Evidence): boolean {
  const { facts } = evidence;
  const [own, other] = reportsWithEmptyServer(evidence);
  if (!own || !other) return false;
  const lost = facts.regionOf(own.replaces?.at(-1));
  return (
    facts.regionOf(other.server) === lost &&
    !facts.servers.some((each) => facts.regionOf(each) === lost && facts.wasAvailable(each, own.since, own.since)) &&
    select(between(facts.ofServer(other.server), own.since, other.at), "became", { state: "Ready" }).length > 0
  );
}

/** Whether a confirmation by ID or a rejoin has ended the claim of the entry's server. */
export function wasConfirmedById({ entry, ofServer, ofMatch }: Evidence): boolean {
  const takenAt = select(ofServer, "became", { state: "Allocated" }).at(-1)?.at ?? Infinity;
  return select(ofMatch, "called").some(
    ({ call, server, at }) =>
      at >= takenAt && (call === "confirm" ? !server : call === "rejoin" && server === entry.server),
  );
}

/** Whether a repeat arrived after its match had finished, and started it again on the entry's server. */
export function wasRestartedByLateRepeat({ entry, ofServer, ofMatch }: Evidence): boolean {
  const taken = select(ofServer, "became", { state: "Allocated" }).at(-1);
  const [finished] = select(ofMatch, "finished");
  if (!taken || !finished || taken.at < finished.at) return false;
  // The judge allows no restart by a call that began before the end was asked for.
  const endedAt = select(ofMatch, "called", { call: "end", result: "Ended" })[0]?.since ?? 0;
  return select(ofMatch, "called", { call: "repeat", server: entry.server }).some(({ since }) => since >= endedAt);
}

/** Whether the match's latest server before two reports was one that they do not name, and that had ended in another region. */
export function wasSplitByEndedSpare(evidence: Evidence): boolean {
  const { ofMatch, facts } = evidence;
  const [own] = splitReports(evidence);
  if (!own) return false;
  const spare = select(between(ofMatch, 0, own.since), "became", { state: "Allocated" }).at(-1);
  if (!spare || own.replaces?.includes(spare.server)) return false;
  const lost = own.replaces?.at(-1);
  return (
    spare.region !== facts.regionOf(lost) &&
    [spare.server, lost].every((server) => isEnding(facts.stateAt(server, own.since)?.state ?? ""))
  );
}

/** How long a client looks for a match's current server before it confirms by ID. */
const CONFIRM_LOOKUP_MS = 3000;

/** Whether the match ended while a confirmation by ID waited for the dead region that its error names. */
export function endedDuringLookup(entry: EntryOf<"called">, home: string | undefined, { facts }: Evidence): boolean {
  const { call, match, server, error, message, since } = entry;
  if (call !== "confirm" || server || error !== "UnavailableError") return false;
  const [dead] = select(between(facts.history, 0, since), "fault", { fault: "dead-region" });
  if (!dead?.region || dead.region === home) return false;
  const outages = [`${urlOf(dead.region)}: no response`, `cluster "${dead.region}" did not respond`];
  if (!outages.some((each) => message?.includes(each))) return false;
  const played = facts.playing(match, since, since + 1)?.server;
  const lookupEnd = since + CONFIRM_LOOKUP_MS;
  // A match that timed out for lack of this confirmation is another failure.
  const hasOtherCause = between(facts.ofServer(played), since, lookupEnd).some(
    (each) => each.type === "fault" || (each.type === "finished" && each.match === match),
  );
  return hasOtherCause && facts.stateAt(played, lookupEnd)?.state !== "Allocated";
}
