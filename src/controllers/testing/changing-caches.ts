/** The controllers' real caches, with random changes of servers and nodes. Some reach a cache only through its next list. */
import * as fc from "fast-check";
import { FLEET_LABEL, REPLACE_ANNOTATION, REPLACES_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { Node } from "#api/core/node.ts";
import { controllerReference, type KubeObject, type ResourceType, type WatchEvent } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import {
  HELD_SEATS_ANNOTATION,
  OPEN_UNTIL_TERMINATION_ANNOTATION,
  PLAYER_WAIT_ANNOTATION,
  READY_SINCE_ANNOTATION,
} from "#rules/match/keys.ts";
import { withWorld } from "#rules/match/testing/world-fixture.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { createControllerInformers } from "../informers.ts";
import { buildFleet, buildGameServer, buildSet } from "./fixtures.ts";

const START = "2030-01-01T00:00:00Z";
const NAMES = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j"];
const NODES = ["node-1", "node-2", "node-3"];

const templateOf = (image: string): Fleet["spec"]["template"] => ({
  spec: {
    counters: { rooms: { capacity: 4n } },
    lists: { players: { capacity: 4n } },
    template: { spec: { containers: [{ name: "game", image }] } },
  },
});

export const FLEET: Fleet = buildFleet(6, { spec: { template: templateOf("new") } });
const setOf = (name: string): GameServerSet =>
  buildSet(name, name === "new" ? 6 : 0, undefined, {
    metadata: { labels: { [FLEET_LABEL]: "arena" }, ownerReferences: [controllerReference(FLEET)] },
    spec: { template: templateOf(name) },
  });
export const SETS = { old: setOf("old"), new: setOf("new") };
export const OVERFLOW = { labels: { surplus: "true" } };

const ANNOTATIONS = {
  moving: { [REPLACE_ANNOTATION]: "NodeLeaving" },
  consolidated: { [REPLACE_ANNOTATION]: "Consolidation" },
  retired: { [REPLACE_ANNOTATION]: "Deleted" },
  replacement: { [REPLACES_ANNOTATION]: "a" },
  waiting: { [PLAYER_WAIT_ANNOTATION]: `${START}/${START}` },
  returned: { [READY_SINCE_ANNOTATION]: `${START}/1` },
  open: { [OPEN_UNTIL_TERMINATION_ANNOTATION]: "true" },
  seats: { [HELD_SEATS_ANNOTATION]: JSON.stringify([{ id: "1.1", list: "players", seconds: 30, values: ["0", "1"] }]) },
} as const;

const NODE_PARTS = {
  available: {},
  cordoned: { spec: { unschedulable: true } },
  terminating: { spec: { taints: [{ key: "aws-node-termination-handler/spot-itn", effect: "NoSchedule" }] } },
  notReady: { status: { conditions: [{ type: "Ready", status: "False" }] } },
  unreachable: { status: { conditions: [{ type: "Ready", status: "Unknown" }] } },
  reserved: { spec: { taints: [{ key: "agones.dev/agones-system", effect: "NoExecute" }] } },
} satisfies Record<string, Partial<Node>>;

const keysOf = <T extends object>(object: T) => Object.keys(object) as (keyof T)[];
/** Servers must often be alike, or none would be counted together. */
const mostly = <const T>(usual: T, ...others: T[]) =>
  fc.oneof({ weight: 3, arbitrary: fc.constant(usual) }, fc.constantFrom(...others));

const TRAITS = [...keysOf(ANNOTATIONS), "deleting", "world", "marked", "tracked", "noSlots", "edited"] as const;

const serverChange = fc.record({
  do: mostly("putServer", "putServer", "recreateServer"),
  name: fc.constantFrom(...NAMES),
  set: mostly<keyof typeof SETS | undefined>("new", "old", "old", undefined),
  state: fc.oneof(
    { weight: 3, arbitrary: fc.constantFrom<GameServerState>("Ready", "Allocated") },
    fc.constantFrom<GameServerState>("Scheduled", "RequestReady", "Reserved", "Shutdown", "Unhealthy"),
  ),
  node: fc.constantFrom(...NODES, undefined),
  count: mostly(0, 1, 3, 5),
  capacity: mostly(4n, 2n, 2n, 9n, 2n ** 63n - 1n),
  trait: mostly(undefined, ...TRAITS),
  /** Another server, which differs only in this. */
  twin: fc.constantFrom(undefined, "same", ...TRAITS),
});

const change = fc.oneof(
  { weight: 12, arbitrary: serverChange },
  fc.record({ do: fc.constant("deleteServer"), name: fc.constantFrom(...NAMES) }),
  fc.record({ do: fc.constant("deleteNode"), name: fc.constantFrom(...NODES) }),
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant("putNode"),
      name: fc.constantFrom(...NODES),
      state: fc.constantFrom(...keysOf(NODE_PARTS)),
    }),
  },
);

/** Changes that happen between two reads. If they are `missed`, the watches expire before they deliver them. */
export const batch = fc.record({
  changes: fc.array(change, { maxLength: 12, size: "max" }),
  missed: mostly(false, true),
});

