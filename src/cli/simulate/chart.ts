/** The report as one HTML file, with SVG plots. It has no scripts and loads nothing. */
import { printable } from "#api/meta/printable.ts";
import type { SeriesPoint } from "#replay/model.ts";
import { CHART_STYLE } from "./chart-style.ts";
import { describeInput, figures, formatNumber, type Report, type Result } from "./report.ts";
import { DAY_MS, formatTime } from "./trace/times.ts";

/** Markup that `html` does not escape again. */
class Markup {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

type Content = Markup | string | number | readonly Content[];

function render(content: Content): string {
  if (content instanceof Markup) return content.text;
  if (typeof content === "object") return content.map(render).join("");
  return printable(String(content)).replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

const html = (parts: TemplateStringsArray, ...values: readonly Content[]): Markup =>
  new Markup(String.raw({ raw: parts }, ...values.map(render)));

/** Plots are drawn in this box and stretched to fit. Their labels are HTML, so that text keeps its size. */
const WIDTH = 1000;
const HEIGHT = 100;

type Measure = "inUse" | "idle" | "buffer" | "missed";

export function reportHtml(report: Report): string {
  const { results, trace, warnings } = report;
  const axis = new TimeAxis(results[0]!.series);
  const top = (measure: Measure): number =>
    roundedUp(Math.max(...results.map(({ series }) => Math.max(...series.map((point) => point[measure])))));
  const busiest = results.reduce((best, each) => (each.missed < best.missed ? each : best));
  const sections = results.map(
    (result) => html`<section>
<h2>${result.label}</h2>
<p class="muted">${formatNumber(result.missPercent)}% missed, ${formatNumber(result.idleServerHours)} idle server-hours</p>
<h3><span class="key idle">Idle servers</span> <span class="key buffer">Starting servers</span></h3>
${plot(result, ["buffer", "idle"], top("buffer"), axis)}
<h3><span class="key missed">Missed requests in each ${axis.periodName}</span></h3>
${result.missed > 0 ? plot(result, ["missed"], top("missed"), axis) : html`<p class="muted">None</p>`}
</section>`,
  );
  return html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Autoscaler simulation: ${trace.file}</title>
<style>${new Markup(CHART_STYLE)}</style>
</head>
<body>
<main>
<h1>Autoscaler simulation</h1>
<section>
<h2>Results</h2>
${comparison(report)}
</section>
<section>
<h2>Demand</h2>
<p class="muted">Times are in UTC. Server counts are averages over each ${axis.periodName}.</p>
<h3><span class="key inUse">Servers in use${results.length > 1 ? ` with ${busiest.label}` : ""}</span></h3>
${plot(busiest, ["inUse"], top("inUse"), axis)}
</section>
${sections}
<section>
<h2>Input</h2>
<dl>
${describeInput(report).map(([heading, text]) => html`<dt>${heading}</dt><dd>${text}</dd>`)}
${warnings.map((warning) => html`<dt>Warning</dt><dd>${warning}</dd>`)}
</dl>
</section>
</main>
</body>
</html>
`.text;
}

function comparison({ results, scenario }: Report): Markup {
  const columns = figures(scenario);
  const row = (result: Result): Markup =>
    html`<tr><th scope="row">${result.label}</th>${columns.map(([name, text]) => html`<td data-name="${name}">${text(result)}</td>`)}</tr>`;
  return html`<table>
<thead><tr><th scope="col">Autoscaler</th>${columns.map(([name]) => html`<th scope="col">${name}</th>`)}</tr></thead>
<tbody>${results.map(row)}</tbody>
</table>`;
}

/** Draws the measures as areas, each in front of the one before. */
function plot({ series, label }: Result, measures: readonly Measure[], top: number, axis: TimeAxis): Markup {
  const area = (measure: Measure): Markup => {
    const steps = series.map((point, at) => {
      const y = (HEIGHT * (1 - point[measure] / top)).toFixed(1);
      const start = axis.adjoins(series[at - 1], point) ? "" : `M${axis.x(point.time)} ${HEIGHT}`;
      const end = axis.adjoins(point, series[at + 1]) ? "" : `V${HEIGHT}`;
      // A bar has an outline, so that a single miss is visible. Periods without one must then draw nothing.
      if (measure === "missed")
        return point.missed > 0 ? `M${axis.x(point.time)} ${HEIGHT}V${y}H${axis.endX(point)}V${HEIGHT}` : "";
      return `${start}V${y}H${axis.endX(point)}${end}`;
    });
    return html`<path class="${measure}" d="${steps.join("")}"/>`;
  };
  const last = measures.at(-1)!;
  const peak = series.reduce((best, point) => (point[last] > best[last] ? point : best));
  const description = `${label}: ${MEASURE_NAMES[last]}, at most ${formatNumber(peak[last])} at ${formatTime(peak.time)}`;
  return html`<div class="plot ${last}">
<div class="y" aria-hidden="true">${[top, top / 2, 0].map((value) => html`<span>${formatNumber(value)}</span>`)}</div>
<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" preserveAspectRatio="none" role="img"><title>${description}</title>
<path class="grid" d="${[0, HEIGHT / 2, HEIGHT].map((y) => `M0 ${y}H${WIDTH}`)}${axis.ticks.map(({ x }) => `M${x} 0V${HEIGHT}`)}"/>
${measures.map(area)}
</svg>
<div class="x" aria-hidden="true">${axis.ticks.map(({ x, text }) => html`<span style="left:${(100 * x) / WIDTH}%">${text}</span>`)}</div>
</div>`;
}

const MEASURE_NAMES = { inUse: "servers in use", idle: "idle servers", buffer: "buffer", missed: "missed requests" };

/** The next round number whose half is also round. */
function roundedUp(value: number): number {
  if (value <= 2) return 2;
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 4, 6, 8].find((factor) => factor * power >= value) ?? 10);
}

const MAX_TICKS = 8;
const TICK_MINUTES = [
  1 / 60,
  1 / 12,
  1 / 4,
  1 / 2,
  1,
  2,
  5,
  10,
  15,
  30,
  60,
  120,
  180,
  360,
  720,
  1440,
  2880,
  5760,
  10_080,
  20_160,
];
const TICK_MONTHS = [1, 2, 3, 6, 12, 24];

class TimeAxis {
  readonly ticks: readonly { readonly x: number; readonly text: string }[];
  readonly #start: number;
  readonly #end: number;
  readonly #periodMs: number;

  constructor(series: readonly SeriesPoint[]) {
    const distances = series.slice(1).map(({ time }, at) => time - series[at]!.time);
    const last = series.at(-1)!;
    this.#periodMs = distances.length > 0 ? Math.min(...distances) : last.seconds * 1000;
    this.#start = series[0]!.time;
    this.#end = last.time + this.#periodMs;
    // A label at the right edge would stick out of the plot.
    const ticks = ticksBetween(this.#start, this.#end).map(({ time, text }) => ({ x: this.x(time), text }));
    this.ticks = ticks.filter(({ x }) => x < 0.96 * WIDTH);
  }

  get periodName(): string {
    const seconds = this.#periodMs / 1000;
    const [size, unit] = seconds < 120 ? [1, "second"] : seconds < 7200 ? [60, "minute"] : [3600, "hour"];
    return `${Math.round(seconds / size)}-${unit} period`;
  }

  x(time: number): number {
    return Number(((WIDTH * (time - this.#start)) / (this.#end - this.#start)).toFixed(1));
  }

  endX({ time }: SeriesPoint): number {
    return this.x(time + this.#periodMs);
  }

  adjoins(first: SeriesPoint | undefined, second: SeriesPoint | undefined): boolean {
    return first !== undefined && second !== undefined && second.time - first.time < 1.5 * this.#periodMs;
  }
}

function ticksBetween(start: number, end: number): readonly { time: number; text: string }[] {
  const tick = (time: number, format: Intl.DateTimeFormatOptions) => ({
    time,
    text: new Date(time).toLocaleString("en-US", { ...format, hourCycle: "h23", timeZone: "UTC" }),
  });
  const step = TICK_MINUTES.map((minutes) => minutes * 60_000).find((ms) => (end - start) / ms <= MAX_TICKS);
  if (step !== undefined) {
    const times = Array.from({ length: MAX_TICKS }, (_, at) => (Math.ceil(start / step) + at) * step);
    const clock = { hour: "2-digit", minute: "2-digit", second: step < 60_000 ? "2-digit" : undefined } as const;
    return times
      .filter((time) => time < end)
      .map((time) => tick(time, time % DAY_MS === 0 ? { month: "short", day: "numeric" } : clock));
  }
  const months = TICK_MONTHS.find((count) => (end - start) / (count * 30 * DAY_MS) <= MAX_TICKS) ?? 24;
  const year = new Date(start).getUTCFullYear();
  return Array.from({ length: MAX_TICKS + 12 }, (_, at) => Date.UTC(year, at * months))
    .filter((time) => time >= start && time < end)
    .map((time) => tick(time, new Date(time).getUTCMonth() === 0 ? { year: "numeric" } : { month: "short" }));
}
