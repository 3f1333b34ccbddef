/** Lobbies on the real API server, with several allocator replicas and an SDK server each, over links that lag and fail. */
import { MERGE_ANNOTATION } from "#allocation/select/allocation-cache.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { decideRemoval } from "#sdkserver/counts/decide-list.ts";
import { GameServerSession } from "#sdkserver/game-server-session.ts";
import type { GameServerListener } from "#sdkserver/game-server-source.ts";
import { restoredState, storedAsJson } from "#sdkserver/writes/stored-changes.ts";
import { AllocationWorld, requestOf, serverOf } from "./allocation.ts";
import type { TestEngine } from "./calls.ts";
import { openTestApi } from "./embedded-api.ts";
import { seededRandom } from "./random.ts";

export const REPLICAS = 3;
export const LOBBIES = 2;
export const LOBBY_CAPACITY = 4;
const DISK_MS = 20;
const SLOW_WRITE_MS = 700;

export const playersOf = (server: GameServer | undefined): readonly string[] =>
  server?.status?.lists?.players?.values ?? [];

/** A process's connection to the API server. */
interface Link {
  lagMs: number;
  /** For the next writes. */
  readonly faults: ("lose-response" | "refuse" | "delay")[];
}

interface Player {
  readonly name: string;
  /** `maybe`: the game's call has not returned, or it was a late arrival that need not get a place. */
  confirmed: "no" | "maybe" | "yes";
  leftAt?: number;
}

interface Party {
  readonly players: readonly Player[];
  readonly sentAt: number;
  readonly seconds: number;
  lobby?: string | undefined;
}

interface Game {
  readonly session: GameServerSession;
  readonly life: { isOver: boolean; disk: JsonObject };
  readonly show: GameServerListener;
}

const { signal } = new AbortController();
const never = new Promise<never>(() => {});
const nameOfLobby = (index: number): string => `lobby-${index}`;

export class Lobbies {
  readonly clock: FakeClock;
  readonly parties: Party[] = [];
  /** Every stored version of each lobby. */
  readonly history = new Map<string, { readonly server: GameServer; readonly at: number }[]>();
  readonly #world: AllocationWorld;
  readonly #links: Link[] = Array.from({ length: REPLICAS + LOBBIES }, () => ({ lagMs: 0, faults: [] }));
  readonly #engines: TestEngine[] = [];
  readonly #games = new Map<string, Game>();
  readonly #stop = new AbortController();

  private constructor(world: AllocationWorld) {
    this.#world = world;
    this.clock = world.clock;
  }

  static async open(): Promise<Lobbies> {
    const clock = new FakeClock();
    const lobbies = new Lobbies(new AllocationWorld(await openTestApi({ clock, random: seededRandom(5) }), clock));
    await lobbies.#start();
    return lobbies;
  }

  /** The replicas come first, then the lobbies' SDK servers. */
  link(index: number): Link {
    return this.#links[index] as Link;
  }

