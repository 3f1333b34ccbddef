/** The limits of the local cluster and of the tools on a user's machine. */

import * as groups from "#allocation/report/request-counts.ts";
import * as input from "#api/meta/input-limits.ts";
import * as object from "#api/meta/object.ts";
import * as patch from "#api/meta/patch/json-patch.ts";
import * as simulate from "#cli/commands/simulate.ts";
import * as names from "#cli/completion/names.ts";
import * as logs from "#cli/logs/fleet-logs.ts";
import * as report from "#cli/migrate/report.ts";
import * as candidates from "#cli/simulate/candidates.ts";
import * as layout from "#cli/simulate/trace/layout.ts";
import * as trace from "#cli/simulate/trace/options.ts";
import * as overview from "#dashboard/allocation-status.ts";
import * as cache from "#dashboard/cluster-cache.ts";
import * as clusters from "#dashboard/clusters.ts";
import * as history from "#dashboard/history.ts";
import * as views from "#dashboard/protocol.ts";
import * as dashboard from "#dashboard/site.ts";
import * as timelines from "#dashboard/timelines.ts";
import * as ended from "#diagnosis/ends/observed-matches.ts";
import * as archive from "#local/backup/archive.ts";
import * as folder from "#local/data-folder.ts";
import * as fieldSet from "#local-kube/apiserver/apply/field-set.ts";
import * as config from "#local-kube/apiserver/builtins/config.ts";
import * as merge from "#local-kube/apiserver/patch/strategic-merge.ts";
import * as agent from "#local-kube/node/agent.ts";
import * as endedLogs from "#local-kube/node/logs/ended-logs.ts";
import * as serverFiles from "#local-kube/node/logs/server-files.ts";
import * as node from "#local-kube/node/node-registration.ts";
import * as objects from "#local-kube/store/objects.ts";
import * as body from "#net/http/read-body.ts";
import * as apply from "#operations/apply.ts";
import * as builds from "#operations/builds.ts";
import * as problems from "#operations/manifest-errors/source.ts";
import * as manifests from "#operations/manifests.ts";
import * as replay from "#replay/simulate.ts";
import * as line from "#wrapper/wait-for-line.ts";
import * as ports from "../../../src/start-api/port-block.ts";
import { count, type LimitTables, size, time } from "./format.ts";

function logBudget(ending: keyof typeof endedLogs.LIMITS.budgets): string {
  const { pods, bytes } = endedLogs.LIMITS.budgets[ending];
  return `${count(pods)} servers, ${size(bytes)}`;
}

