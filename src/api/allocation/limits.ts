/** The limits of an allocation request. docs/reference/limits.md lists them for users. */

/** The size of a request body, as in the Kubernetes API. */
export const MAX_REQUEST_BYTES = 3 * 1024 * 1024;
/** Entries in each of `selectors`, `preferred` and `priorities`. */
export const MAX_SELECTORS = 1000;
/** Label, expression, counter and list conditions in all selectors together; also counter actions, and list actions. */
export const MAX_CLAUSES = 10_000;
/** Tests of one server against one condition that an explanation may take. */
export const MAX_EXPLAIN_TESTS = 1_000_000;
export const MAX_KEY_LENGTH = 255;
/** Entries in `multiClusterSetting.latencies`: enough for 100 players and 50 regions. */
export const MAX_LATENCIES = 5000;
export const MAX_LATENCY_MS = 60_000;
export const MAX_PLAYER_BYTES = 255;
/** Kubernetes ends a request after 60 seconds. The rest is left for the write. */
export const MAX_WAIT_SECONDS = 50;
/** How long a client waits for the response to an allocation. */
export const RESPONSE_TIMEOUT_MS = 65_000;
export const MAX_CLAIM_TIMEOUT_SECONDS = 86_400;
export const MAX_LOAD_SECONDS = 600;
export const MAX_MATCH_ID_LENGTH = 1024;
export const MAX_HOLD_SECONDS = 86_400;
export const DEFAULT_HOLD_SECONDS = 30;
export const DEFAULT_SEAT_LIST = "players";
/** The values that one request holds, as JSON. They are recorded in an annotation. */
export const MAX_HELD_BYTES = 64 * 1024;
/** Requests in progress in one process. One fleet can have four fifths of this limit and of the next two. */
export const MAX_PENDING_REQUESTS = 12_500;
/** Of those, requests with `waitSeconds`. The rest of the queue stays available to requests that do not wait. */
export const MAX_WAITING_REQUESTS = 6250;
/** Waiting requests that hold a slot of the API server, by default. It suits the priority levels of the chart. */
export const DEFAULT_MAX_API_WAITS = 50;
/**
 * The least limit on all requests that hold such a slot, by default. One fleet's share covers a burst of 50. It must stay below the
 * 74 slots that `workload-low` can reach on a small API server, because the requests' own updates need slots too.
 */
export const DEFAULT_MIN_REQUEST_LIMIT = 66;
/** Game servers that one process updates at once, by default. It bounds the servers that departing callers can leave behind. */
export const DEFAULT_MAX_WRITES = 10;
/** The minimum time for which an idempotency key is remembered. */
export const KEY_RETENTION_MS = 600_000;
/** A key outlasts its claim timeout by at least this much. Repeats may extend the claim by half of it. */
export const CLAIM_MARGIN_MS = 120_000;
/** The most that joins add to a claim timeout, all together. */
export const MAX_CLAIM_EXTENSION_MS = 300_000;
/** New idempotency keys that one process accepts for a namespace in a burst, and on average within the retention time. */
export const MAX_KEYS = 100_000;

export const MAX_EXCLUDED_SERVERS = 100;

/** The time for one call of a Wasm plugin, with the start of its instance. */
export const PLUGIN_TIMEOUT_MS = 5000;
export const MAX_PLUGIN_OUTPUT_BYTES = 3 * 1024 * 1024;
/** The compiled modules that one process keeps, by default. */
export const DEFAULT_WASM_CACHE_SIZE = 10;