  send({
    replica,
    size,
    seconds,
    waits,
    keyed,
  }: {
    replica: number;
    size: number;
    seconds: number;
    waits: boolean;
    keyed: boolean;
  }): void {
    const id = `p${this.parties.length}`;
    const players = Array.from({ length: size }, (_, at): Player => ({ name: `${id}.${at}`, confirmed: "no" }));
    const party: Party = { players, seconds, sentAt: this.clock.monotonic() };
    this.parties.push(party);
    const request = requestOf({
      selectors: [{ gameServerState: "Allocated" }, { gameServerState: "Ready" }],
      lists: { players: { addValues: players.map(({ name }) => name), holdSeconds: seconds } },
      ...(waits && { waitSeconds: 5 }),
      ...(keyed && { idempotencyKey: id }),
    });
    void this.#engines[replica]?.allocate("default", request).then((result) => {
      if (result.state === "Allocated") party.lobby = result.gameServer.metadata.name;
    });
  }

  /** A player connects. The seat is promised while its time runs, or while the game still sees it in the list. */
  async arrive(which: number): Promise<void> {
    const found = this.#pick(which, "no");
    if (!found) return;
    const { party, player, session } = found;
    const isListed = playersOf(await session.readCounts(signal)).includes(player.name);
    const isPromised = isListed || this.clock.monotonic() < party.sentAt + party.seconds * 1000;
    player.confirmed = "maybe";
    void session.append(signal, "players", player.name).then(
      () => {
        if (isPromised) player.confirmed = "yes";
      },
      (error: unknown) => {
        if (isPromised) throw error;
      },
    );
  }

  leave(which: number): void {
    const found = this.#pick(which, "yes");
    if (!found) return;
    const { player, session } = found;
    player.leftAt = this.clock.monotonic();
    void session.count(signal, (seen) => decideRemoval(seen, "players", player.name));
  }

  /** A game to which no player is connected calls `Ready()`, without looking at its list. */
  ready(which: number): void {
    const name = nameOfLobby(which % LOBBIES);
    const players = this.parties.flatMap(({ lobby, players }) => (lobby === name ? players : []));
    if (players.every(({ confirmed, leftAt }) => confirmed === "no" || leftAt !== undefined))
      void this.#games.get(name)?.session.ready();
  }

  /** A matchmaker holds the seat of a player who is already there. */
  holdAgain(which: number): void {
    const name = this.#pick(which, "yes")?.player.name;
    if (!name) return;
    const selectors = [{ gameServerState: "Allocated", lists: { players: { containsValue: name } } }];
    const lists = { players: { addValues: [name], holdSeconds: 1 } };
    void this.#engines[which % REPLICAS]?.allocate("default", requestOf({ selectors, lists }));
  }

  /** Kills a lobby's SDK server and starts another. Writes that it has sent stay in flight. */
  restart(index: number): void {
    const name = nameOfLobby(index);
    const old = this.#games.get(name)?.life;
    if (old) old.isOver = true;
    const kept = restoredState(old?.disk);
    const life = { isOver: false, disk: storedAsJson(kept) };
    const link = this.link(REPLICAS + index);
    const client = this.#faulty(this.#world.api.client, link);
    const ifAlive = (): Promise<void> => (life.isOver ? never : Promise.resolve());
    const clock: Clock = {
      // The node's wall clock is an hour ahead.
      now: () => this.clock.now() + 3_600_000,
      monotonic: () => this.clock.monotonic(),
      sleep: (ms) => this.clock.sleep(ms).then(ifAlive),
      after: (ms, callback) => this.clock.after(ms, () => life.isOver || callback()),
    };
    let listener: GameServerListener = () => {};
    const subscribe = (_namespace: string, _name: string, given: GameServerListener) => {
      listener = given;
      return () => {};
    };
    const session = new GameServerSession({
      namespace: "default",
      name,
      source: { synced: Promise.resolve(), get: () => this.history.get(name)?.at(-1)?.server, subscribe },
      writer: { patch: (...call) => ifAlive().then(() => client.patch(...call).finally(ifAlive)) },
      recorder: this.#world.recorder,
      clock,
      log: silentLogger,
      intervalMs: 500,
      resumed: old !== undefined,
      kept,
      keep: async (content) => {
        await clock.sleep(DISK_MS);
        life.disk = structuredClone(storedAsJson(content));
      },
      random: this.#world.random,
    });
    this.#games.set(name, { session, life, show: (server) => void clock.after(link.lagMs, () => listener(server)) });
    session.start();
  }

  /** Ends all faults, and runs until every request and hold is over. */
  async finish(): Promise<void> {
    for (const link of this.#links) Object.assign(link, { lagMs: 0, faults: [] });
    await this.clock.advance(40_000);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#world.close();
  }

  async #start(): Promise<void> {
    const world = this.#world;
    const batches = await world.api.client.watch(GAMESERVERS, { signal: this.#stop.signal });
    void (async () => {
      for await (const batch of batches)
        for (const { type, object } of batch) if (type === "ADDED" || type === "MODIFIED") this.#record(object);
    })().catch(() => {});
    for (let index = 0; index < LOBBIES; index++) {
      const server = serverOf(nameOfLobby(index), { lists: { players: { capacity: BigInt(LOBBY_CAPACITY) } } });
      await world.make({
        ...server,
        metadata: { ...server.metadata, annotations: { [MERGE_ANNOTATION]: String(index === 0) } },
      });
      this.restart(index);
    }
    for (const link of this.#links.slice(0, REPLICAS))
      this.#engines.push(
        await world.engine(
          (client) => this.#faulty(client, link),
          (client) => this.#lagging(client, link),
        ),
      );
  }

  #record(server: GameServer): void {
    const { name = "" } = server.metadata;
    this.history.getOrInsert(name, []).push({ server, at: this.clock.monotonic() });
    this.#games.get(name)?.show(server);
    // In place of the controller. After a conflict, the newer version comes here too.
    if (server.status?.state === "RequestReady")
      this.#world.api.client
        .update(GAMESERVERS, { ...server, status: { ...server.status, state: "Ready" } })
        .catch(() => {});
  }

  #pick(which: number, confirmed: Player["confirmed"]) {
    const all = this.parties.flatMap((party) => {
      const session = this.#games.get(party.lobby ?? "")?.session;
      const players = party.players.filter((each) => each.confirmed === confirmed && each.leftAt === undefined);
      return session ? players.map((player) => ({ party, player, session })) : [];
    });
    // Recent players are the ones whose seats are about to expire.
    return all.at(-1 - (which % Math.min(4, all.length)));
  }

  #faulty(client: Client, link: Link): Client {
    return withFaults(client, ({ verb }) => {
      const type = verb === "update" || verb === "patch" ? link.faults.shift() : undefined;
      return type === "delay" ? { type, until: this.clock.sleep(SLOW_WRITE_MS) } : type && { type };
    });
  }

  #lagging(client: Client, link: Link): Client {
    const { clock } = this;
    return {
      ...client,
      watch: async (type, options) => {
        const batches = await client.watch(type, options);
        return (async function* () {
          for await (const batch of batches) {
            if (link.lagMs > 0) await clock.sleep(link.lagMs);
            yield batch;
          }
        })();
      },
    };
  }
}
