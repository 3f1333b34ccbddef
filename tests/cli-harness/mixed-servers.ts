/** Game servers in every condition, whose games, allocators and sets keep acting between the API calls of a command. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { GAMESERVER_STATES, type GameServer, type GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import type { Client } from "#kube/client.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { RUN_ANNOTATION } from "#rules/match/keys.ts";
import { tried } from "#tests/controller-harness/nodes.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { gameServer, gameServerSpec } from "./command-line.ts";

/** The first two have a fleet of the same name. */
const SETS = ["arena", "other", "orphan"];
export const GRACE_SECONDS = 8;
const ANNOTATIONS: readonly Record<string, string>[] = [
  {},
  {},
  { "stadion.dev/replace": "NodeLeaving" },
  { "stadion.dev/drain-reason": "NodeLeaving" },
  { "stadion.dev/replace": "Deleted", "stadion.dev/drain-reason": "Deleting" },
];

const SPEC = {
  ...gameServerSpec,
  template: {
    spec: {
      terminationGracePeriodSeconds: GRACE_SECONDS,
      containers: [{ name: "game", image: "game:1", command: ["/game"] }],
    },
  },
};

const condition = fc.record({
  state: fc.oneof(
    fc.constantFrom(...GAMESERVER_STATES),
    fc.constantFrom("Ready", "Ready", "Reserved", "Allocated", "Scheduled"),
  ),
  set: fc.constantFrom("arena", undefined, undefined, ...SETS),
  /** An allocation can overwrite the labels, and a standalone server can carry those of a fleet. */
  label: fc.constantFrom<string | undefined>(undefined, undefined, "arena", "overwritten"),
  nodeName: fc.constantFrom("host", "host", "elsewhere"),
  annotations: fc.constantFrom(...ANNOTATIONS),
  isDeleted: fc.constantFrom(false, false, false, false, true),
  /** In a second run, a Scheduled server still has the last run's process. */
  run: fc.constantFrom(1, 2, 2),
  /** Infinity stands for a dead node. */
  saveSeconds: fc.constantFrom(0, 0, 0, 1, 1, 2, 2, 4, 4, 7, 7, Infinity),
});
type Condition = typeof condition extends fc.Arbitrary<infer T> ? T : never;
export const mixture = fc.array(condition, { minLength: 2, maxLength: 7 });

export const isLive = ({ metadata, status }: GameServer): boolean =>
  !metadata.deletionTimestamp && status?.state !== "Shutdown";
export const hasPlayers = (server: GameServer): boolean =>
  isLive(server) && ["Allocated", "Reserved"].includes(server.status?.state ?? "");
/** Whether its game is saving, or is about to be told to. */
export const isSaving = (server: GameServer): boolean =>
  !isLive(server) ||
  (server.status?.state === "Unhealthy" && setOf(server) !== undefined) ||
  (server.status?.state === "Scheduled" && server.metadata.annotations?.[RUN_ANNOTATION] === "2");
export const setOf = ({ metadata }: GameServer): string | undefined => metadata.ownerReferences?.[0]?.name;

const ownedBy = ({ apiVersion, kind, metadata: { name = "", uid = "" } }: KubeObject) => [
  { apiVersion, kind, name, uid, controller: true },
];

export class MixedServers {
  /** The names of the servers that have players, by the games' own account. */
  readonly playing = new Set<string>();
  /** Whether an allocator would take this Ready server now. */
  mayAllocate = (_: GameServer): boolean => true;
  /** Whether sets replace their servers, and remove the idle ones when they are scaled to zero. */
  setsAct = true;
  /** By name, since when each game has been saving. */
  readonly savingSince = new Map<string, number>();
  /** The names of the servers that were removed after their games had exited. */
  readonly removed = new Set<string>();
  readonly #saveMs = new Map<string, number>();
  readonly #client: Client;
  readonly #random: () => number;
  #serial = 0;
  #turns: Promise<unknown> = Promise.resolve();

  constructor(client: Client, seed: number) {
    this.#client = client;
    this.#random = seededRandom(seed);
  }

