/** The real API server with an in-memory store, Stadion's kinds and admission, and a fake clock. */

import { type FeatureGates, featureGates } from "#api/agones/feature-gates.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import type { ApiGroup } from "#api/meta/admission.ts";
import type { ApiHandler } from "#api/meta/exchange.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { agonesAdmission } from "#extensions/admission.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { createApiServer } from "#local-kube/apiserver/server.ts";
import { type ObjectStore, openObjectStore } from "#local-kube/store/object-store.ts";
import type { Store } from "#local-kube/store/store.ts";
import { MemoryStore } from "#local-kube/store/testing/memory-store.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";

export const gates = featureGates();
const definitions = buildCustomResourceDefinitions() as unknown as readonly JsonObject[];
const user = { username: "admin", groups: ["system:masters"] };

export interface EmbeddedTestApi {
  readonly objects: ObjectStore;
  readonly client: Client;
  readonly handler: ApiHandler;
  close(): Promise<void>;
}

export async function openTestApi(options: {
  readonly clock: Clock;
  readonly random: () => number;
  readonly groups?: readonly ApiGroup[];
  readonly gates?: FeatureGates;
  readonly store?: Store;
  /** Keeps new UIDs apart from those in `store`, or in another cluster. */
  readonly uidPrefix?: string;
}): Promise<EmbeddedTestApi> {
  const { clock, random, groups = [] } = options;
  const admission = agonesAdmission({
    gates: options.gates ?? gates,
    version: "0.0.0",
    client: { list: (type, scope) => client.list(type, scope) },
  });
  const objects = await openObjectStore(options.store ?? new MemoryStore(), {
    volatile: (collection) => collection === "/events" || collection === "coordination.k8s.io/leases",
    freeze: true,
    clock,
    log: silentLogger,
  });
  let uids = 0;
  const server = createApiServer({
    objects,
    admission: [admission],
    groups,
    definitions,
    random,
    uid: () => `${options.uidPrefix ?? "uid"}-${++uids}`,
    clock,
    log: silentLogger,
    version: "0.0.0",
  });
  const stop = new AbortController();
  const running = server.run(stop.signal);
  await server.ready();
  const client: Client = createClient(inProcessTransport(server.handler, user));
  return {
    objects,
    client,
    handler: server.handler,
    close: async () => {
      stop.abort();
      await running;
      await objects.close();
    },
  };
}
