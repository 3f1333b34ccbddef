/** Runs the controllers in a Kubernetes cluster. With leader election, any number of replicas can run. */
import { randomUUID } from "node:crypto";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { retryApiCall } from "#kube/api-failure.ts";
import { createLeaderElector, LeadershipLost } from "#kube/runtime/leader-election.ts";
import { untilDeposed, WriteFence } from "#kube/runtime/write-fence.ts";
import { awaitDefinitions } from "#manager/await-definitions.ts";
import { wireControllers } from "#manager/controllers.ts";
import { watchWorkers } from "#manager/liveness.ts";
import { serviceAddress } from "#manager/service-address.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import type { Config } from "#runtime/config.ts";
import { createLogger } from "#runtime/logger.ts";
import { aborted, type Runnable, runGroups } from "#runtime/runnable.ts";
import { cloudProduct } from "./wiring/cloud-product.ts";
import { CONTROLLER_LEASE, controllerOptions } from "./wiring/controller.ts";
import { openKubernetesSurface } from "./wiring/kubernetes-surface.ts";
import { runProgram } from "./wiring/program.ts";
import { CONTROLLER } from "./wiring/settings-kubernetes.ts";
import { logStartup } from "./wiring/startup-log.ts";

const DEFINITIONS = [GAMESERVERS, GAMESERVERSETS, FLEETS, FLEETAUTOSCALERS].map(
  ({ plural, group }) => `${plural}.${group}`,
);

async function main(config: Config<typeof CONTROLLER.options>): Promise<void> {
  const options = controllerOptions(config);
  const { gates, taints } = options;
  const log = createLogger({ source: "controller", level: config.logLevel });
  logStartup(log, "starting gameServer operator...", config, gates);
  const stop = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => stop.abort());

  const fence = config.leaderElection ? new WriteFence(clock) : undefined;
  const surface = await openKubernetesSurface(config, { connections: config.numWorkers, fence, clock, log });
  const { client, leases, health, metrics } = surface;
  const counted = metrics && {
    ...metrics,
    creations: (await import("#controllers/metrics/creation-metrics.ts")).creationMetrics(metrics.registry),
  };
  const startup = { clock, log, signal: stop.signal };
  const product = await retryApiCall(() => cloudProduct(config.cloudProduct, { client, log }), startup);
  const nodeSdk = config.nodeSdkHost ? serviceAddress(config.nodeSdkHost, { clock, log }) : undefined;
  const wired = wireControllers({
    ...options,
    client,
    pod: { ...options.pod, product, nodeSdkHost: nodeSdk?.current },
    ...(counted && { metrics: counted }),
    clock,
    log,
  });
  const observers: Runnable[] = [];
  if (metrics) {
    const { stateMetrics } = await import("#controllers/metrics/state-metrics.ts");
    const { informers, autoscalers, demands, endings } = wired;
    const sources = { ...informers, autoscalers, demands, endings, taints, gates, clock };
    observers.push(stateMetrics(metrics.registry, sources));
  }
  watchWorkers(health, wired.controllers);

  const leading: Runnable[] = fence
    ? [
        createLeaderElector(leases, {
          namespace: config.podNamespace,
          name: CONTROLLER_LEASE,
          identity: randomUUID(),
          fence,
          clock,
          log,
        }),
      ]
    : [];
  const definitions: Runnable = {
    name: "definitions",
    ready: () => retryApiCall(() => awaitDefinitions(client, DEFINITIONS, startup), startup),
    run: aborted,
  };
  const serving: Runnable = {
    name: "controllers",
    ready: async () => log.info({ httpPort: surface.port() }, "controllers started"),
    run: aborted,
  };
  try {
    const { groups } = wired;
    const running = runGroups(
      [surface.runnables, nodeSdk ? [nodeSdk] : [], leading, [definitions], ...groups, [...observers, serving]],
      stop.signal,
      log,
    );
    await untilDeposed(fence, running);
  } finally {
    await surface.close();
  }
}

/** A replica that loses the lease exits cleanly and is restarted by Kubernetes. */
function failed(error: unknown): void {
  if (error instanceof LeadershipLost) process.exitCode = 0;
}

runProgram(CONTROLLER, main, failed);
