/** Sends requests with `multiClusterSetting.enabled` to the clusters that GameServerAllocationPolicies name. */
import { type GameServerAllocation, GROUP } from "#api/allocation/gameserverallocation.ts";
import { invalid } from "#api/meta/field.ts";
import { labelSelectorMatcher, SelectorError } from "#api/meta/label-selector.ts";
import { invalidObject } from "#api/meta/status.ts";
import { endpointsOf } from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { badPolicy, nothingAllocated, refusal } from "../allocation-error.ts";
import { type Allocate, type CallOptions, remainingTime } from "../allocator.ts";
import { ClusterPin } from "../keys/cluster-pin.ts";
import { keyContext } from "../keys/key-record.ts";
import { shown } from "../protocol/mistakes.ts";
import { type ApiCheck, apiCheck } from "./api-check.ts";
import { ClusterMonitor, type ClusterOptions } from "./cluster-monitor.ts";
import { decideClusters } from "./decide-clusters.ts";
import { MultiClusterRequest } from "./multi-cluster-request.ts";
import { policyScope } from "./policy-scope.ts";
import { routeConfirmation } from "./route-confirmation.ts";

const NO_REMOTE_DRY_RUN = "a dry run cannot be sent to another cluster";

export interface MultiCluster {
  /** Other requests go straight to the local cluster. */
  readonly allocate: Allocate;
  /** For the health checks of other clusters. */
  readonly checkApi: ApiCheck;
  readonly monitor: Runnable;
}

export function multiCluster(local: Allocate, options: ClusterOptions): MultiCluster {
  const { client, clock, log, random = Math.random } = options;
  const checkApi = apiCheck(client, clock);
  const monitor = new ClusterMonitor(local, checkApi, options);
  const keys = keyContext(client, clock);
  const inScope = policyScope(log);

  const policiesOf = async (allocation: GameServerAllocation, call: CallOptions) => {
    const matches = policyMatcher(allocation);
    const all = await monitor
      .policiesIn(allocation.metadata.namespace ?? "")
      .catch((error: unknown) => Promise.reject(nothingAllocated(error)));
    return inScope(
      all.filter(({ metadata }) => matches(metadata.labels)),
      call.namespaces,
    );
  };

  const confirm = routeConfirmation({
    local,
    keys,
    find: async (allocation, call, name) => {
      const choices = decideClusters(await policiesOf(allocation, call), {}, random);
      const policy = choices.find(({ explanation }) => explanation.cluster === name)?.policy;
      if (policy && call.dryRun && endpointsOf(policy).length > 0) throw refusal("BadRequest", NO_REMOTE_DRY_RUN);
      return policy && monitor.clusterOf(policy);
    },
  });

  const acrossClusters: Allocate = async (allocation, call) => {
    const timeoutMs = remainingTime(call, clock);
    const policies = await policiesOf(allocation, call);
    if (policies.length === 0) {
      const message = `no GameServerAllocationPolicy matches in namespace ${shown(allocation.metadata.namespace ?? "")}`;
      throw badPolicy("no multi-cluster allocation policy is specified", { message });
    }
    const choices = decideClusters(policies, allocation.spec?.multiClusterSetting ?? {}, random);
    const isRemote = choices.some((each) => each.explanation.result === "NotTried" && endpointsOf(each.policy).length);
    if (call.dryRun && isRemote) throw refusal("BadRequest", NO_REMOTE_DRY_RUN);
    const context = {
      pin: allocation.spec?.idempotencyKey && !call.dryRun ? new ClusterPin(keys, allocation) : undefined,
      metrics: options.metrics?.clusters,
      clock,
      log,
    };
    const targets = choices.map((choice) => ({ ...choice, cluster: monitor.clusterOf(choice.policy) }));
    return new MultiClusterRequest(context, allocation, { ...call, timeoutMs: timeoutMs() }, targets).run();
  };

  const allocate: Allocate = (allocation, call) => {
    if (allocation.spec?.confirm) return confirm(allocation, call);
    return (allocation.spec?.multiClusterSetting?.enabled ? acrossClusters : local)(allocation, call);
  };
  return { allocate, checkApi, monitor };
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
