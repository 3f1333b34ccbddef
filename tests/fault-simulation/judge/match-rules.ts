/** Rules about what players and their games see. */
import { mayHaveMissed } from "./call-rules.ts";
import { type Facts, isEnding, LAG_MS } from "./facts.ts";
import { between, type Entry, type EntryOf, select } from "./history.ts";
import { type Check, each, type Finding } from "./rule.ts";

/** Whether a backend or the game has confirmed the match that took the server. A game must do so before the claim's limit. */
function isConfirmed(
  server: string,
  calls: EntryOf<"called">[],
  takenAt: number,
  limitMs: number,
  facts: Facts,
): boolean {
  const past = facts.ofServer(server);
  // A later call counts once it is stored.
  const first = select(between(past, takenAt, Infinity), "stored").find(
    ({ state, values }) => state !== "Allocated" || values.claimed,
  );
  if (first?.state === "Allocated" && first.by === "sidecar") return true;
  const asked = select(between(past, takenAt, takenAt + limitMs - LAG_MS), "asked");
  return (
    calls.some(({ call, error, since }) => call === "confirm" && !error && since >= takenAt) ||
    asked.some(({ call, key, error }) => !error && (call === "TakeSeat" || key === "claimed"))
  );
}

/** Whether the match may rightly end: by its time limit, at a backend's request, or by a claim that nobody confirmed. */
function mayBeEnded({ server = "", match, at }: Entry, since: number, facts: Facts): boolean {
  const taken = select(facts.ofServer(server, since), "became", { state: "Allocated" }).at(-1);
  if (taken && at - taken.at >= facts.maxAllocatedMs - LAG_MS) return true;
  const present = between(facts.ofServer(server), taken?.at ?? since, at)
    .filter(({ type }) => type !== "called")
    .map((entry) => entry.match);
  const calls = [...new Set([match, ...present])]
    .flatMap((name) => select(facts.ofMatch(name), "called"))
    .filter((call) => call.since <= at && (call.server ?? server) === server);
  // A party without an ID becomes part of the match that it joins.
  if (calls.some((call) => call.call === "end" && (call.match === match || !facts.request(match)?.hasId))) return true;
  const limitMs = present.map((name) => facts.request(name)?.claimMs).find(Boolean);
  const returned = calls.filter((call) => call.at <= at && !mayHaveMissed(call, server, facts));
  return limitMs !== undefined && !isConfirmed(server, returned, taken?.at ?? 0, limitMs, facts);
}

function cutShort(left: EntryOf<"finished" | "cut">, facts: Facts): Finding {
  const { type, server, match, at } = left;
  const since = select(facts.ofServer(server, at), "joined", { match }).at(-1)?.at ?? at;
  return { wrong: type === "cut", excused: facts.hasFailed(server, since, at) || mayBeEnded(left, since, facts) };
}

function stranded(entry: EntryOf<"joined" | "stranded">, facts: Facts): Finding {
  const { type, server, match, at } = entry;
  const since = entry.type === "stranded" ? entry.since : at;
  const hasQuit = select(between(facts.ofServer(server), since - LAG_MS, at), "quit").length > 0;
  const isGuest = facts.request(match)?.kind !== "private";
  // A response that comes late can find its claim or its seats expired.
  const given = select(facts.ofServer(server, at), "called").findLast(
    (call) => (call.party ?? call.match) === match && call.since >= since && /allocate|replace|join/.test(call.call),
  );
  const isLate = given && given.at - since > LAG_MS && facts.isImpaired(["network", "allocator"], {}, since, given.at);
  return {
    wrong: type === "stranded",
    excused:
      hasQuit ||
      isLate ||
      facts.isImpaired(["sidecar"], { server }, since, at) ||
      facts.hasFailed(server, since, at) ||
      (isGuest && mayBeEnded(entry, since, facts)),
  };
}

function sharedGame({ server, game, match, at }: EntryOf<"joined">, facts: Facts): Finding {
  const ownerOf = (name: string): string | undefined => {
    const request = facts.request(name);
    if (request?.host) return ownerOf(request.host.match);
    return request?.kind === "backfill" ? undefined : (request?.world ?? name);
  };
  const owner = ownerOf(match);
  const others = select(facts.ofServer(server, at), "joined", { game });
  return owner ? { wrong: others.some((other) => (ownerOf(other.match) ?? owner) !== owner) } : undefined;
}

function wrongSettings({ match, settings }: EntryOf<"joined">, facts: Facts): Finding {
  const asked = facts.request(match)?.settings;
  return asked && { wrong: Object.entries(asked).some(([name, value]) => settings?.[name] !== value) };
}

