/** Decides whether to start the game of a server with `spec.launch`, and how. */

import type { GameServer, GameServerPort } from "#api/agones/gameserver/gameserver.ts";
import { type Launch, placeholderOf, protocolsOf } from "#api/core/supervision.ts";
import { isBeforeReadyCall } from "#rules/endings/classify.ts";
import {
  defaultParameters,
  launchesOnAllocation,
  MATCH_VARIABLE,
  parametersOf,
  restartTestMs,
  TEST_RUN_VARIABLE,
  testGraceSeconds,
  testRunMs,
} from "#rules/gameserver/launch.ts";
import { matchLabelOf } from "#rules/match/names.ts";
import { readMatch } from "#rules/match/read.ts";

/** The number under which a test run is reported. Other runs count from 1. */
export const TEST_RUN = 0;

/** Returns the order that starts the game or its test run, or undefined if the server must wait for an allocation. */
export function decideLaunch(server: GameServer, run: number): Launch | undefined {
  if (!launchesOnAllocation(server.spec) || server.status?.state === "Allocated")
    return launchOf(server, run, parametersOf(server));
  if (!isBeforeReadyCall(server) || (testRunMs(server) ?? restartTestMs(server)) === undefined) return undefined;
  const launch = launchOf(server, TEST_RUN, defaultParameters(server.spec));
  const graceSeconds = testGraceSeconds(server);
  return graceSeconds === undefined ? launch : { ...launch, graceSeconds };
}

/** Builds a launch order from the server's spec and the parameters' `values`. */
function launchOf(server: GameServer, run: number, values: Readonly<Record<string, string>>): Launch {
  const { stopTarget, stopSignal, stopCommand, normalExitCodes } = server.spec.launch ?? {};
  const replacements = Object.fromEntries(Object.entries(values).map(([name, value]) => [placeholderOf(name), value]));
  replacements[placeholderOf(TEST_RUN_VARIABLE)] = run === TEST_RUN ? "true" : "";
  // Anyone who can update the server can change its record of IDs, so the value is made safe again.
  replacements[placeholderOf(MATCH_VARIABLE)] = matchLabelOf(readMatch(server).idLabels[0] ?? "");
  const port = readyPorts(server)[0]?.containerPort;
  return { run, replacements, port, stopTarget, stopSignal, stopCommand, normalExitCodes };
}

/** Returns the ports that `readyOnPort` names. A TCPUDP port has been split in two by the time that the Pod exists. */
function readyPorts({ spec }: GameServer): readonly GameServerPort[] {
  const wanted = spec.launch?.readyOnPort;
  if (wanted === undefined) return [];
  const named = (...names: string[]) => (spec.ports ?? []).filter(({ name = "" }) => names.includes(name));
  return named(wanted).length > 0 ? named(wanted) : named(`${wanted}-tcp`, `${wanted}-udp`);
}

/** True if the game listens on every protocol of its `readyOnPort`. `listening` has entries such as `UDP/7000`. */
export function isListening(server: GameServer, listening: readonly string[]): boolean {
  const needed = readyPorts(server).flatMap(({ protocol = "UDP", containerPort }) =>
    protocolsOf(protocol).map((each) => `${each}/${containerPort}`),
  );
  return needed.length > 0 && needed.every((each) => listening.includes(each));
}
