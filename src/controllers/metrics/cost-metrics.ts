/** What a fleet costs: how long its servers spend in each state, and what one of them requests. */
import { Counter, Gauge, type Registry } from "@prometheus-io/client";
import { GAMESERVER_STATES, type GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import { parseQuantity } from "#api/meta/quantity.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { Clock } from "#runtime/clock.ts";
import { countObjects, type Sign, Sums } from "../running-totals.ts";
import { type FleetSeries, labelsOfKey, seriesKeyOf } from "./fleet-series.ts";

export interface CostMetricsSources {
  readonly gameServers: Informer<GameServer>;
  /** As `trimPod` leaves them, with the whole Pod's requests in `spec.resources`. */
  readonly pods: Informer<Pod>;
  readonly clock: Clock;
}

export function costMetrics(registry: Registry, sources: CostMetricsSources, series: FleetSeries): void {
  countServerSeconds(registry, sources, series);
  averageRequests(registry, sources, series);
}

function countServerSeconds(registry: Registry, { gameServers, clock }: CostMetricsSources, series: FleetSeries): void {
  /** By fleet and state: the number of servers, and the time up to which they are counted. */
  const groups = new Map<string, { servers: number; countedTo: number }>();
  const catchUp = (key: string) => {
    const now = clock.monotonic();
    const group = groups.getOrInsert(key, { servers: 0, countedTo: now });
    const labels = { type: key.split("/")[2] ?? "", ...labelsOfKey(key) };
    if (now > group.countedTo) series.of(seconds, labels).inc((group.servers * (now - group.countedTo)) / 1000);
    group.countedTo = now;
    return group;
  };
  const seconds: Counter = new Counter({
    name: "stadion_fleet_server_seconds_total",
    help: "The time that a fleet's game servers have spent in each state",
    labelNames: ["type", "fleet_name", "namespace"],
    registers: [registry],
    collect() {
      for (const key of groups.keys()) catchUp(key);
    },
  });
  series.startAtZero(
    seconds,
    GAMESERVER_STATES.map((type) => ({ type })),
  );
  countObjects(gameServers, (server, sign) => {
    if (!server.status?.state) return;
    const key = `${seriesKeyOf(server)}/${server.status.state}`;
    const group = catchUp(key);
    group.servers += sign;
    if (group.servers === 0) groups.delete(key);
  });
}

const REQUESTS = [
  ["cpu", "stadion_fleet_server_request_cores", "The CPU that a Pod of the fleet requests, on average"],
  ["memory", "stadion_fleet_server_request_bytes", "The memory that a Pod of the fleet requests, on average"],
] as const;

/** A Pod has the sidecar and a LimitRange's defaults, which its template lacks. A fleet without Pods keeps its last values. */
function averageRequests(registry: Registry, { gameServers, pods }: CostMetricsSources, series: FleetSeries): void {
  const totals = REQUESTS.map(([resource, name, help]) => ({
    resource,
    gauge: new Gauge({ name, help, labelNames: ["fleet_name", "namespace"], registers: [registry] }),
    nanos: new Sums(),
  }));
  const podCounts = new Sums();
  const count = ({ fleet, requests }: CountedPod, sign: Sign): void => {
    podCounts.add(fleet, sign);
    for (const { resource, gauge, nanos } of totals) {
      nanos.add(fleet, parseQuantity(requests?.[resource] ?? 0).nano * BigInt(sign));
      if (podCounts.of(fleet) > 0)
        series.of(gauge, labelsOfKey(fleet)).set(nanos.of(fleet) / podCounts.of(fleet) / 1e9);
    }
  };
  const counted = new Map<string, CountedPod>();
  // The fleet is read from the server, because the Pods of earlier releases have no label for it.
  const recount = (object: KubeObject): void => {
    const key = objectKey(object);
    const [server, pod, old] = [gameServers.lister.get(key), pods.lister.get(key), counted.get(key)];
    const current = server && pod && { fleet: seriesKeyOf(server), requests: pod.spec.resources?.requests };
    if (current?.fleet === old?.fleet && current?.requests === old?.requests) return;
    if (old) count(old, -1);
    if (current) count(current, 1);
    if (current) counted.set(key, current);
    else counted.delete(key);
  };
  for (const informer of [gameServers, pods]) informer.addHandler({ add: recount, update: recount, delete: recount });
}

interface CountedPod {
  readonly fleet: string;
  readonly requests: Readonly<Record<string, string>> | undefined;
}
