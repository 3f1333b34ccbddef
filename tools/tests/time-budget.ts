import type { Report } from "./report.ts";

/** How long a file may take in a plain `npm test`, on two idle cores. A system test needs the time to start a cluster. */
const BUDGET_SECONDS = { unit: 5, system: 25 };

/** Names the files that took longer than their budget, the slowest first. It is only advice, because the machine may be busy. */
export function describeOverBudget(files: Report["files"]): string | undefined {
  const over = files
    .filter(({ path, seconds }) => seconds > BUDGET_SECONDS[path.startsWith("tests/") ? "system" : "unit"])
    .sort((a, b) => b.seconds - a.seconds);
  if (over.length === 0) return undefined;
  return [
    `These files exceeded the time budget of ${BUDGET_SECONDS.unit} s, or ${BUDGET_SECONDS.system} s in tests/. If the machine was idle, see tests/README.md.`,
    ...over.map(({ path, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${path}`),
  ].join("\n");
}
