/** Twenty private matches of the example, through crashes, restarts of Nakama and of the allocator, and a drain. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Program } from "#tests/process-harness/program.ts";
import { NAKAMA_EXAMPLE } from "./nakama.ts";
import { callAs, coins, objectsIn, outcomeOf } from "./nakama-api.ts";
import type { NakamaCluster } from "./nakama-cluster.ts";
import { BAD_LOG_LINE, GREETING, invitationOf, TICKET } from "./nakama-matches.ts";
import { eventually, Player, prints, settings } from "./nakama-programs.ts";

const OPEN_MATCHES = "stadion_open_matches";
/** Nakama has read its storage again by then, and would have reported a wrong end. */
const SETTLE_MS = 8000;

interface Match {
  readonly id: string;
  readonly port: string;
  readonly server: string;
  readonly players: [Player, Player];
}
type Wave = readonly [Match, Match, Match, Match, Match];

/** A line goes from one player to the other. */
async function chat({ players }: Match): Promise<void> {
  const line = randomBytes(8).toString("hex");
  players[0].say(line);
  await players[1].reads(new RegExp(line));
}

async function dropAndReturn(match: Match): Promise<void> {
  match.players[0].drop();
  await sleep(1000);
  const refusal = await callAs("stranger", "POST", "/v2/rpc/join_match?unwrap", { id: match.id });
  assert.equal(refusal.status, 404, refusal.text);
  match.players[0] = match.players[0].again("return");
  assert.equal((await invitationOf(match.players[0])).id, match.id);
  await match.players[0].reads(GREETING);
  await chat(match);
  console.log("A dropped player returned to a private match, and a stranger was refused");
}

/** A player's own object in the collection names a server that does not exist, so it would end at once. */
async function tamperWithStorage({ id, players: [{ name }] }: Match): Promise<void> {
  const stored = (await objectsIn(OPEN_MATCHES))[id];
  assert.doesNotMatch(JSON.stringify(stored), TICKET);
  const object = { collection: OPEN_MATCHES, key: id };
  // A read without an owner asks for the system user's object.
  const read = await callAs(name, "POST", "/v2/storage", { object_ids: [object] });
  assert.deepEqual(read, { status: 200, text: "{}" });
  assert.equal((await callAs(name, "PUT", "/v2/storage/delete", { object_ids: [object] })).status, 400);
  const value = JSON.stringify({ ...stored, name: "gone", matchUid: "00000000-0000-4000-8000-000000000001/1" });
  const objects = [id, "forged"].map((key) => ({ ...object, key, value }));
  assert.equal((await callAs(name, "PUT", "/v2/storage", { objects })).status, 200);
  assert.deepEqual((await objectsIn(OPEN_MATCHES))[id], stored);
}

class Run {
  readonly #cluster: NakamaCluster;
  readonly #modules: string;
  readonly #secret = `STADION_TICKET_SECRET=${randomBytes(32).toString("hex")}`;
  readonly #nakamas: Program[] = [];
  readonly #running = new Set<Match>();
  /** The outcomes that would be correct for each match that has been ended. */
  readonly #ended = new Map<Match, readonly string[]>();

  constructor(cluster: NakamaCluster, modules: string) {
    this.#cluster = cluster;
    this.#modules = modules;
  }

