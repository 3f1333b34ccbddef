import type { CloudProduct } from "#api/agones/cloud-product/cloud-product.ts";
import { generic } from "#api/agones/cloud-product/generic.ts";
import { defaultGameServerSpec } from "#api/agones/defaults.ts";
import type { GameServer, GameServerPort } from "#api/agones/gameserver/gameserver.ts";
import { needsHostPort } from "#api/agones/gameserver/port-policy.ts";
import type { Node } from "#api/core/node.ts";
import { protocolsOf } from "#api/core/supervision.ts";
import { objectKey } from "#api/meta/object.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { PortPool, type PortTest } from "./port-pool.ts";
import { DEFAULT_RANGE, type PortRange } from "./port-range.ts";

export interface Allocation {
  /** The server with its host ports; TCPUDP ports split in two. */
  readonly gameServer: GameServer;
  /** True if more servers share a port than there are nodes, so the Pod will wait for a new node. */
  readonly waitsForNode: boolean;
  /** Ports that name a range which does not exist, and so got no host port. */
  readonly unknownRange: readonly GameServerPort[];
}

/** A range has fewer ports than one server asks for. */
export class PortsExhausted extends Error {
  override readonly name = "PortsExhausted";
  readonly code = "PortsExhausted";
}

type Holdings = Map<string, ReadonlyMap<number, PortPool>>;

const isStatic = ({ portPolicy }: GameServerPort): boolean => portPolicy === "Static";

interface FollowedCaches {
  readonly gameServers: Informer<GameServer>;
  readonly nodes: Informer<Node>;
}

export interface PortAllocatorOptions {
  /** The PortRanges feature gate. When off, every port comes from the `default` range. */
  readonly namedRanges: boolean;
  /** A product that assigns host ports itself gets placeholders, which are not tracked. Default `generic`. */
  readonly product?: CloudProduct;
  /** On a single machine, returns the ports that have a listener, such as `UDP/7000`. They are assigned last. */
  readonly listeners?: (() => Pick<ReadonlySet<string>, "has">) | undefined;
  /** From 0 to 1. Default `Math.random`. */
  readonly random?: () => number;
}

/**
 * Tracks and allocates host ports.
 *
 * Ports are recorded by server UID, so `allocate` and `release` are idempotent. The state is rebuilt from the objects
 * alone: pass every server to `observe`, at startup and afterwards. A server never gets the same number twice, and a
 * TCPUDP port uses one number for both protocols. `allocate` and `release` are O(ports of the server), regardless of
 * cluster size.
 */
export class PortAllocator {
  readonly #ranges: ReadonlyMap<string, PortRange>;
  readonly #pools: ReadonlyMap<string, PortPool>;
  readonly #namedRanges: boolean;
  readonly #product: CloudProduct;
  readonly #listeners: PortAllocatorOptions["listeners"];
  /** By UID, or by key for a reservation: each number and the pool it came from. */
  readonly #held: Holdings = new Map();
  /** The same for Static ports inside a range, which count as a use of their number. */
  readonly #static: Holdings = new Map();
  /** The group of each reservation, by the key of its server. */
  readonly #reserved = new Map<string, string>();
  #nodes = 0;

  constructor(ranges: ReadonlyMap<string, PortRange>, options: PortAllocatorOptions) {
    const { namedRanges, product = generic, random = Math.random } = options;
    this.#ranges = ranges;
    this.#pools = new Map([...ranges].map(([name, range]) => [name, new PortPool(range, random)]));
    this.#namedRanges = namedRanges;
    this.#product = product;
    this.#listeners = options.listeners;
  }

