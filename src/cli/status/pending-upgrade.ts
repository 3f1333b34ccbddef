/** What `stadion status` says about a node agent that is waiting to be replaced. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { AgentIdentity } from "#local/agent.ts";
import type { Connection } from "#local/connection.ts";
import { type Blocker, findBlockers } from "#local/upgrade/blockers.ts";
import { type AgentChange, readPendingUpgrade } from "#local/upgrade/pending-upgrade.ts";
import { servedGames } from "#local/upgrade/served-games.ts";

export type UpgradeStatus = {
  readonly changed: AgentChange;
  readonly agentVersion: string;
  readonly waitingFor: readonly Blocker[];
};

const MAX_NAMED = 5;

const TITLES: Readonly<Record<Blocker["reason"], string>> = {
  InUse: "In use",
  Stopping: "Stopping",
  NotMovable: "Idle, but kept until you delete them",
};

export async function upgradeStatus(
  { client, dataDir }: Pick<Connection, "client" | "dataDir">,
  agent: AgentIdentity,
  servers: readonly GameServer[],
): Promise<UpgradeStatus | undefined> {
  const pending = await readPendingUpgrade(dataDir);
  if (pending?.pid !== agent.pid) return undefined;
  const waitingFor = await findBlockers(client, servers, await servedGames(dataDir));
  return { changed: pending.changed, agentVersion: pending.version, waitingFor };
}

export function describeUpgrade(
  { changed, agentVersion, waitingFor }: UpgradeStatus,
  pid: number,
  commandPrefix: string,
): string {
  const groups = [...Map.groupBy(waitingFor, ({ reason }) => reason)].map(([reason, servers]) => {
    const names = servers.slice(0, MAX_NAMED).map(({ namespace, name }) => `${namespace}/${name}`);
    if (servers.length > MAX_NAMED) names.push(`and ${servers.length - MAX_NAMED} more`);
    return `  ${TITLES[reason]}: ${names.join(", ")}`;
  });
  return [
    changed === "settings"
      ? "Upgrade pending: the node agent has its previous settings. Only --sdk-ports and --sdk-allowed-hosts wait for a new one."
      : `Upgrade pending: the node agent is still the previous ${changed} (${agentVersion}), and ignores newer manifest fields.`,
    "It is replaced as soon as no game server depends on its gRPC streams.",
    ...groups,
    `If matches keep starting, run "${commandPrefix} drain". Once this notice is gone, interrupt it and run "${commandPrefix} drain --undo".`,
    "A drained host takes no players, so first end any of these matches that would never finish, such as a world.",
    `To replace it now, which can end those matches, stop process ${pid}.`,
  ].join("\n");
}
