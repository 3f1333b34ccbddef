/** The chart that goes with a set of images. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";

/** Changes the default registry in a copy of the chart. */
export function setDefaultRegistry(chart: string, registry: string): void {
  const values = parseDocument(readFileSync(join(chart, "values.yaml"), "utf8"));
  values.setIn(["agones", "image", "registry"], registry);
  writeFileSync(join(chart, "values.yaml"), values.toString({ lineWidth: 0, flowCollectionPadding: false }));
  // The templates take the default from here when a user sets the value to null.
  const rules = JSON.parse(readFileSync(join(chart, "value-rules.generated.json"), "utf8"));
  rules.sections["agones.image"].ifNull.registry = registry;
  writeFileSync(join(chart, "value-rules.generated.json"), `${JSON.stringify(rules, null, 2)}\n`);
}
