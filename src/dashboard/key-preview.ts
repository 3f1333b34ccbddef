/** What the idempotency key or match ID of a request would get, and whether its launch parameters are valid. Only the cluster's allocator knows that. */
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { GAMESERVERALLOCATIONS } from "#api/allocation/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isInvalid } from "#api/meta/status.ts";
import { pathOf } from "#kube/resource.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { errorInfoIn, withPlainMessage } from "#operations/allocation-failure.ts";
import { callMatches } from "#operations/match-calls.ts";
import type { DryRun } from "./allocation-protocol.ts";
import { explain } from "./errors.ts";

const TIMEOUT_MS = 5000;
/** The address may have another match by now. */
export const MATCH_HAS_ENDED = "this match has ended, so use another ID";

/** Empty if the key has no result, so that the selectors decide. */
export async function previewKey(
  transport: Transport,
  request: GameServerAllocation,
): Promise<Pick<DryRun, "runningOn" | "refusal" | "unknown">> {
  const { namespace = "" } = request.metadata;
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    await requireStadion(transport, namespace, signal);
    const response = await transport.exchange({
      method: "POST",
      path: pathOf(GAMESERVERALLOCATIONS, namespace),
      query: { dryRun: "All" },
      body: request as unknown as JsonObject,
      signal,
    });
    const { status } = GAMESERVERALLOCATIONS.decode(response as JsonObject);
    if (status?.ended) return { refusal: MATCH_HAS_ENDED };
    return status?.replayed ? { runningOn: status.gameServerName } : {};
  } catch (error) {
    const isRefused = isInvalid(error) || errorInfoIn(error)?.reason === "KEY_REUSED";
    return isRefused ? { refusal: explain(withPlainMessage(error)) } : { unknown: explain(error) };
  }
}

/** Agones would ignore `dryRun`, and allocate. It has no match service, so this read fails there. */
async function requireStadion(transport: Transport, namespace: string, signal: AbortSignal): Promise<void> {
  const lookup = { namespace, matchId: "stadion-dry-run" };
  await callMatches(transport, "getMatch", lookup, signal).catch((error: unknown) => {
    if (!errorInfoIn(error)) throw error;
  });
}
