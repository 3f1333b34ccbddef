/** Describes a fleet that has no server because its release hangs. The text quotes no game, so a notice may copy it. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { isControlledBy } from "#api/meta/object.ts";
import { counted, namespaceFlag } from "#api/meta/wording.ts";
import { startProblemWith } from "#rules/fleet/diagnose.ts";
import { hasReplacedFiles } from "#rules/fleet/restarts.ts";
import { canUndo, firstStartMs } from "#rules/fleet/rollout.ts";
import { runStart } from "#rules/gameserver/reuse.ts";

interface FleetEvidence {
  /** The fleet's own sets and servers. */
  readonly sets: readonly GameServerSet[];
  readonly servers: readonly GameServer[];
  /** The fleet's servers run whatever is in a folder when they start. */
  readonly runsInPlace: boolean;
  readonly commandPrefix: string;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** Undefined unless a server of a new revision has been starting for two minutes, and no other revision is starting one. */
export function describeEmptyFleet(fleet: Fleet, evidence: FleetEvidence): string | undefined {
  const { sets, runsInPlace, commandPrefix, now } = evidence;
  const { name, namespace } = fleet.metadata;
  const rollout = fleet.status?.rollout ?? {};
  const { revision = 1, stableRevision, gameServerSet, fromZero } = rollout;
  const current = sets.find(({ metadata }) => metadata.name === gameServerSet);
  if (!current || revision === 1 || revision === stableRevision || !startProblemWith(current, "ServersStuck"))
    return undefined;
  const servers = evidence.servers.filter((server) => !isBeingDeleted(server));
  if (servers.length === 0 || servers.some((server) => isActive(server) || !isControlledBy(server, current)))
    return undefined;

  const startedAt = Math.min(...servers.map((server) => runStart(server) ?? now));
  const state = `The fleet has no server, because revision ${revision} is still starting.`;
  const isOverwritten = hasReplacedFiles(fleet, rollout);
  const undo = `${commandPrefix} rollout undo ${name}${namespaceFlag(namespace)}`;
  const remedy =
    isOverwritten || !canUndo(fleet, gameServerSet) ? "Release a build that starts." : `To undo now, run: ${undo}`;
  if (isOverwritten) return `${state} The old build ran in place, so it cannot return. ${remedy}`;
  if (stableRevision === undefined) return `${state} No earlier revision returns by itself. ${remedy}`;
  const minutes = fromZero ? Math.ceil((startedAt + firstStartMs(fleet) - now) / 60_000) : 0;
  const when = minutes > 0 ? `in about ${counted(minutes, "minute")}` : "now";
  const returns = runsInPlace ? `starts again ${when}, from the files that are then in its folder` : `returns ${when}`;
  return `${state} Unless that becomes Ready, revision ${stableRevision} ${returns}. ${remedy}`;
}
