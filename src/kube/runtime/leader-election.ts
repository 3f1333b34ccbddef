import { LEASES, type Lease } from "#api/core/resources.ts";
import { isAlreadyExists, isConflict, isNotFound, unlessNotFound } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { describeApiFailure } from "../api-failure.ts";
import type { Client } from "../client.ts";
import { LeadershipLost, WriteFence } from "./write-fence.ts";

export { LeadershipLost };

export interface LeaderElectionOptions {
  /** The Lease that all candidates compete for. */
  readonly namespace: string;
  readonly name: string;
  /** Unique to each candidate process, such as a random UUID. */
  readonly identity: string;
  /** How long candidates wait before taking over an unrenewed lease. Whole seconds; default 15 s. */
  readonly leaseMs?: number;
  /** How long the leader continues without a successful renewal. Default 10 s. */
  readonly renewDeadlineMs?: number;
  /** Time between attempts. Default 2 s. */
  readonly retryMs?: number;
  /** Kept open while this candidate leads, and revoked when it loses the lease. */
  readonly fence?: WriteFence;
  readonly clock: Clock;
  readonly log: Logger;
  /** Returns a number from 0 to 1, for jitter. Default `Math.random`. */
  readonly random?: () => number;
}

/** Maximum extra delay between attempts to acquire the lease, as a multiple of the retry period. */
const JITTER = 1.2;
/** With less time than this before the renew deadline, no further attempt is started. */
const LAST_ATTEMPT_MS = 500;

/**
 * Lease-based leader election, as in client-go's `leaderelection`. `ready` resolves on becoming leader. `run` rejects
 * with `LeadershipLost` if leadership is lost, and releases the lease at shutdown.
 *
 * Candidates' clocks can be skewed but must run at about the same rate, because each measures locally how long the
 * lease has been unchanged. The fence closes at the renew deadline, which leaves the rest of the lease duration for
 * writes that were already sent. After a release it runs out by itself, so that a stopping process can flush its events.
 */
export function createLeaderElector(
  client: Pick<Client, "get" | "create" | "update">,
  options: LeaderElectionOptions,
): Runnable {
  const { leaseMs = 15_000, renewDeadlineMs = 10_000, retryMs = 2000, fence = new WriteFence(options.clock) } = options;
  if (leaseMs <= renewDeadlineMs) throw new RangeError("the lease duration must be greater than the renew deadline");
  if (renewDeadlineMs <= retryMs * JITTER) throw new RangeError("the renew deadline must allow time for a retry");
  return new LeaderElector(client, { random: Math.random, ...options, leaseMs, renewDeadlineMs, retryMs, fence });
}

type Attempt = "held" | "foreign" | "failed";

class LeaderElector implements Runnable {
  readonly name: string;
  readonly #client: Pick<Client, "get" | "create" | "update">;
  readonly #options: Required<LeaderElectionOptions>;
  readonly #leads = Promise.withResolvers<void>();
  /** The last observed lease, and when that version was first observed. */
  #seen: { readonly lease: Lease; readonly at: number } | undefined;

  constructor(client: Pick<Client, "get" | "create" | "update">, options: Required<LeaderElectionOptions>) {
    this.name = `leader election ${options.namespace}/${options.name}`;
    this.#client = client;
    this.#options = options;
  }

