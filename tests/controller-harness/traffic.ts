/** Players and game builds for release tests: requests arrive at a steady rate, and each build behaves by its version. */
import type { AllocationResult } from "#allocation/engine.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { type RolloutRequest, requestPatch } from "#rules/fleet/rollout.ts";
import { hasTestPinged, isTestServer } from "#rules/gameserver/launch.ts";
import { whyNotReused } from "#rules/gameserver/reuse.ts";
import { transition } from "#rules/match/transition.ts";
import { currentAllocation } from "#rules/match/write-ids.ts";
import { templateOf, versionOf } from "./changes.ts";
import { tried } from "./nodes.ts";
import { seededRandom } from "./random.ts";
import type { World } from "./world.ts";

export const FLEET = "arena";

/**
 * A version is a build followed by anything, such as `good2`. `hangs` never calls Ready, `exits` fails before Ready,
 * `dies` fails 3 s after Ready, and `flaky` crashes in half its matches.
 */
export type Build = "good" | "hangs" | "exits" | "dies" | "flaky";

export const canServe = (version: string): boolean => /^(good|flaky)/.test(version);

/** How many more matches a server can take. A template with the counter `rooms` hosts several. */
export function freeRooms({ status }: GameServer): number {
  const { capacity = 1n, count = status?.state === "Ready" ? 0n : 1n } = status?.counters?.rooms ?? {};
  return status?.state === "Ready" || status?.state === "Allocated" ? Number(capacity - count) : 0;
}

const OF_FLEET = { matchLabels: { "agones.dev/fleet": FLEET } };
const ROOM_REQUEST: Parameters<World["request"]>[1] = {
  selectors: [
    { ...OF_FLEET, gameServerState: "Allocated", counters: { rooms: { minAvailable: 1n } } },
    { ...OF_FLEET, gameServerState: "Ready" },
  ],
  counters: { rooms: { action: "Increment", amount: 1n } },
};

export interface TrafficOptions {
  readonly seed?: number;
  /** Milliseconds between requests. */
  readonly everyMs?: number;
  /** The mean length of a match. Lengths are uniform from half to one and a half times this. */
  readonly matchMs?: number;
  readonly startMs?: number;
  /** For a template with `reuse`: a later run takes no time to start. */
  readonly restartsAtOnce?: boolean;
  /** The share of matches that crash on any build. */
  readonly backgroundFailures?: number;
  readonly turnMs?: number;
  /** Requests ask for a free room on an Allocated server first. The template needs the counter `rooms`. */
  readonly isShared?: boolean;
  /** A backend ends each match by deleting its GameServer. */
  readonly deletesServers?: boolean;
}

export class Traffic {
  /** The version that served each request; undefined for a refusal. */
  readonly served: (string | undefined)[] = [];
  /** The version of each match that crashed. */
  readonly crashed: string[] = [];
  /** Called for each server that gets another run. */
  onReused = (_server: GameServer): void => {};
  /** The next server to start never calls Ready, until `hung` is cleared. */
  hangsNext = false;
  /** Makes a server behave like another build, as in an outage of the game's backend or on a bad node. */
  behavesAs = (_server: GameServer): Build | undefined => undefined;
  /** UIDs. */
  readonly hung = new Set<string | undefined>();
  readonly #world: World;
  readonly #options: Required<TrafficOptions>;
  readonly #random: () => number;
  /** By UID: when a server's current run was first seen on a node, and Ready. */
  readonly #times = new Map<string | undefined, { readonly scheduled: number; ready?: number }>();
  /** The running matches of each server, by UID. */
  readonly #matches = new Map<string | undefined, Set<{ readonly endsAt: number; readonly crashes: boolean }>>();
  #dueMs = 0;

  constructor(world: World, options: TrafficOptions = {}) {
    const defaults = { seed: 1, everyMs: 1000, matchMs: 20_000, startMs: 1000, backgroundFailures: 0, turnMs: 500 };
    this.#world = world;
    this.#options = { ...defaults, isShared: false, restartsAtOnce: false, deletesServers: false, ...options };
    this.#random = seededRandom(this.#options.seed);
    world.nodes.gamesBecomeReady = false;
  }

  get refused(): number {
    return this.served.filter((version) => version === undefined).length;
  }

