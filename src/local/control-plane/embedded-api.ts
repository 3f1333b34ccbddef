import { join } from "node:path";
import type { CustomResourceDefinition } from "#api/core/custom-resource-definition.ts";
import type { AdmissionPlugin, ApiGroup } from "#api/meta/admission.ts";
import type { ApiHandler } from "#api/meta/exchange.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { createApiServer } from "#local-kube/apiserver/server.ts";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { openReconnectingLog } from "#local-kube/node/logs/reconnecting-log.ts";
import { openObjectStore } from "#local-kube/store/object-store.ts";
import { openSqliteStore } from "#local-kube/store/sqlite-store.ts";
import type { Store } from "#local-kube/store/store.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import type { ApiListeners } from "./api-listeners.ts";

export interface EmbeddedApiOptions {
  readonly dataDir: string;
  /** If it rejects, so does `openEmbeddedApi`. */
  readonly store: Promise<Store>;
  /** Closed with the API, and when its store cannot be opened. */
  readonly listeners: ApiListeners;
  readonly admission: readonly AdmissionPlugin[];
  readonly groups: readonly ApiGroup[];
  /** CustomResourceDefinitions of this version, which are known to be valid. */
  readonly definitions: readonly CustomResourceDefinition[];
  readonly version: string;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface EmbeddedApi {
  readonly handler: ApiHandler;
  readonly server: Runnable;
  /** Why the store's last write failed, if it did. */
  storeProblem(): string | undefined;
  /** Closes the listeners, then flushes pending writes. */
  close(): Promise<void>;
}

/** Events and Leases are acknowledged before they are on disk, so a crash may lose their last second. */
const volatile = new Set(["/events", "coordination.k8s.io/leases"]);

/** More than the store commits. Versions keep within 15 digits for 3,000 years. */
const REVISIONS_PER_MS = 10;

/**
 * Opens the store of a data folder, in a thread of its own. Rejects with `StoreError`.
 *
 * Revisions start from the time, and so above those of any store that this one has replaced. A watch that resumes from such a store
 * is then too old, and cannot be mistaken for one of this store.
 */
export const openStore = (dataDir: string, options: { readonly clock: Clock; readonly log: Logger }): Promise<Store> =>
  openSqliteStore(join(dataDir, "store"), {
    ...options,
    minRevision: Math.floor(options.clock.now()) * REVISIONS_PER_MS,
  });

/** Puts the API server of a data folder on its store. Its listeners serve once it is ready. Rejects with `StoreError`. */
export async function openEmbeddedApi(options: EmbeddedApiOptions): Promise<EmbeddedApi> {
  const { dataDir, listeners, clock, log } = options;
  const store = await options.store.catch(async (error: unknown) => {
    await listeners.close();
    throw error;
  });
  const objects = await openObjectStore(store, { volatile: (collection) => volatile.has(collection), clock, log });
  const agent = createAgentClient(join(dataDir, "agent.sock"));
  const server = createApiServer({
    ...options,
    definitions: options.definitions as unknown as readonly JsonObject[],
    objects,
    probeStore: () => store.probe?.(),
    podLogs: { open: ({ signal, ...query }) => openReconnectingLog(agent, query, { clock, signal }) },
    openPodStream: agent.openStream,
  });
  return {
    handler: server.handler,
    storeProblem: () => store.problem,
    server: {
      ...server,
      ready: async () => {
        await server.ready();
        listeners.serve(server.handler);
      },
    },
    close: async () => {
      await listeners.close();
      await objects.close();
    },
  };
}
