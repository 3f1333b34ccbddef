/** The embedded API server in memory, without controllers, behind its HTTPS listener. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { AllocationEngine } from "#allocation/engine.ts";
import { pipelineToEngine } from "#allocation/pipeline.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { CUSTOM_RESOURCE_DEFINITIONS } from "#api/core/resources.ts";
import { buildCustomResourceDefinitions, type CrdOptions } from "#api/definitions/crds.ts";
import { agonesAdmission } from "#extensions/admission.ts";
import { allocationGroup } from "#extensions/allocation-group.ts";
import { createClient } from "#kube/api-client.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import { createEventRecorder } from "#kube/runtime/event-recorder.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { createHttpServer } from "#local-kube/apiserver/http-server.ts";
import { createApiServer } from "#local-kube/apiserver/server.ts";
import { openObjectStore } from "#local-kube/store/object-store.ts";
import { MemoryStore } from "#local-kube/store/testing/memory-store.ts";
import { selfSignedCertificate } from "#net/tls/self-signed.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { kubeconfigText } from "./kubeconfig.ts";

export interface EmbeddedServer {
  readonly kubeconfig: string;
  stop(): Promise<void>;
}

const HOST = "127.0.0.1";

/** Serves Stadion's definitions, admission and allocation API, as a local cluster does. */
export async function startEmbedded(
  folder: string,
  version: string,
  options: CrdOptions = {},
): Promise<EmbeddedServer> {
  const { gates = featureGates() } = options;
  const user = { username: "system:stadion", groups: ["system:masters"] };
  const client = createClient(inProcessTransport((request) => server.handler(request), user));
  const gameServers = createInformer(client, GAMESERVERS, { clock, log });
  const weightedSets = createInformer(client, GAMESERVERSETS, { clock, log });
  const nodeCounts = new NodeCounts();
  gameServers.addHandler(nodeCounts);
  const recorder = createEventRecorder(client, { component: "GameServerAllocation-Allocator", clock, log });
  const engine = new AllocationEngine({
    client,
    gameServers,
    weightedSets,
    closedSets: weightedSets,
    nodeCounts,
    gates,
    recorder,
    clock,
  });
  const { allocate, runnables } = pipelineToEngine(engine, { client, gameServers, gates, clock, log });
  const objects = await openObjectStore(new MemoryStore(), { volatile: () => false, clock, log });
  const server = createApiServer({
    objects,
    admission: [agonesAdmission({ gates, version, client })],
    groups: [allocationGroup({ allocate, gates, clock })],
    clock,
    log,
    version,
  });
  const stop = new AbortController();
  const running = runGroups([[server], [gameServers, weightedSets, recorder, ...runnables]], stop.signal, log);
  await server.ready();
  for (const definition of buildCustomResourceDefinitions(options))
    await client.create(CUSTOM_RESOURCE_DEFINITIONS, definition);

  const token = randomBytes(24).toString("base64url");
  const tls = await selfSignedCertificate({ commonName: "stadion", names: ["localhost"], addresses: [HOST], clock });
  const listeners = createHttpServer(server.handler, { token, log, clock });
  const port = await listeners.listenTcp({ host: HOST, port: 0, tls });
  const kubeconfig = join(folder, "embedded-kubeconfig");
  writeFileSync(kubeconfig, kubeconfigText(`https://${HOST}:${port}`, token, tls.certificate), { mode: 0o600 });
  return {
    kubeconfig,
    stop: async () => {
      await listeners.close();
      stop.abort();
      await running;
      await objects.close();
    },
  };
}