  ready(): Promise<void> {
    return this.#leads.promise;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log, retryMs, random, identity } = this.#options;
    let began = clock.monotonic();
    while (!signal.aborted && (await this.#attempt()) !== "held") {
      await clock.sleep(retryMs * (1 + JITTER * random()), signal).catch(() => {});
      began = clock.monotonic();
    }
    if (this.#seen?.lease.spec?.holderIdentity !== identity) return;
    log.info({ lease: this.#options.name, identity }, "became leader");
    this.#leads.resolve();
    await this.#hold(began, signal);
    await this.#release();
  }

  /** Renews the lease until aborted. `renewed` is the start time of the last successful attempt. */
  async #hold(renewed: number, signal: AbortSignal): Promise<void> {
    const { clock, retryMs, renewDeadlineMs, fence } = this.#options;
    const ended = AbortSignal.any([signal, fence.lost]);
    let deadline = renewed + renewDeadlineMs;
    let began = renewed;
    for (;;) {
      fence.extend(deadline);
      // Attempts get more frequent near the deadline, since none can succeed after it.
      const left = Math.max(0, deadline - clock.monotonic());
      const untilDue = Math.max(0, began + retryMs - clock.monotonic());
      await clock.sleep(Math.min(untilDue, left > LAST_ATTEMPT_MS ? left / 2 : left), ended).catch(() => {});
      fence.expire();
      fence.lost.throwIfAborted();
      if (signal.aborted) return;
      began = clock.monotonic();
      const attempt = await this.#attemptUntil(deadline);
      if (attempt === "held") deadline = began + renewDeadlineMs;
      else if (attempt === "foreign") fence.revoke(new LeadershipLost("the lease is held by another instance"));
    }
  }

  #attemptUntil(deadline: number): Promise<Attempt> {
    const { clock } = this.#options;
    const late = Promise.withResolvers<Attempt>();
    const cancel = clock.after(Math.max(0, deadline - clock.monotonic()), () => late.resolve("failed"));
    return Promise.race([this.#attempt(), late.promise]).finally(cancel);
  }

  /** Takes or renews the lease if that is allowed. */
  async #attempt(): Promise<Attempt> {
    const { namespace, name, identity, log, clock, retryMs } = this.#options;
    // Dropped packets cause no error until long after the lease has expired.
    const cancelWarning = clock.after(2 * retryMs, () => log.warn({ lease: name }, "API server is not responding"));
    try {
      if (await this.#renewWithoutReading()) return "held";
      const found = await unlessNotFound(this.#client.get(LEASES, namespace, name));
      if (!found) {
        this.#observe(await this.#client.create(LEASES, this.#claim(undefined)));
        return "held";
      }
      this.#observe(found);
      if (found.spec?.holderIdentity !== identity && this.#isAlive()) return "foreign";
      this.#observe(await this.#client.update(LEASES, this.#claim(found)));
      return "held";
    } catch (error) {
      const lost = isConflict(error) || isAlreadyExists(error);
      log[lost ? "debug" : "warn"](
        { error, lease: name },
        `${describeApiFailure(error) ?? "Lease update failed"}; retrying`,
      );
      return "failed";
    } finally {
      cancelWarning();
    }
  }

  /** Each request can queue behind allocations in the API server, so a leader sends only one. False if the lease must be read first. */
  async #renewWithoutReading(): Promise<boolean> {
    const lease = this.#seen?.lease;
    if (lease?.spec?.holderIdentity !== this.#options.identity) return false;
    try {
      this.#observe(await this.#client.update(LEASES, this.#claim(lease)));
      return true;
    } catch (error) {
      if (isConflict(error) || isNotFound(error)) return false;
      throw error;
    }
  }

  #observe(lease: Lease): void {
    const { resourceVersion } = lease.metadata;
    if (this.#seen && this.#seen.lease.metadata.resourceVersion === resourceVersion) return;
    this.#seen = { lease, at: this.#options.clock.monotonic() };
  }

  /** True if the last observed lease has a holder and has not expired. */
  #isAlive(): boolean {
    const { spec } = this.#seen?.lease ?? {};
    if (!this.#seen || !spec?.holderIdentity) return false;
    return this.#seen.at + (spec.leaseDurationSeconds ?? 0) * 1000 > this.#options.clock.monotonic();
  }

  #claim(lease: Lease | undefined): Lease {
    const { namespace, name, identity, leaseMs, clock } = this.#options;
    const now = microTime(clock.now());
    const renews = lease?.spec?.holderIdentity === identity;
    const transitions = lease?.spec?.leaseTransitions ?? 0;
    return {
      ...(lease ?? { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata: { namespace, name } }),
      spec: {
        ...lease?.spec,
        holderIdentity: identity,
        leaseDurationSeconds: leaseMs / 1000,
        acquireTime: renews ? lease?.spec?.acquireTime : now,
        renewTime: now,
        leaseTransitions: lease && !renews ? transitions + 1 : transitions,
      },
    };
  }

  /** Leaves the lease without a holder, so that the next leader need not wait. */
  async #release(): Promise<void> {
    const { clock, log } = this.#options;
    const lease = this.#seen?.lease;
    if (!lease) return;
    const now = microTime(clock.now());
    const spec = { ...lease.spec, holderIdentity: "", leaseDurationSeconds: 1, acquireTime: now, renewTime: now };
    await this.#client.update(LEASES, { ...lease, spec }).catch((error: unknown) => {
      log.warn({ error, lease: lease.metadata.name }, "failed to release the lease");
    });
  }
}

/** RFC 3339 with microseconds, as `metav1.MicroTime` prints it. */
function microTime(ms: number): string {
  return new Date(ms).toISOString().replace("Z", "000Z");
}