  async create(conditions: readonly Condition[]): Promise<void> {
    const spec = { replicas: 1, template: { spec: gameServerSpec } };
    for (const name of SETS) {
      const metadata = { namespace: "default", name, labels: { "agones.dev/fleet": name } };
      const object = { apiVersion: "agones.dev/v1", metadata, spec };
      const fleet = name !== "orphan" && (await this.#client.create(FLEETS, { ...object, kind: "Fleet" }));
      const owned = { ...metadata, ...(fleet && { ownerReferences: ownedBy(fleet) }) };
      await this.#client.create(GAMESERVERSETS, { ...object, kind: "GameServerSet", metadata: owned });
    }
    for (const each of conditions) await this.#add(each);
    await this.#count();
  }

  async all(): Promise<readonly GameServer[]> {
    return (await this.#client.list(GAMESERVERS)).items;
  }

  /** A client for the command. Before each of its calls, a server may change, or the call may fail. */
  disturbed(): Client {
    const faults: readonly Fault[] = [{ type: "refuse" }, { type: "lose-response" }];
    return withFaults(this.#client, ({ verb, name }) => {
      const fault = faults[Math.floor(this.#random() * 60)];
      // The worst moment for an allocation is just before the server is deleted.
      return fault ?? { type: "delay", until: this.turn(verb === "delete" ? name : undefined) };
    });
  }

  /** Moves one server on, by default a random one. */
  turn(name?: string): Promise<unknown> {
    this.#turns = this.#turns.then(async () => {
      if (!name && this.#random() < 0.5) return;
      const live = (await this.all()).filter((each) => isLive(each) && (!name || each.metadata.name === name));
      const server = live[Math.floor(this.#random() * live.length)];
      if (server) await this.#advance(server);
      if (!this.setsAct) return;
      if (this.#random() < 0.5) await this.#scale();
      await this.#count();
    });
    return this.#turns;
  }

  async setState(server: GameServer, state: GameServerState): Promise<void> {
    const next = { ...server, status: { ...server.status, state } };
    if (await tried(this.#client.update(GAMESERVERS, next))) this.#note(next);
  }

  /** Checks invariant 2, and lets the games exit that have saved by the time `now`. Resolves with the servers before that. */
  async passTime(now: number): Promise<readonly GameServer[]> {
    await this.#turns;
    const all = await this.all();
    const running = all.filter(hasPlayers).map(({ metadata }) => metadata.name);
    assert.deepEqual(running.sort(), [...this.playing].sort(), "a match was ended");
    for (const server of all.filter(isSaving)) {
      const { name = "" } = server.metadata;
      if (now < this.savingSince.getOrInsert(name, now) + (this.#saveMs.get(name) ?? 0)) continue;
      this.savingSince.delete(name);
      if (isLive(server) && server.status?.state === "Scheduled") await this.setState(server, "Ready");
      else await this.#remove(name);
    }
    return all;
  }

  async #remove(name: string): Promise<void> {
    this.removed.add(name);
    await this.#client.patch(GAMESERVERS, "default", name, merge({ metadata: { finalizers: null } }));
    await tried(this.#client.delete(GAMESERVERS, "default", name));
  }

  #note(server: GameServer): void {
    this.playing[hasPlayers(server) ? "add" : "delete"](server.metadata.name ?? "");
  }

  async #advance(server: GameServer): Promise<void> {
    const state = server.status?.state ?? "";
    const oneOf = (...states: GameServerState[]) => states[Math.floor(this.#random() * states.length)] ?? "Ready";
    if (hasPlayers(server)) await this.setState(server, oneOf("Allocated", "Ready", "Shutdown", "Unhealthy"));
    else if (state === "Unhealthy" || state === "Error" || isSaving(server)) return;
    else if (state !== "Ready") await this.setState(server, "Ready");
    else if (this.mayAllocate(server)) await this.setState(server, oneOf("Allocated", "Reserved"));
  }

  /** One late step of the fleet and set controllers. */
  async #scale(): Promise<void> {
    const live = (await this.all()).filter(isLive);
    for (const { metadata, spec } of (await this.#client.list(GAMESERVERSETS)).items) {
      const { name = "", ownerReferences } = metadata;
      const own = live.filter((server) => setOf(server) === name);
      if (!spec.replicas) for (const idle of own.filter((it) => !hasPlayers(it))) await this.setState(idle, "Shutdown");
      else if (ownerReferences && !(await this.#client.get(FLEETS, "default", name)).spec.replicas)
        await this.#client.patch(GAMESERVERSETS, "default", name, merge({ spec: { replicas: 0 } }));
      else if (own.length === 0) await this.#add({ state: "Ready", set: name, nodeName: "elsewhere" });
    }
  }

  async #count(): Promise<void> {
    const live = (await this.all()).filter(isLive);
    for (const set of (await this.#client.list(GAMESERVERSETS)).items) {
      const replicas = live.filter((server) => setOf(server) === set.metadata.name).length;
      if (replicas !== (set.status?.replicas ?? 0))
        await tried(this.#client.updateStatus(GAMESERVERSETS, { ...set, status: { ...set.status, replicas } }));
    }
  }

  async #add(condition: Partial<Condition>): Promise<void> {
    const { state, set, label = set, nodeName, isDeleted, run = 1, saveSeconds = 0 } = condition;
    const name = `server-${++this.#serial}`;
    const annotations = { ...condition.annotations, [RUN_ANNOTATION]: String(set ? run : 1) };
    this.#saveMs.set(name, saveSeconds * 1000);
    const server = gameServer(name, label ? { "agones.dev/fleet": label, "agones.dev/gameserverset": label } : {});
    const owner = set && { ownerReferences: ownedBy(await this.#client.get(GAMESERVERSETS, "default", set)) };
    const metadata = { ...server.metadata, ...owner, annotations, finalizers: ["agones.dev/controller"] };
    const created = await this.#client.create(GAMESERVERS, {
      ...server,
      metadata,
      spec: { ...SPEC, ...(set && { reuse: { maxMatches: 9 } }) },
      status: { state, nodeName },
    });
    if (isDeleted) await this.#client.delete(GAMESERVERS, "default", name);
    else this.#note(created);
  }
}

const merge = (patch: JsonObject) => ({ type: "merge", patch }) as const;
