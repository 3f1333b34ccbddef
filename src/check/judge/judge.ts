/** Decides whether Stadion kept its promises in a history. A rule is silent if the history has none of the entries that it reads. */
import { Facts } from "./facts.ts";
import { between, describeEntry, type Entry, type EntryOf, type History, select } from "./history.ts";

/** Returns the entries that break the rule. */
type Check = (facts: Facts) => Entry[];

const each =
  <T extends Entry["type"]>(type: T, isWrong: (entry: EntryOf<T>, facts: Facts) => unknown): Check =>
  (facts) =>
    select(facts.history, type).filter((entry) => isWrong(entry, facts));

/** Reports the last change of each server of a settled fleet that is wrong. */
const eachSettledServer =
  (isWrong: (server: EntryOf<"settled">["servers"][number], fleet: EntryOf<"settled">) => unknown): Check =>
  (facts) =>
    select(facts.history, "settled").flatMap((fleet) =>
      fleet.servers
        .filter((server) => isWrong(server, fleet))
        .map(({ server }) => ({ ...fleet, servers: [], server, match: facts.stateAt(server, fleet.at)?.match })),
    );

/** Longer than a watch lags in a healthy cluster. */
const LAG_MS = 3000;

/** A backend has ended a match on the server, or the match that took the server has a claim that nobody confirmed. */
function mayBeEnded({ server, match, at }: Entry, since: number, facts: Facts): boolean {
  const taken = select(facts.ofServer(server, since), "became", { state: "Allocated" }).at(-1);
  const present = between(facts.ofServer(server), taken?.at ?? since, at)
    .filter(({ type }) => type !== "called")
    .map((entry) => entry.match);
  const calls = [...new Set([match, ...present])]
    .flatMap((name) => select(facts.ofMatch(name), "called"))
    .filter((call) => call.since <= at && (call.server ?? server) === server);
  // A party without an ID becomes part of the match that it joins.
  if (calls.some((call) => call.call === "end" && (call.match === match || !facts.request(match)?.hasId))) return true;
  const isConfirmed = calls.some(
    (call) => call.call === "confirm" && !call.error && call.since >= (taken?.at ?? 0) && call.at <= at,
  );
  return !isConfirmed && present.some((name) => facts.request(name)?.hasClaim);
}

function isCutShort(cut: EntryOf<"cut">, facts: Facts): boolean {
  const since = select(facts.ofServer(cut.server, cut.at), "joined", { match: cut.match }).at(-1)?.at ?? cut.at;
  return !facts.hasFailed(cut.server, since, cut.at) && !mayBeEnded(cut, since, facts);
}

function isStranded(entry: EntryOf<"stranded">, facts: Facts): boolean {
  const { server, since, at } = entry;
  const hasQuit = select(between(facts.ofServer(server), since - LAG_MS, at), "quit").length > 0;
  const isGuest = facts.request(entry.match)?.kind !== "private";
  if (hasQuit || facts.isDisturbed(since, at) || facts.hasFailed(server, since, at)) return false;
  return !(isGuest && mayBeEnded(entry, since, facts));
}

/** A repeat after the end starts a new match, which a backend has then confirmed although it has no players. */
function isConfirmedRestart({ match, server }: Entry, facts: Facts): boolean {
  const story = facts.ofMatch(match);
  const [finished] = select(story, "finished");
  const taken = select(story, "became", { server, state: "Allocated" }).at(-1);
  if (!finished || !taken || taken.at < finished.at) return false;
  // A call during which a backend ended the match must not start it again.
  const endedAt = select(between(story, 0, taken.at), "called", { call: "end", result: "Ended" })[0]?.since ?? 0;
  return (
    select(story, "called", { call: "repeat", server }).some(({ since }) => since >= endedAt) &&
    select(story, "called", { call: "confirm" }).some(({ at }) => at >= taken.at)
  );
}

function sharesGame({ server, game, match, at }: EntryOf<"joined">, facts: Facts): boolean {
  const ownerOf = (name: string): string | undefined => {
    const request = facts.request(name);
    return request?.kind === "backfill" ? undefined : (request?.world ?? name);
  };
  const owner = ownerOf(match);
  const others = select(facts.ofServer(server, at), "joined", { game });
  return owner !== undefined && others.some((other) => (ownerOf(other.match) ?? owner) !== owner);
}

function namesWrongServer(entry: EntryOf<"called">, facts: Facts): boolean {
  const { call, match, server, since, at, result } = entry;
  const playing = facts.playing(match, since, at);
  if (!["repeat", "rejoin", "get"].includes(call) || !playing || !server || server === playing.server) return false;
  if (result === "Ended" || facts.hasLostData(playing.at, at)) return false;
  const { region } = facts.stateAt(playing.server, at) ?? {};
  if (facts.stateAt(server, at)?.region === region) return true;
  // A repeat that cannot reach its match's cluster looks like a new match. Nothing then shows which server has the players.
  const takenAt = select(facts.ofServer(server, at), "became", { state: "Allocated", match }).at(-1)?.at ?? 0;
  return !select(facts.ofMatch(match), "called", { call: "repeat" }).some(
    (repeat) =>
      (repeat === entry || (repeat.since <= takenAt && takenAt <= repeat.at)) &&
      facts.faults(repeat.since, repeat.at).some(({ cutsOff }) => cutsOff === region),
  );
}

