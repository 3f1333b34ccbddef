/**
 * Invariant 1 after each step of random sequences, with late writes and a watch that lags and skips versions.
 * `STADION_CASES=20 npm test -- port-allocator.prop` tries more cases.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { test } from "vitest";
import type { GameServer, GameServerPort } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import type { KubeObject } from "#api/meta/object.ts";
import type { Informer, InformerHandler } from "#kube/runtime/informer.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { cases } from "#tests/random-cases.ts";
import { PortAllocator } from "./port-allocator.ts";
import { portRanges } from "./port-range.ts";

const RUNS = cases(300);
const PORTS = [7000, 7001, 7002, 7003];

const dynamic = { name: "play", portPolicy: "Dynamic", containerPort: 7654, protocol: "UDP" } as const;
const LAYOUTS: readonly GameServerPort[][] = [
  [dynamic],
  [{ ...dynamic, protocol: "TCPUDP" }],
  [dynamic, { name: "query", portPolicy: "Passthrough", protocol: "UDP" }],
];

const step = fc.record({
  do: fc.constantFrom(
    ...(["create", "reserve", "allocate", "allocate", "commit", "commit", "refuse", "touch", "delete"] as const),
    ...(["deliver", "deliver", "relist", "cordon", "restart"] as const),
  ),
  /** Chooses among the servers, writes or layouts. */
  pick: fc.nat(11),
});
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

const keyOf = ({ metadata }: GameServer): string => `default/${metadata.name}`;
const numbersOf = ({ spec }: GameServer): number[] => [...new Set(spec.ports?.flatMap((it) => it.hostPort ?? []))];

/** An informer's cache, which reports the differences of each state that it is shown. */
class Cache<T extends KubeObject> {
  objects: readonly T[] = [];
  readonly #handlers: InformerHandler<T>[] = [];
  readonly informer = { addHandler: (it: InformerHandler<T>) => this.#handlers.push(it) } as unknown as Informer<T>;

  show(objects: readonly T[]): void {
    const find = (all: readonly T[], { metadata }: T) => all.find((other) => other.metadata.uid === metadata.uid);
    for (const handler of this.#handlers) {
      for (const old of this.objects) if (!find(objects, old)) handler.delete?.(old);
      for (const object of objects) {
        const old = find(this.objects, object);
        if (!old) handler.add?.(object);
        else if (old !== object) handler.update?.(object, old);
      }
    }
    this.objects = objects;
  }
}

/** A request on its way to the API server. An update has the version that it `replaces`. */
interface Write {
  readonly server: GameServer;
  readonly replaces?: GameServer;
}

class Run {
  readonly #nodeCount: number;
  readonly #random: () => number;
  #stored: readonly GameServer[] = [];
  /** The states that the watch has yet to show. */
  #unseen: (readonly GameServer[])[] = [];
  #writes: Write[] = [];
  /** The UIDs of the servers that were told to wait for a new node. */
  readonly #waiting = new Set<string | undefined>();
  #reserved: GameServer[] = [];
  #serial = 0;
  #process;

  constructor(nodeCount: number, seed: number) {
    this.#nodeCount = nodeCount;
    this.#random = seededRandom(seed);
    this.#process = this.#start();
  }

