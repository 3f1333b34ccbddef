/** The list of alerts, from a Prometheus rule file. */
import { parse } from "yaml";
import { code, table } from "./markdown.ts";

interface Rule {
  /** Absent from recording rules. */
  readonly alert?: string;
  readonly for?: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string };
}

/** Shows `{{ $labels.name }}` as NAME. */
const withPlaceholders = (summary: string): string =>
  summary.replace(/\{\{ *\$(?:labels\.)?(\w+).*?\}\}/g, (_, name: string) => name.toUpperCase());

/** One table for each severity. */
export function alertReference(ruleFile: string): string {
  const { groups }: { groups: readonly { rules: readonly Rule[] }[] } = parse(ruleFile);
  const alerts = groups.flatMap(({ rules }) => rules).filter(({ alert }) => alert);
  return [...Map.groupBy(alerts, ({ labels }) => labels.severity)]
    .map(
      ([severity, rules]) => `Severity ${code(severity)}:\n\n${table(["Alert", "After", "Summary"], rules.map(row))}`,
    )
    .join("\n\n");
}

const row = ({ alert = "", for: delay = "0m", annotations }: Rule): string[] => [
  code(alert),
  delay,
  withPlaceholders(annotations.summary),
];
