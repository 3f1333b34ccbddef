/**
 * Invariant 18: every call that reports an end, against how each match really ended, while faults begin and end at any moment.
 * `END_RUNS=200 npm test -- matches/local/ends.prop` tries more cases.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import { test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { matchMetadata } from "#rules/match/names.ts";
import { type MatchName, openMatchEnds } from "#tests/controller-harness/match-ends.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";

const RUNS = Number(process.env.END_RUNS ?? 2);
const MATCHES_PER_RUN = 9;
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
  serverDeleted: "Cancelled",
} as const;
type Way = keyof typeof OUTCOMES;
/** After these, the server hosts the next match too. */
const REUSING: readonly Way[] = ["ready", "reset", "endMatch"];

interface Match {
  readonly name: MatchName;
  readonly matchId: string | undefined;
  /** Set when the match ends. */
  way?: Way;
}

class Run {
  readonly #cluster: Cluster;
  readonly #random: () => number;
  /** It has no faults. */
  readonly #steady: Replica;
  readonly #shaky: { replica: Replica; repair?: (() => void) | undefined }[];
  readonly #matches: Match[] = [];
  readonly #history: string[] = [];

  constructor(cluster: Cluster, seed: number, steady: Replica, shaky: readonly Replica[]) {
    this.#cluster = cluster;
    this.#random = seededRandom(seed);
    this.#steady = steady;
    this.#shaky = shaky.map((replica) => ({ replica }));
  }

