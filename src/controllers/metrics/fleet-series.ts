import type { Counter } from "@prometheus-io/client";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { objectKey } from "#api/meta/object.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { Clock } from "#runtime/clock.ts";
import { countObjects, Sums } from "../running-totals.ts";

/** The label value for a GameServer without a Fleet. */
export const NO_FLEET = "none";

/** How long the series of a deleted fleet outlast its last server, so that the final counts are scraped. */
const KEEP_MS = 600_000;

export type FleetLabels = Readonly<Record<"fleet_name" | "namespace", string>>;

/** The Fleet that a GameServer is counted under. */
export const fleetLabelsOf = ({ metadata: { labels, namespace = "" } }: GameServer): FleetLabels => ({
  fleet_name: labels?.[FLEET_LABEL] || NO_FLEET,
  namespace,
});

const keyOf = ({ namespace, fleet_name }: FleetLabels): string => `${namespace}/${fleet_name}`;

/** The key of the fleet that a GameServer is counted under. Neither of its two parts can contain a slash. */
export const seriesKeyOf = (server: GameServer): string => keyOf(fleetLabelsOf(server));

/** Reverses `seriesKeyOf`, and ignores any further parts. */
export function labelsOfKey(key: string): FleetLabels {
  const [namespace = "", fleet_name = ""] = key.split("/");
  return { fleet_name, namespace };
}

interface Metric {
  remove(labels: FleetLabels): void;
}

interface Sources {
  readonly fleets: Informer<Fleet>;
  readonly gameServers: Informer<GameServer>;
  readonly clock: Clock;
}

interface Tracked {
  /** When the Fleet or one of its servers was last known to exist, in monotonic milliseconds. */
  seenAt: number;
  /** Each metric's label sets, by their values. */
  readonly series: Map<Metric, Map<string, FleetLabels>>;
  /** The counters whose series have been set to zero. */
  readonly started: Set<Counter>;
}

/** Keeps a fleet's series until the Fleet and its servers have been gone for a while. Those of standalone servers stay. */
export class FleetSeries {
  readonly #sources: Sources;
  /** By key of the fleet. */
  readonly #fleets = new Map<string, Tracked>();
  readonly #servers = new Sums();

  constructor(sources: Sources) {
    this.#sources = sources;
    sources.fleets.addHandler({ delete: (fleet) => this.#seen(objectKey(fleet)) });
    sources.gameServers.addHandler({ delete: (server) => this.#seen(seriesKeyOf(server)) });
    countObjects(sources.gameServers, (server, sign) => this.#servers.add(seriesKeyOf(server), sign));
  }

  /** Returns the metric's series with these labels, and ties it to its fleet. */
  of<L extends FleetLabels, Series>(metric: Metric & { labels(labels: NoInfer<L>): Series }, labels: L): Series {
    const tracked = this.#fleets.getOrInsertComputed(keyOf(labels), () => ({
      seenAt: 0,
      series: new Map(),
      started: new Set(),
    }));
    tracked.seenAt = this.#sources.clock.monotonic();
    tracked.series.getOrInsertComputed(metric, () => new Map()).set(Object.values(labels).join(), labels);
    return metric.labels(labels);
  }

  /**
   * Gives each fleet these series of a counter as soon as it appears. Prometheus counts no increase for a series' first sample, so
   * it would otherwise miss the first event of each kind.
   */
  startAtZero(counter: Counter, kinds: readonly Readonly<Record<string, string>>[] = [{}]): void {
    const start = (fleet: FleetLabels): void => {
      if (this.#fleets.get(keyOf(fleet))?.started.has(counter)) return;
      for (const kind of kinds) this.of(counter, { ...kind, ...fleet }).inc(0);
      this.#fleets.get(keyOf(fleet))?.started.add(counter);
    };
    this.#sources.fleets.addHandler({
      add: ({ metadata: { name = "", namespace = "" } }) => start({ fleet_name: name, namespace }),
    });
    this.#sources.gameServers.addHandler({ add: (server) => start(fleetLabelsOf(server)) });
  }

  /** Sets every series of a gauge to 0, before it is counted again. */
  zero(gauge: Metric & { set(labels: FleetLabels, value: number): void }): void {
    for (const { series } of this.#fleets.values())
      for (const labels of series.get(gauge)?.values() ?? []) gauge.set(labels, 0);
  }

  prune(): void {
    const { fleets, clock } = this.#sources;
    for (const [key, { seenAt, series }] of this.#fleets) {
      if (clock.monotonic() - seenAt < KEEP_MS || key.endsWith(`/${NO_FLEET}`) || fleets.lister.get(key)) continue;
      if (this.#servers.of(key) > 0) continue;
      for (const [metric, all] of series) for (const labels of all.values()) metric.remove(labels);
      this.#fleets.delete(key);
    }
  }

  #seen(key: string): void {
    const tracked = this.#fleets.get(key);
    if (tracked) tracked.seenAt = this.#sources.clock.monotonic();
  }
}