  async startNakama(): Promise<void> {
    const flags = ["--config", join(NAKAMA_EXAMPLE, "nakama.yml"), ...settings(this.#secret)];
    this.#nakamas.push(await this.#cluster.startNakama(this.#modules, ...flags));
  }

  async stopNakama(signal: NodeJS.Signals): Promise<void> {
    this.#nakamas.at(-1)?.signal(signal);
    await this.#nakamas.at(-1)?.ended;
  }

  /** The allocator is a part of the control plane, which the cluster restarts. */
  killAllocator(): void {
    this.#cluster.kill(({ command }) => /control-plane\.\w+$/.test(command[1] ?? ""));
  }

  async startFive(): Promise<Wave> {
    await this.#cluster.untilReady("lobby", 5);
    const arrivals = await Promise.all(
      Array.from({ length: 10 }, async () => {
        const player = new Player(["private"]);
        const server = (await player.reads(GREETING)).trim().split(" ").at(-1);
        return { player, server, ...(await invitationOf(player)) };
      }),
    );
    const matches = [...Map.groupBy(arrivals, ({ id }) => id).values()].map(
      (pair) => ({ ...pair[0], players: pair.map(({ player }) => player) }) as Match,
    );
    assert.equal(matches.length, 5);
    for (const match of matches) this.#running.add(match);
    await this.check();
    return matches as unknown as Wave;
  }

  crash(match: Match): void {
    this.#cluster.crashGame(match.port);
    this.#expect(match, "Failed");
  }

  async cancel(match: Match): Promise<void> {
    await this.#cluster.stadion("delete", "gameserver", match.server, "--yes");
    this.#expect(match, "Cancelled");
  }

  /** The lobby ends its match once it is empty. A restart of the allocator makes it forget such an end. */
  finish(matches: readonly Match[], ...alternatives: readonly string[]): void {
    for (const match of matches) this.#expect(match, "Completed", ...alternatives);
  }

  #expect(match: Match, ...outcomes: readonly string[]): void {
    for (const player of match.players) player.leave();
    this.#running.delete(match);
    this.#ended.set(match, outcomes);
  }

  /** The handler has heard of exactly the ended matches, and has refunded each of their players at most once. */
  async check(): Promise<void> {
    const refunds: Record<string, number> = {};
    for (const [{ id, players }, outcomes] of this.#ended) {
      const outcome = String(await outcomeOf(id));
      assert(outcomes.includes(outcome), `match ${id} is ${outcome}, and not ${outcomes}`);
      if (outcomes[0] !== "Completed") for (const { name } of players) refunds[name] = 1;
    }
    await sleep(SETTLE_MS);
    await Promise.all([...this.#running].map(chat));
    const idsOf = (matches: Iterable<Match>) => [...matches].map(({ id }) => id).sort();
    assert.deepEqual(Object.keys(await objectsIn("results")).sort(), idsOf(this.#ended.keys()));
    assert.deepEqual(Object.keys(await objectsIn(OPEN_MATCHES)).sort(), idsOf(this.#running));
    assert.deepEqual(await coins(), refunds);
    const badLines = this.log.split("\n").filter((line) => BAD_LOG_LINE.test(line));
    assert.deepEqual(badLines, []);
    console.log(`${this.#ended.size} ends were heard, and ${this.#running.size} matches go on`);
  }

  get log(): string {
    return this.#nakamas.map(({ out }) => out).join("");
  }
}

export async function playThroughFaults(cluster: NakamaCluster, modules: string): Promise<void> {
  await cluster.start();
  await cluster.startLobby(5);
  const run = new Run(cluster, modules);
  await run.startNakama();

  console.log("Crashes");
  let [a, b, c, d, e] = await run.startFive();
  await tamperWithStorage(c);
  await dropAndReturn(c);
  run.crash(a);
  run.crash(b);
  await run.check();
  run.finish([c, d, e]);
  await run.check();

  console.log("Ends while Nakama is down");
  [a, b, c, d, e] = await run.startFive();
  await run.stopNakama("SIGKILL");
  run.crash(a);
  await run.cancel(b);
  await run.startNakama();
  await dropAndReturn(c);
  await run.check();
  run.finish([c, d, e]);
  await run.check();

  console.log("Restarts of the allocator, and then of both");
  [a, b, c, d, e] = await run.startFive();
  run.killAllocator();
  run.crash(a);
  await run.check();
  await run.stopNakama("SIGTERM");
  run.crash(b);
  run.finish([c], "Unknown");
  await cluster.untilReady("lobby", 3);
  run.killAllocator();
  await run.startNakama();
  await run.check();
  run.finish([d, e]);
  await run.check();

  console.log("A drain");
  [a, b, c, d, e] = await run.startFive();
  const drain = cluster.launch("drain", "--deadline", "10m");
  await prints(drain, new RegExp(a.server));
  await eventually(async () =>
    assert.match(await cluster.stadion("get", "gs", a.server, "-o", "json"), /NodeTerminating/),
  );
  await dropAndReturn(a);
  run.crash(b);
  await run.check();
  run.finish([a, c, d, e]);
  await run.check();
  assert.equal((await drain.ended).code, 0);

  const heard = [...run.log.matchAll(/has ended: (\w+ \(\w+\))/g)].map(([, outcome]) => outcome);
  for (const [outcome, all] of Map.groupBy(heard, String)) console.log(`${outcome}: ${all.length}`);
}
