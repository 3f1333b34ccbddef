/** The text of `describe`. The parts that explain a problem come last, where the terminal shows them. */

import { Document, visit } from "yaml";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { describeBuffer } from "#api/autoscaling/buffers.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { Event } from "#api/core/event.ts";
import type { Pod } from "#api/core/pod.ts";
import type { Condition } from "#api/meta/conditions.ts";
import { formatDuration } from "#api/meta/duration.ts";
import { asObject, isJsonObject, type JsonObject, type JsonValue, mapValues } from "#api/meta/json.ts";
import { controllerOf, type KubeObject, LAST_APPLIED } from "#api/meta/object.ts";
import { printable } from "#api/meta/printable.ts";
import { describeLaunch } from "#diagnosis/explain/launch.ts";
import { imagesOf } from "#operations/images.ts";
import { describeReuse } from "#rules/gameserver/reuse.ts";
import { expiredSeats, heldValues, seatHolds, whySeatsAreKept } from "#rules/match/seats.ts";
import { listedValue, oneLine, textTable, withEscapes } from "../output.ts";
import type { Related } from "./related.ts";

const MAX_EVENTS = 20;
const MAX_VALUE_LENGTH = 200;

type Cell = string | number | boolean | null | undefined;

/** `now` is in milliseconds since the epoch. */
export function formatDescription(object: KubeObject, related: Related, now: number): string {
  const { apiVersion: _, kind, metadata: __, status, ...fields } = object as unknown as JsonObject;
  const { conditions, ...state } = asObject(status);
  const hidden = kind === "Secret" && isJsonObject(fields.data) ? { data: sizesOf(fields.data) } : {};
  const { autoscalers, sets, servers, pod, events } = related;
  return [
    ...header(object, now),
    ...Object.entries({ ...fields, ...hidden, status: isJsonObject(status) ? state : status }).flatMap(
      ([name, value]) => field(name, value),
    ),
    ...table(
      "Autoscalers",
      ["NAME", "POLICY", "DESIRED", "ABLE", "LIMITED"],
      autoscalers,
      ({ metadata, spec, status }) => [
        metadata.name,
        spec.policy.type,
        status?.desiredReplicas,
        status?.ableToScale,
        status?.scalingLimited,
      ],
    ),
    ...table("GameServerSets", ["NAME", "DESIRED", "READY", "ALLOCATED", "AGE", "IMAGES"], sets, (set) => [
      set.metadata.name,
      set.spec.replicas,
      set.status?.readyReplicas ?? 0,
      set.status?.allocatedReplicas ?? 0,
      age(set.metadata.creationTimestamp, now),
      imagesOf(set).join(","),
    ]),
    ...table(
      "Game servers",
      ["STATE", "COUNT"],
      servers && [...Map.groupBy(servers, (server) => server.status?.state)],
      ([name, its]) => [name, its.length],
    ),
    ...(kind === GAMESERVERS.kind ? seatLines(object as GameServer) : []),
    ...containers(pod),
    ...bufferLines(kind === FLEETAUTOSCALERS.kind ? [object as FleetAutoscaler] : (autoscalers ?? [])),
    ...table(
      "Conditions",
      ["TYPE", "STATUS", "REASON", "AGE", "MESSAGE"],
      Array.isArray(conditions) ? (conditions.filter(isJsonObject) as Partial<Condition>[]) : undefined,
      (it) => [it.type, it.status, it.reason, age(it.lastTransitionTime, now), it.message],
    ),
    ...eventLines(events, now),
  ].join("\n");
}

function header(object: KubeObject, now: number): string[] {
  const {
    name,
    namespace,
    labels = {},
    annotations = {},
    creationTimestamp,
    deletionTimestamp,
    finalizers,
  } = object.metadata;
  const owner = controllerOf(object);
  // The copy of the manifest is left out, because for a Secret it includes the values.
  const pairs = (map: Readonly<Record<string, string>>): string[] =>
    Object.entries(map).flatMap(([key, value]) => (key === LAST_APPLIED ? [] : `${key}=${shorten(value)}`));
  const rows: Readonly<Record<string, readonly (string | undefined)[]>> = {
    Name: [name],
    Namespace: [namespace],
    Kind: [object.kind],
    Created: [creationTimestamp ? `${creationTimestamp} (${age(creationTimestamp, now)} ago)` : undefined],
    Deleting: [
      deletionTimestamp ? `since ${deletionTimestamp}; finalizers: ${finalizers?.join(", ") || "none"}` : undefined,
    ],
    Owner: [owner && `${owner.kind}/${owner.name}`],
    Reuse: [object.kind === "GameServer" ? describeReuse(object as GameServer) : undefined],
    Launch: [object.kind === "GameServer" ? describeLaunch(object as GameServer) : undefined],
    Labels: pairs(labels),
    Annotations: pairs(annotations),
  };
  return Object.entries(rows).flatMap(([title, values]) =>
    values.flatMap((value, at) => (value ? (at === 0 ? `${title}:` : "").padEnd(14) + oneLine(value) : [])),
  );
}

const shorten = (text: string): string =>
  text.length > MAX_VALUE_LENGTH ? `${text.slice(0, MAX_VALUE_LENGTH)} …` : text;

