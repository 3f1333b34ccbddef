/** Bounds the allocation requests that a process holds, so that no fleet or namespace can take all of the room. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { DEFAULT_MAX_SEATED_WAITS, MAX_PENDING_REQUESTS, MAX_WAITING_REQUESTS } from "#api/allocation/limits.ts";
import type { Writer } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { overloadError, toAllocationError } from "../allocation-error.ts";
import type { Allocate } from "../allocator.ts";
import { keyOf } from "../select/select.ts";
import { newReplicaId } from "../write/write-marks.ts";
import { ReturningCallers } from "./returning-callers.ts";
import { Tally } from "./tally.ts";

export interface RequestLimitOptions {
  readonly client: Writer;
  readonly clock: Clock;
  readonly log?: Logger;
  readonly random?: (() => number) | undefined;
  /** The most waiting requests that hold a seat of the API server. Twice as many may hold one in all. */
  readonly maxSeatedWaits?: number | undefined;
}

/**
 * A limit with dynamic thresholds, as in the shared buffers of network switches: a namespace may hold eight times what is still
 * free, and a fleet as much as its namespace could still add.
 * One fleet gets at most four fifths, and one namespace eight ninths. Busy fleets converge on equal shares.
 */
class SharedLimit {
  readonly max: number;
  readonly #byNamespace = new Tally<string>();
  readonly #byFleet = new Tally<string>();

  constructor(max: number) {
    this.max = max;
  }

  /** Takes a place if there is one, and returns the function that gives it back. */
  take(namespace: string, fleet: string): (() => void) | undefined {
    const namespaceRoom = 8 * (this.max - this.#byFleet.total) - this.#byNamespace.of(namespace);
    if (this.#byFleet.of(fleet) >= namespaceRoom) return undefined;
    const releases = [this.#byNamespace.add(namespace), this.#byFleet.add(fleet)];
    return () => {
      for (const release of releases) release();
    };
  }
}

/** Identifies the fleets that a request selects: by name if its selectors have one, and otherwise by their labels. */
function fleetsOf({ metadata, spec }: GameServerAllocation): string {
  const fleets = (spec?.selectors ?? []).map(({ matchLabels }) => matchLabels?.[FLEET_LABEL] ?? matchLabels ?? {});
  return keyOf([metadata.namespace ?? "", ...new Set(fleets)]);
}

/** Another cluster reports that it has no server as an error. */
function unlessNoServer(error: unknown): undefined {
  if (toAllocationError(error).code !== "ResourceExhausted") throw error;
}

/**
 * Takes valid requests. One that finds no place to wait still gets a server that is available now. If there is none, it is refused
 * as overloaded, and counts as demand until its caller is due back.
 */
export function limitRequests(next: Allocate, options: RequestLimitOptions): Allocate {
  const { maxSeatedWaits = DEFAULT_MAX_SEATED_WAITS, random = Math.random } = options;
  const limitsOf = (all: number, waiting: number) => ({ all: new SharedLimit(all), waiting: new SharedLimit(waiting) });
  const unseated = limitsOf(MAX_PENDING_REQUESTS, MAX_WAITING_REQUESTS);
  const seated = limitsOf(2 * maxSeatedWaits, maxSeatedWaits);
  const returning = new ReturningCallers({ ...options, replica: `${newReplicaId(random)}-returning` });

  return async (allocation, call) => {
    const { all, waiting } = call.holdsSeat ? seated : unseated;
    const { spec = {}, metadata } = allocation;
    const { namespace = "" } = metadata;
    const fleet = fleetsOf(allocation);
    const waits = Boolean(spec.waitSeconds) && !call.dryRun;
    const refusal = (what: string, { max }: SharedLimit): Error =>
      overloadError(
        `${what} for this fleet or namespace: this replica holds at most ${max}, and one fleet four fifths of that`,
        waits ? returning.expect(namespace, fleet, spec) : undefined,
      );

    if (waits) returning.arrived(fleet, spec);
    const release = all.take(namespace, fleet);
    if (!release) throw refusal("concurrent requests", all);
    const stopWaiting = waits ? waiting.take(namespace, fleet) : undefined;
    try {
      if (!waits || stopWaiting) return await next(allocation, call);
      const withoutWait = { ...allocation, spec: { ...spec, waitSeconds: 0 } };
      const response = await next(withoutWait, { ...call, willReturn: true }).catch(unlessNoServer);
      if (!response || response.status?.state === "UnAllocated") throw refusal("waiting requests", waiting);
      return { ...response, spec };
    } finally {
      release();
      stopWaiting?.();
    }
  };
}
