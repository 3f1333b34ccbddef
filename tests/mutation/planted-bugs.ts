/** Small bugs that the tests must notice. Each replaces one piece of text in a source file. */
import { type Feature, featuresOf } from "../fault-simulation/explore/features.ts";

export interface PlantedBug {
  readonly effect: string;
  readonly file: string;
  readonly from: string;
  readonly to: string;
  /** One of these rules must fail. A bug also shifts the rest of a run, which can bring out an unrelated failure. */
  readonly breaks?: readonly string[];
  /** Seeds with all of these are tried first, which only saves time. */
  readonly likelyWith?: readonly Feature[];
  /** For a combination that no seed draws: every run has exactly these. */
  readonly features?: readonly Feature[];
  /** For a bug that the simulation cannot show: the test file that must fail instead. */
  readonly test?: string;
}

/** The features of a run that searches for the bug. Its callers use match IDs, because stored results would avoid several bugs. */
export const featuresFor = (bug: PlantedBug, seed: number): readonly Feature[] =>
  bug.features ?? featuresOf(seed).filter((feature) => feature !== "stored-results");

/** Returns the source with the bug. Throws unless the text to replace occurs exactly once. */
export function plant({ file, from, to }: PlantedBug, source: string): string {
  const parts = source.split(from);
  if (parts.length === 2) return parts.join(to);
  throw new Error(
    `${file} must contain ${JSON.stringify(from)} once, got ${parts.length - 1}; update tests/mutation/planted-bugs.ts`,
  );
}

