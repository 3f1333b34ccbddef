/** A fleet model that uses the real decision functions. Its sets and servers are plain objects that the test drives. */

import { featureGates } from "#api/agones/feature-gates.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import { setCondition } from "#api/meta/conditions.ts";
import { type IntOrString, scaledValue } from "#api/meta/int-or-string.ts";
import { hasTemplateOf } from "#rules/fleet/rollout.ts";
import type { Sizes } from "../fleet/decide-carry.ts";
import { isRejected } from "../fleet/decide-outcomes.ts";
import { decideRevision } from "../fleet/decide-revision.ts";
import { decideRollout } from "../fleet/decide-rollout.ts";
import { decideSets } from "../fleet/decide-sets.ts";
import { decideStatus as decideFleetStatus } from "../fleet/decide-status.ts";
import { decideScale, isInRollout } from "../gameserverset/decide-scale.ts";
import { decideStatus } from "../gameserverset/decide-status.ts";
import { buildFleet, buildGameServer, buildSet } from "./fixtures.ts";

export interface ModelOptions {
  readonly replicas: number;
  readonly maxSurge: IntOrString;
  readonly maxUnavailable: IntOrString;
  readonly type: "RollingUpdate" | "Recreate";
  readonly scheduling: "Packed" | "Distributed";
  readonly fix: boolean;
  /** The feature gate RollingUpdateSurge. */
  readonly surges?: boolean;
}

type GameAction = "allocate" | "reserve" | "end" | "fail" | "return";

const template = (version: number): Fleet["spec"]["template"] => ({
  spec: { template: { spec: { containers: [{ name: "game", image: `game:${version}` }] } } },
});
const limits = { maxCreations: 64, maxDeletions: 64, maxPending: 5000 };
const gates = featureGates();
const pick = <T>(from: readonly T[], which: number): T | undefined => from[which % Math.max(1, from.length)];

export class ModelFleet {
  /** Invariant violations found so far. */
  readonly violations: string[] = [];
  /** Writes of both controllers. */
  writes = 0;
  readonly #fix: boolean;
  readonly #surges: boolean;
  #fleet: Fleet;
  #sets: readonly GameServerSet[] = [];
  readonly #servers = new Map<string, readonly GameServer[]>();
  #named = 0;

  constructor({ replicas, maxSurge, maxUnavailable, type, scheduling, fix, surges = false }: ModelOptions) {
    this.#surges = surges && type === "RollingUpdate";
    this.#fix = fix;
    const strategy = { type, ...(type === "RollingUpdate" && { rollingUpdate: { maxSurge, maxUnavailable } }) };
    this.#fleet = buildFleet(replicas, { spec: { strategy, scheduling, template: template(0) } });
  }

  get sets(): number {
    return this.#sets.length;
  }

  /** Servers of the fleet's current template. */
  get updated(): number {
    return this.#of(this.#sets.find((set) => hasTemplateOf(this.#fleet, set))?.metadata.name).length;
  }

  /** Servers that are Ready or in use. */
  get available(): number {
    return this.#living.filter(isActive).length;
  }

  /** Servers that are not being deleted. */
  get living(): number {
    return this.#living.length;
  }

  get minAvailable(): number {
    const { replicas = 0, strategy } = this.#fleet.spec;
    const share = scaledValue(strategy?.rollingUpdate?.maxUnavailable ?? "25%", replicas, false);
    return replicas - Math.max(1, share);
  }

  get maxLiving(): number {
    const { replicas = 0, strategy } = this.#fleet.spec;
    return replicas + scaledValue(strategy?.rollingUpdate?.maxSurge ?? "25%", replicas, true);
  }

  get #living(): readonly GameServer[] {
    return [...this.#servers.values()].flat().filter((server) => !isBeingDeleted(server));
  }

