/**
 * Checks what a player would notice. It reads only what kubectl shows, and shares no decision with the controllers or
 * the allocation engine.
 */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import { NODES } from "#api/core/resources.ts";
import { versionOf } from "./changes.ts";
import type { ReleaseScenario } from "./release-steps.ts";
import { canServe, FLEET, freeRooms, type Traffic } from "./traffic.ts";
import { VersionLedger } from "./version-ledger.ts";
import type { World } from "./world.ts";

const PROPERTIES = {
  preference: "no new player reaches a rejected or expiring server while a normal one has room",
  refusal: "nobody is refused while a server has room",
  fallback: "the fallback never moves to an older version unasked",
  undo: "an undo does not choose a failed version over one that was stable",
  drain: "a drain never reduces the servers that can be allocated",
  refill: "a fleet fills up promptly once capacity returns",
  reuse: "a server is not reused on a node that is closed, or on a rejected version that the fleet can do without",
};

/** A server's standing with new players. `other` is neither clearly normal nor clearly to be avoided. */
type Standing = "normal" | "rejected" | "expiring" | "other" | "unusable";

interface Seen {
  readonly server: GameServer;
  readonly standing: Standing;
  readonly since: number;
  /** When it last had no room. */
  readonly fullAt: number;
}

export class PlayerOracle {
  readonly versions: VersionLedger;
  /** The autoscaler's buffer. */
  buffer: number;
  readonly #world: World;
  readonly #traffic: Traffic;
  readonly #scenario: ReleaseScenario;
  /** How long the controllers and the engine may take to learn of a change. */
  readonly #lagMs: number;
  readonly #violations = new Map<keyof typeof PROPERTIES, string>();
  readonly #start: number;
  #seen = new Map<string | undefined, Seen>();
  /** The last time at which something other than a drain could have cost the fleet a Ready server. */
  #disturbedAt = 0;
  /** The last time at which the fleet was full, or had an excuse. */
  #filledAt = 0;
  #stage = "";
  /** The Ready servers that a drain must leave. */
  #floor = 0;
  /** Some of them are on a cordoned node. */
  #isDraining = false;
  /** The last time at which the normal Ready servers were not enough. */
  #shortAt = 0;
  /** When each node that is out of service was first seen so. */
  #closedSince = new Map<string | undefined, number>();

