/** An allocation that cannot succeed, to learn without a caller's request whether an allocator still fails its calls. */
import { randomUUID } from "node:crypto";
import { create } from "@bufbuild/protobuf";
import { FORWARDED_KEY_PREFIX } from "#api/allocation/coordination.ts";
import { type AllocationRequest, AllocationRequestSchema } from "#proto/gen/allocation/allocation_pb.ts";

/** No autoscaler is there to be told of the refusal, which would be a write. */
export const TEST_NAMESPACE = "stadion-test-allocation";

/** No server has its label. Its key makes every version of Stadion read from the API server. */
export function testAllocation(): AllocationRequest {
  const id = randomUUID();
  const selector = { matchLabels: { "stadion.dev/test-allocation": id } };
  return create(AllocationRequestSchema, {
    namespace: TEST_NAMESPACE,
    gameServerSelectors: [selector],
    requiredGameServerSelector: selector,
    idempotencyKey: FORWARDED_KEY_PREFIX + id,
  });
}
