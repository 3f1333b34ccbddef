import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERSETS } from "#api/agones/resources.ts";
import { changedConditions } from "#api/meta/conditions.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { describeProblem, isFailedStart } from "#rules/fleet/start-messages.ts";
import type { PodEvidence } from "#rules/fleet/start-problems.ts";
import type { OwnWrites } from "../own-writes.ts";
import { decideConditions } from "./decide-conditions.ts";
import { withoutSurge } from "./decide-replacements.ts";
import { decideStatus } from "./decide-status.ts";
import type { GameServerSetOptions } from "./options.ts";
import type { SetMemory } from "./set-memory.ts";

/** Condition reasons that are also recorded as events. */
const WARNINGS: ReadonlySet<string> = new Set(["CreationRefused", "FailsAfterReady", "ServersStuck", "StartsFail"]);

interface Findings {
  readonly set: GameServerSet;
  readonly memory: SetMemory;
  readonly why: PodEvidence;
  readonly predecessors: readonly GameServer[];
}

/** Stores a set's status if it has changed, and records one event for each condition that starts reporting a problem. */
export async function writeStatus(
  { gates, clock, client, recorder, addressGaps }: GameServerSetOptions,
  own: OwnWrites<GameServerSet>,
  { set, memory, why, predecessors }: Findings,
): Promise<void> {
  const {
    failures,
    replacementFailures,
    failure = { cause: "see the GameServer events for the cause", afterReady: false },
  } = memory;
  const { servers, steady } = memory.roster.read();
  const { pauseMs, failedAttempts, rejection } = failures;
  const backOff = pauseMs === undefined ? undefined : { pauseMs, failedAttempts, ...failure };
  const replacementFailure =
    replacementFailures.rejection ?? (replacementFailures.pauseMs ? memory.replacementFailure : undefined);
  const health = decideConditions({
    set,
    servers,
    steadyCount: steady.count,
    rejection,
    backOff,
    replacementFailure,
    predecessors,
    nodesWithoutAddress: addressGaps.nodes,
    ...why,
    now: clock.now(),
  });
  const status = { ...decideStatus(set, withoutSurge(servers), gates, steady.totals), ...health };
  if (set.status && deepEqual(set.status, status)) return;
  own.wrote(await client.updateStatus(GAMESERVERSETS, { ...set, status }));
  const failedStart = health.startProblems?.find(isFailedStart);
  for (const { type, reason, message } of changedConditions(set.status?.conditions, health.conditions, WARNINGS))
    if (type === "BackingOff" && failedStart) recorder.event(set, "Warning", "BackOff", describeProblem(failedStart));
    else recorder.event(set, "Warning", reason, message);
}