  /** A user's change to the replicas and template. An undefined argument keeps the current value. */
  change(replicas = this.#fleet.spec.replicas, version: number | undefined): void {
    const spec = { ...this.#fleet.spec, replicas, ...(version !== undefined && { template: template(version) }) };
    this.#fleet = { ...this.#fleet, spec };
  }

  /** One reconcile of the fleet, interrupted after `maxWrites` writes. */
  fleetPass(maxWrites: number): void {
    let left = maxWrites;
    const write = (work: () => void): void => {
      if (left-- <= 0) return;
      this.writes++;
      work();
    };
    const fleet = this.#fleet;
    // The model has no clock: without an observation, servers have no probation.
    const revisions = decideRevision(fleet, this.#sets, 0);
    const surges = this.#surges;
    const plan = decideRollout({ fleet, revisions, observation: undefined, isAutoscaled: false, surges, now: 0 });
    const { current, old } = plan;
    const { sizes, remove } = decideSets(fleet, plan, this.#fix);
    this.#check(current, old, sizes, "carrier" in plan.sizing);
    for (const [set, replicas] of sizes.old) write(() => this.#scale(set, replicas));
    for (const { metadata } of remove)
      if (this.#of(metadata.name).length === 0)
        write(() => {
          this.#sets = this.#sets.filter((set) => set.metadata.name !== metadata.name);
        });
    if (!current)
      write(() => {
        const { scheduling, template } = this.#fleet.spec;
        const at = new Date(Date.UTC(2030, 0, 1) + ++this.#named * 1000).toISOString();
        const set = buildSet(`set-${this.#named}`, sizes.current, undefined, {
          metadata: { name: `set-${this.#named}`, uid: `uid-set-${this.#named}`, creationTimestamp: at },
          spec: { template, ...(scheduling && { scheduling }) },
        });
        this.#sets = [...this.#sets, set];
      });
    else if (current.spec.replicas !== sizes.current) write(() => this.#scale(current, sizes.current));
    // A revision that has had no server has not proved itself.
    const stored = { ...plan.rollout, probationPassed: plan.rollout.started };
    const status = { ...decideFleetStatus(this.#fleet, this.#sets, gates), rollout: stored };
    if (JSON.stringify(status) !== JSON.stringify(this.#fleet.status))
      write(() => {
        this.#fleet = { ...this.#fleet, status };
      });
  }

  /** One reconcile of each set, each interrupted after `maxWrites` writes. */
  setPasses(maxWrites: number): void {
    for (const set of this.#sets) this.#setPass(set, maxWrites);
  }

  /** Brings one set's status up to date. */
  updateSetStatus(which: number): void {
    const set = pick(this.#sets, which);
    if (!set) return;
    const { generation = 1 } = set.metadata;
    const available = {
      type: "Available",
      status: "True",
      reason: "",
      message: "",
      observedGeneration: generation,
    } as const;
    const conditions = setCondition([], available, 0);
    const status = { ...decideStatus(set, this.#of(set.metadata.name), gates), conditions };
    if (JSON.stringify(status) === JSON.stringify(set.status)) return;
    this.writes++;
    this.#replace({ ...set, status });
  }

  /** Makes one Scheduled server Ready. */
  becomeReady(which: number): void {
    this.#change("Scheduled", "Ready", which);
  }

  game(action: GameAction, which: number): void {
    if (action === "allocate") this.#change("Ready", "Allocated", which);
    else if (action === "reserve") this.#change("Ready", "Reserved", which);
    else if (action === "return") this.#change("Allocated", "Ready", which);
    else if (action === "fail") this.#change("Ready", "Unhealthy", which);
    else this.#change("Allocated", "Shutdown", which);
  }

  /** Runs every reconcile, finishes starts and deletions, and updates all statuses. */
  round(): void {
    this.fleetPass(Number.POSITIVE_INFINITY);
    this.setPasses(Number.POSITIVE_INFINITY);
    for (const [name, servers] of this.#servers)
      this.#servers.set(
        name,
        servers
          .filter((server) => !isBeingDeleted(server))
          .map((server) => (server.status?.state === "Scheduled" ? withState(server, "Ready") : server)),
      );
    for (let each = 0; each < this.#sets.length; each++) this.updateSetStatus(each);
  }

  /** Ends one use of a server if matches leave no room for the first server of an untried revision, which waits for that. */
  endBlockingMatch(): void {
    const { stableGameServerSet, started } = this.#fleet.status?.rollout ?? {};
    const inUse = this.#living.filter((server) => !isDeletable(server));
    const state = inUse[0]?.status?.state;
    if (state && stableGameServerSet && !started && inUse.length >= this.maxLiving) this.#change(state, "Shutdown", 0);
  }

  /** Describes why the fleet has not converged, or returns undefined if it has. */
  missing(): string | undefined {
    const desired = this.#fleet.spec.replicas ?? 0;
    const [current, ...twins] = this.#sets.filter((set) => hasTemplateOf(this.#fleet, set));
    if (!current || twins.length > 0) return `${twins.length} sets have the template`;
    let busy = 0;
    for (const set of this.#sets) {
      if (set === current) continue;
      const servers = this.#of(set.metadata.name);
      if (servers.some(isDeletable) || servers.length === 0) return `${set.metadata.name} is not done`;
      if (set.spec.replicas > (this.#fix ? 0 : servers.length)) return `${set.metadata.name} wants servers`;
      busy += servers.length;
    }
    // Players need another server while those of a rejected build are in use.
    const rollout = this.#fleet.status?.rollout ?? {};
    const hasRejected = this.#sets.some((set) => set !== current && isRejected(rollout, set));
    const least = hasRejected && this.#fleet.spec.strategy?.type === "RollingUpdate" ? 1 : 0;
    const wanted = Math.min(desired, Math.max(least, (this.#surges ? this.maxLiving : desired) - busy));
    const servers = this.#of(current.metadata.name);
    const used = servers.filter((server) => !isDeletable(server)).length;
    // When old matches fill the fleet, the set may keep asking for one server that is in use.
    const isSized = [wanted, Math.max(wanted, Math.min(1, used, desired))].includes(current.spec.replicas);
    if (!isSized || servers.length !== Math.max(wanted, used) || !servers.every(isActive))
      return `${current.metadata.name} should have ${wanted}, wants ${current.spec.replicas}, has ${servers.length}`;
    return undefined;
  }

  /** Checks the worst-case effect of a decision against the invariants, whether or not it is fully applied. */
  #check(current: GameServerSet | undefined, old: readonly GameServerSet[], sizes: Sizes, isCarried: boolean): void {
    const { spec, status } = this.#fleet;
    const desired = spec.replicas ?? 0;
    const next = (set: GameServerSet) => (set === current ? sizes.current : (sizes.old.get(set) ?? set.spec.replicas));
    const sets = [...old, ...(current ? [current] : [])];
    for (const each of [sizes.current, ...sizes.old.values()])
      if (!Number.isInteger(each) || each < 0) this.violations.push(`a set is asked for ${each} servers`);
    if (spec.strategy?.type !== "RollingUpdate") return;

    const { maxSurge = "25%", maxUnavailable = "25%" } = spec.strategy.rollingUpdate ?? {};
    const busyIn = (set: GameServerSet) => (set.status?.allocatedReplicas ?? 0) + (set.status?.reservedReplicas ?? 0);
    const sum = (of: (set: GameServerSet) => number) => sets.reduce((total, set) => total + of(set), 0);
    const before = sum((set) => Math.max(set.spec.replicas, set.status?.replicas ?? 0));
    const after = sum((set) => Math.max(next(set), busyIn(set))) + (current ? 0 : sizes.current);
    const maxTotal = desired + scaledValue(maxSurge, desired, true);
    if (after > Math.max(maxTotal, before)) this.violations.push(`${after} servers are wanted, at most ${maxTotal}`);
    if (!this.#fix || desired === 0 || old.length === 0) return;

    // A rolling update allows for any order of deletion. While an old set carries the fleet, sizes rely on the one that `#setPass` checks.
    const lost = (set: GameServerSet, spec: number) => readyLost(set, spec, isCarried);
    const oldLoss = old.reduce((total, set) => total + lost(set, next(set)) - lost(set, set.spec.replicas), 0);
    const ready = sum((set) => (set.status?.readyReplicas ?? 0) - lost(set, set.spec.replicas));
    const share = Math.max(1, scaledValue(maxUnavailable, status?.readyReplicas ?? 0, false));
    // A carrier follows a scale-down at once, so it keeps no Ready server for a replica that is in use.
    const idle = isCarried ? desired - sum(busyIn) : desired;
    const minReady = Math.min((status?.readyReplicas ?? 0) - Math.min(share, desired), idle);
    if (oldLoss > 0 && ready - oldLoss < minReady)
      this.violations.push(`${oldLoss} of ${ready} Ready servers go, ${minReady} must stay`);
  }

  #scale(set: GameServerSet, replicas: number): void {
    const { generation = 1 } = set.metadata;
    this.#replace({
      ...set,
      metadata: { ...set.metadata, generation: generation + 1 },
      spec: { ...set.spec, replicas },
    });
  }

  #replace(set: GameServerSet): void {
    this.#sets = this.#sets.map((each) => (each.metadata.name === set.metadata.name ? set : each));
  }

  #of(name: string | undefined): readonly GameServer[] {
    return this.#servers.get(name ?? "") ?? [];
  }

  #setPass(set: GameServerSet, maxWrites: number): void {
    const name = set.metadata.name ?? "";
    const servers = this.#of(name);
    const nodes = new Map([
      ["node-0", { ready: 3, allocated: 1 }],
      ["node-1", { ready: 1, allocated: 0 }],
    ]);
    const { create, remove } = decideScale({
      availabilityOf: () => "Available",
      needsRoom: () => false,
      set,
      servers,
      nodes,
      limits,
      now: 0,
      surge: 1,
      replacementBudget: 1,
      creationBudget: 64,
      isInRollout: () => isInRollout(set, this.#fleet, this.#sets),
    });
    const keepsStarting = servers.some((each) => each.status?.state === "Scheduled" && !remove.includes(each));
    if (keepsStarting && remove.some(isActive) && !hasTemplateOf(this.#fleet, set))
      this.violations.push("an old set removes a Ready server, and keeps a starting one");
    const going = new Set(remove.slice(0, maxWrites));
    for (const server of going)
      if (!isDeletable(server)) this.violations.push(`${server.status?.state} server is removed`);
    const coming = Array.from({ length: Math.min(create, Math.max(0, maxWrites - going.size)) }, () =>
      buildGameServer(`server-${++this.#named}`, "Scheduled", { status: { nodeName: `node-${this.#named % 2}` } }),
    );
    const living = servers.filter((server) => !isBeingDeleted(server)).length + coming.length;
    if (
      coming.length > 0 &&
      living > set.spec.replicas + servers.filter(({ status }) => status?.state === "Unhealthy").length
    )
      this.violations.push(`${living} servers live, ${set.spec.replicas} are wanted`);
    this.writes += going.size + coming.length;
    this.#servers.set(name, [
      ...servers.map((each) => (going.has(each) ? withState(each, "Shutdown") : each)),
      ...coming,
    ]);
  }

  #change(from: GameServerState, to: GameServerState, which: number): void {
    const all = [...this.#servers.values()].flat().filter(({ status }) => status?.state === from);
    const chosen = pick(all, which);
    if (!chosen) return;
    for (const [name, servers] of this.#servers)
      this.#servers.set(
        name,
        servers.map((each) => (each === chosen ? withState(each, to) : each)),
      );
  }
}

/** The most Ready servers that a set can lose when it is scaled to `spec`. */
function readyLost({ status }: GameServerSet, spec: number, startingGoFirst: boolean): number {
  const { replicas = 0, readyReplicas = 0, allocatedReplicas = 0, reservedReplicas = 0 } = status ?? {};
  const busy = allocatedReplicas + reservedReplicas;
  const going = replicas - Math.max(spec, busy) - (startingGoFirst ? replicas - busy - readyReplicas : 0);
  return Math.min(readyReplicas, Math.max(0, going));
}

const withState = (server: GameServer, state: GameServerState): GameServer => ({
  ...server,
  status: { ...server.status, state },
});
