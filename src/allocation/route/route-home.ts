/** Sends a request straight to the cluster that has its server. */
import { regionOf } from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Call } from "../call.ts";
import { type Allocate, allocated, type Step } from "../outcome.ts";
import type { Visit } from "./cluster.ts";
import type { ClusterMonitor } from "./cluster-monitor.ts";
import { responseMs } from "./decide-time.ts";

export const onlyVisit = (call: Call, local: Allocate): Visit => ({
  ...call,
  deadline: call.deadline.minus(responseMs(call.deadline.remainingMs)),
  waitUntil: call.waitUntil.atMost(0),
  local,
  hasFallback: false,
  isOptional: false,
  fallbackKey: "",
});

/**
 * For a call with a `home`. Its pin may have expired, or be in the cluster that received the first request.
 * A failure names no cluster, because a client would then leave the one that has just said that it runs the match.
 */
export const routeHome =
  (monitor: Pick<ClusterMonitor, "clusterOf">): Step =>
  async (request, call, local) => {
    const policy = call.home?.policy;
    if (!policy) return local(request, call);
    const outcome = await monitor.clusterOf(policy).choose()(request, onlyVisit(call, local));
    const region = request.spec?.multiClusterSetting?.enabled && regionOf(policy);
    if (outcome.type !== "allocated" || !region || !outcome.response.status) return outcome;
    return allocated({ ...outcome.response, status: { ...outcome.response.status, region } });
  };
