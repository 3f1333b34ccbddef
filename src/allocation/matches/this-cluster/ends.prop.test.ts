/**
 * Invariant 18: every call that reports an end, against how each match really ended, while faults begin and end at any moment.
 * `STADION_CASES=50 npm test -- matches/this-cluster/ends.prop` tries more cases.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { onTestFinished, test, vi } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { MATCHHISTORIES } from "#api/endings/history.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { unlessDeleted } from "#api/meta/status.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { outcomeOf } from "#rules/endings/match-outcome.ts";
import { MAX_HOLD_MS } from "#rules/match/decide-match.ts";
import { endInHistory, entriesOf, viewOf } from "#rules/match/history.ts";
import { matchMetadata } from "#rules/match/names.ts";
import { type MatchName, openMatchEnds } from "#tests/controller-harness/match-ends.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { ShakyReplica } from "#tests/controller-harness/shaky-replica.ts";
import { cases } from "#tests/random-cases.ts";

const RUNS = cases(4);
const SHAKY_REPLICAS = 6;
/** Longer than an informer's backoff, and than the controller has to correct an end. */
const RECOVERY_MS = 16_000;

type Cluster = Awaited<ReturnType<typeof openMatchEnds>>;
type Replica = Awaited<ReturnType<Cluster["replica"]>>;

const OUTCOMES = {
  shutdown: "Completed",
  ready: "Completed",
  reset: "Completed",
  endMatch: "Completed",
  exit: "Completed",
  crash: "Failed",
  hang: "Failed",
  podDeleted: "Disrupted",
  shutdownOnSigterm: "Disrupted",
  resetOnSigterm: "Disrupted",
  readyAfterCrash: "Unknown",
  serverDeleted: "Cancelled",
} as const;
type Way = keyof typeof OUTCOMES;
/** After these, the server hosts the next match too. */
const REUSING: readonly Way[] = ["ready", "reset", "endMatch"];
/** These look like a normal end until the controller corrects it. */
const CORRECTED: readonly Way[] = ["shutdownOnSigterm", "resetOnSigterm", "readyAfterCrash"];

interface Match {
  readonly name: MatchName;
  readonly matchId: string | undefined;
  readonly hasStoredUid: boolean;
  /** Set when the match ends. */
  way?: Way;
  /** Whether the controller ran from before its end until its Pod had stopped. */
  wasWatched?: boolean;
  /** The replicas whose backend has learned the outcome, and stopped polling. */
  readonly closedAt: Set<ShakyReplica>;
  /** The replicas whose watch has stalled since the end. They cannot know that a correction is on its way. */
  readonly stalledAt: Set<ShakyReplica>;
}

class Run {
  readonly #cluster: Cluster;
  readonly #random: () => number;
  /** It has no faults. */
  readonly #steady: Replica;
  readonly #shaky: ShakyReplica[];
  readonly #matches: Match[] = [];
  readonly #history: string[] = [];
  /** The matches whose outcome was in a record before the current calls began. */
  readonly #recorded = new Set<string | undefined>();
  /** While the controller is stopped before a correction: when the replicas stop waiting for it. */
  #correctionDue = Infinity;

