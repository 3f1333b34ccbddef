import { openProcessorServer } from "#allocation/processor/processor-server.ts";
import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { LeadershipLost } from "#kube/runtime/leader-election.ts";
import { untilDeposed, WriteFence } from "#kube/runtime/write-fence.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import type { Config } from "#runtime/config.ts";
import { createLogger } from "#runtime/logger.ts";
import { runGroups, whileOpen } from "#runtime/runnable.ts";
import { inProcessAllocator, processorElector, servingLifecycle } from "./wiring/allocation.ts";
import { openKubernetesSurface } from "./wiring/kubernetes-surface.ts";
import { runProgram } from "./wiring/program.ts";
import { PROCESSOR } from "./wiring/settings-allocation.ts";
import { logStartup } from "./wiring/startup-log.ts";

type Settings = Config<typeof PROCESSOR.options>;

async function main(config: Settings): Promise<void> {
  const gates = parseFeatureGates(config.featureGates);
  const log = createLogger({ source: "processor", level: config.logLevel });
  logStartup(log, "starting processor", config, gates);
  const fence = config.leaderElection ? new WriteFence(clock) : undefined;
  const surface = await openKubernetesSurface(config, { connections: config.numWorkers, fence, clock, log });
  const lifecycle = servingLifecycle(surface.health, "agones-processor", 0, clock);
  const election = fence ? [processorElector(surface.leases, config, { fence, clock, log })] : [];
  const { allocate, runnables } = inProcessAllocator(config, { surface, gates, isProcessor: true, clock, log });
  const server = await openProcessorServer({
    allocate,
    gates,
    host: config.listenAddress,
    port: config.grpcPort,
    pullIntervalMs: config.pullInterval,
    clock,
    log,
  });
  // Standbys are ready too, so that clients already resolve their addresses at a failover.
  const ready = lifecycle.serving(() =>
    log.info({ grpcPort: server.port, httpPort: surface.port() }, "processor is ready"),
  );
  const leading = whileOpen("processor", async () => {
    server.lead();
    return server;
  });
  try {
    const groups = [surface.runnables, runnables, [ready], election, [leading]];
    await untilDeposed(fence, runGroups(groups, lifecycle.stopping, log));
  } finally {
    await surface.close();
  }
}

// A replica that loses the lease exits cleanly and restarts as a standby.
runProgram(PROCESSOR, main, (error) => {
  if (error instanceof LeadershipLost) process.exitCode = 0;
});