  constructor(world: World, traffic: Traffic, scenario: ReleaseScenario) {
    this.#world = world;
    this.#traffic = traffic;
    this.#scenario = scenario;
    this.#lagMs = scenario.faultRate > 0 ? 15_000 : 1000;
    this.#start = world.clock.now();
    this.buffer = scenario.size;
    this.versions = new VersionLedger(this.#lagMs);
    traffic.onReused = (server) => this.#checkReused(server);
  }

  /** The first violation of each property. */
  get violations(): readonly string[] {
    return [...this.#violations].map(([property, detail]) => `${PROPERTIES[property]}: ${detail}`);
  }

  /** Call when the fleet is changed or a game is crashed. */
  onDisturbed(): void {
    this.#disturbedAt = this.#filledAt = this.#world.clock.now();
  }

  /** Call before the template is restored. `kept` are the other versions in the fleet's history. */
  onUndo(target: string, kept: readonly string[]): void {
    const better = kept.find((version) => this.versions.wasStable(version));
    if (better && (this.versions.isRejected(target) || !canServe(target)))
      this.#violated("undo", `it chose ${target} over ${better}`);
  }

  /** Sends a request, and judges its result by the latest observation. */
  async request(): Promise<void> {
    const settledBy = this.#world.clock.now() - this.#lagMs;
    const result = await this.#traffic.request();
    const before = this.#seen;
    const wasReady = result?.state === "Allocated" && isReady(before.get(result.gameServer.metadata.uid)?.server);
    if (wasReady || !result) this.#floor--;
    this.#filledAt = this.#world.clock.now();
    await this.observe();
    const withRoom = [...this.#seen.values()].filter(({ since, fullAt }) => Math.max(since, fullAt) <= settledBy);
    if (result?.state === "UnAllocated") {
      const usable = withRoom.find(({ standing }) => standing !== "unusable");
      if (usable) this.#violated("refusal", `${describe(usable)} had room`);
    } else if (result?.state === "Allocated") {
      const got = before.get(result.gameServer.metadata.uid);
      const normal = withRoom.find(({ standing }) => standing === "normal");
      if (normal && (got?.standing === "rejected" || got?.standing === "expiring") && got.since <= settledBy)
        this.#violated("preference", `${describe(got)} was chosen over ${describe(normal)}`);
    }
  }

  /** Call after every turn and step. */
  async observe(): Promise<void> {
    const world = this.#world;
    const now = world.clock.now();
    const [fleet, nodes, sets] = [await this.#traffic.fleet(), await world.all(NODES), await world.sets()];
    const servers = (await world.servers()).filter(({ metadata }) => !metadata.deletionTimestamp);
    const older = this.versions.observe({ fleet, sets, servers, now });
    if (older) this.#violated("fallback", older);
    const previous = this.#seen;
    this.#seen = new Map();
    for (const server of servers) {
      const node = nodes.find(({ metadata }) => metadata.name === server.status?.nodeName);
      const standing = this.#standingOf(server, node);
      const known = previous.get(server.metadata.uid);
      const since = known?.standing === standing ? known.since : now;
      const fullAt = known && freeRooms(known.server) > 0 && freeRooms(server) > 0 ? known.fullAt : now;
      this.#seen.set(server.metadata.uid, { server, standing, since, fullAt });
    }
    const usable = servers.filter(({ metadata }) => this.#seen.get(metadata.uid)?.standing !== "unusable");
    const inUse = servers.filter(({ status }) => status?.state === "Allocated").length;
    const wanted = this.#scenario.scaling === "Buffer" ? this.buffer : (fleet.spec.replicas ?? 0) - inUse;
    this.#checkDrain(fleet, nodes, usable, wanted);
    this.#checkRefill(fleet, nodes, usable, wanted);
    const normal = [...this.#seen.values()].filter(({ server, standing }) => standing === "normal" && isReady(server));
    if (normal.length < Math.max(1, wanted, (fleet.spec.replicas ?? 0) - inUse)) this.#shortAt = now;
    const closed = nodes.filter((node) => !isOpen(node)).map(({ metadata }) => metadata.name);
    this.#closedSince = new Map(closed.map((name) => [name, this.#closedSince.get(name) ?? now]));
  }

  #checkReused({ metadata, status }: GameServer): void {
    const settledBy = this.#world.clock.now() - this.#lagMs - 2000;
    const seen = this.#seen.get(metadata.uid);
    const isNeedless = seen?.standing === "rejected" && Math.max(seen.since, this.#shortAt) < settledBy;
    const isClosed = (this.#closedSince.get(status?.nodeName) ?? settledBy) < settledBy;
    if (seen && (isNeedless || isClosed)) this.#violated("reuse", describe(seen));
  }

  #standingOf(server: GameServer, node: Node | undefined): Standing {
    if (!node || node.spec?.taints?.length) return "unusable";
    const { "stadion.dev/drain-reason": reason, "stadion.dev/drain-other-warnings": others } =
      server.metadata.annotations ?? {};
    if (`${reason} ${others}`.includes("MaxAllocatedSeconds")) return "expiring";
    if (this.versions.isRejected(versionOf(server))) return "rejected";
    return this.versions.isTrusted(versionOf(server)) && !node.spec?.unschedulable ? "normal" : "other";
  }

  /** A rolling update may use `maxUnavailable`, so this applies only while the rollout stays at one stage. */
  #checkDrain(fleet: Fleet, nodes: readonly Node[], usable: readonly GameServer[], wanted: number): void {
    const now = this.#world.clock.now();
    const { revision, canary, abort } = fleet.status?.rollout ?? {};
    const stage = `${revision} ${canary?.step} ${canary?.promoted} ${abort?.reason}`;
    const mayCrash = usable.some((server) => isReady(server) && !canServe(versionOf(server)));
    if (stage !== this.#stage || isRolling(fleet) || mayCrash) this.#disturbedAt = now;
    this.#stage = stage;
    const ready = usable.filter(isReady).length;
    const floor = Math.min(this.#floor, wanted);
    if (ready < floor && this.#isDraining && now - this.#disturbedAt > this.#lagMs + 2000)
      this.#violated("drain", `${floor} Ready servers became ${ready}`);
    // A server whose replacement is up is about to go, and adds nothing.
    const replaced = usable.filter((server) => isReady(server) && usable.some((other) => hasReplaced(other, server)));
    this.#floor = Math.min(ready - replaced.length, wanted);
    const closed = nodes.filter((node) => !isOpen(node)).map(({ metadata }) => metadata.name);
    this.#isDraining = usable.some((server) => isReady(server) && closed.includes(server.status?.nodeName));
  }

  /** Call when a node is tainted or removed, which takes its servers from the players at once. */
  onNodeLost(): void {
    this.#floor = 0;
    this.#filledAt = this.#world.clock.now();
  }

  #checkRefill(fleet: Fleet, nodes: readonly Node[], usable: readonly GameServer[], wanted: number): void {
    const now = this.#world.clock.now();
    const { scaling, startMs } = this.#scenario;
    const [has, needs] =
      scaling === "Counter"
        ? [usable.reduce((sum, server) => sum + freeRooms(server), 0), this.buffer]
        : [usable.filter(isReady).length, wanted];
    const hasHungServer = usable.some(({ metadata }) => this.#traffic.hung.has(metadata.uid));
    if (has >= needs || !nodes.some(isOpen) || hasHungServer || isRolling(fleet)) this.#filledAt = now;
    // Time for a start that is already under way to fail, and for two more.
    const promptMs = 15_000 + 3 * startMs + 2 * this.#lagMs;
    if (now - this.#filledAt > promptMs)
      this.#violated("refill", `fleet ${FLEET} has room for ${has} of ${needs} after ${promptMs / 1000} s`);
  }

  #violated(property: keyof typeof PROPERTIES, detail: string): void {
    const seconds = Math.round((this.#world.clock.now() - this.#start) / 1000);
    this.#violations.getOrInsert(property, `at ${seconds} s, ${detail}`);
  }
}

const isReady = (server: GameServer | undefined): boolean => server?.status?.state === "Ready";
const hasReplaced = ({ metadata, status }: GameServer, old: GameServer): boolean =>
  metadata.annotations?.["stadion.dev/replaces"] === old.metadata.name &&
  (status?.state === "Ready" || status?.state === "Allocated");
const isOpen = ({ spec }: Node): boolean => !spec?.unschedulable && !spec?.taints?.length;
const isRolling = ({ status }: Fleet): boolean => status?.rollout?.reason === "RollingOut";
const describe = ({ server, standing }: Seen): string =>
  `${server.metadata.name} (${standing}, ${server.status?.state}, version ${versionOf(server)})`;
