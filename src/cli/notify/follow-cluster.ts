/** Watches a cluster for `notify`. The cluster may start later, or go away. */
import { isForbidden } from "#api/meta/status.ts";
import { conditionsIn, failuresIn } from "#diagnosis/notices.ts";
import { describeUnchecked } from "#diagnosis/problems/problem.ts";
import { resolutionOf } from "#diagnosis/resolutions.ts";
import { ClusterWatch } from "#diagnosis/watch/cluster-watch.ts";
import { diagnosisOf } from "#diagnosis/watch/diagnose-watch.ts";
import { StadionError } from "#operations/errors.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Session } from "../session.ts";
import type { Findings } from "./announcer.ts";

type Found = NonNullable<Findings>;

export class FollowedCluster implements AsyncDisposable {
  readonly #session: Session;
  readonly #clock: Clock;
  /** An empty name stands for all. */
  readonly #namespaces: ReadonlySet<string>;
  readonly #cleanup = new AsyncDisposableStack();
  #caches: ReadonlyMap<string, ClusterWatch> | undefined;
  /** The last warning for each namespace. */
  readonly #warnings = new Map<string, string>();

  constructor(session: Session, clock: Clock, namespaces: readonly string[] = [""]) {
    this.#session = session;
    this.#clock = clock;
    this.#namespaces = new Set(namespaces);
  }

  /** Throws if the user may watch the servers of no namespace. */
  look(): Findings {
    this.#caches ??= this.#open();
    const caches = [...(this.#caches ?? [])];
    if (caches.length === 0 || caches.some(([, cache]) => !cache.isSettled || cache.outage)) return undefined;
    // A namespace that was deleted has lost its RoleBinding, and must not silence the others.
    const { refused = [], allowed = [] } = Object.groupBy(caches, ([, { servers }]) =>
      !servers.informer.synced && isForbidden(servers.error) ? "refused" : "allowed",
    );
    if (allowed.length === 0) throw refused[0]?.[1].servers.error;
    for (const [namespace] of refused) this.#warn(namespace, `cannot watch namespace ${namespace}: permission denied`);
    if (allowed.some(([, { servers }]) => !servers.informer.synced)) return undefined;

    const found = new Map(allowed.map(([namespace, cache]) => [namespace, this.#findingsIn(namespace, cache)]));
    const all = [...found.values()];
    return {
      conditions: all.flatMap(({ conditions }) => conditions),
      // Each namespace's watch knows the problems of the whole host.
      resolutionOf: (condition) => (found.get(condition.namespace ?? "") ?? all[0])?.resolutionOf(condition),
      failures: all.flatMap(({ failures }) => failures),
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }

  #findingsIn(namespace: string, cache: ClusterWatch): Found {
    const { kubernetes, commandPrefix } = this.#session;
    const ends = cache.ends.serverEnds(namespace);
    const context = { cache, query: { namespace }, now: this.#clock.now(), isLocal: !kubernetes, commandPrefix };
    const diagnosis = diagnosisOf(context, ends);
    this.#warn(namespace, describeUnchecked(cache.forbidden.map((what) => ({ what, why: "permission denied" }))));
    const conditions = conditionsIn(diagnosis, ends);
    return {
      conditions,
      resolutionOf: (condition) => resolutionOf(condition, conditions, diagnosis),
      failures: failuresIn(cache.ends.endedMatches(namespace), ends),
    };
  }

  #warn(namespace: string, warning: string): void {
    if (warning && !this.#warnings.values().some((each) => each === warning)) this.#session.warn(warning);
    this.#warnings.set(namespace, warning);
  }

  #open(): ReadonlyMap<string, ClusterWatch> | undefined {
    const session = this.#session;
    try {
      const { client, transport } = this.#cleanup.use(session.connect());
      const agent = session.kubernetes ? undefined : session.agent;
      const watch = (namespace: string): ClusterWatch => {
        const cache = new ClusterWatch({ client, transport, agent }, this.#clock, namespace || undefined);
        return this.#cleanup.adopt(cache, () => cache.stop());
      };
      return new Map(this.#namespaces.values().map((namespace) => [namespace, watch(namespace)]));
    } catch (error) {
      if (error instanceof StadionError && error.code === "NotRunning") return undefined;
      throw error;
    }
  }
}
