/** Reads the output of `stadion check -o json`. */
import type { Finding, Report } from "#check/results.ts";

export interface CheckOutput {
  readonly report: Report;
  /** The result of each check, by name. */
  readonly results: Readonly<Record<string, string>>;
  readonly findings: readonly (Finding & { readonly check: string })[];
}

export function readCheck(json: string): CheckOutput {
  const report = JSON.parse(json) as Report;
  return {
    report,
    results: Object.fromEntries(report.checks.map(({ name, result }) => [name, result])),
    findings: report.checks.flatMap(({ name, findings }) => findings.map((finding) => ({ check: name, ...finding }))),
  };
}