export const LOCAL_LIMITS: LimitTables = {
  local: [
    ["API request body", size(body.MAX_BODY_BYTES)],
    ["Stored object", `${size(objects.MAX_OBJECT_BYTES)}, with ${size(object.ANNOTATIONS_MAX_BYTES)} of annotations`],
    ["ConfigMap or Secret data", size(config.MAX_DATA_BYTES)],
    ["Game servers and other Pods", `${count(node.MAX_PODS)}. Further ones wait, with "Too many pods".`],
    ["Path of the data folder, except on Windows", size(folder.MAX_PATH_BYTES)],
    ["Backup", `${size(archive.MAX_BYTES)}, ${count(archive.MAX_FILES)} files`],
    [
      "Clusters of `start()` per machine",
      `${count((ports.LAST + 1 - ports.FIRST) / ports.BLOCK_SIZE)}, with ${count(ports.BLOCK_SIZE - 1)} game ports each`,
    ],
    ["A running game's log", `Rotated at ${size(agent.DEFAULT_LOG_BYTES)}`],
    ["An ended server's log", `The last ${size(endedLogs.LIMITS.maxPodBytes)}, for ${time(endedLogs.LIMITS.maxAgeMs)}`],
    [
      "Files of ended servers",
      `${count(serverFiles.FILE_LIMITS.maxServerFiles)} for each server, and ${size(serverFiles.FILE_LIMITS.maxFleetBytes)} for each fleet's failures. Its normal ends get as much again.`,
    ],
  ],
  cli: [
    ["Manifest file", size(manifests.MAX_FILE_BYTES)],
    ["Kubeconfig, or the file of `sdk-server --local`", size(input.MAX_CONFIG_BYTES)],
    ["`logs --follow`", `${count(logs.MAX_FOLLOWED)} servers at a time`],
    ["`--ready-on-log`", `Searches the first ${count(line.MAX_LINE_CHARS)} characters of a line`],
  ],
  simulator: [
    [
      "Trace file",
      `${size(trace.MAX_BYTES)}, ${count(trace.MAX_LINES)} lines, ${count(trace.MAX_LINE_LENGTH)} characters per line`,
    ],
    ["Start of the samples", `Within ${count(layout.MAX_HEAD_ROWS)} rows`],
    ["A sample's count", count(trace.MAX_VALUE)],
    ["Simulated time", `${count(trace.MAX_SPAN_YEARS)} years`],
    ["Requests", `${count(simulate.MAX_REQUESTS)} in all, ${count(replay.MAX_REQUESTS_PER_SECOND)} a second`],
    ["Matches at the start, or after a gap", count(replay.MAX_MATCHES)],
    ["Autoscalers", count(candidates.MAX_CANDIDATES)],
  ],
  dashboard: [
    ["Charts", `The last ${time(history.VISIBLE_SAMPLES * history.SAMPLE_MS)}`],
    ["Ended servers", `All records, and ${count(ended.MAX_ENDED)} servers that ended while it ran`],
    [
      "Ended matches",
      `The history, all records, ${count(ended.MAX_ENDED)} that failed and ${count(ended.MAX_ENDED)} others`,
    ],
    ["A timeline", `The last ${count(timelines.MAX_TRANSITIONS)} entries`],
    ["A log", `The last ${count(views.MAX_LOG_LINES)} lines`],
    ["A template diff", `${count(views.MAX_DIFF_LINES)} lines`],
    ["The overview", `${count(overview.MAX_PROBLEMS)} problems, ${count(clusters.MAX_CLUSTERS)} clusters`],
    [
      "Watched namespaces, without cluster-wide access",
      `The ${count(cache.MAX_NAMESPACE_CACHES)} most recently viewed`,
    ],
    ["Request body", size(dashboard.MAX_BODY_BYTES)],
  ],
  "local internals": [
    ["Logs of failed matches", logBudget("failedMatch")],
    ["Logs of other matches", logBudget("match")],
    ["Logs by match ID", "The limits of an ended server's log and of matches' logs, counted separately"],
    ["Logs of failures outside a match", logBudget("failed")],
    ["Logs of other ended servers", logBudget("other")],
    [
      "JSON Patch",
      `${count(patch.JSON_PATCH_MAX_OPERATIONS)} operations, which copy at most ${size(patch.COPY_LIMIT)}`,
    ],
    ["Strategic merge patch", `${count(merge.MAX_SAME_KEY)} items of one list with the same merge key`],
    [
      "Field ownership in server-side apply",
      `Tracked to ${count(fieldSet.MAX_PATH_STEPS)} levels, or paths of ${count(fieldSet.MAX_PATH_CHARS)} characters`,
    ],
    ["Errors shown per object", count(problems.MAX_PROBLEMS)],
    [
      "Files that `run` compares by content",
      `${size(builds.MAX_HASHED_BYTES)} in all; the rest by size and modification time`,
    ],
    [
      "Kinds of request that a replica reports to `status`",
      `${count(groups.MAX_GROUPS.withSelectors)} with their selectors, and ${count(groups.MAX_GROUPS.withName)} with their fleet's name (${count(groups.MAX_GROUPS.withServedFleet)} for served requests). The rest are only counted.`,
    ],
    ["Change cause that `run` records", `Truncated to ${count(apply.MAX_CAUSE_LENGTH)} characters`],
    ["Findings that `migrate check` shows as text", `${count(report.MAX_PRINTED_FINDINGS)} per check`],
    ["Shell completion", `${count(names.MAX_NAMES)} names, ${time(names.TIMEOUT_MS)}`],
  ],
};
