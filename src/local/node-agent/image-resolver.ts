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
import type { ImageCommand, ImageResolver } from "#cluster/node/image-resolver.ts";
import type { Client } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { shellWord } from "#operations/hints.ts";
import { snapshotFolder } from "#operations/snapshots/store.ts";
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
  const resolve = (image: string): ImageCommand | undefined => {
    const mapped = mappedCommand(map, image);
    if (!mapped) return isBuiltInImage(image) ? builtIn : undefined;
    const args = image.startsWith(RUN_IMAGE_PREFIX) && wrapperArguments(mapped);
    const command = args ? [...[process.execPath, wrapper].map(escapeDollars), ...args] : mapped.command;
    return { ...mapped, command, ...(mapped.snapshot && { snapshotFolder: snapshotFolder(dataDir, mapped.snapshot) }) };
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
