/** Parties, and the backends that find them a game. Each call goes to any backend, and each backend has a Node.js client of its own. */

import type { EntryOf } from "#check/judge/history.ts";
import {
  type AllocateRequest,
  type Allocation,
  AllocatorClient,
  AllocatorError,
  type MatchName,
} from "../../../clients/node/src/index.ts";
import type { Dice } from "../timeline.ts";
import { AwkwardGame, DEFAULT_SETTINGS, HAS_CLAIM, loadMsOf, MISSING_MAP, type Party, TICKET } from "./awkward-game.ts";
import { type Context, FAR, FLEET, HOME } from "./context.ts";
import { urlOf } from "./http.ts";

const BACKENDS = 3;
/** How long players try to connect, beyond the game's load. */
const CONNECT_MS = 8000;
const MAX_REPLACEMENTS = 2;

type Called = EntryOf<"called">;
type Kind = EntryOf<"requested">["kind"];

export class Backends {
  readonly context: Context;
  readonly clients: readonly AllocatorClient[];
  /** A world without a region must always go to the same cluster. */
  readonly worldClient = new AllocatorClient({ url: urlOf(HOME) });
  readonly unfinished = new Set<string>();
  /** Of the last private match. */
  lastResponse: Allocation | undefined;
  #parties = 0;

  constructor(context: Context) {
    this.context = context;
    const url = (context.has("failover") ? [HOME, FAR] : [HOME]).map(urlOf);
    this.clients = Array.from({ length: BACKENDS }, () => new AllocatorClient({ url }));
  }

  /** A plain party asks for a private match with valid settings, waits for it and plays briefly. */
  async serveParty(isPlain = false): Promise<void> {
    const id = `match-${++this.#parties}`;
    this.unfinished.add(id);
    await new Match(this, id, isPlain).run();
    this.unfinished.delete(id);
  }
}

class Match {
  readonly #backends: Backends;
  readonly #context: Context;
  readonly #id: string;
  readonly #dice: Dice;
  readonly #isPlain: boolean;
  readonly #kind: Kind;
  readonly #request: AllocateRequest;
  readonly #calls: Promise<unknown>[] = [];

