/** The allocator service of a Kubernetes cluster: gRPC and REST for matchmakers, with mutual TLS or tokens. */
import { ExpiryReporter } from "#allocation/report/expiry-reporter.ts";
import { loadTracer } from "#allocation/report/load-tracer.ts";
import { AccessReport } from "#allocation/serve/access-report.ts";
import { type AllocatorService, openAllocatorService } from "#allocation/serve/allocator-service.ts";
import { grpcMetrics } from "#allocation/serve/grpc-metrics.ts";
import { mistakeMetric } from "#allocation/serve/request-options.ts";
import { TokenStore } from "#allocation/serve/token-store.ts";
import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { loadClientAuthorities } from "#net/tls/client-authorities.ts";
import { loadCertificate } from "#net/tls/tls-reload.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { type Config, ConfigError } from "#runtime/config.ts";
import { createLogger } from "#runtime/logger.ts";
import { runGroups, whileOpen } from "#runtime/runnable.ts";
import { configuredAllocator, servingLifecycle } from "./wiring/allocation.ts";
import { openKubernetesSurface } from "./wiring/kubernetes-surface.ts";
import { runProgram } from "./wiring/program.ts";
import { ALLOCATOR } from "./wiring/settings-allocation.ts";
import { logStartup } from "./wiring/startup-log.ts";

async function main(config: Config<typeof ALLOCATOR.options>): Promise<void> {
  const gates = parseFeatureGates(config.featureGates);
  const [httpPort, grpcPort] = [config.httpPort, config.grpcPort].map((port) => (port < 0 ? undefined : port));
  if (httpPort === undefined && grpcPort === undefined)
    throw new ConfigError(["--http-port, --grpc-port or both must be set"]);
  const log = createLogger({ source: "allocator", level: config.logLevel });
  logStartup(log, "starting allocator", config, gates);
  const surface = await openKubernetesSurface(
    { ...config, httpPort: config.healthHttpPort },
    { connections: config.numWorkers, clock, log },
  );
  const { health, leases: unthrottled, metrics } = surface;
  const lifecycle = servingLifecycle(health, "allocator-agones-client", config.readinessShutdownDuration, clock);
  // A replica that is cut off from the API server leaves the Service.
  health.addReadiness("kubernetes", async () => {
    await unthrottled.raw("GET", "/version").catch((error: Error) => {
      throw new Error(`failed to reach Kubernetes: ${error.message}`);
    });
  });

  const certificate = config.disableTls ? undefined : await loadCertificate(config, { clock, log });
  const clientAuthorities =
    certificate && !config.disableMtls ? await loadClientAuthorities(config.clientCaDir, { clock, log }) : undefined;
  const store = config.allocatorTokens ? new TokenStore(surface.client, { clock, log }) : undefined;
  const reloaders = [certificate, clientAuthorities, store].filter((each) => each !== undefined);
  const tracer = await loadTracer("stadion-allocator", log);
  const pipeline = configuredAllocator(config, { surface, gates, tracer, clock, log });
  const { allocate, matches, onOverload, onRejected, checkApi, runnables } = pipeline;
  const tls = certificate && { certificate, clientAuthorities };
  const reporting = { client: surface.client, registry: metrics?.registry, clock, log };
  const report = new AccessReport({ ...reporting, onRejected });
  const expiry = new ExpiryReporter({ server: "allocator", tls, tokens: store, callers: report }, reporting);
  let service: AllocatorService;
  const listeners = whileOpen("allocator service", async () => {
    service = await openAllocatorService({
      allocate,
      matches,
      clientPermissions: config.clientPermissions,
      onOverload,
      checkApi,
      gates,
      host: config.listenAddress,
      httpPort,
      grpcPort,
      tls,
      tokens: store && { store, behindTlsProxy: config.behindTlsProxy },
      report,
      unallocatedStatus: config.httpUnallocatedStatusCode,
      draining: lifecycle.draining,
      countMistakes: metrics && mistakeMetric(metrics.registry),
      metrics: metrics && grpcMetrics(metrics.registry),
      clock,
      log,
    });
    return service;
  });
  const serving = lifecycle.serving(() =>
    log.info(
      { httpPort: service.httpPort, grpcPort: service.grpcPort, healthPort: surface.port() },
      "allocator is serving",
    ),
  );
  try {
    await runGroups([surface.runnables, reloaders, runnables, [listeners, expiry], [serving]], lifecycle.stopping, log);
  } finally {
    await surface.close();
  }
}

runProgram(ALLOCATOR, main);
