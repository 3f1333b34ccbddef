/** Sends requests with `multiClusterSetting.enabled` to the clusters that GameServerAllocationPolicies name. */

import { type GameServerAllocation, GROUP } from "#api/allocation/gameserverallocation.ts";
import { invalid } from "#api/meta/field.ts";
import { labelSelectorMatcher, SelectorError } from "#api/meta/label-selector.ts";
import { shown } from "#api/meta/quote.ts";
import { badRequest, invalidObject } from "#api/meta/status.ts";
import { endpointsOf, REGION_LABEL } from "#api/multicluster/gameserverallocationpolicy.ts";
import { requesterOf } from "../admit/admission.ts";
import type { Call } from "../call.ts";
import { badPolicy, failureOf, Refusal } from "../failure.ts";
import { ClusterPin } from "../keys/cluster-pin.ts";
import type { KeyContext } from "../keys/key-record.ts";
import { isUsedLocally } from "../keys/one-place.ts";
import { type Allocate, allocated, type Outcome, type Step } from "../outcome.ts";
import { followingOf, forwardedAgeMs, hasForwardedAlternative, isForwarded } from "../protocol/forwarded-request.ts";
import { type ApiCheck, apiCheck } from "./api-check.ts";
import { ClusterMonitor, type ClusterOptions } from "./cluster-monitor.ts";
import { type Choice, decideClusters, drawFor } from "./decide-clusters.ts";
import { followKey } from "./follow-key.ts";
import { leadsHere, MultiClusterRequest } from "./multi-cluster-request.ts";
import { policyScope } from "./policy-scope.ts";
import { routeConfirmation } from "./route-confirmation.ts";
import { routeHome } from "./route-home.ts";

const NO_REMOTE_DRY_RUN = "a dry run cannot be sent to another cluster";

export interface MultiCluster {
  /** Other requests go straight to the local cluster. */
  readonly route: Step;
  /** For the health checks of other clusters. */
  readonly checkApi: ApiCheck;
  readonly monitor: ClusterMonitor;
}

