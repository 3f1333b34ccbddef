/** The stages of a rollout, and how each sizes the sets. `maintainers/adr/0011-releases-keep-their-state-in-the-fleet.md` has the diagram. */

import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import { isInCanary, type RolloutState, SERVER_IN_USE } from "#rules/fleet/rollout.ts";
import type { Games } from "./decide-alone.ts";
import { isManual, stepOf } from "./decide-canary.ts";
import { failureOf, type Health, isServing, probationMs, troubleOf } from "./decide-health.ts";
import { earlierRevisionOf } from "./decide-outcomes.ts";
import type { Revisions } from "./decide-revision.ts";
import { replicaCounts } from "./decide-shrink.ts";

/** `isCarried`: an old set keeps the fleet at its size. `isRejected`: the current revision is a last resort for new players. */
export const STAGES = {
  /** No new server is available yet. */
  Starting: { isCarried: true, isRejected: false },
  /** The fleet keeps one save, and an old server is in use. */
  Waiting: { isCarried: false, isRejected: false },
  Canary: { isCarried: true, isRejected: false },
  /** The rolling update. */
  Replacing: { isCarried: false, isRejected: false },
  /** New servers lack a node or a quota. A rolling update would wait for them without end. */
  WaitingForRoom: { isCarried: true, isRejected: false },
  Paused: { isCarried: true, isRejected: false },
  /** Only the probation remains. */
  Verifying: { isCarried: false, isRejected: false },
  /** Nothing is left to replace, but the revision has no server with which to prove itself. */
  Untried: { isCarried: false, isRejected: false },
  Complete: { isCarried: false, isRejected: false },
  /** Servers fail during the probation. */
  Failing: { isCarried: true, isRejected: true },
  /** Servers fail after the probation, or there is nothing to fall back on. */
  Stalled: { isCarried: true, isRejected: false },
  /** The old servers are gone, and a few new ones hang. That is no reason to start the old build again. */
  Straggling: { isCarried: false, isRejected: false },
  Aborted: { isCarried: true, isRejected: true },
} as const;

export type Stage = keyof typeof STAGES;

export interface StageSnapshot extends Revisions {
  readonly fleet: Fleet;
  readonly health: Health;
  /** Undefined unless the fleet keeps one save, and has an old set. */
  readonly games?: Games | undefined;
  /** The servers that the current revision needs, and how many of them have been available. */
  readonly needed: number;
  readonly up: number;
}

/** The first rule that applies decides. */
export function decideStage(snapshot: StageSnapshot): Stage {
  const { fleet, current, fallback, rollout, health, needed, up } = snapshot;
  const { trouble, shortage, probationPassed } = health;
  const old = snapshot.old.map(replicaCounts);
  const wantsServers = (fleet.spec.replicas ?? 0) > 0;
  const wantsOldServers = old.some(({ spec }) => spec > 0);
  if (rollout.abort) return "Aborted";
  if (fallback && trouble && !probationPassed) return "Failing";
  if (fallback && trouble) return !wantsOldServers && hasOnlyStragglers(snapshot) ? "Straggling" : "Stalled";
  if (isInCanary(rollout)) return "Canary";
  if (fleet.spec.paused && (wantsOldServers || !current)) return trouble ? "Stalled" : "Paused";
  if (waitsForOldServer(snapshot)) return "Waiting";
  if (fallback && !rollout.started && wantsServers && !rollout.fromZero) return "Starting";
  if (fallback && shortage && wantsOldServers) return "WaitingForRoom";

  const hasOldIdle = old.some(({ spec, replicas, busy }) => spec > busy || replicas > busy);
  if (!current || hasOldIdle || (up < needed && !wasComplete(snapshot))) return trouble ? "Stalled" : "Replacing";
  if (fallback ? probationPassed : up > 0) return "Complete";
  return fallback && wantsServers ? "Verifying" : "Untried";
}

/** Once a revision has served, scaling does not reopen its rollout. One that has only waited has not served. */
const wasComplete = ({ fallback, rollout }: StageSnapshot): boolean =>
  rollout.phase === "Complete" && rollout.stableRevision !== undefined && !(fallback && rollout.alone);

function waitsForOldServer({ fleet: { spec }, current, old, health, games }: StageSnapshot): boolean {
  if (!games || !spec.replicas || spec.paused || health.trouble) return false;
  return !games.inUse.has(current) && old.some((set) => games.inUse.has(set));
}

/** True if no server fails, and fewer than half of the idle ones hang. A canary keeps its share regardless. */
const hasOnlyStragglers = ({ current, rollout, health, needed }: StageSnapshot): boolean =>
  !failureOf(current) && !isInCanary(rollout) && 2 * health.stuck < needed - replicaCounts(current).busy;

/** The modes in which an old set, the carrier, provides every idle server that the current set does not. */
export type CarriedSizing = {
  readonly carrier: GameServerSet;
  /** The carrier keeps one server even if matches fill the fleet. */
  readonly keepsOne: boolean;
} & (
  | { readonly mode: "Trial" | "Hold" | "Withdraw" }
  /** `percent` is the current set's share of the idle servers. */
  | { readonly mode: "Split"; readonly percent: number }
);

