/** The memory and CPU of each fleet's games, for Prometheus. On Kubernetes, the kubelet exports such figures. */
import { Gauge, type Registry } from "@prometheus-io/client";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ContainerUsage } from "#api/core/usage.ts";
import { fleetLabelsOf } from "#controllers/metrics/fleet-series.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { AgentClient } from "#local-kube/node/agent-client.ts";

interface Sources {
  readonly agent: Pick<AgentClient, "usage">;
  readonly gameServers: Pick<Informer<GameServer>, "lister">;
}

/** There are no series while the node agent has no figures. */
export function usageMetrics(registry: Registry, { agent, gameServers }: Sources): void {
  let reading: Promise<readonly ContainerUsage[]> | undefined;
  // The gauges of one scrape share a request.
  const read = (): Promise<readonly ContainerUsage[]> => {
    reading ??= agent
      .usage()
      .then(({ containers }) => containers)
      .catch(() => [])
      .finally(() => {
        reading = undefined;
      });
    return reading;
  };
  const gauge = (name: string, help: string, add: (total: number, game: ContainerUsage) => number) =>
    new Gauge({
      name,
      help: `${help}. Only on the local cluster on Linux.`,
      labelNames: ["fleet_name", "namespace"],
      registers: [registry],
      async collect() {
        const games = (await read()).flatMap((usage) => {
          const server = gameServers.lister.get(`${usage.namespace}/${usage.pod}`);
          return server?.spec.container === usage.container ? { usage, labels: fleetLabelsOf(server) } : [];
        });
        this.reset();
        for (const fleet of Map.groupBy(games, ({ labels }) => `${labels.namespace}/${labels.fleet_name}`).values())
          this.set(
            fleet[0]?.labels ?? {},
            fleet.reduce((total, { usage }) => add(total, usage), 0),
          );
      },
    });
  gauge("stadion_fleet_cpu_cores", "The CPU that a fleet's games use", (total, game) => total + game.cpuCores);
  gauge("stadion_fleet_memory_bytes", "The memory that a fleet's games use", (total, game) => total + game.memoryBytes);
  gauge("stadion_fleet_largest_memory_bytes", "The memory that a fleet's largest game uses", (most, game) =>
    Math.max(most, game.memoryBytes),
  );
}