  act({ do: action, pick }: Step): void {
    const oneOf = <T>(all: readonly T[]): T | undefined => all[pick % all.length];
    const [server, write] = [oneOf(this.#stored), oneOf(this.#writes)];
    const others = this.#stored.filter((other) => other !== server);
    if (action === "create") this.#create(pick);
    else if (action === "reserve") this.#reserve(pick);
    else if (action === "allocate") this.#allocate(pick);
    else if (action === "commit" || action === "refuse") write && this.#finish(write, action === "commit");
    else if (action === "touch") server && this.#store([...others, { ...server }]);
    else if (action === "delete") this.#store(others);
    else if (action === "deliver") for (const state of this.#unseen.splice(0, 1 + (pick % 3))) this.#show(state);
    else if (action === "relist") this.#relist();
    else if (action === "cordon") this.#showNodes(this.#process.nodes, pick);
    else this.#process = this.#start();
    this.#checkHolders();
  }

  /** A write that can still commit counts as if it had. */
  #checkHolders(): void {
    const all = [...this.#stored, ...this.#writes.filter((it) => this.#canCommit(it)).map(({ server }) => server)];
    const placed = all.filter(({ metadata }) => !this.#waiting.has(metadata.uid));
    for (const port of PORTS) {
      const holders = new Set(placed.filter((server) => numbersOf(server).includes(port)).map(keyOf));
      assert(holders.size <= this.#nodeCount, `${[...holders]} hold port ${port} on ${this.#nodeCount} nodes`);
    }
  }

  /** Once everything has arrived, each port that is free on a node can be allocated, and no other. */
  checkFreePorts(): void {
    for (const write of this.#writes) this.#finish(write, true);
    this.#relist();
    const { ports } = this.#process;
    for (const server of this.#stored.filter((it) => numbersOf(it).length === 0))
      this.#store(this.#stored.filter((other) => other !== server));
    this.#relist();
    const uses = (port: number) => this.#stored.filter((server) => numbersOf(server).includes(port)).length;
    const free = PORTS.flatMap((port) => Array.from({ length: this.#nodeCount - uses(port) }, () => port));
    const given = free.flatMap(() => numbersOf(ports.allocate(this.#server(0)).gameServer));
    assert.deepEqual(given.sort(), free);
    assert(ports.allocate(this.#server(0)).waitsForNode, "a server was not told to wait for a node");
  }

  /** The last process sends no more writes, and the next one lists before it allocates. */
  #start() {
    const [servers, nodes] = [new Cache<GameServer>(), new Cache<Node>()];
    const range = portRanges({ min: Math.min(...PORTS), max: Math.max(...PORTS) });
    const ports = new PortAllocator(range, { namedRanges: true, random: this.#random });
    ports.follow({ gameServers: servers.informer, nodes: nodes.informer });
    [this.#writes, this.#unseen, this.#reserved] = [[], [], []];
    servers.show(this.#stored);
    this.#showNodes(nodes, this.#serial);
    return { ports, servers, nodes };
  }

  /** Another node is cordoned each time, and it may be missing. The number of usable nodes stays the same. */
  #showNodes(nodes: Cache<Node>, pick: number): void {
    const all = Array.from({ length: this.#nodeCount + 1 }, (_, at): Node => {
      const spec = { unschedulable: at === pick % (this.#nodeCount + 1) };
      return { apiVersion: "v1", kind: "Node", metadata: { name: `node-${at}`, uid: `node-${at}` }, spec };
    });
    nodes.show(all.filter(({ spec }) => pick < 8 || !spec?.unschedulable));
  }

  #server(pick: number, name = `server-${this.#serial}`): GameServer {
    const spec = { ports: LAYOUTS[pick % 3], template: { spec: { containers: [{ name: "game", image: "game" }] } } };
    const metadata = { namespace: "default", name, uid: `uid-${this.#serial++}` };
    return { apiVersion: "agones.dev/v1", kind: "GameServer", metadata, spec };
  }

  /** A standalone server, which replaces the last one of its name. */
  #create(pick: number): void {
    const server = this.#server(pick, `standalone-${pick % 2}`);
    this.#store(this.#stored.filter((other) => keyOf(other) !== keyOf(server)));
    this.#store([...this.#stored, server]);
  }

  /** A set creates a server with its ports. */
  #reserve(pick: number): void {
    const plain = this.#server(pick);
    const server = this.#process.ports.reserve(plain, "set");
    if (server) this.#reserved.push(server);
    this.#writes.push({ server: server ?? plain });
  }

  /** The controller acts on its cache, which may not show that the server has ports, or is gone. */
  #allocate(pick: number): void {
    const without = this.#process.servers.objects.filter((server) => numbersOf(server).length === 0);
    let cached = without[pick % without.length];
    if (!cached) return;
    // After a write of its own, the controller is ahead of its watch.
    if (pick >= 6 && this.#stored.includes(cached)) {
      const others = this.#stored.filter((other) => other !== cached);
      cached = { ...cached };
      this.#store([...others, cached]);
    }
    const { gameServer, waitsForNode } = this.#process.ports.allocate(cached);
    if (waitsForNode) this.#waiting.add(cached.metadata.uid);
    assert.equal(numbersOf(gameServer).length, cached.spec.ports?.length, "a server has one number twice");
    this.#writes.push({ server: gameServer, replaces: cached });
  }

  #canCommit({ replaces }: Write): boolean {
    return !replaces || this.#stored.includes(replaces);
  }

  #finish(write: Write, isCommitted: boolean): void {
    const { server, replaces } = write;
    this.#writes = this.#writes.filter((other) => other !== write);
    if (!isCommitted && !replaces) this.#process.ports.cancel(keyOf(server));
    if (isCommitted && this.#canCommit(write))
      this.#store([...this.#stored.filter((other) => other !== replaces), server]);
  }

  #store(state: readonly GameServer[]): void {
    this.#stored = state;
    this.#unseen.push(state);
  }

  #show(state: readonly GameServer[]): void {
    this.#process.servers.show(state);
    this.#reserved = this.#reserved.filter((it) => !state.some((other) => keyOf(other) === keyOf(it)));
  }

  /** A server that came and went in the gap is never reported. Its set finds it missing, and cancels its reservation. */
  #relist(): void {
    this.#unseen = [];
    this.#show(this.#stored);
    for (const server of this.#reserved)
      if (!this.#writes.some((write) => write.server === server)) this.#process.ports.cancel(keyOf(server));
  }
}

test("no port is given to more servers than there are nodes, and none is lost", {
  timeout: Math.max(20_000, RUNS * 50),
}, async () => {
  const steps = fc.array(step, { maxLength: 80, size: "max" });
  await fc.assert(
    fc.property(fc.constantFrom(1, 1, 2), fc.nat(), steps, (nodeCount, seed, scenario) => {
      const run = new Run(nodeCount, seed);
      for (const each of scenario) run.act(each);
      run.checkFreePorts();
    }),
    { numRuns: RUNS },
  );
});

test("a port that the previous leader wrote after this one's list is not given again", () => {
  const [servers, nodes] = [new Cache<GameServer>(), new Cache<Node>()];
  const ports = new PortAllocator(portRanges({ min: 7000, max: 7001 }), { namedRanges: true, random: () => 0 });
  ports.follow({ gameServers: servers.informer, nodes: nodes.informer });
  const server = (name: string, placed?: { hostPort: number }): GameServer => ({
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { namespace: "default", name, uid: name },
    spec: {
      ports: [{ name: "play", portPolicy: "Dynamic", containerPort: 7654, ...placed }],
      template: { spec: { containers: [{ name: "game", image: "game" }] } },
    },
  });
  servers.show([server("late")]);
  servers.show([server("late", { hostPort: 7000 })]);
  const given = ["a", "b"].map((name) => ports.allocate(server(name)));
  assert.deepEqual(
    given.filter(({ waitsForNode }) => !waitsForNode).map(({ gameServer }) => numbersOf(gameServer)),
    [[7001]],
  );
});
