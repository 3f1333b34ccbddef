/** Warnings for a game whose players share one server. */
import { FLEET_LABEL, GAMESERVERSET_LABEL, WORLD_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import type { Reader } from "#kube/client.ts";
import type { Applied } from "#operations/apply.ts";
import { observedFleet } from "#operations/rollout.ts";
import { buildDigestOf, recordedBuildOf } from "#rules/fleet/restarts.ts";
import { type Revision, rolloutState, SERVER_IN_USE } from "#rules/fleet/rollout.ts";
import { systemClock } from "#runtime/clock.ts";
import type { Session } from "./session.ts";

const runsOneGame = ({ spec }: Fleet): boolean => spec.replicas === 1 && spec.strategy?.type === "Recreate";

/** Players can reach a Static port without an allocation. */
export function idleWorldWarnings(applied: Applied, commandPrefix: string): string[] {
  if (!applied.replacesServers) return [];
  const [before, next] = [applied.before, applied.object] as unknown as [Fleet, Fleet];
  const { name, namespace = "" } = before.metadata;
  const isReachable = before.spec.template.spec.ports?.some(({ portPolicy }) => portPolicy === "Static");
  if (!runsOneGame(next) || next.spec.paused || !isReachable || !before.status?.readyReplicas) return [];
  return [
    `the server of fleet ${name} is Ready and not Allocated, so this release stops it at once, even if players are connected, unless --players-command counts them. To protect a world, allocate it after every start, also after a crash: ${commandPrefix} allocate ${name}${namespaceFlag(namespace)} --world NAME`,
  ];
}

/** Says so if the release that has just begun waits for the fleet's only server. It asks the controller, which decides that. */
export async function noteWait({ terminal, interrupted }: Session, client: Reader, fleet: Fleet): Promise<void> {
  const { spec, status, metadata } = fleet;
  if (spec.replicas !== 1 || !status?.rollout || !status.replicas) return;
  // The release has succeeded, whether or not the fleet can be read again.
  const { reason, message } = rolloutState(
    await observedFleet(client, fleet, systemClock, interrupted).catch(() => fleet),
  );
  if (reason === SERVER_IN_USE) terminal.err(`Note: in fleet ${metadata.name}, ${message}.`);
}

/** The advice for a release that has failed in a fleet that keeps one save. */
export const retryAdvice = ({ metadata: { name, namespace = "" } }: Fleet, commandPrefix: string): string =>
  `the new build is not tried again, because two games would write one save. Release a fix, or retry with: ${commandPrefix} rollout restart ${name}${namespaceFlag(namespace)}`;

/** The warning for an undo of the fleet `before` to `target`. Undefined if the servers cannot be read, because the undo has succeeded. */
export async function undoneWorldWarning(
  client: Reader,
  before: Fleet,
  target: Revision,
  commandPrefix: string,
): Promise<string | undefined> {
  const { name, namespace = "" } = before.metadata;
  const { gameServerSet, earlierRevisions = [] } = before.status?.rollout ?? {};
  if (!gameServerSet) return undefined;
  const build = buildDigestOf(before.spec.template);
  const restarts =
    build === buildDigestOf(target.template) ? [] : earlierRevisions.filter((each) => recordedBuildOf(each) === build);
  const sets = [gameServerSet, ...restarts.flatMap((each) => each.gameServerSet ?? [])];
  const labelSelector = `${FLEET_LABEL}=${name},${GAMESERVERSET_LABEL} in (${sets})${runsOneGame(before) ? "" : `,${WORLD_LABEL}`}`;
  const listed = await client.list(GAMESERVERS, { namespace, labelSelector }).catch(() => undefined);
  const [first, ...more] = (listed?.items ?? []).filter(
    (server) => server.status?.state === "Allocated" && !isBeingDeleted(server),
  );
  if (!first) return undefined;
  const others = more.length > 0 ? ` The same goes for ${more.length} more.` : "";
  return `server ${first.metadata.name} keeps running the undone build, and players who join it get that build.${others} To end it now, which lets its game save, run: ${commandPrefix} delete gameserver ${first.metadata.name}${namespaceFlag(namespace)}`;
}
