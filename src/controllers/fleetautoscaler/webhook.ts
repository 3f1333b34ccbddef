import type { UrlConfiguration } from "#api/autoscaling/policy.ts";
import { type FleetAutoscaleResponse, ReviewError, responseOf } from "#api/autoscaling/review.ts";
import { type JsonValue, parseJson, stringifyJson } from "#api/meta/json.ts";
import { PolicyServer, type ResolveService } from "#plugins/policy-server.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Reviewer } from "./evaluate.ts";

/** Far larger than any normal response. */
export const MAX_RESPONSE_BYTES = 1024 * 1024;

/** A reviewer that POSTs the review as JSON to a webhook, which returns it with a response. */
export function openWebhook(configuration: UrlConfiguration, clock: Clock, resolveService?: ResolveService): Reviewer {
  const server = new PolicyServer(configuration, clock, resolveService);
  return {
    review: async (review, signal) =>
      readResponse(
        await server.request({
          method: "POST",
          body: stringifyJson(review),
          maxBytes: MAX_RESPONSE_BYTES,
          signal,
        }),
      ),
    close: () => server.close(),
  };
}

/** Parses the response from an encoded review. Throws `ReviewError`. */
export function readResponse(bytes: Uint8Array): FleetAutoscaleResponse {
  const text = new TextDecoder().decode(bytes);
  let review: JsonValue;
  try {
    review = parseJson(text);
  } catch (error) {
    throw new ReviewError(`the response is not valid JSON: ${(error as Error).message}`, { cause: error });
  }
  return responseOf(review);
}