  constructor(backends: Backends, id: string, isPlain: boolean) {
    const { has, record } = backends.context;
    this.#backends = backends;
    this.#context = backends.context;
    this.#id = id;
    this.#dice = backends.context.dice(id);
    this.#isPlain = isPlain;
    const [isWorld, isBackfill] = [this.#sometimes(0.25) && has("worlds"), this.#sometimes(0.3) && has("backfill")];
    this.#kind = isWorld ? "world" : isBackfill ? "backfill" : "private";
    const echoes = this.#sometimes(0.5) && has("echoes") && this.#kind === "private";
    this.#request = { ...this.#commonFields(), ...this.#ownFields(echoes) };
    const { world, parameters, claimTimeoutSeconds } = this.#request;
    record({
      type: "requested",
      match: id,
      kind: this.#kind,
      world,
      settings: has("launch") ? { ...DEFAULT_SETTINGS, ...parameters } : undefined,
      hasClaim: claimTimeoutSeconds !== undefined,
      hasId: this.#request.matchId !== undefined,
      echoes,
    });
  }

  async run(): Promise<void> {
    const { has, timeline } = this.#context;
    const isNoShow = this.#sometimes(0.1);
    const lost: string[] = [];
    while (lost.length <= MAX_REPLACEMENTS) {
      const since = timeline.now;
      const server = await this.#findServer(lost);
      if (!server || isNoShow || (await this.#play(server, since))) break;
      if (this.#isPlain || !has("replaces", "repeats")) break;
      lost.push(server.name);
      await timeline.sleep(this.#dice.pick([0, 500, 3000]));
    }
    await Promise.all(this.#calls);
  }

  #sometimes(probability: number): boolean {
    return this.#dice.chance(probability) && !this.#isPlain;
  }

  get #loadSeconds(): number {
    return 5 + (this.#context.has("launch") ? loadMsOf(this.#context) / 1000 : 0);
  }

  #commonFields(): AllocateRequest {
    const { has } = this.#context;
    return {
      fleet: FLEET,
      waitSeconds: this.#isPlain ? 40 : this.#dice.pick([0, 0, 5]),
      multiCluster: has("regions"),
      ...(has("load-seconds") && { loadSeconds: this.#loadSeconds }),
      ...(has("seats") && { seats: { players: [`${this.#id}-a`, `${this.#id}-b`], holdSeconds: 20 } }),
    };
  }

  #ownFields(echoes: boolean): AllocateRequest {
    const { has } = this.#context;
    if (this.#kind === "world")
      return { world: this.#dice.pick(["north", "south"]), ...(has("regions") && { region: FAR }) };
    const map = this.#dice.pick<Record<string, string>>([{}, { MAP: "dunes" }]);
    if (this.#kind === "backfill")
      return {
        backfill: true,
        ...(this.#dice.chance(0.5) && has("keys") && { matchId: this.#id }),
        ...(has("launch") && { parameters: map }),
      };
    const hasClaim = this.#dice.chance(0.8) && has("claims");
    const parameters = {
      ...map,
      ...(this.#sometimes(0.15) && has("crashes-on-parameter") && { MAP: MISSING_MAP }),
      ...((this.#dice.chance(0.5) || has("no-sdk")) && { PASSWORD: this.#id }),
    };
    return {
      annotations: {
        ...(echoes && this.#backends.lastResponse?.annotations),
        [TICKET]: this.#id,
        [HAS_CLAIM]: `${hasClaim}`,
      },
      ...(has("keys") && { matchId: this.#id }),
      ...(has("launch") && { parameters }),
      ...(hasClaim && { claimTimeoutSeconds: this.#loadSeconds + 10 }),
    };
  }

  async #findServer(lost: readonly string[]): Promise<Allocation | undefined> {
    const { has, timeline } = this.#context;
    const replaces = lost.length > 0 && has("replaces") && { replaces: lost };
    const ask = () => this.#allocate(replaces ? "replace" : "allocate", { ...this.#request, ...replaces });
    const server = (await ask()) ?? (has("repeats") ? await timeline.sleep(1000).then(ask) : undefined);
    if (server && has("rejoins") && this.#sometimes(0.5)) this.#calls.push(this.#get(server));
    if (server && this.#kind === "private") this.#backends.lastResponse = server;
    return server;
  }

  /** Resolves with false if the players want another server. */
  async #play(allocation: Allocation, since: number): Promise<boolean> {
    const { timeline, record, has } = this.#context;
    const names = { match: this.#id, server: allocation.name };
    const over = new AbortController();
    const finish = (type: "cut" | "finished"): void => {
      if (!over.signal.aborted) record({ type, ...names });
      over.abort();
    };
    const party = {
      match: this.#id,
      world: this.#request.world,
      seats: this.#request.seats?.players ?? [],
      drop: () => finish("cut"),
    };
    const game = await this.#connect(allocation.name, party);
    if (!game) {
      record({ type: "stranded", ...names, since });
      return false;
    }
    if (this.#request.claimTimeoutSeconds) this.#calls.push(this.#write("confirm", allocation));
    const endsAt = timeline.now + (this.#isPlain ? 1000 : this.#dice.pick([3000, 6000, 9000, 25_000]));
    while (timeline.now < endsAt) {
      if (await this.#context.waitUntil(this.#dice.between(500, 4000), () => over.signal.aborted)) return false;
      if (this.#request.matchId && !this.#isPlain) this.#calls.push(this.#askAgain(allocation));
    }
    if (this.#sometimes(0.5) && has("end-match") && this.#kind === "private") await this.#write("end", allocation);
    finish("finished");
    void game.leave(party);
    if (has("late-calls") && this.#kind === "private" && !this.#isPlain) await this.#callLate(allocation);
    return true;
  }

  /** By then, the server may host another match. */
  async #callLate(allocation: Allocation): Promise<void> {
    for (const call of [this.#dice.pick(["confirm", "end"] as const), "end"] as const) {
      await this.#context.timeline.sleep(this.#dice.between(0, 8000));
      await Promise.all([this.#get(allocation), this.#write(call, allocation)]);
    }
  }

  async #connect(server: string, party: Party): Promise<AwkwardGame | undefined> {
    const clusters = [...this.#context.clusters.values()];
    let joined: AwkwardGame | undefined;
    await this.#context.waitUntil(this.#loadSeconds * 1000 + CONNECT_MS, () => {
      const game = clusters.find(({ games }) => games.has(server))?.games.get(server)?.game;
      if (game instanceof AwkwardGame && game.join(party)) joined = game;
      return joined;
    });
    return joined;
  }

  /** A late or returning player reaches a backend that knows only the match's ID. */
  async #askAgain(allocation: Allocation): Promise<void> {
    const { has } = this.#context;
    const [how, region] = [this.#dice.pick(["repeat", "get", "rejoin", "list"]), this.#dice.pick([HOME, FAR])];
    const isPlaced = this.#dice.chance(0.15) && has("regions");
    if (how === "repeat" && has("repeats"))
      await this.#allocate("repeat", { ...this.#request, ...(isPlaced && { region }) });
    else if (how === "get" && has("rejoins")) await this.#get(allocation);
    else if (how === "list" && has("rejoins")) await this.#list(allocation);
    else if (how === "rejoin" && has("rejoins") && has("seats"))
      await this.#allocate("rejoin", {
        fleet: FLEET,
        multiCluster: has("regions"),
        selectors: [{ gameServerState: "Allocated", matchLabels: { match: this.#id } }],
        seats: { players: [`${this.#id}-late`], holdSeconds: 5 },
      });
  }

  #allocate(call: Called["call"], request: AllocateRequest): Promise<Allocation | undefined> {
    return this.#call(
      { call, region: request.region },
      (client) => client.allocate(request),
      ({ name, loaded }) => ({ server: name, result: loaded ? "Loaded" : undefined }),
    );
  }

  /** By ID if the match has one, sometimes with its server, and otherwise by the allocation's result. */
  #nameOf(allocation: Allocation): MatchName {
    const server = this.#dice.chance(0.3) && { name: allocation.name };
    return this.#request.matchId ? { fleet: FLEET, matchId: this.#id, ...server } : allocation;
  }

  async #get(allocation: Allocation): Promise<void> {
    await this.#call(
      { call: "get" },
      (client) => client.getMatch(this.#nameOf(allocation)),
      ({ name, state }) => ({ server: name, result: state }),
    );
  }

  async #list({ name }: Allocation): Promise<void> {
    await this.#call(
      { call: "list", server: name },
      (client) => Array.fromAsync(client.listMatches({ fleet: FLEET, pageSize: 2 })),
      (matches) => ({ result: matches.some((match) => match.name === name) ? "Listed" : "NotFound" }),
    );
  }

  async #write(call: "confirm" | "end", allocation: Allocation): Promise<void> {
    const name = this.#nameOf(allocation);
    await this.#call(
      { call, server: name.name },
      (client) => (call === "end" ? client.endMatch(name) : client.confirm(name).then(() => undefined)),
      (result) => ({ result }),
    );
  }

  /** Records the call. Resolves with undefined if it fails. */
  async #call<T>(
    what: Pick<Called, "call" | "region" | "server">,
    send: (client: AllocatorClient) => Promise<T>,
    describe: (response: T) => Pick<Called, "server" | "result">,
  ): Promise<T | undefined> {
    const { timeline, record } = this.#context;
    const { clients, worldClient } = this.#backends;
    const client = this.#dice.pick(clients);
    const called = {
      type: "called",
      ...what,
      match: this.#id,
      backend: `${clients.indexOf(client) + 1}`,
      since: timeline.now,
    } as const;
    try {
      const response = await send(this.#kind === "world" ? worldClient : client);
      record({ ...called, ...describe(response) });
      return response;
    } catch (error) {
      if (!(error instanceof AllocatorError)) throw error;
      record({ ...called, error: error.name, reason: error.reason, message: error.message });
      return undefined;
    }
  }
}
