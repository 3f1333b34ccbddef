/** Serves the admission webhooks and the allocation API over HTTPS. Any number of replicas can run. */

import { ExpiryReporter } from "#allocation/report/expiry-reporter.ts";
import { loadTracer } from "#allocation/report/load-tracer.ts";
import { mistakeMetric } from "#allocation/serve/request-options.ts";
import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { agonesAdmission } from "#extensions/admission.ts";
import { allocationGroup } from "#extensions/allocation-group.ts";
import { createExtensionsHandler } from "#extensions/extensions-handler.ts";
import { createFrontProxy } from "#extensions/front-proxy.ts";
import { createExtensionsServer } from "#extensions/https-server.ts";
import { followWaitLimit } from "#extensions/wait-limit.ts";
import { retryApiCall } from "#kube/api-failure.ts";
import { loadCertificate } from "#net/tls/tls-reload.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import type { Config } from "#runtime/config.ts";
import { createLogger } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { configuredAllocator, servingLifecycle } from "./wiring/allocation.ts";
import { cloudProduct } from "./wiring/cloud-product.ts";
import { openKubernetesSurface } from "./wiring/kubernetes-surface.ts";
import { runProgram } from "./wiring/program.ts";
import { EXTENSIONS } from "./wiring/settings-kubernetes.ts";
import { logStartup } from "./wiring/startup-log.ts";
import { version } from "./wiring/version.ts";

async function main(config: Config<typeof EXTENSIONS.options>): Promise<void> {
  const gates = parseFeatureGates(config.featureGates);
  const log = createLogger({ source: "extensions", level: config.logLevel });
  logStartup(log, "starting extensions operator...", config, gates);
  const surface = await openKubernetesSurface(config, { connections: config.numWorkers, clock, log });
  const { client, health } = surface;
  const lifecycle = servingLifecycle(health, "agones-extensions", config.readinessShutdownDuration, clock);

  const startup = { clock, log, signal: lifecycle.draining };
  const product = await retryApiCall(() => cloudProduct(config.cloudProduct, { client, log }), startup);
  const certificate = await loadCertificate({ certFile: config.certFile, keyFile: config.keyFile }, { clock, log });
  const waitLimit = followWaitLimit(config, { transport: surface.unmeasured, clock, log });
  const settings = { ...config, maxWaitingAllocations: waitLimit.current };
  const tracer = await loadTracer("stadion-extensions", log);
  const { allocate, matches, runnables } = configuredAllocator(settings, { surface, gates, tracer, clock, log });
  const countMistakes = surface.metrics && mistakeMetric(surface.metrics.registry);
  const registry = surface.metrics?.registry;
  const expiry = new ExpiryReporter({ server: "webhooks", tls: { certificate } }, { client, registry, clock, log });
  const frontProxy = createFrontProxy({ client, clock, log });
  const server = createExtensionsServer({
    handler: createExtensionsHandler({
      admission: [
        agonesAdmission({
          gates,
          version,
          product,
          client,
          clock,
          nodeSdkServer: config.nodeSdkHost !== "",
          runnerNeedsCommand: true,
          clearManagedFields: config.clearManagedFields,
        }),
      ],
      groups: [allocationGroup({ allocate, matches, gates, stopping: lifecycle.stopping, countMistakes, clock })],
      log,
    }),
    certificate,
    frontProxy,
    host: config.listenAddress,
    port: config.webhookPort,
    draining: lifecycle.draining,
    clock,
    log,
  });
  const serving = lifecycle.serving(() =>
    log.info({ webhookPort: server.port, httpPort: surface.port() }, "extensions server is listening"),
  );
  try {
    await runGroups(
      [surface.runnables, [certificate], [...runnables, frontProxy, waitLimit], [server, expiry], [serving]],
      lifecycle.stopping,
      log,
    );
  } finally {
    await surface.close();
  }
}

runProgram(EXTENSIONS, main);
