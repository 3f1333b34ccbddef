import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { controllerOf } from "#api/meta/object.ts";
import type { NodeCounts } from "#kube/caches/node-counts.ts";
import { ELIGIBILITY, type Eligibility, eligibilityOf } from "#rules/gameserver/eligibility.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { isClosedToBackfills } from "#rules/match/marks.ts";
import { isMarked } from "../gameserverset/decide-overflow.ts";
import { BY_NODE, BY_OWNER, type ControllerInformers } from "../informers.ts";
import { fillsOf, type ServerGroup, slotId } from "./decide-avoided.ts";
import { isUnused } from "./decide-new-server.ts";

type Informers = Pick<ControllerInformers, "gameServerSets" | "gameServers">;
export type NodeAvailabilities = Pick<NodeCounts, "availabilityOf" | "subscribeToAvailability">;

/**
 * Sorts each set's servers into groups that no policy tells apart, so that the cost of an evaluation does not depend on the size
 * of the fleet. A set is followed only once a policy has asked for its servers.
 */
export class ServerGroups {
  readonly #informers: Informers;
  readonly #nodes: NodeAvailabilities;
  /** By the UID of the set. */
  readonly #sets = new Map<string | undefined, SetGroups>();

  constructor(informers: Informers, nodes: NodeAvailabilities) {
    this.#informers = informers;
    this.#nodes = nodes;
    const groupsOf = (server: GameServer) => this.#sets.get(controllerOf(server)?.uid);
    informers.gameServers.addHandler({
      add: (server) => groupsOf(server)?.put(server),
      update: (server, old) => {
        groupsOf(old)?.delete(old);
        groupsOf(server)?.put(server);
      },
      delete: (old) => groupsOf(old)?.delete(old),
    });
    informers.gameServerSets.addHandler({ delete: ({ metadata }) => void this.#sets.delete(metadata.uid) });
    nodes.subscribeToAvailability((node) => {
      for (const server of informers.gameServers.lister.byIndex(BY_NODE, node)) groupsOf(server)?.put(server);
    });
  }

  of(set: GameServerSet): readonly ServerGroup[] {
    const { uid = "", namespace, name } = set.metadata;
    const known = this.#sets.get(uid);
    if (known && deepEqual(known.set.spec.allocationOverflow, set.spec.allocationOverflow)) return known.read();
    const groups = new SetGroups(set, this.#nodes);
    for (const server of this.#informers.gameServers.lister.byIndex(BY_OWNER, uid)) groups.put(server);
    // The set may have been deleted while a webhook was deciding.
    if (this.#informers.gameServerSets.lister.get(`${namespace}/${name}`)?.metadata.uid === uid)
      this.#sets.set(uid, groups);
    return groups.read();
  }
}

interface Group {
  readonly signature: string;
  readonly members: Map<string | undefined, GameServer>;
  /** The sum of the members' counts, by `slotId`. */
  readonly counts: Map<string, bigint>;
}

class SetGroups {
  readonly set: GameServerSet;
  readonly #nodes: NodeAvailabilities;
  readonly #bySignature = new Map<string, Group>();
  readonly #byName = new Map<string | undefined, Group>();

  constructor(set: GameServerSet, nodes: NodeAvailabilities) {
    this.set = set;
    this.#nodes = nodes;
  }

  put(server: GameServer): void {
    this.delete(server);
    // A server that only stays for its players is no part of the fleet's size, nor of its buffer.
    if (waitsForPlayers(server)) return;
    const node = this.#nodes.availabilityOf(server.status?.nodeName ?? "");
    // The set's weight changes the eligibility of equal servers equally.
    const signature = signatureOf(server, this.set, eligibilityOf(server, node, undefined));
    const group = this.#bySignature.getOrInsertComputed(signature, () => ({
      signature,
      members: new Map(),
      counts: new Map(),
    }));
    group.members.set(server.metadata.name, server);
    this.#byName.set(server.metadata.name, group);
    addCounts(group, server, 1n);
  }

  delete({ metadata: { name } }: GameServer): void {
    const group = this.#byName.get(name);
    const member = group?.members.get(name);
    if (!group || !member) return;
    group.members.delete(name);
    this.#byName.delete(name);
    if (group.members.size === 0) this.#bySignature.delete(group.signature);
    else addCounts(group, member, -1n);
  }

  read(): readonly ServerGroup[] {
    return [...this.#bySignature.values()].flatMap(({ members, counts }) => {
      const [server] = members.values();
      const sums = new Map(counts);
      if (!server) return [];
      return {
        server,
        size: members.size,
        countOf: (kind, key) => sums.get(slotId(kind, key)) ?? 0n,
        has: (name) => members.has(name),
        members: () => [...members.values()],
      };
    });
  }
}

function addCounts({ counts }: Group, { status }: GameServer, sign: bigint): void {
  for (const [id, { count }] of fillsOf(status)) counts.set(id, (counts.get(id) ?? 0n) + sign * count);
}

const ELIGIBILITIES: readonly Eligibility[] = Object.values(ELIGIBILITY);

/** All that the policies read of a server. A policy that reads more needs it here too. */
function signatureOf(server: GameServer, set: GameServerSet, eligibility: Eligibility): string {
  const { metadata, spec, status } = server;
  const isIdle = isDeletable(server);
  const fills = fillsOf(status);
  return JSON.stringify([
    status?.state,
    isBeingDeleted(server),
    isUnused(server),
    isClosedToBackfills(server),
    isMarked(server, set),
    !!metadata.annotations?.[REPLACE_ANNOTATION],
    ELIGIBILITIES.indexOf(eligibility),
    fillsOf(spec).map(([id, { capacity }]) => `${id} ${capacity}`),
    fills.map(([id, { count, capacity }]) => `${id} ${capacity} ${isIdle ? count : ""}`),
    // Its negative room must not cancel out the free slots of others.
    fills.some(([, { count, capacity }]) => count > capacity) && metadata.name,
  ]);
}
