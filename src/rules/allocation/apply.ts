/** Applies an allocation to the selected server, as one update. */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import {
  type ActionOutcome,
  appendListValues,
  deleteListValues,
  updateCount,
  updateCounterCapacity,
  updateListCapacity,
} from "#api/agones/gameserver/counters-and-lists.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { keyRecordName } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { withReplacedMetadata } from "../gameserver/reset.ts";
import { allocationTimes } from "../gameserver/state-times.ts";
import { claimAnnotations, isAbandoned, withAbandoned } from "./claim.ts";
import { withRequestedHolds } from "./hold-seats.ts";
import { withLoadLimit } from "./load.ts";
import { hasStaleMatchId, matchIdIn, withHostedMatches, withoutMatchIds } from "./match-ids.ts";
import { withMatchMarks } from "./match-marks.ts";

/** Messages of the actions that failed. The allocation still succeeds. */
export interface ActionErrors {
  readonly counters: readonly string[];
  readonly lists: readonly string[];
}

type Action = (gameServer: GameServer) => ActionOutcome;

/**
 * Merges labels and annotations, stamps the time, makes the server Allocated and runs its counter and list actions:
 * per counter capacity, then count; per list capacity, then additions, then deletions. An action that holds seats deletes first.
 *
 * @param now milliseconds since the epoch
 */
export function applyAllocation(
  gameServer: GameServer,
  spec: GameServerAllocationSpec,
  now: number,
  gates: FeatureGates,
  maxListItems?: number,
): { readonly gameServer: GameServer; readonly errors: ActionErrors } {
  const base = hasStaleMatchId(gameServer) ? withoutMatchIds(gameServer) : gameServer;
  const { metadata, status } = withAbandoned(base, false);
  const { claimTimeoutSeconds, idempotencyKey } = spec;
  const keyRecord = claimTimeoutSeconds && idempotencyKey ? keyRecordName("server", idempotencyKey) : undefined;
  const labels = spec.metadata?.labels;
  const changed: GameServer = {
    ...gameServer,
    metadata: {
      ...metadata,
      ...(labels && { labels: { ...metadata.labels, ...labels } }),
      annotations: {
        ...claimAnnotations(base, claimTimeoutSeconds, now, keyRecord),
        ...spec.metadata?.annotations,
        // No match has begun on an abandoned server.
        ...allocationTimes(isAbandoned(gameServer) ? undefined : gameServer, now),
      },
    },
    status: { ...status, state: "Allocated" },
  };
  const marked = withMatchMarks(
    base,
    withReplacedMetadata(base, changed, spec),
    spec,
    matchIdIn(spec.metadata) !== undefined,
  );
  const taken = withLoadLimit(base, withHostedMatches(base, marked, spec), spec.loadSeconds);
  if (!gates.CountsAndLists) return { gameServer: taken, errors: { counters: [], lists: [] } };
  const counted = run(taken, counterActions(spec));
  const listed = run(counted.gameServer, listActions(spec, maxListItems));
  return {
    gameServer: withRequestedHolds(gameServer, listed.gameServer, spec),
    errors: { counters: counted.errors, lists: listed.errors },
  };
}

function counterActions({ counters }: GameServerAllocationSpec): Action[] {
  return Object.entries(counters ?? {}).flatMap(([name, { action, amount, capacity }]) => [
    ...(capacity != null ? [(server: GameServer) => updateCounterCapacity(server, name, capacity)] : []),
    ...(action != null && amount != null ? [(server: GameServer) => updateCount(server, name, action, amount)] : []),
  ]);
}

function listActions({ lists }: GameServerAllocationSpec, maxItems: number | undefined): Action[] {
  return Object.entries(lists ?? {}).flatMap(([name, { addValues, deleteValues, capacity, holdSeconds }]) => {
    const additions = [
      ...(capacity != null ? [(server: GameServer) => updateListCapacity(server, name, capacity, maxItems)] : []),
      ...(addValues?.length ? [(server: GameServer) => appendListValues(server, name, addValues)] : []),
    ];
    const deletions = deleteValues?.length
      ? [(server: GameServer) => deleteListValues(server, name, deleteValues)]
      : [];
    return holdSeconds ? [...deletions, ...additions] : [...additions, ...deletions];
  });
}

function run(start: GameServer, actions: readonly Action[]) {
  const errors: string[] = [];
  let gameServer = start;
  for (const action of actions) {
    const outcome = action(gameServer);
    gameServer = outcome.gameServer;
    if (outcome.error !== undefined) errors.push(outcome.error);
  }
  return { gameServer, errors };
}
