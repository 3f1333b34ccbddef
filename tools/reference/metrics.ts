/** Every metric that `runtime/prometheus.ts` and the controllers can register. */

import { Registry } from "@prometheus-io/client";
import { callMetric, createAllocationMetrics } from "#allocation/report/allocation-metrics.ts";
import { expiryMetric } from "#allocation/report/expiry-reporter.ts";
import { AccessReport } from "#allocation/serve/access-report.ts";
import { grpcMetrics } from "#allocation/serve/grpc-metrics.ts";
import { mistakeMetric } from "#allocation/serve/request-options.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { creationMetrics } from "#controllers/metrics/creation-metrics.ts";
import { stateMetrics } from "#controllers/metrics/state-metrics.ts";
import { createClient } from "#kube/api-client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { usageMetrics } from "#local/control-plane/usage-metrics.ts";
import { createHealthChecks } from "#runtime/health.ts";
import { silentLogger } from "#runtime/logger.ts";
import * as prometheus from "#runtime/prometheus.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { nodeMetrics } from "#sdkserver/node/node-metrics.ts";
import { code, table } from "./markdown.ts";

/** These describe Stadion's internals, so the manual only names them. */
const INTERNAL =
  /^agones_(k8s_client|grpc_io|healthcheck|gameserver_creation|gameserver_allocations_retry)_|^stadion_(adaptive_buffer|node_sdk|event_loop|events)_/;
const isInternal = ({ name }: { readonly name: string }): boolean => INTERNAL.test(name);

/** The manual's list of metrics, and the table of the internal ones. */
export function metricReference(): { readonly manual: string; readonly internal: string } {
  const registry = new Registry();
  for (const register of Object.values(prometheus)) register(registry, createHealthChecks());
  grpcMetrics(registry);
  mistakeMetric(registry);
  new AccessReport({ registry, clock: new FakeClock(0), log: silentLogger });
  nodeMetrics(registry);
  createAllocationMetrics(registry);
  callMetric(registry);
  expiryMetric(registry);
  registerStateMetrics(registry);
  creationMetrics(registry);
  const metrics = registry.getMetricsAsArray() as unknown as readonly {
    readonly name: string;
    readonly help: string;
    readonly type: string;
    readonly labelNames?: readonly string[];
  }[];
  const sorted = metrics.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const tableOf = (some: typeof metrics): string =>
    table(
      ["Name", "Kind", "Labels", "Meaning"],
      some.map(({ name, type, labelNames = [], help }) => [
        code(name),
        type,
        labelNames
          .filter((label) => label !== "le")
          .map(code)
          .join(", "),
        help,
      ]),
    );
  const internal = sorted.filter(isInternal);
  const names = internal.map(({ name }) => code(name)).join(", ");
  const link = "[the programs' inner workings](../../maintainers/components.md#metrics)";
  return {
    manual: `${tableOf(sorted.filter((each) => !isInternal(each)))}\n\nThese describe ${link}: ${names}.`,
    internal: tableOf(internal),
  };
}

/** Uses empty caches, because only the metric definitions are needed. */
function registerStateMetrics(registry: Registry): void {
  const clock = new FakeClock(0);
  const unread = () => Promise.reject(new Error("listing metric names must not read objects"));
  const client = createClient({ exchange: unread, watch: unread, text: unread });
  const cache = <T extends KubeObject>(type: ResourceType<T>) =>
    createInformer(client, type, { clock, log: silentLogger });
  usageMetrics(registry, { agent: { usage: unread }, gameServers: cache(GAMESERVERS) });
  stateMetrics(registry, {
    gameServers: cache(GAMESERVERS),
    gameServerSets: cache(GAMESERVERSETS),
    fleets: cache(FLEETS),
    autoscalers: cache(FLEETAUTOSCALERS),
    nodes: cache(NODES),
    pods: cache(PODS),
    demands: cache(ALLOCATIONDEMANDS),
    gates: featureGates({ PlayerTracking: true }),
    clock,
  });
}