  /** Creates the fleet with a Buffer autoscaler, or another policy, and waits for its servers. */
  async open(fleet: Fleet, policy: number | FleetAutoscaler["spec"]["policy"]): Promise<void> {
    const { client } = this.#world.api;
    await client.create(FLEETS, fleet);
    await client.create(FLEETAUTOSCALERS, {
      apiVersion: "autoscaling.agones.dev/v1",
      kind: "FleetAutoscaler",
      metadata: { name: FLEET, namespace: "default" },
      spec: {
        fleetName: FLEET,
        policy:
          typeof policy === "number" ? { type: "Buffer", buffer: { bufferSize: policy, maxReplicas: 90 } } : policy,
        sync: { type: "FixedInterval", fixedInterval: { seconds: 1 } },
      },
    });
    await this.idle(this.#options.startMs + 3000);
  }

  /** Changes the image, and nothing else of the template. */
  release(version: string): Promise<void> {
    const pod = templateOf(version).spec.template;
    return this.#world.changeFleet(FLEET, ({ spec, ...fleet }) => ({
      ...fleet,
      spec: { ...spec, template: { ...spec.template, spec: { ...spec.template.spec, template: pod } } },
    }));
  }

  fleet(): Promise<Fleet> {
    return this.#world.api.client.get(FLEETS, "default", FLEET);
  }

  async rollout(): Promise<RolloutStatus> {
    return (await this.fleet()).status?.rollout ?? {};
  }

  async ask(request: RolloutRequest): Promise<void> {
    const patch = requestPatch(await this.fleet(), request);
    await this.#world.api.client.patch(FLEETS, "default", FLEET, { type: "merge", patch });
  }

  /** The versions of the Ready servers, sorted. */
  async ready(): Promise<readonly string[]> {
    return (await this.#world.servers())
      .filter(({ status }) => status?.state === "Ready")
      .map(versionOf)
      .toSorted();
  }

  /** Lets time pass while requests arrive. */
  async run(ms: number): Promise<void> {
    const { everyMs, turnMs } = this.#options;
    for (let left = ms; left > 0; left -= turnMs) {
      for (this.#dueMs += turnMs; this.#dueMs >= everyMs; this.#dueMs -= everyMs) await this.request();
      await this.idle(turnMs);
    }
  }

  /** Runs until the rollout status satisfies `reached`. Throws with the status after `limitMs`. */
  async runUntil(reached: (rollout: RolloutStatus) => unknown, limitMs = 300_000): Promise<RolloutStatus> {
    for (let passed = 0; ; passed += 1000) {
      await this.run(1000);
      const rollout = await this.rollout();
      if (reached(rollout)) return rollout;
      if (passed >= limitMs) throw new Error(`after ${limitMs / 1000} s the rollout is ${JSON.stringify(rollout)}`);
    }
  }

  /** Lets time pass without requests. */
  async idle(ms: number, turnMs = this.#options.turnMs): Promise<void> {
    for (let left = ms; left > 0; left -= turnMs) {
      await this.#world.pass(turnMs, turnMs);
      for (const server of await this.#world.servers())
        if (!server.metadata.deletionTimestamp) await this.#play(server);
      await this.#world.clock.advance(0);
    }
  }

  /** Resolves to undefined if the request fails. */
  async request(): Promise<AllocationResult | undefined> {
    const result = await this.#world.allocate(FLEET, this.#options.isShared ? ROOM_REQUEST : {}).catch(() => undefined);
    this.served.push(result?.state === "Allocated" ? versionOf(result.gameServer) : undefined);
    return result;
  }

  async crash(server: GameServer): Promise<boolean> {
    const pod = await unlessNotFound(this.#world.api.client.get(PODS, "default", server.metadata.name ?? ""));
    if (pod?.status?.phase !== "Running") return false;
    const crashed = await this.#world.nodes.endGame(pod, "Failed");
    if (crashed && server.status?.state === "Allocated") this.crashed.push(versionOf(server));
    return crashed;
  }

  async #play(server: GameServer): Promise<unknown> {
    const { nodes, clock } = this.#world;
    const { startMs, matchMs, backgroundFailures } = this.#options;
    const { uid } = server.metadata;
    const state = isTestServer(server) && server.status?.state === "RequestReady" ? "Ready" : server.status?.state;
    if (state !== "Scheduled" && state !== "Ready" && state !== "Allocated") return;
    const is = (build: Build): boolean => (this.behavesAs(server) ?? versionOf(server)).startsWith(build);
    const now = clock.now();
    const times = this.#times.getOrInsert(uid, { scheduled: now });
    if (state === "Scheduled") {
      if (this.hangsNext) this.hung.add(uid);
      this.hangsNext = false;
      if (now - times.scheduled < startMs || is("hangs") || this.hung.has(uid)) return;
      return is("exits") ? this.crash(server) : nodes.setState(server, "RequestReady");
    }
    times.ready ??= now;
    if (is("dies") && now - times.ready >= 3000) return this.crash(server);
    if (isTestServer(server) && !hasTestPinged(server))
      return tried(this.#world.api.client.update(GAMESERVERS, transition(server, { type: "MarkTestPinged" })));
    if (state === "Ready") return;
    const rooms = server.status?.counters?.rooms;
    const matches = this.#matches.getOrInsert(uid, new Set());
    while (matches.size < (this.#options.isShared ? Number(rooms?.count) : 1)) {
      const crashes = this.#random() < (is("flaky") ? 0.5 : backgroundFailures);
      matches.add({ crashes, endsAt: now + matchMs * (0.5 + this.#random()) * (crashes ? this.#random() : 1) });
    }
    const ended = matches.values().find(({ endsAt }) => now >= endsAt);
    if (!ended) return;
    if (ended.crashes) return this.crash(server);
    if (this.#options.deletesServers)
      return unlessNotFound(this.#world.api.client.delete(GAMESERVERS, "default", server.metadata.name ?? ""));
    if (matches.size === 1) return this.#shutDown(server);
    const status = { ...server.status, counters: { rooms: { ...rooms, count: BigInt(matches.size - 1) } } };
    if (await tried(this.#world.api.client.update(GAMESERVERS, { ...server, status }))) matches.delete(ended);
  }

  /** As the SDK server does. */
  async #shutDown(server: GameServer): Promise<unknown> {
    const { nodes, clock, api } = this.#world;
    if (whyNotReused(server, currentAllocation(server))) return nodes.setState(server, "Shutdown");
    const reset = api.client.update(GAMESERVERS, transition(server, { type: "Reset", now: clock.now() }));
    if (!(await tried(reset))) return;
    this.#times.set(server.metadata.uid, { scheduled: clock.now() });
    this.#matches.delete(server.metadata.uid);
    this.onReused(server);
    return this.#options.restartsAtOnce && nodes.setState(await reset, "RequestReady");
  }
}
