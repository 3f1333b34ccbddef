/** Sends a confirmation to the cluster that its idempotency key is pinned to, whatever the request's own setting. */
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { quoted } from "#api/meta/quote.ts";
import { statusError } from "#api/meta/status.ts";
import { AllocationError, badPolicy, toAllocationError } from "../allocation-error.ts";
import { type Allocate, type CallOptions, remainingTime } from "../allocator.ts";
import { ClusterPin } from "../keys/cluster-pin.ts";
import type { KeyContext } from "../keys/key-record.ts";
import type { Cluster } from "./cluster.ts";
import { usableMs } from "./decide-time.ts";
import { isForwardedConfirmation } from "./forwarded-request.ts";

export interface ConfirmationRoutes {
  readonly local: Allocate;
  readonly keys: KeyContext;
  /** The cluster of the request's policy with this cluster name. Rejects if the request may not go there. */
  readonly find: (allocation: GameServerAllocation, call: CallOptions, name: string) => Promise<Cluster | undefined>;
}

export function routeConfirmation({ local, keys, find }: ConfirmationRoutes): Allocate {
  const route: Allocate = async (allocation, call) => {
    const timeoutMs = remainingTime(call, keys.clock);
    const { spec = {} } = allocation;
    // Two clusters can each pin one key to the other.
    const name = isForwardedConfirmation(spec) ? undefined : await new ClusterPin(keys, allocation).read(call.signal);
    if (name === undefined) return local(allocation, { ...call, timeoutMs: timeoutMs() });
    const cluster = await find(allocation, call, name);
    if (!cluster)
      throw badPolicy(`the idempotency key was used in cluster ${quoted(name)}, which no selected policy names`);
    const attempt = { hasFallback: false, isOptional: false, fallbackKey: "" };
    const response = await cluster
      .choose()(
        { ...allocation, spec: { ...spec, waitSeconds: 0 } },
        { ...call, ...attempt, timeoutMs: usableMs(timeoutMs() ?? Infinity) },
      )
      .catch((error: AllocationError) => {
        throw ["ResourceExhausted", "AlreadyExists"].includes(error.code) ? unsupported(name) : error;
      });
    return { ...response, spec };
  };
  return (allocation, call) =>
    route(allocation, call).catch((error: unknown) => {
      throw toAllocationError(error).with({ outcomeUnknown: false });
    });
}

/** The cluster took the confirmation for a request with other selectors. */
function unsupported(cluster: string): AllocationError {
  const message = `cluster ${quoted(cluster)} does not support confirm: Agones has no claim to confirm, and an earlier Stadion needs the game to confirm`;
  return new AllocationError("Unimplemented", message, {
    info: { reason: "CONFIRM_UNSUPPORTED", metadata: { cluster } },
    status: statusError("BadRequest", message).status,
  });
}