  constructor(cluster: Cluster, seed: number, steady: Replica) {
    this.#cluster = cluster;
    this.#random = seededRandom(seed);
    this.#steady = steady;
    this.#shaky = Array.from({ length: SHAKY_REPLICAS }, (_, at) => {
      const shaky: ShakyReplica = new ShakyReplica(cluster.replica, this.#random, (change) => {
        this.#history.push(`${change} at ${at}`);
        if (change === "stall") for (const match of this.#matches) if (match.way) match.stalledAt.add(shaky);
      });
      return shaky;
    });
  }

  async start(): Promise<void> {
    for (const shaky of this.#shaky) await shaky.start();
  }

  async play(way: Way): Promise<void> {
    const { world } = this.#cluster;
    for (const shaky of this.#shaky) await shaky.step();
    const match = await this.#allocate();
    await this.#moment();
    // Only a running controller can see that a Pod's deletion came before the game's Shutdown().
    const lacksController = !CORRECTED.includes(way) && this.#random() < (way === "ready" ? 0.6 : 0.2);
    if (lacksController) await world.stopControllers();
    this.#history.push(`${way}${lacksController ? " without a controller" : ""}`);
    match.way = way;
    match.wasWatched = !lacksController;
    for (const shaky of this.#shaky) shaky.isFragile = true;
    await this.#end(match.name, way);
    for (const shaky of this.#shaky) shaky.isFragile = false;
    await this.#moment();
    if (lacksController) {
      await world.pass(this.#oneOf([1000, 6000]), 1000);
      await this.#moment();
      world.startControllers();
    }
    // The Pod may take long to stop.
    await this.#cluster.clock.advance(this.#oneOf([0, 6000, RECOVERY_MS]));
    await this.#moment();
    for (const ms of [100, 1000]) {
      await world.pass(ms, 500);
      await this.#moment();
    }
    await world.passUntil(async () => {
      const isReady = (await world.servers()).some((it) => it.status?.state === "Ready");
      return isReady ? undefined : "no server is Ready";
    }, 60_000);
    const outcome = await this.#learn(match);
    if (!lacksController) this.#expect(outcome === OUTCOMES[way], match, `without a fault, the outcome is ${outcome}`);
  }

  /** Once the faults are over, every replica tells of every end. */
  async finish(): Promise<void> {
    this.repair();
    await this.#cluster.world.pass(RECOVERY_MS, RECOVERY_MS / 2);
    for (const shaky of this.#shaky)
      for (const match of this.#matches) this.#expect(!!(await this.#learn(match, shaky)), match, "it is still open");
  }

  /** No entry is wrong, and no match has two. */
  async checkHistory(): Promise<void> {
    const pages = await this.#cluster.world.all(MATCHHISTORIES);
    let found = 0;
    for (const match of this.#matches) {
      const query = { namespace: "default", fleet: "", matchId: "", world: "", ...match.name };
      const ended = endInHistory(entriesOf(pages), query);
      if (ended) this.#judge(match, undefined, "the history", outcomeOf(ended.cause));
      else this.#expect(!match.wasWatched || viewOf(pages, 0).gaps.length > 1, match, "the history lacks it");
      if (ended) found++;
    }
    assert.equal(viewOf(pages, 0).ends.length, found, `an entry is of no match, after: ${this.#history.join("; ")}`);
    assert(found > this.#matches.length / 2, `the history has only ${found} matches`);
  }

  repair(): void {
    for (const shaky of this.#shaky) shaky.repair();
  }

  #oneOf<T>(all: readonly T[]): T {
    return all[Math.floor(this.#random() * all.length)] as T;
  }

  /** A plain allocation stores no UID, so its backend takes the one from a list. */
  async #allocate(): Promise<Match> {
    const id = `match-${this.#matches.length}`;
    const kind = this.#oneOf(["plain", "key", "id"] as const);
    const metadata = matchMetadata<string>({}, {}, id);
    const requests = { plain: {}, key: { idempotencyKey: id }, id: { metadata } };
    const result = await this.#cluster.world.allocate("arena", requests[kind]);
    await this.#cluster.clock.advance(10);
    const { matches } = await this.#steady.call("listMatches", {});
    assert(result.state === "Allocated" && matches[0] && matches.length === 1, "the list lacks the match, or has more");
    const { gameServerName, matchUid } = matches[0];
    const match: Match = {
      name: { gameServerName, matchUid },
      matchId: kind === "id" ? id : undefined,
      hasStoredUid: kind !== "plain",
      closedAt: new Set(),
      stalledAt: new Set(),
    };
    this.#history.push(`${kind} allocation ${matchUid}`);
    this.#matches.push(match);
    return match;
  }

  async #end(name: MatchName, way: Way): Promise<void> {
    const { client, clock, setState, apply, exit, deletePod } = this.#cluster;
    if (way === "podDeleted" || way.endsWith("OnSigterm")) await deletePod(name);
    if (way === "shutdown" || way === "shutdownOnSigterm") await setState(name, "Shutdown");
    else if (way === "ready") await apply(name, { type: "End", state: "RequestReady" });
    else if (way === "readyAfterCrash") await this.#readyAfterCrash(name);
    else if (way === "reset" || way === "resetOnSigterm") await apply(name, { type: "Reset", now: clock.now() });
    else if (way === "endMatch") assert.equal((await this.#steady.call("endMatch", name)).result, "Ended");
    else if (way === "exit" || way === "crash") await exit(name, way === "exit" ? 0 : 1);
    else if (way === "hang") await setState(name, "Unhealthy");
    else if (way === "serverDeleted") await client.delete(GAMESERVERS, "default", name.gameServerName);
  }

  /** The restarted game calls Ready() before the controller has seen the crash. */
  async #readyAfterCrash(name: MatchName): Promise<void> {
    const { world, clock, apply, setState } = this.#cluster;
    await world.stopControllers();
    this.#correctionDue = clock.now() + MAX_HOLD_MS;
    await apply(name, { type: "End", state: "RequestReady" });
    await this.#moment();
    await setState(name, "Unhealthy");
    this.#correctionDue = Infinity;
    world.startControllers();
  }

  /** Faults may begin or end. Then each replica's backend polls its open matches, and asks about recent ones. */
  async #moment(): Promise<void> {
    for (const { spec } of await this.#cluster.world.all(GAMESERVERRECORDS))
      if (outcomeOf(spec.matchEndCause ?? spec.matchEndReason ?? "Unknown") !== "Unknown")
        this.#recorded.add(spec.matchUid);
    for (const shaky of this.#shaky) {
      await shaky.step();
      for (const match of this.#matches)
        if (!match.closedAt.has(shaky) && (await this.#learn(match, shaky).catch(unlessUnavailable)))
          match.closedAt.add(shaky);
      const last = this.#matches.at(-1) as Match;
      // `stadion match wait` repeats this call, also after an error.
      await this.#ask(last, shaky, "getMatch");
      // EndMatch would change the end of the last match, whose Pod may still be stopping.
      const match = this.#oneOf(this.#matches.slice(-2));
      const method = this.#oneOf(["getMatch", "confirmMatch", match === last ? "confirmMatch" : "endMatch"] as const);
      await this.#ask(match, shaky, method);
    }
  }

  async #ask(match: Match, shaky: ShakyReplica, method: "getMatch" | "confirmMatch" | "endMatch"): Promise<void> {
    const { name, matchId } = match;
    const byId = matchId !== undefined && this.#random() < 0.5;
    const response = await shaky.replica.call(method, byId ? { matchId } : name).catch(async (error: Error) => {
      if (!/^(MATCH_NOT_FOUND|SERVER_ENDED)/.test(error.message)) return unlessUnavailable(error);
      this.#judge(match, shaky, error.message);
      if (method === "getMatch" && !byId) await this.#judgeUnknown(match);
    });
    if (response && "outcome" in response && response.state === "Ended")
      this.#judge(match, shaky, method, response.outcome);
    if (response && "result" in response) this.#expect(response.result !== "Ended", match, "it was ended again");
  }

  /** What the clients' `endedMatches` does. Resolves with the outcome, or with nothing while the match is open. */
  async #learn(match: Match, shaky?: ShakyReplica): Promise<string | undefined> {
    const replica = shaky?.replica ?? this.#steady;
    const { ended, missing } = await replica.check(match.name);
    if (ended[0]) this.#judge(match, shaky, "CheckMatches", ended[0].outcome || "none");
    const lookUp = () =>
      replica.get(match.name).then(
        ({ outcome }) => outcome,
        (error: Error) => (error.message.startsWith("MATCH_NOT_FOUND") ? "Unknown" : Promise.reject(error)),
      );
    const outcome = missing.length > 0 ? await lookUp() : ended[0]?.outcome;
    if (outcome) this.#judge(match, shaky, "endedMatches", outcome);
    if (outcome === "Unknown") await this.#judgeUnknown(match);
    return outcome;
  }

  #judge(match: Match, shaky: ShakyReplica | undefined, call: string, outcome = ""): void {
    const { way, stalledAt } = match;
    this.#expect(way !== undefined, match, `${call} reports an end early`);
    const allowed = ["", "Unknown", way && OUTCOMES[way]];
    const isUncorrected = (shaky && stalledAt.has(shaky)) || this.#cluster.clock.now() >= this.#correctionDue;
    if (way && CORRECTED.includes(way) && isUncorrected) allowed.push("Completed");
    const at = shaky ? this.#shaky.indexOf(shaky) : "the steady replica";
    this.#expect(allowed.includes(outcome), match, `${call} at ${at} reports the outcome ${outcome}`);
  }

  /** A backend closes the match for good, so a fault must not hide an outcome that the API server has. */
  async #judgeUnknown(match: Match): Promise<void> {
    const { name, way, hasStoredUid } = match;
    this.#expect(!this.#recorded.has(name.matchUid), match, "the outcome is Unknown, although it has a record");
    if (!hasStoredUid || !way || !REUSING.includes(way)) return;
    const server = await unlessDeleted(this.#cluster.client.get(GAMESERVERS, "default", name.gameServerName));
    this.#expect(!server || hasEnded(server), match, "the outcome is Unknown, although its server goes on");
  }

  #expect(holds: boolean, { name, way }: Match, problem: string): void {
    if (!holds) assert.fail(`${name.matchUid} (${way ?? "running"}): ${problem}, after: ${this.#history.join("; ")}`);
  }
}

function unlessUnavailable(error: Error): undefined {
  if (!/^(UNAVAILABLE|DEADLINE_EXCEEDED|OUTCOME_UNKNOWN)/.test(error.message)) throw error;
}

/** Each run has all of the ways, and reuses servers between them. */
const ways = fc
  .tuple(
    fc.shuffledSubarray(Object.keys(OUTCOMES) as Way[], { minLength: Object.keys(OUTCOMES).length }),
    fc.array(fc.constantFrom(...REUSING), { minLength: 3, maxLength: 3 }),
  )
  .map(([all, reusing]) => all.flatMap((way, at) => [...(at % 3 === 0 ? reusing.slice(at / 3, at / 3 + 1) : []), way]));
const runs = await fc.sample(fc.record({ seed: fc.noBias(fc.nat()), ways }), { numRuns: RUNS });

test.each(runs)("every end is told, never early, and with its true outcome or Unknown (seed $seed)", async (each) => {
  // The informers' backoff has jitter.
  const jitter = vi.spyOn(Math, "random").mockImplementation(seededRandom(each.seed + 1));
  onTestFinished(() => jitter.mockRestore());
  const cluster = await openMatchEnds({ reuse: { maxMatches: 20 } }, { seed: each.seed, history: each.seed % 2 === 0 });
  const run = new Run(cluster, each.seed, await cluster.replica());
  try {
    await run.start();
    for (const way of each.ways) await run.play(way);
    await run.finish();
    if (each.seed % 2 === 0) await run.checkHistory();
  } finally {
    run.repair();
  }
});
