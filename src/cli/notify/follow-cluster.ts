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

export class FollowedCluster implements AsyncDisposable {
  readonly #session: Session;
  readonly #clock: Clock;
  /** Empty for all. */
  readonly #namespace: string;
  readonly #cleanup = new AsyncDisposableStack();
  #cache: ClusterWatch | undefined;
  #unchecked = "";

  constructor(session: Session, clock: Clock, namespace = "") {
    this.#session = session;
    this.#clock = clock;
    this.#namespace = namespace;
  }

  /** Throws if the user may not watch the servers. */
  look(): Findings {
    const [{ kubernetes, commandPrefix }, namespace] = [this.#session, this.#namespace];
    this.#cache ??= this.#open();
    const cache = this.#cache;
    if (!cache?.isSettled || cache.outage) return undefined;
    const { informer, error } = cache.servers;
    if (!informer.synced && isForbidden(error)) throw error;
    if (!informer.synced) return undefined;
    const ends = cache.ends.serverEnds(namespace);
    const context = { cache, query: { namespace }, now: this.#clock.now(), isLocal: !kubernetes, commandPrefix };
    const diagnosis = diagnosisOf(context, ends);
    const unchecked = describeUnchecked(cache.forbidden.map((what) => ({ what, why: "permission denied" })));
    if (unchecked && unchecked !== this.#unchecked) this.#session.warn(unchecked);
    this.#unchecked = unchecked;
    const conditions = conditionsIn(diagnosis, ends);
    return {
      conditions,
      resolutionOf: (condition) => resolutionOf(condition, conditions, diagnosis),
      failures: failuresIn(cache.ends.endedMatches(namespace), ends),
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }

  #open(): ClusterWatch | undefined {
    const session = this.#session;
    try {
      const { client, transport } = this.#cleanup.use(session.connect());
      const agent = session.kubernetes ? undefined : session.agent;
      const cache = new ClusterWatch({ client, transport, agent }, this.#clock, this.#namespace || undefined);
      return this.#cleanup.adopt(cache, () => cache.stop());
    } catch (error) {
      if (error instanceof StadionError && error.code === "NotRunning") return undefined;
      throw error;
    }
  }
}