  /** Keeps the allocator in sync with these informers. Call once, before starting them. */
  follow({ gameServers, nodes }: FollowedCaches): void {
    const schedulable = ({ spec }: Node): number => (spec?.unschedulable ? 0 : 1);
    nodes.addHandler({
      add: (node) => this.setNodes(this.#nodes + schedulable(node)),
      update: (node, old) => this.setNodes(this.#nodes + schedulable(node) - schedulable(old)),
      delete: (old) => this.setNodes(this.#nodes - schedulable(old)),
    });
    gameServers.addHandler({
      add: (server) => this.observe(server),
      update: (server) => this.observe(server),
      delete: ({ metadata }) => this.release(metadata.uid ?? ""),
    });
  }

  /** Sets the number of schedulable nodes. */
  setNodes(count: number): void {
    this.#nodes = count;
  }

  /** The ports a server holds. */
  heldBy(uid: string): ReadonlySet<number> {
    return new Set(this.#held.get(uid)?.keys());
  }

  /**
   * Gives host ports to the Dynamic and Passthrough ports of a server.
   * Throws `PortsExhausted` when a range is too small for this server alone.
   */
  allocate(gameServer: GameServer): Allocation {
    const standard = this.#ranges.get(DEFAULT_RANGE);
    if (this.#product.placeholderPorts && standard)
      return {
        gameServer: this.#product.placeholderPorts(gameServer, standard),
        waitsForNode: false,
        unknownRange: [],
      };

    this.#record(this.#static, gameServer, isStatic);
    const numbers = this.#pick(gameServer);
    const first: GameServerPort[] = [];
    const appended: GameServerPort[] = [];
    for (const port of gameServer.spec.ports ?? []) {
      const hostPort = needsHostPort(port) ? numbers.get(this.#poolOf(port))?.next().value : undefined;
      if (hostPort === undefined) {
        first.push(port);
        continue;
      }
      const placed = { ...port, hostPort, ...(port.portPolicy === "Passthrough" && { containerPort: hostPort }) };
      if (port.protocol === "TCPUDP") {
        first.push({ ...placed, name: `${port.name ?? ""}-tcp`, protocol: "TCP" });
        appended.push({ ...placed, name: `${port.name ?? ""}-udp`, protocol: "UDP" });
      } else first.push(placed);
    }
    const held = this.#held.get(gameServer.metadata.uid ?? "");
    return {
      gameServer: { ...gameServer, spec: { ...gameServer.spec, ports: [...first, ...appended] } },
      unknownRange: first.filter((port) => needsHostPort(port) && !this.#poolOf(port)),
      waitsForNode: held?.entries().some(([number, pool]) => pool.uses(number) > Math.max(1, this.#nodes)) ?? false,
    };
  }

  /**
   * Returns a server that does not exist yet with its host ports, in the state that follows port allocation. The ports are held by
   * its name until the server is observed or the reservation is cancelled. Returns undefined if the server needs no port, or if
   * `allocate` would have a problem to report.
   */
  reserve(server: GameServer, group: string): GameServer | undefined {
    const { ports } = defaultGameServerSpec(server.spec);
    if (this.#product.placeholderPorts || !ports?.some(needsHostPort)) return undefined;
    const key = objectKey(server);
    this.#reserved.set(key, group);
    try {
      const named = { ...server, metadata: { ...server.metadata, uid: key }, spec: { ...server.spec, ports } };
      const { gameServer, waitsForNode, unknownRange } = this.allocate(named);
      if (!waitsForNode && unknownRange.length === 0)
        return { ...server, spec: gameServer.spec, status: { state: "Creating" } };
    } catch (error) {
      if (!(error instanceof PortsExhausted)) throw error;
    }
    this.cancel(key);
    return undefined;
  }

  /** Releases the ports that are reserved for the server with this key. */
  cancel(key: string): void {
    if (this.#reserved.delete(key)) this.release(key);
  }

  /** Cancels the reservations of a group. */
  cancelAll(group: string): void {
    for (const [key, each] of this.#reserved) if (each === group) this.cancel(key);
  }

  /** Records the host ports in the server's spec, in place of its reservation. */
  observe(gameServer: GameServer): void {
    if (this.#product.placeholderPorts) return;
    if (this.#reserved.size > 0) this.cancel(objectKey(gameServer));
    this.#record(this.#held, gameServer, needsHostPort);
    this.#record(this.#static, gameServer, isStatic);
  }

  /** Releases all of a server's ports. */
  release(uid: string): void {
    for (const holdings of [this.#held, this.#static]) {
      for (const [number, pool] of holdings.get(uid) ?? []) pool.put(number);
      holdings.delete(uid);
    }
  }

  #record(holdings: Holdings, { metadata, spec }: GameServer, counts: (port: GameServerPort) => boolean): void {
    const { uid = "" } = metadata;
    const held = holdings.get(uid) ?? new Map<number, PortPool>();
    const now = new Map<number, PortPool>();
    for (const port of spec.ports ?? []) {
      if (!counts(port) || port.hostPort === undefined) continue;
      const pool = held.get(port.hostPort) ?? this.#poolHolding(port, port.hostPort);
      if (pool) now.set(port.hostPort, pool);
    }
    if (now.size === 0) return;
    for (const [number, pool] of now) if (!held.has(number)) pool.hold(number);
    for (const [number, pool] of held) if (!now.has(number)) pool.put(number);
    holdings.set(uid, now);
  }

  /** Picks a server's ports by pool, reusing those it holds and releasing those it no longer needs. */
  #pick({ metadata, spec }: GameServer): ReadonlyMap<PortPool | undefined, Iterator<number>> {
    const { uid = "", name } = metadata;
    const wanted = new Map<PortPool, number>();
    for (const port of spec.ports ?? []) {
      const pool = needsHostPort(port) ? this.#poolOf(port) : undefined;
      if (pool) wanted.set(pool, (wanted.get(pool) ?? 0) + 1);
    }
    const before = this.#held.get(uid) ?? new Map<number, PortPool>();
    const taken = new Set(before.keys());
    const held = new Map<number, PortPool>();
    const picked = [...wanted].map(([pool, count]) => {
      const own = before.entries().filter(([, from]) => from === pool);
      const kept = [...own.take(count).map(([number]) => number)];
      const numbers = [...kept, ...pool.take(count - kept.length, taken, this.#preferences(spec))];
      for (const number of numbers) {
        taken.add(number);
        held.set(number, pool);
      }
      return { pool, count, numbers };
    });
    for (const [number, pool] of before) if (!held.has(number)) pool.put(number);
    this.#held.set(uid, held);

    const short = picked.find(({ count, numbers }) => numbers.length < count);
    if (!short) return new Map(picked.map(({ pool, numbers }) => [pool, numbers.values()]));
    this.release(uid);
    const { min, max } = short.pool.range;
    throw new PortsExhausted(
      `port range ${this.#nameOf(short.pool)} has ${max - min + 1} ports, too few for GameServer ${name}`,
    );
  }

  /** Many games also open the protocol that they do not declare, so a port is best if it is free for both. */
  #preferences({ ports }: GameServer["spec"]): readonly PortTest[] {
    const listeners = this.#listeners?.();
    if (!listeners) return [];
    const declared = (ports ?? []).filter(needsHostPort).flatMap(({ protocol = "UDP" }) => protocolsOf(protocol));
    return [["TCP", "UDP"], declared].map(
      (protocols) => (port) => !protocols.some((protocol) => listeners.has(`${protocol}/${port}`)),
    );
  }

  #poolOf(port: GameServerPort): PortPool | undefined {
    return this.#pools.get(this.#namedRanges ? (port.range ?? DEFAULT_RANGE) : DEFAULT_RANGE);
  }

  #nameOf(pool: PortPool): string {
    return this.#pools.entries().find(([, each]) => each === pool)?.[0] ?? "";
  }

  /**
   * The port's own range if it contains the number, otherwise the first that does. Ranges may have changed since the
   * allocation.
   */
  #poolHolding(port: GameServerPort, number: number): PortPool | undefined {
    const own = this.#poolOf(port);
    return own?.has(number) ? own : this.#pools.values().find((pool) => pool.has(number));
  }
}
