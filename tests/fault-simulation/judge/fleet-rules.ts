/** Rules about what an operator sees: idle servers, releases, and the fleet once the faults have stopped. */
import { type Facts, LAG_MS } from "./facts.ts";
import { between, type Entry, type EntryOf, select } from "./history.ts";
import { type Check, each, type Finding } from "./rule.ts";

/** A rule about each server of a settled fleet. Its entries name the server and its last match. */
const eachSettledServer =
  (isWrong: (server: EntryOf<"settled">["servers"][number], entry: Entry, facts: Facts) => unknown): Check =>
  (facts) =>
    select(facts.history, "settled").flatMap((fleet) =>
      fleet.servers.map((settled) => {
        const { server } = settled;
        const entry = { ...fleet, servers: [], server, match: facts.stateAt(server, fleet.at)?.match };
        return { entry, isWrong: Boolean(isWrong(settled, entry, facts)), isExcused: false };
      }),
    );

const isStarting = (state: string): boolean =>
  /^(PortAllocation|Creating|Starting|Scheduled|RequestReady)$/.test(state);

/** A repeat after the end starts a new match, which a backend has then confirmed although it has no players. */
function isConfirmedRestart({ match, server }: Entry, facts: Facts): boolean {
  const story = facts.ofMatch(match);
  const finished = select(story, "finished")[0] ?? select(story, "cut").at(-1);
  const taken = select(story, "became", { server, state: "Allocated" }).at(-1);
  if (!finished || !taken || taken.at < finished.at) return false;
  // A call during which a backend ended the match must not start it again.
  const endedAt = select(between(story, 0, taken.at), "called", { call: "end", result: "Ended" })[0]?.since ?? 0;
  return (
    select(story, "called", { call: "repeat", server }).some(({ since }) => since >= endedAt) &&
    select(story, "called", { call: "confirm" }).some(({ at }) => at >= taken.at)
  );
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

function lostIdleServer({ server, state, at }: EntryOf<"became">, facts: Facts): Finding {
  const past = facts.ofServer(server, at);
  const before = select(past, "became").at(-2);
  if (before?.state !== "Ready" || at >= (select(facts.history, "operated")[0]?.at ?? Infinity)) return undefined;
  const wasUsed = select(between(past, 0, before.at), "became", { state: "Allocated" }).length > 0;
  return {
    wrong: state === "Shutdown" && !select(past, "quit").some((quit) => quit.at >= before.at),
    excused:
      facts.hasFailed(server, before.at, at) ||
      facts.isImpaired(["controller", "sidecar"], { server }, at, at) ||
      (wasUsed && hasRelaunchFailed(facts, before.region, at)),
  };
}

function rejectedBuild({ call, match, server, since, at }: EntryOf<"called">, facts: Facts): Finding {
  const region = facts.regionOf(server);
  const undo = select(facts.history, "operated", { region }).find(
    (each) => each.rejected && each.at < since - LAG_MS / 2,
  );
  const request = facts.request(match);
  const isFirstCall = call === "allocate" && request?.kind !== "world" && request?.at === since;
  if (!undo || !server || !(isFirstCall || call === "preview")) return undefined;
  // A server near its time limit is an even worse choice.
  const states = call === "preview" && facts.maxAllocatedMs === Infinity ? ["Ready", "Allocated"] : ["Ready"];
  const isRejected = (name: string): boolean => facts.versions(name)[0]?.build === undo.rejected;
  // A selector never joins a world.
  const hostsWorld = (name: string): boolean =>
    facts.stateAt(name, since)?.state === "Allocated" &&
    facts.request(facts.versions(name, since).at(-1)?.request)?.kind === "world";
  const hasChoice = facts.servers.some(
    (other) =>
      facts.regionOf(other) === region &&
      !isRejected(other) &&
      !hostsWorld(other) &&
      states.some((state) => facts.wasAvailable(other, since, other === server ? since : at, state)),
  );
  if (!hasChoice) return undefined;
  return {
    wrong: isRejected(server),
    excused: facts.isImpaired(["allocator", "controller"], { region }, since - LAG_MS / 2, at),
  };
}

function oldBuild({ server, by, state, build, at }: EntryOf<"stored">, facts: Facts): Finding {
  if (by !== "allocator" || state !== "Allocated") return undefined;
  const before = facts.versions(server).findLast((version) => version.at < at);
  const region = facts.regionOf(server);
  const rolled = select(between(facts.history, 0, at), "rolled", { region }).at(-1);
  if (before?.state !== "Ready" || !rolled?.complete || rolled.at > at - LAG_MS) return undefined;
  return {
    wrong: build !== rolled.complete,
    excused: facts.isImpaired(["allocator", "controller"], { region }, at - LAG_MS, at),
  };
}

const goesUnserved: Check = (facts) => {
  const settledAt = select(facts.history, "settled").at(-1)?.at ?? Number.POSITIVE_INFINITY;
  return select(between(facts.history, settledAt, Infinity), "requested").map((request) => {
    const story = facts.ofMatch(request.match);
    return { entry: story.at(-1) ?? request, isWrong: select(story, "joined").length === 0, isExcused: false };
  });
};

export const FLEET_RULES = {
  "a working game is not called Unhealthy": each("became", ({ server, state, at }, facts) => ({
    wrong: state === "Unhealthy",
    excused: facts.ofServer(server, at).some(({ type }) => type === "fault" || type === "hung"),
  })),
  "an idle server is not replaced without a reason": each("became", lostIdleServer),
  "a rejected build is a last resort": each("called", rejectedBuild),
  "a complete release gives no new match the old build": each("stored", oldBuild),
  "a broken release leaves the stable revision running": each("operated", ({ stableReplicas }) =>
    stableReplicas === undefined ? undefined : { wrong: stableReplicas === 0 },
  ),
  "an Update changes only what its author changed": each("updated", ({ lost }) => ({ wrong: lost.length > 0 })),
  "an Update that adds an annotation is accepted": each("updated", ({ error }) => ({ wrong: error })),
  "no server leaks": eachSettledServer(
    ({ state }, entry, facts) => state === "Allocated" && !isConfirmedRestart(entry, facts),
  ),
  "each fleet refills": each("settled", ({ servers, replicas }) => ({
    wrong: servers.filter(({ state }) => state === "Ready" || state === "Allocated").length < replicas,
  })),
  "each fleet removes its surplus": each("settled", ({ servers, maxReady }) =>
    maxReady === undefined ? undefined : { wrong: servers.filter(({ state }) => state === "Ready").length > maxReady },
  ),
  "a release finishes": each("settled", ({ servers, build }) => ({
    wrong: servers.some((server) => server.state === "Ready" && server.build !== build),
    // A blocked release resumes when a new server becomes Ready, so it has not stopped while one is starting.
    excused: !build && !servers.some(({ state }) => isStarting(state)),
  })),
  "a drain finishes": eachSettledServer(({ state, isOnDrainedNode }) => state === "Ready" && isOnDrainedNode),
  "each request is served once the faults have stopped": goesUnserved,
} satisfies Record<string, Check>;