function heldBuild({ build, at }: EntryOf<"joined">, { history }: Facts): Finding {
  const changes = select(history, "operated").filter((change) => change.at <= at);
  const holds = changes.filter(({ held }) => held && !changes.some(({ allowed }) => allowed === held));
  return holds.length > 0 ? { wrong: holds.some(({ held }) => held === build) } : undefined;
}

function splitWorld(began: EntryOf<"began">, facts: Facts): Finding {
  if (!began.world) return undefined;
  return {
    wrong: select(facts.history, "began", { world: began.world }).some(
      ({ server, game, at }) =>
        server !== began.server &&
        at <= began.at &&
        select(facts.ofServer(server, began.at), "closed", { game }).length === 0,
    ),
    excused: facts.hasLostData(began.server, began.at, began.at),
  };
}

/** Whether the allocation was made after the server's last reset, and was ended before any game saw it. */
function wasEndedUnseen({ server, state, allocation, at }: EntryOf<"began">, facts: Facts): boolean {
  const versions = facts.versions(server, at);
  const reset = versions.findLastIndex((version) => version.state !== "Allocated" && !isEnding(version.state));
  return (
    state === "Shutdown" &&
    versions.findIndex((version) => version.allocation === allocation) > reset &&
    versions.slice(reset + 1).some((version) => isEnding(version.state)) &&
    select(facts.ofServer(server, at), "began", { allocation }).length === 1
  );
}

function inherits(began: EntryOf<"began">, facts: Facts): boolean {
  const { state, isConfirmed, match, at } = began;
  if (state !== "Allocated" && !wasEndedUnseen(began, facts)) return true;
  // A join has cancelled the game's Ready(), so its match goes on.
  const [first] =
    facts.hosted(began.server).find(({ versions }) => versions.some((each) => each.allocation === began.allocation))
      ?.versions ?? [];
  const hasBegun = first && select(between(facts.ofServer(began.server), first.at, at), "began", { match }).length > 1;
  if (hasBegun) return false;
  const request = facts.request(match);
  const confirmations = select(facts.ofMatch(match), "called", { call: "confirm" });
  return Boolean(isConfirmed && request && !request.echoes && !confirmations.some(({ since }) => since <= at));
}

/** A game is stopped only after its server has ended, or has been reset for the next process. */
function needlessStop({ server, game, at }: EntryOf<"signalled">, facts: Facts): Finding {
  const started = select(facts.ofServer(server, at), "started").at(-1);
  if (!started || started.isTestRun) return undefined;
  const since = between(facts.ofServer(server), started.at, at);
  const { state = "" } = facts.stateAt(server, at) ?? {};
  const wasReset =
    state === "Scheduled" &&
    (select(since, "became").length > 0 ||
      facts.stateAt(server, started.at - LAG_MS)?.state !== state ||
      facts.isImpaired(["sidecar"], { server }, started.at, started.at));
  return {
    wrong: !isEnding(state) && !wasReset && select(since, "quit", { game }).length === 0,
    excused: facts.hasLostData(server, at, at) || facts.hasFailed(server, at, at),
  };
}

function lostSave({ type, server, at }: EntryOf<"saved" | "unsaved">, facts: Facts): Finding {
  if (select(facts.ofServer(server, at), "started").at(-1)?.isTestRun) return undefined;
  return { wrong: type === "unsaved", excused: facts.hasFailed(server, at, at) };
}

export const MATCH_RULES = {
  "no match is cut short": each(["finished", "cut"], cutShort),
  "players reach the game that they were given": each(["joined", "stranded"], stranded),
  "no game serves two matches": each("joined", sharedGame),
  "players get the settings that they asked for": each("joined", wrongSettings),
  "no player gets a build that is held back": each("joined", heldBuild),
  "a world has one game at a time": each("began", splitWorld),
  "a game inherits nothing from the last match": each("began", (began, facts) => ({ wrong: inherits(began, facts) })),
  "one process sees each allocation": each("began", ({ server, allocation, state, at }, facts) => ({
    wrong: state === "Allocated" && select(facts.ofServer(server, at), "began", { allocation, state }).length > 1,
  })),
  "a launched process gets no second allocation": each("began", ({ server, match, at }, facts) => {
    const started = select(facts.ofServer(server, at), "started").at(-1);
    if (!started || !facts.request(match)?.settings) return undefined;
    return { wrong: select(between(facts.ofServer(server), started.at, at), "began").length > 1 };
  }),
  "a game is stopped only when its run is over": each("signalled", needlessStop),
  "a game that is stopped has time to save": each(["saved", "unsaved"], lostSave),
} satisfies Record<string, Check>;