  async play(way: Way): Promise<void> {
    const { world } = this.#cluster;
    await this.#disturb();
    const match = await this.#allocate();
    await this.#moment();
    // Only a running controller can see that a Pod's deletion came before the game's Shutdown().
    const lacksController = way !== "shutdownOnSigterm" && this.#random() < 0.15;
    if (lacksController) await world.stopControllers();
    this.#history.push(`${way}${lacksController ? " without a controller" : ""}`);
    match.way = way;
    await this.#end(match.name, way);
    await this.#moment();
    if (lacksController) {
      await world.pass(this.#oneOf([1000, 6000]), 1000);
      await this.#moment();
      world.startControllers();
    }
    for (const ms of [100, 1000]) {
      await world.pass(ms, 500);
      await this.#moment();
    }
    await world.passUntil(async () => {
      const isReady = (await world.servers()).some((it) => it.status?.state === "Ready");
      return isReady ? undefined : "no server is Ready";
    }, 60_000);
    const outcome = await this.#learn(this.#steady, match);
    if (!lacksController) this.#expect(outcome === OUTCOMES[way], match, `without a fault, the outcome is ${outcome}`);
  }

  /** Once the faults are over, every replica tells of every end. */
  async finish(): Promise<void> {
    this.repair();
    await this.#cluster.world.pass(RECOVERY_MS, RECOVERY_MS / 2);
    for (const { replica } of this.#shaky)
      for (const match of this.#matches) this.#expect(!!(await this.#learn(replica, match)), match, "it is still open");
  }

  repair(): void {
    for (const { repair } of this.#shaky) repair?.();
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
    const match = { name: { gameServerName, matchUid }, matchId: kind === "id" ? id : undefined };
    this.#history.push(`${kind} allocation ${matchUid}`);
    this.#matches.push(match);
    return match;
  }

  async #end(name: MatchName, way: Way): Promise<void> {
    const { client, clock, setState, apply, exit, deletePod } = this.#cluster;
    if (way === "podDeleted" || way === "shutdownOnSigterm") await deletePod(name);
    if (way === "shutdown" || way === "shutdownOnSigterm") await setState(name, "Shutdown");
    else if (way === "ready") await apply(name, { type: "End", state: "RequestReady" });
    else if (way === "reset") await apply(name, { type: "Reset", now: clock.now() });
    else if (way === "endMatch") assert.equal((await this.#steady.call("endMatch", name)).result, "Ended");
    else if (way === "exit" || way === "crash") await exit(name, way === "exit" ? 0 : 1);
    else if (way === "hang") await setState(name, "Unhealthy");
    else if (way === "serverDeleted") await client.delete(GAMESERVERS, "default", name.gameServerName);
  }

  /** Faults may begin or end, and then a backend asks each replica about its latest matches. */
  async #moment(): Promise<void> {
    await this.#disturb();
    for (const { replica } of this.#shaky) for (const match of this.#matches.slice(-2)) await this.#ask(replica, match);
  }

  async #disturb(): Promise<void> {
    for (const [at, shaky] of this.#shaky.entries()) {
      if (this.#random() > 0.3) continue;
      const { faults } = shaky.replica;
      const change = shaky.repair ? "repair" : this.#oneOf(["lag", "lag", "gap", "gap", "refusals", "restart"]);
      this.#history.push(`${change} of replica ${at}`);
      shaky.repair?.();
      shaky.repair = undefined;
      if (change === "restart") {
        await shaky.replica.stop();
        shaky.replica = await this.#cluster.replica();
      } else if (change !== "repair") {
        const { promise, resolve } = Promise.withResolvers<void>();
        faults.isCutOff = change === "gap";
        faults.heldUntil = change === "lag" ? promise : undefined;
        faults.plan = change === "refusals" ? () => ({ type: "refuse" }) : undefined;
        shaky.repair = () => {
          Object.assign(faults, { isCutOff: false, plan: undefined });
          resolve();
        };
      }
    }
  }

  async #ask(replica: Replica, match: Match): Promise<void> {
    const { name, matchId } = match;
    const [ended] = (await replica.check(name).catch(unlessUnavailable))?.ended ?? [];
    if (ended) this.#judge(match, "CheckMatches", ended.outcome || "none");
    const byId = matchId !== undefined && this.#random() < 0.5;
    // EndMatch would change the end of the last match, whose Pod may still be stopping.
    const last = match === this.#matches.at(-1) ? "getMatch" : "endMatch";
    const method = this.#oneOf(["getMatch", "getMatch", "confirmMatch", last] as const);
    const response = await replica.call(method, byId ? { matchId } : name).catch((error: Error) => {
      if (/^(MATCH_NOT_FOUND|SERVER_ENDED)/.test(error.message)) this.#judge(match, error.message);
      else unlessUnavailable(error);
    });
    if (response && "outcome" in response && response.state === "Ended") this.#judge(match, method, response.outcome);
    if (response && "result" in response) this.#expect(response.result !== "Ended", match, "it was ended again");
  }

  /** What the clients' `endedMatches` does. Resolves with the outcome, or with nothing while the match is open. */
  async #learn(replica: Replica, match: Match): Promise<string | undefined> {
    const { ended, missing } = await replica.check(match.name);
    const lookUp = () =>
      replica.get(match.name).then(
        ({ outcome }) => outcome,
        (error: Error) => (error.message.startsWith("MATCH_NOT_FOUND") ? "Unknown" : Promise.reject(error)),
      );
    const outcome = missing.length > 0 ? await lookUp() : ended[0]?.outcome;
    if (outcome) this.#judge(match, "endedMatches", outcome);
    return outcome;
  }

  #judge(match: Match, call: string, outcome = ""): void {
    this.#expect(match.way !== undefined, match, `${call} reports an end early`);
    const allowed = ["", "Unknown", match.way && OUTCOMES[match.way]];
    this.#expect(allowed.includes(outcome), match, `${call} reports the outcome ${outcome}`);
  }

  #expect(holds: boolean, { name, way }: Match, problem: string): void {
    if (!holds) assert.fail(`${name.matchUid} (${way ?? "running"}): ${problem}, after: ${this.#history.join("; ")}`);
  }
}

function unlessUnavailable(error: Error): undefined {
  if (!/^(UNAVAILABLE|DEADLINE_EXCEEDED|OUTCOME_UNKNOWN)/.test(error.message)) throw error;
}

/** Each run has most of the ways, and reuses servers between them. */
const ways = fc
  .tuple(
    fc.shuffledSubarray(Object.keys(OUTCOMES) as Way[], { minLength: MATCHES_PER_RUN, maxLength: MATCHES_PER_RUN }),
    fc.array(fc.constantFrom(...REUSING), { minLength: 3, maxLength: 3 }),
  )
  .map(([all, reusing]) => all.flatMap((way, at) => [...(at % 3 === 0 ? reusing.slice(at / 3, at / 3 + 1) : []), way]));
const runs = fc.sample(fc.record({ seed: fc.noBias(fc.nat()), ways }), RUNS);

test.each(runs)("every end is told, never early, and with its true outcome or Unknown (seed $seed)", async (each) => {
  const cluster = await openMatchEnds({ reuse: { maxMatches: 20 } }, { seed: each.seed });
  const run = new Run(cluster, each.seed, await cluster.replica(), [await cluster.replica(), await cluster.replica()]);
  try {
    for (const way of each.ways) await run.play(way);
    await run.finish();
  } finally {
    run.repair();
  }
});
