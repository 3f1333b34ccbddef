/** An evening in `examples/lobby`, in two regions. Parties play at once, each doing everything several times in a random order. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type ConnectionInfo, REGION_LABEL } from "#api/multicluster/gameserverallocationpolicy.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { eventually } from "./eventually.ts";
import { LOBBY_EXAMPLE } from "./lobby-example.ts";
import { type Grant, Players, type Visit } from "./lobby-players.ts";
import { Program } from "./program.ts";

export interface Regions {
  /** The variables of each matchmaker. */
  readonly matchmakers: readonly Readonly<Record<string, string>>[];
  /** The servers of both regions. */
  servers(): Promise<readonly GameServer[]>;
  /** Kills the game. */
  kill(server: Pick<Grant, "name" | "region">): Promise<void>;
}

export const SERVERS_PER_REGION = 6;
const REGIONS = ["eu", "us"];
/** Both regions use these names, for different worlds. */
const WORLDS = ["4821", "7730"];
const PARTIES = 8;
const ROUNDS = 4;
const HOLD_SECONDS = 15;
const MAX_TRIES = 20;
/** Reasons for which a party asks again. */
const SHORTAGES = ["NO_SERVER", "WORLD_FULL", "WORLD_UNAVAILABLE"];
/** Reasons for which a code finds no world, or one that cannot take the party. */
const CLOSED = ["MATCH_NOT_FOUND", "SERVER_ENDED"];
const FULL = ["MATCH_FULL", "MATCH_UNAVAILABLE"];

type Query = Partial<Record<"world" | "code" | "region" | "from" | "match" | "lost", string>>;
type Response = Partial<Grant> & { readonly reason?: string; readonly error?: string };

interface Evening {
  readonly regions: Regions;
  readonly players: Players;
  readonly urls: readonly string[];
  readonly parties: Party[];
  count(event: string): void;
}

class Party {
  readonly #evening: Evening;
  readonly #random: () => number;
  #tickets: readonly string[] = [];
  #visits: readonly Visit[] = [];
  #world: string | undefined;

  constructor(evening: Evening, random: () => number) {
    this.#evening = evening;
    this.#random = random;
  }