type ValueOf<A> = A extends fc.Arbitrary<infer T> ? T : never;

function serverOf(
  { name, set, state, node, count, capacity, trait }: ValueOf<typeof serverChange>,
  uid: string,
): GameServer {
  const values = Array.from({ length: count }, (_, at) => String(at));
  const slots = { counters: { rooms: { count: BigInt(count), capacity } }, lists: { players: { capacity, values } } };
  const server = buildGameServer(name, state, {
    metadata: {
      uid,
      labels: { ...(set && { [FLEET_LABEL]: "arena" }), ...(trait === "marked" && OVERFLOW.labels) },
      annotations: ANNOTATIONS[trait as keyof typeof ANNOTATIONS],
      ...(set && { ownerReferences: [controllerReference(SETS[set])] }),
      ...(trait === "deleting" && { deletionTimestamp: START }),
    },
    spec: { ...templateOf(set ?? "").spec, ...(trait === "edited" && { counters: { rooms: { capacity: 7n } } }) },
    status: {
      nodeName: node,
      ...(trait !== "noSlots" && slots),
      ...(trait === "tracked" && { players: { count: BigInt(count), capacity: 8n } }),
    },
  });
  return trait === "world" ? withWorld(server, name) : server;
}

export class ChangingCaches implements AsyncDisposable {
  readonly clock = new FakeClock(Date.parse(START));
  readonly informers;
  readonly autoscalers;
  /** By kind, and then by name. */
  readonly #objects = new Map<string, Map<string | undefined, KubeObject>>();
  readonly #watches = new Map<string, ReadableStreamDefaultController<WatchEvent<KubeObject>[]>>();
  readonly #stop = new AbortController();
  #running: Promise<unknown> | undefined;
  #version = 0;

  constructor() {
    const client = {
      list: async ({ kind }: ResourceType<KubeObject>) => ({
        metadata: { resourceVersion: String(this.#version) },
        items: [...this.#of(kind).values()],
      }),
      watch: async ({ kind }: ResourceType<KubeObject>) =>
        new ReadableStream({ start: (watch) => void this.#watches.set(kind, watch) }),
    } as unknown as Client;
    const options = { clock: this.clock, log: silentLogger, random: () => 0 };
    this.informers = createControllerInformers(client, options);
    this.autoscalers = createInformer(client, FLEETAUTOSCALERS, options);
    for (const object of [FLEET, ...Object.values(SETS)]) this.put(object);
    for (const name of NODES) this.#putNode(name, "available");
  }

  async start(): Promise<void> {
    const informers = [...Object.values(this.informers), this.autoscalers];
    this.#running = Promise.all(informers.map((each) => each.run(this.#stop.signal)));
    await this.clock.advance(0);
  }

  /** Resolves once the caches have caught up. */
  async apply({ changes, missed }: ValueOf<typeof batch>): Promise<void> {
    if (missed) this.#expire("GameServer", "Node");
    for (const each of changes) {
      if (each.do === "deleteServer") this.#delete("GameServer", each.name);
      else if (each.do === "deleteNode") this.#delete("Node", each.name);
      else if (each.do === "putNode") this.#putNode(each.name, each.state);
      else {
        if (each.do === "recreateServer") this.#delete("GameServer", each.name);
        this.#putServer(each);
        const trait = each.twin === "same" ? each.trait : each.twin;
        if (each.twin) this.#putServer({ ...each, name: `${each.name}-twin`, trait });
      }
    }
    await this.clock.advance(0);
    while (this.informers.gameServers.isStale || this.informers.nodes.isStale) await this.clock.advance(1000);
  }

  put<T extends KubeObject>(given: T): void {
    const object = { ...given, metadata: { ...given.metadata, resourceVersion: String(++this.#version) } };
    this.#of(object.kind).set(object.metadata.name, object);
    this.#watches.get(object.kind)?.enqueue([{ type: "MODIFIED", object }]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    this.#expire(...this.#watches.keys());
    await this.#running;
  }

  #putServer(server: ValueOf<typeof serverChange>): void {
    const uid = this.#of("GameServer").get(server.name)?.metadata.uid ?? `uid-${this.#version}`;
    this.put(serverOf(server, uid));
  }

  #putNode(name: string, state: keyof typeof NODE_PARTS): void {
    this.put({ apiVersion: "v1", kind: "Node", metadata: { name }, ...NODE_PARTS[state] });
  }

  #delete(kind: string, name: string): void {
    const object = this.#of(kind).get(name);
    this.#of(kind).delete(name);
    if (object) this.#watches.get(kind)?.enqueue([{ type: "DELETED", object }]);
  }

  #expire(...kinds: string[]): void {
    for (const kind of kinds) {
      this.#watches.get(kind)?.error(statusError("Expired", "too old resource version"));
      this.#watches.delete(kind);
    }
  }

  #of(kind: string): Map<string | undefined, KubeObject> {
    return this.#objects.getOrInsert(kind, new Map());
  }
}
