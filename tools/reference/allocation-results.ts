/** The table of allocation results. Its codes come from passing sample failures through the servers' own conversions. */

import {
  badPolicy,
  type Failure,
  failure,
  noServer,
  notUpdated,
  overloaded,
  pluginFailed,
  SHUTTING_DOWN,
  statusFailure,
} from "#allocation/failure.ts";
import { notConfirmed } from "#allocation/keys/confirm-claim.ts";
import { noSeats } from "#allocation/matches/join-errors.ts";
import { refused } from "#allocation/outcome.ts";
import { codeName, INVALID_REQUEST, toRpcFailure } from "#allocation/protocol/rpc-failure.ts";
import { unsupported } from "#allocation/route/route-confirmation.ts";
import { RETRYABLE, type Reason } from "#api/allocation/error-info.ts";
import { statusOf } from "#extensions/allocation-group.ts";
import { HTTP_STATUS } from "#net/grpc/rpc-error.ts";
import { code, table } from "./markdown.ts";

/** Without a sample, the codes vary. */
type Case = readonly [meaning: string, sample?: Failure];

const UNALLOCATED = noServer("UnAllocated");

const CASES: Readonly<Record<Reason, readonly Case[]>> = {
  NO_SERVER: [["No server matches.", UNALLOCATED]],
  WORLD_FULL: [["The world has no room.", UNALLOCATED]],
  WORLD_UNAVAILABLE: [["The world takes no players now.", UNALLOCATED]],
  WORLD_NOT_FOUND: [["The world does not exist.", UNALLOCATED]],
  MATCH_FULL: [
    ["The match has no room for the party that [joins](matches.md#join) it.", noSeats("MATCH_FULL", "").failure],
  ],
  MATCH_UNAVAILABLE: [["The match runs, but takes no players now.", noSeats("MATCH_UNAVAILABLE", "").failure]],
  CONTENTION: [["Other writers kept every matching server busy.", noServer("Contention")]],
  OVERLOADED: [
    ["The request cannot be served in time, or a [limit](limits.md#allocator) was reached.", overloaded("")],
  ],
  UNAVAILABLE: [
    ["The replica is starting, stopping, or paused after an etcd restore.", SHUTTING_DOWN.failure],
    ["The deadline passed before any write.", statusFailure("Timeout", "")],
    ["The write was rejected.", notUpdated(undefined)],
    ["Another cluster is unreachable.", failure("Unavailable", "")],
    ["The selected match [may be in an unreachable cluster](matches.md#with-several-clusters).", UNALLOCATED],
  ],
  OUTCOME_UNKNOWN: [
    [
      "A response was lost, or the deadline passed while the game was loading. Repeat the request only with the same idempotency key.",
    ],
  ],
  WORLD_IN_OTHER_FLEET: [["Another fleet uses the world's name.", UNALLOCATED]],
  UNKNOWN_NAMESPACE: [["The namespace does not exist.", UNALLOCATED]],
  UNKNOWN_FLEET: [["The fleet does not exist.", UNALLOCATED]],
  UNKNOWN_REGION: [["No policy has the region.", UNALLOCATED]],
  INVALID_REQUEST: [
    ["A field is invalid. In strict mode, REST returns 400.", statusFailure("Invalid", "")],
    ["The request is malformed, or has a mistake in strict mode.", statusFailure("BadRequest", "")],
    ["The path or method is wrong, or the body is too large."],
  ],
  KEY_REUSED: [
    [
      "The key belongs to a different request, holds an excluded server, or lost its seats to others.",
      statusFailure("Conflict", ""),
    ],
  ],
  KEYS_UNAVAILABLE: [["The cluster cannot store idempotency keys.", failure("Unknown", "")]],
  SERVER_ENDED: [["The match ended, or its claim timed out.", notConfirmed("SERVER_ENDED", "").failure]],
  UNKNOWN_KEY: [["A confirmation's key allocated nothing, or has expired.", notConfirmed("UNKNOWN_KEY", "").failure]],
  LOAD_TIMEOUT: [
    [
      "Each server that was tried failed or did not load in time. If the request's values may be at fault, the metadata `parameters` names them.",
      statusFailure("Gone", ""),
    ],
  ],
  CONFIRM_UNSUPPORTED: [["A confirmation's cluster runs Agones or an older Stadion.", unsupported("")]],
  PLUGIN_FAILED: [
    [
      "The [Wasm plugin](allocation.md#wasm-plugins) could not be loaded, failed, or made a forbidden change.",
      pluginFailed(""),
    ],
  ],
  BAD_POLICY: [
    [
      "No multi-cluster policy matches, its Secret or address is unusable, or its cluster cannot run the request's Wasm plugin.",
      badPolicy("").failure,
    ],
  ],
  UNAUTHENTICATED: [["The token is missing or invalid.", statusFailure("Unauthorized", "")]],
  PERMISSION_DENIED: [["The caller lacks the namespace or permission.", statusFailure("Forbidden", "")]],
  MATCH_NOT_FOUND: [["A [match call](matches.md) named an unknown match.", statusFailure("NotFound", "")]],
  SERVER_SHARED: [["The match was not ended, because its server may host others.", statusFailure("Gone", "")]],
};

function codesOf(sample: Failure | undefined): string[] {
  if (!sample) return ["varies", "varies", "varies"];
  const outcome = refused(sample);
  const grpc = toRpcFailure(outcome).code;
  const aggregated = sample.state ?? statusOf(outcome, new AbortController().signal).code;
  const name =
    grpc === INVALID_REQUEST
      ? grpc
      : code(
          codeName(grpc)
            .replace(/\B[A-Z]/g, "_$&")
            .toUpperCase(),
        );
  return [name, HTTP_STATUS[codeName(grpc)], aggregated].map(String);
}

function resultTable(retryable: boolean): string {
  const reasons = (Object.keys(RETRYABLE) as Reason[]).filter((reason) => RETRYABLE[reason] === retryable);
  const rows = reasons.flatMap((reason) =>
    CASES[reason].map(([meaning, sample]) => [code(reason), meaning, ...codesOf(sample)]),
  );
  return table(["Reason", "Meaning", "gRPC", "REST", "Aggregated API"], rows);
}

export const resultBlocks = (): Map<string, string> =>
  new Map([
    ["retryable results", resultTable(true)],
    ["other results", resultTable(false)],
  ]);
