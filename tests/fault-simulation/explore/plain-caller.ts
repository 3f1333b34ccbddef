/** A matchmaker without a client library. It sends each request once, and has a key only if it has a match ID. */
import { Credentials } from "../../../clients/node/src/credentials.ts";
import {
  type AllocateRequest,
  type Allocation,
  OutcomeUnknownError,
  ServerEndedError,
  UnavailableError,
} from "../../../clients/node/src/index.ts";
import { toPlan } from "../../../clients/node/src/request.ts";
import { toAllocation, toError } from "../../../clients/node/src/response.ts";
import { Transport, TransportError } from "../../../clients/node/src/transport.ts";

/** Longer than an allocator retries a write. */
const TIMEOUT_MS = 40_000;

export async function allocateOnce(url: string, request: AllocateRequest): Promise<Allocation> {
  const plan = toPlan(request, "default");
  const transport = new Transport(url, new Credentials({}));
  const response = await transport.send({
    body: JSON.stringify({ ...plan.body, ...(plan.isMatch && { idempotencyKey: plan.key }) }),
    limitMs: TIMEOUT_MS,
  });
  if (response instanceof TransportError) throw new OutcomeUnknownError(response.message);
  const { body } = response;
  if (body?.ended) throw new ServerEndedError("the match has ended");
  if (body?.gameServerName) return toAllocation(body, url, plan, async () => {});
  const error = toError(response, url);
  // From the allocator, only this reason means that the request may have taken a server.
  const isRefusal = body && error instanceof OutcomeUnknownError && error.reason !== "OUTCOME_UNKNOWN";
  throw isRefusal ? new UnavailableError(error.message, { reason: error.reason }) : error;
}
