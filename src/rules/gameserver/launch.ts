/** A server with `launch.when: Allocated` is Ready without a game. An allocation records its parameters, and the SDK server starts the game. */

import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer, GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { DEFAULT_GRACE_SECONDS } from "#api/core/pod.ts";
import { attempt } from "#api/meta/attempt.ts";
import { asObject } from "#api/meta/json.ts";
import {
  PARAMETERS_ANNOTATION,
  RESTART_TEST_ANNOTATION,
  TEST_PINGED_ANNOTATION,
  TEST_RUN_ANNOTATION,
  TEST_SERVER_ANNOTATION,
} from "../match/keys.ts";
import { hasLoadedOnce, readMatch } from "../match/read.ts";

export const launchesOnAllocation = ({ launch }: GameServerSpec): boolean => launch?.when === "Allocated";

/** True if the runner, or the local node agent in its place, starts the game. */
export const needsRunner = ({ reuse, launch }: GameServerSpec): boolean => Boolean(reuse ?? launch);

/** True until the game that an allocation starts has loaded. */
export const isLaunching = ({ spec, metadata }: GameServer): boolean =>
  launchesOnAllocation(spec) && !hasLoadedOnce(metadata.annotations);

/** True if another program has made the server Ready again, although its process was launched for an earlier match. */
export const hasStaleProcess = (server: GameServer): boolean =>
  launchesOnAllocation(server.spec) &&
  server.status?.state === "Ready" &&
  readMatch(server).isOfThisRun &&
  !isDevelopment(server);

/** Every declared parameter, with its default. */
export const defaultParameters = ({ launch }: GameServerSpec): Record<string, string> =>
  Object.fromEntries((launch?.parameters ?? []).map((parameter) => [parameter.name, parameter.default ?? ""]));

/** Every declared parameter, with the value for the server's match. */
export function parametersOf({ spec, metadata }: GameServer): Record<string, string> {
  const given = asObject(attempt(() => JSON.parse(metadata.annotations?.[PARAMETERS_ANNOTATION] ?? "{}")));
  return Object.fromEntries(
    Object.entries(defaultParameters(spec)).map(([name, fallback]) => {
      const value = given[name];
      return [name, typeof value === "string" ? value : fallback];
    }),
  );
}

/** The names and values of the match's parameters that no test run has tried. */
export function untestedParameters(server: GameServer): [string, string][] {
  const defaults = defaultParameters(server.spec);
  return Object.entries(parametersOf(server)).filter(([name, value]) => value !== defaults[name]);
}

/** Filled in like a parameter, because a test server can host matches after a switch back to Agones. */
export const TEST_RUN_VARIABLE = "STADION_TEST_RUN";

/** Has the label of the match's ID, which is safe in a path. The ID itself can be any text. */
export const MATCH_VARIABLE = "STADION_MATCH";

/** A game must stay up for this long after Ready. If its test run ends sooner, every match would too. */
export const MIN_TEST_MS = 5000;

/** Many games ignore the request to stop until their match ends, and a test server may hold its fleet's only place. */
const TEST_GRACE_SECONDS = 10;

/** Undefined if the Pod's own grace period applies. */
export function testGraceSeconds(server: GameServer): number | undefined {
  const usual = Number(server.spec.template.spec?.terminationGracePeriodSeconds ?? DEFAULT_GRACE_SECONDS);
  // After a switch back to Agones, it may have hosted a match.
  const isUnused = isTestServer(server) && !server.metadata.annotations?.[LAST_ALLOCATED_ANNOTATION];
  return isUnused && usual > TEST_GRACE_SECONDS ? TEST_GRACE_SECONDS : undefined;
}

/** Undefined unless the server is in a first run that has a test. */
export const testRunMs = (server: GameServer): number | undefined => durationOf(server, TEST_RUN_ANNOTATION);

/** How long the game may take to load. Undefined unless a test server is trying a second start. */
export const restartTestMs = (server: GameServer): number | undefined =>
  isTestServer(server) ? durationOf(server, RESTART_TEST_ANNOTATION) : undefined;

export const needsRestartTest = ({ reuse }: GameServerSpec): boolean => (reuse?.maxMatches ?? 1) > 1;

export const hasTestPinged = ({ metadata }: GameServer): boolean =>
  metadata.annotations?.[TEST_PINGED_ANNOTATION] !== undefined;

function durationOf({ spec, metadata }: GameServer, annotation: string): number | undefined {
  const seconds = Number(metadata.annotations?.[annotation]);
  return launchesOnAllocation(spec) && seconds > 0 ? seconds * 1000 : undefined;
}

/** Such a server stays in RequestReady, where no allocator takes it. Agones' controller makes it an ordinary one. */
export const isTestServer = (server: GameServer): boolean =>
  server.metadata.annotations?.[TEST_SERVER_ANNOTATION] !== undefined && !isActive(server);
