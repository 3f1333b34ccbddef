import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isGameServerPod } from "#api/agones/gameserver/predicates.ts";
import type { Pod } from "#api/core/pod.ts";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import { escapeDollars } from "#api/core/variables.ts";
import {
  IMAGE_MAP_NAME,
  IMAGE_MAP_NAMESPACE,
  type ImageMap,
  isBuiltInImage,
  mappedCommand,
  RUN_IMAGE_PREFIX,
  readImageMap,
  wrapperArguments,
} from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import type { ImageCommand, ImageResolver } from "#local-kube/node/image-resolver.ts";
import { shellWord } from "#operations/hints.ts";
import { snapshotFolder } from "#operations/snapshots/store.ts";
import { fleetKeyOf } from "#operations/used-images.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";

/**
 * Resolves an image to a command: by exact name in the cluster's image map, then by name without tag, then as the bundled simple
 * game server.
 */
export function clusterImages(options: {
  client: Client;
  dataDir: string;
  /** Entry file of the simple game server that comes with Stadion. */
  simpleGameServer: string;
  /** Entry file of the wrapper. */
  wrapper: string;
  /** If set, the simple game server listens on all interfaces instead of loopback. */
  nodeAddress: string | undefined;
  /** Tells which fleet a Pod belongs to. */
  serverOf?: (pod: Pod) => Promise<GameServer | undefined>;
  clock: Clock;
  log: Logger;
}): ImageResolver & { readonly runnable: Required<Runnable> } {
  const { client, dataDir, simpleGameServer, wrapper, nodeAddress, clock, log } = options;
  const listeners = new Set<() => void>();
  let map: ImageMap = {};
  const informer = createInformer(client, CONFIG_MAPS, {
    namespace: IMAGE_MAP_NAMESPACE,
    fieldSelector: `metadata.name=${IMAGE_MAP_NAME}`,
    clock,
    log,
  });
  const see = (next: ImageMap): void => {
    map = next;
    for (const listener of listeners) listener();
  };
  informer.addHandler({
    add: (configMap) => see(readImageMap(configMap)),
    update: (configMap) => see(readImageMap(configMap)),
    delete: () => see({}),
  });
  const builtIn: ImageCommand = {
    command: [process.execPath, simpleGameServer],
    ...(nodeAddress && { env: { LISTEN_ADDRESS: nodeAddress.includes(":") ? "::" : "0.0.0.0" } }),
  };
  const fleetOf = async (pod: Pod): Promise<string | undefined> => {
    const server = await options.serverOf?.(pod);
    // The image's own mapping may be that of another fleet.
    if (!server && isGameServerPod(pod)) throw new Error("the Pod's game server was not found");
    return server && fleetKeyOf(server);
  };
  const resolve = async (image: string, pod?: Pod): Promise<ImageCommand | undefined> => {
    const fleet = pod && map[image]?.fleets ? await fleetOf(pod) : undefined;
    const mapped = mappedCommand(map, image, fleet);
    if (!mapped) return isBuiltInImage(image) ? builtIn : undefined;
    const args = image.startsWith(RUN_IMAGE_PREFIX) && wrapperArguments(mapped);
    const command = args ? [...[process.execPath, wrapper].map(escapeDollars), ...args] : mapped.command;
    const snapshot = mapped.snapshot && { snapshotFolder: snapshotFolder(dataDir, mapped.snapshot) };
    return { ...mapped, command, ...(args && { isWrapper: true }), ...snapshot };
  };

  return {
    runnable: informer,
    resolve,
    // An event can be read from any folder.
    commandPrefix: `npx stadion --data-dir ${shellWord(dataDir)}`,
    onChange: (changed) => {
      listeners.add(changed);
      return () => listeners.delete(changed);
    },
  };
}
