/** The limits that a matchmaker meets. */

import * as budgets from "#allocation/matches/budgets.ts";
import * as pages from "#allocation/matches/service.ts";
import * as load from "#allocation/matches/steps/await-load.ts";
import * as matchIndex from "#allocation/matches/this-cluster/match-index.ts";
import * as matchRequest from "#allocation/matches/validate.ts";
import * as processor from "#allocation/processor/processor-server.ts";
import * as protocol from "#allocation/processor/protocol.ts";
import * as mistakes from "#allocation/protocol/mistakes.ts";
import * as probes from "#allocation/route/decide-probed.ts";
import * as remote from "#allocation/route/remote-connection.ts";
import * as access from "#allocation/serve/access-report.ts";
import * as grpcRoute from "#allocation/serve/grpc-route.ts";
import * as matchRoutes from "#allocation/serve/match-routes.ts";
import * as batch from "#allocation/write/batch.ts";
import * as request from "#api/allocation/limits.ts";
import * as placement from "#api/allocation/placement.ts";
import * as token from "#api/allocation/token.ts";
import * as clientTrust from "#hooks/client-trust.ts";
import * as grpcHandler from "#net/connect/grpc-handler.ts";
import * as peer from "#net/connect/peer.ts";
import * as session from "#net/grpc/session-options.ts";
import * as anchors from "#net/tls/trust-anchors.ts";
import * as trust from "#net/tls/trust-limits.ts";
import * as extism from "#plugins/extism-host.ts";
import * as memory from "#plugins/limit-memory.ts";
import * as modules from "#plugins/module-cache.ts";
import * as threads from "#plugins/thread-pool.ts";
import * as seats from "#rules/allocation/hold-seats.ts";
import * as matchIds from "#rules/match/names.ts";
import * as client from "../../../clients/node/src/client.ts";
import { count, type LimitTables, size, time } from "./format.ts";

