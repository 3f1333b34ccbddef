import { createHash } from "node:crypto";
import { ALLOCATION_WEIGHT_LABEL, CLOSED_LABEL, FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { generatedName, randomSuffix } from "#api/meta/names.ts";
import { isControlledBy } from "#api/meta/object.ts";
import { isAlreadyExists } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { ExpectedRetry } from "#kube/runtime/controller.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import { gameServerSetFromFleet } from "#rules/fleet/children.ts";
import { hasTemplateOf } from "#rules/fleet/rollout.ts";
import type { Clock } from "#runtime/clock.ts";
import { BY_OWNER, type ControllerInformers } from "../informers.ts";
import { OwnWrites } from "../own-writes.ts";
import { updateSet } from "./update-set.ts";

export interface SetRequestOptions {
  readonly client: Client;
  readonly informers: ControllerInformers;
  readonly gates: FeatureGates;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
}

/** What a set's labels tell the allocators. */
export interface Share {
  /** The set's percentage of allocations, if that is limited. */
  readonly weight: number | undefined;
  readonly isClosed: boolean | undefined;
}

/** How long a write of a set may stay unseen before the set is read. A fleet has few sets, so it can afford to read one soon. */
const UNSEEN_MS = 1000;

/** Reads and writes fleets' GameServerSets, and tracks the writes that the cache does not show yet. */
export class SetRequests {
  readonly #options: SetRequestOptions;
  readonly #own: OwnWrites<GameServerSet>;

  constructor(options: SetRequestOptions) {
    this.#options = options;
    this.#own = new OwnWrites(options.informers.gameServerSets, UNSEEN_MS);
    options.informers.fleets.addHandler({ delete: (fleet) => this.#own.forget(fleet) });
  }

  /** Milliseconds until a set that is missing from the cache must be looked for; undefined if none is missing. */
  recheckAfter(fleet: Fleet): number | undefined {
    return this.#own.recheckAfter(fleet, this.#options.clock.monotonic());
  }

  /** The latest version of each set. A fleet's sets are sized together, so each set's state must be known. */
  async setsOf(fleet: Fleet): Promise<readonly GameServerSet[]> {
    const { client, clock } = this.#options;
    const { namespace = "", name } = fleet.metadata;
    // Another leader may have created these. Only the API can tell that one is gone.
    const { gameServerSet, stableGameServerSet } = fleet.status?.rollout ?? {};
    for (const each of [gameServerSet, stableGameServerSet]) if (each) this.#own.expect(fleet, each);
    await this.#own.settle(fleet, clock.monotonic(), { read: (each) => client.get(GAMESERVERSETS, namespace, each) });
    return this.#own.ownedBy(fleet).filter(({ metadata }) => metadata.labels?.[FLEET_LABEL] === name);
  }

  /**
   * The name is derived from the template, so two passes with a stale cache create only one set. Sets are first listed
   * from the API, because an older set missing from `known` would affect the replica count.
   */
  async create(fleet: Fleet, known: readonly GameServerSet[], replicas: number, share: Share): Promise<void> {
    const { client, recorder, gates } = this.#options;
    const { namespace = "" } = fleet.metadata;
    const { items } = await client.list(GAMESERVERSETS, {
      namespace,
      labelSelector: `${FLEET_LABEL}=${fleet.metadata.name}`,
    });
    const uids = new Set(known.map(({ metadata }) => metadata.uid));
    const isUnknown = (set: GameServerSet): boolean => isControlledBy(set, fleet) && !uids.has(set.metadata.uid);
    if (items.some(isUnknown)) throw new ExpectedRetry("a GameServerSet of the fleet is not in the cache yet");
    for (let collision = 0; ; collision++) {
      const name = setName(fleet, collision);
      const wanted = withShare(gameServerSetFromFleet(fleet, { name, replicas, gates }), share);
      try {
        await this.#own.create(wanted, () => client.create(GAMESERVERSETS, wanted));
        recorder.event(fleet, "Normal", "CreatingGameServerSet", `Created GameServerSet ${name}`);
        return;
      } catch (error) {
        if (!isAlreadyExists(error)) throw error;
        const there = (await this.setsOf(fleet)).find(({ metadata }) => metadata.name === name);
        if (there && !there.metadata.deletionTimestamp && hasTemplateOf(fleet, there)) return;
      }
    }
  }

  /** Syncs the current set's replicas, share, scheduling, priorities and allocation overflow in one write. */
  follow(fleet: Fleet, set: GameServerSet, replicas: number, share: Share): Promise<void> {
    const { scheduling, priorities, allocationOverflow } = fleet.spec;
    const { allocationOverflow: _, ...rest } = set.spec;
    const spec = {
      ...rest,
      replicas,
      ...(scheduling && { scheduling }),
      ...(this.#options.gates.CountsAndLists && { priorities }),
      ...(allocationOverflow && { allocationOverflow }),
    };
    return this.#write(fleet, set, withShare({ ...set, spec }, share), "active");
  }

  /** Syncs an old set's replicas and share in one write. */
  scale(fleet: Fleet, set: GameServerSet, replicas: number, share: Share): Promise<void> {
    const wanted = withShare({ ...set, spec: { ...set.spec, replicas } }, share);
    return this.#write(fleet, set, wanted, "inactive");
  }

  /**
   * Deletes a set only if it owns no servers and has not changed. The API is checked too: a server created for an
   * earlier spec may be in neither the status nor the cache yet, and would be deleted with the set. Returns false if
   * one exists.
   */
  async remove(fleet: Fleet, set: GameServerSet): Promise<boolean> {
    const { client, informers, recorder } = this.#options;
    const { namespace = "", name = "", uid = "", resourceVersion = "" } = set.metadata;
    if (informers.gameServers.lister.byIndex(BY_OWNER, uid).length > 0) return true;
    const { items } = await client.list(GAMESERVERS, { namespace, labelSelector: `${GAMESERVERSET_LABEL}=${name}` });
    if (items.some((server) => isControlledBy(server, set))) return false;
    await client.delete(GAMESERVERSETS, namespace, name, {
      propagationPolicy: "Background",
      preconditions: { uid, resourceVersion },
    });
    recorder.event(fleet, "Normal", "DeletingGameServerSet", `Deleting inactive GameServerSet ${name}`);
    return true;
  }

  async #write(fleet: Fleet, set: GameServerSet, wanted: GameServerSet, which: "active" | "inactive"): Promise<void> {
    const { client, recorder } = this.#options;
    const { name } = set.metadata;
    const { spec } = wanted;
    const scaled = spec.replicas !== set.spec.replicas || spec.scheduling !== set.spec.scheduling;
    const reordered = !deepEqual(spec.priorities ?? [], set.spec.priorities ?? []);
    const marked = !deepEqual(spec.allocationOverflow ?? null, set.spec.allocationOverflow ?? null);
    if (!scaled && !reordered && !marked && deepEqual(wanted.metadata.labels, set.metadata.labels)) return;
    await this.#own.update(set, () => updateSet(client, set, wanted));
    if (scaled) {
      const message = `Scaling ${which} GameServerSet ${name} from ${set.spec.replicas} to ${spec.replicas}`;
      recorder.event(fleet, "Normal", "ScalingGameServerSet", message);
    }
    if (reordered) recorder.event(fleet, "Normal", "UpdatingGameServerSet", `Updated GameServerSet ${name} Priorities`);
  }
}

function withShare(set: GameServerSet, { weight, isClosed }: Share): GameServerSet {
  const stored: Record<string, string> = set.metadata.labels ?? {};
  const { [ALLOCATION_WEIGHT_LABEL]: _, [CLOSED_LABEL]: __, ...labels } = stored;
  if (weight !== undefined) labels[ALLOCATION_WEIGHT_LABEL] = String(weight);
  if (isClosed) labels[CLOSED_LABEL] = "true";
  return { ...set, metadata: { ...set.metadata, labels } };
}

/**
 * The deterministic name, `FLEET-xxxxx`, of the set for a fleet's current template. `collision` counts names that were
 * already taken, for example by a terminating set with the same template.
 */
export function setName(fleet: Fleet, collision: number): string {
  const digest = createHash("sha256")
    .update(`${fleet.metadata.uid}\n${collision}\n${stringifyJson(fleet.spec.template)}`)
    .digest();
  let position = 0;
  return generatedName(
    `${fleet.metadata.name}-`,
    randomSuffix(() => (digest[position++] ?? 0) / 256),
  );
}
