/** Converts between `AllocationRequest` messages and GameServerAllocation objects. */
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import {
  type GameServerAllocation,
  type GameServerAllocationSpec,
  type GameServerSelector,
  GROUP,
  VERSION,
} from "#api/allocation/gameserverallocation.ts";
import { mapValues } from "#api/meta/json.ts";
import type { LabelSelector } from "#api/meta/label-selector.ts";
import {
  type AllocationRequest,
  AllocationRequestSchema,
  type GameServerSelectorSchema,
  type LabelSelector as LabelSelectorMessage,
  LabelMatchExpressions_Operator as Operator,
  LabelMatchExpressions_OperatorSchema as OperatorSchema,
  Priority_Order as Order,
  Priority_Type as PriorityType,
  AllocationRequest_SchedulingStrategy as Scheduling,
  type GameServerSelector as SelectorMessage,
  GameServerSelector_GameServerState as State,
} from "#proto/gen/allocation/allocation_pb.ts";
import { hasParameters } from "#rules/allocation/parameters.ts";
import { fieldsOf, withoutEmpty } from "./fields.ts";
import { fromWasm, toWasm, WASM_GUARD } from "./wasm.ts";

/**
 * No server has this label. An allocator that ignores `excludeServers` therefore finds no running match, and so avoids a lost one.
 * Other allocators remove it.
 */
const EXCLUSION_GUARD = "stadion.dev/forwarded-exclusion";
/** Likewise, an allocator that ignores `parameters` finds no server, so it starts no game with other settings. */
const PARAMETERS_GUARD = "stadion.dev/forwarded-parameters";

/** Fields whose feature gate is off are dropped, as in Agones. `wasm` stays, for validation to refuse. */
export function fromRequest(request: AllocationRequest, gates: FeatureGates): GameServerAllocation {
  const { multiClusterSetting: multiCluster, requiredGameServerSelector: required } = request;
  const { explain, idempotencyKey, waitSeconds, claimTimeoutSeconds, exclusiveKey, excludeServers, confirm } = request;
  const metadata = request.metadata ?? request.metaPatch;
  const selector = (message: SelectorMessage): GameServerSelector => {
    if (excludeServers.length === 0 && !request.wasm && !hasParameters(request)) return fromSelector(message, gates);
    const { [EXCLUSION_GUARD]: _exclusion, [PARAMETERS_GUARD]: _parameters, ...labels } = message.matchLabels;
    const { [WASM_GUARD.key]: _wasm, ...unguarded } = labels;
    return fromSelector({ ...message, matchLabels: request.wasm ? unguarded : labels }, gates);
  };
  return {
    apiVersion: `${GROUP}/${VERSION}`,
    kind: "GameServerAllocation",
    metadata: { namespace: request.namespace },
    spec: withoutEmpty({
      multiClusterSetting: multiCluster && {
        enabled: multiCluster.enabled,
        policySelector: multiCluster.policySelector ? fromLabels(multiCluster.policySelector) : {},
        ...withoutEmpty({ latencies: multiCluster.latencies.map(fieldsOf), maxLatencyMs: multiCluster.maxLatencyMs }),
      },
      required: required && selector(required),
      preferred: request.preferredGameServerSelectors.map(selector),
      selectors: (request.originalSelectors.length > 0 ? request.originalSelectors : request.gameServerSelectors).map(
        selector,
      ),
      scheduling: request.scheduling === Scheduling.Distributed ? "Distributed" : "Packed",
      metadata: metadata && withoutEmpty(fieldsOf(metadata)),
      ...(gates.CountsAndLists && {
        priorities: request.priorities.map(({ type, key, order }) => ({
          type: type === PriorityType.List ? ("List" as const) : ("Counter" as const),
          key,
          order: order === Order.Descending ? ("Descending" as const) : ("Ascending" as const),
        })),
        counters: mapValues(request.counters, fieldsOf),
        lists: mapValues(request.lists, ({ addValues, deleteValues, capacity, holdSeconds }) => ({
          ...withoutEmpty({ addValues, deleteValues, holdSeconds }),
          ...(capacity !== undefined && { capacity }),
        })),
      }),
      wasm: request.wasm && fromWasm(request.wasm),
      explain,
      idempotencyKey,
      waitSeconds,
      claimTimeoutSeconds,
      exclusiveKey,
      excludeServers,
      confirm,
      matchId: request.matchId,
      loadSeconds: request.loadSeconds,
      parameters: request.parameters,
    }),
  };
}