export const ALLOCATION_LIMITS: LimitTables = {
  requests: [
    ["Request body", size(request.MAX_REQUEST_BYTES)],
    ["`selectors`, `preferred`, `priorities`", `${count(request.MAX_SELECTORS)} entries each`],
    ["Conditions in all selectors; counter actions; list actions", `${count(request.MAX_CLAUSES)} each`],
    ["`idempotencyKey`, `exclusiveKey`", `${count(request.MAX_KEY_LENGTH)} visible ASCII characters`],
    ["`matchId`", `${count(request.MAX_MATCH_ID_LENGTH)} characters`],
    ["`excludeServers`", `${count(request.MAX_EXCLUDED_SERVERS)} names`],
    ["`waitSeconds`", `${count(request.MAX_WAIT_SECONDS)}, to stay within Kubernetes' request timeout`],
    ["`loadSeconds`", `${count(request.MAX_LOAD_SECONDS)}, on each of up to ${count(load.MAX_SERVERS)} servers`],
    ["`waitSeconds` plus `loadSeconds`, on the Kubernetes API", count(request.MAX_WAIT_SECONDS)],
    ["`claimTimeoutSeconds`", count(request.MAX_CLAIM_TIMEOUT_SECONDS)],
    ["`holdSeconds`", count(request.MAX_HOLD_SECONDS)],
    ["Seats that one request holds", `${size(request.MAX_HELD_BYTES)} as JSON`],
    ["A server's annotations with those seats", `${size(seats.ANNOTATIONS_BUDGET)}, or it does not match`],
    ["`latencies`", `${count(request.MAX_LATENCIES)} entries`],
    ["`latencies[].player`", size(request.MAX_PLAYER_BYTES)],
    ["`latencies[].region`", `${count(placement.MAX_REGION_LENGTH)} characters`],
    ["`maxLatencyMs`", count(request.MAX_LATENCY_MS)],
    ["Download of a Wasm plugin", "As for [autoscalers](#autoscalers)"],
    ["Function of a Wasm plugin", `${count(memory.MAX_FUNCTION_COST)}, as its locals times its bytes`],
    [
      "Call of a Wasm plugin",
      `${time(request.PLUGIN_TIMEOUT_MS)}, ${size(memory.MAX_MEMORY_BYTES)} of its own memory, ${size(extism.MAX_BYTES)} of host memory, ${size(request.MAX_PLUGIN_OUTPUT_BYTES)} of output`,
    ],
  ],
  allocator: [
    [
      "Requests in progress",
      `${count(request.MAX_PENDING_REQUESTS)}, of which ${count(request.MAX_WAITING_REQUESTS)} may wait`,
    ],
    [
      "The same on the aggregated API, with the default [priority levels](flow-control.md)",
      `${count(2 * request.DEFAULT_MAX_API_WAITS)}, of which ${count(request.DEFAULT_MAX_API_WAITS)} may wait`,
    ],
    [
      "Requests in progress with `loadSeconds`",
      `${count(request.MAX_WAITING_REQUESTS)}; on the aggregated API, half as many as may wait`,
    ],
    [
      "New idempotency keys per namespace",
      `${count(request.MAX_KEYS)} at once, then as many every ${time(request.KEY_RETENTION_MS)}`,
    ],
    ["Wasm modules being downloaded", count(modules.MAX_DOWNLOADS)],
    [
      "Wasm calls running at once",
      `${count(threads.MAX_THREADS)}, and ${count(threads.MAX_THREADS_PER_PLUGIN)} of one function; others queue`,
    ],
    ["Namespaces per token", count(token.MAX_TOKEN_NAMESPACES)],
    [
      "Connection without valid credentials",
      `Closed after ${time(peer.UNAUTHENTICATED_MS)} or ${count(peer.MAX_REJECTED_REQUESTS)} requests`,
    ],
    [
      "Probed endpoints of other clusters",
      `${count(probes.MAX_PROBED_ENDPOINTS)} in all, and the first ${count(probes.MAX_PROBED_ENDPOINTS_PER_POLICY)} of each policy`,
    ],
  ],
  matches: [
    ["REST request body", size(matchRoutes.MAX_BODY_BYTES)],
    ["A call's duration, except for a join", time(pages.MAX_CALL_MS)],
    ["A join's `players`, as JSON", size(request.MAX_HELD_BYTES)],
    ["Time that joins add to a claim timeout", time(request.MAX_CLAIM_EXTENSION_MS)],
    ["`labels`", count(matchRequest.MAX_LABELS)],
    ["`pageSize`", count(pages.MAX_PAGE_SIZE)],
    ["Listing, per caller and replica", `Slowed to about ${count(budgets.MATCHES_PER_SECOND)} matches a second`],
    ["Matches in one `CheckMatches`", count(pages.MAX_CHECKED)],
    ["Checking, per caller and replica", `${count(budgets.CHECKS_PER_SECOND)} matches a second`],
    [
      "Ended matches that a replica remembers",
      `About ${count(matchIndex.MAX_ENDED_KEYS / 2)}, for up to ${time(matchIndex.ENDED_MS)}`,
    ],
    [
      "Match IDs that a shared server remembers",
      `The first, and as many recent ones as fit in ${count(matchIds.MAX_HOSTED_LENGTH)} characters`,
    ],
  ],
  trust: [
    [
      "An entry of a namespace's Secret",
      `${size(trust.KEY_LIMITS.bytes)}, ${count(trust.KEY_LIMITS.certificates)} certificates`,
    ],
    [
      "A namespace's file in the list",
      `${size(trust.KEY_LIMITS.bytes * trust.KEYS_PER_FILE)}, ${count(trust.KEY_LIMITS.certificates * trust.KEYS_PER_FILE)} certificates`,
    ],
    ["A certificate's subject or issuer", size(trust.KEY_LIMITS.nameBytes)],
    ["Intermediate CAs below a namespace's CA", count(anchors.MAX_CHAIN_LENGTH - 1)],
    ["The whole list", `${size(clientTrust.MAX_TRUST_LIST_BYTES)}; namespaces share the free space equally`],
    ["The names of all certificates", `${count(trust.MAX_NAMES_BYTES)} bytes`],
    [
      `The names of all certificates, when adding a namespace whose own names exceed ${size(trust.LARGE_NAMESPACE.aboveBytes)}`,
      size(trust.LARGE_NAMESPACE.maxNamesBytes),
    ],
  ],
  "allocator internals": [
    ["An explanation", `Stops after ${count(request.MAX_EXPLAIN_TESTS)} tests of a server against a condition`],
    ["Reported mistakes", `The first ${count(mistakes.MAX_MISTAKES)}`],
    ["Requests in one merged write", `${count(batch.MAX_MERGED)}; the rest go into later writes`],
    [
      "Concurrent gRPC calls per connection",
      `${count(session.SESSION_OPTIONS.settings.maxConcurrentStreams)}; the client queues the rest`,
    ],
    ["Partly received gRPC requests, in all", size(grpcHandler.MAX_INCOMPLETE_BYTES)],
    [
      "gRPC error",
      `Truncated to ${size(grpcRoute.MAX_MESSAGE_BYTES)}, with ${size(grpcRoute.MAX_DETAIL_BYTES)} of details`,
    ],
    ["Certificate names in metrics", `${count(access.MAX_CERTIFICATE_LABELS)}; the rest count as "other"`],
    ["Response from another cluster", size(remote.MAX_RESPONSE_BYTES)],
    [
      "Batch sent to the processor",
      `${size(protocol.MAX_BATCH_BYTES)}, ${count(processor.MAX_BATCH_REQUESTS)} requests`,
    ],
    [
      "Joins in progress in a replica",
      `${count(request.MAX_WAITING_REQUESTS)}, of which one fleet can have four fifths`,
    ],
    [
      "Ended matches without a stored UID that it also remembers",
      `${count(matchIndex.MAX_PLAIN_ENDS)}, for up to ${time(matchIndex.ENDED_MS)}`,
    ],
    ["Matches whose endpoint a client remembers", `The last ${count(client.MAX_MATCHES)}`],
  ],
};
