import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import type { Config } from "#runtime/config.ts";
import { createLogger } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { servingLifecycle } from "./wiring/allocation.ts";
import { openKubernetesSurface } from "./wiring/kubernetes-surface.ts";
import { wireProcessor } from "./wiring/processor.ts";
import { runProgram } from "./wiring/program.ts";
import { PROCESSOR } from "./wiring/settings-allocation.ts";
import { logStartup } from "./wiring/startup-log.ts";

type Settings = Config<typeof PROCESSOR.options>;

async function main(config: Settings): Promise<void> {
  const gates = parseFeatureGates(config.featureGates);
  const log = createLogger({ source: "processor", level: config.logLevel });
  logStartup(log, "starting processor", config, gates);
  const surface = await openKubernetesSurface(config, { connections: config.numWorkers, clock, log });
  const lifecycle = servingLifecycle(surface.health, "agones-processor", 0, clock);
  const { port, groups } = await wireProcessor(config, { surface, gates, clock, log });
  // Standbys are ready too, so that clients already resolve their addresses at a failover.
  const ready = lifecycle.serving(() => log.info({ grpcPort: port, httpPort: surface.port() }, "processor is ready"));
  try {
    await runGroups([surface.runnables, ...groups, [ready]], lifecycle.stopping, log);
  } finally {
    await surface.close();
  }
}

runProgram(PROCESSOR, main);