function deniesMatch({ call, match, server, since, at, result, error }: EntryOf<"called">, facts: Facts): boolean {
  const playing = facts.playing(match, since, at);
  if (!playing || facts.hasLostData(playing.at, at)) return false;
  if (call === "list" && (since < playing.at + LAG_MS || facts.isDisturbed(since, at))) return false;
  if (call !== "get" && (server ?? playing.server) !== playing.server) return false;
  return ["Ended", "AlreadyEnded", "NotFound", "MatchNotFoundError", "ServerEndedError"].includes(
    error ?? result ?? "",
  );
}

/** The server has hosted another private match since well before the call. */
function findsOtherMatch({ match, server, since, at, result }: EntryOf<"called">, facts: Facts): boolean {
  const guest = select(facts.ofServer(server, since - LAG_MS), "joined").at(-1)?.match;
  if (result !== "Running" || !guest || guest === match || facts.isDisturbed(since, at)) return false;
  if (facts.request(match)?.kind === "backfill") return false;
  return facts.request(guest)?.kind === "private" && facts.playing(guest, since, at)?.server === server;
}

/** The players need not have arrived yet. */
function missesNewMatch({ call, match, error, since, at }: EntryOf<"called">, facts: Facts): boolean {
  if (call !== "get" || error !== "MatchNotFoundError" || facts.hasLostData(since, at)) return false;
  const made = select(facts.ofMatch(match), "called").findLast(
    (each) => ["allocate", "replace"].includes(each.call) && each.at <= since,
  );
  const state = facts.stateAt(made?.server, at);
  return state?.match === match && state.at <= since && facts.request(match)?.kind === "private";
}

function isNotLoaded({ server, since, at, result }: EntryOf<"called">, facts: Facts): boolean {
  if (result !== "Loaded" || facts.hasLostData(since, at)) return false;
  const allocations = select(facts.ofServer(server, at), "became", { state: "Allocated" });
  const taken = allocations.find((allocation) => allocation.at >= (facts.stateAt(server, since - LAG_MS)?.at ?? 0));
  return taken !== undefined && select(between(facts.ofServer(server), taken.at, at), "loaded").length === 0;
}

function overlooksServer({ call, match, region, reason, since, at }: EntryOf<"called">, facts: Facts): boolean {
  const request = facts.request(match);
  if (reason !== "NO_SERVER" || call === "rejoin" || request?.kind !== "private" || facts.isDisturbed(request.at, at))
    return false;
  const tried = select(facts.ofMatch(match), "called").map(({ server }) => server);
  return facts.servers.some((server) => {
    const last = facts.stateAt(server, at);
    const isAllowed = (region ?? last?.region) === last?.region && !tried.includes(server);
    return last?.state === "Ready" && last.at < since - LAG_MS && isAllowed && !facts.hasFailed(server, at, at);
  });
}

function splitsWorld(began: EntryOf<"began">, facts: Facts): boolean {
  if (!began.world || facts.hasLostData(began.at, began.at)) return false;
  return select(facts.history, "began", { world: began.world }).some(
    ({ server, game, at }) =>
      server !== began.server &&
      at <= began.at &&
      select(facts.ofServer(server, began.at), "closed", { game }).length === 0,
  );
}

function inherits({ state, isConfirmed, match, at }: EntryOf<"began">, facts: Facts): boolean {
  if (state !== "Allocated") return true;
  const request = facts.request(match);
  const confirmations = select(facts.ofMatch(match), "called", { call: "confirm" });
  return Boolean(isConfirmed && request && !request.echoes && !confirmations.some(({ since }) => since <= at));
}

/** The longest time from a restart that goes wrong until the idle servers have been replaced. */
const PAUSE_MS = 90_000;

/** True if a match in this region has just been given a later process of its Pod, which hung or failed to load. A caller's map does not count. */
const hasRelaunchFailed = (facts: Facts, region: string | undefined, at: number): boolean =>
  select(between(facts.history, at - PAUSE_MS, at), "started").some((started) => {
    const past = facts.ofServer(started.server, at);
    const host = facts.stateAt(started.server, started.at);
    if (started.number === 1 || host?.state !== "Allocated" || host.region !== region) return false;
    const next = past.slice(past.indexOf(started) + 1).find(({ type }) => /^(started|loaded|hung|fault)$/.test(type));
    return next?.type === "hung" || (next?.type === "fault" && next.fault !== "missing map");
  });

const losesIdleServer: Check = (facts) => {
  const firstChange = select(facts.history, "operated")[0]?.at ?? Number.POSITIVE_INFINITY;
  return select(facts.history, "became", { state: "Shutdown" }).filter(({ server, at }) => {
    const past = facts.ofServer(server, at);
    const before = select(past, "became").at(-2);
    if (before?.state !== "Ready" || at >= firstChange || facts.isDisturbed(at, at)) return false;
    if (select(past, "became", { state: "Allocated" }).length > 0 && hasRelaunchFailed(facts, before.region, at))
      return false;
    return !facts.hasFailed(server, before.at, at) && !select(past, "quit").some((quit) => quit.at >= before.at);
  });
};

