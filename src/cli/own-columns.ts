/** Client-side columns, for what the CRDs' own columns leave out. */

import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { AUTOSCALING_GROUP, type FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { isJsonObject, type JsonValue } from "#api/meta/json.ts";
import { namesOf } from "#dashboard/match-names.ts";
import { imageOf } from "#dashboard/summaries.ts";
import type { AnyResource } from "#operations/resources.ts";
import { isBeingDrained } from "#rules/fleet/draining.ts";
import { failingRevisions } from "#rules/fleet/rollout.ts";
import type { Output } from "./output.ts";

interface OwnColumns<T> {
  /** Where they are inserted among the server's columns. */
  readonly position: number;
  /** How many of the server's columns they replace, if it has those. */
  readonly replaces?: number;
  /** Shown only with `-o wide`. */
  readonly isWide?: boolean;
  readonly cells: Readonly<Record<string, (object: T) => JsonValue | undefined>>;
}

const AUTOSCALER_COLUMNS: OwnColumns<FleetAutoscaler> = {
  position: 1,
  cells: {
    Fleet: ({ spec }) => spec.fleetName,
    Policy: ({ spec }) => spec.policy.type,
    Current: ({ status }) => status?.currentReplicas,
    Desired: ({ status }) => status?.desiredReplicas,
    Able: ({ status }) => status?.ableToScale,
    Limited: ({ status }) => status?.scalingLimited,
  },
};

const FLEET_COLUMNS: OwnColumns<Fleet> = {
  // After the name and Agones' six columns. It says more than the CRD's Rollout column.
  position: 7,
  replaces: 1,
  cells: {
    Rollout: (fleet) => {
      const phase = fleet.status?.rollout?.phase;
      if (isBeingDrained(fleet)) return "Deleting";
      const isHeld = fleet.spec.paused && phase === "Complete";
      const isFailing = failingRevisions(fleet).length > 0;
      return phase && `${phase}${isHeld ? ",Paused" : ""}${isFailing ? ",MatchesFailing" : ""}`;
    },
  },
};

/** From the list or the counter named players, or from player tracking. A counter may be too large for a number. */
export function playerCount({ status: { lists, counters, players } = {} }: GameServer): number | string | undefined {
  const counted = counters?.players ?? players ?? undefined;
  return lists?.players ? (lists.players.values?.length ?? 0) : counted && String(counted.count ?? 0);
}

const GAMESERVER_COLUMNS: OwnColumns<GameServer> = {
  position: Number.POSITIVE_INFINITY,
  isWide: true,
  cells: {
    Players: playerCount,
    Match: (server) => namesOf(server).matchId,
    Build: ({ spec }) => imageOf(spec),
  },
};

const COLUMNS = new Map<string, OwnColumns<never>>([
  [`${AUTOSCALING_GROUP}/FleetAutoscaler`, AUTOSCALER_COLUMNS],
  [`${FLEETS.group}/${FLEETS.kind}`, FLEET_COLUMNS],
  [`${GAMESERVERS.group}/${GAMESERVERS.kind}`, GAMESERVER_COLUMNS],
]);

export function ownColumns({ group, kind }: AnyResource, output: Output): OwnColumns<never> | undefined {
  const own = COLUMNS.get(`${group}/${kind}`);
  return own?.isWide && output !== "wide" ? undefined : own;
}

/** Inserts the resource's client-side columns, if it has any. The table's rows must include full objects. */
export function withOwnColumns(resource: AnyResource, output: Output, table: JsonValue): JsonValue {
  const own = ownColumns(resource, output);
  if (!own || !isJsonObject(table) || !Array.isArray(table.rows)) return table;
  const definitions = Array.isArray(table.columnDefinitions) ? table.columnDefinitions : [];
  const rows = table.rows.filter(isJsonObject).map((row) => {
    const cells = Array.isArray(row.cells) ? row.cells : [];
    const added = Object.values(own.cells).map((cell) => cell(row.object as never) ?? null);
    return { ...row, cells: cells.toSpliced(own.position, own.replaces ?? 0, ...added) };
  });
  const names = Object.keys(own.cells).map((name) => ({ name }));
  const columnDefinitions =
    definitions.length > 0 ? definitions.toSpliced(own.position, own.replaces ?? 0, ...names) : [];
  return { ...table, columnDefinitions, rows };
}