  async play(crashes: boolean): Promise<void> {
    const activities = [
      () => this.#queue({ region: this.#pick(REGIONS) }),
      () => this.#queue({ region: this.#pick(REGIONS), world: this.#pick(WORLDS) }),
      () => this.#joinFriends(),
      () => this.#mistypeCode(),
      () => this.#neverArrive(),
      () => this.#return("after a drop"),
      () => this.#return("before the game notices"),
      ...(crashes ? [() => this.#loseServer()] : []),
    ];
    for (let round = 0; round < ROUNDS; round++) {
      const ranked = activities.map((activity) => ({ activity, rank: this.#random() }));
      for (const { activity } of ranked.sort((a, b) => a.rank - b.rank)) {
        if (!this.#server) await this.#queue({ region: this.#pick(REGIONS) });
        await activity();
        await this.#pause(1500);
        if (this.#isLost) await this.#replaceServer();
      }
    }
    this.#leave();
  }

  get #server(): Grant | undefined {
    return this.#visits[0]?.grant;
  }

  get #isLost(): boolean {
    return this.#evening.players.lost.has(this.#server?.name ?? "");
  }

  /** Half of the time, the same players queue again with their tickets. */
  async #queue(query: Query): Promise<void> {
    this.#leave();
    if (this.#random() < 0.5) this.#tickets = [];
    if (await this.#enter(query)) this.#evening.count(query.world ? "entered a world" : "entered a lobby");
  }

  async #joinFriends(): Promise<void> {
    const friends = this.#evening.parties.find((other) => other !== this && other.#world && other.#server);
    if (!friends) return;
    const visits = friends.#visits;
    this.#leave();
    const query = { code: friends.#world, region: friends.#server?.region };
    const response = await this.#ask(query);
    if (response.name && (await this.#arrive(response as Grant, query.code))) this.#evening.count("joined by code");
    if (CLOSED.includes(response.reason ?? "") && friends.#visits === visits && !friends.#isLost)
      this.#fault("was told that its friends' world does not exist", response);
  }

  async #mistypeCode(): Promise<void> {
    const response = await this.#ask({ code: "4812", region: this.#pick(REGIONS) }, []);
    if (response.reason !== "MATCH_NOT_FOUND") this.#fault("mistyped a code", response);
  }

  async #neverArrive(): Promise<void> {
    if (this.#random() < 0.25 && (await this.#ask({ region: this.#pick(REGIONS) }, [])).name)
      this.#evening.count("never arrived");
  }

  /** A party that returns to a public lobby names no region. */
  async #return(when: "after a drop" | "before the game notices"): Promise<void> {
    const [visits, server, world] = [this.#visits, this.#server, this.#world];
    if (!server) return;
    const { players, count } = this.#evening;
    const query = world ? { world, region: server.region } : { from: server.name, match: server.match };
    if (when === "after a drop") {
      for (const visit of visits) players.drop(visit);
      this.#visits = [];
      await this.#pause(this.#pick([0, 100, 500]));
      if (await this.#enter(query)) count(`returned ${when}`);
      return;
    }
    const response = await this.#ask(query);
    if (response.name !== server.name) {
      if (!this.#isLost) this.#fault(`did not get its seats on ${server.name}`, response);
      return;
    }
    // The game notices before the players arrive, while they do, or afterwards.
    for (const visit of visits) players.abandon(visit);
    const noticed = this.#pause(1500).then(() => {
      for (const visit of visits) players.drop(visit);
    });
    if (await this.#arrive(response as Grant, world)) count(`returned ${when}`);
    await noticed;
  }

  async #loseServer(): Promise<void> {
    const server = this.#server;
    if (!server || this.#isLost) return;
    this.#evening.players.lost.add(server.name);
    await this.#evening.regions.kill(server);
    await this.#replaceServer();
  }

  async #replaceServer(): Promise<void> {
    const query = { world: this.#world, region: this.#server?.region, lost: this.#server?.name };
    this.#leave();
    if (await this.#enter(query)) this.#evening.count(`replaced a lost ${query.world ? "world" : "lobby"}`);
  }

  /** Asks until the party is in. It gives up on a full world. */
  async #enter(query: Query): Promise<boolean> {
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const response = await this.#ask(query);
      if (response.reason === "WORLD_FULL") return false;
      if (response.name && (await this.#arrive(response as Grant, query.world))) return true;
      query = { ...query, lost: response.name ?? query.lost };
    }
    this.#fault("never got in", query);
    return false;
  }

  async #arrive(grant: Grant, world: string | undefined): Promise<boolean> {
    const { players, count } = this.#evening;
    const arrivals = grant.tickets.map(async (ticket) => {
      await this.#pause(this.#pick([0, 1500]));
      const visit = await players.enter(grant, ticket, world);
      count(visit ? "players admitted" : "players not admitted");
      return visit;
    });
    this.#visits = (await Promise.all(arrivals)).filter((visit) => visit !== undefined);
    [this.#tickets, this.#world] = [grant.tickets, world];
    if (this.#visits.length === grant.tickets.length) return true;
    this.#leave();
    return false;
  }

  async #ask(query: Query, tickets = this.#tickets): Promise<Response> {
    const parameters = new URLSearchParams({ size: this.#pick(["1", "1", "2", "3"]) });
    for (const [name, value] of Object.entries(query)) if (value) parameters.set(name, value);
    for (const ticket of tickets) parameters.append("ticket", ticket);
    const sent = await fetch(`${this.#pick(this.#evening.urls)}/join?${parameters}`, { method: "POST" });
    const response = (await sent.json()) as Response;
    const { name, region, reason = "" } = response;
    if (!name) this.#evening.count(reason);
    const isExpected = name
      ? name !== query.lost && region === (query.region ?? region)
      : (query.code ? [...CLOSED, ...FULL] : SHORTAGES).includes(reason);
    if (!isExpected) this.#fault(`asked for ${parameters}`, response);
    return response;
  }

  #leave(): void {
    for (const visit of this.#visits) this.#evening.players.leave(visit);
    this.#visits = [];
  }

  #fault(what: string, details: object): void {
    this.#evening.players.faults.push(`${new Date().toISOString()} a party ${what}: ${JSON.stringify(details)}`);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.#random() * choices.length)]!;
  }

  #pause(maxMs: number): Promise<void> {
    return sleep(this.#random() * maxMs);
  }
}

/** Without a `connection`, the region is the cluster that has the policy. */
export const policyOf = (region: string, connection: Partial<ConnectionInfo>): object => ({
  apiVersion: "multicluster.agones.dev/v1",
  kind: "GameServerAllocationPolicy",
  metadata: { name: region, namespace: "default", labels: { [REGION_LABEL]: region } },
  spec: { priority: 1, weight: 1, connectionInfo: { clusterName: region, namespace: "default", ...connection } },
});

/** Needs the example's fleet in the regions `eu` and `us`, with its servers Ready. */
export async function playEvening(regions: Regions): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const urls: string[] = [];
  for (const variables of regions.matchmakers) {
    const env = { ...variables, PORT: "0", HOLD_SECONDS: String(HOLD_SECONDS), MULTI_CLUSTER: "true" };
    const matchmaker = resources.use(new Program(process.execPath, [join(LOBBY_EXAMPLE, "server.ts")], { env }));
    await matchmaker.prints(/listening on \S+\n/);
    urls.push(String(/http\S+/.exec(matchmaker.out)));
  }
  const players = resources.use(new Players());
  const counts: Record<string, number> = {};
  const count = (event: string): void => {
    counts[event] = (counts[event] ?? 0) + 1;
  };
  const evening: Evening = { regions, players, urls, parties: [], count };
  const seed = Number(process.env.STADION_SEED ?? 1);
  for (let each = 0; each < PARTIES; each++) evening.parties.push(new Party(evening, seededRandom(100 * seed + each)));
  await Promise.all(evening.parties.map((party, each) => party.play(each < 2)));

  console.log({ ...counts, "servers killed": players.lost.size });
  expect(players.faults).toEqual([]);
  const events = ["entered a lobby", "entered a world", "joined by code", "MATCH_NOT_FOUND", "replaced a lost lobby"];
  for (const event of [...events, "returned after a drop", "returned before the game notices"])
    expect(counts[event], event).toBeGreaterThan(0);
  await eventually(
    async () => {
      for (const { metadata, status } of await regions.servers())
        expect([status?.state, ...(status?.lists?.players?.values ?? [])], metadata.name).toEqual(["Ready"]);
    },
    { within: 120_000 },
  );
}
