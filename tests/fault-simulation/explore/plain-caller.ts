/** A matchmaker that was written for Agones. It sends each request once, without a key. */
import { Credentials } from "../../../clients/node/src/credentials.ts";
import { type AllocateRequest, type Allocation, OutcomeUnknownError } from "../../../clients/node/src/index.ts";
import { toPlan } from "../../../clients/node/src/request.ts";
import { toAllocation, toError } from "../../../clients/node/src/response.ts";
import { Transport, TransportError } from "../../../clients/node/src/transport.ts";

const TIMEOUT_MS = 10_000;

export async function allocateOnce(url: string, request: AllocateRequest): Promise<Allocation> {
  const plan = toPlan(request, "default");
  const transport = new Transport(url, new Credentials({}));
  const response = await transport.send({ body: JSON.stringify(plan.body), limitMs: TIMEOUT_MS });
  if (response instanceof TransportError) throw new OutcomeUnknownError(response.message);
  if (!response.body?.gameServerName) throw toError(response, url);
  return toAllocation(response.body, url, plan, async () => {});
}