export function multiCluster(keys: KeyContext, options: ClusterOptions): MultiCluster {
  const { client, clock, log, random = Math.random } = options;
  const checkApi = apiCheck(client, clock);
  const monitor = new ClusterMonitor(checkApi, options);
  const goHome = routeHome(monitor);
  const inScope = policyScope(log);

  const policiesOf = async (allocation: GameServerAllocation, call: Call) => {
    const matches = policyMatcher(allocation);
    const all = await monitor
      .policiesIn(allocation.metadata.namespace ?? "")
      .catch((error: unknown) => Promise.reject(new Refusal(failureOf(error))));
    return inScope(
      all.filter(({ metadata }) => matches(metadata.labels)),
      call.caller.namespaces,
    );
  };

  const confirm = routeConfirmation(keys, async (allocation, call, name) => {
    const choices = decideClusters(await policiesOf(allocation, call), {}, random);
    const policy = choices.find(({ explanation }) => explanation.cluster === name)?.policy;
    if (policy && call.dryRun && endpointsOf(policy).length > 0) throw badRequest(NO_REMOTE_DRY_RUN);
    return policy && monitor.clusterOf(policy);
  });

  const acrossClusters = async (allocation: GameServerAllocation, call: Call, local: Allocate): Promise<Outcome> => {
    const policies = await policiesOf(allocation, call);
    if (policies.length === 0) {
      const region = allocation.spec?.multiClusterSetting?.policySelector?.matchLabels?.[REGION_LABEL];
      const wanted = region === undefined ? "" : ` the region ${shown(region)}`;
      const message = `no GameServerAllocationPolicy matches${wanted} in namespace ${shown(allocation.metadata.namespace ?? "")}`;
      throw badPolicy("no multi-cluster allocation policy is specified", { message });
    }
    const { multiClusterSetting = {}, exclusiveKey, idempotencyKey } = allocation.spec ?? {};
    const all = decideClusters(policies, multiClusterSetting, idempotencyKey ? drawFor(idempotencyKey) : random);
    const choices = exclusiveKey && multiClusterSetting.enabled ? [homeOfWorld(all)] : all;
    const isRemote = choices.some((each) => each.explanation.result === "NotTried" && endpointsOf(each.policy).length);
    if (call.dryRun && isRemote) throw badRequest(NO_REMOTE_DRY_RUN);
    const requester = idempotencyKey && !call.dryRun ? requesterOf(allocation, call) : undefined;
    const context = {
      local,
      key: requester && {
        pin: new ClusterPin(keys, requester),
        isUsedLocally: (pinId?: string) => isUsedLocally(keys, requester, pinId),
      },
      metrics: options.metrics?.clusters,
      clock,
      log,
    };
    const targets = choices.map((choice) => ({ ...choice, cluster: monitor.clusterOf(choice.policy) }));
    return new MultiClusterRequest(context, allocation, call, targets).run();
  };

  /** For a multi-cluster request whose key is already in use in this cluster. */
  const namingRegion =
    (local: Allocate): Allocate =>
    async (request, call) => {
      const choices = decideClusters(await policiesOf(request, call).catch(() => []), {}, random);
      // If all policies have endpoints, the one that leads here is unknown, except for a world, which selects only one.
      const all = await monitor.policiesIn(request.metadata.namespace ?? "").catch(() => []);
      const isWorldHome =
        request.spec?.exclusiveKey && choices.length === 1 && !all.some((policy) => leadsHere(policy, request));
      const region = choices.find(({ policy }) => isWorldHome || leadsHere(policy, request))?.explanation.region;
      const outcome = await local(request, call);
      if (!region || outcome.type !== "allocated" || !outcome.response.status) return outcome;
      return allocated({ ...outcome.response, status: { ...outcome.response.status, region } });
    };

  const route: Step = async (request, received, local) => {
    const { spec = {}, metadata } = request;
    const call = {
      ...received,
      firstArrived: received.firstArrived - forwardedAgeMs(spec),
      hasAlternative: received.hasAlternative || hasForwardedAlternative(spec),
      ...followingOf(spec),
    };
    if (call.dryRun && call.home?.policy && endpointsOf(call.home.policy).length > 0)
      throw badRequest(NO_REMOTE_DRY_RUN);
    if (call.home) return goHome(request, call, local);
    if (spec.confirm) return confirm(request, call, local);
    if (call.dryRun && isForwarded(spec)) return local(request, { ...call, isSearch: true });
    const { enabled = false } = spec.multiClusterSetting ?? {};
    const mayBePinned =
      Boolean(spec.idempotencyKey) &&
      !isForwarded(spec) &&
      (enabled || monitor.mayHavePolicies(metadata.namespace ?? ""));
    const inCluster = enabled ? namingRegion(local) : local;
    const here = (turn: Call) => inCluster(request, mayBePinned ? { ...turn, mayBePinned } : turn);
    const across = (turn: Call) => acrossClusters(request, turn, local);
    return enabled ? followKey(call, across, here) : followKey(call, here, across);
  };
  return { route, checkApi, monitor };
}

/** A world is unique only within a cluster, so it has no other to fall back on. Its players still join at a weight of 0. */
function homeOfWorld(choices: readonly Choice[]): Choice {
  const [{ policy, explanation }] = choices as [Choice];
  if (choices.length === 1)
    return {
      policy,
      explanation: explanation.result === "ZeroWeight" ? { ...explanation, result: "NotTried" } : explanation,
    };
  const names = choices
    .map((each) => each.explanation.cluster)
    .sort()
    .slice(0, 5)
    .map(shown);
  const message = `a world needs exactly one cluster, but the policySelector selects ${choices.length}: ${names.join(", ")}`;
  throw badPolicy(message, { message });
}

function policyMatcher({ metadata, spec }: GameServerAllocation): ReturnType<typeof labelSelectorMatcher> {
  const selector = spec?.multiClusterSetting?.policySelector ?? {};
  try {
    return labelSelectorMatcher(selector);
  } catch (error) {
    if (!(error instanceof SelectorError)) throw error;
    const cause = invalid("spec.multiClusterSetting.policySelector", selector, error.message);
    throw invalidObject(GROUP, "GameServerAllocation", metadata.name ?? "", [cause]);
  }
}
