/** Small bugs that the tests must notice. Each replaces one piece of text in a source file. */
import type { Feature } from "../fault-simulation/explore/features.ts";

export interface PlantedBug {
  readonly effect: string;
  readonly file: string;
  readonly from: string;
  readonly to: string;
  /** Seeds with all of these are tried first, which only saves time. */
  readonly likelyWith?: readonly Feature[];
  /** For a bug that the simulation cannot show: the test file that must fail instead. */
  readonly test?: string;
}

/** Returns the source with the bug. Throws unless the text to replace occurs exactly once. */
export function plant({ file, from, to }: PlantedBug, source: string): string {
  const parts = source.split(from);
  if (parts.length === 2) return parts.join(to);
  throw new Error(
    `${file} must contain ${JSON.stringify(from)} once, got ${parts.length - 1}; update tests/mutation/planted-bugs.ts`,
  );
}

export const PLANTED_BUGS: Readonly<Record<string, PlantedBug>> = {
  "stale-scale-down": {
    effect: "scale-down rereads the server, and so removes one that was just allocated",
    file: "src/controllers/gameserverset/server-requests.ts",
    from: "const send = () => client.update(GAMESERVERS, { ...ended, status",
    to: "const send = async () => client.update(GAMESERVERS, { ...ended, metadata: { ...ended.metadata, resourceVersion: (await client.get(GAMESERVERS, server.metadata.namespace, server.metadata.name)).metadata.resourceVersion }, status",
    likelyWith: ["rushes"],
  },
  "late-commit": {
    effect: "a write that may still arrive counts as a conflict",
    file: "src/allocation/write/guarded-write.ts",
    from: 'return inDoubt ? undefined : { type: "conflict", current };',
    to: 'return { type: "conflict", current };',
    likelyWith: ["late-commits"],
  },
  "unseen-allocation": {
    effect: "Ready() undoes an allocation that the game has not seen",
    file: "src/sdkserver/writes/decide-state.ts",
    from: "if (hasUnseenAllocation(gameServer, seenAllocation))",
    to: "if (false)",
    likelyWith: ["racing-calls"],
  },
  "kept-lists": {
    effect: "a reset keeps the last match's lists",
    file: "src/rules/match/reset.ts",
    from: "...(status.lists && { lists: spec.lists ?? {} }),",
    to: "",
    likelyWith: ["reuse"],
  },
  "reuse-with-seats": {
    effect: "a server is reused while seats are held",
    file: "src/rules/gameserver/reuse.ts",
    from: " || readMatch(server).holds.length > 0",
    to: "",
    likelyWith: ["reuse", "seats"],
  },
  "silent-claim": {
    effect: "a claim timeout ends a server whose SDK server is silent",
    file: "src/controllers/allocation/claim-controller.ts",
    from: 'result === "replied" || isDevelopment(server)',
    to: "result",
    likelyWith: ["claims", "partitions"],
  },
  "silent-load": {
    effect: "a load timeout ends a server whose SDK server is silent",
    file: "src/controllers/allocation/load-controller.ts",
    from: 'result !== "silent" || reason === "MaxLoadSeconds"',
    to: "true",
    likelyWith: ["load-seconds", "restore"],
  },
  "forgotten-ports": {
    effect: "a restarted controller does not count the ports in use",
    file: "src/controllers/ports/port-allocator.ts",
    from: "add: (server) => this.observe(server),",
    to: "add: () => {},",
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
    likelyWith: ["keys", "replaces", "freezes"],
  },
  "kept-confirmation": {
    effect: "a confirmation outlives its match",
    file: "src/rules/match/keys.ts",
    from: '[CLAIMED_ANNOTATION]: { lasts: "match"',
    to: '[CLAIMED_ANNOTATION]: { lasts: "run"',
    likelyWith: ["claims", "ready-again"],
  },
  "unsaved-run": {
    effect: "the next run starts before its number is in the journal",
    file: "src/sdkserver/runs/game-runs.ts",
    from: "Promise.all([keep?.(next), this",
    to: "Promise.all([this",
    likelyWith: ["reuse", "sidecar-kills"],
  },
  "expiring-seats": {
    effect: "every seat expires, even if its player has arrived",
    file: "src/sdkserver/seats/decide-seats.ts",
    from: "    const isPresent =",
    to: '    return expire.includes(id) ? "expired" : "first";\n    const isPresent =',
    likelyWith: ["seats"],
  },
  "no-lookup": {
    effect: "the client does not look for a match in other clusters",
    file: "clients/node/src/home.ts",
    from: "if (!lookup || endpoints.length < 2",
    to: "if (true || endpoints.length < 2",
    likelyWith: ["failover", "repeats"],
  },
};
