/** `delete --drain`: stops new matches on the objects to delete, and waits for the running ones and their saves. */

import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { formatDuration } from "#api/meta/duration.ts";
import { controllerOf, type KubeObject } from "#api/meta/object.ts";
import { ignoring, isConflict, isNotFound, unlessNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import { autoscalersOf } from "#operations/autoscalers.ts";
import { type Affected, affectedBy } from "#operations/delete.ts";
import { StadionError } from "#operations/errors.ts";
import { Outage } from "#operations/outage.ts";
import { PlayerWaitReport } from "#operations/player-waits.ts";
import { isResource, type ObjectAddress } from "#operations/resources.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import { drainPatch, isBeingDrained } from "#rules/fleet/draining.ts";
import { isRetired, retired } from "#rules/gameserver/drain.ts";
import { awaitExits, type ExitContext } from "../drain/exits.ts";
import { describeInUse } from "../matches.ts";

const MIN_POLL_MS = 1000;
/** A large fleet is listed less often. */
const POLL_MS_PER_SERVER = 5;
const CONCURRENT_WRITES = 8;
/** More servers than this are read by listing their namespaces. */
const MAX_SINGLE_READS = 8;
/** A deleted autoscaler can still scale its fleet once, after a webhook call of up to 15 s. */
const LAST_SCALING_MS = 30_000;

interface Context extends ExitContext {
  readonly client: Client;
}

/**
 * Resolves once the objects have no game server and can get none, and their games have exited. Everything that it changes is in the
 * cluster, so an interrupted drain continues when it is repeated. Rejects with `StadionError` if a fleet is scaled up or created
 * again, or after `timeoutMs`, which does not limit the wait for exits.
 */
export async function drainObjects(context: Context, objects: readonly ObjectAddress[], timeoutMs = 0): Promise<void> {
  const { terminal, clock, signal } = context;
  const drain = new Drain(context, objects);
  const outage = new Outage(context);
  const players = new PlayerWaitReport((line) => terminal.err(line));
  const endsAt = timeoutMs ? clock.monotonic() + timeoutMs : Number.POSITIVE_INFINITY;
  for (let printed = "", hasAwaitedExits = false; ;) {
    signal.throwIfAborted();
    let remaining: Remaining;
    let ended: readonly GameServer[] | undefined;
    try {
      remaining = await drain.step();
      if (remaining.isDrained) ended = hasAwaitedExits ? [] : await drain.endedServers();
      outage.over();
    } catch (error) {
      await outage.waitToRetry(error);
      continue;
    }
    if (ended?.length === 0) return;
    hasAwaitedExits = ended !== undefined;
    if (ended) {
      // Another step must follow, because a fleet can return to service meanwhile.
      await awaitEnded(context, ended);
      continue;
    }
    const inUse = describeInUse(remaining.servers);
    const line = inUse ? `Waiting for ${inUse} to finish …` : "Waiting for idle game servers to stop …";
    if (line !== printed) terminal.err(line);
    players.update(remaining.servers, clock.now());
    printed = line;
    const left = endsAt - clock.monotonic();
    if (left <= 0) throw new StadionError("TimedOut", `the drain did not finish in ${formatDuration(timeoutMs)}`);
    await clock.sleep(Math.min(left, pollMsFor(remaining.servers)), signal);
  }
}

const pollMsFor = ({ length }: readonly GameServer[]): number => Math.max(MIN_POLL_MS, length * POLL_MS_PER_SERVER);

/** The deletion must wait for the games, because it may include what they save to. */
function awaitEnded(context: Context, ended: readonly GameServer[]): Promise<void> {
  let last = ended;
  const read = async (awaited: readonly GameServer[]): Promise<readonly GameServer[]> => {
    last = await readAgain(context.client, awaited);
    return last;
  };
  return awaitExits(context, ended, { read, pollMs: () => pollMsFor(last), say: (line) => context.terminal.err(line) });
}

/** The result can have other servers too. */
async function readAgain(client: Client, servers: readonly GameServer[]): Promise<GameServer[]> {
  if (servers.length > MAX_SINGLE_READS) return serversBeside(client, servers);
  const found = servers.map(({ metadata: { namespace = "", name = "" } }) =>
    unlessNotFound(client.get(GAMESERVERS, namespace, name)),
  );
  return (await Promise.all(found)).filter((server) => server !== undefined);
}

/** Lists the servers in the namespaces of `objects`. */
async function serversBeside(client: Client, objects: readonly KubeObject[]): Promise<GameServer[]> {
  const namespaces = new Set(objects.map(({ metadata }) => metadata.namespace));
  const lists = await Promise.all([...namespaces].map((namespace) => listAll(client, GAMESERVERS, { namespace })));
  return lists.flatMap(({ items }) => items);
}

interface Remaining {
  readonly servers: readonly GameServer[];
  readonly isDrained: boolean;
}

class Drain {
  readonly #context: Context;
  #objects: readonly ObjectAddress[];
  /** By UID, the fleets and sets that were scaled to zero, and until when a deleted autoscaler may undo that. */
  readonly #stopped = new Map<string | undefined, number>();
  /** The UID that each named object had at first. */
  readonly #uids = new Map<string, string | undefined>();
  /** By UID, every set and server that the drain has covered. */
  readonly #sets = new Map<string | undefined, GameServerSet>();
  readonly #servers = new Map<string | undefined, GameServer>();

  constructor(context: Context, objects: readonly ObjectAddress[]) {
    this.#context = context;
    this.#objects = objects;
  }

  async step(): Promise<Remaining> {
    const affected = await affectedBy(this.#context.client, this.#objects);
    const { fleets, sets } = affected;
    for (const set of sets) this.#sets.set(set.metadata.uid, set);
    for (const server of affected.servers) this.#servers.set(server.metadata.uid, server);
    const servers = affected.servers.filter((server) => !isBeingDeleted(server));
    this.#forgetEnded(servers);
    this.#checkIdentities([...fleets, ...sets, ...servers]);
    const uids = new Set([...fleets, ...sets].filter(isLive).map(({ metadata }) => metadata.uid));
    const hasOwner = (object: KubeObject): boolean => uids.has(controllerOf(object)?.uid ?? "");
    let isSettled = await this.#stopFleets(affected);
    // A fleet does not scale a set that has lost its label.
    const followsFleet = (set: GameServerSet): boolean => hasOwner(set) && fleetOf(set) === controllerOf(set)?.name;
    for (const set of sets.filter((each) => isLive(each) && !followsFleet(each))) await this.#stop(set, GAMESERVERSETS);
    // A set removes its own idle servers, with the same protection against a simultaneous allocation.
    const work = servers.filter((server) => (isDeletable(server) ? !hasOwner(server) : !isRetired(server))).values();
    await Promise.all(
      Array.from({ length: CONCURRENT_WRITES }, async () => {
        for (const server of work) await (isDeletable(server) ? this.#deleteIdle(server) : this.#retire(server));
      }),
    );
    isSettled &&= [...fleets, ...sets].every((each) => !isLive(each) || !each.spec.replicas);
    return { servers, isDrained: isSettled && servers.length === 0 };
  }

  /** The servers that remain after the last step. Labels do not find them all, because an allocation can overwrite those. */
  async endedServers(): Promise<GameServer[]> {
    const { client } = this.#context;
    const [sets, servers] = [[...this.#sets.values()], [...this.#servers.values()]];
    const found = await (sets.length > 0 ? serversBeside(client, [...sets, ...servers]) : readAgain(client, servers));
    return found.filter((each) => this.#servers.has(each.metadata.uid) || this.#sets.has(controllerOf(each)?.uid));
  }

  /** A new server that takes the name of an ended one is not part of the drain. */
  #forgetEnded(servers: readonly GameServer[]): void {
    const live = new Set(servers.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`));
    this.#objects = this.#objects.filter(
      ({ resource, namespace, name }) => !isResource(resource, GAMESERVERS) || live.has(`${namespace}/${name}`),
    );
  }

  /** An object can be deleted and applied again between two polls. The new one must stay in service. */
  #checkIdentities(found: readonly KubeObject[]): void {
    const named = new Set(
      this.#objects.map(({ resource, namespace, name }) => `${resource.kind}/${namespace}/${name}`),
    );
    for (const { kind, metadata } of found) {
      const key = `${kind}/${metadata.namespace}/${metadata.name}`;
      if (!named.has(key)) continue;
      if ((this.#uids.get(key) ?? metadata.uid) !== metadata.uid)
        throw new StadionError("Refused", `${kind} ${metadata.name} was created again during the drain`);
      this.#uids.set(key, metadata.uid);
    }
  }

  /** Returns false if a fleet still had an autoscaler. */
  async #stopFleets({ fleets }: Affected): Promise<boolean> {
    const { client, terminal, clock } = this.#context;
    let isSettled = true;
    for (const [fleet, autoscalers] of await autoscalersOf(client, fleets.filter(isLive))) {
      const { namespace = "", name, uid } = fleet.metadata;
      for (const { metadata } of autoscalers) {
        if (this.#stopped.has(uid))
          throw new StadionError("Refused", `autoscaler ${metadata.name} was added to fleet ${name} during the drain`);
        await unlessNotFound(client.delete(FLEETAUTOSCALERS, namespace, metadata.name ?? ""));
        terminal.out(`fleetautoscalers/${metadata.name} deleted`);
        isSettled = false;
      }
      await this.#stop(fleet, FLEETS, autoscalers.length > 0 ? clock.monotonic() + LAST_SCALING_MS : undefined);
    }
    return isSettled;
  }

  async #stop(
    object: Fleet | GameServerSet,
    type: typeof FLEETS | typeof GAMESERVERSETS,
    contestedUntil = Number.NEGATIVE_INFINITY,
  ): Promise<void> {
    const { client, clock } = this.#context;
    const { kind, metadata, spec } = object;
    const { namespace = "", name = "", uid } = metadata;
    const known = this.#stopped.get(uid);
    if (spec.replicas && known !== undefined && clock.monotonic() > known)
      throw new StadionError("Refused", `${kind} ${name} was scaled to ${spec.replicas} during the drain`);
    const fleet = type === FLEETS ? (object as Fleet) : undefined;
    if (fleet ? !isBeingDrained(fleet) : spec.replicas) {
      const patch = fleet ? drainPatch(fleet) : { spec: { replicas: 0 } };
      await unlessNotFound(client.patch<KubeObject>(type, namespace, name, { type: "merge", patch }));
    }
    this.#stopped.set(uid, known ?? contestedUntil);
  }

  /** Fails harmlessly if the server was allocated after it was listed. */
  async #deleteIdle({ metadata: { namespace = "", name = "", uid, resourceVersion } }: GameServer): Promise<void> {
    this.#context.signal.throwIfAborted();
    const preconditions = { uid, resourceVersion };
    await this.#context.client
      .delete(GAMESERVERS, namespace, name, { preconditions })
      .catch(ignoring(isNotFound, isConflict));
  }

  /** The patch is unconditional, because a busy game would keep outdating the listed version. */
  async #retire(server: GameServer): Promise<void> {
    this.#context.signal.throwIfAborted();
    const { namespace = "", name = "", uid, annotations: before = {} } = server.metadata;
    const changed = Object.entries(retired(server).metadata.annotations ?? {}).filter(
      ([key, value]) => before[key] !== value,
    );
    const patch = { metadata: { uid, annotations: Object.fromEntries(changed) } };
    await this.#context.client
      .patch(GAMESERVERS, namespace, name, { type: "merge", patch })
      .catch(ignoring(isNotFound, isConflict));
  }
}

const isLive = ({ metadata }: KubeObject): boolean => !metadata.deletionTimestamp;
