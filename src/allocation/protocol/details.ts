/** The `details` of a gRPC status: the reason, and explanations. */
import { create, createRegistry } from "@bufbuild/protobuf";
import { type Any, anyPack, anyUnpack } from "@bufbuild/protobuf/wkt";
import type { ErrorInfo, Reason } from "#api/allocation/error-info.ts";
import type { GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { ClusterExplanationSchema, SelectorExplanationSchema } from "#proto/gen/allocation/allocation_pb.ts";
import { type ErrorInfo as ErrorInfoMessage, ErrorInfoSchema } from "#proto/gen/google/rpc/error_details_pb.ts";
import { withoutEmpty } from "./fields.ts";
import { fromClusterExplanation, fromExplanation, toExplanation } from "./response.ts";

export type Details = Pick<GameServerAllocationStatus, "errorInfo" | "explanation" | "clusters">;

export const DETAIL_TYPES = createRegistry(ErrorInfoSchema, ClusterExplanationSchema, SelectorExplanationSchema);

const DOMAIN = "stadion.dev";

/** The most important come first, because gRPC drops those that do not fit. */
export function toDetails({ errorInfo, clusters = [], explanation = [] }: Details): Any[] {
  return [
    ...(errorInfo ? [anyPack(ErrorInfoSchema, create(ErrorInfoSchema, { ...errorInfo, domain: DOMAIN }))] : []),
    ...clusters.map((each) => anyPack(ClusterExplanationSchema, create(ClusterExplanationSchema, each))),
    ...explanation.map((each) => anyPack(SelectorExplanationSchema, toExplanation(each))),
  ];
}

export function fromDetails(details: readonly Any[]): Details {
  return withoutEmpty({
    errorInfo: fromErrorInfos(details.flatMap((any) => anyUnpack(any, ErrorInfoSchema) ?? [])),
    clusters: details.flatMap((any) => anyUnpack(any, ClusterExplanationSchema) ?? []).map(fromClusterExplanation),
    explanation: details.flatMap((any) => anyUnpack(any, SelectorExplanationSchema) ?? []).map(fromExplanation),
  });
}

/** Skips the reasons of proxies, and any that could not be passed on in a header. */
export function fromErrorInfos(infos: readonly ErrorInfoMessage[]): ErrorInfo | undefined {
  const info = infos.find(({ domain, reason }) => domain === DOMAIN && /^[A-Z][A-Z0-9_]{1,62}$/.test(reason));
  return info && { reason: info.reason as Reason, ...withoutEmpty({ metadata: info.metadata }) };
}
