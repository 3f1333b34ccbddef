/** Draws comparisons as pairs of bars in SVG. Each pair has its own scale, which starts at zero. */
import type { Comparison } from "./results.ts";

export const CHART_FILE = "docs/images/comparison.svg";

const [WIDTH, TOP, ROW_HEIGHT] = [820, 48, 46];
const BAR = { left: 350, maxWidth: 350, height: 15 };
const LEGEND_LEFT = 620;
const NOTE_HEIGHT = 17;
const NOTES = [
  "Stadion 0.13.0 and Agones 1.64-dev on two cores. Times and rates within 50% of each other count as about the same.",
  "With 2,000 servers, Agones is tuned. On real Pods, the chart shows its better result, default or tuned.",
  "The test cluster's settings inflate Agones' figures at eight matches a second, and from full to zero the ranges overlap.",
];
const SYSTEMS = [
  { field: "stadion", name: "Stadion", color: "#1f6feb" },
  { field: "agones", name: "Agones", color: "#afb8c1" },
] as const;

const labeledBar = (x: number, y: number, width: number, color: string, label: string): string =>
  `<rect x="${x}" y="${y}" width="${width}" height="${BAR.height}" fill="${color}"/><text x="${x + width + 6}" y="${y + 12}">${label}</text>`;

const note = (y: number, text: string): string => `<text x="16" y="${y}" font-size="12" fill="#59636e">${text}</text>`;

function drawRow(row: Comparison, index: number): readonly string[] {
  const y = TOP + index * ROW_HEIGHT;
  const direction = row.isHigherBetter && !row.isAboutTheSame ? " (longer is better)" : "";
  const labels = [`<text x="16" y="${y + 12}">${row.title}${direction}</text>`, note(y + 28, row.conditions)];
  // Bars would show a lead that the results do not support.
  if (row.isAboutTheSame) return [...labels, `<text x="${BAR.left}" y="${y + 20}">About the same</text>`];
  const scale = BAR.maxWidth / Math.max(row.stadion, row.agones);
  return [
    ...labels,
    ...SYSTEMS.map(({ field, color }, position) => {
      const label = `${row[field].toLocaleString("en-US")} ${row.unit}`;
      return labeledBar(BAR.left, y + position * (BAR.height + 1), Math.round(scale * row[field]), color, label);
    }),
  ];
}

export function drawChart(rows: readonly Comparison[]): string {
  const notesTop = TOP + rows.length * ROW_HEIGHT + NOTE_HEIGHT;
  const height = notesTop + NOTES.length * NOTE_HEIGHT;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#1f2328">`,
    "<title>Stadion compared with Agones</title>",
    '<rect width="100%" height="100%" fill="#fff"/>',
    '<text x="16" y="26" font-weight="bold">Shorter is better, unless noted. Each pair has its own scale.</text>',
    ...SYSTEMS.map(({ name, color }, position) =>
      labeledBar(LEGEND_LEFT + 100 * position, 14, BAR.height, color, name),
    ),
    ...rows.flatMap(drawRow),
    ...NOTES.map((text, line) => note(notesTop + line * NOTE_HEIGHT, text)),
    "</svg>\n",
  ].join("\n");
}