function fromSelector(message: SelectorMessage, gates: FeatureGates): GameServerSelector {
  return withoutEmpty({
    ...fromLabels(message),
    gameServerState: message.gameServerState === State.ALLOCATED ? "Allocated" : "Ready",
    ...(gates.PlayerAllocationFilter && message.players && { players: withoutEmpty(fieldsOf(message.players)) }),
    ...(gates.CountsAndLists && {
      counters: mapValues(message.counters, (each) => withoutEmpty(fieldsOf(each))),
      lists: mapValues(message.lists, (each) => withoutEmpty(fieldsOf(each))),
    }),
  });
}

/** An unknown operator keeps its number, for validation to refuse. */
function fromLabels({ matchLabels, matchExpressions }: SelectorMessage | LabelSelectorMessage): LabelSelector {
  return withoutEmpty({
    matchLabels,
    matchExpressions: matchExpressions.map(({ key, operator, values }) => ({
      key,
      operator: OperatorSchema.value[operator]?.name ?? String(operator),
      ...withoutEmpty({ values }),
    })),
  }) as LabelSelector;
}

/** `allocation` is valid and uses `selectors`. */
export function toRequest({ metadata, spec = {} }: GameServerAllocation): AllocationRequest {
  const {
    multiClusterSetting: multiCluster,
    counters,
    explain,
    idempotencyKey,
    waitSeconds,
    claimTimeoutSeconds,
  } = spec;
  return create(AllocationRequestSchema, {
    namespace: metadata.namespace,
    multiClusterSetting: {
      enabled: multiCluster?.enabled,
      policySelector: toLabels(multiCluster?.policySelector ?? {}),
      latencies: multiCluster?.latencies?.slice(),
      maxLatencyMs: multiCluster?.maxLatencyMs,
    },
    gameServerSelectors: spec.selectors?.map((each) => toSelector(guarded(each, spec))),
    scheduling: Scheduling[spec.scheduling ?? "Packed"],
    metadata: spec.metadata,
    priorities: spec.priorities?.map(({ type = "Counter", key, order = "Ascending" }) => ({
      type: PriorityType[type],
      key,
      order: Order[order],
    })),
    counters,
    lists: mapValues(spec.lists, ({ addValues, deleteValues, capacity, holdSeconds }) => ({
      addValues: addValues?.slice(),
      deleteValues: deleteValues?.slice(),
      capacity,
      holdSeconds,
    })),
    wasm: spec.wasm ? toWasm(spec.wasm) : undefined,
    explain,
    idempotencyKey,
    waitSeconds,
    claimTimeoutSeconds,
    exclusiveKey: spec.exclusiveKey,
    excludeServers: spec.excludeServers?.slice(),
    confirm: spec.confirm,
    loadSeconds: spec.loadSeconds,
    parameters: spec.parameters,
  });
}

function guarded(selector: GameServerSelector, spec: GameServerAllocationSpec): GameServerSelector {
  const excludes = Boolean(spec.excludeServers?.length) && selector.gameServerState === "Allocated";
  if (!excludes && !spec.wasm && !hasParameters(spec)) return selector;
  const guards = {
    ...(excludes && { [EXCLUSION_GUARD]: "true" }),
    ...(hasParameters(spec) && { [PARAMETERS_GUARD]: "true" }),
    ...(spec.wasm && { [WASM_GUARD.key]: WASM_GUARD.value }),
  };
  return { ...selector, matchLabels: { ...selector.matchLabels, ...guards } };
}

function toSelector(selector: GameServerSelector): MessageInitShape<typeof GameServerSelectorSchema> {
  const { gameServerState, players, counters, lists } = selector;
  const state = gameServerState === "Allocated" ? State.ALLOCATED : State.READY;
  return { ...toLabels(selector), gameServerState: state, players, counters, lists };
}

const UNKNOWN_OPERATOR = -1 as Operator;

const toLabels = ({ matchLabels, matchExpressions }: LabelSelector) => ({
  matchLabels,
  matchExpressions: matchExpressions?.map(({ key, operator, values }) => ({
    key,
    operator: Object.hasOwn(Operator, operator) ? Operator[operator as keyof typeof Operator] : UNKNOWN_OPERATOR,
    values: values?.slice(),
  })),
});