/** How a fleet's servers are divided between its sets. Each mode has a function of the same name. */
export type Sizing =
  | { readonly mode: "Recreate" }
  /** `keepsOne`: the current set keeps one server even if matches fill the fleet. */
  | { readonly mode: "Roll"; readonly keepsOne: boolean }
  /** One game runs at a time: the carrier's, if there is one. */
  | { readonly mode: "Alone"; readonly games: Games; readonly carrier: GameServerSet | undefined }
  | CarriedSizing;

/** `rejected` are the old sets that are a last resort for new players. */
export function decideSizing(stage: Stage, snapshot: StageSnapshot, rejected: readonly GameServerSet[]): Sizing {
  const { fleet, current, fallback, rollout, health, games } = snapshot;
  const { isCarried, isRejected } = STAGES[stage];
  if (games) {
    const isHeld = fleet.spec.paused && !current?.spec.replicas;
    return { mode: "Alone", games, carrier: isRejected || isHeld ? fallback : undefined };
  }
  // Rejected servers in use may have free rooms, so players need another server even if those fill the fleet.
  const hasRejectedInUse = [...rejected, isRejected ? current : undefined].some((set) => replicaCounts(set).busy > 0);
  const carrier = isCarried ? carrierOf(snapshot) : undefined;
  if (!carrier) {
    if (fleet.spec.strategy?.type === "Recreate") return { mode: "Recreate" };
    const isOnProbation = fallback !== undefined && !health.probationPassed;
    // A surplus server gets the overflow labels, which would tell the new build's only players to leave.
    return { mode: "Roll", keepsOne: isOnProbation || hasRejectedInUse || replicaCounts(current).busy > 0 };
  }
  const carried = { carrier, keepsOne: isRejected && hasRejectedInUse };
  if (stage === "Aborted") return { ...carried, mode: "Withdraw" };
  if (isInCanary(rollout)) return { ...carried, mode: "Split", percent: rollout.canary?.weight ?? 0 };
  return { ...carried, mode: fleet.spec.paused ? "Hold" : "Trial" };
}

/** A restored build can become the fallback before it has a server. Until it has one, the undone build still carries. */
function carrierOf({ fleet, old, fallback, rollout }: StageSnapshot): GameServerSet | undefined {
  const remaining = old.filter((set) => set.spec.replicas > 0);
  if (!fallback) return fleet.spec.paused ? remaining.at(-1) : undefined;
  if (isServing(fallback)) return fallback;
  return remaining.findLast((set) => earlierRevisionOf(rollout, set)?.wasStable && !troubleOf(set)) ?? fallback;
}

export const blocked = (message: string): RolloutState => ({ phase: "Blocked", reason: "NewServersNotReady", message });
const progressing = (reason: string, message: string): RolloutState => ({ phase: "Progressing", reason, message });
const PAUSED: RolloutState = { phase: "Paused", reason: "Paused", message: "the rollout is paused" };

/** The phase, reason and message that the Fleet's status shows for a stage. */
export function describeStage(stage: Stage, snapshot: StageSnapshot): RolloutState {
  const { fleet, change, current, rollout, health, needed, up } = snapshot;
  const { revision, abort } = rollout;
  if (abort) return { phase: "Aborted", reason: abort.reason, message: abort.message };
  if (change === "Held") return PAUSED;
  if (stage === "Untried" && fleet.spec.replicas && needed === 0 && rollout.stableRevision !== revision) {
    const message = `revision ${revision} waits until an old server is no longer in use`;
    return { phase: "Complete", reason: SERVER_IN_USE, message };
  }
  if (stage === "Complete" || stage === "Untried")
    return { phase: "Complete", reason: "Complete", message: `revision ${revision} is rolled out` };
  if (stage === "Waiting") {
    const message = `revision ${revision} waits until the old server is no longer in use, so that it loads the latest save`;
    return { phase: "Complete", reason: SERVER_IN_USE, message };
  }
  if (health.trouble) return blocked(health.trouble);
  if (fleet.spec.paused) return PAUSED;
  if (stage === "Canary") return describeCanary(fleet, rollout);
  if (stage === "Verifying") {
    const seconds = probationMs(fleet, current) / 1000;
    return progressing("Verifying", `waiting for a server of revision ${revision} to stay up for ${seconds} s`);
  }
  const counts = `${Math.min(up, needed)} of ${needed} servers of revision ${revision} are available`;
  return progressing("RollingOut", lacksNodes(current) ? `${counts}; waiting for room on a node` : counts);
}

function describeCanary({ spec }: Fleet, rollout: RolloutStatus): RolloutState {
  const { canary, started } = rollout;
  const steps = spec.strategy?.canary?.steps ?? [];
  const step = stepOf(spec.strategy?.canary, rollout) ?? { weight: 0 };
  const at = `canary step ${steps.indexOf(step) + 1} of ${steps.length}, at ${step.weight}% of allocations`;
  if (!started) return progressing("Canary", `${at}: waiting for an available server`);
  if (isManual(step)) return { phase: "Paused", reason: "AwaitingPromotion", message: `${at}: waiting to be promoted` };
  const needs = [
    step.minMatches && `${canary?.stepMatches} of ${step.minMatches} matches ended`,
    step.minSeconds && `lasts at least ${step.minSeconds} s`,
    canary?.failures && `${canary.failures} of ${canary.matches} matches failed so far`,
  ];
  return progressing("Canary", `${at}: ${needs.filter(Boolean).join(", ")}`);
}