const playsHeldBuild: Check = ({ history }) =>
  select(history, "operated").flatMap(({ held, at }) => {
    if (!held) return [];
    const until = select(history, "operated", { allowed: held })[0]?.at ?? Number.POSITIVE_INFINITY;
    return select(between(history, at, until), "joined", { build: held });
  });

const goesUnserved: Check = (facts) => {
  const settledAt = select(facts.history, "settled").at(-1)?.at ?? Number.POSITIVE_INFINITY;
  return select(facts.history, "requested")
    .filter(({ at, match }) => at >= settledAt && select(facts.ofMatch(match), "joined").length === 0)
    .flatMap(({ match }) => facts.ofMatch(match).slice(-1));
};

const RULES = {
  "no match is cut short": each("cut", isCutShort),
  "players reach the game that they were given": each("stranded", isStranded),
  "no game serves two matches": each("joined", sharesGame),
  "players get the settings that they asked for": each("joined", ({ match, settings }, facts) =>
    Object.entries(facts.request(match)?.settings ?? {}).some(([name, value]) => settings?.[name] !== value),
  ),
  "no player gets a build that is held back": playsHeldBuild,
  "all players of a match meet on one server": each("called", namesWrongServer),
  "a running match is not reported as over": each("called", deniesMatch),
  "a caller finds the match that it has made": each("called", missesNewMatch),
  "a match ID finds no other match": each("called", findsOtherMatch),
  "a game that is reported as loaded has loaded": each("called", isNotLoaded),
  "no request is refused while a server is Ready": each("called", overlooksServer),
  "a valid request is not called invalid": each(
    "called",
    ({ error, reason = "" }) => error === "InvalidRequestError" && !["SERVER_SHARED", "BAD_POLICY"].includes(reason),
  ),
  "a world has one game at a time": each("began", splitsWorld),
  "a game inherits nothing from the last match": each("began", inherits),
  "one process sees each allocation": each(
    "began",
    ({ server, allocation, state, at }, facts) =>
      state === "Allocated" && select(facts.ofServer(server, at), "began", { allocation, state }).length > 1,
  ),
  "a working game is not called Unhealthy": each(
    "became",
    ({ server, state, at }, facts) =>
      state === "Unhealthy" && !facts.ofServer(server, at).some(({ type }) => type === "fault" || type === "hung"),
  ),
  "an idle server is not replaced without a reason": losesIdleServer,
  "an Update changes only what its author changed": each("updated", ({ lost }) => lost.length > 0),
  "an Update that adds an annotation is accepted": each("updated", ({ error }) => error),
  "no server leaks": (facts) =>
    eachSettledServer(({ state }) => state === "Allocated")(facts).filter((entry) => !isConfirmedRestart(entry, facts)),
  "each fleet refills": each(
    "settled",
    ({ servers, replicas }) =>
      servers.filter(({ state }) => state === "Ready" || state === "Allocated").length < replicas,
  ),
  "a release finishes": each("settled", ({ servers, build }) =>
    servers.some((server) => build && server.state === "Ready" && server.build !== build),
  ),
  "a drain finishes": eachSettledServer(({ state, isOnDrainedNode }) => state === "Ready" && isOnDrainedNode),
  "each request is served once the faults have stopped": goesUnserved,
} satisfies Record<string, Check>;

export type Rule = keyof typeof RULES;

export interface Violation {
  /** What should have held. */
  readonly rule: Rule;
  readonly entry: Entry;
}

/** In the order of time. */
export function judge(history: History): Violation[] {
  const facts = new Facts(history);
  return (Object.keys(RULES) as Rule[])
    .flatMap((rule) => RULES[rule](facts).map((entry) => ({ rule, entry })))
    .sort((a, b) => a.entry.at - b.entry.at);
}

const STORY_LINES = 24;
const CONTEXT_LINES = 5;

/** What led up to a violation: the last entries of its match and its servers, and the last faults and changes. */
export function storyOf({ entry }: Violation, history: History): string[] {
  const past = history.filter((other) => other.at <= entry.at && other !== entry && other.type !== "settled");
  const ofMatch = past.filter(({ match }) => match && match === entry.match);
  const unready = entry.type === "settled" ? entry.servers.filter(({ state }) => state !== "Ready").slice(0, 1) : [];
  const servers = new Set([entry, ...ofMatch, ...unready].map(({ server }) => server));
  const ofServers = past.filter(
    ({ server, at }) => server && servers.has(server) && (server === entry.server || at >= (ofMatch[0]?.at ?? 0)),
  );
  const context = past.filter(({ server, match, at }) => !server && !match && at <= (ofServers.at(-1)?.at ?? at));
  const shown = new Set([
    ...ofMatch.slice(-STORY_LINES),
    ...ofServers.slice(-STORY_LINES),
    ...context.slice(-CONTEXT_LINES),
  ]);
  return [...past.filter((other) => shown.has(other)), entry].map(describeEntry);
}
