import { constants } from "node:fs";
import { access, stat, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { type Command, InvalidArgumentError, Option } from "commander";
import { buffersOf } from "#api/autoscaling/buffers.ts";
import { timeZoneError } from "#api/autoscaling/schedule.ts";
import type { JsonValue } from "#api/meta/json.ts";
import type { Installation } from "#local/installation.ts";
import { StadionError } from "#operations/errors.ts";
import type { Scenario } from "#replay/model.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { durationMs, notEmpty, readableBy, within } from "../arguments.ts";
import { formatted, oneLine } from "../output.ts";
import type { Session } from "../session.ts";
import { type Candidate, readCandidates } from "../simulate/candidates.ts";
import { reportHtml } from "../simulate/chart.ts";
import { expectedRequests, Run, replay } from "../simulate/replay.ts";
import { formatNumber, type Report, reportJson, reportText } from "../simulate/report.ts";
import { resultWarning } from "../simulate/result-warnings.ts";
import {
  DATE_ORDERS,
  DECIMAL_MARKS,
  isConcurrent,
  type TraceOptions,
  UNITS,
  type Unit,
} from "../simulate/trace/options.ts";
import { parseTime } from "../simulate/trace/times.ts";
import { openTrace } from "../simulate/trace/trace.ts";

/** Durations are in milliseconds. */
interface SimulateOptions extends TraceOptions {
  readonly filename: readonly string[];
  readonly trace: string;
  readonly output: "table" | "json" | "yaml";
  readonly chart?: string;
  readonly playersPerMatch: number;
  readonly matchLength: number;
  readonly serverStart: number;
  readonly serversPerNode: number;
  readonly nodeStart: number;
  readonly wait: number;
  readonly burstiness: number;
  readonly seed: number;
}

export const MAX_REQUESTS = 1_000_000_000;
/** From this many requests on, over all autoscalers, a run takes long enough to announce. */
const MANY_REQUESTS = 20_000_000;

/** `simulate`: replays a demand trace through autoscalers, without a cluster. */
export function addSimulate(program: Command, session: Session, { version }: Installation): void {
  program
    .command("simulate")
    .description("replay recorded demand through autoscalers and compare them, without a cluster")
    .addOption(session.filesOption("a file with FleetAutoscalers or their Fleets").makeOptionMandatory())
    .requiredOption("--trace <file>", "a CSV file of times and players or allocations; - for standard input", notEmpty)
    .addOption(session.outputOption(["table", "json", "yaml"]))
    .option("--chart <file>", "also write the results as an HTML page", notEmpty)
    .optionsGroup("Your game:")
    .option("--players-per-match <number>", "players for each allocation, on average", between(1, 100_000), 10)
    .addOption(duration("--match-length", "how long a match lasts, on average", "15m", "1s", "24h"))
    .addOption(duration("--server-start", "from a server's creation on a running node until Ready", "30s", "0s", "1h"))
    .option("--servers-per-node <count>", "game servers that fit on a node", between(1, 100_000, "an integer"), 16)
    .addOption(duration("--node-start", "how long a new node takes; 0 if one is always free", "2m", "0s", "1h"))
    .addOption(duration("--wait", "how long a request waits for a server before it is missed", "0s", "0s", "1h"))
    .option("--burstiness <number>", "requests that arrive together, on average", between(1, 1000), 1)
    .option("--seed <integer>", "selects the random arrivals", between(0, 2 ** 31 - 1, "an integer"), 1)
    .optionsGroup("Reading the trace:")
    .option("--column <name>", "the column of counts, by name or number; repeat it to add columns up", columns)
    .option("--time-column <name>", "the column of times, by name or number", notEmpty)
    .option("--series <name>", "use only the rows that have a cell with this text", notEmpty)
    .addOption(new Option("--unit <unit>", "what the column counts").choices(UNITS))
    .addOption(new Option("--date-order <order>", "the order of day, month and year").choices(DATE_ORDERS))
    .addOption(new Option("--decimal <mark>", "the decimal mark").choices(DECIMAL_MARKS))
    .option("--time-zone <zone>", "the zone of times without an offset, instead of UTC", readableBy(timeZone))
    .option("--from <time>", "ignore earlier samples", readableBy(isoTime))
    .option("--to <time>", "ignore later samples; a date means 00:00, so that day is excluded", readableBy(isoTime))
    .option("--max-gap <duration>", "the longest time between samples that is simulated", durationMs)
    .option("--ignore-zeros", "treat a count of 0 as a missing sample")
    .addHelpText(
      "after",
      `
Each autoscaler gets the same requests. Counter and List policies also need their Fleet. Examples:
  npx stadion simulate -f autoscaler.yaml --trace demand.csv
  npx stadion simulate -f now.yaml -f new.yaml --trace demand.csv --match-length 8m --chart result.html`,
    )
    .action((options: SimulateOptions) => simulate(session, options, version));
}

const between =
  (min: number, max: number, kind: "a number" | "an integer" = "a number") =>
  (text: string): number => {
    const number = Number(text);
    if ((kind === "a number" ? /^\d+(\.\d+)?$/ : /^\d+$/).test(text) && number >= min && number <= max) return number;
    throw new InvalidArgumentError(`It must be ${kind} from ${min} to ${max}.`);
  };

const duration = (flag: string, description: string, preset: string, min: string, max: string): Option =>
  new Option(`${flag} <duration>`, description)
    .default(durationMs(preset), preset)
    .argParser(within(durationMs, min, max));

const columns = (name: string, previous: readonly string[] = []): string[] => [...previous, notEmpty(name)];

function timeZone(name: string): void {
  if (name === "" || timeZoneError(name)) throw new RangeError("It must be an IANA time zone, such as Europe/Berlin.");
}

function isoTime(text: string): void {
  const time = /^\d{4}-/.test(text) ? parseTime(text) : undefined;
  if (!time || time.abbreviation) throw new RangeError("It must be a time such as 2024-03-01 or 2024-03-01T13:00.");
}

async function simulate(session: Session, options: SimulateOptions, version: string): Promise<void> {
  const { terminal, interrupted } = session;
  const inputs = [options.trace, ...options.filename];
  if (inputs.filter((file) => file === "-").length > 1)
    throw new StadionError("Usage", "only one of -f and --trace can read standard input");
  const candidates = await readCandidates(options.filename, version);
  if (options.chart) await checkChartFile(options.chart, [...inputs, ...candidates.map(({ file }) => file)]);
  using trace = await openTrace(options.trace, options, interrupted);
  const scenario = scenarioOf(options, trace.summary.unit);
  if (options.unit === "servers") refuseSlots(candidates);
  const runs = candidates.map((candidate) => new Run(candidate, scenario));

  for (const warning of trace.warnings) terminal.err(`Warning: ${warning}`);
  const requests = expectedRequests(trace.volume, scenario);
  const size = `about ${formatNumber(Number(requests.toPrecision(2)))} requests`;
  if (requests > MAX_REQUESTS)
    throw new StadionError(
      "Refused",
      `${options.trace} amounts to ${size}, and the limit is ${formatNumber(MAX_REQUESTS)}: choose a part with --from and --to`,
    );

  if (requests * runs.length > MANY_REQUESTS)
    terminal.err(`Simulating ${size} for each autoscaler. Press Ctrl-C to stop.`);
  await replay(trace, runs, scenario, interrupted);

  const results = candidates.map(({ file, label, autoscaler }, at) => ({
    ...{ file, name: autoscaler.metadata.name ?? "", label },
    ...runs[at]!.finish(),
  }));
  const limited = results.flatMap((result, at) => {
    const warning = resultWarning(candidates[at]!.autoscaler.spec, result, runs[at]!.missesAtLimit, scenario);
    return warning ? [`${oneLine(result.label)} ${warning}`] : [];
  });
  for (const warning of limited) terminal.err(`Warning: ${warning}`);
  const report: Report = { trace: trace.summary, scenario, warnings: [...trace.warnings, ...limited], results };
  if (options.output === "table") terminal.out(reportText(report));
  else terminal.out(await formatted(reportJson(report) as JsonValue, options.output));
  if (!options.chart) return;
  await writeFile(options.chart, reportHtml(report)).catch(cannotWrite(options.chart));
  terminal.err(`Wrote ${oneLine(options.chart)}`);
}

/** A count of servers does not show how many of their slots are taken. */
function refuseSlots(candidates: readonly Candidate[]): void {
  for (const { file, autoscaler } of candidates)
    if (buffersOf(autoscaler.spec.policy).some(({ unit }) => unit.kind !== "server"))
      throw new StadionError(
        "Usage",
        `${file}: a Counter or List policy cannot be simulated with --unit servers: use a trace of players or allocations`,
      );
}

const scenarioOf = (options: SimulateOptions, unit: Unit): Scenario => ({
  unit: isConcurrent(unit) ? "players" : "allocations",
  playersPerMatch: unit === "servers" ? 1 : options.playersPerMatch,
  matchSeconds: options.matchLength / 1000,
  serverStartSeconds: options.serverStart / 1000,
  serversPerNode: options.serversPerNode,
  nodeStartSeconds: options.nodeStart / 1000,
  waitSeconds: options.wait / 1000,
  burstiness: options.burstiness,
  seed: options.seed,
});

/** Fails before a long run instead of after it. */
async function checkChartFile(file: string, inputs: readonly string[]): Promise<void> {
  const [chart, ...others] = await Promise.all(
    [file, ...inputs].map((path) => stat(path, { bigint: true }).catch(() => undefined)),
  );
  if (chart?.isDirectory()) throw new StadionError("Usage", `cannot write ${file}: it is a folder`);
  if (chart && others.some((input) => input?.dev === chart.dev && input.ino === chart.ino))
    throw new StadionError("Usage", `--chart ${file} would overwrite an input file`);
  await access(chart ? file : dirname(file), constants.W_OK).catch(cannotWrite(file));
}

const cannotWrite =
  (file: string) =>
  (cause: NodeJS.ErrnoException): never => {
    const why = cause.code === "ENOENT" ? "no such folder" : messageOf(cause);
    throw new StadionError("Usage", `cannot write ${file}: ${why}`, { cause });
  };
