/** Decoders built from Agones' definitions may refuse what Stadion adds to a response. These rules say who gets it. */
import type { ErrorInfo } from "./error-info.ts";
import type { GameServerAllocationSpec } from "./gameserverallocation.ts";

const ADDED = [
  "explain",
  "idempotencyKey",
  "waitSeconds",
  "claimTimeoutSeconds",
  "exclusiveKey",
  "confirm",
  "matchId",
  "loadSeconds",
] as const;

/** Whether a request, as a spec or as a protobuf message, has any field that Agones lacks. */
export function usesAdditions(
  request: Pick<GameServerAllocationSpec, (typeof ADDED)[number] | "lists" | "parameters"> & {
    readonly excludeServers?: readonly string[];
    readonly multiClusterSetting?: { readonly latencies?: readonly unknown[]; readonly maxLatencyMs?: number };
  },
): boolean {
  const { latencies, maxLatencyMs } = request.multiClusterSetting ?? {};
  return (
    ADDED.some((name) => request[name]) ||
    Boolean(latencies?.length || maxLatencyMs || request.excludeServers?.length) ||
    Object.keys(request.parameters ?? {}).length > 0 ||
    Object.values(request.lists ?? {}).some((list) => list?.holdSeconds)
  );
}

/** The error's code says as much, so a request with only Agones' fields gets the error without it. */
export const isRoutine = ({ reason, metadata }: ErrorInfo): boolean =>
  !metadata && reason !== "OUTCOME_UNKNOWN" && reason !== "BAD_POLICY";
