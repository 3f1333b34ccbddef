/** The memory and CPU that games use, from `metrics.k8s.io`. */
import { GAMESERVER_LABEL } from "#api/agones/constants.ts";
import { gameContainer } from "#api/agones/gameserver/containers.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { memoryLimitOf, numberOf, POD_METRICS } from "#api/core/usage.ts";
import { objectKey } from "#api/meta/object.ts";
import type { Reader } from "#kube/client.ts";

/** Of the game's container. A figure is absent if nobody knows it. */
export interface ServerUsage {
  readonly cpuCores: number | undefined;
  readonly memoryBytes: number | undefined;
  readonly memoryLimitBytes: number | undefined;
}

export type UsageOf = (server: GameServer) => ServerUsage;

/** Without a namespace, it covers all. Rejects if the cluster does not serve the API, or the user may not list it. */
export async function readUsage(client: Reader, namespace: string | undefined, signal?: AbortSignal): Promise<UsageOf> {
  const { items } = await client.list(POD_METRICS, { namespace, labelSelector: GAMESERVER_LABEL, signal });
  const byPod = new Map(items.map((each) => [objectKey(each), each]));
  return (server) => {
    const { usage } = byPod.get(objectKey(server))?.containers.find(({ name }) => name === server.spec.container) ?? {};
    return {
      cpuCores: numberOf(usage?.cpu),
      memoryBytes: numberOf(usage?.memory),
      memoryLimitBytes: memoryLimitOf(gameContainer(server.spec)),
    };
  };
}

/** Rows with a larger figure come first, and those without one last. */
export const weightOf = (usage: Partial<ServerUsage> | undefined, by: string): number =>
  (by === "memory" ? usage?.memoryBytes : by === "cpu" ? usage?.cpuCores : undefined) ?? -1;
