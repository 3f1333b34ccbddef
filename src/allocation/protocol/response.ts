/** Converts between `AllocationResponse` messages and the status of a GameServerAllocation. */
import { create } from "@bufbuild/protobuf";
import type {
  GameServerAllocation,
  GameServerAllocationStatus,
  SelectorExplanation,
} from "#api/allocation/gameserverallocation.ts";
import type { ClusterExplanation } from "#api/allocation/placement.ts";
import type { NodeAddress } from "#api/core/node.ts";
import { mapValues } from "#api/meta/json.ts";
import {
  type AllocationResponse,
  AllocationResponseSchema,
  type ClusterExplanation as ClusterMessage,
  type SelectorExplanation as ExplanationMessage,
  SelectorExplanationSchema,
} from "#proto/gen/allocation/allocation_pb.ts";
import { fieldsOf, withoutEmpty } from "./fields.ts";

export function toResponse(status: GameServerAllocationStatus): AllocationResponse {
  return create(AllocationResponseSchema, {
    ...status,
    ports: status.ports?.slice(),
    addresses: status.addresses?.slice(),
    counters: mapValues(status.counters, ({ count = 0n, capacity = 0n }) => ({ count, capacity })),
    lists: mapValues(status.lists, ({ values, capacity = 0n }) => ({ values: values?.slice(), capacity })),
    explanation: status.explanation?.map(toExplanation),
    clusters: status.clusters?.slice(),
  });
}

/** Completes `request` with the server that another process allocated for it. */
export function fromResponse(request: GameServerAllocation, response: AllocationResponse): GameServerAllocation {
  const { gameServerName, source, address, nodeName, metadata, replayed, ended, region } = response;
  const details = withoutEmpty({
    ports: response.ports.map(({ name, port }) => ({ ...withoutEmpty({ name }), port })),
    address,
    addresses: response.addresses.map(fieldsOf) as NodeAddress[],
    nodeName,
    metadata: metadata && withoutEmpty(fieldsOf(metadata)),
    counters: mapValues(response.counters, fieldsOf),
    lists: mapValues(response.lists, fieldsOf),
    replayed,
    ended,
    explanation: response.explanation.map(fromExplanation),
    region,
    clusters: response.clusters.map(fromClusterExplanation),
  });
  return {
    ...request,
    metadata: { ...request.metadata, name: gameServerName },
    status: { state: "Allocated", gameServerName, source, ...details },
  };
}

export const fromClusterExplanation = (message: ClusterMessage): ClusterExplanation =>
  fieldsOf(message) as ClusterExplanation;

export const toExplanation = (explanation: SelectorExplanation): ExplanationMessage =>
  create(SelectorExplanationSchema, { ...explanation, clauses: explanation.clauses.slice() });

export const fromExplanation = (message: ExplanationMessage): SelectorExplanation => ({
  ...fieldsOf(message),
  clauses: message.clauses.map(fieldsOf),
});
