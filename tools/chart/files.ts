/** The chart's generated files, by path. `npm run generate -- kinds` generates the CRDs. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { featureGates } from "#api/agones/feature-gates.ts";
import { agonesAdmission } from "#extensions/admission.ts";
import { webhookConfigurations } from "#extensions/testing/registration.ts";
import { DASHBOARDS, grafanaModel } from "./dashboards.ts";
import { valueRules } from "./value-rules.ts";
import { valuesSchema } from "./values-schema.ts";

const DEPLOY = join(import.meta.dirname, "..", "..", "deploy");
export const CHART = join(DEPLOY, "helm", "stadion");
export const MANIFESTS = join(DEPLOY, "manifests");
const VALUES_FOR_CLI = join(DEPLOY, "..", "src", "cli", "migrate", "chart-values", "chart.generated.json");

export function chartFiles(): ReadonlyMap<string, string> {
  const gates = featureGates();
  const service = { namespace: "agones-system", name: "agones-controller-service" };
  const defaults = parse(readFileSync(join(CHART, "values.yaml"), "utf8"), { merge: true });
  const { schema, rules } = valueRules(valuesSchema(defaults), defaults);
  const files = {
    "values.schema.json": schema,
    "value-rules.generated.json": rules,
    "feature-gates.generated.json": gates,
    "webhooks.generated.json": webhookConfigurations(agonesAdmission({ gates, version: "0.0.0" }), { service }),
    ...Object.fromEntries(DASHBOARDS.map((each) => [`monitoring/${each.uid}.json`, grafanaModel(each)])),
  };
  return new Map([
    ...Object.entries(files).map(
      ([name, value]) => [join(CHART, name), `${JSON.stringify(value, null, 2)}\n`] as const,
    ),
    [VALUES_FOR_CLI, `${JSON.stringify({ defaults, schema, rules })}\n`],
  ]);
}

/**
 * The plain YAML install. What running game servers need is a separate file, so that the rest can be deleted safely.
 * The variant with priority levels is a whole file, because the extensions' settings depend on them.
 */
export function manifestFiles(helm: string): ReadonlyMap<string, string> {
  const values = "stadion.certificates.provider=job,agones.crds.install=false,helm.installTests=false";
  // Agones' install.yaml has the same release name, which is part of the Deployments' immutable selectors.
  const args = ["template", "agones-manual", CHART, "--namespace=agones-system", `--set=${values}`];
  const render = (...flags: readonly string[]): string[] =>
    execFileSync(helm, [...args, ...flags], { encoding: "utf8" })
      .split(/^---\n/m)
      .slice(1);
  const isKept = (text: string): boolean => text.includes("helm.sh/resource-policy");
  const files = Map.groupBy(render(), (text): string => (isKept(text) ? "gameservers.yaml" : "stadion.yaml"));
  files.set(
    "flow-control/stadion.yaml",
    render("--set=stadion.flowControl.enabled=true").filter((text) => !isKept(text)),
  );
  const header = "# Generated from the Helm chart by `npm run generate -- chart`. Do not edit.\n";
  return new Map(
    [...files].map(([name, texts]) => [
      join(MANIFESTS, name),
      header + texts.map((text) => `---\n${text.trim()}\n`).join(""),
    ]),
  );
}
