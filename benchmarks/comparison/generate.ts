/** `npm run generate -- comparison`: draws the README's chart from the saved benchmark results. `--verify` only reports a stale chart. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { CHART_FILE, drawChart } from "./chart.ts";
import { savedComparisons } from "./results.ts";

const { values } = parseArgs({ options: { verify: { type: "boolean", default: false } } });
const [path, chart] = [join(import.meta.dirname, "..", "..", CHART_FILE), drawChart(savedComparisons())];

if (!values.verify) writeFileSync(path, chart);
else if (readFileSync(path, "utf8") !== chart) {
  console.error(`${CHART_FILE} is not up to date; run npm run generate -- comparison`);
  process.exitCode = 1;
}
