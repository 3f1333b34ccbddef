/** Sends a confirmation whose key is not known in this cluster to the one that it is pinned to, whatever the request's own setting. */
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { quoted } from "#api/meta/quote.ts";
import { badRequest } from "#api/meta/status.ts";
import { requesterOf } from "../admit/admission.ts";
import type { Call } from "../call.ts";
import { badPolicy, type Failure, failure } from "../failure.ts";
import { ClusterPin } from "../keys/cluster-pin.ts";
import type { KeyContext } from "../keys/key-record.ts";
import { refused, type Step } from "../outcome.ts";
import { isForwarded } from "../protocol/forwarded-request.ts";
import type { Cluster } from "./cluster.ts";
import { onlyVisit } from "./route-home.ts";

/** The cluster of the request's policy with this cluster name. Rejects if the request may not go there. */
type FindCluster = (request: GameServerAllocation, call: Call, name: string) => Promise<Cluster | undefined>;

export function routeConfirmation(keys: KeyContext, find: FindCluster): Step {
  return async (request, call, local) => {
    const here = await local(request, call);
    if (here.type === "allocated" || here.failure.info.reason !== "UNKNOWN_KEY" || isForwarded(request.spec ?? {}))
      return here;
    const name = await new ClusterPin(keys, requesterOf(request, call)).read("confirm", call.signal);
    if (name === undefined) return here;
    const cluster = await find(request, call, name);
    if (!cluster)
      throw badPolicy(`the idempotency key was used in cluster ${quoted(name)}, which no selected policy names`);
    const outcome = await cluster.choose()(request, onlyVisit(call, local));
    const isIgnored =
      outcome.type !== "allocated" && ["ResourceExhausted", "AlreadyExists"].includes(outcome.failure.code);
    return isIgnored ? refused(unsupported(name)) : outcome;
  };
}

/** The cluster took the confirmation for a request with other selectors. */
export function unsupported(cluster: string): Failure {
  const message = `cluster ${quoted(cluster)} does not support confirm: Agones has no claim to confirm, and an earlier Stadion needs the game to confirm`;
  return failure("Unimplemented", message, {
    info: { reason: "CONFIRM_UNSUPPORTED", metadata: { cluster } },
    status: badRequest(message).status,
  });
}
