/** Settings that several programs share. */

import { LIST_MAX_ITEMS } from "#api/agones/constants.ts";
import {
  DEFAULT_MAX_API_WAITS,
  DEFAULT_MAX_WRITES,
  DEFAULT_MIN_REQUEST_LIMIT,
  DEFAULT_WASM_CACHE_SIZE,
} from "#api/allocation/limits.ts";
import {
  CLIENT_PERMISSIONS_HELP,
  type ClientPermissions,
  parseClientPermissions,
} from "#api/allocation/permissions.ts";
import { DEFAULT_HISTORY_LIMIT, MAX_HISTORY_LIMIT } from "#api/endings/history-limits.ts";
import type { Option } from "#runtime/config.ts";
import { integer, oneOf, text } from "#runtime/config.ts";

export const commonSettings = {
  "feature-gates": text({
    default: "",
    help: "feature gates as a URL query string, such as PlayerTracking=true&CountsAndLists=false",
  }),
  "log-level": oneOf(["trace", "debug", "info", "warn", "error"], {
    default: "info",
    help: "minimum log level",
  }),
};

export const historySettings = {
  "match-history-limit": integer({
    default: DEFAULT_HISTORY_LIMIT,
    min: 0,
    max: MAX_HISTORY_LIMIT,
    help: "how many ended matches the cluster keeps; 0 turns the history off, and deletes it",
  }),
};

export const listSettings = {
  "max-list-items": integer({
    default: LIST_MAX_ITEMS,
    min: 1,
    help: "the largest capacity that a game or an allocation may give a list in a cluster; must match the CRDs",
  }),
};

/** For the program behind the aggregated API. */
export const apiWaitSettings = {
  "max-waiting-allocations": integer({
    default: DEFAULT_MAX_API_WAITS,
    min: 1,
    help: "allocations that this replica lets wait for a server, each on a slot of the API server; it holds twice as many in all",
  }),
  "min-request-limit": integer({
    default: DEFAULT_MIN_REQUEST_LIMIT,
    min: 0,
    help: "the least limit on all allocations that this replica holds, however few may wait",
  }),
  "max-waiting-outside-gke": integer({
    default: 0,
    min: 0,
    help: "raises --max-waiting-allocations to this number if the cluster is not GKE",
  }),
};

/** For the programs that allocate. */
export const engineSettings = {
  "max-allocation-writes": integer({
    default: DEFAULT_MAX_WRITES,
    min: 1,
    help: "game servers that this replica updates at once; other allocations queue, where they can be cancelled",
  }),
  ...listSettings,
  "wasm-cache-size": integer({
    default: DEFAULT_WASM_CACHE_SIZE,
    min: 1,
    help: "compiled Wasm modules that this replica keeps for allocations",
  }),
  "reserved-secrets": text({
    default: "",
    help: "comma-separated NAMESPACE/NAME of Secrets that multi-cluster policies may not use",
  }),
};

export const clientPermissionsOption: Option<ClientPermissions | undefined> = {
  default: undefined,
  help: CLIENT_PERMISSIONS_HELP,
  kind: "comma-separated entries such as backend=read+end",
  parse: parseClientPermissions,
};
