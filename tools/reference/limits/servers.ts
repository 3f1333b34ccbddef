/** The limits of game servers and fleets, and of what is recorded about them. */

import * as common from "#api/agones/common.ts";
import * as constants from "#api/agones/constants.ts";
import * as gameServer from "#api/agones/gameserver/gameserver.ts";
import * as launch from "#api/agones/gameserver/launch.ts";
import * as metadata from "#api/agones/gameserver/validate-metadata.ts";
import * as cron from "#api/autoscaling/cron.ts";
import * as retention from "#controllers/endings/decide-retention.ts";
import * as stops from "#controllers/endings/failed-stops.ts";
import * as keeper from "#controllers/endings/record-keeper.ts";
import * as wasm from "#controllers/fleetautoscaler/wasm-plugin.ts";
import * as webhook from "#controllers/fleetautoscaler/webhook.ts";
import * as ending from "#end-tracking/describe-ending.ts";
import * as budget from "#kube/runtime/event-budget.ts";
import * as recorder from "#kube/runtime/event-recorder.ts";
import * as series from "#kube/runtime/event-series.ts";
import * as frame from "#net/grpc/grpc-frame.ts";
import * as listener from "#net/grpc/listener.ts";
import * as partial from "#net/grpc/partial-message.ts";
import * as rest from "#net/grpc/rest.ts";
import * as session from "#net/grpc/session-options.ts";
import * as webSocket from "#net/grpc/web-socket.ts";
import * as download from "#plugins/download-module.ts";
import * as extism from "#plugins/extism-host.ts";
import * as policyServer from "#plugins/policy-server.ts";
import * as restarts from "#rules/fleet/restarts.ts";
import * as logOutput from "#runtime/log-output.ts";
import * as calls from "#sdkserver/node/call-limits.ts";
import * as endpoints from "#sdkserver/node/endpoints.ts";
import * as departures from "#sdkserver/seats/departures.ts";
import * as sizeLimit from "#sdkserver/writes/decide-size-limit.ts";
import * as queue from "#sdkserver/writes/write-queue.ts";
import { NODE_SDK_SERVER } from "../../../src/bin/wiring/settings-node-sdk-server.ts";
import { SIDECAR_HEAP_MIB } from "../../build/sidecar/command.ts";
import { count, type LimitTables, rate, size, time } from "./format.ts";

const node = NODE_SDK_SERVER.options;

export const SERVER_LIMITS: LimitTables = {
  servers: [
    ["Name of a server, set or fleet", `${count(metadata.NAME_MAX_BYTES)} characters`],
    ["Counters, lists", `${count(common.MAP_MAX_KEYS)} each`],
    ["Values in a list", `${count(constants.LIST_MAX_ITEMS)} by default`],
    ["Each time in `spec.lifetime`", time(gameServer.MAX_LIFETIME_SECONDS * 1000)],
    ["Launch parameters", count(launch.MAX_PARAMETERS)],
    ["A parameter's name", `${count(launch.MAX_PARAMETER_NAME_LENGTH)} characters`],
    ["A parameter's value", `${size(launch.MAX_PARAMETER_BYTES)} of UTF-8`],
    ["Revisions in a fleet's history", `The last ${count(restarts.MAX_REVISIONS)}`],
  ],
  sdk: [
    [
      "Message",
      `${size(frame.MAX_BYTES)} on gRPC, ${size(rest.MESSAGE_LIMIT)} on REST, ${size(webSocket.MAX_INBOUND_BYTES)} inbound on a WebSocket`,
    ],
    ...sizeLimit.LIMITS.map(({ of, maxBytes }) => [`A server's ${of}`, size(maxBytes)] as const),
    ["Writes that skip the pause during a drain", `${count(queue.URGENT_WRITES_PER_MINUTE)} a minute`],
    ["Node SDK server: connections per game", `${count(node["max-connections"].default)} by default`],
    [
      "Node SDK server: calls per game",
      `${count(node["calls-per-second"].default)} a second by default, with bursts of ${count(calls.BURST_SECONDS)} times that`,
    ],
    ["Node SDK server: health pings per game", `${count(calls.PINGS_PER_SECOND)} a second`],
    ["Node SDK server: watches per game", count(calls.MAX_WATCHES)],
  ],
  autoscalers: [
    ["Webhook response", `${size(webhook.MAX_RESPONSE_BYTES)}, ${time(policyServer.TIMEOUT_MS)}, no redirects`],
    [
      "Wasm download",
      `${size(download.MAX_MODULE_BYTES)}, ${time(policyServer.TIMEOUT_MS)}, ${count(policyServer.MAX_REDIRECTS)} redirects`,
    ],
    [
      "Wasm call",
      `${time(wasm.CALL_TIMEOUT_MS)}, ${size(extism.MAX_BYTES)} of host memory, ${size(extism.MAX_VARIABLE_BYTES)} of variables`,
    ],
    ["Cron expression", `${count(cron.MAX_LENGTH)} characters`],
  ],
  records: [
    [
      "Records of failures in a match",
      `${count(retention.RECORD_LIMITS.inMatch.perFleet)} per fleet, ${count(retention.RECORD_LIMITS.inMatch.total)} in all`,
    ],
    [
      "Other records",
      `${count(retention.RECORD_LIMITS.other.perFleet)} per fleet, ${count(retention.RECORD_LIMITS.other.total)} in all`,
    ],
    ["A record's age", time(retention.MAX_RECORD_AGE_MS)],
    ["New records", rate(keeper.CREATION_RATE)],
    ["New records per fleet, outside matches", rate(keeper.CRASH_LOOP_RATE)],
    ["Records of failed stops, per fleet", rate(stops.REPORT_RATE)],
  ],
  events: [
    ["Normal events of all GameServers, per process (`budget`)", rate(budget.RATE)],
    ["Events per object and reason (`object`). A GameServer's Normal events count together.", rate(series.RATE)],
    ["A component's unwritten events (`queue`)", count(recorder.MAX_WAITING)],
    ["A program's unwritten log lines", `About ${size(logOutput.MAX_BACKLOG)}`],
  ],
  "sdk internals": [
    ["Incomplete requests per port", size(partial.MAX_HELD_BYTES)],
    ["Connections per port", `${count(listener.MAX_CONNECTIONS)}; idle ones are then closed`],
    [
      "Concurrent gRPC calls per connection",
      `${count(session.SESSION_OPTIONS.settings.maxConcurrentStreams)}; ${count(endpoints.MAX_CONCURRENT_CALLS)} on the node SDK server`,
    ],
    ["Deleted list values that it remembers for seats", `The last ${count(departures.LIMIT)}`],
    ["The sidecar's JavaScript heap", `${SIDECAR_HEAP_MIB} MiB`],
    [
      "A record's content",
      `${size(ending.MAX_OUTPUT_BYTES)} of output, ${size(ending.MAX_LABELS_LENGTH)} of labels, a message of ${count(ending.MAX_MESSAGE_LENGTH)} characters`,
    ],
  ],
};