export const PLANTED_BUGS: Readonly<Record<string, PlantedBug>> = {
  "open-old-set": {
    effect: "a waiting request takes an old server that has returned to Ready",
    file: "src/controllers/fleet/decide-closed.ts",
    from: 'return replicas === 0 || rollout.phase === "Complete";',
    to: "return false;",
    // Explored fleets are rarely full, so one test of the simulation has a smaller fleet.
    test: "tests/fault-simulation/explore/explore.test.ts",
  },
  "stale-scale-down": {
    effect: "scale-down rereads the server, and so removes one that was just allocated",
    file: "src/controllers/gameserverset/server-requests.ts",
    from: "const send = () => client.update(GAMESERVERS, { ...ended, status",
    to: "const send = async () => client.update(GAMESERVERS, { ...ended, metadata: { ...ended.metadata, resourceVersion: (await client.get(GAMESERVERS, server.metadata.namespace, server.metadata.name)).metadata.resourceVersion }, status",
    breaks: ["a server in use is not removed"],
    likelyWith: ["rushes"],
  },
  "late-commit": {
    effect: "a write that may still arrive counts as a conflict",
    file: "src/allocation/write/guarded-write.ts",
    from: 'return inDoubt ? undefined : { type: "conflict", current };',
    to: 'return { type: "conflict", current };',
    breaks: ["a request takes at most one server in a cluster", "a refused request takes no server"],
    likelyWith: ["late-commits"],
  },
  "unseen-allocation": {
    effect: "Ready() undoes an allocation that the game has not seen",
    file: "src/sdkserver/writes/decide-state.ts",
    from: "if (hasUnseenAllocation(gameServer, seenAllocation) &&",
    to: "if (false &&",
    breaks: ["only a game that has seen an allocation undoes it"],
    likelyWith: ["racing-calls"],
  },
  "unheard-allocation": {
    effect: "after a repeated unlock, an idle game's reset erases an allocation's count and seats",
    file: "src/sdkserver/writes/read-first.ts",
    from: "this.#unheard.add(before, counted(), seen)",
    to: "{}",
    breaks: ["a match keeps what its allocation has set", "a player keeps a seat that is held or taken"],
    likelyWith: ["blind-resets", "counters"],
  },
  "kept-lists": {
    effect: "a reset keeps the last match's lists",
    file: "src/rules/match/reset.ts",
    from: "...(status.lists && { lists: spec.lists ?? {} }),",
    to: "",
    breaks: ["a run starts with the template's values"],
    likelyWith: ["reuse"],
  },
  "reuse-with-seats": {
    effect: "a server is reused while seats are held",
    file: "src/rules/gameserver/reuse.ts",
    from: " || readMatch(server).holds.length > 0",
    to: "",
    breaks: ["a player keeps a seat that is held or taken"],
    likelyWith: ["reuse", "seats"],
  },
  "silent-claim": {
    effect: "a claim timeout ends a server whose SDK server is silent",
    file: "src/controllers/allocation/claim-controller.ts",
    from: 'result === "replied" || isDevelopment(server)',
    to: "result",
    breaks: ["no match is cut short"],
    likelyWith: ["claims", "partitions"],
  },
  "silent-load": {
    effect: "a load timeout ends a server whose SDK server is silent",
    file: "src/controllers/allocation/load-controller.ts",
    from: 'result !== "silent" || reason === "MaxLoadSeconds"',
    to: "true",
    breaks: ["no match is cut short"],
    likelyWith: ["load-seconds", "restore"],
  },
  "forgotten-ports": {
    effect: "a restarted controller does not count the ports in use",
    file: "src/controllers/ports/port-allocator.ts",
    from: "add: (server) => this.observe(server),",
    to: "add: () => {},",
    breaks: ["invariant 1: no port is given out twice while others are free"],
    likelyWith: ["leader-changes"],
  },
  "deposed-leader": {
    effect: "a deposed leader sends a write that had waited",
    file: "src/kube/runtime/write-fence.ts",
    from: "            fence.expire();\n",
    to: "",
    // A timer stops such a write first, unless the process is paused. The simulation pauses none.
    test: "src/kube/runtime/write-fence.test.ts",
  },
  "replaced-server": {
    effect: "a replaced server still answers to its match ID",
    file: "src/rules/match/decide-match.ts",
    from: "found.running.filter((match) => !markOf(match).replaced)",
    to: "found.running",
    breaks: ["a server that was reported as lost is not returned"],
    likelyWith: ["keys", "replaces", "freezes"],
  },
  "kept-confirmation": {
    effect: "a confirmation outlives its match",
    file: "src/rules/match/keys.ts",
    from: '[CLAIMED_ANNOTATION]: { lasts: "match"',
    to: '[CLAIMED_ANNOTATION]: { lasts: "run"',
    breaks: ["a game inherits nothing from the last match"],
    likelyWith: ["claims", "ready-again"],
  },
  "unsaved-run": {
    effect: "the next run starts before its number is in the journal",
    file: "src/sdkserver/runs/game-runs.ts",
    from: "Promise.all([keep?.(next), this",
    to: "Promise.all([this",
    breaks: ["a game is stopped only when its run is over"],
    likelyWith: ["reuse", "sidecar-kills"],
  },
  "expiring-seats": {
    effect: "every seat expires, even if its player has arrived",
    file: "src/sdkserver/seats/decide-seats.ts",
    from: "    const isPresent =",
    to: '    return expire.includes(id) ? "expired" : "first";\n    const isPresent =',
    breaks: ["a player keeps a seat that is held or taken"],
    likelyWith: ["seats"],
  },
  "no-lookup": {
    effect: "the client does not look for a match in other clusters",
    file: "clients/node/src/home.ts",
    from: "if (!lookup || endpoints.length < 2",
    to: "if (true || endpoints.length < 2",
    breaks: ["all players of a match meet on one server"],
    likelyWith: ["failover", "repeats"],
  },
  "old-lifetime": {
    effect: "a lifetime period keeps the start of the last one",
    file: "src/controllers/lifetime/controller.ts",
    from: "hasBegun ? clock.monotonic() : (known?.startedBy ?? estimateStart(server, period, clock))",
    to: "known?.startedBy ?? (hasBegun ? clock.monotonic() : estimateStart(server, period, clock))",
    breaks: ["a server in use is not removed"],
    likelyWith: ["lifetime"],
  },
  "false-success": {
    effect: "any newer version confirms a write in doubt",
    file: "src/allocation/write/guarded-write.ts",
    from: 'type: applied ? "applied" : "conflict"',
    to: 'type: applied || inDoubt ? "applied" : "conflict"',
    breaks: ["a caller gets a server that was allocated to its match"],
    likelyWith: ["outage-during-write"],
  },
  "dropped-server": {
    effect: "a failed write drops its server from the cache",
    file: "src/allocation/write/committer.ts",
    from: 'if (outcome.type === "gone") cache.delete(base);',
    to: 'if (!("current" in outcome)) cache.delete(base);',
    breaks: ["each request is served once the faults have stopped", "no request is refused while a server is Ready"],
    features: ["rejected-writes"],
  },
  "discarded-journal": {
    effect: "the journal check requires an optional field",
    file: "src/sdkserver/writes/stored-changes.ts",
    from: "isSerial(value.addedAt ?? 0)",
    to: "isSerial(value.addedAt)",
    breaks: ["the scenario completes"],
    likelyWith: ["sidecar-kills", "seats"],
  },
  "unranked-rejection": {
    effect: "a set's update is compared with itself",
    file: "src/allocation/engine.ts",
    from: "update: (set, old) => reweigh(set, old, set),",
    to: "update: (set) => reweigh(set, set, set),",
    breaks: ["a rejected build is a last resort"],
    features: ["release", "canary", "undo", "keys"],
  },
  "no-fence": {
    effect: "a slow attempt is replaced without a fence",
    file: "src/allocation/keys/key-record.ts",
    from: 'await this.updateServer(transition(state.server, { type: "Fence" }));',
    to: 'if (state.type === "stale") await this.updateServer(transition(state.server, { type: "Fence" }));',
    breaks: ["a request takes at most one server in a cluster", "a world has one game at a time"],
    likelyWith: ["worlds", "slow-writes"],
  },
  "partial-seats": {
    effect: "one free seat counts as room for a party",
    file: "src/rules/allocation/hold-seats.ts",
    from: "return others.length + seats <= (",
    to: "return others.length < (",
    breaks: ["an allocation sets its seats, counters, lists and labels once"],
    likelyWith: ["backfill"],
  },
  "false-refusal": {
    effect: "a write with an unknown outcome leaves no doubt",
    file: "src/allocation/write/committer.ts",
    from: "{ taken, isInDoubt: true }",
    to: '{ taken, isInDoubt: outcome.type === "applied" }',
    breaks: ["a refused request takes no server"],
    likelyWith: ["plain", "outage-during-write"],
  },
  "same-match": {
    effect: "any match UID counts as the same match",
    file: "src/rules/match/read.ts",
    from: "uid === undefined || uid === readMatch(current).uid",
    to: "uid === undefined || readMatch(current).uid !== undefined",
    breaks: ["a caller gets a server that was allocated to its match"],
    likelyWith: ["keys", "reuse"],
  },
  "kept-metadata": {
    effect: "a join overwrites the record of original metadata",
    file: "src/rules/match/reset.ts",
    from: "{ ...Object.fromEntries(keys.map((key) => [key, before.get(key) ?? null])), ...kept }",
    to: "{ ...kept, ...Object.fromEntries(keys.map((key) => [key, before.get(key) ?? null])) }",
    breaks: ["a run starts with the template's values"],
    likelyWith: ["reuse"],
  },
  "early-end": {
    effect: "a cache that has not seen an allocation yet takes its match for completed",
    file: "src/rules/match/decide-check.ts",
    from: "!isNewerVersion(server, { ...server, metadata: { resourceVersion } })",
    to: "false",
    breaks: ["a backend is not told of an end before it"],
    likelyWith: ["follows-ends", "relists"],
  },
  "wrong-outcome": {
    effect: "every Unhealthy server counts as a crash, so a lost node is blamed on the game",
    file: "src/rules/match/decide-match.ts",
    from: 'reason: "Unhealthy", cause,',
    to: 'reason: "Unhealthy", cause: "Crashed",',
    breaks: ["an outcome is true or Unknown"],
    likelyWith: ["follows-ends", "node-loss"],
  },
  "next-match-join": {
    effect: "a join's write does not check that the server still hosts its match",
    file: "src/rules/allocation/join-match.ts",
    from: "!isSame || ",
    to: "",
    breaks: ["a join reaches its match and no other"],
    likelyWith: ["stale-joins", "reuse", "ready-again"],
  },
  "confirming-join": {
    effect: "a join confirms a pending claim",
    file: "src/rules/match/allocate.ts",
    from: "pendingClaim && coveringSeats(pendingClaim, holdSeconds, now)",
    to: "undefined",
    breaks: ["a join confirms no claim"],
    likelyWith: ["joins", "claims"],
  },
  "impatient-join": {
    effect: "a join holds its seats while the game loads",
    file: "src/rules/allocation/join-match.ts",
    from: "if (match.pendingLoad)",
    to: "if (false)",
    breaks: ["a join waits for its match's load"],
    likelyWith: ["joins", "load-seconds", "keys"],
  },
};
