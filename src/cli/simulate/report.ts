/** The outcome of `stadion simulate`, and its wording, which the table and the chart share. */
import { inputName } from "#operations/manifests.ts";
import type { Scenario, SimulationResult } from "#replay/model.ts";
import { oneLine, textTable } from "../output.ts";
import { excerpt, listed } from "./trace/options.ts";
import { formatSeconds, formatTime } from "./trace/times.ts";
import type { TraceSummary } from "./trace/trace.ts";

export interface Result extends SimulationResult {
  readonly file: string;
  /** The FleetAutoscaler's name. */
  readonly name: string;
  readonly label: string;
}

export interface Report {
  readonly trace: TraceSummary;
  readonly scenario: Scenario;
  readonly warnings: readonly string[];
  /** In the order of the files. */
  readonly results: readonly Result[];
}

/** Large numbers are whole, and small ones keep three significant digits, so that a few misses never show as 0. */
export const formatNumber = (value: number): string =>
  value.toLocaleString("en-US", value >= 100 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 3 });

const counted = (count: number, noun: string): string => `${formatNumber(count)} ${noun}${count === 1 ? "" : "s"}`;

const DATE_ORDER_NAMES: Readonly<Record<string, string>> = { dmy: "day", mdy: "month", ymd: "year" };

/** What was read and assumed, as headings with their text. */
export function describeInput({ trace, scenario }: Report): readonly (readonly [string, string])[] {
  const joined = (...parts: (string | false | undefined)[]): string => oneLine(parts.filter(Boolean).join(", "));
  const range = (min: string, max: string): string => (min === max ? min : `${min} to ${max}`);
  const meaning = {
    players: "concurrent players",
    servers: "servers in use",
    allocations: "allocations in each interval",
  }[trace.unit as string];
  const omitted = joined(
    trace.gaps > 0 && `${counted(trace.gaps, "gap")} (${formatSeconds(Math.round(trace.gapHours * 3600))})`,
    trace.missingValues > 0 && counted(trace.missingValues, "missing value"),
    trace.duplicateRows > 0 && counted(trace.duplicateRows, "duplicate row"),
    trace.skippedRows > 0 && `${counted(trace.skippedRows, "row")} without a time`,
    trace.ignoredColumns.length > 0 && `other columns (${listed(trace.ignoredColumns.map(excerpt))})`,
  );
  return [
    [
      "Trace",
      joined(
        inputName(trace.file),
        trace.series !== undefined && `series ${excerpt(trace.series)}`,
        `${excerpt(trace.column)} read as ${meaning ?? trace.unit.replaceAll("-", " ")}`,
        `from ${formatNumber(trace.min)} to ${formatNumber(trace.max)}`,
      ),
    ],
    [
      "Time",
      joined(
        `${formatTime(Date.parse(trace.start))} to ${formatTime(Date.parse(trace.end))} UTC`,
        counted(trace.samples, "sample"),
        trace.maxStepSeconds > 0 &&
          `${range(formatSeconds(trace.minStepSeconds), formatSeconds(trace.maxStepSeconds))} apart`,
        trace.gaps === 0 && "no gaps",
        trace.timeZone && `times read as ${trace.timeZone}`,
        trace.dateOrder && `${DATE_ORDER_NAMES[trace.dateOrder]} first`,
        trace.newestFirst && "newest first",
      ),
    ],
    ...(omitted ? [["Left out", omitted] as const] : []),
    [
      "Demand",
      [
        ...(trace.unit === "players" ? [`--players-per-match ${scenario.playersPerMatch}`] : []),
        `--match-length ${formatSeconds(scenario.matchSeconds)}`,
        `--wait ${formatSeconds(scenario.waitSeconds)}`,
        `--burstiness ${scenario.burstiness}`,
        `--seed ${scenario.seed}`,
      ].join(" "),
    ],
    [
      "Servers",
      [
        `--server-start ${formatSeconds(scenario.serverStartSeconds)}`,
        `--servers-per-node ${scenario.serversPerNode}`,
        `--node-start ${formatSeconds(scenario.nodeStartSeconds)}`,
      ].join(" "),
    ],
  ];
}

/** The columns of the comparison. Waiting times are left out if no request may wait. */
export function figures({ waitSeconds }: Scenario): readonly (readonly [string, (result: Result) => string])[] {
  const wait = (name: keyof Result["waitSeconds"]) =>
    [`Wait ${name}`, (result: Result) => `${formatNumber(Math.round(result.waitSeconds[name] * 100) / 100)}s`] as const;
  return [
    ["Requests", ({ requests }) => formatNumber(requests)],
    ["Missed", ({ missed }) => formatNumber(missed)],
    ["Miss rate", ({ missPercent }) => `${formatNumber(missPercent)}%`],
    ...(waitSeconds > 0 ? [wait("mean"), wait("p95"), wait("max")] : []),
    ["Idle server-hours", ({ idleServerHours }) => formatNumber(idleServerHours)],
    ["Server-hours", ({ serverHours }) => formatNumber(serverHours)],
    ["Node-hours", ({ nodeHours }) => formatNumber(nodeHours)],
    ["Peak servers", ({ peakServers }) => formatNumber(peakServers)],
    ["New Pods", ({ newPods }) => formatNumber(newPods)],
  ];
}

/** One column for each autoscaler. */
export function reportText(report: Report): string {
  const { results, scenario } = report;
  const input = describeInput(report).map(([heading, text]) => `${`${heading}:`.padEnd(10)}${text}`);
  const table = textTable(
    ["", ...results.map(({ label }) => oneLine(label))],
    figures(scenario).map(([name, text]) => [name, ...results.map(text)]),
  );
  return [...input, "", table].join("\n");
}

/** The same shape for one autoscaler and for several. The series are only for the chart. */
export const reportJson = (report: Report): unknown => ({
  ...report,
  results: report.results.map(({ series: _series, label: _label, ...result }) => result),
});
