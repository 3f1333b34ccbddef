/**
 * A server without a game would look healthy even if its build were broken. So a new set that launches on allocation starts with
 * a test server, and gets its other servers once that has passed. Those then show a restarted controller that it has.
 * With reuse, the test server then starts its game a second time, because otherwise a match would be the first to try that.
 */

import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { hasEnded } from "#rules/endings/classify.ts";
import { lacksNodes } from "#rules/fleet/diagnose.ts";
import { healthRulesOf } from "#rules/gameserver/health-rules.ts";
import {
  hasTestPinged,
  isTestServer,
  launchesOnAllocation,
  MIN_TEST_MS,
  needsRestartTest,
  restartTestMs,
  testRunMs,
} from "#rules/gameserver/launch.ts";
import { restartsSlowly } from "#rules/gameserver/reuse.ts";
import { healthCheckMs, isServing, probationMs } from "../fleet/decide-health.ts";
import { laterRunLimitMs } from "../lifetime/reuse-history.ts";

/** A change to the stable set causes no pass of this one. */
const RECHECK_MS = 5000;

export interface TestPlan {
  /** Set while each new server must be a test server: how long its game runs after Ready. */
  readonly seconds?: number;
  /** How many servers may be created now. */
  readonly budget: number;
  /** The test servers to remove. */
  readonly finished: readonly GameServer[];
  /** The test server whose game must now start again, and the time that it has to load. */
  readonly restart?: { readonly server: GameServer; readonly seconds: number };
  readonly recheckAfterMs?: number | undefined;
}

interface TestSnapshot {
  readonly set: GameServerSet;
  readonly fleet: Fleet | undefined;
  readonly fleetSets: readonly GameServerSet[];
  readonly servers: readonly GameServer[];
  /** How many ordinary servers `servers` leaves out. */
  readonly steadyCount?: number;
  readonly isStuck: (server: GameServer) => boolean;
  /** The time since the server got its node. */
  readonly ageMs: (server: GameServer) => number;
  /** Monotonic. */
  readonly now: number;
}

export const hasFailedRestart = (server: GameServer): boolean =>
  restartTestMs(server) !== undefined && restartsSlowly(server);

/** How long the first start of a test server's game must stay up. */
function requiredMs(server: GameServer, fleet: Fleet, { set, fleetSets }: TestSnapshot): number {
  const { stableGameServerSet, restoredRevision } = fleet.status?.rollout ?? {};
  const stable = fleetSets.find(({ metadata }) => metadata.name === stableGameServerSet);
  // The test server may have taken the fleet's only port or place.
  const isDisplaced = lacksNodes(stable) && !isServing(stable);
  if (stableGameServerSet !== undefined && restoredRevision === undefined && !isDisplaced)
    return probationMs(fleet, set);
  // No good revision serves the players meanwhile, so the test waits for the health checks only if they may fail it.
  const { needsPings, delayMs } = healthRulesOf(server.spec);
  const mustPing = needsPings && !server.spec.health?.disabled && delayMs < healthCheckMs(set);
  return mustPing && !hasTestPinged(server) ? healthCheckMs(set) : MIN_TEST_MS;
}

export class TestRuns {
  #hasPassed = false;
  /** By name, when each test server was first seen to have called Ready. */
  #readyAt = new Map<string | undefined, number>();

  plan(snapshot: TestSnapshot): TestPlan {
    const { set, fleet, servers, steadyCount = 0, isStuck, ageMs, now } = snapshot;
    if (!launchesOnAllocation(set.spec.template.spec)) return { budget: Infinity, finished: [] };
    const tests = servers.filter((server) => isTestServer(server) && !hasEnded(server));
    if (!fleet) return { budget: Infinity, finished: tests };
    const loaded = tests.filter(({ status }) => status?.state === "RequestReady");
    this.#readyAt = new Map(loaded.map(({ metadata: { name } }) => [name, this.#readyAt.get(name) ?? now]));

    const upMs = ({ metadata }: GameServer): number => now - (this.#readyAt.get(metadata.name) ?? now);
    const leftMs = (server: GameServer): number =>
      restartTestMs(server) ? 0 : requiredMs(server, fleet, snapshot) - upMs(server);
    const passed = loaded.find((server) => leftMs(server) <= 0);
    const mustRestart = passed && needsRestartTest(passed.spec) && !restartTestMs(passed);
    this.#hasPassed ||=
      (passed && !mustRestart) ||
      tests.some(hasFailedRestart) ||
      fleet.status?.rollout?.stableGameServerSet === set.metadata.name ||
      steadyCount > 0 ||
      servers.some((each) => !isTestServer(each) && testRunMs(each) === undefined);
    if (this.#hasPassed) return { budget: Infinity, finished: tests };
    if (mustRestart) {
      const seconds = Math.ceil(laterRunLimitMs(ageMs(passed) - upMs(passed)) / 1000);
      return { budget: 0, finished: [], restart: { server: passed, seconds } };
    }
    return {
      seconds: probationMs(fleet, set) / 1000,
      // One bad node must not hold up the whole set.
      budget: tests.every(isStuck) ? 1 : 0,
      finished: [],
      recheckAfterMs: loaded.length > 0 ? Math.ceil(Math.min(RECHECK_MS, ...loaded.map(leftMs))) : undefined,
    };
  }
}
