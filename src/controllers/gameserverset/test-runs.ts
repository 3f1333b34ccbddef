/**
 * A server without a game would look healthy even if its build were broken. So a new set that launches on allocation starts with
 * a test server, and gets its other servers once that has passed. Those then show a restarted controller that it has.
 */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import { isTestServer, launchesOnAllocation, testRunMs } from "#rules/gameserver/launch.ts";
import { healthCheckMs, isServing, probationMs } from "../fleet/decide-health.ts";

/** A change to the stable set causes no pass of this one. */
const RECHECK_MS = 5000;

export interface TestPlan {
  /** Set while each new server must be a test server: how long its game runs after Ready. */
  readonly seconds?: number;
  /** How many servers may be created now. */
  readonly budget: number;
  /** The test servers to remove. */
  readonly finished: readonly GameServer[];
  readonly recheckAfterMs?: number | undefined;
}

interface TestSnapshot {
  readonly set: GameServerSet;
  readonly fleet: Fleet | undefined;
  readonly fleetSets: readonly GameServerSet[];
  readonly servers: readonly GameServer[];
  readonly isStuck: (server: GameServer) => boolean;
  /** Monotonic. */
  readonly now: number;
}

export class TestRuns {
  #hasPassed = false;
  /** By name, when each test server was first seen to have called Ready. */
  #readyAt = new Map<string | undefined, number>();

  plan({ set, fleet, fleetSets, servers, isStuck, now }: TestSnapshot): TestPlan {
    if (!launchesOnAllocation(set.spec.template.spec)) return { budget: Infinity, finished: [] };
    const tests = servers.filter((server) => isTestServer(server) && !hasEnded(server));
    if (!fleet) return { budget: Infinity, finished: tests };
    const loaded = tests.filter(({ status }) => status?.state === "RequestReady");
    this.#readyAt = new Map(loaded.map(({ metadata: { name } }) => [name, this.#readyAt.get(name) ?? now]));

    const { stableGameServerSet, restoredRevision } = fleet.status?.rollout ?? {};
    // Players would wait for the probation if no good revision serves them meanwhile.
    const canWait = stableGameServerSet !== undefined && restoredRevision === undefined;
    const stable = fleetSets.find(({ metadata }) => metadata.name === stableGameServerSet);
    // The test server may have taken the fleet's only port or place.
    const testMs = lacksNodes(stable) && !isServing(stable) ? healthCheckMs(set) : probationMs(fleet, set);
    const leftMs = Math.min(...this.#readyAt.values()) + (canWait ? testMs : 0) - now;
    this.#hasPassed ||=
      leftMs <= 0 || stableGameServerSet === set.metadata.name || servers.some((each) => testRunMs(each) === undefined);
    if (this.#hasPassed) return { budget: Infinity, finished: tests };
    return {
      seconds: probationMs(fleet, set) / 1000,
      // One bad node must not hold up the whole set.
      budget: tests.every(isStuck) ? 1 : 0,
      finished: [],
      recheckAfterMs: loaded.length > 0 ? Math.min(RECHECK_MS, Math.ceil(leftMs)) : undefined,
    };
  }
}
