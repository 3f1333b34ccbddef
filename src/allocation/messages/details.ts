/** The `details` of a gRPC status: explanations, and the cluster that an idempotency key is stuck in. */
import { create, createRegistry } from "@bufbuild/protobuf";
import { type Any, anyPack, anyUnpack } from "@bufbuild/protobuf/wkt";
import type { GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { ClusterExplanationSchema, SelectorExplanationSchema } from "#proto/gen/allocation/allocation_pb.ts";
import { ErrorInfoSchema } from "#proto/gen/google/rpc/error_details_pb.ts";
import { withoutEmpty } from "./fields.ts";
import { fromClusterExplanation, fromExplanation, toExplanation } from "./response.ts";

type Details = Pick<GameServerAllocationStatus, "explanation" | "clusters" | "pinnedCluster">;

export const DETAIL_TYPES = createRegistry(ErrorInfoSchema, ClusterExplanationSchema, SelectorExplanationSchema);

const OUTCOME_UNKNOWN = { reason: "OUTCOME_UNKNOWN", domain: "stadion.dev" };

/** The most important come first, because gRPC drops those that do not fit. */
export function toDetails({ pinnedCluster: cluster, clusters = [], explanation = [] }: Details = {}): Any[] {
  const infos = cluster === undefined ? [] : [create(ErrorInfoSchema, { ...OUTCOME_UNKNOWN, metadata: { cluster } })];
  return [
    ...infos.map((each) => anyPack(ErrorInfoSchema, each)),
    ...clusters.map((each) => anyPack(ClusterExplanationSchema, create(ClusterExplanationSchema, each))),
    ...explanation.map((each) => anyPack(SelectorExplanationSchema, toExplanation(each))),
  ];
}

export function fromDetails(details: readonly Any[]): Details {
  const info = details.flatMap((any) => anyUnpack(any, ErrorInfoSchema) ?? []).at(0);
  return {
    ...(info?.reason === OUTCOME_UNKNOWN.reason && { pinnedCluster: info.metadata.cluster ?? "" }),
    ...withoutEmpty({
      clusters: details.flatMap((any) => anyUnpack(any, ClusterExplanationSchema) ?? []).map(fromClusterExplanation),
      explanation: details.flatMap((any) => anyUnpack(any, SelectorExplanationSchema) ?? []).map(fromExplanation),
    }),
  };
}
