/** HTTP and UDP endpoints that game clients use to measure their latency to a cluster. */
import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { HttpPingServer } from "#ping/http-response.ts";
import { UdpEcho } from "#ping/udp-echo.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { type Config, ConfigError } from "#runtime/config.ts";
import { createHealthChecks } from "#runtime/health.ts";
import { createLogger } from "#runtime/logger.ts";
import { aborted, type Runnable, runGroups } from "#runtime/runnable.ts";
import { runProgram } from "./wiring/program.ts";
import { PING } from "./wiring/settings-kubernetes.ts";
import { logStartup } from "./wiring/startup-log.ts";

async function main(config: Config<typeof PING.options>): Promise<void> {
  const { listenAddress: host, httpPort, udpPort, httpResponse, udpRateLimit, featureGates, logLevel } = config;
  if (udpRateLimit < 0) throw new ConfigError(["UDP Rate limit must be greater that or equal to zero"]);
  const gates = parseFeatureGates(featureGates);
  const log = createLogger({ source: "ping", level: logLevel });
  logStartup(log, "Starting ping...", config, gates);
  const stop = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => stop.abort());

  const health = createHealthChecks();
  const udp = new UdpEcho({ host, port: udpPort, perSecond: udpRateLimit, clock, log });
  const http = new HttpPingServer({ host, port: httpPort, response: httpResponse, health, clock });
  health.addLiveness(udp.name, () => udp.check());
  const announcer: Runnable = {
    name: "start",
    ready: async () => log.info({ httpPort: http.port, udpPort: udp.port }, "ping server is listening"),
    run: aborted,
  };
  await runGroups([[udp, http], [announcer]], stop.signal, log);
}

runProgram(PING, main);