const sizesOf = (data: JsonObject): JsonObject =>
  mapValues(data, (value) => `${Buffer.byteLength(String(value), "base64")} bytes`);

function field(name: string, value: JsonValue | undefined): string[] {
  if (value === undefined || value === null || (isJsonObject(value) && Object.keys(value).length === 0)) return [];
  const title = name.charAt(0).toUpperCase() + name.slice(1);
  const withoutNulls = (_: unknown, member: unknown): unknown => member ?? undefined;
  const document = new Document({ [title]: value }, withoutNulls);
  visit(document, {
    Scalar: (place, node) => {
      if (typeof node.value !== "string") return;
      const shown = printable(node.value);
      // A key or a list's item stays on one line, or it would look like several. A field's text, such as a log, keeps its lines.
      if (place !== "value") {
        if (shown !== node.value || shown.includes("\n")) node.type = "QUOTE_DOUBLE";
      } else if (shown !== node.value) {
        // Double quotes would escape the escapes.
        Object.assign(node, { value: shown, type: shown.includes("\n") ? "BLOCK_LITERAL" : "QUOTE_SINGLE" });
      }
    },
  });
  return withEscapes(document.toString({ lineWidth: 0, doubleQuotedAsJSON: true }))
    .trimEnd()
    .split("\n");
}

function table<T>(
  title: string,
  head: readonly string[],
  items: readonly T[] | undefined,
  row: (item: T) => readonly Cell[],
): string[] {
  if (!items) return [];
  if (items.length === 0) return [`${title}: <none>`];
  const rows = items.map((item) => row(item).map((cell) => oneLine(String(cell ?? ""))));
  return [`${title}:`, textTable(head, rows).replace(/^/gm, "  ")];
}

function bufferLines(autoscalers: readonly FleetAutoscaler[]): string[] {
  const sentences = autoscalers.flatMap(({ spec, status }) =>
    describeBuffer(spec, status?.adaptiveBuffer ?? undefined),
  );
  return sentences.length > 0 ? ["Buffer:", ...sentences.map((sentence) => `  ${sentence}`)] : [];
}

function seatLines(server: GameServer): string[] {
  const [holds, expired, warning] = [seatHolds(server), expiredSeats(server), whySeatsAreKept(server)];
  if (holds.length === 0 && expired === 0) return [];
  const lists = Object.entries(server.status?.lists ?? {});
  return [
    ...table("Seats", ["LIST", "CONFIRMED", "HELD", "FREE", "HELD FOR"], lists, ([name, { values, capacity }]) => {
      const [held, taken] = [heldValues(holds, name), values?.length ?? 0];
      return [
        name,
        taken - held.length,
        held.length,
        Math.max(0, Number(capacity ?? 0) - taken),
        shorten(held.map(listedValue).join(", ")),
      ];
    }),
    `  Expired: ${expired}`,
    ...(warning ? [`  Warning: ${warning}.`] : []),
  ];
}

function containers(pod: Pod | undefined): string[] {
  const statuses = pod && [...(pod.status?.initContainerStatuses ?? []), ...(pod.status?.containerStatuses ?? [])];
  return table("Containers", ["NAME", "STATE", "RESTARTS", "MESSAGE"], statuses, ({ name, state, restartCount }) => {
    const { waiting, terminated } = state ?? {};
    const text = terminated
      ? `${terminated.reason ?? "Terminated"} (exit code ${terminated.exitCode})`
      : state?.running
        ? "Running"
        : (waiting?.reason ?? "Waiting");
    return [name, text, restartCount, shorten((terminated ?? waiting)?.message ?? "")];
  });
}

const timeOf = (event: Event): string =>
  event.series?.lastObservedTime ?? event.lastTimestamp ?? event.eventTime ?? event.metadata.creationTimestamp ?? "";

/** The newest events, oldest first. Routine events do not displace warnings. */
function eventLines(events: readonly Event[] | undefined, now: number): string[] {
  if (!events) return [];
  const sorted = events.toSorted((a, b) => Date.parse(timeOf(a)) - Date.parse(timeOf(b)));
  const warnings = sorted.filter(({ type }) => type === "Warning").slice(-MAX_EVENTS / 2);
  const others = sorted.filter((event) => !warnings.includes(event)).slice(warnings.length - MAX_EVENTS);
  const shown = sorted.filter((event) => warnings.includes(event) || others.includes(event));
  const title = shown.length < events.length ? `Events (${shown.length} of ${events.length})` : "Events";
  return table(title, ["AGE", "TYPE", "REASON", "FROM", "MESSAGE"], shown, (event) => {
    const count = event.series?.count ?? event.count ?? 1;
    return [
      age(timeOf(event), now) + (count > 1 ? ` (x${count})` : ""),
      event.type,
      event.reason,
      event.involvedObject.kind,
      event.message,
    ];
  });
}

function age(time: string | null | undefined, now: number): string {
  const ms = Math.max(0, now - Date.parse(time ?? ""));
  if (Number.isNaN(ms)) return "";
  if (ms >= 48 * 3_600_000) return `${Math.floor(ms / 86_400_000)}d`;
  return ms < 120_000 ? `${Math.floor(ms / 1000)}s` : formatDuration(ms - (ms % 60_000)).replace(/0s$/, "");
}
